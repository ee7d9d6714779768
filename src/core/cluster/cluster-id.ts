// Two clusters can have the same pod subnets, pod IPs and ports. The site file's `clusterId` tells them apart. It identifies the system
// that stores the leases: etcd by its cluster ID, and Kubernetes by the UID of the Service `default/kubernetes`.

import { getLeaseProviderName, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { advise, renderAdvice } from '../model/advice.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import type { ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { suggestClusterIdEdit } from '../site/snippets.ts';

/** A restored etcd continues at the snapshot's revision, while flanneld waits for the revision after the last one that it saw. */
const RESTART_AFTER_RESTORE =
  'If etcd was restored, also restart flanneld on every node, because a running flanneld misses later changes.';

type ClusterIdSources = Pick<ObservedState, 'etcd' | 'kubernetesClusterId'>;

/** Returns the connected cluster's ID if it differs from the site's `clusterId`. Returns null if they are equal, or if either is unknown. */
export function findUnexpectedClusterId(site: Site, observed: ClusterIdSources): string | null {
  if (site.clusterId === undefined) return null;
  const { etcd, kubernetesClusterId = null } = observed;
  const etcdClusterId = etcd.state === 'read' ? etcd.value.keys.snapshot.clusterId : null;
  const observedId = storesSubnetsInKubernetes(site) ? kubernetesClusterId : etcdClusterId;
  return observedId === null || isSameClusterId(site.clusterId, observedId) ? null : observedId;
}

/** etcd logs its ID in hexadecimal, but `etcdctl` prints it in decimal, so the site file may have either form. */
function isSameClusterId(declaredId: string, observedId: string): boolean {
  const normalize = (id: string) => id.toLowerCase().replace(/^(0x)?0*/, '');
  const spellings = [declaredId];
  if (/^\d+$/.test(declaredId)) spellings.push(BigInt(declaredId).toString(16));
  return spellings.map(normalize).includes(normalize(observedId));
}

/** Completes the message of a risk that holds only because the cluster's ID differs from the site file. */
export function describeOtherClusterId(observedId: string): string {
  return `The cluster's ID differs from clusterId in the site file. If this is the right cluster, accept its ID. ${renderAdvice(suggestClusterIdEdit(observedId))}`;
}

/** A mismatch is only a warning, because restoring etcd or rebuilding a cluster also changes the ID. */
export function checkClusterId(site: Site, observed: ClusterIdSources): Finding[] {
  const observedId = findUnexpectedClusterId(site, observed);
  if (observedId === null) return [];

  const [system, settings, harmlessCause] = storesSubnetsInKubernetes(site)
    ? [
        'Kubernetes',
        'the kubeconfig and its context',
        'the cluster was rebuilt, or its leases were moved from etcd',
      ]
    : ['etcd', 'the etcd endpoints', 'etcd was restored or rebuilt'];
  const message = `The ${system} cluster has the ID ${observedId}, but the site file has clusterId ${site.clusterId}. This may be the wrong cluster.`;
  // Without a network config, a restarted flanneld would hang.
  const { etcd } = observed;
  const hasConfigInEtcd = etcd.state === 'read' && etcd.value.keys.config !== null;
  const restartNote = hasConfigInEtcd ? ` ${RESTART_AFTER_RESTORE}` : '';
  const fix = advise`Check ${settings}. If ${harmlessCause}, accept the new ID. ${suggestClusterIdEdit(observedId)}${restartNote}`;
  const warning = liveWarning('cluster-id-differs', undefined, message, fix);
  return [{ ...warning, place: getLeaseProviderName(site) }];
}
