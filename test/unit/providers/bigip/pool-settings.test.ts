import { expect, it } from 'vitest';
import type { DeviceReader } from '../../../../src/providers/bigip/client.ts';
import { readMembersOfPools, readPools } from '../../../../src/providers/bigip/read-pools.ts';
import type { RestObject } from '../../../../src/providers/bigip/reply.ts';
import {
  ICMP_MONITORS_URL,
  POOLS_URL,
  UDP_MONITORS_URL,
} from '../../../../src/providers/bigip/urls.ts';

const POOL = '/Common/web';
const MEMBER = {
  name: '10.244.1.5:53',
  address: '10.244.1.5',
  monitor: 'default',
  priorityGroup: 5,
};
const MONITORS = [
  { fullPath: '/Common/udp' },
  { fullPath: '/Common/syslog' },
  { fullPath: '/Common/echo_udp', recv: 'pong' },
];
const ICMP_MONITORS = [{ fullPath: '/Common/gateway_icmp' }, { fullPath: '/Common/pinger' }];

function createReader(
  settings: RestObject,
  items: RestObject[],
  monitors: RestObject[] | null = null,
): DeviceReader {
  const reader: Partial<DeviceReader> = {
    list: async (url) =>
      url === POOLS_URL ? [{ fullPath: POOL, ...settings, membersReference: { items } }] : items,
    listIfAvailable: async (url) => {
      if (url === ICMP_MONITORS_URL) return ICMP_MONITORS;
      return url === UDP_MONITORS_URL ? monitors : [];
    },
    defaultRouteDomain: async () => 0,
  };
  return reader as DeviceReader;
}

it.each([
  ['/Common/udp ', true, null],
  ['min 1 of { /Common/udp /Common/syslog }', true, MONITORS],
  ['/Common/udp and /Common/gateway_icmp', undefined, null],
  ['/Common/echo_udp', undefined, MONITORS],
  ['/k8s/dns_shop_udp_53', true, null],
  ['/k8s/udp_echo_shop_tcp_80', undefined, null],
])('the monitor rule %s sets hasUdpMonitor to %s', async (monitor, expected, monitors) => {
  const overridingMember = { ...MEMBER, monitor: '/Common/tcp' };
  const { members } = await readPools(
    createReader({ monitor }, [MEMBER, overridingMember], monitors),
  );
  expect(members.map(({ hasUdpMonitor }) => hasUdpMonitor)).toEqual([expected, undefined]);
});

it.each([
  ['/Common/gateway_icmp', true],
  ['/Common/pinger', true],
  ['/Common/gateway_icmp and /Common/tcp', undefined],
  ['min 1 of { /Common/gateway_icmp /Common/tcp }', true],
  ['min 2 of { /Common/gateway_icmp /Common/tcp /Common/http }', undefined],
  ['/k8s/icmp_exporter_shop', undefined],
])('the monitor rule %s sets hasIcmpMonitor to %s', async (monitor, expected) => {
  const { members } = await readPools(createReader({ monitor }, [MEMBER]));
  expect(members[0]?.hasIcmpMonitor).toBe(expected);
});

it.each([
  [0, undefined],
  [1, 5],
])('minActiveMembers %i gives the priority group %s', async (minActiveMembers, expected) => {
  const { members } = await readPools(createReader({ minActiveMembers }, [MEMBER]));
  expect(members[0]?.priorityGroup).toBe(expected);
});

it('lists an FQDN template apart from the members that it generates', async () => {
  const fqdn = { tmName: 'web.example.com' };
  const reader = createReader({}, [
    { name: 'web:53', address: 'any6', fqdn },
    { ...MEMBER, fqdn },
  ]);
  const members = [{ address: MEMBER.address }];
  expect(await readPools(reader)).toMatchObject({
    members,
    fqdnTemplates: [{ pool: POOL, name: fqdn.tmName }],
  });
  expect(await readMembersOfPools(reader, [POOL])).toMatchObject(members);
});
