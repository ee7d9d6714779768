import { expect, it } from 'vitest';
import { Ledger } from '../../../../../src/commands/watch/ledger/ledger.ts';
import {
  recordLeases,
  recordNodes,
  recordVtepChanges,
} from '../../../../../src/commands/watch/ledger/origins.ts';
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

const listNodes = (ledger: Ledger) => recordNodes(ledger, { kind: 'all', nodes: [] }, new Map());

function createLedgerAfterList(): Ledger {
  const ledger = new Ledger(buildSite(), new FakeClock());
  listNodes(ledger);
  return ledger;
}

it('selects a difference from a list for as long as it lasts, and calls it new only once', () => {
  const ledger = createLedgerAfterList();
  expect(recordVtepChanges(ledger, [CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: true });
  expect(recordVtepChanges(ledger, [CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: false });
  listNodes(ledger);
  expect(recordVtepChanges(ledger, [CHANGE])).toEqual({ listed: [CHANGE], hasNewChange: false });
});

it('omits a difference that appears between two lists', () => {
  const ledger = createLedgerAfterList();
  recordVtepChanges(ledger, []);
  expect(recordVtepChanges(ledger, [CHANGE]).listed).toEqual([]);
});

it.each([
  ['lease', buildChange(1, 3)],
  ['annotation', buildChange(3, 2)],
])('drops a difference once an event alters the %s', (_, altered) => {
  const ledger = createLedgerAfterList();
  recordVtepChanges(ledger, [CHANGE]);
  expect(recordVtepChanges(ledger, [altered]).listed).toEqual([]);
});

it('trusts a lease from an event until a list changes that lease', () => {
  const ledger = createLedgerAfterList();
  recordLeases(ledger, 'event', buildLeases(1), buildLeases(2));
  expect(recordVtepChanges(ledger, [CHANGE]).listed).toEqual([]);

  recordLeases(ledger, 'list', buildLeases(2), buildLeases(1));
  expect(recordVtepChanges(ledger, [buildChange(2, 1)]).listed).toHaveLength(1);
});
