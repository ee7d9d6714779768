import { describe, expect, it } from 'vitest';
import type { StoreApi } from '../../../../src/core/flannel/snapshot.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import { renderFindingFix } from '../../../../src/core/model/finding.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import { LIVE_RULES } from '../../../../src/generated/rule-ids.ts';
import { rendered } from '../../rendered.ts';
import {
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  NETWORK,
  node,
  PREFIX,
  planKeys,
  RESERVATION,
  reservation,
  type SnapshotParts,
} from '../../snapshots.ts';
import { IN_SYNC_DEVICE } from '../plan/bigip/states.ts';

/** What a rule says of a state and where, the state, and one that is close to it, of which it says nothing. */
type LiveCase = [
  rule: (typeof LIVE_RULES)[number],
  found: string,
  live: SnapshotParts,
  nearMiss: SnapshotParts,
  site?: Site,
];

const key = (name: string) => `${PREFIX}/subnets/${name}`;
const bigipReservation = reservation(BIGIP_KEY, RESERVATION);
const dualSite = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
const smallNetwork = { ...NETWORK, SubnetMin: '10.244.90.0' };
const smallSite = buildSite({ network: smallNetwork });
const DUAL_NODE = '10.244.20.0-24&fd00:10:244:20::-64';
const v6Data = { PublicIPv6: 'fd00:10:1::20', BackendV6Data: { VtepMAC: '0a:00:00:00:00:21' } };
const full = Array.from({ length: 10 }, (_, i) => node(90 + i));
const mediumNetwork = { ...NETWORK, SubnetMin: '10.244.80.0' };
const almostFull = Array.from({ length: 19 }, (_, i) => node(80 + i));

const CASES: readonly LiveCase[] = [
  [
    'subnet-held-by-node',
    "error, leaves it out, at 10.244.100.0-24: Subnet 10.244.100.0/24 of bigip-1 is already in use by the node with lease 10.244.100.0-24 (10.1.10.1). Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, drain the node and restart its flanneld. An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until `flannel-bigip list` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply`. Otherwise, flanneld can delete that lease.",
    { leases: [node(1, {}, BIGIP_KEY)] },
    { leases: [node(99), reservation('10.244.101.0-24', RESERVATION)] },
  ],
  [
    'subnet-held-by-node',
    "error, leaves it out, at 10.244.100.0-24: Subnet 10.244.100.0/24 of bigip-1 is already in use by the node with lease 10.244.100.0-24 (10.1.10.1). Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, run `flannel-bigip apply` to narrow the allocation range, drain the node, and restart its flanneld. An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until `flannel-bigip list` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply`. Otherwise, flanneld can delete that lease.",
    { config: { ...NETWORK, SubnetMax: undefined }, leases: [node(1, {}, BIGIP_KEY)] },
    { config: { ...NETWORK, SubnetMax: undefined }, leases: [node(99)] },
  ],
  [
    'subnet-held-by-node',
    "error, leaves it out, at 10.244.100.128-25: Subnet 10.244.100.0/24 of bigip-1 is already in use by the node with lease 10.244.100.128-25 (10.1.10.1). Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, drain the node and restart its flanneld. An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until `flannel-bigip list` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply`. Otherwise, flanneld can delete that lease.",
    { leases: [node(1, {}, '10.244.100.128-25')] },
    { leases: [node(1, {}, '10.244.101.0-25')] },
  ],
  [
    'subnet-held-by-node',
    "error, leaves it out, at 10.244.20.0-24&fd00:10:244:64::-64: Subnet fd00:10:244:64::/64 of bigip-1 is already in use by the node with lease 10.244.20.0-24&fd00:10:244:64::-64 (10.1.10.20). Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, drain the node and restart its flanneld. An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until `flannel-bigip list` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply`. Otherwise, flanneld can delete that lease.",
    { config: DUAL_NETWORK, leases: [node(20, v6Data, '10.244.20.0-24&fd00:10:244:64::-64')] },
    { config: DUAL_NETWORK, leases: [node(20, v6Data, DUAL_NODE)] },
    dualSite,
  ],
  [
    'public-ip-of-node',
    "error at 10.244.20.0-24: bigip-1 has the same public IP as the node with lease 10.244.20.0-24 (10.1.10.245). That node's flanneld would take over or delete the BIG-IP's lease. Set publicIP to the BIG-IP's own underlay self IP in the site file.",
    { leases: [node(20, { PublicIP: '10.1.10.245' })] },
    // With a TTL at its own key it is the BIG-IP's lease, not a node's.
    { leases: [node(100, RESERVATION)] },
  ],
  [
    'public-ip-of-node',
    `error at ${DUAL_NODE}: bigip-1 has the same public IP as the node with lease ${DUAL_NODE} (10.1.10.20). That node's flanneld would take over or delete the BIG-IP's lease. Set publicIP to the BIG-IP's own underlay self IP in the site file.`,
    {
      config: DUAL_NETWORK,
      leases: [node(20, { ...v6Data, PublicIPv6: 'FD00:10:1:0::245' }, DUAL_NODE)],
    },
    { config: DUAL_NETWORK, leases: [node(20, v6Data, DUAL_NODE)] },
    dualSite,
  ],
  [
    'vtep-mac-of-node',
    `error at ${DUAL_NODE}: bigip-1 has the same VTEP MAC, 00:0c:29:2e:db:2f, as the node with lease ${DUAL_NODE} (10.1.10.20). Set the VTEP MAC in the site file to the MAC of the BIG-IP's tunnel.`,
    {
      config: DUAL_NETWORK,
      leases: [node(20, { ...v6Data, BackendV6Data: { VtepMAC: '00:0c:29:2e:db:2f' } }, DUAL_NODE)],
    },
    { config: DUAL_NETWORK, leases: [node(20, v6Data, DUAL_NODE)] },
    dualSite,
  ],
  [
    'vtep-mac-of-node',
    "error at 10.244.20.0-24: bigip-1 has the same VTEP MAC, 00:0c:29:2e:db:2e, as the node with lease 10.244.20.0-24 (10.1.10.20). Set the VTEP MAC in the site file to the MAC of the BIG-IP's tunnel.",
    { leases: [node(20, { BackendData: { VtepMAC: '00-0C-29-2E-DB-2E' } })] },
    { leases: [node(20)] },
  ],
  [
    'node-outside-config',
    'warning at 10.244.9.0-24: The node with lease 10.244.9.0-24 (10.1.10.9) will lose its subnet at its next reboot or flanneld restart, because the subnet does not fit the network config. Only the restart cuts off running pods, which keep their old IPs.',
    { leases: [node(9)] },
    { leases: [node(10), node(99)] },
  ],
  [
    'range-nearly-exhausted',
    'warning at -: The IPv4 allocation range of 10 subnets is full, so a new node cannot get a subnet. Widen the allocation range before you add nodes, but keep BIG-IP subnets outside it. With a wider range, only a node that still has no subnet may need its flanneld started again. If you enlarge Network, every added address must be unused, because the BIG-IP and the pods can lose any host there. A tunnel self IP with the mask /16 then needs the new mask too, or the BIG-IP cannot reach nodes outside 10.244.0.0/16.',
    { config: smallNetwork, leases: full },
    { config: smallNetwork, leases: full.slice(1) },
    smallSite,
  ],
  [
    'range-nearly-exhausted',
    'warning at -: The IPv4 allocation range is nearly exhausted: 1 of 20 subnets are free. Widen the allocation range before you add nodes, but keep BIG-IP subnets outside it. If you enlarge Network, every added address must be unused, because the BIG-IP and the pods can lose any host there. A tunnel self IP with the mask /16 then needs the new mask too, or the BIG-IP cannot reach nodes outside 10.244.0.0/16.',
    { config: mediumNetwork, leases: almostFull },
    { config: mediumNetwork, leases: almostFull.slice(1) },
    buildSite({ network: mediumNetwork }),
  ],
  [
    'undeclared-reservation',
    'warning at 10.244.101.0-24: Reservation 10.244.101.0-24 exists in etcd, but is not declared in the site file. Declare the BIG-IP that uses the reservation under bigips. Leave the reservation if another site file declares it. Otherwise, run `flannel-bigip apply --prune --confirm site-a` to delete it. If other site files share this network, that command deletes their reservations too, which cuts off their BIG-IPs.',
    { leases: [reservation('10.244.101.0-24', RESERVATION)] },
    { leases: [bigipReservation, node(101)] },
  ],
  [
    'subnets-overlap',
    'warning at 10.244.20.128-25: Lease 10.244.20.128-25 overlaps lease 10.244.20.0-24. Nodes have two routes to the same addresses, and only one of them is correct.',
    { leases: [node(20), node(21, {}, '10.244.20.128-25')] },
    { leases: [node(20), node(21)] },
  ],
  [
    'config-unreadable',
    'warning at config: The network config in etcd is invalid, so flanneld cannot start. Apply this plan to replace the config.',
    { config: '{"Network":"10.244.0.0/29"}' },
    { config: null },
  ],
  [
    'lease-no-public-ip',
    'warning at 10.244.20.0-24: Lease 10.244.20.0-24 has no PublicIP, so flannel creates an FDB entry without a destination.',
    { leases: [node(20, { PublicIP: undefined })] },
    { leases: [node(20)] },
  ],
  [
    'lease-no-public-ip',
    'warning at 10.244.20.0-24: Lease 10.244.20.0-24 has no PublicIP, so flannel creates an FDB entry without a destination.',
    { leases: [node(20, { PublicIP: '0.0.0.0' })] },
    { leases: [node(20, { PublicIP: '0.0.0.1' })] },
  ],
  [
    'lease-no-public-ip',
    `warning at ${DUAL_NODE}: Lease ${DUAL_NODE} has no PublicIPv6, so flannel creates an FDB entry without a destination.`,
    { config: DUAL_NETWORK, leases: [node(20, { ...v6Data, PublicIPv6: null }, DUAL_NODE)] },
    { config: DUAL_NETWORK, leases: [node(20, v6Data, DUAL_NODE)] },
  ],
  [
    'lease-no-vtep-mac',
    'warning at 10.244.20.0-24: flannel ignores lease 10.244.20.0-24, because it has no valid VtepMAC.',
    { leases: [node(20, { BackendData: { VtepMAC: '00:0c:29' } })] },
    { leases: [node(20, { BackendData: { VtepMAC: '00-0C-29-2E-DB-AA' } })] },
  ],
  [
    'lease-other-backend',
    "warning at 10.244.20.0-24: flannel ignores lease 10.244.20.0-24, because its backend is host-gw and the network config's backend is vxlan.",
    { leases: [node(20, { BackendType: 'host-gw' })] },
    { config: null, leases: [node(20, { BackendType: 'host-gw' })] },
  ],
  [
    'lease-other-backend',
    "warning at 10.244.20.0-24: flannel ignores lease 10.244.20.0-24, because its backend is not set and the network config's backend is vxlan.",
    { leases: [reservation('10.244.20.0-24', '{"PublicIP":"10.1.10.20"}')] },
    { leases: [node(20)] },
  ],
  [
    'lease-other-backend',
    "warning at 10.244.20.0-24: flannel ignores lease 10.244.20.0-24, because its backend is udp and the network config's backend is vxlan. Restart flanneld on that node, so that it reads the current network config.",
    { leases: [node(20, { BackendType: undefined })] },
    { config: { ...NETWORK, Backend: undefined }, leases: [node(20, { BackendType: undefined })] },
  ],
  [
    'lease-host-bits',
    "warning at 10.244.20.7-24: The subnet of lease 10.244.20.7-24 has host bits set, so the kernel rejects flannel's route to it.",
    { leases: [node(20, {}, '10.244.20.7-24')] },
    { leases: [node(20, {}, '10.244.20.8-29')] },
  ],
  [
    'lease-family-mismatch',
    `error at ${DUAL_NODE}: Lease ${DUAL_NODE} is dual-stack, but the network config is not. flannel v0.20 and later hangs on this lease and reads no further leases, even after a restart.`,
    { leases: [node(20, v6Data, DUAL_NODE)] },
    { config: DUAL_NETWORK, leases: [node(20, v6Data, DUAL_NODE)] },
  ],
  [
    'lease-family-mismatch',
    'error at 10.244.20.0-24: Lease 10.244.20.0-24 is IPv4-only, but the network config is dual-stack. flanneld crashes on any node that needs a new subnet.',
    { config: DUAL_NETWORK, leases: [node(20)] },
    { config: null, leases: [node(20)] },
  ],
  [
    'lease-family-mismatch',
    `error at ${DUAL_NODE}: flannel ignores lease ${DUAL_NODE}, because it has an IPv6 subnet but no BackendV6Data.`,
    { config: DUAL_NETWORK, leases: [node(20, {}, DUAL_NODE)] },
    { config: null, leases: [node(20, {}, DUAL_NODE)] },
  ],
  [
    'public-ip-shared',
    'warning at 10.244.21.0-24: Leases 10.244.21.0-24 and 10.244.20.0-24 have the same public IP.',
    { leases: [node(20), node(21, { PublicIP: '10.1.10.20' })] },
    { leases: [node(20), node(21, { PublicIP: undefined }), node(22, '')] },
  ],
  [
    'vtep-mac-shared',
    'warning at 10.244.21.0-24: Leases 10.244.21.0-24 and 10.244.20.0-24 have the same VTEP MAC.',
    { leases: [node(20), node(21, { BackendData: { VtepMAC: '0A-00-00-00-00-14' } })] },
    { leases: [node(20, { BackendData: null }), node(21, { BackendData: null })] },
  ],
  [
    'stale-fdb-entry',
    'warning at 10.244.100.0-24: Every node will keep an unused FDB entry for the old VTEP MAC 00:0c:29:2e:db:2d. The entry is harmless.',
    { leases: [reservation(BIGIP_KEY, RESERVATION.replace('db:2e', 'db:2d'))] },
    // The public IP changes, and the MAC only in its spelling.
    {
      leases: [
        reservation(BIGIP_KEY, RESERVATION.replace('db:2e', 'DB:2E').replace('10.245', '10.246')),
      ],
    },
  ],
  [
    'flanneld-restart',
    'warning at config: Nodes keep using the old network config until flanneld is restarted, because flanneld reads all settings but the allocation range only at startup. After this change, restart flanneld on every node, one node at a time. Restarting flanneld interrupts no traffic. However, if docker.service requires flanneld.service, as on RHEL, Docker restarts too.',
    { config: { ...NETWORK, EnableNFTables: true } },
    { config: { ...NETWORK, SubnetMax: '10.244.98.0' } },
  ],
  [
    'prefix-among-leases',
    'warning at subnets/10.244.20.0-24: The lease subnets/10.244.20.0-24 is in a subfolder of subnets/, probably because it was written with a wrong prefix. When it is deleted or expires, nodes may drop their routes to its subnet. Run `flannel-bigip remove subnets/10.244.20.0-24 --force` to delete it. Then restart flanneld on every node. If a BIG-IP has no other lease, add it again.',
    { leases: [node(20, {}, 'subnets/10.244.20.0-24')] },
    { config: null, leases: [node(20, {}, 'subnets/10.244.20.0-24')] },
  ],
  [
    'new-network',
    'warning at config: This plan creates a new flannel network, because etcd has no keys under /coreos.com/network. If you meant to use an existing network, check --prefix and --endpoints.',
    { config: null },
    { config: null, leases: [node(20)] },
  ],
];

function problems(rule: string, snapshotParts: SnapshotParts, site = buildSite()): string[] {
  return planKeys(site, buildObservedEtcd(buildSnapshot(snapshotParts)), {})
    .findings.filter((finding) => finding.rule === rule && finding.place === 'etcd')
    .map(({ severity, leavesOut, object = '-', message, fix }) => {
      const at = object.replace(PREFIX, '').replace(/^\/(subnets\/)?/, '');
      return `${severity}${leavesOut ? ', leaves it out,' : ''} at ${at}: ${message}${fix ? ` ${fix}` : ''}`;
    });
}

describe('the rules for leases in etcd', () => {
  it.each(CASES)('%s: %s', (rule, expectedProblem, snapshotParts, nearMiss, site) => {
    expect(problems(rule, snapshotParts, site)).toEqual([expectedProblem]);
    expect(problems(rule, nearMiss, site)).toEqual([]);
  });

  it('are all covered in this file, except those that command tests cover', () => {
    const covered: string[] = CASES.map(([rule]) => rule);
    const below = ['key-unreadable', 'value-unreadable', 'lease-expires', 'other-store-in-use'];
    expect(LIVE_RULES.filter((rule) => !covered.includes(rule) && !below.includes(rule))).toEqual([
      'cluster-id-differs',
      'backend-differs',
      'lease-no-vni',
      'config-missing',
      'vtep-mac-unverified',
      'bigip-lease-removed',
      'lease-redirected',
      'self-ip-without-lease',
      'gbp-changed',
      'annotations-removed',
      'lease-maybe-stale',
      'still-declared',
      'not-in-backup',
      'node-lease-not-restored',
      'newer-lease',
      'target-differs',
      'store-in-use',
      'no-node-leases',
      'node-without-lease',
      'node-ambiguous',
      'lease-without-node',
      'leases-in-kubernetes',
      'lease-superseded',
      'stale-arp-entry',
      'node-name-taken',
      'bigip-node-address',
      'outside-cluster-cidr',
      'cloud-deletes-node',
      'node-never-ready',
      'network-differs',
      'node-outside-network',
      'node-address-in-network',
      'node-without-subnet',
      'node-on-hybrid-overlay',
    ]);
  });
});

it('reports a risk when a new network is created while a BIG-IP routes to the nodes of another', () => {
  const listRisks = (device: DeviceState) => {
    const bigips = new Map([
      ['bigip-1', { state: 'read', at: '', value: { device, unsaved: null } }],
    ] as const);
    return planApply(
      buildSite(),
      { ...buildEtcdOnlyState(buildSnapshot({ config: null })), bigips },
      () => true,
    ).risks.map(({ message }) => message);
  };
  const record = { mac: '0a:00:00:00:00:14', endpoint: '10.1.10.20', description: 'flannel-bigip' };
  expect(listRisks(IN_SYNC_DEVICE)).toEqual([]);
  expect(listRisks({ ...IN_SYNC_DEVICE, fdb: [record] })).toEqual([
    'bigip-1 already has routes or FDB records for the nodes of another flannel network. Check that --prefix is correct.',
  ]);
});

describe("creating a network in one of etcd's two stores", () => {
  const listFindings = (snapshotParts: SnapshotParts, other: SnapshotParts | null) =>
    planKeys(
      buildSite(),
      buildObservedEtcd(buildSnapshot(snapshotParts), other && buildSnapshot(other)),
      {},
    ).findings.filter(({ rule }) => rule === 'other-store-in-use');
  const leaseWithBigipIp = node(100, { PublicIP: '10.1.10.245' });

  it.each([
    ['v3', 'v2', [node(20)], '1 running node has its lease', 'flannel v0.17 and earlier'],
    [
      'v2',
      'v3',
      [node(20), node(21)],
      '2 running nodes have their leases',
      'flannel v0.18 and later',
    ],
  ] as const)(
    'warns when writing to %s while nodes use %s',
    (api, otherStore, leases, nodes, readers) => {
      expect(
        listFindings({ api, config: null }, { api: otherStore, leases }).map(renderFindingFix),
      ).toEqual([
        {
          rule: 'other-store-in-use',
          severity: 'warning',
          message: `${nodes} in etcd's ${otherStore} store. Such nodes run ${readers}, which cannot read a network config in the ${api} store.`,
          fix: `To configure these nodes, pass --etcd-api ${otherStore}, or set etcd.api: ${otherStore} in the site file.`,
          place: 'etcd',
        },
      ]);
    },
  );

  it.each<[string, SnapshotParts, SnapshotParts | null]>([
    ['there is no other store', { config: null }, null],
    [
      'the other store has no node leases',
      { config: null },
      { api: 'v2', leases: [bigipReservation] },
    ],
    [
      "only the BIG-IP's lease has a TTL in the other store",
      { config: null },
      { api: 'v2', leases: [leaseWithBigipIp] },
    ],
    [
      'both stores have node leases',
      { config: null, leases: [node(20)] },
      { api: 'v2', leases: [node(20)] },
    ],
  ])('does not warn if %s', (_, snapshotParts, other) => {
    expect(listFindings(snapshotParts, other)).toEqual([]);
  });

  it("warns only about the BIG-IP's lease if the network config already exists", () => {
    expect(listFindings({ config: '{}' }, { api: 'v2', leases: [node(20)] })).toMatchObject([
      { message: expect.stringContaining('The v2 store has no lease for bigip-1') },
    ]);
  });
});

describe('an entry that flannel cannot read', () => {
  const oldFlannelWarning =
    'flannel v0.17 and earlier ignores new leases until flanneld is restarted';
  const drops =
    'flannel v0.21.3 to v0.28.9 deletes all its routes on every node until flanneld is restarted';
  const everyNode = 'restart flanneld on every node';

  it.each([
    ['v2', oldFlannelWarning, everyNode],
    [
      'v3',
      drops,
      'restart flanneld on every node where it was already running when the invalid lease was written',
    ],
    ['file', `${drops}. ${oldFlannelWarning}`, everyNode],
  ] as const)(
    'is an error that describes the impact on flannel with the %s store',
    (api: StoreApi, expectedRisk, after) => {
      const snapshot = buildSnapshot({ api, leases: [node(1, {}, 'bigip'), node(20, '{“a”}')] });
      expect(rendered(planKeys(buildSite(), buildObservedEtcd(snapshot), {}).findings)).toEqual([
        {
          rule: 'key-unreadable',
          severity: 'error',
          message: `The etcd key bigip is not a valid subnet lease. Because of this key, ${expectedRisk}.`,
          fix: `Run \`flannel-bigip remove bigip\` to delete the key. Then ${everyNode}.${api === 'v3' ? ' Deleting the key can stop pod traffic until that restart.' : ''}`,
          restarts: 'every-node',
          place: 'etcd',
          object: key('bigip'),
        },
        {
          rule: 'value-unreadable',
          severity: 'error',
          message: `Lease 10.244.20.0-24 is invalid: the value is not valid JSON. Because of this lease, ${expectedRisk}.`,
          fix: `Overwrite the lease, or run \`flannel-bigip remove 10.244.20.0-24\` to delete it. Then ${after}.`,
          restarts: after === everyNode ? 'every-node' : 'old-nodes',
          place: 'etcd',
          object: key('10.244.20.0-24'),
        },
      ]);
    },
  );
});
