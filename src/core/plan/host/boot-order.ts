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
  /** The units that start with this unit. */
  readonly wants: readonly string[];
}

export interface BootOrder {
  /** False if the host starts flanneld or the kubelet in another way, or if the unit has another name. */
  readonly hasFlanneldUnit: boolean;
  readonly hasKubeletUnit: boolean;
  /** True if the kubelet waits for flanneld even without flannel-bigip, as it does through Docker. */
  readonly isKubeletAfterFlanneld: boolean;
  /** True if flanneld waits for `multi-user.target`, which by default waits for every enabled unit. */
  readonly isFlanneldAfterMultiUser: boolean;
  /** The target that the units wait for. Null if even `network.target` waits for flanneld or the kubelet. */
  readonly networkTarget: string | null;
}

export const NETWORK_TARGETS = ['network-online.target', 'network.target'] as const;

export const MULTI_USER_TARGET = 'multi-user.target';

/**
 * @param units the host's units, without those of flannel-bigip
 * @param startedUnits those of them that start at boot. No order passes through another unit, such as a Docker that was disabled.
 */
export function decideBootOrder(
  units: readonly BootUnit[],
  startedUnits: ReadonlySet<BootUnit>,
  { flanneldUnit, kubeletUnit }: { readonly flanneldUnit: string; readonly kubeletUnit: string },
): BootOrder {
  const startsAtBoot = (name: string) =>
    findUnits(units, [name]).some((unit) => startedUnits.has(unit));
  const startsAfter = (later: string, earlier: string, through: ReadonlySet<BootUnit>) => {
    const listNext = (unit: BootUnit) =>
      through.has(unit) || unit.names.includes(later) ? listDirectlyEarlier(unit, units) : [];
    const earlierUnits = listReachable(findUnits(units, [later]), listNext);
    return later !== earlier && findUnits(units, [earlier]).some((unit) => earlierUnits.has(unit));
  };
  // Asking for a network target can start further units, so every unit counts here.
  const allUnits = new Set(units);
  const startsEarly = (target: string) =>
    !startsAfter(target, flanneldUnit, allUnits) && !startsAfter(target, kubeletUnit, allUnits);

  return {
    hasFlanneldUnit: startsAtBoot(flanneldUnit),
    hasKubeletUnit: startsAtBoot(kubeletUnit),
    isKubeletAfterFlanneld: startsAfter(kubeletUnit, flanneldUnit, startedUnits),
    isFlanneldAfterMultiUser: startsAfter(flanneldUnit, MULTI_USER_TARGET, startedUnits),
    networkTarget: NETWORK_TARGETS.find(startsEarly) ?? null,
  };
}

/** Lists the units that start with a target, directly or through other units. */
export function listUnitsStartedBy(
  target: string,
  units: readonly BootUnit[],
): ReadonlySet<BootUnit> {
  return listReachable(findUnits(units, [target]), ({ wants }) => findUnits(units, wants));
}

function findUnits(units: readonly BootUnit[], wantedNames: readonly string[]): BootUnit[] {
  return units.filter(({ names }) => names.some((name) => wantedNames.includes(name)));
}

function listDirectlyEarlier(later: BootUnit, units: readonly BootUnit[]): BootUnit[] {
  const isBeforeLater = ({ before }: BootUnit) => later.names.some((name) => before.includes(name));
  return [...findUnits(units, later.after), ...units.filter(isBeforeLater)];
}

function listReachable(
  start: readonly BootUnit[],
  listNext: (unit: BootUnit) => readonly BootUnit[],
): ReadonlySet<BootUnit> {
  // Iterating over a Set also visits the elements that are added meanwhile.
  const reached = new Set(start);
  for (const unit of reached) {
    for (const next of listNext(unit)) reached.add(next);
  }
  return reached;
}

/** Extracts the ordering from a unit file and its drop-ins. */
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
    wants: listUnits('Wants'),
  };
}
