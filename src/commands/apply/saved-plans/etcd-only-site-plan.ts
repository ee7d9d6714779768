// A `SitePlan` that changes only etcd records the BIG-IPs from which it was planned, but can be applied without them. No new plan
// can be made in that case, so every recorded value of etcd must be unchanged.

import { isNodeLease } from '../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { EMPTY_PLAN, type Plan } from '../../../core/model/change.ts';
import { toSavedRisks } from '../../../core/model/risk.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import { fingerprintLeasesAndConfig } from '../../../engine/saved-plans/dependencies.ts';
import { createValuesChangedError } from '../../../engine/saved-plans/errors.ts';
import { getSavedChanges } from '../../../engine/saved-plans/site-plan.ts';
import {
  describePlanDependency,
  formatValueId,
  listModifiedValues,
  omitBigipValues,
} from '../../../engine/saved-plans/value-ids.ts';
import type { SitePlanDocument } from '../../../generated/documents.ts';
import { measureSavedPlanProgress } from './progress.ts';
import { requireSameDevicesAndClusters } from './resume.ts';

export function changesOnlyEtcd({ changes }: SitePlanDocument): boolean {
  return changes.length > 0 && changes.every(({ place }) => place === 'etcd');
}

/**
 * Returns the changes that are not written yet, without checking any BIG-IP.
 *
 * @throws CliError (exit 1) if etcd has changed since the plan was saved
 */
export function resumeWithEtcdAlone(
  saved: SitePlanDocument,
  site: Site | null,
  observed: ObservedState,
): Plan {
  requireSameDevicesAndClusters({ ...saved, targets: omitBigipValues(saved.targets) }, observed);
  const changes = getSavedChanges(saved);
  const { remaining, conflicts } = measureSavedPlanProgress(changes, observed);
  if (conflicts.length > 0) throw createValuesChangedError(conflicts.map(({ object }) => object));
  if (remaining.length === 0) return EMPTY_PLAN;

  const inputs = fingerprintLeasesAndConfig(
    listPodLeases(saved, site, observed),
    observed,
    changes,
  );
  const modifiedInputs = listModifiedValues(omitBigipValues(saved.inputs), inputs);
  if (modifiedInputs.length > 0)
    throw createValuesChangedError(modifiedInputs.map(describePlanDependency));

  return {
    ...EMPTY_PLAN,
    changes: remaining,
    findings: saved.problems as unknown as Plan['findings'],
    risks: toSavedRisks(saved.dangers),
  };
}

/** Without a site file, a reservation that the plan has not recorded is assumed to belong to a BIG-IP. */
function listPodLeases({ inputs }: SitePlanDocument, site: Site | null, observed: ObservedState) {
  const leases = getObservedLeases(observed, site) ?? [];
  if (site !== null) return filterPodLeases(leases, site);
  return leases.filter(
    (lease) => isNodeLease(lease) || formatValueId('node-addresses', lease.name) in inputs,
  );
}
