import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Named, StaticRoute } from '../../../../../src/core/model/bigip/objects.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { buildDeleteSteps, toManualSteps } from '../../../../../src/core/plan/bigip/step.ts';
import { renderTmshCommands } from '../../../../../src/core/plan/bigip/tmsh.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { DEFAULT_DEVICE_NAMES } from '../../../../../src/core/site/site.ts';
import { parseRestRoute } from '../../../../../src/providers/bigip/objects.ts';
import { readDevice } from '../../../../../src/providers/bigip/read-device.ts';
import { createListingClient } from '../../../../../src/providers/bigip/tmsh/as-rest.ts';
import { parseTmshListing } from '../../../../../src/providers/bigip/tmsh/parse.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { rendered } from '../../../rendered.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

type Route = Named<StaticRoute>;

const management = { url: 'https://10.1.1.245' };
const SITE = buildSite({
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', management }],
});
const PEER = { hostname: 'bigip-2.example.com', failoverState: 'standby' };

function manualRoute(subnet: number, values: Partial<Route> = {}): Route {
  const [network, gateway] = [`10.244.${subnet}.0/24`, `10.1.10.${subnet}`];
  return { path: `/Common/node-${subnet}`, network, gateway, description: null, ...values };
}

/** Plans a BIG-IP for a cluster with the nodes 23 and 24. */
function plan(state: Partial<DeviceState>, adopt: string | null) {
  const device = { ...UNCONFIGURED_DEVICE, ...state };
  const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
  const observed = {
    ...buildEtcdOnlyState(buildSnapshot({ leases: [node(23), node(24)] })),
    bigips,
  };
  const planned = planApply(SITE, observed, (place) => place === 'bigip-1', {
    ...DEFAULT_APPLY_OPTIONS,
    adopt,
  });
  const changes = planned.changes.filter((change) => change.kind === 'device');
  const taken = planned.findings.filter(({ rule }) => rule === 'network-taken');
  const stopAfter = (writes: number) => simulateChanges(device, changes.slice(0, writes));
  return { ...planned, changes, taken, stopAfter };
}

const FORMER = { path: '/Common/flannel-old-23', description: 'flannel-bigip old' };

describe('route attributes', () => {
  it.each([
    [{ gw: '10.1.10.23', mtu: 1400 }, 'gw 10.1.10.23 mtu 1400'],
    [{ pool: '/Common/routers', mtu: 0 }, 'pool /Common/routers'],
    [{ tmInterface: '/Common/internal' }, 'interface /Common/internal'],
    [{ blackhole: true }, 'blackhole'],
  ])('%j is read from REST and tmsh, and restored after a deletion', async (values, options) => {
    const route = parseRestRoute(
      { fullPath: '/Common/r', network: '10.244.23.0/24', ...values },
      0,
    );
    const listing = parseTmshListing(`net route /Common/r { network 10.244.23.0/24 ${options} }`);
    const listed = await readDevice(createListingClient(listing, 0), DEFAULT_DEVICE_NAMES, {
      needsMac: false,
    });

    expect(listed.routes).toEqual([route]);
    expect(renderTmshCommands(toManualSteps(buildDeleteSteps('route', [route]))).undo[0]).toBe(
      `create net route r network 10.244.23.0/24 ${options}`,
    );
  });
});

describe.each([
  ['--adopt', '', {}],
  ['--adopt=old', 'old', FORMER],
])('apply %s', (_, adopt, owner) => {
  it('keeps the MTU on every route to the network, wherever it is interrupted', () => {
    const first = plan({ routes: [manualRoute(23, { ...owner, mtu: 1400 })] }, adopt);
    for (let writes = 0; writes <= first.changes.length; writes++) {
      const interrupted = first.stopAfter(writes);
      const finished = plan(interrupted, adopt).stopAfter(Infinity);

      for (const { network, mtu } of [...interrupted.routes, ...finished.routes]) {
        expect(mtu).toBe(network.startsWith('10.244.23.') ? 1400 : undefined);
      }
      expect(finished.routes).toHaveLength(2);
    }
  });

  it.each([{ blackhole: true } as const, { pool: '/Common/routers' }, { interface: '/Common/v' }])(
    'does not take over a route with %j',
    (target) => {
      const route = manualRoute(23, { ...owner, gateway: null, ...target });
      const { changes, taken } = plan({ routes: [route] }, adopt);

      expect(JSON.stringify(changes)).not.toContain('10.244.23.');
      expect(taken).toMatchObject([{ severity: 'error', object: route.path }]);
      expect(String(taken[0]?.fix)).not.toContain('--adopt');
    },
  );
});

describe('manually created routes whose gateways are not nodes of this cluster', () => {
  const foreign = manualRoute(23, { gateway: '10.1.10.99' });

  it('are a risk to adopt, even without pool members', () => {
    expect(plan({ routes: [foreign] }, '').risks).toMatchObject([
      { message: expect.stringContaining('10.244.23.0/24 via 10.1.10.99') },
    ]);
  });

  it('are a risk to adopt after apply has created the other routes', () => {
    const applied = plan({ routes: [foreign] }, null).stopAfter(Infinity);
    expect(plan(applied, '').risks).toHaveLength(1);
  });

  it('are a risk to adopt on one unit of an HA pair, which only gets temporary routes', () => {
    expect(plan({ routes: [foreign], peers: [PEER] }, '').risks).toHaveLength(1);
  });

  it.each([
    ['both temporary routes lead', '10.1.10.99'],
    ['one temporary route leads', '10.1.10.23'],
  ])('are protected after an interrupted rollback, if %s to them', (_, firstGateway) => {
    const temporaryRoutes = plan({ routes: [foreign] }, '')
      .stopAfter(2)
      .routes.filter(({ network }) => network.endsWith('/25'))
      .map((route, index) => ({ ...route, gateway: index === 0 ? firstGateway : foreign.gateway }));
    const state = { routes: [foreign, ...temporaryRoutes] };

    expect(temporaryRoutes).toHaveLength(2);
    expect(plan(state, '').risks).toHaveLength(1);
    expect(plan(state, null).risks.map(({ id }) => id)).toContain('foreign-routes-adopted');
    expect(JSON.stringify(plan(state, null).findings)).not.toContain('--adopt');
  });

  it('are reported without the advice to adopt them', () => {
    const { taken, risks } = plan({ routes: [foreign] }, null);
    expect(taken[0]?.fix).toContain('another cluster');
    expect(String(taken[0]?.fix)).not.toContain('--adopt');
    expect(risks).toEqual([]);
  });

  it('are no risk if another route uses a node, wherever the adoption is interrupted', () => {
    const first = plan({ routes: [manualRoute(24), foreign] }, '');
    for (let writes = 0; writes <= first.changes.length; writes++) {
      expect(plan(first.stopAfter(writes), '').risks).toEqual([]);
    }
  });
});

describe('the former name of a site', () => {
  it('is reported if no object has it, with the names that are in use', () => {
    const state = { routes: [manualRoute(23, FORMER)] };
    const warningsFor = (adopt: string) =>
      plan(state, adopt).findings.filter(({ rule }) => rule === 'adopt-no-match');

    expect(warningsFor('typo')).toMatchObject([
      { severity: 'warning', place: 'bigip-1', fix: expect.stringMatching(/in use: old\.$/) },
    ]);
    expect(warningsFor('old')).toEqual([]);
    expect(warningsFor('')).toEqual([]);
  });

  it('is quoted for the shell in the advice', () => {
    const route = manualRoute(23, { description: 'flannel-bigip a b; $(c)' });
    expect(rendered(plan({ routes: [route] }, null).taken[0]?.fix)).toMatch(
      / --adopt='a b; \$\(c\)'`\.$/,
    );
  });
});
