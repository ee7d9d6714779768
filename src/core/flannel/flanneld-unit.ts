import { enablesKubeSubnetManager } from './annotations.ts';
import { findUnitProgram, readUnitInvocation } from './flanneld-start.ts';

export const DEFAULT_FLANNELD_UNIT = 'flanneld.service';

/** The names under which flanneld's unit is searched for, in order of preference. */
export const FLANNELD_UNIT_NAMES = [DEFAULT_FLANNELD_UNIT, 'flannel.service'];

/** The systemd unit that starts flanneld. Support bundles store this type, so its property names must not change. */
export interface FlanneldUnit {
  /** The unit's full name, such as `flannel.service`. */
  readonly name: string;
  /** False if the unit starts flanneld with `--kube-subnet-mgr`. */
  readonly usesEtcd: boolean;
}

/** A unit for flanneld that is installed on this host. It may be a leftover. */
export interface InstalledFlanneldUnit extends FlanneldUnit {
  /** The first word of `ExecStart=`. */
  readonly program: string;
}

/** A unit whose etcd prefix differs from that of a flanneld that runs outside the unit. Support bundles store this type. */
export interface LeftoverUnit {
  readonly name: string;
  readonly prefix: string;
  readonly runningPrefix: string;
}

/** Returns null if the unit starts nothing, for example because it is masked. */
export function parseInstalledUnit(
  name: string,
  { text, environmentText }: { readonly text: string; readonly environmentText: string },
): InstalledFlanneldUnit | null {
  const invocation = readUnitInvocation(text, environmentText);
  const program = findUnitProgram(invocation);
  if (program === undefined) return null;

  const { variables, words } = invocation;
  const flagFromVariable = `--kube-subnet-mgr=${variables.get('FLANNELD_KUBE_SUBNET_MGR')}`;
  const usesEtcd = !enablesKubeSubnetManager([flagFromVariable, ...words].join(' '));
  return { name, program, usesEtcd };
}
