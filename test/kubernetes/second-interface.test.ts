import { expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startBigip = useBigipSimulators();

it("names the settings in init if the BIG-IP is in the network of the nodes' second interface", async () => {
  const annotations = {
    'k8s.ovn.org/node-subnets': '{"default":["10.128.0.0/23"]}',
    'k8s.ovn.org/host-cidrs': '["10.38.0.21/24","10.48.0.21/24"]',
  };
  const node = {
    kind: 'Node',
    metadata: { name: 'ocp-1', annotations },
    status: { addresses: [{ type: 'InternalIP', address: '10.38.0.21' }] },
  };
  const device = await startBigip({ underlay: '10.48.0.245/24' });
  const nodeList = JSON.stringify({ kind: 'List', items: [node] });
  const site = new BigIpSite([device], { 'nodes.json': nodeList });

  const { stderr } = await site.run([
    ...['init', '--file', 'new.yaml', '--node-list', 'nodes.json'],
    ...['--bigip', `${device.url},ca=${device.ca}`],
  ]);
  expect(stderr).toMatch(/choose 10\.48\.0\.245 as publicIP.*kubernetes\.nodes.*ipForwarding/);
});
