import { afterEach, describe, expect, it } from 'vitest';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { deleteRoute } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
let api: ApiServer;
afterEach(() => api.stop());

/** Applies a site with one BIG-IP in static routes mode, and one pod on node-151. */
async function applySite(pod: string, network: string, selfIp: string, replies: () => boolean) {
  api.lists.set(ENDPOINT_SLICES_PATH, [sliceOf('web', { [pod]: 'node-151' })]);
  const bigip = await startDevice({ isAnswering: replies });
  bigip.put('net/self', { name: 'v6', address: 'fd00:1::245/64', vlan: '/Common/internal' });
  const siteFile = `${siteFileHeader('site-b')}${network}
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
bigips:
  - name: bigip-1
    mode: static-routes
    ${selfIp}
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`;
  const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': siteFile });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const checkPods = async () => {
    const { checks } = JSON.parse((await site.run(['doctor', '-o', 'json'])).stdout);
    return checks.find(({ id }: { id: string }) => id === 'bigip-to-pods').status;
  };
  return { bigip, site, checkPods };
}

describe('when no ping gets a reply and pool members have no monitor', () => {
  const pod = '10.244.23.5';
  const network = `subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }`;

  it.each([
    ['fails despite old counters', {}, 'fail'],
    ['fails despite unanswered client packets', { traffic: 'unanswered' }, 'fail'],
    ['passes with current client traffic', { traffic: 'both' }, 'pass'],
  ])('doctor %s', async (_, counters, status) => {
    api = await startApiServer([leaseNode(151, 23)]);
    const { bigip, checkPods } = await applySite(
      pod,
      network,
      'publicIP: 10.1.10.245',
      () => false,
    );
    const members = [
      { name: `${pod}:80`, address: pod, connections: 3, ...counters },
      { name: `${pod}%2:80`, address: `${pod}%2`, connections: 3, traffic: 'both' },
    ];
    bigip.put('ltm/pool', { name: 'web', members });
    expect(await checkPods()).toBe(status);
  });
});

it('pings pods over IPv6 on an IPv6-only site', async () => {
  const pod = 'fd00:244:0:17::5';
  const podCIDR = 'fd00:244:0:17::/64';
  const node = nodeObject(151);
  const status = { addresses: [{ type: 'InternalIP', address: 'fd00:1::151' }] };
  api = await startApiServer([{ ...node, spec: { podCIDR, podCIDRs: [podCIDR] }, status }]);
  let replies = true;
  const network = 'cni: pod-cidr\nnetwork: ["fd00:244::/56"]';
  const selfIp = 'publicIP: "fd00:1::245"';
  const { site, checkPods } = await applySite(pod, network, selfIp, () => replies);

  expect(await checkPods()).toBe('pass');
  expect(await site.run(['doctor', 'ping', 'FD00:244:0:17:0::5'])).toEndWith(0);
  expect(await site.run(['doctor', 'ping', 'fd00:999::5'])).toEndWith(64);
  replies = false;
  expect(await checkPods()).toBe('fail');
  expect(await site.run(['doctor', 'ping', pod])).toEndWith(2);
});

it("doctor ping names the BIG-IP's missing route on a host that is not a node", async () => {
  const pod = '10.244.23.5';
  const network =
    'subnetManager: kubernetes\nnetwork: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }';
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  const { bigip, site } = await applySite(pod, network, 'publicIP: 10.1.10.245', () => false);
  deleteRoute(bigip, 23);

  const result = await site.run(['doctor', 'ping', pod]);
  expect(result).toEndWith(2, {
    stdout: [`cannot reach ${pod} on node-151, because it is missing a route to 10.244.23.0/24`],
  });
  expect(result.stdout).not.toMatch(/not a (flannel )?node/);
});

it('doctor ping needs no Nodes if the leases are in etcd, and so tolerates an unknown context', async () => {
  const pod = '10.244.23.5';
  api = await startApiServer([nodeObject(151)]);
  let replies = true;
  const bigip = await startDevice({ isAnswering: () => replies });
  const site = new BigIpSite([bigip]);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  const flags = ['--kubeconfig', api.kubeconfig('admin'), '--context', 'unknown'];
  expect(await site.run(['doctor', 'ping', pod, ...flags])).toEndWith(0);
  expect(await site.run(['doctor', ...flags])).toEndWith(64);
  replies = false;
  expect(await site.run(['doctor', 'ping', pod, ...flags])).toEndWith(2);
});

it('doctor ping reads the Nodes only after a lost ping if the leases are in etcd', async () => {
  const pod = '10.244.23.5';
  let replies = true;
  api = await startApiServer([nodeObject(151)]);
  const bigip = await startDevice({ isAnswering: () => replies });
  const site = new BigIpSite([bigip]);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const ping = async () => {
    const earlierRequests = bigip.requests.length;
    const result = await site.run(['doctor', 'ping', pod, '--kubeconfig', api.kubeconfig('admin')]);
    const paths = bigip.requests.slice(earlierRequests).map(({ path }) => path);
    return { result, tunnelReads: paths.filter((path) => path.includes('net/fdb')).length };
  };

  const answered = await ping();
  expect(answered.result).toEndWith(0);
  expect(api.requestedUrls).toEqual([]);

  replies = false;
  const lost = await ping();
  expect(lost.result).toEndWith(2, { stdout: ['annotations on node-151'] });
  expect(answered.tunnelReads).toBeGreaterThan(0);
  expect(lost.tunnelReads).toBe(answered.tunnelReads);
});
