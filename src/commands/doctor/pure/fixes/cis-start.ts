// CIS replaces its whole partition when it starts. A standby cluster often has the same manifests as the primary one, and a stopped CIS.
// Starting that CIS would overwrite the primary's applications.

import { CIS_START_WARNING } from '../../../../core/cis/advice.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import { collectCisPartitions } from '../../../../core/cis/partitions.ts';
import { type Advice, advise } from '../../../../core/model/advice.ts';
import { getPartition } from '../../../../core/model/bigip/full-paths.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import type { Member, Pool } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { oncePerObject } from '../../../../util/once-per-object.ts';
import { listPossibleCis } from '../cis-availability.ts';
import { formatObjectCommand } from './kubectl-command.ts';
import { formatCisLogsCommand } from './remediation.ts';

interface Units {
  readonly trafficByBigip: ReadonlyMap<string, Traffic>;
}

/** Returns a partition of these CIS instances that another cluster may serve, or null if there is none. */
export function findContestedPartition(
  instances: readonly CisDeployment[],
  traffic: Traffic,
): string | null {
  const partitions = collectCisPartitions(instances.filter(({ multiCluster }) => !multiCluster));
  return (
    partitions.values().find((partition) => collectForeignPartitions(traffic).has(partition)) ??
    null
  );
}

/** A partition is foreign if one of its pools is. Within a pool, a majority decides, because two clusters with the same pod network share some addresses by coincidence. */
const collectForeignPartitions = oncePerObject((traffic: Traffic): ReadonlySet<string> => {
  const isMostlyForeign = ({ members, declaredMembers }: Pool) => {
    const unknownMembers = members.filter(
      (member) => mayBeInOtherCluster(member, traffic) && !declaredMembers.includes(member),
    );
    return unknownMembers.length * 2 > members.length;
  };
  return new Set(traffic.pools.filter(isMostlyForeign).map(({ path }) => getPartition(path)));
});

function mayBeInOtherCluster({ kind, address }: Member, traffic: Traffic): boolean {
  const ip = toCanonicalIP(address);
  if (kind === 'foreign') return !traffic.cluster.isListedByService(ip);
  return kind === 'pod' && traffic.findPath(ip)?.routeDoubt === 'unknown-host';
}

/** Says how to start a CIS that has no available replica. The advice needs `guardCisStart`. */
export function adviseOnStoppedCis(cis: CisDeployment): string {
  return cis.replicas?.desired === 0
    ? `Unless CIS was stopped on purpose, start it:${formatObjectCommand('scale', 'deployment', formatDeploymentName(cis), '--replicas=1')}`
    : `Find out why the pod of CIS does not start:\n${formatCisLogsCommand(cis)}`;
}

/** Adds the consequence to advice that starts or restarts CIS, or replaces the advice if another cluster may serve the partition. */
export function guardCisStart(advice: string, contestedPartition: string | null): string {
  return contestedPartition === null
    ? `${advice}\n${CIS_START_WARNING}`
    : describeContestedPartition(contestedPartition);
}

export function guardCisStartOnSite(advice: Advice, context: Units): Advice {
  const partition = findContestedPartitionOnSite(context);
  if (partition !== null) return describeContestedPartition(partition);
  return advise`${advice}\n${CIS_START_WARNING}`;
}

export function describeContestedPartition(partition: string): string {
  return `Another cluster may serve the partition ${partition}, because it has a pool whose members are mostly not in this cluster. This cluster's CIS would replace that whole partition, so find out first which cluster should serve it.`;
}

/** Returns a partition of any CIS of this cluster that another cluster may serve, on any BIG-IP. */
export function findContestedPartitionOnSite({ trafficByBigip }: Units): string | null {
  const partitions = [...trafficByBigip.values()].flatMap(
    (traffic) => findContestedPartition(listPossibleCis(traffic), traffic) ?? [],
  );
  return partitions[0] ?? null;
}
