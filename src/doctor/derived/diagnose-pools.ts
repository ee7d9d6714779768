import { resolveSite } from '../../leases/resolve-site.ts';
import { getLeasesForReachability } from '../../plan/nodes/node-reservations.ts';
import { pluralize } from '../../util/wording.ts';
import { type CheckId, CheckResults, type Observations } from '../check.ts';
import { type Diagnosis, runBigipToPodChecks } from '../diagnose.ts';
import { renderRemediation, renderSystemdAction } from '../remediation.ts';
import { modelSiteTraffic } from '../site-traffic.ts';
import type { Derivation } from './derivation.ts';

const POOL_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-pool-members', 'bigip-to-pods'];

/** Checks only the pools and pings. It is used if static routes to nodes do not apply to the cluster, so that there are no routes to check. */
export function diagnosePoolsOnly(
  input: Observations,
  { message }: NonNullable<Derivation['unroutable']>,
  formatCommand: CheckResults['formatCommand'],
): Diagnosis {
  const observations = { ...input, site: resolveSite(input.site, input.observed) };
  const { site, observed } = observations;
  const results = new CheckResults(formatCommand);

  if (results.ensureReadOrReport('nodes-reachable', observed.nodes, [])) {
    results.pass('nodes-reachable', `Read ${pluralize(observed.nodes.value.length, 'Node')}`);
  }
  for (const [name, result] of observed.bigips) {
    if (!results.ensureReadOrReport('bigip-reachable', result, POOL_CHECKS, name)) continue;
    const { hostname, version } = result.value.device;
    results.pass('bigip-reachable', `Connected to ${name} (${hostname}, version ${version})`, name);
  }
  results.skip('bigip-routes', message, undefined, ...observed.bigips.keys());

  const leases = getLeasesForReachability(observed, site);
  const trafficByBigip = modelSiteTraffic(observations, leases);
  const context = { ...observations, results, leases, trafficByBigip };
  runBigipToPodChecks(null, leases && { ...context, leases }, context);

  const checks = results.checks.map((check) => renderRemediation(check, renderSystemdAction));
  return { ...observations, checks, localNode: null, trafficByBigip };
}
