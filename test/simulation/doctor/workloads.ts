/** The Kubernetes objects that `doctor` reads in addition to the Nodes and EndpointSlices. */
import type { KubernetesApi } from '../world/kubernetes-api.ts';
import type { Setup } from './setups.ts';

const FLANNEL_CONFIG = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';

/** Publishes flannel's ConfigMap, and the Deployment of a CIS that writes routes. */
export function publishWorkloads(
  { fixedResponses }: KubernetesApi,
  { site, hasCisRoutes }: Setup,
): void {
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
