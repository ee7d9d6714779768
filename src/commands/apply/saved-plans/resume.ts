// Decides whether a saved plan for BIG-IPs or Nodes may be applied, and what remains of it.
//
// A new plan is made. If it has the same changes, and the BIG-IPs have the same self IPs, the saved plan is still valid. If the saved
// plan is partly applied, the new plan may differ for harmless reasons: for example, a BIG-IP with unsaved changes is not pruned. The
// hashes in the saved plan's `inputs` are then compared instead. Nodes that have joined are tolerated if they only add changes, which
// are left for the next plan.

import { getObservedLeases } from '../../../core/leases/leases.ts';
import { RESOURCE_KINDS } from '../../../core/model/bigip/kinds.ts';
import {
  type Change,
  filterDeviceChanges,
  isNotConfigSave,
  mergePlans,
  type Plan,
} from '../../../core/model/change.ts';
import { CliError } from '../../../core/model/errors.ts';
import { isBlocking } from '../../../core/model/finding.ts';
import { isRiskCoveredBy, type Risk, toSavedRisks } from '../../../core/model/risk.ts';
import { RISK_TRAITS } from '../../../core/model/risk-traits.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { buildDevicePlanInput, buildPlanFromSteps } from '../../../core/plan/bigip/plan-device.ts';
import { buildDeviceStep } from '../../../core/plan/bigip/step.ts';
import { computeEffectiveSite } from '../../../core/plan/effective-site.ts';
import { replacesNodeMac } from '../../../core/plan/nodes/annotations.ts';
import { viewCluster } from '../../../core/plan/nodes/node-reservations.ts';
import { addOtherClusterRisks } from '../../../core/plan/other-cluster.ts';
import { discountNodesWithoutReturnPath } from '../../../core/plan/tunnel-return-path.ts';
import type { Site } from '../../../core/site/site.ts';
import {
  fingerprintInputs,
  fingerprintSite,
  recordTargetIdentities,
} from '../../../engine/saved-plans/dependencies.ts';
import {
  createNewPlanDiffersError,
  createStalePlanError,
  createValuesChangedError,
} from '../../../engine/saved-plans/errors.ts';
import { fingerprintValue } from '../../../engine/saved-plans/fingerprint.ts';
import { getSavedChanges } from '../../../engine/saved-plans/site-plan.ts';
import {
  describePlanDependency,
  formatValueId,
  listModifiedValues,
} from '../../../engine/saved-plans/value-ids.ts';
import type { PlanDocument, SitePlanDocument } from '../../../generated/documents.ts';
import { measureSavedPlanProgress } from './progress.ts';
import {
  isOptionalChange,
  omitReleaseDifferences,
  omitsDefaultPort,
} from './release-differences.ts';
import { requireNoConflictingBigipObjects } from './started-plan.ts';

/** @throws CliError (exit 1) if the site's name or desired state has changed since the plan was saved */
export function requireUnchangedSiteFile(saved: PlanDocument, site: Site): void {
  // Releases up to 0.16 saved no fingerprint in a plan of the kind `Plan`.
  if (saved.siteFingerprint === undefined) return;

  if (saved.site !== site.name) {
    throw new CliError(
      `The plan was created for the site ${saved.site}, but the site file is for ${site.name}. Nothing was written.`,
      { fix: 'Pass --file with the site file from which the plan was created.' },
    );
  }
  if (saved.siteFingerprint !== fingerprintSite(site))
    throw createValuesChangedError(['the site file']);
}

/**
 * Returns the remaining changes of a saved plan, with the findings and risks of the current state.
 *
 * @param currentPlan the result of planning the site again with the saved flags
 * @param isBeingWritten true if called between two writes; `observed` then has current leases, but the BIG-IPs' state from before
 *   the run
 * @throws CliError (exit 1) if a value that the plan depends on has changed
 */
export function resumeSitePlan(
  saved: SitePlanDocument,
  currentPlan: Plan,
  site: Site,
  observed: ObservedState,
  isBeingWritten = false,
): Plan {
  requireSameDevicesAndClusters(saved, observed);
  const savedChanges = getSavedChanges(saved);
  const { remaining, conflicts, isStarted } = measureSavedPlanProgress(savedChanges, observed);
  if (conflicts.length > 0) throw createValuesChangedError(conflicts.map(describeObject));

  const blockingFinding = currentPlan.findings.find(isBlocking);
  if (blockingFinding) {
    const { message, fix } = blockingFinding;
    throw new CliError(`The saved plan can no longer be applied. ${message} Nothing was written.`, {
      fix,
    });
  }

  requireNoChangeToRouteInUse(remaining, currentPlan);
  if (remaining.length > 0) requireSameSelfIps(saved, site, observed);

  const differences = listDifferingObjects(remaining, currentPlan.changes);
  if (differences.length === 0)
    return restoreSavedPortRisk({ ...currentPlan, changes: remaining }, saved, currentPlan);

  const currentInputs = fingerprintInputs(site, observed, savedChanges);
  const modifiedInputs = listModifiedValues(saved.inputs, currentInputs);
  const simulate = () => {
    const simulation = simulateDeviceChanges(remaining, currentPlan, saved, site, observed);
    return discountNodesWithoutReturnPath({ ...simulation, changes: remaining }, site, observed);
  };
  if (modifiedInputs.length > 0) {
    const hasOnlyNewInputs = modifiedInputs.every((id) => !(id in saved.inputs));
    const plan =
      hasOnlyNewInputs && differsOnlyByNewNodes(remaining, currentPlan.changes)
        ? planSavedChangesOnly(remaining, currentPlan, simulate())
        : null;
    if (plan === null) throw createValuesChangedError(modifiedInputs.map(describePlanDependency));
    return restoreSavedPortRisk(plan, saved, currentPlan);
  }
  if (!isStarted && !isBeingWritten) throw createNewPlanDiffersError(differences);
  requireNoConflictingBigipObjects(remaining, currentPlan.changes, observed);
  requireNoSupersededMac(remaining, currentPlan);

  const { risks: currentRisks, reach = [] } = simulate();
  // The user must confirm the saved plan's risks before the first write, but not again between writes.
  const savedRisks = isBeingWritten ? [] : toSavedRisks(saved.dangers);
  const risks = remaining.some(isNotConfigSave)
    ? [...savedRisks, ...currentRisks, ...listNodeRisks(remaining, currentPlan)]
    : [];
  return addOtherClusterRisks({ ...currentPlan, changes: remaining, risks, reach }, site, observed);
}

/**
 * Shows the reviewed risks if a plan removes `Port`. A new plan's risk describes a config with the default port, and so omits that
 * flanneld keeps its old port even after a restart.
 */
function restoreSavedPortRisk(plan: Plan, { dangers }: SitePlanDocument, currentPlan: Plan): Plan {
  if (dangers.length === 0 || !omitsDefaultPort(plan.changes, currentPlan.changes)) return plan;

  const otherRisks = plan.risks.filter(({ id }) => id !== 'tunnel-settings-change');
  return { ...plan, risks: [...toSavedRisks(dangers), ...otherRisks] };
}

/** Lists the risks of a new plan that concern the Nodes which the saved plan has yet to change. */
function listNodeRisks(remaining: readonly Change[], { risks }: Plan): Risk[] {
  const nodeChanges = remaining.filter(({ kind }) => kind === 'node');
  const names = new Set(nodeChanges.map(({ object }) => object));
  return risks.filter(
    ({ place, objects }) => place === 'nodes' && objects.some((name) => names.has(name)),
  );
}

/** Returns whether a new plan has the saved changes, plus only the routes, ARP entries, FDB records and annotations of new nodes. */
function differsOnlyByNewNodes(saved: readonly Change[], current: readonly Change[]): boolean {
  const savedWrites = new Set(saved.map(fingerprintChangeContent));
  const isNodeEntry = (change: Change) =>
    change.kind === 'device'
      ? change.action === 'create' && RESOURCE_KINDS[change.target].followsNodes
      : change.kind === 'node' && change.action === 'update';
  const otherChanges = current.filter(
    (change) => !isNodeEntry(change) || savedWrites.has(fingerprintChangeContent(change)),
  );
  return listDifferingObjects(saved, otherChanges).length === 0;
}

/**
 * Builds a plan with only the saved changes, although nodes have joined since the plan was saved. Returns null if ignoring the
 * new nodes is risky, for example because the saved changes delete a tunnel that a new node needs.
 *
 * @param simulation the result of applying only the saved changes
 */
function planSavedChangesOnly(
  changes: readonly Change[],
  currentPlan: Plan,
  { risks: simulatedRisks, reach = [] }: Plan,
): Plan | null {
  if (!simulatedRisks.every((risk) => isRiskCoveredBy(risk, currentPlan.risks))) return null;
  // `currentPlan` also has the risks of routes to new nodes, which are not created now. Risks of new routes therefore come from
  // `simulatedRisks`.
  const comesFromNewRoute = ({ id }: Risk) => RISK_TRAITS[id].comesFromNewRoute;
  const risks = [
    ...currentPlan.risks.filter((risk) => !comesFromNewRoute(risk)),
    ...simulatedRisks.filter(comesFromNewRoute),
  ];
  return { ...currentPlan, changes, risks, reach };
}

/** @throws CliError (exit 1) if a BIG-IP, the etcd cluster or the API server is not the one that the plan records */
export function requireSameDevicesAndClusters(
  saved: SitePlanDocument,
  observed: ObservedState,
): void {
  const current = recordTargetIdentities(observed, getSavedChanges(saved));
  const [id] = listModifiedValues(saved.targets, current);
  if (id === undefined) return;
  throw createStalePlanError(
    `${describePlanDependency(id)} changed from ${saved.targets[id] ?? 'unknown'} to ${current[id] ?? 'unknown'}`,
  );
}

/** Rejects a saved plan if a BIG-IP's self IPs differ from the recorded ones, even if a new plan would have the same changes. */
function requireSameSelfIps(saved: SitePlanDocument, site: Site, observed: ObservedState): void {
  const currentInputs = fingerprintInputs(site, observed, getSavedChanges(saved));
  const modifiedIds = site.bigips
    .map(({ name }) => formatValueId('bigip-self-ips', name))
    .filter(
      (id) => id in saved.inputs && id in currentInputs && saved.inputs[id] !== currentInputs[id],
    );
  if (modifiedIds.length > 0)
    throw createValuesChangedError(modifiedIds.map(describePlanDependency));
}

/** Rejects a saved plan that deletes the route to a removed node, if pool members behind that route are now up. */
function requireNoChangeToRouteInUse(changes: readonly Change[], { findings }: Plan): void {
  const routesInUse = findings.filter(({ rule }) => rule === 'route-in-use');
  const change = changes.find(({ place, object }) =>
    routesInUse.some((finding) => finding.place === place && finding.object === object),
  );
  if (change)
    throw createStalePlanError(`pool members behind ${describeObject(change)} are now up`);
}

/** Rejects a saved plan that replaces the MAC of a machine's Node, if a new plan would leave that Node unchanged. */
function requireNoSupersededMac(changes: readonly Change[], currentPlan: Plan): void {
  const replacedNames = new Set(
    currentPlan.changes.filter(replacesNodeMac).map(({ object }) => object),
  );
  const outdatedChanges = changes.filter(
    (change) =>
      change.about === null && replacesNodeMac(change) && !replacedNames.has(change.object),
  );
  const hasSupersededLease = currentPlan.findings.some(({ rule }) => rule === 'lease-superseded');
  if (hasSupersededLease && outdatedChanges.length > 0)
    throw createNewPlanDiffersError(outdatedChanges.map(describeObject));
}

/** Lists the objects for which a saved plan and a new plan would not write the same values. */
function listDifferingObjects(saved: readonly Change[], current: readonly Change[]): string[] {
  const indexByContent = (changes: readonly Change[]) =>
    new Map(
      changes
        .filter(isNotConfigSave)
        .flatMap(omitReleaseDifferences)
        .map((change) => [fingerprintChangeContent(change), change]),
    );
  const savedByContent = indexByContent(saved);
  const currentByContent = indexByContent(current);

  const unmatchedChanges = [
    ...[...savedByContent].filter(([content]) => !currentByContent.has(content)),
    ...[...currentByContent].filter(
      ([content, change]) => !savedByContent.has(content) && !isOptionalChange(change),
    ),
  ];
  return [...new Set(unmatchedChanges.map(([, change]) => describeObject(change)))];
}

/** Hashes what a change writes. The revisions on which the write is conditional and its dependencies (`needs`) are omitted. */
function fingerprintChangeContent(change: Change): string {
  const omitted = { resourceVersion: null, revision: null, configRevision: null, needs: null };
  return fingerprintValue({ ...change, ...omitted });
}

function describeObject({ kind, place, object }: Change): string {
  if (kind === 'device') return `${object} on ${place}`;
  return kind === 'node' ? `Node ${object}` : object;
}

/** Assesses the risks and the reachability that result from applying the changes to the BIG-IPs as they are now. */
function simulateDeviceChanges(
  changes: readonly Change[],
  { findings }: Plan,
  { flags }: SitePlanDocument,
  declaredSite: Site,
  observed: ObservedState,
): Plan {
  const requestedSite = flags.adopt ? { ...declaredSite, formerName: flags.adopt } : declaredSite;
  const { site } = computeEffectiveSite(requestedSite, observed);
  const leases = getObservedLeases(observed, site);
  const cluster = viewCluster(observed, site);

  const plans = site.bigips.flatMap((bigip) => {
    const input = buildDevicePlanInput(observed, bigip, site, leases);
    if (input === null) return [];
    const steps = filterDeviceChanges(changes, bigip.name)
      .filter(isNotConfigSave)
      .map(({ target, object, before, after }) => buildDeviceStep(target, object, before, after));
    return buildPlanFromSteps(
      { ...input, cluster },
      steps,
      findings.filter(({ place }) => place === bigip.name),
      observed,
    );
  });
  return mergePlans(plans);
}
