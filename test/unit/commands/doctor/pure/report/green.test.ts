import { describe, expect, it } from 'vitest';
import { CHECKS, type CheckId } from '../../../../../../src/commands/doctor/pure/check.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { BIGIP, buildSite, buildSnapshot } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  failed,
  healthySlices,
  host,
  idsOf,
  kubeNode,
  LEASES,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
} from '../observations.ts';

/** The places whose facts a check needs. */
const NEEDS: Readonly<Record<CheckId, readonly ('etcd' | 'host' | 'nodes' | 'bigip')[]>> = {
  'site-file': [],
  'etcd-reachable': ['etcd'],
  'etcd-store': ['etcd'],
  'etcd-config': ['etcd'],
  'etcd-range': ['etcd'],
  'etcd-leases': ['etcd'],
  'etcd-bigip-lease': ['etcd'],
  'linux-flanneld': ['etcd', 'host'],
  'linux-node': ['etcd', 'host'],
  'linux-subnet-env': ['etcd', 'host'],
  'linux-bridge': ['etcd', 'host'],
  'linux-ip-forward': ['host'],
  'linux-device': ['etcd', 'host'],
  'linux-route': ['etcd', 'host'],
  'linux-arp': ['etcd', 'host'],
  'linux-fdb': ['etcd', 'host'],
  'linux-packet-filter': ['host'],
  'linux-rp-filter': ['host'],
  'linux-underlay': ['host'],
  'bigip-reachable': ['bigip'],
  'bigip-tunnel': ['bigip'],
  'bigip-self-ip': ['bigip'],
  'nodes-reachable': ['nodes'],
  'nodes-lease': ['etcd', 'nodes'],
  'nodes-annotations': ['etcd', 'nodes'],
  'nodes-cis': ['nodes'],
  'bigip-fdb': ['etcd', 'bigip'],
  'bigip-arp': ['etcd', 'bigip'],
  'bigip-routes': ['etcd', 'bigip'],
  'bigip-way-back': ['nodes', 'bigip'],
  'cis-running': ['nodes'],
  'cis-publications': ['nodes'],
  'bigip-pools': ['bigip'],
  'bigip-pool-members': ['nodes', 'bigip'],
  packets: ['host'],
  'bigip-to-pods': ['etcd', 'bigip'],
};

const management = { url: 'https://10.1.20.4' };
const FROM_DEVICE = buildSite({ bigips: [{ ...BIGIP, vtepMAC: 'device', management }] });

const nodes = [11, 12];

/** A healthy site for each way to connect a BIG-IP. */
const PARTS_BY_MODE = {
  'a tunnel managed by CIS': { serviceSlices: healthySlices() },
  'a tunnel without CIS': {
    site: buildSite({ bigips: [{ ...BIGIP, cis: false }] }),
    bigip: read(
      device({
        fdb: nodes.map((n) => ({
          mac: macOf(n),
          endpoint: `10.1.10.${n}`,
          description: 'flannel-bigip site-a',
        })),
        arp: nodes.map((n) => ({
          path: `/Common/flannel-10.244.${n}.0`,
          ipAddress: `10.244.${n}.0`,
          macAddress: macOf(n),
          description: 'flannel-bigip site-a',
        })),
      }),
    ),
  },
  'static routes': {
    site: buildSite({
      bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', management }],
    }),
    keys: buildSnapshot({ leases: LEASES.slice(0, 2) }),
    bigip: read({
      ...UNCONFIGURED_DEVICE,
      routes: nodes.map((n) => ({
        path: `/Common/flannel-10.244.${n}.0-24`,
        network: `10.244.${n}.0/24`,
        gateway: `10.1.10.${n}`,
        description: 'flannel-bigip site-a',
      })),
    }),
  },
  OpenShift: {
    site: buildSite({
      ...{ cni: 'ovn-kubernetes', network: { Network: '10.244.0.0/16' } },
      bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', management }],
    }),
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(
      nodes.map((n) => kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`], network: 'ovn-kubernetes' })),
    ),
    bigip: read({ ...UNCONFIGURED_DEVICE, members: device().members }),
  },
} satisfies Record<string, Parts>;

const passed = (parts: Parts) => idsOf(diagnoseSite(parts).checks, 'pass');

describe('a check does not pass if its input was not read', () => {
  it('every check passes in at least one healthy site', () => {
    const green = new Set([...Object.values(PARTS_BY_MODE), PARTS_WITH_CIS].flatMap(passed));
    expect(CHECKS.filter(({ id }) => !green.has(id))).toEqual([]);
  });

  const places = ['etcd', 'host', 'nodes', 'bigip'] as const;
  const modes: [mode: string, parts: Parts][] = Object.entries(PARTS_BY_MODE);
  const cases = modes.flatMap(([mode, parts]) =>
    places
      .filter((place) => parts[place] !== NOT_READ)
      .flatMap((place) => [
        { mode, parts, place, how: 'failed', reading: failed('it does not answer') },
        { mode, parts, place, how: 'skipped', reading: NOT_READ },
      ]),
  );
  it.each(cases)('$mode: $place $how', ({ parts, place, reading }) => {
    const green = passed({ ...parts, [place]: reading });
    expect(green.filter((id) => NEEDS[id as CheckId].includes(place))).toEqual([]);
  });
});

it.each<[id: CheckId, parts: Parts]>([
  ['bigip-fdb', { bigip: read(device({ fdb: [] })) }],
  ['bigip-fdb', { etcd: failed('it does not answer'), bigip: read(device({ fdb: [] })) }],
  ['bigip-arp', { etcd: failed('it does not answer'), bigip: read(device({ arp: [] })) }],
])('%s has one result for a BIG-IP without entries', (id, parts) => {
  expect(diagnoseSite(parts).checks.filter((check) => check.id === id)).toHaveLength(1);
});

describe('a check passes only for objects that exist', () => {
  const { 'a tunnel managed by CIS': cis, 'a tunnel without CIS': withoutCis } = PARTS_BY_MODE;
  const { 'static routes': routed } = PARTS_BY_MODE;
  const healthy = host();
  const without = (name: string) => healthy.links.filter((link) => link.name !== name);
  const unsent = { sent: 0, received: 0, said: 'ping: connect: Network is unreachable' };
  const traces = (healthy.traces ?? []).map((trace) => ({
    ...trace,
    droppedBy: [],
    nftChains: [],
    pings: trace.pings.map((ping) => ({ ...ping, ...unsent })),
  }));
  it.each<[what: string, parts: Parts, ids: CheckId[]]>([
    [
      'network config',
      { ...cis, keys: buildSnapshot({ config: null, leases: LEASES }) },
      ['etcd-config'],
    ],
    [
      'lease of the BIG-IP',
      { ...cis, keys: buildSnapshot({ leases: LEASES.slice(0, 2) }) },
      ['etcd-bigip-lease'],
    ],
    [
      'lease of the BIG-IP, whose MAC would come from a tunnel that was not read',
      { site: FROM_DEVICE, keys: buildSnapshot({ leases: LEASES.slice(0, 2) }), bigip: NOT_READ },
      ['etcd-bigip-lease'],
    ],
    [
      'lease of the BIG-IP, and no tunnel',
      {
        site: FROM_DEVICE,
        keys: buildSnapshot({ leases: LEASES.slice(0, 2) }),
        bigip: read(UNCONFIGURED_DEVICE),
      },
      ['etcd-bigip-lease', 'bigip-tunnel', 'bigip-self-ip', 'bigip-fdb', 'bigip-arp'],
    ],
    [
      'lease of a node',
      { ...cis, keys: buildSnapshot({ leases: LEASES.slice(2) }) },
      ['etcd-store', 'etcd-leases', 'linux-node', 'nodes-lease', 'nodes-annotations'],
    ],
    ['Node', { ...cis, nodes: read([]) }, ['nodes-lease', 'nodes-annotations', 'nodes-cis']],
    [
      'annotation',
      { ...cis, nodes: read(nodes.map((n) => kubeNode(n, { annotations: {} }))) },
      ['nodes-annotations'],
    ],
    ['self IP', { ...cis, bigip: read(device({ selfIps: [] })) }, ['bigip-self-ip']],
    ['FDB record of CIS', { ...cis, bigip: read(device({ fdb: [] })) }, ['bigip-fdb']],
    ['ARP entry of CIS', { ...cis, bigip: read(device({ arp: [] })) }, ['bigip-arp']],
    ['FDB record', { ...withoutCis, bigip: read(device({ fdb: [], arp: [] })) }, ['bigip-fdb']],
    ['ARP entry', { ...withoutCis, bigip: read(device({ fdb: [], arp: [] })) }, ['bigip-arp']],
    ['route', { ...routed, bigip: read(UNCONFIGURED_DEVICE) }, ['bigip-routes']],
    ['pool member', { ...cis, bigip: read(device({ members: [] })) }, ['bigip-pools']],
    [
      'flannel device',
      { ...cis, host: read(host({ links: without('flannel.1'), traces: null })) },
      ['linux-device', 'linux-route', 'linux-arp', 'linux-fdb', 'linux-rp-filter', 'packets'],
    ],
    [
      'packet, since none could be sent',
      { ...cis, host: read(host({ traces })), bigip: NOT_READ },
      ['linux-packet-filter', 'linux-rp-filter', 'packets'],
    ],
    ['bridge', { ...cis, host: read(host({ links: without('docker0') })) }, ['linux-bridge']],
    [
      'kernel entry',
      { ...cis, host: read(host({ routes: [], neighbours: [], fdb: [] })) },
      ['linux-route', 'linux-arp', 'linux-fdb'],
    ],
    [
      'subnet.env',
      { ...cis, host: read(host({ subnetEnv: { path: '/run/flannel/subnet.env', text: null } })) },
      ['linux-subnet-env'],
    ],
    [
      'IP forwarding setting',
      { ...cis, host: read(host({ forwarding: { ipv4: null, ipv6: null } })) },
      ['linux-ip-forward'],
    ],
  ])('no %s', (_what, parts, ids) => {
    const green = passed(parts);
    expect(ids.filter((id) => green.includes(id))).toEqual([]);
  });
});
