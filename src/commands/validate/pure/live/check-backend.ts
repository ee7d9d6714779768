import { listTunnelChanges } from '../../../../core/flannel/compare-config.ts';
import { isVxlan, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { doAllNodesPublishVni } from '../../../../core/flannel/windows-vni.ts';
import { type FileFinding, fileError } from '../../../../core/model/finding.ts';
import type { Cluster } from './cluster.ts';

const FIX = 'Check which value the nodes run. If the file is right, pass --ignore backend-differs.';

/** Reports a config that has another backend type, VNI or VXLAN port than the config in etcd. */
export function checkBackend(config: NetworkConfig, path: string, cluster: Cluster): FileFinding[] {
  const { etcdConfig, leases } = cluster;
  if (etcdConfig === null || leases.length === 0) return [];

  const staysVxlan = isVxlan(etcdConfig) && isVxlan(config);
  // Leases that match both VNIs, as when no lease has a TTL, do not show which VNI the nodes run.
  const returnsToRunningVni =
    doAllNodesPublishVni(leases, config.vxlan.vni) &&
    !doAllNodesPublishVni(leases, etcdConfig.vxlan.vni);
  const changes = listTunnelChanges(etcdConfig, config).filter(({ name }) => {
    if (name === 'VNI') return staysVxlan && !returnsToRunningVni;
    return name === 'VXLAN port' ? staysVxlan : name === 'flannel backend';
  });

  return changes.map(({ name, before, after }) => {
    const message = `The ${name} is ${after} in this config, but ${before} in etcd. Once a node uses the new value, its pods can be cut off from the nodes and BIG-IPs that still use the value from etcd.`;
    return fileError('backend-differs', path, message, FIX);
  });
}
