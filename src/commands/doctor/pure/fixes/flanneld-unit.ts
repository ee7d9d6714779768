/** The checks write their fixes for `flanneld.service`. If this host's unit has another name, that name is put in afterwards. */

import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { type Advice, mapTexts } from '../../../../core/model/advice.ts';
import type { HostState } from '../../../../core/model/host.ts';
import type { Site } from '../../../../core/site/site.ts';
import type { Check } from '../check.ts';

const UNIT_IN_TEXT = /(?<=systemctl \w+ |journalctl -u )flanneld\b|\bflanneld(?=\.service)/g;

/** Returns the unit's name without `.service`. Returns null without a unit, or if the unit keeps its leases elsewhere than the site does. */
export function findFlanneldUnitName({ flanneldUnit }: HostState, site: Site): string | null {
  if (!flanneldUnit || flanneldUnit.usesEtcd === storesSubnetsInKubernetes(site)) return null;
  return flanneldUnit.name.replace(/\.service$/, '');
}

export function nameFlanneldUnit(check: Check<Advice>, unitName: string): Check<Advice> {
  const { remediation, advice } = check;
  const rename = (text: string): string => text.replace(UNIT_IN_TEXT, unitName);
  return {
    ...check,
    remediation: remediation && {
      ...remediation,
      commands: remediation.commands.map((command) => mapTexts(command, rename)),
      interrupts: rename(remediation.interrupts),
    },
    advice: advice && mapTexts(advice, rename),
  };
}

export function pointToFlanneldLog(unitName: string): string {
  return `If this host should be a node, run \`journalctl -u ${unitName}\` to find the cause in flanneld's log.`;
}
