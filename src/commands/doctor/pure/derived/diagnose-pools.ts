import { resolveSite } from '../../../../core/leases/resolve-site.ts';
import { getLeasesForReachability } from '../../../../core/plan/nodes/node-reservations.ts';
import { pluralize } from '../../../../util/wording.ts';
import type { CheckId, Observations } from '../check.ts';
import {
  concludeDiagnosis,
  type Diagnosis,
  type DiagnosisOptions,
  runBigipToPodChecks,
} from '../diagnose.ts';
import { Report } from '../findings.ts';
import { markHiddenPools } from '../restricted-access.ts';
import { evaluateSite } from '../site-model.ts';
import { modelSiteTraffic } from '../site-traffic.ts';
import type { Derivation } from './derivation.ts';

const POOL_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-pool-members', 'bigip-to-pods'];

/** Checks only the pools and pings. It is used if static routes to nodes do not apply to the cluster, so that there are no routes to check. */
export function diagnosePoolsOnly(
  input: Observations,
  { message }: NonNullable<Derivation['unroutable']>,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions,
): Diagnosis {
  const observations = markHiddenPools({ ...input, site: resolveSite(input.site, input.observed) });
  const { site, observed } = observations;
  const leases = getLeasesForReachability(observed, site);
  const trafficByBigip = modelSiteTraffic(observations, leases, true);
  const model = evaluateSite(observations, trafficByBigip);

  const findings = Report.collect(formatCommand, (report) => {
    if (report.ensureReadOrReport('nodes-reachable', observed.nodes, [])) {
      report.pass('nodes-reachable', `Read ${pluralize(observed.nodes.value.length, 'Node')}`);
    }
    for (const [name, result] of observed.bigips) {
      if (!report.ensureReadOrReport('bigip-reachable', result, POOL_CHECKS, name)) continue;
      const { hostname, version } = result.value.device;
      report.pass(
        'bigip-reachable',
        `Connected to ${name} (${hostname}, version ${version})`,
        name,
      );
    }
    report.skip('bigip-routes', { message, subjects: [...observed.bigips.keys()] });

    const context = { ...observations, report, leases, ...model };
    runBigipToPodChecks(null, leases && { ...context, leases }, context);
  });
  return concludeDiagnosis({ ...observations, localNode: null, ...model }, findings, options);
}
