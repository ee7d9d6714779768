/**
 * Decides where the systemd units of `node service` fit into a host's boot. They must neither close an ordering cycle, which systemd
 * breaks by not starting some unit, nor make the kubelet wait for a flanneld that itself needs the kubelet to start etcd.
 */

import { listUnitAssignments } from '../../flannel/flanneld-start.ts';

/** A systemd unit that exists on the host. */
export interface BootUnit {
  /** The unit's name and its aliases. */
  readonly names: readonly string[];
  readonly after: readonly string[];
  readonly before: readonly string[];
  /** If false, no order passes through this unit, as with a Docker that was disabled in favour of containerd. */
  readonly startsAtBoot: boolean;
}

export interface BootOrder {
  /** False if the host starts flanneld or the kubelet in another way, or if the unit has another name. */
  readonly hasFlanneldUnit: boolean;
  readonly hasKubeletUnit: boolean;
  /** True if the kubelet waits for flanneld even without flannel-bigip, as it does through Docker. */
  readonly isKubeletAfterFlanneld: boolean;
  /** The target that the units wait for. Null if even `network.target` waits for flanneld or the kubelet. */
  readonly networkTarget: string | null;
}

export const NETWORK_TARGETS = ['network-online.target', 'network.target'] as const;

/** @param units the host's units, without those of flannel-bigip */
export function decideBootOrder(
  units: readonly BootUnit[],
  flanneldUnit: string,
  kubeletUnit: string,
): BootOrder {
  const findUnit = (name: string) => units.find(({ names }) => names.includes(name));
  const startsAfter = (later: string, earlier: string) => {
    const [laterUnit, earlierUnit] = [findUnit(later), findUnit(earlier)];
    if (laterUnit === undefined || earlierUnit === undefined) return false;
    return listEarlierUnits(laterUnit, units).has(earlierUnit);
  };
  const startsEarly = (target: string) =>
    !startsAfter(target, flanneldUnit) && !startsAfter(target, kubeletUnit);

  return {
    hasFlanneldUnit: findUnit(flanneldUnit)?.startsAtBoot === true,
    hasKubeletUnit: findUnit(kubeletUnit)?.startsAtBoot === true,
    isKubeletAfterFlanneld: startsAfter(kubeletUnit, flanneldUnit),
    networkTarget: NETWORK_TARGETS.find(startsEarly) ?? null,
  };
}

/** Lists the units that a unit waits for, directly or through other units. */
function listEarlierUnits(unit: BootUnit, units: readonly BootUnit[]): ReadonlySet<BootUnit> {
  const listDirectlyEarlier = (later: BootUnit) =>
    units.filter(
      ({ names, before }) =>
        names.some((name) => later.after.includes(name)) ||
        later.names.some((name) => before.includes(name)),
    );

  // Iterating over a Set also visits the elements that are added meanwhile.
  const earlierUnits = new Set(listDirectlyEarlier(unit));
  for (const earlierUnit of earlierUnits) {
    if (!earlierUnit.startsAtBoot) continue;
    for (const found of listDirectlyEarlier(earlierUnit)) earlierUnits.add(found);
  }
  return earlierUnits;
}

/** Extracts the ordering from a unit file and its drop-ins. The file does not show whether the unit starts at boot, so that is assumed. */
export function parseBootUnit(name: string, text: string): BootUnit {
  const assignments = listUnitAssignments(text);
  const listUnits = (setting: string) =>
    assignments
      .filter((assignment) => assignment.name === setting)
      .flatMap(({ value }) => value.split(/\s+/));
  return {
    names: [name],
    after: listUnits('After'),
    before: listUnits('Before'),
    startsAtBoot: true,
  };
}
