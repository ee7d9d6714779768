import { describe, expect, it } from 'vitest';
import type { DecodedSnapshot } from '../../../../src/core/flannel/snapshot.ts';
import { type Change, isInSync } from '../../../../src/core/model/change.ts';
import { listRiskMessages } from '../../../../src/core/model/risk.ts';
import type { EtcdPlanOptions } from '../../../../src/core/plan/etcd/declared-keys.ts';
import { buildLeaseRemoval } from '../../../../src/core/plan/etcd/key-changes.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import {
  BIGIP,
  BIGIP_KEY,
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
} from '../../snapshots.ts';

const planSite = (site: Site, snapshot: DecodedSnapshot, options: Partial<EtcdPlanOptions> = {}) =>
  planKeys(site, buildObservedEtcd(snapshot), options);

const site = buildSite();
const bigipReservation = reservation(BIGIP_KEY, RESERVATION, { revision: '41' });
const DUAL_KEY = '10.244.100.0-24&fd00:10:244:64::-64';
const other = (name: string) =>
  reservation(name, RESERVATION.replace('10.245', '10.250').replace('db:2e', 'db:50'));

/** The fields that all expected changes to the BIG-IP's lease have in common. */
const changeOf = (action: Change['action'], parts: object = {}) => ({
  ...{ place: 'etcd', action, kind: 'lease', object: `${PREFIX}/subnets/${BIGIP_KEY}` },
  ...{ about: 'bigip-1', before: JSON.parse(RESERVATION), after: JSON.parse(RESERVATION) },
  ...{ fields: [], value: RESERVATION, ttl: null },
  ...{ liveValue: RESERVATION, revision: '41', configRevision: '7' },
  ...parts,
});
const CONFIG_CHANGE = { kind: 'config', object: `${PREFIX}/config`, about: null, after: NETWORK };

const shortly = ({ action, kind, object }: Change) =>
  `${action} ${kind} ${object.slice(PREFIX.length + 1)}`;

describe('a plan that gives two leases the same public IP or MAC', () => {
  const shared = (name: string, value: string, options = {}) =>
    planSite(site, buildSnapshot({ leases: [reservation(name, value)] }), options).findings.filter(
      ({ rule }) => rule.endsWith('-shared'),
    );
  const at = `${PREFIX}/subnets/${BIGIP_KEY}`;
  const buildConflictWarning = (what: string, rule: string) => ({
    rule,
    severity: 'warning',
    message: `Leases ${BIGIP_KEY} and 10.244.101.0-24 have the same ${what}.`,
    place: 'etcd',
    object: at,
  });

  it('warns of it before it is written', () => {
    const otherMac = RESERVATION.replace('db:2e', 'db:50');
    const otherIp = RESERVATION.replace('10.245', '10.250');
    expect(shared('10.244.101.0-24', RESERVATION)).toEqual([
      buildConflictWarning('public IP', 'public-ip-shared'),
      buildConflictWarning('VTEP MAC', 'vtep-mac-shared'),
    ]);
    expect(shared('10.244.101.0-24', otherMac)).toEqual([
      buildConflictWarning('public IP', 'public-ip-shared'),
    ]);
    expect(shared('10.244.101.0-24', otherIp)).toEqual([
      buildConflictWarning('VTEP MAC', 'vtep-mac-shared'),
    ]);
  });

  it('does not warn if the other lease is deleted or updated', () => {
    expect(shared('10.244.101.0-24', RESERVATION, { prune: true })).toEqual([]);
    expect(shared(BIGIP_KEY, RESERVATION.replace('10.245', '10.250'))).toEqual([]);
  });

  it('reports an existing duplicate only once', () => {
    const twin = reservation('10.244.101.0-24', RESERVATION);
    const rules = planSite(site, buildSnapshot({ leases: [bigipReservation, twin] })).findings.map(
      ({ rule }) => rule,
    );
    expect(rules.filter((rule) => rule.endsWith('-shared'))).toEqual([
      'public-ip-shared',
      'vtep-mac-shared',
    ]);
  });
});

describe('a plan for an empty store', () => {
  it('creates the config, then the lease, and writes exactly the bytes that flannel expects', () => {
    const NOTHING = { before: null, liveValue: null, revision: null, configRevision: null };
    const plan = planSite(site, buildSnapshot({ config: null }));
    expect(plan).toEqual({
      changes: [
        changeOf('create', {
          ...CONFIG_CHANGE,
          ...NOTHING,
          fields: [
            { field: 'Network', before: undefined, after: '10.244.0.0/16' },
            { field: 'SubnetMin', before: undefined, after: '10.244.10.0' },
            { field: 'SubnetMax', before: undefined, after: '10.244.99.0' },
            { field: 'SubnetLen', before: undefined, after: 24 },
            { field: 'Backend.Type', before: undefined, after: 'vxlan' },
          ],
          value:
            '{"Network":"10.244.0.0/16","SubnetMin":"10.244.10.0","SubnetMax":"10.244.99.0","SubnetLen":24,"Backend":{"Type":"vxlan"}}',
        }),
        changeOf('create', {
          ...NOTHING,
          fields: [
            { field: 'PublicIP', before: undefined, after: '10.1.10.245' },
            { field: 'BackendType', before: undefined, after: 'vxlan' },
            { field: 'BackendData.VtepMAC', before: undefined, after: '00:0c:29:2e:db:2e' },
          ],
          value:
            '{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}}',
        }),
      ],
      findings: [
        {
          rule: 'new-network',
          severity: 'warning',
          message:
            'This plan creates a new flannel network, because etcd has no keys under /coreos.com/network.',
          fix: 'If you meant to use an existing network, check --prefix and --endpoints.',
          place: 'etcd',
          object: '/coreos.com/network/config',
        },
      ],
      risks: [],
      nodeCount: 0,
    });
    expect(isInSync(plan)).toBe(false);
  });

  it('names both families in key and value of a dual-stack BIG-IP', () => {
    const dual = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    const [lease] = planSite(dual, buildSnapshot({ config: DUAL_NETWORK })).changes;
    expect({ object: lease?.object, value: lease?.value }).toEqual({
      object: `${PREFIX}/subnets/${DUAL_KEY}`,
      value:
        '{"PublicIP":"10.1.10.245","PublicIPv6":"fd00:10:1::245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"},"BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}',
    });
  });
});

describe('a plan for a state that is in sync', () => {
  it.each([
    ['the very value', RESERVATION],
    [
      'other spelling',
      ' {"BackendData":{"VNI":1,"VtepMAC":"00-0C-29-2E-DB-2E"},"BackendType":"vxlan","PublicIPv6":null,"BackendV6Data":null,"PublicIP":"10.1.10.245"}',
    ],
  ])('has no change with %s', (_, value) => {
    const leases = [reservation(BIGIP_KEY, value), node(20), node(21)];
    const plan = planSite(site, buildSnapshot({ leases }));
    expect(plan).toEqual({ changes: [], findings: [], risks: [], nodeCount: 2 });
    expect(isInSync(plan)).toBe(true);
  });

  it('is in sync with warnings, and is not with an error', () => {
    const warned = planSite(site, buildSnapshot({ leases: [bigipReservation, node(9)] }));
    const wrong = planSite(
      site,
      buildSnapshot({ leases: [bigipReservation, node(20, { PublicIP: '10.1.10.245' })] }),
    );
    expect([warned, wrong].map((plan) => [plan.changes, isInSync(plan)])).toEqual([
      [[], true],
      [[], false],
    ]);
  });

  it('rewrites an identical value on request', () => {
    const snapshot = buildSnapshot({ leases: [bigipReservation] });
    expect(planSite(site, snapshot, { rewrite: true }).changes).toEqual([changeOf('rewrite')]);
  });
});

describe('a plan for a lease that differs', () => {
  const changed = (value: string, parts = {}) =>
    planSite(
      site,
      buildSnapshot({ leases: [reservation(BIGIP_KEY, value, { revision: '41', ...parts })] }),
    ).changes;

  it('overwrites it, guarded by the revision that was read', () => {
    const storedValue = RESERVATION.replace('10.245', '10.246');
    expect(changed(storedValue)).toEqual([
      changeOf('update', {
        before: JSON.parse(storedValue),
        fields: [{ field: 'PublicIP', before: '10.1.10.246', after: '10.1.10.245' }],
        liveValue: storedValue,
      }),
    ]);
  });

  it('removes the TTL', () => {
    const [change] = changed(RESERVATION, { expires: true, ttl: 86_000 });
    expect({ action: change?.action, fields: change?.fields, value: change?.value }).toEqual({
      action: 'update',
      fields: [{ field: 'expires', before: true, after: false }],
      value: RESERVATION,
    });
  });

  it('replaces a value that cannot be read', () => {
    const [change] = changed('no JSON');
    expect({
      action: change?.action,
      before: change?.before,
      fields: change?.fields,
      liveValue: change?.liveValue,
    }).toEqual({
      action: 'update',
      before: 'no JSON',
      fields: [
        { field: 'PublicIP', before: undefined, after: '10.1.10.245' },
        { field: 'BackendType', before: undefined, after: 'vxlan' },
        { field: 'BackendData.VtepMAC', before: undefined, after: '00:0c:29:2e:db:2e' },
      ],
      liveValue: 'no JSON',
    });
  });

  it('lists a removed field', () => {
    const [change] = changed(RESERVATION.replace('}}', '},"PublicIPv6":"fd00::1"}'));
    expect(change?.fields).toEqual([{ field: 'PublicIPv6', before: 'fd00::1', after: undefined }]);
  });

  it('does not report problems that it fixes', () => {
    const other = RESERVATION.replace('vxlan', 'host-gw');
    const plan = planSite(site, buildSnapshot({ leases: [reservation(BIGIP_KEY, other)] }));
    expect(plan.findings).toEqual([]);
  });

  it('still reports the manual steps that remain after a fix', () => {
    const plan = planSite(site, buildSnapshot({ leases: [reservation(BIGIP_KEY, 'no JSON')] }));
    expect(plan.findings.map(({ rule }) => rule)).toEqual(['value-unreadable']);
  });

  it('warns of the FDB entry of each old MAC, once', () => {
    const dual = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    const value =
      '{"PublicIP":"10.1.10.245","PublicIPv6":"fd00:10:1::245","BackendType":"vxlan","BackendData":{"VtepMAC":"00-0C-29-00-00-01"},"backendv6data":{"vtepmac":"00-0C-29-00-00-02"}}';
    const snapshot = buildSnapshot({
      config: DUAL_NETWORK,
      leases: [reservation(DUAL_KEY, value)],
    });
    expect(planSite(dual, snapshot).findings.map(({ rule, message }) => [rule, message])).toEqual([
      ['stale-fdb-entry', expect.stringContaining('00:0c:29:00:00:01')],
      ['stale-fdb-entry', expect.stringContaining('00:0c:29:00:00:02')],
    ]);
  });
});

describe('reservations that the site does not declare', () => {
  const moved = buildSite({
    bigips: [{ ...BIGIP, subnet: '10.244.101.0/24', selfIP: '10.244.101.10' }],
  });

  it('are kept and reported', () => {
    const plan = planSite(
      site,
      buildSnapshot({ leases: [bigipReservation, other('10.244.102.0-24')] }),
    );
    expect(plan.changes).toEqual([]);
    expect(plan.findings.map(({ rule, object }) => [rule, object])).toEqual([
      ['undeclared-reservation', `${PREFIX}/subnets/10.244.102.0-24`],
    ]);
  });

  it('are deleted by --prune with a revision check, and without a warning about FDB entries', () => {
    const lease = other('10.244.102.0-24');
    const plan = planSite(site, buildSnapshot({ leases: [bigipReservation, lease] }), {
      prune: true,
    });
    expect(plan.findings).toEqual([]);
    expect(plan.changes).toEqual([
      changeOf('delete', {
        ...{ object: lease.key, about: null, before: JSON.parse(lease.value), after: null },
        ...{ value: null, liveValue: lease.value, revision: lease.revision },
        fields: [
          { field: 'PublicIP', before: '10.1.10.250', after: undefined },
          { field: 'BackendType', before: 'vxlan', after: undefined },
          { field: 'BackendData.VtepMAC', before: '00:0c:29:2e:db:50', after: undefined },
        ],
      }),
    ]);
  });

  it('may belong to nodes, so deleting them is a disruptive change', () => {
    const old = reservation('10.244.101.0-24', RESERVATION);
    const listRisks = (lease: typeof old) =>
      listRiskMessages(
        planSite(site, buildSnapshot({ leases: [bigipReservation, lease] }), { prune: true }).risks,
      );
    expect(listRisks(other('10.244.23.0-24'))).toEqual([expect.stringContaining('10.244.23.0-24')]);
    expect(listRisks(old)).toEqual([]);
  });

  it('never include node leases or unparsable keys', () => {
    const leases = [
      bigipReservation,
      node(20),
      reservation('bigip', '{}'),
      reservation('10.244.103.0-24', ''),
    ];
    expect(planSite(site, buildSnapshot({ leases }), { prune: true }).changes).toEqual([]);
  });

  it('are deleted last when the BIG-IP changes its subnet, so that it always has a lease', () => {
    const oldMac = reservation(BIGIP_KEY, RESERVATION.replace('db:2e', 'db:50'));
    const plan = planSite(moved, buildSnapshot({ leases: [oldMac] }), { prune: true });
    expect(plan.changes.map(shortly)).toEqual([
      'create lease subnets/10.244.101.0-24',
      'delete lease subnets/10.244.100.0-24',
    ]);
  });

  it('are deleted before a lease with the same MAC is written, because flanneld deletes their FDB entry', () => {
    const newReservation = reservation('10.244.101.0-24', RESERVATION);
    const planned = (leases: readonly (typeof newReservation)[]) =>
      planSite(moved, buildSnapshot({ leases }), { prune: true }).changes.map(shortly);
    const deletion = 'delete lease subnets/10.244.100.0-24';
    expect(planned([bigipReservation])).toEqual([deletion, 'create lease subnets/10.244.101.0-24']);
    const again = 'rewrite lease subnets/10.244.101.0-24';
    expect(planned([bigipReservation, newReservation])).toEqual([deletion, again]);
    const misspelt = reservation('10.244.101.0_24', RESERVATION);
    expect(planned([bigipReservation, newReservation, misspelt])).toEqual([deletion, again]);
  });

  it('are kept while the tunnel has a self IP in their subnet', () => {
    const newReservation = reservation('10.244.101.0-24', RESERVATION);
    const options = { prune: true, bigipsNeedingOldLease: moved.bigips };
    const { changes, findings } = planSite(
      moved,
      buildSnapshot({ leases: [bigipReservation, newReservation] }),
      options,
    );
    expect(changes).toEqual([]);
    expect(findings.find(({ rule }) => rule === 'undeclared-reservation')?.fix?.toString()).toBe(
      "bigip-1 still uses this reservation. Once the BIG-IP's tunnel has no self IP other than the one in the site file, run `flannel-bigip apply --prune --confirm site-a` to delete the reservation. If other site files share this network, that command deletes their reservations too, which cuts off their BIG-IPs.",
    );
  });

  it('are deleted first if the new allocation range covers them', () => {
    const config = { ...NETWORK, SubnetMax: '10.244.90.0' };
    const leases = [other('10.244.95.0-24'), other('10.244.102.0-24')];
    const plan = planSite(site, buildSnapshot({ config, leases }), { prune: true });
    expect(plan.changes.map(shortly)).toEqual([
      'delete lease subnets/10.244.95.0-24',
      'update config config',
      'create lease subnets/10.244.100.0-24',
      'delete lease subnets/10.244.102.0-24',
    ]);
  });

  it('of another family than the network count as undeclared', () => {
    const leases = [bigipReservation, other(DUAL_KEY)];
    const plan = planSite(site, buildSnapshot({ leases }), { prune: true });
    expect(plan.changes.map(shortly)).toEqual([`delete lease subnets/${DUAL_KEY}`]);
  });
});

describe('a removal', () => {
  it('of an unparsable value records the raw text for the concurrency check', () => {
    const snapshot = buildSnapshot({ leases: [reservation('bigip', 'x', { revision: '5' })] });
    const [lease] = snapshot.leases;
    const deletedFields = { about: null, before: 'x', after: null, value: null, liveValue: 'x' };
    expect(lease && buildLeaseRemoval(lease, snapshot)).toEqual(
      changeOf('delete', { ...deletedFields, object: `${PREFIX}/subnets/bigip`, revision: '5' }),
    );
  });
});

describe('a plan for a config that differs', () => {
  it('updates it, guarded by the revision, and asks for no restart after a new range', () => {
    const config = '{"network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
    const plan = planSite(site, buildSnapshot({ config, leases: [bigipReservation] }));
    expect(plan.changes).toEqual([
      changeOf('update', {
        ...CONFIG_CHANGE,
        ...{ before: JSON.parse(config), value: JSON.stringify(NETWORK) },
        ...{ liveValue: config, revision: '7' },
        fields: [
          { field: 'SubnetMin', before: undefined, after: '10.244.10.0', byDefault: '10.244.1.0' },
          {
            field: 'SubnetMax',
            before: undefined,
            after: '10.244.99.0',
            byDefault: '10.244.255.0',
          },
          { field: 'SubnetLen', before: undefined, after: 24, byDefault: 24 },
        ],
      }),
    ]);
    expect(plan.findings).toEqual([]);
    expect(plan.risks).toEqual([]);
  });

  it.each([
    [
      'a narrower range',
      { SubnetMin: '10.244.30.0' },
      [
        '2 running nodes would get a different subnet when flanneld restarts: 10.244.20.0-24, 10.244.21.0-24.',
      ],
    ],
    [
      'another VNI',
      { Backend: { Type: 'vxlan', VNI: 7 } },
      [
        'The VNI changes from 1 to 7, which affects 3 running nodes. Pods may be unable to reach each other until flanneld has restarted on every node.',
      ],
    ],
    [
      'another port',
      { Backend: { Type: 'vxlan', Port: 4789 } },
      [
        'The VXLAN port changes from 8472 to 4789, which affects 3 running nodes. Pods may be unable to reach each other until flanneld has restarted on every node. A new port can give each node a new MAC. A BIG-IP with a tunnel then reaches no pod until you update the Node annotations and restart CIS. Without CIS, update its FDB records and ARP entries.',
      ],
    ],
    ["the kernel's port spelt out", { Backend: { Type: 'vxlan', Port: 8472 } }, []],
    ['a wider range', { SubnetMin: '10.244.1.0' }, []],
    [
      'another length',
      { SubnetLen: 25 },
      [
        '3 running nodes would get a different subnet when flanneld restarts: 10.244.20.0-24, 10.244.21.0-24, 10.244.30.0-24.',
      ],
    ],
  ])('reports the disruptive changes of %s', (_, network, risks) => {
    const next = buildSite({ network: { ...NETWORK, ...network } });
    const snapshot = buildSnapshot({ leases: [bigipReservation, node(20), node(21), node(30)] });
    expect(listRiskMessages(planSite(next, snapshot).risks)).toEqual(risks);
  });

  it.each([
    ['is removed', 4789, {}, /new MAC/],
    ['becomes 0', 4789, { Port: 0 }, /new MAC/],
    ['becomes 8472', 4789, { Port: 8472 }, /new MAC/],
    ['is removed, and a new VNI creates another device', 4789, { VNI: 7 }, /new MAC/],
    ['is removed, and GBP recreates the device', 4789, { GBP: true }, /new MAC/],
    ['8472 is removed', 8472, {}, /^$/],
  ])('says what flanneld does if the Port %s', (_, Port, backend, expected) => {
    const next = buildSite({ network: { ...NETWORK, Backend: { Type: 'vxlan', ...backend } } });
    const config = { ...NETWORK, Backend: { Type: 'vxlan', Port } };
    const snapshot = buildSnapshot({ config, leases: [bigipReservation, node(20)] });
    expect(listRiskMessages(planSite(next, snapshot).risks).join(' ')).toMatch(expected);
  });

  it('reports no disruptive change for the VNI that nodes still use, even if etcd has another', () => {
    const config = { ...NETWORK, Backend: { Type: 'vxlan', VNI: 100 } };
    const planWith = (VNI: number) => {
      const BackendData = { VNI, VtepMAC: '0a:00:00:00:00:11' };
      return planSite(buildSite(), buildSnapshot({ config, leases: [node(11, { BackendData })] }));
    };
    const { risks, findings } = planWith(1);
    expect({ risks, findings: findings.map(({ rule }) => rule) }).toEqual({
      risks: [],
      findings: [],
    });
    expect(planWith(100).risks).toHaveLength(1);
  });

  it('reports a second address family and another backend as disruptive changes', () => {
    const leases = [node(20)];
    const dual = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    expect(listRiskMessages(planSite(dual, buildSnapshot({ leases })).risks)).toEqual([
      '1 running node would get a different subnet when flanneld restarts: 10.244.20.0-24.',
      'The address family changes from IPv4 to IPv4 and IPv6, which affects 1 running node. Pods may be unable to reach each other until flanneld has restarted on every node.',
    ]);
    const hostGw = { ...NETWORK, Backend: { Type: 'host-gw' } };
    expect(
      listRiskMessages(planSite(site, buildSnapshot({ config: hostGw, leases })).risks),
    ).toEqual([
      'The flannel backend changes from host-gw to vxlan, which affects 1 running node. Pods may be unable to reach each other until flanneld has restarted on every node.',
    ]);
  });

  it('does not report a node that is already outside the allocation range', () => {
    const next = buildSite({ network: { ...NETWORK, SubnetMin: '10.244.15.0' } });
    expect(planSite(next, buildSnapshot({ leases: [node(5), node(20)] })).risks).toEqual([]);
  });

  it('reports the nodes that would change subnet when an unparsable config is replaced', () => {
    const snapshot = buildSnapshot({ config: 'no JSON', leases: [node(5), node(20)] });
    expect(listRiskMessages(planSite(site, snapshot).risks)).toEqual([
      '1 running node would get a different subnet when flanneld restarts: 10.244.5.0-24.',
    ]);
  });

  it('reports no disruptive change if there are no nodes', () => {
    const next = buildSite({ network: { ...NETWORK, Backend: { Type: 'vxlan', VNI: 7 } } });
    expect(planSite(next, buildSnapshot({ leases: [bigipReservation] })).risks).toEqual([]);
  });
});
