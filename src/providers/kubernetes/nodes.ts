import type { V1Node } from '@kubernetes/client-node';
import { detectNodeCni } from '../../core/cni/registry.ts';
import type { KubeNode } from '../../core/model/kube-node.ts';

export const NODES_PATH = '/api/v1/nodes';

export function buildNodePath(name: string): string {
  return `${NODES_PATH}/${encodeURIComponent(name)}`;
}

/** Extracts the fields that flannel-bigip uses from a Node object. Any field may be missing. */
export function parseKubeNode({ metadata, spec, status }: V1Node): KubeNode {
  const listAddresses = (addressType: string) =>
    (status?.addresses ?? [])
      .filter(({ type }) => type === addressType)
      .map(({ address }) => address);
  const { conditions = [] } = status ?? {};
  const ready = conditions.find(({ type }) => type === 'Ready');
  const networkUnavailable = conditions.find(({ type }) => type === 'NetworkUnavailable');
  const annotations = metadata?.annotations ?? {};
  const noExecuteTaints = (spec?.taints ?? []).filter(({ effect }) => effect === 'NoExecute');

  return {
    name: metadata?.name ?? '',
    uid: metadata?.uid,
    resourceVersion: metadata?.resourceVersion ?? '',
    internalIPs: listAddresses('InternalIP'),
    externalIPs: listAddresses('ExternalIP'),
    podCIDR: spec?.podCIDR ?? null,
    podCIDRs: spec?.podCIDRs ?? (spec?.podCIDR ? [spec.podCIDR] : []),
    labels: metadata?.labels ?? {},
    annotations,
    network: detectNodeCni(annotations, networkUnavailable?.reason),
    hasFlanneld: networkUnavailable?.reason === 'FlannelIsUp' || undefined,
    ...(networkUnavailable?.status === 'True' ? { isNetworkUnavailable: true } : {}),
    kubelet: status?.nodeInfo?.kubeletVersion || undefined,
    providerID: spec?.providerID || undefined,
    isReady: ready ? ready.status === 'True' : null,
    noExecute: noExecuteTaints.map(({ key }) => key),
  };
}
