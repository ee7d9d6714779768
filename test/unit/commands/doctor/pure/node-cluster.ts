/** A cluster with leases in Kubernetes and a BIG-IP with static routes, for the tests of the checks on Nodes. */
import type { Observations } from '../../../../../src/commands/doctor/pure/check.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import type { Pod } from '../../../../../src/core/model/pod.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { diagnose } from '../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../snapshots.ts';
import { kubeNode, macOf, NOT_READ, read } from './observations.ts';

export const ROUTED_BIGIP = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };

export function buildClusterSite(parts: Parameters<typeof buildSite>[0] = {}) {
  return buildSite({
    ...(parts.cni ? {} : { subnetManager: 'kubernetes' }),
    network: { Network: '10.244.0.0/16', ...(parts.cni ? {} : { Backend: { Type: 'vxlan' } }) },
    bigips: [ROUTED_BIGIP],
    ...parts,
  });
}

/** Builds node-N, with the podCIDR 10.244.N.0/24 and flanneld's annotations. */
export function flannelNode(
  n: number,
  parts: Partial<KubeNode> = {},
  { ip = `10.1.10.${n}`, backend = 'vxlan', mac = macOf(n) } = {},
): KubeNode {
  const annotations = {
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/backend-type': backend,
    'flannel.alpha.coreos.com/public-ip': ip,
    'flannel.alpha.coreos.com/backend-data': `{"VNI":1,"VtepMAC":"${mac}"}`,
  };
  return kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`], internalIPs: [ip], annotations, ...parts });
}

/** Builds the site's route to 10.244.SUBNET.0/24 through a node. */
export function routeTo(subnet: number, node = subnet): DeviceState['routes'][number] {
  return {
    path: `/Common/flannel-site-a-10.244.${subnet}.0-24`,
    network: `10.244.${subnet}.0/24`,
    gateway: `10.1.10.${node}`,
    description: 'flannel-bigip site-a',
  };
}

export function member(address: string, monitored: 'up' | 'down' = 'up') {
  return { pool: '/k8s/web', address, monitored };
}

export function pod(node: number, ip: string, name = `web-${node}`): Pod {
  return { name: `shop/${name}`, node: `node-${node}`, ip, service: 'shop/web' };
}

export interface ClusterParts extends Partial<Omit<Observations, 'observed'>> {
  readonly nodes: readonly KubeNode[];
  readonly pods?: readonly Pod[];
  readonly device?: Partial<DeviceState>;
  readonly observed?: Partial<Observations['observed']>;
}

export function observeCluster(parts: ClusterParts): Observations {
  const { nodes, pods = [], device, observed, ...overrides } = parts;
  const bigip = read({ device: { ...UNCONFIGURED_DEVICE, ...device }, unsaved: null });
  return {
    site: buildClusterSite(),
    findings: [],
    pings: new Map(),
    takenAt: '2026-01-02T03:04:05.000Z',
    cisVersion: null,
    cisDeployments: createReading([]),
    ...overrides,
    observed: {
      ...NO_OPTIONAL_READINGS,
      etcd: NOT_READ,
      host: NOT_READ,
      nodes: read(nodes),
      pods: createReading(pods),
      bigips: new Map([['bigip-1', bigip]]),
      ...observed,
    },
  };
}

export function diagnoseCluster(parts: ClusterParts) {
  return diagnose(observeCluster(parts));
}

/** Returns the results of `nodes-lease`, except the warning about annotations that static routes do not need. */
export function checkLeases(parts: ClusterParts) {
  return diagnoseCluster(parts).checks.filter(
    ({ id, rule }) => id === 'nodes-lease' && rule !== 'other-mode-left',
  );
}
