// A tunnel that a plan creates on a standby unit is idle from the start if its address floats (see idle-tunnel.ts). The leases are planned
// as if that tunnel already existed, so that none of them gets its MAC.

import { type Change, filterDeviceChanges, type Plan } from '../../../model/change.ts';
import { type Finding, isBlocking, liveError } from '../../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { describeIdleTunnel, type IdleTunnel } from '../../../traffic/routing/idle-tunnel.ts';
import { simulateChanges } from '../simulate.ts';
import { includesTunnelCreation } from './tunnel-bigip.ts';

/** Describes a BIG-IP's tunnel if it is idle after the changes. */
export function findPlannedIdleTunnel(
  name: string,
  changes: readonly Change[],
  observed: ObservedState,
): IdleTunnel | null {
  const device = getObservedDevice(observed, name);
  const plannedDevice = device && simulateChanges(device, filterDeviceChanges(changes, name));
  return describeIdleTunnel(name, plannedDevice);
}

/** Returns whether the plan of a BIG-IP creates or recreates a tunnel that will be idle. */
export function createsIdleTunnel(name: string, plan: Plan, observed: ObservedState): boolean {
  return (
    includesTunnelCreation(plan) && findPlannedIdleTunnel(name, plan.changes, observed) !== null
  );
}

/**
 * Returns the observed state with the idle tunnels that the plans create. Like an existing idle tunnel, each has no known MAC.
 *
 * @param devicePlans the plan of each BIG-IP, by name
 */
export function anticipateIdleTunnels(
  observed: ObservedState,
  devicePlans: ReadonlyMap<string, Plan>,
): ObservedState {
  const anticipated = [...devicePlans].flatMap(([name, plan]) => {
    const result = observed.bigips.get(name);
    if (result?.state !== 'read' || !createsIdleTunnel(name, plan, observed)) return [];

    const { tunnel } = simulateChanges(
      result.value.device,
      filterDeviceChanges(plan.changes, name),
    );
    const device = { ...result.value.device, tunnel, mac: null };
    return [[name, { ...result, value: { ...result.value, device } }] as const];
  });
  if (anticipated.length === 0) return observed;
  return { ...observed, bigips: new Map([...observed.bigips, ...anticipated]) };
}

/** Refuses to replace a tunnel with an idle one while the BIG-IP's lease cannot be written, because the nodes would not follow. */
export function checkIdleTunnelReplacements(
  leasePlans: readonly Plan[],
  devicePlans: ReadonlyMap<string, Plan>,
  observed: ObservedState,
): Finding[] {
  const lacksMac = (name: string) =>
    leasePlans
      .flatMap(({ findings }) => findings)
      .filter(({ rule, severity }) => rule === 'tunnel-missing' && severity === 'error')
      .some(({ place, about }) => (about ?? place) === name);

  return [...devicePlans].flatMap(([name, plan]) => {
    const tunnel = getObservedDevice(observed, name)?.tunnel;
    if (!tunnel || plan.findings.some(isBlocking)) return [];
    if (!createsIdleTunnel(name, plan, observed) || !lacksMac(name)) return [];

    const message = `The tunnel on ${name} is not recreated, because the BIG-IP's lease cannot be written without the MAC of the active unit's tunnel.`;
    const fix = findPlannedIdleTunnel(name, plan.changes, observed)?.fix;
    return { ...liveError('tunnel-mac', tunnel.path, message, fix), place: name };
  });
}
