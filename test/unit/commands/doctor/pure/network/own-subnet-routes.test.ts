import { expect, it } from 'vitest';
import { findHiddenBridge } from '../../../../../../src/commands/doctor/pure/checks/host/own-subnet-routes.ts';
import type { HostNode } from '../../../../../../src/core/plan/host/host-node.ts';
import { diagnoseSite, host, read } from '../observations.ts';

it("does not call a route old if another lease has the node's subnet too", () => {
  const route = { dst: '10.244.11.0/24', metric: 0, type: 'unicast' };
  const routes = [
    { ...route, gateway: '10.244.11.0', dev: 'flannel.1' },
    { ...route, gateway: null, dev: 'docker0' },
  ];
  const node = diagnoseSite({ host: read(host({ routes })) }).localNode as HostNode;
  const ownLeases = node.lease ? [node.lease] : [];
  const otherLeases = ownLeases.map((lease) => ({ ...lease, name: 'node-13' }));

  expect(findHiddenBridge(node, ownLeases)?.oldRoutes).toEqual([routes[0]]);
  expect(findHiddenBridge(node, [...ownLeases, ...otherLeases])).toBeNull();
});
