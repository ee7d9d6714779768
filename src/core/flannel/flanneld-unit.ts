import type { FlanneldUnit } from '../model/host.ts';
import { enablesKubeSubnetManager } from './annotations.ts';
import { readUnitInvocation } from './flanneld-start.ts';

export const DEFAULT_FLANNELD_UNIT = 'flanneld.service';

/** The names under which flanneld's unit is searched for, in order of preference. */
export const FLANNELD_UNIT_NAMES = [DEFAULT_FLANNELD_UNIT, 'flannel.service'];

/** A unit for flanneld that is installed on this host. It may be a leftover. */
export interface InstalledFlanneldUnit extends FlanneldUnit {
  /** The first word of `ExecStart=`. */
  readonly program: string;
}

/** Returns null if the unit starts nothing, for example because it is masked. */
export function parseInstalledUnit(
  name: string,
  { text, environmentText }: { readonly text: string; readonly environmentText: string },
): InstalledFlanneldUnit | null {
  const { variables, words } = readUnitInvocation(text, environmentText);
  // systemd reads these characters before a path as options.
  const program = words[0]?.replace(/^[-@:+!]+/, '');
  if (program === undefined) return null;

  const flagFromVariable = `--kube-subnet-mgr=${variables.get('FLANNELD_KUBE_SUBNET_MGR')}`;
  const usesEtcd = !enablesKubeSubnetManager([flagFromVariable, ...words].join(' '));
  return { name, program, usesEtcd };
}
