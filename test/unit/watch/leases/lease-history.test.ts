import { expect, it } from 'vitest';
import { LeaseHistory } from '../../../../src/watch/leases/lease-history.ts';
import { buildSnapshot, node } from '../../snapshots.ts';

const toLeases = (...leases: ReturnType<typeof node>[]) => buildSnapshot({ leases }).leases;
const moved = (subnet: number, host: number) => node(subnet, { PublicIP: `10.1.10.${host}` });

function listFormerIps({ events }: LeaseHistory) {
  const entries = [...events.formerAddresses].map(([subnet, addresses]) => [
    subnet,
    [...addresses].filter((address) => address.includes('.')),
  ]);
  return Object.fromEntries(entries);
}

it('remembers every address that a subnet had, also after its node has left', () => {
  const history = new LeaseHistory();
  history.recordEvent(toLeases(node(21), node(22)), toLeases(moved(21, 121), node(22)));
  history.recordEvent(toLeases(moved(21, 121), node(22)), toLeases(node(22)));

  expect(listFormerIps(history)).toEqual({ '10.244.21.0/24': ['10.1.10.21', '10.1.10.121'] });
});

it('counts a subnet as new only when it is leased for the first time', () => {
  const history = new LeaseHistory();
  history.recordEvent(toLeases(node(21)), []);
  history.recordEvent([], toLeases(moved(21, 121), node(22)));

  expect([...history.events.newSubnets]).toEqual(['10.244.22.0/24']);
});

it('keeps the history if a list shows the known leases', () => {
  const history = new LeaseHistory();
  history.recordEvent(toLeases(node(21), node(22)), toLeases(node(22)));
  history.recordList(toLeases(node(22)), toLeases(node(22)));

  expect(listFormerIps(history)).toEqual({ '10.244.21.0/24': ['10.1.10.21'] });
});

it('keeps only the history of unchanged leases if a list differs', () => {
  const history = new LeaseHistory();
  const known = toLeases(moved(21, 121), moved(22, 122), node(24));
  history.recordEvent(toLeases(node(21), node(22), node(23)), known);
  history.recordList(known, toLeases(moved(21, 121), moved(22, 222), node(24)));

  expect(listFormerIps(history)).toEqual({ '10.244.21.0/24': ['10.1.10.21'] });
  expect(history.events.newSubnets.size).toBe(0);
});
