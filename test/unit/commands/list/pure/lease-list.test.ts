import { describe, expect, it } from 'vitest';
import { listLeases } from '../../../../../src/commands/list/pure/lease-list.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { rendered } from '../../../rendered.ts';
import {
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  listEtcdLeases,
  node,
  PREFIX,
  RESERVATION,
  reservation,
  type SnapshotParts,
} from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const site = buildSite();
const rowsOf = (parts: SnapshotParts, of: Site | null = site) =>
  listEtcdLeases(buildSnapshot(parts), of).leases;
const bigipReservation = reservation(BIGIP_KEY, RESERVATION);

const bigipRow = {
  subnet: '10.244.100.0/24',
  ipv6Subnet: null,
  publicIP: '10.1.10.245',
  publicIPv6: null,
  backendType: 'vxlan',
  vtepMAC: '00:0c:29:2e:db:2e',
  vtepMACv6: null,
  vni: null,
  expires: false,
  ttl: null,
  kind: 'bigip',
  name: 'bigip-1',
  node: null,
  inAllocationRange: false,
  key: `${PREFIX}/subnets/${BIGIP_KEY}`,
  problems: [],
};

const nodeRow = {
  ...bigipRow,
  subnet: '10.244.20.0/24',
  publicIP: '10.1.10.20',
  vtepMAC: '0a:00:00:00:00:14',
  expires: true,
  kind: 'node',
  name: null,
  node: null,
  inAllocationRange: true,
  key: `${PREFIX}/subnets/10.244.20.0-24`,
};

it('lists one row per Calico block, and reports no problem for a Node without a block', () => {
  const declared = { cni: 'calico', network: ['10.48.0.0/16'], bigips: [] };
  const blocks = ['10.48.0.0/26', '10.48.0.64/26'];
  const nodes = [blocks, []].map((podCIDRs, i) =>
    kubeNode(11 + i, { podCIDRs, kubelet: 'v1.31.2' }),
  );
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    bigips: new Map(),
    nodes: read(nodes),
  };
  const { leases } = listLeases(observed, buildSite(declared));
  expect(leases.map(({ subnet, problems }) => [subnet, problems])).toEqual([
    [blocks[0], []],
    [blocks[1], []],
    [null, []],
  ]);
});

it.each([
  ['a placeholder if another Node has a kubelet', 'v1.31.2', 'reservation'],
  ['a real node if the status was stripped from all Nodes', undefined, 'node'],
])('a Node without a kubelet is %s', (_, kubelet, kind) => {
  const nodes = [kubelet, undefined].map((version, i) =>
    kubeNode(11 + i, {
      podCIDRs: [`10.244.${i}.0/24`],
      annotations: {},
      isReady: null,
      kubelet: version,
    }),
  );
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    bigips: new Map(),
    nodes: read(nodes),
  };
  const { leases } = listLeases(observed, buildSite({ cni: 'pod-cidr', bigips: [] }));
  expect(leases.map((row) => row.kind)).toEqual(['node', kind]);
});

describe('the list of leases', () => {
  it('distinguishes BIG-IPs, reservations, nodes and unreadable keys', () => {
    const leases = [
      reservation('10.244.101.0-24', RESERVATION.replace('10.245', '10.9').replace('2e"', '99"')),
      node(1, {}, 'bigip'),
      bigipReservation,
      node(20),
    ];
    const rows = rowsOf({ leases });
    expect(rows.map(({ kind, name, subnet, key }) => [kind, name, subnet, key])).toEqual([
      ['node', null, '10.244.20.0/24', `${PREFIX}/subnets/10.244.20.0-24`],
      ['bigip', 'bigip-1', '10.244.100.0/24', `${PREFIX}/subnets/10.244.100.0-24`],
      ['reservation', null, '10.244.101.0/24', `${PREFIX}/subnets/10.244.101.0-24`],
      ['unreadable', null, null, `${PREFIX}/subnets/bigip`],
    ]);
  });

  it('has every field of a BIG-IP and of a node', () => {
    expect(rowsOf({ leases: [bigipReservation, node(20)] })).toEqual([nodeRow, bigipRow]);
  });

  it("lists a BIG-IP's lease as a reservation without a site file", () => {
    expect(rowsOf({ leases: [bigipReservation] }, null)).toEqual([
      { ...bigipRow, kind: 'reservation', name: null },
    ]);
  });

  it('has both families of a dual-stack BIG-IP, and the VNI of a lease', () => {
    const dual = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    const value =
      '{"PublicIP":"10.1.10.245","PublicIPv6":"FD00:10:1:0::245","BackendType":"vxlan","BackendData":{"VNI":1,"VtepMAC":"00-0C-29-2E-DB-2E"},"BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}';
    const name = '10.244.100.0-24&fd00:10:244:64::-64';
    const leases = [reservation(name, value)];
    expect(rowsOf({ config: DUAL_NETWORK, leases }, dual)).toEqual([
      {
        ...bigipRow,
        ipv6Subnet: 'fd00:10:244:64::/64',
        publicIPv6: 'fd00:10:1::245',
        vtepMACv6: '00:0c:29:2e:db:2f',
        vni: 1,
        key: `${PREFIX}/subnets/${name}`,
      },
    ]);
  });

  it('has nulls, the key and the problem where a value cannot be read', () => {
    expect(rendered(rowsOf({ leases: [node(20, '')] }))).toEqual([
      {
        subnet: null,
        ipv6Subnet: null,
        publicIP: null,
        publicIPv6: null,
        backendType: null,
        vtepMAC: null,
        vtepMACv6: null,
        vni: null,
        expires: null,
        ttl: null,
        kind: 'unreadable',
        name: null,
        node: null,
        inAllocationRange: null,
        key: `${PREFIX}/subnets/10.244.20.0-24`,
        problems: [
          {
            rule: 'value-unreadable',
            severity: 'error',
            message:
              'Lease 10.244.20.0-24 is invalid: the value is empty. Because of this lease, flannel v0.21.3 to v0.28.9 deletes all its routes on every node until flanneld is restarted.',
            fix: 'Overwrite the lease, or run `flannel-bigip remove 10.244.20.0-24` to delete it. Then restart flanneld on every node where it was already running when the invalid lease was written.',
            restarts: 'old-nodes',
            object: `${PREFIX}/subnets/10.244.20.0-24`,
          },
        ],
      },
    ]);
  });

  it("lists an expiring lease at the BIG-IP's key as a node, unless it has the BIG-IP's public IP", () => {
    const [nodeRows, bigipRows] = [node(100), node(100, RESERVATION)].map((lease) =>
      rowsOf({ leases: [lease] }),
    );
    expect(nodeRows).toMatchObject([{ kind: 'node', name: null, problems: [] }]);
    const expires = {
      rule: 'lease-expires',
      severity: 'warning',
      message:
        'The lease of bigip-1 has a TTL and will expire, because a BIG-IP does not renew its lease.',
      fix: 'Run `flannel-bigip apply` to remove the TTL.',
      object: `${PREFIX}/subnets/${BIGIP_KEY}`,
    };
    expect(rendered(bigipRows)).toMatchObject([
      { kind: 'bigip', name: 'bigip-1', problems: [expires] },
    ]);
  });

  it('prefers a separately read TTL to the TTL in the snapshot', () => {
    const leases = [{ ...node(20), ttl: 60 }, node(21), node(22)];
    const ttls = new Map([
      [`${PREFIX}/subnets/10.244.20.0-24`, 1],
      [`${PREFIX}/subnets/10.244.21.0-24`, 2],
    ]);
    const etcd = read({ ...buildObservedEtcd(buildSnapshot({ leases })), ttls });
    const rows = listLeases({ ...buildEtcdOnlyState(buildSnapshot()), etcd }, null).leases;
    expect(rows.map(({ ttl }) => ttl)).toEqual([1, 2, null]);
  });

  it('leaves inAllocationRange null without a network config', () => {
    const rows = rowsOf({ config: null, leases: [node(20)] }, null);
    expect(rows).toEqual([{ ...nodeRow, inAllocationRange: null }]);
  });

  it('is sorted numerically by subnet, with unreadable keys last', () => {
    const leases = [node(100), node(20), node(9), node(1, {}, 'b'), node(1, {}, 'a')];
    const rows = rowsOf({ leases }, null);
    expect(rows.map(({ subnet, key }) => subnet ?? key.slice(-1))).toEqual([
      '10.244.9.0/24',
      '10.244.20.0/24',
      '10.244.100.0/24',
      'a',
      'b',
    ]);
  });

  it('is empty without leases', () => {
    expect(rowsOf({})).toEqual([]);
  });
});

describe('the list of leases that are stored in Kubernetes', () => {
  const UNIT = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: '00:0c:29:2e:db:2e' };
  const rowsOfNodes = (nodes: readonly KubeNode[], unit: object = UNIT) =>
    listLeases(
      { ...buildEtcdOnlyState(buildSnapshot()), etcd: NOT_READ, nodes: read(nodes) },
      buildSite({ subnetManager: 'kubernetes', bigips: [unit] }),
    ).leases;

  it('includes IPv6-only Nodes, and reports Nodes that flannel does not use', () => {
    const rows = rowsOfNodes([
      kubeNode(9, { podCIDRs: ['fd00:10:244:9::/64'] }),
      kubeNode(8, { podCIDRs: ['fd00:10:244:8::/64'], annotations: {} }),
      kubeNode(12, { podCIDRs: ['fd00:10:244:12::/64', '10.244.100.0/24'] }),
      kubeNode(11, { podCIDRs: ['10.244.20.0/24'] }),
      kubeNode(10),
    ]);
    expect(
      rows.map(({ subnet, ipv6Subnet, kind, node, problems }) => [
        ...[subnet, ipv6Subnet, kind, node],
        ...problems.map(({ rule }) => rule),
      ]),
    ).toEqual([
      ['10.244.20.0/24', null, 'node', 'node-11'],
      ['10.244.100.0/24', 'fd00:10:244:12::/64', 'node', 'node-12'],
      [null, 'fd00:10:244:8::/64', 'node', 'node-8', 'node-without-flannel'],
      [null, 'fd00:10:244:9::/64', 'node', 'node-9'],
      [null, null, 'node', 'node-10', 'node-without-subnet'],
    ]);
  });

  it.each([
    ['chosen by Kubernetes', {}],
    ['the one in the site file', { subnet: '10.244.100.0/24' }],
    ['different from the site file', { subnet: '10.244.101.0/24' }],
  ])("identifies a BIG-IP's Node whose subnet is %s", (_, nodeFields) => {
    const nodes = [kubeNode(245, { podCIDRs: ['10.244.100.0/24'] })];
    expect(rowsOfNodes(nodes, { ...UNIT, ...nodeFields })).toMatchObject([
      { kind: 'bigip', name: 'bigip-1', node: 'node-245', expires: null, inAllocationRange: null },
    ]);
  });
});
