import { describe, expect, it } from 'vitest';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import {
  ALL_ADDRESSES,
  device,
  diagnoseSite,
  healthySlices,
  idsOf,
  NOT_READ,
  type Parts,
  read,
} from '../observations.ts';

const DOWN_MEMBERS = device().members.map((member) => ({ ...member, monitored: 'down' as const }));

function diagnoseWithoutEntries(parts: Parts = {}) {
  return diagnoseSite({
    host: NOT_READ,
    bigip: read(device({ arp: [], members: DOWN_MEMBERS })),
    serviceSlices: healthySlices(),
    silent: ALL_ADDRESSES,
    ...parts,
  });
}

it('does not call the stale ARP entry of a member that is down lost', () => {
  const arp = device().arp.map((entry) => ({ ...entry, macAddress: '0a:00:00:00:00:99' }));
  const { checks } = diagnoseWithoutEntries({
    bigip: read(device({ arp, members: DOWN_MEMBERS })),
  });
  expect(checks.find(({ id }) => id === 'bigip-arp')?.message).toContain('0a:00:00:00:00:99');
});

describe('members that are down and have no ARP entry', () => {
  it('fails only bigip-arp, and names each ready pod', () => {
    const { checks, verdict } = diagnoseWithoutEntries();
    expect(idsOf(checks, 'fail')).toEqual(['bigip-arp']);
    expect(checks.find(({ id }) => id === 'bigip-arp')?.message).toMatch(
      /ready pods 10\.244\.11\.2.*10\.244\.12\.2/,
    );
    expect(verdict.traffic).toBe('lost');
  });

  it('finds one such pod beside a pod that is up on the same node', () => {
    const address = '10.244.11.3';
    const members = [
      ...device().members,
      { pool: '/k8s/web', address, monitored: 'down' as const },
    ];
    const ready = members.map((member) => member.address);
    const { checks, verdict } = diagnoseWithoutEntries({
      bigip: read(device({ members })),
      serviceSlices: createReading([{ service: 'shop/web', ports: ['http'], ready, notReady: [] }]),
      silent: [],
    });
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'bigip-arp', message: expect.stringContaining(`ready pod ${address}`) },
    ]);
    expect(verdict.message).toContain('has lost 1 of 3 members');
  });

  it('needs no entry for a pod that is not ready', () => {
    const notReady = DOWN_MEMBERS.map(({ address }) => address);
    const { checks } = diagnoseWithoutEntries({
      serviceSlices: createReading([{ service: 'shop/web', ports: ['http'], ready: [], notReady }]),
    });
    expect(idsOf(checks, 'fail')).not.toContain('bigip-arp');
  });

  it('does not blame the entries while the pods reply to pings', () => {
    const { checks } = diagnoseWithoutEntries({ silent: [] });
    expect(idsOf(checks, 'fail')).toEqual(['bigip-pools']);
  });
});
