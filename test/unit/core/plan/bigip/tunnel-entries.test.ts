import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type DecodedSnapshot, decodeSnapshot } from '../../../../../src/core/flannel/snapshot.ts';
import { filterPodLeases } from '../../../../../src/core/leases/bigip-lease.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { StaticRoute } from '../../../../../src/core/model/bigip/objects.ts';
import { buildDesiredDevice } from '../../../../../src/core/plan/bigip/desired.ts';
import { planTunnelEntries } from '../../../../../src/core/plan/bigip/vxlan/tunnel-entries.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import type { TunnelBigIp } from '../../../../../src/core/site/site.ts';
import { CONFIG_VALUE, ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../../../../support/sites.ts';
import { buildEditedSite, IN_SYNC_DEVICE, stateAfter } from './states.ts';

const SITE = buildEditedSite((text) => `${text}    cis: false\n`);
const [BIGIP] = SITE.bigips as readonly [TunnelBigIp];
const DESIRED = buildDesiredDevice(BIGIP, SITE.network.config);
const OWNER_TAG = 'flannel-bigip site-a';
const macOf = (n: number) => `02:00:00:00:00:${n.toString(16).padStart(2, '0')}`;

/** Nodes by number, each with the MAC of a number. */
type Macs = Readonly<Record<number, number>>;

function buildNodeSnapshot(nodes: Macs): DecodedSnapshot {
  const stored = (key: string, value: string, expires: boolean) => {
    return { key: `${ETCD_PREFIX}/${key}`, value, revision: '1', expires, ttl: null };
  };
  return decodeSnapshot({
    api: 'v3',
    prefix: ETCD_PREFIX,
    revision: '1',
    clusterId: null,
    config: stored('config', CONFIG_VALUE, false),
    leases: [
      stored('subnets/10.244.100.0-24', LEASE_VALUE, false),
      ...Object.entries(nodes).map(([n, mac]) =>
        stored(`subnets/10.244.${n}.0-24`, nodeLease(`10.1.10.${n}`, macOf(mac)), true),
      ),
    ],
  });
}

const plan = (state: DeviceState, nodes: Macs, bigip = BIGIP, overrides = {}) =>
  planTunnelEntries(
    {
      ...DEFAULT_APPLY_OPTIONS,
      bigip,
      site: SITE,
      device: state,
      leases: null,
      leftovers: 'stays',
      foreignTunnels: [],
      canMoveRoutes: true,
      ...overrides,
    },
    DESIRED,
    filterPodLeases(buildNodeSnapshot(nodes).leases, SITE),
  );

const NODES: fc.Arbitrary<Macs> = fc
  .uniqueArray(fc.tuple(fc.integer({ min: 10, max: 40 }), fc.integer({ min: 1, max: 60 })), {
    minLength: 1,
    maxLength: 12,
    selector: ([n]) => n,
  })
  .filter((pairs) => new Set(pairs.map(([, mac]) => mac)).size === pairs.length)
  .map((pairs) => Object.fromEntries(pairs));

/** Nodes that get a MAC of their own at each boot. */
const BOOTED = NODES.map(
  (nodes): Macs =>
    Object.fromEntries(Object.entries(nodes).map(([n, mac]) => [n, Number(n) * 2 + (mac % 2)])),
);

/** Where a packet for each node's pods ends, by the objects of the BIG-IP alone. */
function mapRoutesToEndpoints({
  routes,
  arp,
  fdb,
}: DeviceState): Record<string, string | undefined> {
  const end = ({ gateway }: StaticRoute) => {
    const mac = arp.find(({ ipAddress }) => ipAddress === gateway)?.macAddress;
    return fdb.find((record) => record.mac === mac)?.endpoint;
  };
  return Object.fromEntries(routes.map((route) => [route.network, end(route)]));
}

const wanted = (nodes: Macs) =>
  Object.fromEntries(Object.keys(nodes).map((n) => [`10.244.${n}.0/24`, `10.1.10.${n}`]));

const FOREIGN = { mac: '0a:0a:0a:01:0a:99', endpoint: '10.1.10.153', description: 'a printer' };

describe('the plan for FDB records, ARP entries and routes without CIS', () => {
  it('converges from any set of nodes to any other', async () => {
    await fc.assert(
      fc.property(NODES, NODES, (before, next) => {
        const first = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, before).steps);
        const second = stateAfter(first, plan(first, next).steps);
        expect({
          first: mapRoutesToEndpoints(first),
          second: mapRoutesToEndpoints(second),
        }).toEqual({
          first: wanted(before),
          second: wanted(next),
        });
        expect(plan(second, next).steps).toEqual([]);
        expect(second.arp).toHaveLength(Object.keys(next).length);
        expect(second.fdb).toHaveLength(Object.keys(next).length);
      }),
    );
  });

  it('keeps remaining nodes reachable, wherever a run is interrupted', async () => {
    await fc.assert(
      fc.property(BOOTED, BOOTED, (before, next) => {
        let state = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, before).steps);
        const staying = Object.keys(wanted(before)).filter((network) => network in wanted(next));
        for (const step of plan(state, next).steps) {
          state = stateAfter(state, [step]);
          const ends = mapRoutesToEndpoints(state);
          expect(staying.filter((network) => ends[network] !== wanted(next)[network])).toEqual([]);
        }
      }),
    );
  });

  it('never changes a foreign FDB record', async () => {
    await fc.assert(
      fc.property(NODES, NODES, (before, next) => {
        const configured = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, before).steps);
        const shared = { ...configured, fdb: [...configured.fdb, FOREIGN] };
        const { steps } = plan(shared, next);
        expect(steps.some(({ path }) => path.includes(FOREIGN.mac))).toBe(false);
      }),
    );
  });

  it('moves the next hops to a new BIG-IP subnet without interrupting traffic', () => {
    const nodes = { 20: 1, 21: 2 };
    const base = BIGIP.ipv4.subnet.base + 512n;
    const moved = { ...BIGIP, ipv4: { ...BIGIP.ipv4, subnet: { ...BIGIP.ipv4.subnet, base } } };
    let state = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, nodes).steps);
    for (const step of plan(state, nodes, moved).steps) {
      state = stateAfter(state, [step]);
      expect(mapRoutesToEndpoints(state)).toEqual(wanted(nodes));
    }
    expect(state.routes.map(({ gateway }) => gateway)).toEqual(['10.244.102.1', '10.244.102.2']);
    expect(state.arp).toHaveLength(2);
  });

  it('replaces the entries of release 0.2 without interrupting traffic', () => {
    const description = 'flannel-bigip';
    const old = {
      ...IN_SYNC_DEVICE,
      fdb: [{ mac: macOf(1), endpoint: '10.1.10.20', description }],
      arp: [
        {
          path: '/Common/flannel-10.244.20.0',
          ipAddress: '10.244.20.0',
          macAddress: macOf(1),
          description,
        },
      ],
    };
    const { steps } = plan(old, { 20: 1 });
    expect(steps.map(({ action, path }) => `${action} ${path}`)).toEqual([
      'create /Common/flannel-site-a-10.244.100.1',
      'create /Common/flannel-site-a-10.244.20.0-24',
      'delete /Common/flannel-10.244.20.0',
    ]);
    expect(plan(stateAfter(old, steps), { 20: 1 }).steps).toEqual([]);
  });

  it('assigns unused next hops, and reports the required subnet size if there are too few', () => {
    const arp = { macAddress: '0a:00:00:00:00:99', description: null, path: '/Common/mine' };
    const state = {
      ...IN_SYNC_DEVICE,
      addressesInUse: ['10.244.100.1', '10.244.100.2'],
      arp: [{ ...arp, ipAddress: '10.244.100.3' }],
    };
    const { steps } = plan(state, { 20: 1 });
    expect(steps.at(-1)?.after).toMatchObject({ gateway: '10.244.100.4' });
    const subnet = { ...BIGIP.ipv4.subnet, length: 30 };
    const small = { ...BIGIP, ipv4: { ...BIGIP.ipv4, subnet } };
    expect(plan(IN_SYNC_DEVICE, { 20: 1, 21: 2, 22: 3 }, small).findings).toMatchObject([
      { rule: 'next-hops-exhausted', fix: expect.stringContaining('a /29 or larger') },
    ]);
  });

  it('replaces a next hop that another object now uses', () => {
    const configured = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, { 20: 1 }).steps);
    const used = { ...configured, addressesInUse: ['10.244.100.1'] };
    const next = stateAfter(used, plan(used, { 20: 1 }).steps);
    expect(next.routes).toMatchObject([{ gateway: '10.244.100.2' }]);
    expect({ ends: mapRoutesToEndpoints(next), steps: plan(next, { 20: 1 }).steps }).toEqual({
      ends: wanted({ 20: 1 }),
      steps: [],
    });
  });

  it('leaves the entries of another site on the same BIG-IP alone', () => {
    const configured = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, { 20: 1 }).steps);
    const other = (text: string) => text.replace(OWNER_TAG, 'flannel-bigip site-b');
    const ofOther = configured.arp.map((entry) => ({
      ...entry,
      path: other(entry.path).replace('site-a', 'site-b'),
      ipAddress: '10.9.0.1',
      description: 'flannel-bigip site-b',
    }));
    const ofItsCis = { path: '/Common/k8s-10.9.4.2', ipAddress: '10.9.4.2', description: null };
    const arp = [...configured.arp, ...ofOther, { ...ofItsCis, macAddress: macOf(9) }];
    expect(plan({ ...configured, arp }, { 20: 1 })).toMatchObject({ steps: [], findings: [] });
  });

  it('keeps the entries of a node whose lease has an invalid MAC, and does not advise deleting them', () => {
    const configured = stateAfter(IN_SYNC_DEVICE, plan(IN_SYNC_DEVICE, { 20: 1, 21: 2 }).steps);
    const damaged = { 20: 1, 21: Number.NaN };
    expect(plan(configured, damaged)).toMatchObject({ steps: [], findings: [] });
    const fdb = configured.fdb.map((record) => ({ ...record, description: null }));
    const { findings } = plan({ ...configured, fdb }, damaged);
    expect(findings).toMatchObject([{ rule: 'fdb-not-ours' }]);
    expect(findings[0]?.byHand?.map(({ after }) => after)).toEqual([
      { description: OWNER_TAG },
      { description: OWNER_TAG },
    ]);
  });

  it('creates only FDB records if the tunnel has no self IP', () => {
    const withoutSelfIps = { ...IN_SYNC_DEVICE, selfIps: [] };
    expect(plan(withoutSelfIps, { 20: 1 }).steps.map(({ target }) => target)).toEqual([
      'fdb-record',
    ]);
  });
});

it('adds no records next to those of CIS', () => {
  const state = {
    ...IN_SYNC_DEVICE,
    fdb: [{ mac: macOf(1), endpoint: '10.1.10.20', description: null }],
  };
  const nodes = { 20: 1, 21: 2 };

  expect(stateAfter(state, plan(state, nodes).steps).fdb).toEqual(state.fdb);
});

it('does not mention etcd when a site with leases in Kubernetes has no nodes', () => {
  const site = { ...SITE, subnetManager: 'kubernetes' };

  const { findings } = plan({ ...IN_SYNC_DEVICE, fdb: [FOREIGN] }, {}, BIGIP, { site });

  expect(findings).toMatchObject([
    { rule: 'fdb-no-leases', fix: expect.stringContaining('kubeconfig') },
  ]);
  expect(JSON.stringify(findings)).not.toMatch(/etcd|--endpoints/);
});

describe('podRoutes together with CIS', () => {
  const bigipWithCis = { ...BIGIP, cis: true, podRoutes: true };
  const ofCis = (mac: number) => [{ mac: macOf(mac), endpoint: '10.1.10.20', description: null }];

  it('gives the next hop a new MAC once the FDB of CIS has it', () => {
    const first = { ...IN_SYNC_DEVICE, fdb: ofCis(1) };
    const configured = stateAfter(first, plan(first, { 20: 1 }, bigipWithCis).steps);
    expect(mapRoutesToEndpoints(configured)).toEqual(wanted({ 20: 1 }));
    const rebooted = plan(configured, { 20: 2 }, bigipWithCis);
    expect({ steps: rebooted.steps, findings: rebooted.findings.map(({ rule }) => rule) }).toEqual({
      steps: [],
      findings: ['next-hop-waits'],
    });
    const { steps } = plan({ ...configured, fdb: ofCis(2) }, { 20: 2 }, bigipWithCis);
    expect(steps).toMatchObject([{ action: 'update', after: { macAddress: macOf(2) } }]);
  });
});
