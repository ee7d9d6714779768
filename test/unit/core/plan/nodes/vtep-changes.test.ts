import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { BIGIP, buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { IN_SYNC_DEVICE } from '../bigip/states.ts';

const LEASED_MAC = '0a:00:00:00:00:15';
const WORKING_MAC = '5a:7d:2e:91:0c:44';
const RECORD = { mac: WORKING_MAC, endpoint: '10.1.10.21', description: null };
const MEMBER = { pool: '/Common/web', address: '10.244.21.7', monitored: 'up' } as const;
const buildArpEntry = (ipAddress: string, macAddress = WORKING_MAC) => ({
  path: `/Common/k8s-${ipAddress}`,
  ipAddress,
  macAddress,
  description: null,
});
const buildRoute = (gateway: string) => ({
  path: '/Common/pods',
  network: '10.244.21.0/24',
  gateway,
  description: null,
});

interface Situation extends Partial<DeviceState> {
  readonly annotations?: KubeNode['annotations'];
  readonly cis?: boolean;
  readonly isRead?: boolean;
}

/** By default, the lease of node-21 has an old MAC, and a member is up through the annotated one. */
function listRisks(situation: Situation) {
  const { annotations, cis = true, isRead = true, ...overrides } = situation;
  const device = {
    ...IN_SYNC_DEVICE,
    fdb: [RECORD],
    arp: [buildArpEntry(MEMBER.address)],
    members: [MEMBER],
    ...overrides,
  };
  const kubeNode: KubeNode = {
    name: 'node-21',
    resourceVersion: '1',
    internalIPs: ['10.1.10.21'],
    externalIPs: [],
    podCIDR: null,
    podCIDRs: [],
    labels: {},
    annotations: annotations ?? buildFlannelAnnotations('10.1.10.21', WORKING_MAC),
    isReady: true,
    kubelet: 'v1.31.2',
    noExecute: [],
  };
  const observed = {
    ...buildEtcdOnlyState(buildSnapshot({ leases: [node(21)] })),
    nodes: read([kubeNode]),
    bigips: new Map([['bigip-1', isRead ? read({ device, unsaved: null }) : NOT_READ]]),
  };
  const site = buildSite({ bigips: [{ ...BIGIP, cis }] });
  const { changes, risks } = planApply(site, observed, (name) => name === 'nodes');
  expect(changes).toHaveLength(1);
  return risks.map(({ id, place, objects }) => `${id} ${place} ${objects}`);
}

describe('replacing the annotated VTEP of a Node', () => {
  it.each<[string, Situation]>([
    ['a member is up through the annotated MAC', {}],
    ['a member without an ARP entry is up in the subnet', { arp: [] }],
    [
      'the lease also has an old subnet',
      { members: [{ ...MEMBER, address: '10.244.55.7' }], arp: [buildArpEntry('10.244.55.7')] },
    ],
    [
      'only the address differs',
      {
        annotations: buildFlannelAnnotations('10.1.10.121', LEASED_MAC),
        fdb: [{ ...RECORD, mac: LEASED_MAC, endpoint: '10.1.10.121' }],
        arp: [buildArpEntry(MEMBER.address, LEASED_MAC)],
      },
    ],
    [
      'a route through the tunnel overrides a stale ARP entry',
      {
        routes: [buildRoute('10.244.100.1')],
        arp: [buildArpEntry('10.244.100.1'), buildArpEntry(MEMBER.address, LEASED_MAC)],
      },
    ],
  ])('is a risk if %s', (_, situation) => {
    expect(listRisks(situation)).toEqual(['members-redirected nodes node-21']);
  });

  it.each<[string, Situation]>([
    ['the member is down', { members: [{ ...MEMBER, monitored: 'down' }] }],
    ['the member has no monitor', { members: [{ ...MEMBER, monitored: null }] }],
    ['the member is on another node', { members: [{ ...MEMBER, address: '10.244.22.7' }] }],
    [
      'the member is in another route domain',
      { members: [{ ...MEMBER, address: '10.244.21.7%2' }] },
    ],
    ['the member uses another MAC', { arp: [buildArpEntry(MEMBER.address, LEASED_MAC)] }],
    ['a route bypasses the tunnel', { routes: [buildRoute('10.1.10.21')] }],
    ['the FDB has the leased MAC', { fdb: [{ ...RECORD, mac: LEASED_MAC }] }],
    ['the FDB has another address', { fdb: [{ ...RECORD, endpoint: '10.1.10.99' }] }],
    ['the Node has no annotations', { annotations: {} }],
    ['the BIG-IP was not read', { isRead: false }],
    ['the BIG-IP runs without CIS', { cis: false }],
  ])('is no risk if %s', (_, situation) => {
    expect(listRisks(situation)).toEqual([]);
  });
});
