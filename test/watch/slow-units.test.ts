import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  deleteRoute,
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

type Pair = Record<'active' | 'standby', BigIpSimulator>;

/** Starts `watch` on a routed HA pair that `prepare` has changed, and waits until it withholds a change. */
async function startWithholding(risk: string, prepare: (pair: Pair) => void) {
  const [active, standby] = await Promise.all([
    startDevice({ hostname: 'a', peer: 'b' }),
    startDevice({ hostname: 'b', peer: 'a', failoverState: 'standby', underlay: '10.1.10.246/24' }),
  ]);
  const { site, server } = await createRoutedSite([active, standby]);
  prepare({ active, standby });
  const watch = await startWatch(site, '--timeout', '2s');
  await watch.untilLogged(`"risk":"${risk}"`);

  const addNode = async (subnet: number) => {
    server.store.create(leaseNode(100 + subnet, subnet));
    await watch.until('the routes', () => [active, standby].every((u) => findGateway(u, subnet)));
  };
  /** Lets one write time out, so that the group stops waiting for the unit. */
  const separate = async (unit: BigIpSimulator) => {
    unit.fail({ method: 'POST', path: '/net/route', answer: 'hang' });
    await addNode(81);
    expect(watch.listRecords('Not waiting for')).not.toEqual([]);
  };
  return { active, standby, server, watch, addNode, separate };
}

function reachMemberWithoutRoute({ standby }: Pair): void {
  deleteRoute(standby, 61);
  setMemberState(standby, 61, 'up');
}

it('keeps withholding a route on a slow unit whose pools have become unreadable', async () => {
  const { standby, addNode, separate } = await startWithholding(
    'unknown-path-in-use',
    reachMemberWithoutRoute,
  );
  standby.before(({ path }) => {
    if (path.includes('/ltm/pool')) standby.fail({ path, answer: 'role' });
  });

  await separate(standby);
  await addNode(82);
  expect(findGateway(standby, 61)).toBeUndefined();
});

it('keeps withholding a redirection on the peer of a slow unit, until the members of that unit are down', async () => {
  const { active, standby, watch, addNode, separate } = await startWithholding(
    'members-redirected',
    (pair) => {
      for (const unit of Object.values(pair)) {
        const route = unit.list('net/route').find(({ network }) => network === '10.244.61.0/24');
        unit.put('net/route', { ...route, gw: '10.1.10.99' });
      }
      setMemberState(pair.active, 61, 'up');
      setMemberState(pair.standby, 61, 'down');
    },
  );

  await separate(active);
  await addNode(82);
  expect(findGateway(standby, 61)).toBe('10.1.10.99');

  setMemberState(active, 61, 'down');
  await watch.until('the redirections', () =>
    [active, standby].every((unit) => findGateway(unit, 61) === '10.1.10.152'),
  );
});

it('writes the standby unit first again after a timeout, although one of its changes stays withheld', async () => {
  const { active, standby, server, watch, addNode, separate } = await startWithholding(
    'unknown-path-in-use',
    reachMemberWithoutRoute,
  );
  await separate(standby);
  watch.clock.advance(300_000);
  await addNode(82);

  standby.fail({ method: 'POST', path: '/net/route', answer: 'role', times: 100 });
  server.store.create(leaseNode(183, 83));
  await waitUntil(
    'the decision on the active unit',
    () => findGateway(active, 83) ?? watch.listRecords('to the standby unit bigip-2 first')[0],
  );
  expect(findGateway(active, 83)).toBeUndefined();
});
