import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import type { HostState } from '../../../../core/model/host.ts';
import type { Site } from '../../../../core/site/site.ts';

/** Returns the unit's name without `.service`. Returns null without a unit, or if the unit keeps its leases elsewhere than the site does. */
export function findFlanneldUnitName({ flanneldUnit }: HostState, site: Site): string | null {
  if (!flanneldUnit || flanneldUnit.usesEtcd === storesSubnetsInKubernetes(site)) return null;
  return flanneldUnit.name.replace(/\.service$/, '');
}

export function pointToFlanneldLog(unitName: string): string {
  return `If this host should be a node, run \`journalctl -u ${unitName}\` to find the cause in flanneld's log.`;
}
