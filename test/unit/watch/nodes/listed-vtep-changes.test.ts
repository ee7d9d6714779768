import { expect, it } from 'vitest';
import { LeaseHistory } from '../../../../src/watch/leases/lease-history.ts';
import { ListedVtepChanges } from '../../../../src/watch/nodes/listed-vtep-changes.ts';
import { buildSnapshot, node } from '../../snapshots.ts';

const buildVtep = (n: number) => ({ mac: `0a:00:00:00:00:0${n}`, publicIP: '10.1.10.21' });
const buildLeases = (n: number) =>
  buildSnapshot({ leases: [node(21, { BackendData: { VtepMAC: buildVtep(n).mac } })] }).leases;
const buildChange = (annotated: number, leased: number) => ({
  nodeName: 'node-21',
  subnets: buildLeases(leased).flatMap(({ subnets }) => subnets),
  annotated: buildVtep(annotated),
  leased: buildVtep(leased),
});
const CHANGE = buildChange(1, 2);

it('selects a difference from a list for as long as it lasts, and calls it new only once', () => {
  const changes = new ListedVtepChanges();
  expect(changes.select([CHANGE], 1, undefined)).toEqual({ listed: [CHANGE], hasNewChange: true });
  expect(changes.select([CHANGE], 1, undefined)).toEqual({ listed: [CHANGE], hasNewChange: false });
  expect(changes.select([CHANGE], 2, undefined)).toEqual({ listed: [CHANGE], hasNewChange: false });
});

it('omits a difference that appears between two lists', () => {
  const changes = new ListedVtepChanges();
  changes.select([], 1, undefined);
  expect(changes.select([CHANGE], 1, undefined).listed).toEqual([]);
});

it.each([
  ['lease', buildChange(1, 3)],
  ['annotation', buildChange(3, 2)],
])('drops a difference once an event alters the %s', (_, altered) => {
  const changes = new ListedVtepChanges();
  changes.select([CHANGE], 1, undefined);
  expect(changes.select([altered], 1, undefined).listed).toEqual([]);
});

it('trusts a lease from an event until a list changes that lease', () => {
  const changes = new ListedVtepChanges();
  const history = new LeaseHistory();
  history.recordEvent(buildLeases(1), buildLeases(2));
  expect(changes.select([CHANGE], 1, history.events).listed).toEqual([]);

  history.recordList(buildLeases(2), buildLeases(1));
  expect(changes.select([buildChange(2, 1)], 2, history.events).listed).toHaveLength(1);
});
