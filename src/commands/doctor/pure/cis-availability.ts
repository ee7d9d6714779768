import { isUnavailable } from '../../../core/cis/deployment.ts';
import { collectCisPartitions, doesCisTarget } from '../../../core/cis/partitions.ts';
import { getPartition } from '../../../core/model/bigip/full-paths.ts';
import type { CisDeployment } from '../../../core/model/cis.ts';
import type { Pool } from '../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';

/** Lists the unavailable CIS Deployments that may manage a unit, unless another instance updates the same partition. */
export function listStoppedCis(traffic: Traffic): CisDeployment[] {
  return filterStoppedCis(listPossibleCis(traffic));
}

/** An instance without an available replica does no harm while another one manages its partition, as in an HA pair. */
export function filterStoppedCis(deployments: readonly CisDeployment[]): CisDeployment[] {
  const running = deployments.filter((cis) => !isUnavailable(cis));
  return deployments.filter(
    (cis) => isUnavailable(cis) && !running.some(({ partition }) => partition === cis.partition),
  );
}

/** Returns whether a CIS that may be running manages a pool's partition. A resource can name any other partition for any instance. */
export function isUpdatedByRunningCis(poolPath: string, traffic: Traffic): boolean {
  const running = listPossibleCis(traffic).filter((cis) => !isUnavailable(cis));
  return collectCisPartitions(running).has(getPartition(poolPath));
}

/** Lists the instances that fill some pools. A resource or an AS3 declaration can put a pool into any partition, where its name or labels identify it. */
export function listMaintainingCis(pools: readonly Pool[], traffic: Traffic): CisDeployment[] {
  const instances = listPossibleCis(traffic);
  const maintainers = pools.flatMap(({ path, service }) => {
    const owners = instances.filter((cis) => collectCisPartitions([cis]).has(getPartition(path)));
    const isDeclaredForCis = service !== null && service.foundBy !== 'members';
    return owners.length === 0 && isDeclaredForCis ? instances : owners;
  });
  return [...new Set(maintainers)];
}

/**
 * Lists the instances that may manage a unit. `--bigip-url` can be a DNS alias or a translated address. So if no instance names the unit,
 * one whose partition holds a pool of this cluster counts too.
 */
export function listPossibleCis(traffic: Traffic): CisDeployment[] {
  const { cluster, bigip, device } = traffic;
  const { cisDeployments = [] } = cluster.state;
  const namesUnit = (cis: CisDeployment) => doesCisTarget(cis, bigip, device);
  const claimedPartitions = collectCisPartitions(cisDeployments.filter(namesUnit));
  const usedPartitions = collectUsedPartitions(traffic);
  const mayUseAlias = ({ partition = '' }: CisDeployment) =>
    usedPartitions.has(partition) && !claimedPartitions.has(partition);
  return cisDeployments.filter(
    (cis) => cis.bigipHost === undefined || namesUnit(cis) || mayUseAlias(cis),
  );
}

/** The checks ask about each pool, so collecting the partitions every time would take quadratic time. */
const collectUsedPartitions = oncePerObject(
  ({ ownPools }: Traffic): ReadonlySet<string> =>
    new Set(ownPools.map(({ path }) => getPartition(path))),
);
