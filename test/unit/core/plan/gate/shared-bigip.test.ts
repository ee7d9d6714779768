import { describe, expect, it } from 'vitest';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { ServiceSlice } from '../../../../../src/core/model/pod.ts';
import { createFailedReading, createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import type { Approval, SubnetFact } from '../../../../../src/core/plan/gate/approval.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import {
  DEFAULT_ROUTE,
  memberOf,
  nodeOf,
  observeCluster,
  SITE,
  siteRoute,
  virtualServer,
  webSlice,
} from '../../traffic/cluster.ts';

/** Lists the risks for which the gate withholds changes. */
function listRisks(
  device: Partial<DeviceState>,
  cluster: Partial<ObservedState> = {},
  approval: Approval = { level: 'yes' },
) {
  const observed = observeCluster(device, cluster);
  const { plan, withheld } = decideWrites(
    planBigips(['bigip-1'], SITE, observed),
    observed,
    approval,
  );
  expect(plan.changes).not.toEqual([]);
  return withheld.map(({ risk, objects }) =>
    [risk.id, risk.suspicion?.reason ?? objects].flat().join(' '),
  );
}

const knowing = (kind: SubnetFact['kind']): Approval => ({
  level: 'unattended',
  facts: [{ kind, place: 'bigip-1', subnet: '10.244.11.0/24' }],
});

describe('a route that would take the traffic of an unmonitored virtual machine', () => {
  const device = {
    routes: [DEFAULT_ROUTE],
    members: [memberOf('10.244.11.77')],
    automap: [virtualServer('/apps/web')],
  };
  const RISK = 'foreign-members-diverted 10.244.11.0/24';

  it('needs a confirmation, even for a node that has just joined', () => {
    expect(listRisks(device)).toEqual([RISK]);
    expect(listRisks(device, {}, knowing('new-or-routed-earlier'))).toEqual([RISK]);
  });

  it('is also withheld under a route that is not the default route', () => {
    const routes = [{ ...DEFAULT_ROUTE, network: '10.0.0.0/8' }];
    expect(listRisks({ ...device, routes }, {}, knowing('new-or-routed-earlier'))).toEqual([RISK]);
  });

  it('is still withheld if only the AS3 labels of a Service make the pool ours', () => {
    const members = [...device.members, memberOf('10.1.10.12', 'up', { pool: '/apps/nodes' })];
    const services = [{ name: 'shop/web', ports: [], labelledPool: '/apps/web' }];
    expect(listRisks({ ...device, members }, { services: createReading(services) })).toEqual([
      RISK,
    ]);
  });

  it('is still withheld if only a custom EndpointSlice lists the member', () => {
    const slice = { ...webSlice({ '10.244.11.77': 11 }), isCustom: true } as const;
    expect(listRisks(device, { serviceSlices: createReading([slice]) })).toEqual([RISK]);
  });

  it('is restored at once if it was deleted', () => {
    expect(listRisks(device, {}, knowing('routed-earlier'))).toEqual([]);
  });

  it('is written if the pool is retired, or holds pods of this cluster', () => {
    expect(listRisks({ ...device, automap: [virtualServer('/apps/other')] })).toEqual([]);
    expect(
      listRisks(device, { serviceSlices: createReading([webSlice({ '10.244.11.77': 11 })]) }),
    ).toEqual([]);
  });

  it('waits for EndpointSlices that may become readable, but not for a missing permission', () => {
    expect(
      listRisks(device, { serviceSlices: { state: 'failed', why: 'timeout', isTemporary: true } }),
    ).toEqual(['foreign-members-diverted not-read']);
    expect(listRisks(device, { serviceSlices: createFailedReading('forbidden') })).toEqual([]);
  });
});

describe('a route to members that are up without a known path', () => {
  const members = [memberOf('10.244.11.5', 'up')];

  it('needs a confirmation', () => {
    expect(listRisks({ members })).toEqual(['unknown-path-in-use 10.244.11.0/24']);
    expect(listRisks({ members, routes: [siteRoute(12)] })).toEqual([
      'unknown-path-in-use 10.244.11.0/24',
    ]);
  });

  const besideRoute = {
    members: [...members, memberOf('10.244.12.5', 'up')],
    routes: [siteRoute(12)],
  };

  it.each(['yes', 'unattended'] as const)('is withheld from %s beside a route in use', (level) => {
    expect(listRisks(besideRoute, {}, { level })).toEqual(['unknown-path-in-use 10.244.11.0/24']);
  });

  it('is written if the subnet had the route', () => {
    expect(listRisks({ members }, {}, knowing('routed-earlier'))).toEqual([]);
    expect(listRisks(besideRoute, {}, knowing('routed-earlier'))).toEqual([]);
  });

  it('does not hold up the route of a new node, whose members are down', () => {
    const device = {
      ...besideRoute,
      members: besideRoute.members.with(0, memberOf('10.244.11.5', 'down')),
    };
    expect(listRisks(device)).toEqual([]);
  });

  it('still needs a confirmation then, if the route domain names a routing protocol', () => {
    const device = { members, routingProtocols: { 0: ['BGP'] } };
    expect(listRisks(device, {}, knowing('new-or-routed-earlier'))).toEqual([
      'dynamic-route-overridden 10.244.11.0/24',
    ]);
  });
});

describe('unmonitored pools after all nodes were replaced', () => {
  const device = {
    routes: [siteRoute(11), siteRoute(12)],
    members: [memberOf('10.244.11.5'), memberOf('10.244.12.5')],
  };
  const nodes = read([nodeOf(11, 21), nodeOf(12, 22)]);
  const decideWith = (slice: ServiceSlice) =>
    listRisks(device, { nodes, serviceSlices: createReading([slice]) });
  const MOVED = webSlice({ '10.244.11.5': 21, '10.244.12.5': 22 });

  it('are healed once the members are pods on the new nodes', () => {
    expect(decideWith(MOVED)).toEqual([]);
  });

  it.each([
    ['a member is no pod of the cluster', webSlice({ '10.244.11.5': 21 })],
    ['a pod still runs on its old node', webSlice({ '10.244.11.5': 21, '10.244.12.5': 12 })],
    ['the pods listen on another port', { ...MOVED, targetPorts: [9090] }],
  ])('stay protected while %s', (_, slice) => {
    expect(decideWith(slice)).toContain('most-routes-redirected members-in-use');
  });
});
