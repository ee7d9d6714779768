import { expect, it } from 'vitest';
import { parseLenientSubnet } from '../../../../src/core/flannel/lenient-cidr.ts';
import { isRoutableSubnet } from '../../../../src/core/leases/leases.ts';
import { inferClusterCidrs } from '../../../../src/core/site/read-network.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { formatSubnet } from '../../../../src/util/net/address.ts';
import { kubeNode } from '../../commands/doctor/pure/observations.ts';

const BIGIP = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };

function checked(cni: string, network: unknown) {
  const head = { apiVersion: 'flannel-bigip/v1', kind: 'Site', name: 'site-a', cni };
  return checkDocument(JSON.stringify({ ...head, network, bigips: [BIGIP] }), 'site.json');
}

it('routes only subnets that are inside a listed cluster CIDR', () => {
  const { site, findings } = checked('calico', ['10.244.0.0/16', '10.99.0.0/16']);
  const isRouted = (text: string) => site && isRoutableSubnet(parseLenientSubnet(text), site);
  expect(findings).toEqual([]);
  expect(['10.244.3.0/26', '10.99.7.64/26', '10.1.10.0/26'].map(isRouted)).toEqual([
    true,
    true,
    false,
  ]);
});

it.each([
  ['calico', ['10.244.0.0'], '"10.244.0.0" is not a valid CIDR'],
  ['calico', ['10.48.0.0/16', '10.1.0.0/16'], '10.1.10.245 is inside the pod network'],
  ['calico', [], 'The network list is empty'],
  ['flannel', ['10.244.0.0/16'], 'The network config must be a JSON object'],
  ['calico', '10.244.0.0/16', 'or a list of CIDRs if cni is set'],
])('%s rejects the network %j', (cni, network, message) => {
  const errors = checked(cni, network).findings.filter(({ severity }) => severity === 'error');
  expect(errors.map((error) => error.message).join()).toContain(message);
});

it.each([
  ['one pool', ['10.244.3.0/24', '10.244.200.0/24'], ['10.244.0.0/16']],
  ['a large one', ['10.128.0.0/23', '10.130.2.0/23'], ['10.128.0.0/14']],
  ['two pools', ['10.244.3.0/26', '10.99.0.64/26'], ['10.244.0.0/16', '10.99.0.0/16']],
  ['pools far apart', ['10.48.0.0/26', '192.168.0.64/26'], ['10.48.0.0/16', '192.168.0.0/16']],
  ['a pool beside the nodes', ['10.1.128.0/24'], ['10.1.128.0/17']],
  ['two families', ['10.48.1.0/24', 'fd00:48:0:1::/64'], ['10.48.0.0/16', 'fd00:48::/48']],
])('infers cluster CIDRs that exclude the node IPs, for %s', (_, podCIDRs, networks) => {
  const nodes = podCIDRs.map((podCIDR, i) => kubeNode(11 + i, { podCIDRs: [podCIDR] }));
  expect(inferClusterCidrs(nodes, false).map(formatSubnet)).toEqual(networks);
});
