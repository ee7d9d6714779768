/** `doctor --bigip` names what misdirects the packets, also if that is not a route that flannel-bigip would write. */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup, PODS, putPool, serveCluster } from '../support/existing-setup.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';

const startBigip = useBigipSimulators();

const POD_IPS = Object.keys(PODS);
const SUBNET_BY_NODE = { 151: '10.244.23.0/24', 152: '10.244.61.0/24' };
const isNodeAddress = (address: string) => address.startsWith('10.1.10.');

function putCisRoutes(bigip: BigIpSimulator, subnetByNode: Readonly<Record<number, string>>) {
  for (const [node, network] of Object.entries(subnetByNode)) {
    const gw = `10.1.10.${node}`;
    bigip.put('net/route', { name: `k8s-node-${node}-${gw}`, network, gw });
  }
}

async function serveCalicoCluster(bigip: BigIpSimulator): Promise<ExistingSetup> {
  const nodes = [151, 152].map((node) =>
    nodeObject(node, { annotations: { 'projectcalico.org/IPv4Address': `10.1.10.${node}/24` } }),
  );
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  const blocks = Object.entries(SUBNET_BY_NODE).map(([node, cidr]) => ({
    kind: 'BlockAffinity',
    metadata: { name: `block-${node}` },
    spec: { cidr, node: `node-${node}`, state: 'confirmed' },
  }));
  api.lists.set('/apis/crd.projectcalico.org/v1/blockaffinities', blocks);
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [sliceOf('web', PODS)]);
  const args = ['--pool-member-type=cluster', '--static-routing-mode=true'];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.18.1', args }];
  api.deployments.push({
    metadata: { name: 'cis', namespace: 'kube-system' },
    spec: { selector: {}, template: { spec: { containers } } },
  });
  return new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
}

describe('a pool of pods in another route domain than the routes', () => {
  const MEMBERS = POD_IPS.map((ip) => `${ip}%7`);

  async function diagnose(configure: (bigip: BigIpSimulator) => void) {
    const bigip = await startBigip();
    putCisRoutes(bigip, SUBNET_BY_NODE);
    bigip.put('net/route', { name: 'default-7', network: 'default%7', gw: '10.7.0.1%7' });
    configure(bigip);
    const { setup } = await serveCluster([bigip]);
    return setup.doctor();
  }

  it('fails if all its members are down, although the pods reply to pings', async () => {
    const result = await diagnose((bigip) => putPool(bigip, 'web', MEMBERS, 'down'));
    expect(result).toEndWith(2, {
      stdout: [
        'First failure: bigip-pools',
        'route domain 7, which has no route to the pods',
        'Create the members in route domain 0',
        'Traffic is lost',
      ],
    });
  });

  it.each<[string, (bigip: BigIpSimulator) => void]>([
    ['its members are up', (bigip) => putPool(bigip, 'web', MEMBERS, 'up')],
    [
      'half of its members are not pods of this cluster',
      (bigip) => putPool(bigip, 'web', [...MEMBERS, '10.244.23.77%7', '10.244.23.78%7'], 'down'),
    ],
    [
      'its route domain has a route of its own',
      (bigip) => {
        putPool(bigip, 'web', MEMBERS, 'down');
        bigip.put('net/route', { name: 'other', network: '10.244.0.0%7/16', gw: '10.7.0.2%7' });
      },
    ],
  ])('may belong to another cluster if %s', async (_, configure) => {
    expect(await diagnose(configure)).toEndWith(0);
  });
});

describe("a CNI plugin's own tunnel", () => {
  function putTunnel(bigip: BigIpSimulator, selfIp: string) {
    bigip.put('net/tunnels/vxlan', { name: 'multi', floodingType: 'multipoint' });
    const tunnel = { name: 'cni', profile: '/Common/multi', key: 2, localAddress: '10.1.10.245' };
    bigip.put('net/tunnels/tunnel', tunnel);
    bigip.put('net/self', { name: 'overlay', address: selfIp, vlan: '/Common/cni' });
  }

  it.each([
    ['a self IP', '10.245.0.5/14', false],
    ['a route', '10.99.0.5/24', true],
  ])('is named if %s sends packets into it, and no pod replies', async (_, selfIp, hasRoute) => {
    const bigip = await startBigip({ isAnswering: isNodeAddress });
    putTunnel(bigip, selfIp);
    const route = { name: 'pods', network: '10.244.0.0/16', tmInterface: '/Common/cni' };
    if (hasRoute) bigip.put('net/route', route);
    putPool(bigip, 'web', POD_IPS, 'down');

    const setup = await serveCalicoCluster(bigip);
    expect(await setup.doctor()).toEndWith(2, {
      stdout: ['into the tunnel /Common/cni', 'send their replies through it', 'Traffic is lost'],
    });
  });

  it('is not said to lose traffic if nothing could test it', async () => {
    const bigip = await startBigip({ role: 'manager' });
    bigip.fail({ path: 'util/ping', answer: 'role', times: 100 });
    putTunnel(bigip, '10.245.0.5/14');

    const setup = await serveCalicoCluster(bigip);
    expect(await setup.doctor()).toEndWith(2, {
      stdout: ['It may reach them through the tunnel /Common/cni', 'Traffic is not verified'],
    });
  });
});

describe("CIS's routes", () => {
  async function diagnose(subnetByNode: Readonly<Record<number, string>>) {
    const bigip = await startBigip({ isAnswering: isNodeAddress });
    putCisRoutes(bigip, subnetByNode);
    putPool(bigip, 'web', POD_IPS, 'down');
    const setup = await serveCalicoCluster(bigip);
    return setup.doctor();
  }

  it('are named if they lead to the nodes, but for other subnets', async () => {
    expect(await diagnose({ 151: '10.244.1.0/24', 152: '10.244.2.0/24' })).toEndWith(2, {
      stdout: ['for other subnets: 10.244.1.0/24, 10.244.2.0/24', 'read blockaffinities'],
    });
  });

  it('are not blamed if they are correct, or lead to a node that is gone', async () => {
    const result = await diagnose({ 151: SUBNET_BY_NODE[151], 153: '10.244.3.0/24' });
    expect(result).toEndWith(2, { stdout: ['missing a route to 10.244.61.0/24'] });
    expect(result.stdout).not.toContain('for other subnets');
  });
});
