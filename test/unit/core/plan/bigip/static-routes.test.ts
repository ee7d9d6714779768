import { describe, expect, it } from 'vitest';
import { decodeSnapshot, type StoredLease } from '../../../../../src/core/flannel/snapshot.ts';
import { filterPodLeases } from '../../../../../src/core/leases/bigip-lease.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { assessRisks } from '../../../../../src/core/plan/bigip/risks.ts';
import { listRouteMoves } from '../../../../../src/core/plan/bigip/route-moves.ts';
import { planRoutes } from '../../../../../src/core/plan/bigip/routes/routes.ts';
import { stepToChange } from '../../../../../src/core/plan/bigip/step.ts';
import { renderTmshCommands } from '../../../../../src/core/plan/bigip/tmsh.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { planRemoval } from '../../../../../src/core/plan/remove.ts';
import { DEFAULT_DEVICE_NAMES, routedBigips } from '../../../../../src/core/site/site.ts';
import { ClusterView } from '../../../../../src/core/traffic/cluster-view.ts';
import { readDevice } from '../../../../../src/providers/bigip/read-device.ts';
import { createListingClient } from '../../../../../src/providers/bigip/tmsh/as-rest.ts';
import { parseTmshListing } from '../../../../../src/providers/bigip/tmsh/parse.ts';
import { parseAddress } from '../../../../../src/util/net/address.ts';
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease, siteFileHeader } from '../../../../support/sites.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { rendered } from '../../../rendered.ts';
import { buildEtcdOnlyState, buildSnapshot, node } from '../../../snapshots.ts';
import { applyDeviceChange } from './refusals.ts';
import {
  buildEditedSite,
  planFirstBigipRoutes,
  stateAfter,
  UNCONFIGURED_DEVICE,
} from './states.ts';

const ROUTED = `${siteFileHeader('north-hall')}network: { Network: 10.244.0.0/16, Backend: { Type: host-gw } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
`;

const MANAGED = '    management: { url: "https://10.1.1.245" }\n';

const PEER = `  - name: bigip-2
    mode: static-routes
    publicIP: 10.1.10.246
`;

/** Leases of nodes by the third number of their subnet, e.g. `{ 23: '10.1.10.151' }`. */
function leasesOf(nodes: Record<number, string>, isReserved = false): readonly StoredLease[] {
  const leases = Object.entries(nodes).map(([net, publicIP]) => ({
    key: `${ETCD_PREFIX}/subnets/10.244.${net}.0-24`,
    value: nodeLease(publicIP, '0a:00:00:00:00:01'),
    revision: '1',
    expires: !isReserved,
    ttl: null,
  }));
  const config = { ...leases[0], key: `${ETCD_PREFIX}/config`, value: CONFIG_VALUE } as never;
  const store = { api: 'v3', prefix: ETCD_PREFIX, revision: '1', clusterId: null } as const;
  return decodeSnapshot({ ...store, config, leases }).leases;
}

const TWO = { 23: '10.1.10.151', 24: '10.1.10.152' };

function plan(state: DeviceState, nodes: Record<number, string> = TWO, extraYaml = '') {
  return planFirstBigipRoutes(
    buildEditedSite(() => `${ROUTED}${extraYaml}`),
    state,
    leasesOf(nodes),
  );
}

const CONFIGURED_DEVICE = stateAfter(UNCONFIGURED_DEVICE, plan(UNCONFIGURED_DEVICE).steps);
const PAIR: DeviceState = {
  ...UNCONFIGURED_DEVICE,
  peers: [{ hostname: 'bigip-2.example.com', failoverState: 'standby' }],
};

const SITE = buildEditedSite(() => ROUTED);

/** What was read of the BIG-IP and of a network with these leases. */
function buildObservedState(
  device: DeviceState,
  ...leases: ReturnType<typeof node>[]
): ObservedState {
  const value = { device, unsaved: null };
  const bigips = new Map([['bigip-1', { state: 'read', at: '', value } as const]]);
  return { ...buildEtcdOnlyState(buildSnapshot({ leases })), bigips };
}

function listTmshCommands({ steps }: Pick<ReturnType<typeof planRoutes>, 'steps'>): string[] {
  return renderTmshCommands(steps.map((step) => stepToChange('bigip-1', step))).make.slice(0, -1);
}

describe('static routes', () => {
  it('are created for each lease, with the site name in their name and description', () => {
    expect(listTmshCommands(plan(UNCONFIGURED_DEVICE))).toEqual([
      'create net route flannel-north-hall-10.244.23.0-24 network 10.244.23.0/24 gw 10.1.10.151 description "flannel-bigip north-hall"',
      'create net route flannel-north-hall-10.244.24.0-24 network 10.244.24.0/24 gw 10.1.10.152 description "flannel-bigip north-hall"',
    ]);
    expect(plan(CONFIGURED_DEVICE)).toMatchObject({ steps: [], findings: [], risks: [] });
  });

  it('are created for a node with a reservation, but never for a BIG-IP', () => {
    const site = buildEditedSite(() => `${ROUTED}${PEER}`);
    const [bigip] = routedBigips(site);
    if (bigip === undefined) throw new Error('the site has no BIG-IP');
    const reserved = { 23: '10.1.10.151', 101: '10.1.10.246', 102: '192.168.5.17' };
    const leases = leasesOf(reserved, true);
    const unit = {
      bigip,
      site,
      device: UNCONFIGURED_DEVICE,
      leases,
      cluster: new ClusterView(site, leases, {
        ...NO_OPTIONAL_READINGS,
        nodes: { state: 'skipped', why: '' },
      }),
      pods: [],
      prune: false,
      canMoveRoutes: true,
      adopt: null,
      outageRules: [],
    };
    const { steps, findings } = planRoutes(unit);
    expect(steps.map(({ path }) => path)).toEqual(['/Common/flannel-north-hall-10.244.23.0-24']);
    // The last one need not be a node's.
    expect(findings).toMatchObject([{ rule: 'gateway-unreachable', severity: 'warning' }]);
  });

  it('are updated in place when a node IP changes', () => {
    expect(
      listTmshCommands(plan(CONFIGURED_DEVICE, { 23: '10.1.10.161', 24: '10.1.10.152' })),
    ).toEqual(['modify net route flannel-north-hall-10.244.23.0-24 gw 10.1.10.161']);
  });

  it('are deleted for a removed node, and deleting more than half is a disruptive change', () => {
    const { steps, risks } = plan(CONFIGURED_DEVICE, { 23: '10.1.10.151' });
    expect({ steps: steps.map(({ path }) => path), risks }).toEqual({
      steps: ['/Common/flannel-north-hall-10.244.24.0-24'],
      risks: [],
    });
    expect(plan(CONFIGURED_DEVICE, { 25: '10.1.10.153' }).risks).toHaveLength(1);
  });

  it('are deleted with a warning that only flanneld may have stopped', () => {
    const { findings } = plan(CONFIGURED_DEVICE, { 23: '10.1.10.151' });
    expect(findings).toEqual([
      expect.objectContaining({
        rule: 'route-without-lease',
        fix: 'If the node (10.1.10.152) is still running, restart flanneld on it instead of deleting the route.',
      }),
    ]);
  });

  it('are left unchanged and reported if they belong to another site name', () => {
    const renamed = CONFIGURED_DEVICE.routes.map((route) => ({
      ...route,
      description: 'flannel-bigip old',
    }));
    const { steps, findings } = plan({ ...CONFIGURED_DEVICE, routes: renamed }, TWO, MANAGED);
    expect(steps).toEqual([]);
    expect(findings[0]?.message).toContain('belongs to a site named old');
    expect(rendered(findings[0]?.fix)).toContain('apply --adopt=old');
  });

  it.each([
    ['are up', 'up'],
    ['have no monitor', null],
  ] as const)(
    'need confirmation to be deleted, and block remove, if their pool members %s',
    (_, monitored) => {
      const member = { pool: '/Common/web', address: '10.244.24.7', monitored };
      const used = { ...CONFIGURED_DEVICE, members: [member] };
      const few = { 23: '10.1.10.151', 25: '10.1.10.153', 26: '10.1.10.154' };
      expect(plan(used, few).risks).toEqual([expect.stringContaining('10.244.24.0/24')]);
      expect(plan(CONFIGURED_DEVICE, few).risks).toEqual([]);

      const value = { device: used, unsaved: null };
      const bigips = new Map([['bigip-1', { state: 'read', at: '', value } as const]]);
      const observed = { ...buildEtcdOnlyState(buildSnapshot()), bigips };
      const { findings } = planRemoval(
        ['bigip-1'],
        observed,
        buildEditedSite(() => ROUTED),
        () => true,
        false,
      );
      expect(findings).toEqual([
        expect.objectContaining({
          severity: 'error',
          object: '/Common/flannel-north-hall-10.244.24.0-24',
        }),
        expect.objectContaining({ rule: 'still-declared' }),
      ]);
    },
  );

  it('come with an error if the BIG-IP does not have its publicIP', () => {
    const listRuleIds = (device: DeviceState) =>
      planApply(SITE, buildObservedState(device), (place) => place === 'bigip-1').findings.map(
        ({ rule, severity }) => `${severity} ${rule}`,
      );
    const [first] = UNCONFIGURED_DEVICE.selfIps;
    const renumbered = first ? [{ ...first, address: '10.1.10.244/24' }] : [];
    expect(listRuleIds({ ...UNCONFIGURED_DEVICE, selfIps: renumbered })).toContain(
      'error local-address-no-self-ip',
    );
    expect(listRuleIds(UNCONFIGURED_DEVICE)).not.toContain('error local-address-no-self-ip');
  });

  it('are all kept if etcd has no leases', () => {
    const { steps, findings } = plan(CONFIGURED_DEVICE, {});
    expect({ steps, findings: findings.map(({ rule }) => rule) }).toEqual({
      steps: [],
      findings: ['routes-no-leases'],
    });
  });

  it('skip a node outside the connected networks, unless the site file declares its gateway', () => {
    const nodes = { 23: '10.1.10.151', 24: '192.168.5.17' };
    const { steps, findings } = plan(UNCONFIGURED_DEVICE, nodes);
    expect({ steps: steps.length, findings: findings.map(({ rule }) => rule) }).toEqual({
      steps: 1,
      findings: ['gateway-unreachable'],
    });
    const named = plan(
      UNCONFIGURED_DEVICE,
      nodes,
      '    gateways: { 10.244.24.0/24: 10.1.10.117 }\n',
    );
    expect(listTmshCommands(named)[1]).toContain('network 10.244.24.0/24 gw 10.1.10.117');
  });

  it('never replace a foreign route, and report it', () => {
    const manualRoute = { path: '/Common/by-hand', network: '10.244.23.0/24', description: null };
    const deviceWithManualRoute = {
      ...UNCONFIGURED_DEVICE,
      routes: [{ ...manualRoute, gateway: '10.1.10.9' }],
    };
    const { steps, findings } = plan(deviceWithManualRoute);
    expect(steps.map(({ path }) => path)).toEqual(['/Common/flannel-north-hall-10.244.24.0-24']);
    expect(findings).toEqual([
      expect.objectContaining({
        rule: 'network-taken',
        severity: 'error',
        object: '/Common/by-hand',
      }),
    ]);
  });

  it.each([
    ['manually', null, 'gw 10.1.10.23'],
    [
      'for the old name of the site',
      'flannel-bigip old',
      'gw 10.1.10.23 description "flannel-bigip north-hall"',
    ],
  ])(
    'come with a tmsh command that corrects a route created %s, if there is no management URL',
    (_, description, values) => {
      const wrong = { path: '/Common/flannel-x', network: '10.244.23.0/24', gateway: '10.1.10.9' };
      const observed = buildObservedState(
        { ...UNCONFIGURED_DEVICE, routes: [{ ...wrong, description }] },
        node(23),
      );
      const { findings } = planApply(SITE, observed, (place) => place === 'bigip-1');
      const taken = findings.find(({ rule }) => rule === 'network-taken');
      expect(taken?.fix).toContain(
        `:\n  tmsh modify net route flannel-x ${values}\n  tmsh save sys config`,
      );
    },
  );

  it('of an HA pair are in a folder that ConfigSync does not copy', () => {
    const { steps } = plan(PAIR);
    expect(steps.map(({ path }) => path)).toEqual([
      '/LOCAL_ONLY',
      '/LOCAL_ONLY/flannel-north-hall-10.244.23.0-24',
      '/LOCAL_ONLY/flannel-north-hall-10.244.24.0-24',
    ]);
    const synced = { path: '/LOCAL_ONLY', deviceGroup: '/Common/dg1', trafficGroup: '' };
    expect(plan({ ...PAIR, folders: [synced] }).findings.map(({ rule }) => rule)).toEqual([
      'folder-synchronised',
    ]);
  });

  it('are read from what tmsh lists', async () => {
    const text = `net route flannel-north-hall-10.244.23.0-24 {
    description "flannel-bigip north-hall"
    gw 10.1.10.151
    network 10.244.23.0/24
}
net route /LOCAL_ONLY/default {
    gw 10.1.10.1
    network default
}
`;
    const { routes } = await readDevice(
      createListingClient(parseTmshListing(text), 0),
      DEFAULT_DEVICE_NAMES,
      {
        needsMac: false,
      },
    );
    expect(routes).toEqual([
      CONFIGURED_DEVICE.routes[0],
      { path: '/LOCAL_ONLY/default', network: 'default', gateway: '10.1.10.1', description: null },
    ]);
  });
});

it('a gateway may be behind a route to an interface, as on BIG-IPs with a /32 in a cloud', () => {
  const [underlay] = UNCONFIGURED_DEVICE.selfIps;
  const link = { path: '/Common/gw', network: '10.1.10.0/24', description: null };
  const state: DeviceState = {
    ...UNCONFIGURED_DEVICE,
    selfIps: underlay ? [{ ...underlay, address: '10.1.10.245/32' }] : [],
    routes: [{ ...link, gateway: null, interface: '/Common/internal' }],
  };
  expect(plan(state)).toMatchObject({ findings: [], gateways: ['10.1.10.151', '10.1.10.152'] });
});

describe('routes that the site did not create', () => {
  const [pods, node23] = ['10.244.23.0/24', '10.1.10.23'];
  const route = (path: string, network: string, gateway = node23, site?: string) => ({
    ...{ path: `/Common/${path}`, network, gateway },
    description: site === undefined ? null : `flannel-bigip ${site}`,
  });
  const site = buildEditedSite(() => ROUTED);
  const planned = (device: DeviceState, adopt: string | null, leases = [node(23)]) => {
    const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
    const observed = { ...buildEtcdOnlyState(buildSnapshot({ leases })), bigips };
    return planApply(site, observed, (place) => place === 'bigip-1', {
      ...DEFAULT_APPLY_OPTIONS,
      adopt,
    });
  };
  const OF_CIS = route(`k8s-node-${node23}`, pods);

  it('are not recommended for deletion while no nodes are known', () => {
    const { findings } = planned({ ...UNCONFIGURED_DEVICE, routes: [OF_CIS] }, null, []);
    const { fix } = findings.find(({ rule }) => rule === 'cis-routes') ?? {};
    expect(fix).toMatch(/^Do not change these BIG-IP objects/);
  });

  it.each([
    [
      'a manually created more-specific route exists',
      '',
      [route('all', pods), route('half', '10.244.23.0/25')],
    ],
    [
      'the more-specific routes that override a CIS route have the former site name',
      'old',
      [
        OF_CIS,
        route('flannel-old-a', '10.244.23.0/25', node23, 'old'),
        route('flannel-old-b', '10.244.23.128/25', node23, 'old'),
      ],
    ],
  ])('are adopted if %s', (_, adopt, routes) => {
    const { changes } = planned({ ...UNCONFIGURED_DEVICE, routes }, adopt);
    const deviceChanges = changes.filter((change) => change.kind === 'device');
    const after = deviceChanges.reduce(
      (device: DeviceState, change) => {
        const next = applyDeviceChange(device, change);
        if (typeof next === 'string') throw new Error(next);
        return next;
      },
      { ...UNCONFIGURED_DEVICE, routes },
    );
    expect(after.routes.map(({ description }) => description)).toContain(
      'flannel-bigip north-hall',
    );
    expect(planned(after, null).changes).toEqual([]);
  });

  it('may move to another IP of the same node without a disruptive change', () => {
    const leases = leasesOf({ 23: '10.1.10.23' }).map((lease) => ({
      ...lease,
      addresses: ['10.1.10.23', '10.1.10.123'].flatMap((text) => parseAddress(text) ?? []),
    }));
    const [bigip] = site.bigips;
    if (bigip === undefined) throw new Error('the site has no BIG-IP');
    const member = { pool: '/Common/web', address: '10.244.23.7', monitored: 'up' } as const;
    const to = (gateway: string) => ({
      ...{ ...UNCONFIGURED_DEVICE, members: [member] },
      routes: [route('all', pods, gateway)],
    });
    const nodes = filterPodLeases(leases, site);
    const riskInput = { bigip, site, nodes, wereLeasesRead: true, findings: [], lost: [] };
    const listRisks = (gateway: string) => {
      const [before, after] = [to(gateway), to('10.1.10.23')];
      return assessRisks({ ...riskInput, before, after, moves: listRouteMoves(before, after) });
    };
    expect(listRisks('10.1.10.123')).toEqual([]);
    expect(listRisks('10.1.10.99')).toHaveLength(1);
  });

  it('may belong to another active site, so adopting them reports what that site would lose', () => {
    const other = [23, 30].map((n) =>
      route(`flannel-old-${n}`, `10.244.${n}.0/24`, '10.1.10.99', 'old'),
    );
    const member = { pool: '/Common/web', address: '10.244.23.7', monitored: null };
    const { risks } = planned({ ...UNCONFIGURED_DEVICE, routes: other, members: [member] }, 'old');
    expect(risks.map(({ message }) => message)).toEqual([
      expect.stringContaining('the routes of site old to 10.244.30.0/24'),
      expect.stringContaining('10.244.23.7 (from 10.1.10.99 to 10.1.10.23)'),
    ]);
  });
});
