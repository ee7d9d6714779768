import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planBigipNodes } from '../../../../../src/core/plan/nodes/bigip-nodes.ts';
import { kubeNode, NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { buildSite, NETWORK } from '../../../snapshots.ts';
import { IN_SYNC_DEVICE } from '../bigip/states.ts';

const MAC = '00:0c:29:2e:db:2e';
const PEER_MAC = '00:0c:29:2e:db:3e';
const SUBNET = '10.244.100.0/24';
const UNIT = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: MAC, subnet: SUBNET };
const DEVICE = { ...IN_SYNC_DEVICE, mac: MAC };

function buildManualNode(mac: string, podCIDR: string, parts: Partial<KubeNode> = {}): KubeNode {
  const annotations = buildFlannelAnnotations('10.1.10.246', mac);
  const status = { kubelet: undefined, isReady: null };
  return kubeNode(7, {
    name: 'lb',
    annotations,
    podCIDR,
    podCIDRs: [podCIDR],
    ...status,
    ...parts,
  });
}

function plan(node: KubeNode, device: DeviceState | null = DEVICE, peers: object[] = []) {
  const bigips = [UNIT, ...peers];
  const site = buildSite({ subnetManager: 'kubernetes', network: NETWORK, bigips });
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([node]),
    bigips: new Map(device ? [['bigip-1', read({ device, unsaved: null })]] : []),
  };
  const { changes, findings, risks } = planBigipNodes(site, observed, new Set());
  const ownFindings = findings.filter(({ about }) => about === 'bigip-1');
  return {
    changes: changes
      .filter(({ about }) => about === 'bigip-1')
      .map(({ action, object }) => `${action} ${object}`),
    rules: ownFindings.map(({ rule }) => rule),
    text: ownFindings.map(({ message, fix }) => `${message} ${fix}`).join(),
    risks: risks.filter(({ id }) => id === 'bigip-node-readdressed').length,
  };
}

describe("a Node with neither the BIG-IP's name nor its public IP", () => {
  const correction = { changes: ['update lb'], rules: ['bigip-node-address'] };

  it('is corrected without a risk if the tunnel has the address of the site file', () => {
    expect(plan(buildManualNode(MAC, SUBNET))).toMatchObject({ ...correction, risks: 0 });
  });

  it('is corrected with a risk if the BIG-IP was not read', () => {
    const result = plan(buildManualNode(MAC, SUBNET), null);
    expect(result).toMatchObject({ ...correction, risks: 1 });
    expect(result.text).toContain('Set publicIP: 10.1.10.246 for bigip-1');
  });

  it("is corrected with a risk if it may have a floating tunnel's secondary address", () => {
    const selfIps = DEVICE.selfIps.slice(0, 1).flatMap((selfIp) => [
      { ...selfIp, address: '10.1.10.245/24', trafficGroup: '/Common/traffic-group-1' },
      { ...selfIp, address: '10.1.10.246/24' },
    ]);
    const result = plan(buildManualNode(MAC, SUBNET), { ...DEVICE, selfIps });
    expect(result).toMatchObject({ ...correction, risks: 1 });
  });

  it("is left alone if it is an HA peer's, with its own MAC and subnet", () => {
    const { changes, rules } = plan(buildManualNode(PEER_MAC, '10.244.101.0/24'));
    expect({ changes, rules }).toEqual({ changes: ['create bigip-1'], rules: [] });
  });

  it('is left alone if it has the public IP of another BIG-IP of the site', () => {
    const peer = { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: PEER_MAC };
    const result = plan(buildManualNode(MAC, SUBNET), DEVICE, [peer]);
    expect(result).toMatchObject({ changes: [], rules: ['subnet-held-by-node'] });
  });

  it.each([
    ['has a kubelet', MAC, SUBNET, { kubelet: 'v1.31.2' }, 'subnet-held-by-node'],
    ['is Ready', MAC, SUBNET, { isReady: true }, 'subnet-held-by-node'],
    ['has another MAC', PEER_MAC, SUBNET, {}, 'subnet-held-by-node'],
    ['has another subnet', MAC, '10.244.101.0/24', {}, 'vtep-mac-shared'],
  ])('is left alone if it %s', (_, mac, subnet, parts, rule) => {
    expect(plan(buildManualNode(mac, subnet, parts))).toMatchObject({ changes: [], rules: [rule] });
  });

  it('is reported with both possible owners if only its subnet matches', () => {
    const { text } = plan(buildManualNode(PEER_MAC, SUBNET));
    expect(text).toContain('public-ip annotation is 10.1.10.246, while bigip-1 has 10.1.10.245');
    expect(text).toContain('If the Node belongs to another device');
    expect(text).toContain('node lb flannel.alpha.coreos.com/public-ip=10.1.10.245');
  });
});

describe('a Node without annotations', () => {
  const bareNode = buildManualNode(MAC, SUBNET, { annotations: {} });
  const HELD = { changes: [], rules: ['subnet-held-by-node'] };

  it("is completed without a risk if the tunnel's self IP is in its subnet", () => {
    expect(plan(bareNode)).toMatchObject({ changes: ['update lb'], risks: 0 });
  });

  it('is left alone if only the site file names its subnet', () => {
    expect(plan(bareNode, null)).toMatchObject(HELD);
  });

  it('is left alone if it has a kubelet', () => {
    expect(plan({ ...bareNode, kubelet: 'v1.31.2' })).toMatchObject(HELD);
  });

  it('is left alone if the self IP floats, because the subnet may be that of the HA peer', () => {
    const trafficGroup = '/Common/traffic-group-1';
    const selfIps = DEVICE.selfIps.map((selfIp) => ({ ...selfIp, trafficGroup }));
    expect(plan(bareNode, { ...DEVICE, selfIps })).toMatchObject(HELD);
  });
});
