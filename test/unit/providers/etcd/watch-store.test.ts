import { expect, it } from 'vitest';
import type { Snapshot } from '../../../../src/core/flannel/snapshot.ts';
import type { KeyStore } from '../../../../src/core/model/key-store.ts';
import { StoreError } from '../../../../src/providers/etcd/errors.ts';
import { watchStore } from '../../../../src/providers/etcd/watch.ts';
import { FastForwardClock } from '../../../support/fast-forward-clock.ts';
import { buildSnapshot, node } from '../../snapshots.ts';

const INITIAL = { ...buildSnapshot({ leases: [] }).snapshot, clusterId: '1', revision: '90' };
const CHANGED = { ...INITIAL, leases: buildSnapshot({ leases: [node(21)] }).snapshot.leases };
const OUTAGE = new StoreError('unreachable', 'etcd refused the connection.');

async function readFirstChange(replies: (Snapshot | StoreError)[], initial: Snapshot = INITIAL) {
  const read = async () => {
    const reply = replies.shift();
    if (reply instanceof StoreError) throw reply;
    return reply;
  };
  const store = { clock: new FastForwardClock(), read } as unknown as KeyStore;
  for await (const event of watchStore(store, initial, new AbortController().signal)) {
    if (event.kind === 'changed') return event;
  }
  return null;
}

it.each([
  ['at a later revision', true, [{ ...CHANGED, revision: '100' }]],
  ['after the connection has returned', true, [OUTAGE, INITIAL, { ...CHANGED, revision: '100' }]],
  ['during an outage', false, [OUTAGE, { ...CHANGED, revision: '100' }]],
  ['at an earlier revision', false, [{ ...CHANGED, revision: '80' }]],
  ['in another cluster', false, [{ ...CHANGED, revision: '100', clusterId: '2' }]],
])('says whether a change %s continues the known state: %s', async (_, isContinuation, replies) => {
  expect(await readFirstChange(replies)).toMatchObject({ isContinuation });
});

it.each([
  ['v3', 'between two reads', [], { snapshot: { revision: '95' }, isRewound: true }],
  ['v3', 'during an outage', [OUTAGE], { snapshot: { revision: '95' }, isRewound: true }],
  ['v2', 'between two reads', [], { snapshot: { revision: '96' }, isRewound: false }],
] as const)(
  'compares the revision of a %s store that falls %s with the latest one, although no key has changed',
  async (api, _, outage, firstChange) => {
    const initial = { ...INITIAL, api };
    const replies = [
      { ...initial, revision: '100' },
      ...outage,
      { ...initial, revision: '95' },
      { ...CHANGED, api, revision: '96' },
    ];
    expect(await readFirstChange(replies, initial)).toMatchObject(firstChange);
  },
);

it.each([
  ['the revision that was already known', true, '50'],
  ['a revision after the previous read', true, '91'],
  ['an older revision, as after a restore', false, '40'],
  ['an unknown revision from before the previous read', false, '90'],
])(
  'says whether a lease with %s continues the known state: %s',
  async (_, isContinuation, revision) => {
    const buildLeases = (octet: number, leaseRevision: string) =>
      buildSnapshot({ leases: [node(octet)] }).snapshot.leases.map((lease) => ({
        ...lease,
        revision: leaseRevision,
      }));
    const initial = { ...INITIAL, leases: buildLeases(21, '50') };
    const leases = [...buildLeases(21, revision), ...buildLeases(22, '95')];
    const change = await readFirstChange([{ ...initial, revision: '100', leases }], initial);
    expect(change).toMatchObject({ isContinuation });
  },
);
