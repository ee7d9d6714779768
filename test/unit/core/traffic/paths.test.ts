import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../src/core/model/bigip/objects.ts';
import { createReading } from '../../../../src/core/model/reading.ts';
import { DEFAULT_ROUTE, memberOf, modelTraffic, siteRoute, webSlice } from './cluster.ts';

const POD = '10.244.11.5';
const OTHER_POD = '10.244.12.5';
const SLICE = webSlice({ [POD]: 11, [OTHER_POD]: 12 });
const ROUTES = [siteRoute(11), siteRoute(12)];

describe('the path to a pod subnet', () => {
  const evaluate = (
    members: PoolMember[],
    routes: DeviceState['routes'],
    answers = {},
    slice = SLICE,
  ) => {
    const pings = { answers, drops: null, failure: null };
    const traffic = modelTraffic(
      { members, routes },
      { serviceSlices: createReading([slice]) },
      { pings },
    );
    const [path] = traffic.paths;
    expect(traffic.nodes.get('node-11')).toMatchObject({ state: path?.state, cause: path?.cause });
    return `${path?.state} ${path?.cause} ${path?.maintainer}`;
  };
  const bothUp = [memberOf(POD, 'up'), memberOf(OTHER_POD, 'up')];

  it.each<[string, PoolMember[], DeviceState['routes'], Record<string, boolean>, string]>([
    ['nothing tests it', [memberOf(POD)], ROUTES, {}, 'routed untested flannel-bigip'],
    ['a member is up', bothUp, ROUTES, {}, 'verified monitors flannel-bigip'],
    [
      'a disabled member is up',
      [memberOf(POD, 'up', { isDisabled: true })],
      ROUTES,
      {},
      'verified monitors flannel-bigip',
    ],
    ['a pod replies', [memberOf(POD)], ROUTES, { [POD]: true }, 'verified pings flannel-bigip'],
    [
      'its members are down',
      [memberOf(POD, 'down')],
      ROUTES,
      {},
      'down members-down flannel-bigip',
    ],
    [
      'only its pod is silent',
      [memberOf(POD), memberOf(OTHER_POD)],
      ROUTES,
      { [POD]: false, [OTHER_POD]: true },
      'down no-reply flannel-bigip',
    ],
    ['it has no route', [memberOf(POD)], [], {}, 'down no-path null'],
    ['a member is up without a route', bothUp, [], {}, 'verified monitors unknown'],
    ['that member does not reply', bothUp, [], { [POD]: false }, 'down no-path null'],
    [
      'a member is up through the default route',
      bothUp,
      [DEFAULT_ROUTE],
      {},
      'verified monitors manual',
    ],
  ])('is evaluated if %s', (_, members, routes, answers, expected) => {
    expect(evaluate(members, routes, answers)).toBe(expected);
  });

  it('is not blamed for a pod that is not ready', () => {
    const slice = { ...SLICE, ready: [], notReady: [POD] };
    expect(evaluate([memberOf(POD, 'down')], ROUTES, {}, slice)).toBe(
      'routed untested flannel-bigip',
    );
  });

  it('is not proven by a virtual machine that is up in the subnet', () => {
    const machine = memberOf('10.244.11.77', 'up', { pool: '/Common/vm' });
    expect(evaluate([machine], [DEFAULT_ROUTE])).toBe('down no-path null');
  });
});

describe("the path to a node's address", () => {
  it('is missing if no route or self IP matches the address', () => {
    const members = [memberOf('10.1.10.11', 'down'), memberOf('10.1.10.12', 'up')];
    expect(modelTraffic({ members }).addressPaths).toMatchObject([
      { node: 'node-11', cause: 'members-down', isNodeReady: true },
      { node: 'node-12', cause: 'monitors' },
    ]);
    expect(modelTraffic({ members, selfIps: [] }).addressPaths).toMatchObject([
      { cause: 'no-path', egress: null },
      { cause: 'monitors' },
    ]);
  });
});
