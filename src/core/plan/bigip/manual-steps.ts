// Some findings ask the user to change a BIG-IP manually. These steps are simulated first, so that the advice never recommends
// a command that would interrupt traffic.

import { groupBy } from '../../../util/group-by.ts';
import { truncatedList } from '../../../util/wording.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { isFloating, type Named, type SelfIp } from '../../model/bigip/objects.ts';
import type { Finding, ManualStep } from '../../model/finding.ts';
import type { Reachability } from '../../traffic/routing/reachability.ts';
import { simulateChanges } from './simulate.ts';
import { renderTmshShellCommands } from './tmsh.ts';

/** The data that is needed to simulate the tmsh commands that a finding recommends. */
interface SimulationContext {
  readonly before: DeviceState;
  readonly after: DeviceState;
  /** Finds the pod subnets that become unreachable when the BIG-IP goes from one state to another. */
  readonly findLost: (from: DeviceState, to: DeviceState) => readonly Reachability[];
  /** False if no cluster node was found, in which case the effect of a command on pods cannot be simulated. */
  readonly knowsNodes: boolean;
}

/**
 * Adds tmsh commands to the fix of each finding that has manual steps. The fix says whether the commands are safe now or only after
 * `apply`, and omits them if they would cut off pods. A finding's existing `fix` introduces the commands, so it must end with a
 * colon.
 */
export function addTmshCommandsToFixes(
  findings: readonly Finding[],
  context: SimulationContext,
): readonly Finding[] {
  const requests = findings.flatMap(({ rule, byHand: manualSteps = [] }) =>
    manualSteps.map((step) => ({ rule, step })),
  );
  if (requests.length === 0) return findings;
  if (!context.knowsNodes) {
    const fix =
      'Do not change these BIG-IP objects until flannel-bigip can find the cluster nodes. It needs the list of nodes to check whether the change would interrupt traffic to pods.';
    return findings.map((finding) => (finding.byHand ? { ...finding, fix } : finding));
  }

  // All steps of a rule are simulated together, because one simulation per step is too slow with thousands of routes.
  const stepGroups = [...groupBy(requests, ({ rule }) => rule).values()].map((group) =>
    group.map(({ step }) => step),
  );
  const dependentsBefore = stepGroups.map((steps) =>
    findDependents(steps, context.before, context),
  );
  const dependentsAfter = stepGroups.map((steps) => findDependents(steps, context.after, context));

  return findings.map((finding) => {
    const { byHand: manualSteps, fix = 'Run these commands on the BIG-IP:' } = finding;
    if (manualSteps === undefined) return finding;
    const instructions = advise`${fix}\n${formatTmshCommandLines(manualSteps)}`;
    if (listDependentsOfSteps(manualSteps, dependentsBefore).length === 0)
      return { ...finding, fix: instructions };

    const affectedAfterApply = listDependentsOfSteps(manualSteps, dependentsAfter);
    if (affectedAfterApply.length === 0) {
      return {
        ...finding,
        fix: advise`Run ${citeCommand('apply')} first, because traffic still depends on the current configuration. ${instructions}`,
      };
    }
    return {
      ...finding,
      fix: `Do not change these BIG-IP objects. They provide the only path to ${truncatedList(affectedAfterApply)}.`,
    };
  });
}

/** The names of the nodes and the addresses that depend on a BIG-IP object, by the path of the object. */
type Dependents = ReadonlyMap<string, readonly string[]>;

function listDependentsOfSteps(
  steps: readonly ManualStep[],
  dependentsPerRule: readonly Dependents[],
): readonly string[] {
  const affected = steps.flatMap(({ object }) =>
    dependentsPerRule.flatMap((dependents) => dependents.get(object) ?? []),
  );
  return [...new Set(affected)];
}

/** Formats the tmsh commands for manual steps as indented lines. None is omitted, because users paste them as they are. */
export function formatTmshCommandLines(steps: readonly ManualStep[]): string {
  const commands = renderTmshShellCommands(steps);
  return commands.map((command) => `  ${command}`).join('\n');
}

/** Simulates manual steps, and finds the nodes, gateways and floating self IPs that depend on each changed object. */
function findDependents(
  steps: readonly ManualStep[],
  device: DeviceState,
  { findLost }: SimulationContext,
): Dependents {
  const deviceAfter = simulateChanges(device, steps);
  const dependents = new Map<string, string[]>();
  const addDependent = (path: string, dependent: string) => {
    dependents.getOrInsert(path, []).push(dependent);
  };

  const changedObjects = new Set(steps.map(({ object }) => object));
  for (const { viaObjects, lease } of findLost(device, deviceAfter)) {
    const causes = viaObjects.filter((path) => changedObjects.has(path));
    // If a node becomes unreachable and no single object is the cause, every changed object is blamed.
    for (const path of causes.length > 0 ? causes : changedObjects) addDependent(path, lease.name);
  }

  const deletedSelfIps = device.selfIps.filter(
    (selfIp) => !deviceAfter.selfIps.some(({ path }) => path === selfIp.path),
  );
  if (deletedSelfIps.length === 0) return dependents;
  for (const { path, dependent } of findUndeletableSelfIps(deletedSelfIps, deviceAfter))
    addDependent(path, dependent);
  return dependents;
}

/**
 * Finds the self IPs whose deletion the BIG-IP would reject, because the gateway of a route or a
 * floating self IP depends on them.
 */
function findUndeletableSelfIps(
  deletedSelfIps: readonly Named<SelfIp>[],
  { routes, selfIps: remainingSelfIps }: DeviceState,
) {
  const findRequiredBy = (address: string, isEligible: (selfIp: SelfIp) => boolean) => {
    const coversAddress = (selfIp: SelfIp) =>
      isEligible(selfIp) && isAddressInSubnet(address, parseBigipSubnet(selfIp.address));
    if (remainingSelfIps.some(coversAddress)) return [];
    return deletedSelfIps
      .filter(coversAddress)
      .map(({ path }) => ({ path, dependent: stripRouteDomainAndMask(address) }));
  };
  return [
    ...routes.flatMap(({ gateway }) => findRequiredBy(gateway ?? '', () => true)),
    ...remainingSelfIps
      .filter(isFloating)
      .flatMap(({ address, vlan }) =>
        findRequiredBy(address, (selfIp) => selfIp.vlan === vlan && !isFloating(selfIp)),
      ),
  ];
}
