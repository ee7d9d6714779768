import { describe, expect, it } from 'vitest';
import { toPublicationRow } from '../../../../../../src/commands/doctor/pure/publications/rows.ts';
import { listPoolRows } from '../../../../../../src/commands/doctor/pure/report/pool-table.ts';
import type { CisResource } from '../../../../../../src/core/model/cis-resource.ts';
import { listReadItems } from '../../../../../../src/core/model/reading.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  members,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import { idsOf } from '../observations.ts';

const POOL = '/shop/Shared/main';
const NOW = '2026-01-02T03:10:00.000Z';

const resource = (name = 'web', fields: Partial<CisResource> = {}): CisResource => ({
  kind: 'TransportServer',
  name: `shop/${name}`,
  hasF5Sign: true,
  address: '10.2.1.5',
  rules: [
    {
      port: 80,
      protocol: 'tcp',
      scheme: null,
      host: null,
      path: null,
      service: `shop/${name}`,
      servicePort: 80,
    },
  ],
  ...fields,
});

const listener = (fields = {}) => ({
  path: '/shop/Shared/front',
  destination: '10.2.1.5:80',
  protocol: 'tcp',
  pool: POOL,
  rules: [],
  trafficGroup: '/Common/traffic-group-1',
  ...fields,
});

function run(parts: ApplicationParts, resources = [resource()]) {
  const device = {
    automap: [listener()],
    members: members(WEB_PODS, 'up', { pool: POOL }),
    ...parts.device,
  };
  const observations = observeApplications({ ...parts, device });
  const diagnosis = diagnose({
    ...observations,
    isSiteDerived: true,
    takenAt: NOW,
    cisResources: { resources, unread: [] },
  });
  return {
    ...diagnosis,
    rows: diagnosis.publications.filter(({ isRelevant }) => isRelevant).map(toPublicationRow),
    pools: listPoolRows(diagnosis),
    failed: idsOf(diagnosis.checks, 'fail'),
  };
}

describe('a publication', () => {
  it('finds its pool by address, whatever the names are', () => {
    expect(run({}).rows).toMatchObject([{ state: 'published', pools: [POOL], cause: null }]);
  });

  it.each([
    ['address', { destination: '10.2.1.6:80' }],
    ['port', { destination: '10.2.1.5:81' }],
    ['protocol', { protocol: 'udp' }],
    ['route domain', { destination: '10.2.1.5%2:80' }],
  ])('is not served by a virtual server with another %s, which fails nothing', (_, fields) => {
    const { verdict, failed } = run({ device: { automap: [listener(fields)] } }, [
      resource('web', { address: '10.2.1.5%0' }),
    ]);
    expect(verdict.message).toContain('Not published: TransportServer/shop/web');
    expect(failed).toEqual([]);
  });

  it('is not served by the pool of another Service', () => {
    const services = [service('web', WEB_PODS), service('cart', ['10.244.13.2'])];
    expect(run({ services }, [resource('cart')]).rows).toMatchObject([{ state: 'unpublished' }]);
  });

  it('may share its pool with another Service', () => {
    const services = [service('web', ['10.244.11.2']), service('cart', ['10.244.12.2'])];
    const { rows, pools } = run({ services }, [resource(), resource('cart')]);
    expect(rows).toMatchObject([{ state: 'published' }, { state: 'published' }]);
    expect(pools).toMatchObject([{ state: 'ok', serving: 2 }]);
  });

  it('makes an empty pool ours, outside the partition of CIS', () => {
    const parts = { device: { members: [], emptyPools: [POOL] } };
    expect(run(parts).pools).toMatchObject([{ service: 'shop/web', state: 'lost' }]);
    expect(run(parts, []).pools).toEqual([]);
  });

  it('does not claim a pool that another cluster serves', () => {
    const { pools, rows, failed } = run({
      device: { members: members(['10.99.0.2'], 'up', { pool: POOL }) },
    });
    expect({ pools, failed }).toEqual({ pools: [], failed: [] });
    expect(rows[0]?.message).toContain('not in this cluster');
  });

  it('is not checked if only a custom iRule can select its pool', () => {
    const automap = [listener({ pool: null, rules: ['/Common/mine'] })];
    expect(run({ device: { automap } }).rows).toMatchObject([
      { state: 'not-checked', pools: [POOL] },
    ]);
  });

  it('is not mentioned if its CIS manages another BIG-IP', () => {
    const { rows, verdict } = run({ cis: { bigipHost: '10.9.9.9' } }, [
      resource('web', { address: '10.2.1.9' }),
    ]);
    expect([rows, verdict.unpublished]).toEqual([[], 0]);
  });

  it('counts as left out if its CIS uses an alias and has no pool yet, unless it is for another controller', () => {
    const parts = { cis: { bigipHost: 'lb.example.com' }, device: { automap: [], members: [] } };
    const getMessage = (declared: CisResource) =>
      run(parts, [declared]).checks.find(({ id }) => id === 'cis-publications')?.message;

    expect(getMessage(resource())).toContain('Left out 1 resource whose CIS names another host');
    const foreignIngress = resource('web', { kind: 'Ingress', hasF5Sign: false });
    expect(getMessage(foreignIngress)).toContain('Found no resource to check');
  });

  it('is reported if its CIS reaches this BIG-IP through an alias', () => {
    const cis = { bigipHost: 'lb.example.com', partition: 'shop' };
    expect(run({ cis }, [resource('web', { address: '10.2.1.9' })]).verdict.unpublished).toBe(1);
  });
});

describe('a CIS without an available replica', () => {
  const stopped = { desired: 1, available: 0, unavailableSince: '2026-01-02T03:04:00Z' };

  it('puts traffic at risk', () => {
    const { failed, verdict } = run({ cis: { replicas: stopped } });
    expect(failed).toEqual(['cis-running']);
    expect(verdict).toMatchObject({ traffic: 'verified', atRisk: true });
  });

  it('is the cause of an empty pool', () => {
    const { failed, verdict } = run({
      cis: { replicas: stopped },
      device: { members: [], emptyPools: [POOL] },
    });
    expect([failed, verdict.traffic]).toEqual([['cis-running'], 'lost']);
  });

  it.each<[string, object]>([
    [
      'it stopped four minutes ago',
      { replicas: { ...stopped, unavailableSince: '2026-01-02T03:06:00Z' } },
    ],
    ['it is scaled to zero', { replicas: { ...stopped, desired: 0 } }],
    ['its BIG-IP is unknown', { replicas: stopped, bigipHost: undefined }],
  ])('is only a warning if %s', (_, cis) => {
    const { failed, checks } = run({ cis });
    expect(failed).toEqual([]);
    expect(idsOf(checks, 'warn')).toContain('cis-running');
  });
});

it("does not judge another cluster's pools in multi-cluster mode", () => {
  const device = {
    members: [
      ...members(WEB_PODS, 'up', { pool: `${WEB_POOL}_east` }),
      ...members(['10.244.13.9'], null, { pool: `${WEB_POOL}_west` }),
    ],
    emptyPools: [`${WEB_POOL}_north`],
  };
  const cis = { multiCluster: { localClusterName: 'east' } };
  expect(run({ device, cis }, []).pools).toMatchObject([{ pool: `${WEB_POOL}_east`, state: 'ok' }]);
  expect(run({ device }, []).verdict.traffic).toBe('lost');
});

it('does not call a member stale because an export lacks its pod', () => {
  const device = { members: members(['10.244.13.9'], null, { pool: POOL }) };
  const value = listReadItems(observeApplications({}).observed.serviceSlices);
  const serviceSlices = { state: 'read', value, isFromExport: true } as const;
  expect(run({ device, observed: { serviceSlices } }).pools).toMatchObject([{ state: 'ok' }]);
  expect(run({ device }).pools).toMatchObject([{ problem: 'stale' }]);
});
