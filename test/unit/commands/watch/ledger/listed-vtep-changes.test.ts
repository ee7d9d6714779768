import { expect, it } from 'vitest';
import { LeaseOrigins } from '../../../../../src/commands/watch/ledger/origins.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { buildSite, buildSnapshot, node } from '../../../snapshots.ts';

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

const listNodes = (origins: LeaseOrigins) =>
  origins.recordNodes({ kind: 'all', nodes: [] }, new Map());

function createOriginsAfterList(): LeaseOrigins {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  listNodes(origins);
  return origins;
}

it('selects a difference from a list for as long as it lasts, and calls it new only once', () => {
  const origins = createOriginsAfterList();
  expect(origins.recordVtepChanges([CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: true });
  expect(origins.recordVtepChanges([CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: false });
  listNodes(origins);
  expect(origins.recordVtepChanges([CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: false });
});

it('omits a difference that appears between two lists', () => {
  const origins = createOriginsAfterList();
  origins.recordVtepChanges([]);
  expect(origins.recordVtepChanges([CHANGE]).listed).toEqual([]);
});

it.each([
  ['lease', buildChange(1, 3)],
  ['annotation', buildChange(3, 2)],
])('drops a difference once an event alters the %s', (_, altered) => {
  const origins = createOriginsAfterList();
  origins.recordVtepChanges([CHANGE]);
  expect(origins.recordVtepChanges([altered]).listed).toEqual([]);
});

it('trusts a lease from an event until a list changes that lease', () => {
  const origins = createOriginsAfterList();
  origins.recordLeases('event', buildLeases(1), buildLeases(2));
  expect(origins.recordVtepChanges([CHANGE]).listed).toEqual([]);

  origins.recordLeases('list', buildLeases(2), buildLeases(1));
  expect(origins.recordVtepChanges([buildChange(2, 1)]).listed).toHaveLength(1);
});
