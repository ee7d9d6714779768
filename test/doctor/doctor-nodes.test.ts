import { expect, it } from 'vitest';
import { bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup, putPool, serveFlannelCluster } from '../support/existing-setup.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';

const startBigip = useBigipSimulators();

/** Starts a BIG-IP with a manual route to 10.244.23.0/24 through node-151. Only that subnet replies to pings. */
async function startRoutedBigip(memberState: 'up' | 'down') {
  const bigip = await startBigip({ isAnswering: (address) => address.startsWith('10.244.23.') });
  bigip.put('net/route', { name: 'pods', network: '10.244.23.0/24', gw: '10.1.10.151' });
  putPool(bigip, 'web', ['10.244.23.5'], memberState);
  return bigip;
}

it('doctor --bigip passes if CIS leaves out the Nodes in another network, also from a bundle', async () => {
  const edgeNode = leaseNode(151, 23);
  const labels = { ...edgeNode.metadata.labels, edge: 'yes' };
  const remoteNode = JSON.parse(
    JSON.stringify(leaseNode(152, 61)).replaceAll('10.1.10.', '10.1.77.'),
  );
  const api = await serveFlannelCluster(
    [{ ...edgeNode, metadata: { ...edgeNode.metadata, labels } }, remoteNode],
    [sliceOf('web', { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' })],
  );
  const args = ['--pool-member-type=cluster', '--node-label-selector=edge=yes'];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args }];
  api.deployments.push({
    metadata: { name: 'cis' },
    spec: { selector: {}, template: { spec: { containers } } },
  });
  const setup = new ExistingSetup(
    [await startRoutedBigip('up')],
    ['--kubeconfig', api.kubeconfig('admin')],
  );

  const expected = { stdout: ['Not checked: node-152', '"edge!=yes"'] };
  expect(await setup.doctor()).toEndWith(0, expected);
  expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
  expect(await setup.run(['doctor', '--from', 'case.tar.gz'])).toEndWith(0, expected);
});

it('doctor names the pods with old addresses on a node that has a new lease in etcd', async () => {
  const api = await serveFlannelCluster(
    [nodeObject(151)],
    [sliceOf('web', { '10.244.23.5': 'node-151' })],
  );
  const store = bigipStoreJson({}, [
    { number: 151, subnet: '10.244.40.0', mac: '5a:7d:2e:91:00:97' },
  ]);
  const flags = ['--endpoints', 'file:store.json', '--kubeconfig', api.kubeconfig('admin')];
  const setup = new ExistingSetup([await startRoutedBigip('down')], flags, store);

  const { failures } = await setup.diagnose();
  expect(failures[0]?.message).toMatch(
    /^Node node-151 runs 1 pod with an IP outside the Node's pod subnets: .*10\.244\.23\.5/,
  );
});
