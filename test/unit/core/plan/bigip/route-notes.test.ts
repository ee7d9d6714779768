import { describe, expect, it } from 'vitest';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import { filterDeviceChanges } from '../../../../../src/core/model/change.ts';
import { renderTmshShellCommands } from '../../../../../src/core/plan/bigip/tmsh.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { planRemoval } from '../../../../../src/core/plan/remove.ts';
import { listOwnedRoutes } from '../../../../../src/core/traffic/site-objects.ts';
import { memberOf, modelTraffic, observeCluster, SITE, siteRoute } from '../../traffic/cluster.ts';
import { type Route, RouteLab, routeOfSite } from './route-lab.ts';

const NOTED = 'flannel-bigip site-a CHG0042';
const addNote = (route: Route) => ({ ...route, description: `${route.description} CHG0042` });
const ROUTES = [siteRoute(11), siteRoute(12)];

it.each([
  ['s', 's CHG0042', 's', true],
  ['s', 's, see CHG0042', 's', true],
  ['s_eu', 's eu CHG0042', 's eu', true],
  ['s_eu', 's eu CHG0042', 's', false],
  ['s_eu', 's eu', 's', false],
  ['s_eu', 's eu CHG0042', 's_eu', false],
  ['s', 's-2', 's', false],
  ['manual', 's CHG0042', 's', false],
])(
  'a route named after %j and tagged %j belongs to the site %j: %s',
  (inName, tag, name, isOwned) => {
    const routes = [{ ...routeOfSite(inName, 11), description: `flannel-bigip ${tag}` }];
    expect(listOwnedRoutes({ routes }, { name })).toEqual(isOwned ? routes : []);
  },
);

describe('a route with a note in its description', () => {
  it('is in sync', () => {
    const observed = observeCluster({ routes: ROUTES.map(addNote) });
    expect(planBigips(['bigip-1'], SITE, observed)).toMatchObject({ changes: [], findings: [] });
  });

  it('gets only a new gateway from watch and from the tmsh commands', () => {
    const routes = [addNote(siteRoute(11, 99)), siteRoute(12)];
    const observed = observeCluster({ routes, members: [memberOf('10.244.11.5')] });
    const plan = planBigips(['bigip-1'], SITE, observed);
    const { changes } = decideWrites(plan, observed, { level: 'unattended' });
    expect(renderTmshShellCommands(filterDeviceChanges(changes, 'bigip-1'))[0]).toMatch(
      /modify net route flannel-site-a-10.244.11.0-24 gw 10.1.10.11$/,
    );
  });

  it('keeps the note when it moves to another folder, and back', () => {
    const lab = new RouteLab('manual sync', ROUTES.map(addNote));
    lab.apply(null);
    expect(lab.routesInto(11)[0]).toEqual([addNote(routeOfSite('site-a', 11, '/LOCAL_ONLY'))]);
    lab.rollBack();
    expect(lab.routesInto(11)[0]).toEqual([addNote(siteRoute(11))]);
  });

  it('keeps the note when the site is renamed', () => {
    const lab = new RouteLab('single', [addNote(routeOfSite('old', 11))]);
    lab.apply('old');
    expect(lab.routesInto(11)).toEqual([[addNote(siteRoute(11))]]);
  });

  it('is rolled back with a note that is newer than the backup', () => {
    const lab = new RouteLab('single', ROUTES);
    lab.moveNode(11, '10.1.10.99');
    lab.apply(null);
    for (const [name, device] of lab.devices)
      lab.devices.set(name, { ...device, routes: device.routes.map(addNote) });
    lab.rollBack();
    expect(lab.routesInto(11)).toMatchObject([[{ gateway: '10.1.10.11', description: NOTED }]]);
  });

  it('is deleted by remove', () => {
    const observed = observeCluster({ routes: [addNote(siteRoute(11))] });
    const { changes } = planRemoval(['bigip-1'], observed, SITE, () => true, false);
    expect(changes[0]).toMatchObject({ action: 'delete', object: siteRoute(11).path });
  });

  it('shows doctor whose pool is behind it', () => {
    const device = { routes: [addNote(siteRoute(13))], members: [memberOf('10.244.13.5')] };
    expect(modelTraffic(device).pools).toMatchObject([
      { owner: 'ours', members: [{ kind: 'pod' }] },
    ]);
  });
});
