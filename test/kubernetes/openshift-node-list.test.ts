import { expect, it } from 'vitest';
import { cisDeployment } from '../lab/cis.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();

function buildNode(name: string, address: string, annotations: Record<string, string>) {
  const nodeInfo = { kubeletVersion: 'v1.29.3' };
  const status = { addresses: [{ type: 'InternalIP', address }], nodeInfo };
  return { kind: 'Node', metadata: { name, annotations }, status };
}

const LINUX_NODE = buildNode('ocp-1', '10.1.10.21', {
  'k8s.ovn.org/node-subnets': '{"default":["10.128.0.0/23"]}',
});

async function initSite(...items: object[]) {
  const site = new BigIpSite([], { 'nodes.json': JSON.stringify({ kind: 'List', items }) });
  const result = await site.run([
    ...['init', '--force', '--node-list', 'nodes.json', '--bigip-public-ip', '10.1.10.245'],
  ]);
  return { site, ...result };
}

it('detects OVN-Kubernetes although most pods run on Windows nodes', async () => {
  const windowsNode = buildNode('win-1', '10.1.10.31', {
    'k8s.ovn.org/hybrid-overlay-node-subnet': '10.132.0.0/24',
  });
  const windowsPods = Object.fromEntries(
    [2, 3, 4, 5, 6, 7].map((host) => [`10.132.0.${host}`, 'win-1']),
  );
  const slice = sliceOf('web', { '10.128.0.9': 'ocp-1', ...windowsPods });

  const { code, stderr } = await initSite(LINUX_NODE, windowsNode, {
    ...slice,
    kind: 'EndpointSlice',
  });
  expect(code, stderr).toBe(0);
  expect(stderr).toContain('[node-on-hybrid-overlay]');
});

it.each([
  ['checks the arguments of a CIS Deployment in the node list', true, 'warn'],
  ['gives no advice on CIS while the BIG-IP is unread', false, 'skip'],
])('%s', async (_, isBigipRead, status) => {
  const bigip = await startDevice();
  const management = isBigipRead ? `, management: { url: "${bigip.url}", ca: "${bigip.ca}" }` : '';
  const items = [LINUX_NODE, { ...cisDeployment([]), kind: 'Deployment' }];
  const site = new BigIpSite([bigip], {
    'nodes.json': JSON.stringify({ kind: 'List', items }),
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}cni: ovn-kubernetes
network: { Network: 10.128.0.0/14 }
kubernetes: { nodeList: nodes.json }
bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245${management} }
`,
  });

  const { stdout } = await site.run(['doctor', '--output', 'json']);
  expect(JSON.parse(stdout).checks).toContainEqual(
    expect.objectContaining({ id: 'nodes-cis', status }),
  );
});
