import { expect, it } from 'vitest';
import { createListChangeFormatter } from '../../../../../src/commands/list/output/lease-events.ts';
import { diffLeaseListings } from '../../../../../src/commands/list/pure/list-changes.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import { buildSnapshot, listEtcdLeases, node } from '../../../snapshots.ts';

it('changes are rows of one table, with fewer columns on a narrow terminal', () => {
  const listing = (n: number) => listEtcdLeases(buildSnapshot({ leases: [node(n)] }));
  const rows = createListChangeFormatter({ ...PLAIN, width: 80 });

  expect(rows(diffLeaseListings(null, listing(20))).split('\n')).toEqual([
    'EVENT    SUBNET              PUBLIC IP        KIND         NAME  PROBLEMS',
    'config   10.244.0.0/16       -                -            -     -',
    'added    10.244.20.0/24      10.1.10.20       node         -     -',
  ]);
  expect(rows(diffLeaseListings(listing(20), listing(21))).split('\n')).toEqual([
    'removed  10.244.20.0/24      10.1.10.20       node         -     -',
    'added    10.244.21.0/24      10.1.10.21       node         -     -',
  ]);
});
