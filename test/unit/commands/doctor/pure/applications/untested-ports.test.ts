import { expect, it } from 'vitest';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import { diagnoseApplications, members, service, WEB_POOL } from '../application-site.ts';

const POOLS = { api: '/k8s/Shared/api_8080_shop', web: WEB_POOL };
const PODS = { api: ['10.244.11.3', '10.244.12.3'], web: ['10.244.11.2', '10.244.12.2'] };
const MONITORS = {
  http: { monitored: 'up' },
  udp: { monitored: 'up', hasUdpMonitor: true },
  icmp: { monitored: 'up', hasIcmpMonitor: true },
  none: { monitored: null },
} as const satisfies Record<string, Partial<PoolMember>>;

type Monitor = keyof typeof MONITORS;

/** The virtual server of shop/api is 192.0.2.1, and that of shop/web is 192.0.2.2. All pods answer pings. */
function diagnoseMonitors(api: Monitor, web: Monitor, webProtocol = 'tcp') {
  return diagnoseApplications({
    services: [service('api', PODS.api), service('web', PODS.web)],
    device: {
      members: [
        ...members(PODS.api, null, { pool: POOLS.api, ...MONITORS[api] }),
        ...members(PODS.web, null, MONITORS[web]),
      ],
      automap: Object.values(POOLS).map((pool, index) => ({
        path: `${pool}_vs`,
        pool,
        rules: [],
        trafficGroup: '/Common/traffic-group-1',
        destination: `192.0.2.${index + 1}:80`,
        protocol: pool === POOLS.web ? webProtocol : 'tcp',
      })),
    },
    pings: { answers: Object.fromEntries([...PODS.api, ...PODS.web].map((ip) => [ip, true])) },
  });
}

it.each(['none', 'icmp'] as const)('names a pool with the monitor %s after the verdict', (web) => {
  const { traffic, text } = diagnoseMonitors('http', web);
  expect(traffic).toBe('verified');
  expect(text).toMatch(/Traffic is verified for 2 pools.* No monitor has tested the port of pool/);
  expect(text).toContain(`the port of pool ${POOLS.web}.`);
});

it.each(['http', 'udp'] as const)('names no pool whose %s monitor notices a closed port', (web) => {
  expect(diagnoseMonitors('http', web).text).not.toContain('No monitor has tested');
});

it.each([
  ['http', 'none', '192.0.2.2'],
  ['http', 'icmp', '192.0.2.2'],
  ['icmp', 'none', '192.0.2.2'],
  ['none', 'icmp', '192.0.2.1'],
  ['http', 'http', '192.0.2.1'],
] as const)('with the monitors %s and %s, offers to probe %s', (api, web, address) => {
  expect(diagnoseMonitors(api, web).text).toContain(`trace http://${address}/ --probe`);
});

it('does not prefer an untested UDP pool, which gets no probe', () => {
  expect(diagnoseMonitors('http', 'none', 'udp').text).toContain('trace http://192.0.2.1/ --probe');
});
