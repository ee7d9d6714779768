import { expect, it } from 'vitest';
import { MonitorIndex } from '../../../../src/core/traffic/monitor-strength.ts';
import type { DeviceReader } from '../../../../src/providers/bigip/client.ts';
import { readMembersOfPools, readPools } from '../../../../src/providers/bigip/ltm/read-pools.ts';
import type { RestObject } from '../../../../src/providers/bigip/reply.ts';
import { POOLS_URL } from '../../../../src/providers/bigip/urls.ts';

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
      if (url.includes('/monitor/gateway-icmp?')) return ICMP_MONITORS;
      return url.includes('/monitor/udp?') ? monitors : [];
    },
    defaultRouteDomain: async () => 0,
  };
  return reader as DeviceReader;
}

async function readMonitorKinds(reader: DeviceReader): Promise<string[]> {
  const listing = await readPools(reader);
  return listing.members.map((member) => new MonitorIndex(listing).weigh(member).monitorKind);
}

it.each([
  ['/Common/udp ', 'udp', null],
  ['min 1 of { /Common/udp /Common/syslog }', 'udp', MONITORS],
  ['/Common/udp and /Common/gateway_icmp', 'icmp', null],
  ['/Common/echo_udp', 'own-port', MONITORS],
  ['/k8s/dns_shop_udp_53', 'udp', null],
  ['/k8s/udp_echo_shop_tcp_80', 'own-port', null],
])('the monitor rule %s has the kind %s', async (monitor, expected, monitors) => {
  const overridingMember = { ...MEMBER, monitor: '/Common/tcp' };
  const reader = createReader({ monitor }, [MEMBER, overridingMember], monitors);
  expect(await readMonitorKinds(reader)).toEqual([expected, 'own-port']);
});

it.each([
  ['/Common/gateway_icmp', 'icmp'],
  ['/Common/pinger', 'icmp'],
  ['/Common/gateway_icmp and /Common/tcp', 'own-port'],
  ['min 1 of { /Common/gateway_icmp /Common/tcp }', 'icmp'],
  ['min 2 of { /Common/gateway_icmp /Common/tcp /Common/http }', 'own-port'],
  ['/k8s/icmp_exporter_shop', 'own-port'],
])('the monitor rule %s has the kind %s', async (monitor, expected) => {
  expect(await readMonitorKinds(createReader({ monitor }, [MEMBER]))).toEqual([expected]);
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
