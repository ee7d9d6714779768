/** The Kubernetes objects that `doctor` reads in addition to the Nodes. */
import { sliceOf } from '../../support/kubernetes/slices.ts';
import { listPodAddresses } from '../world/cluster.ts';
import type { KubernetesApi } from '../world/kubernetes-api.ts';
import type { World } from '../world/world.ts';
import type { Setup } from './setups.ts';

const FLANNEL_CONFIG = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';

/** Publishes one Service with all pods, flannel's ConfigMap, and the Deployment of a CIS that writes routes. */
export function publishWorkloads(
  { fixedResponses }: KubernetesApi,
  { cluster }: World,
  { site, hasCisRoutes }: Setup,
): void {
  const nodeByPod = cluster.records.flatMap(({ name, subnets }) =>
    subnets.flatMap(listPodAddresses).map((pod) => [pod, name]),
  );
  const slice = sliceOf('web', Object.fromEntries(nodeByPod));
  const endpoints = slice.endpoints.map((pod) => ({ ...pod, conditions: { ready: true } }));
  fixedResponses.set('/apis/discovery.k8s.io/v1/endpointslices', {
    items: [{ ...slice, ports: [{ port: 80 }], endpoints }],
  });

  const isFlannel = site.leases === 'kubernetes';
  if (isFlannel) {
    fixedResponses.set('/api/v1/namespaces/kube-flannel/configmaps/kube-flannel-cfg', {
      data: { 'net-conf.json': FLANNEL_CONFIG },
    });
  }
  if (hasCisRoutes) {
    const items = [buildCisDeployment(isFlannel ? 'flannel' : 'calico-k8s')];
    fixedResponses.set('/apis/apps/v1/deployments', { items });
  }
}

function buildCisDeployment(cni: string): object {
  const args = [
    '--pool-member-type=cluster',
    '--static-routing-mode=true',
    `--orchestration-cni=${cni}`,
  ];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args }];
  return {
    metadata: { name: 'cis', namespace: 'kube-system' },
    spec: { template: { spec: { containers } } },
  };
}
