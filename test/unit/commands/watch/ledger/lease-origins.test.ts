import { expect, it } from 'vitest';
import { LeaseOrigins } from '../../../../../src/commands/watch/ledger/origins.ts';
import { decodeSnapshot } from '../../../../../src/core/flannel/snapshot.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { buildSite, buildSnapshot, node } from '../../../snapshots.ts';

const toLeases = (...leases: ReturnType<typeof node>[]) => buildSnapshot({ leases }).leases;
const moved = (subnet: number, host: number) => node(subnet, { PublicIP: `10.1.10.${host}` });

function listFormerIps({ events }: LeaseOrigins) {
  const entries = [...events.formerAddresses].map(([subnet, addresses]) => [
    subnet,
    [...addresses].filter((address) => address.includes('.')),
  ]);
  return Object.fromEntries(entries);
}

it('remembers every address that a subnet had, also after its node has left', () => {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  origins.recordLeases('event', toLeases(node(21), node(22)), toLeases(moved(21, 121), node(22)));
  origins.recordLeases('event', toLeases(moved(21, 121), node(22)), toLeases(node(22)));

  expect(listFormerIps(origins)).toEqual({ '10.244.21.0/24': ['10.1.10.21', '10.1.10.121'] });
});

it('counts a subnet as new only when it is leased for the first time', () => {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  origins.recordLeases('event', toLeases(node(21)), []);
  origins.recordLeases('event', [], toLeases(moved(21, 121), node(22)));

  expect([...origins.events.newSubnets]).toEqual(['10.244.22.0/24']);
});

it('does not count a subnet as new if an unchanged lease already has it', () => {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  const known = toLeases(node(21));
  origins.recordLeases('event', known, [...known, ...toLeases(moved(21, 121))]);

  expect(origins.events.newSubnets.size).toBe(0);
});

it('gets an unchanged lease as the same object, also after an earlier key was deleted', () => {
  const known = buildSnapshot({ leases: [node(21), node(22)] });
  const leases = structuredClone(known.snapshot.leases.slice(1));

  expect(decodeSnapshot({ ...known.snapshot, leases }, known).leases[0]).toBe(known.leases[1]);
});

it('keeps the history if a list shows the known leases', () => {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  origins.recordLeases('event', toLeases(node(21), node(22)), toLeases(node(22)));
  origins.recordLeases('list', toLeases(node(22)), toLeases(node(22)));

  expect(listFormerIps(origins)).toEqual({ '10.244.21.0/24': ['10.1.10.21'] });
});

it('keeps only the history of unchanged leases if a list differs', () => {
  const origins = new LeaseOrigins(buildSite(), new FakeClock());
  const known = toLeases(moved(21, 121), moved(22, 122), node(24));
  origins.recordLeases('event', toLeases(node(21), node(22), node(23)), known);
  origins.recordLeases('list', known, toLeases(moved(21, 121), moved(22, 222), node(24)));

  expect(listFormerIps(origins)).toEqual({ '10.244.21.0/24': ['10.1.10.21'] });
  expect(origins.events.newSubnets.size).toBe(0);
});
