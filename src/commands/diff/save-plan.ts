import path from 'node:path';
import type { Plan } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import { isBlocking } from '../../core/model/finding.ts';
import type { ObservedState } from '../../core/model/state.ts';
import { buildEtcdPlanDocument } from '../../engine/saved-plans/etcd-plan.ts';
import { buildSitePlanDocument, type SitePlanOrigin } from '../../engine/saved-plans/site-plan.ts';
import type { PlanDocument } from '../../generated/documents.ts';
import { writePrivateJson } from '../../io/files/private-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';

/**
 * Saves a plan to a file that only its owner can read, because a network config may contain a
 * secret.
 *
 * @throws CliError (exit 1) if the file cannot be written, or the plan cannot be saved
 */
export async function savePlan(
  plan: Plan,
  origin: SitePlanOrigin,
  file: string,
  runtime: Runtime,
): Promise<void> {
  requireKnownTunnelMacs(plan, origin);
  const document = buildPlanDocument(plan, origin, runtime.clock.now());
  await writePrivateJson(path.resolve(runtime.cwd, file), document);
}

/** @throws CliError (exit 1) if a lease needs the MAC of a BIG-IP that `--only` excludes */
function requireKnownTunnelMacs(plan: Plan, { observed }: SitePlanOrigin): void {
  const names = plan.findings
    .filter(({ rule, severity }) => rule === 'tunnel-missing' && severity === 'error')
    .flatMap(({ place }) => place ?? [])
    .filter((name) => observed.bigips.get(name)?.state === 'skipped');
  if (names.length === 0) return;

  throw new CliError(
    `Cannot save the plan because it needs the MAC address of the tunnel on ${names.join(', ')}, which was not read.`,
    {
      fix: `Add ${names.join(',')} to --only, or set vtepMAC in the site file to the MAC address of the tunnel.`,
    },
  );
}

/**
 * Builds the content of a saved plan file. A plan that concerns only etcd has the kind `Plan`, and is applied without reading any
 * other system.
 */
function buildPlanDocument(plan: Plan, origin: SitePlanOrigin, now: Date): PlanDocument {
  const { site, observed, flags } = origin;
  const { etcd } = observed;
  const selectsEtcd = flags.only?.split(',').includes('etcd') ?? true;
  const omitsTunnelChanges = plan.findings.some(
    ({ rule, severity }) => rule === 'object-differs' && severity === 'warning',
  );
  const concernsOnlyEtcd =
    !omitsTunnelChanges && plan.changes.every(({ place }) => place === 'etcd');
  // Only a `Plan` can store a blocking error.
  const recordsBigips = dependsOnBigip(plan, observed) && !plan.findings.some(isBlocking);
  if (etcd.state !== 'read' || !selectsEtcd || !concernsOnlyEtcd || recordsBigips) {
    return buildSitePlanDocument(plan, origin, now);
  }

  const { snapshot } = etcd.value.keys;
  return buildEtcdPlanDocument(plan, { site, store: etcd.at, snapshot, now });
}

/**
 * Returns whether a plan changes leases on the basis of what a BIG-IP reported. A lease holds the
 * MAC of the BIG-IP's tunnel, and is pruned only if the BIG-IP's static routes have replaced the tunnel.
 */
function dependsOnBigip({ changes }: Plan, { bigips }: ObservedState): boolean {
  const isAnyBigipRead = bigips.values().some(({ state }) => state === 'read');
  return isAnyBigipRead && changes.some(({ kind }) => kind === 'lease');
}
