import { expect, it } from 'vitest';
import {
  EXTERNAL_EVENTS,
  planWorld,
  runEvents,
  testConvergence,
  testFixes,
  verifyFixes,
} from './walks.ts';
import { MODES } from './world.ts';

for (const store of ['etcd', 'kubernetes'] as const) {
  testConvergence(store, 20);
  testFixes(store, { caseCount: 20 });
}

const MODE_CHANGES = (['etcd', 'kubernetes'] as const).flatMap((store) =>
  Object.keys(MODES).flatMap((from) => Object.keys(MODES).map((to) => ({ store, from, to }))),
);

// Most manual steps are advised between a change of mode and the next apply. Random walks rarely get there, because it
// takes four events in the right order, so these states are enumerated.
it.each(MODE_CHANGES)(
  'advised manual steps cut off no node after a change from $from to $to (leases in $store)',
  ({ store, from, to }) => {
    const walk = [`the mode is ${from}`, 'apply', 'CIS writes', 'apply', `the mode is ${to}`];
    const switched = runEvents(store, walk);
    const variants = Object.values(EXTERNAL_EVENTS).map((event) => event(switched));

    const followedKinds = new Set([switched, ...variants].flatMap(verifyFixes));

    // Only some starting modes lead to manual steps. This assertion fails if those steps are no longer advised or recognised.
    const usedCis = from === 'cis' || from === 'cis and routes';
    const usedOwnSubnetInEtcd = from === 'no cis' && store === 'etcd';
    expect(followedKinds.has('tmsh')).toBe(usedCis);
    expect(followedKinds.has('apply, then tmsh')).toBe(usedCis || usedOwnSubnetInEtcd);
  },
);

it.each([
  ['every pool member has an ARP entry', []],
  ['each node has a newer pool member without an ARP entry', ['10.244.11.8', '10.244.12.8']],
])('advises apply before deleting the ARP entries of a removed CIS when %s', (_, newPods) => {
  const walk = ['the mode is cis', 'apply', 'CIS writes', 'the mode is no cis'];
  const world = runEvents('etcd', walk);
  const added = newPods.map((address) => ({ pool: '/Common/new', address, monitored: null }));
  const device = { ...world.device, members: [...world.device.members, ...added] };

  const { findings } = planWorld({ ...world, device }, {});

  const advice = findings.find(({ rule }) => rule === 'fdb-not-ours')?.fix;
  expect(advice?.toString()).toMatch(
    /^Run `flannel-bigip apply` first, .*\n {2}tmsh delete net arp /s,
  );
});
