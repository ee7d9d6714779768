import { expect, it, onTestFinished } from 'vitest';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import {
  buildCluster,
  type ClusterShape,
  UNSUPPORTED_CLUSTERS,
} from '../support/kubernetes/unsupported-clusters.ts';
import { siteFileHeader } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const startBigip = useBigipSimulators();
const startInProcess = useWatch();

async function startWatch(shape: ClusterShape, cni = 'pod-cidr') {
  const { nodes, slices } = buildCluster(shape);
  const [api, bigip] = await Promise.all([startApiServer(nodes), startBigip()]);
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', slices);
  const site = new BigIpSite([bigip], {
    'flannel-bigip.yaml': `${siteFileHeader('manual')}cni: ${cni}
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: [10.244.0.0/16]
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`,
  });
  onTestFinished(() => api.stop());
  const watch = startInProcess(['watch'], { cwd: site.folder, env: site.env });
  const untilLogged = (pattern: RegExp) =>
    waitUntil(`${pattern} in the log`, () => pattern.test(watch.stderr()));
  return { api, bigip, watch, untilLogged };
}

it.each([
  ['GKE', 'pod-cidr'],
  ["Calico's etcd datastore", 'calico'],
] as const)('watch explains a cluster with %s and writes no routes', async (name, cni) => {
  const { bigip, watch, untilLogged } = await startWatch(UNSUPPORTED_CLUSTERS[name], cni);
  await untilLogged(new RegExp(`Not writing BIG-IP routes for this cluster.*${name}`));
  await untilLogged(/Connected to bigip-1/);

  watch.sendSignal('SIGTERM');
  await watch.result;
  expect(listWriteRequests(bigip)).toEqual([]);
});

it('watch only warns if too few pod IPs confirm the verdict, and reads the evidence once', async () => {
  const { api, untilLogged } = await startWatch(UNSUPPORTED_CLUSTERS['Kube-OVN']);
  await untilLogged(/This cluster may be unsupported.*Kube-OVN/);
  await untilLogged(/action=create object=\S*10\.244\.2\.0/);

  // One list starts the Node watch, and the other belongs to the evidence.
  expect(api.requests.filter(({ verb }) => verb === 'list')).toHaveLength(2);
});
