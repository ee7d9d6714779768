import { expect, it } from 'vitest';
import {
  checkStaticRouteSnat,
  checkTunnelSnat,
} from '../../../../../../src/commands/doctor/pure/checks/bigip/snat.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { DEFAULT_FLOATING_TRAFFIC_GROUP } from '../../../../../../src/core/model/bigip/objects.ts';
import { vxlanBigips } from '../../../../../../src/core/site/site.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { BIGIP, buildEtcdOnlyState, buildSite, buildSnapshot } from '../../../../snapshots.ts';
import { device, diagnoseSite, read, runChecks } from '../observations.ts';

const OTHER_GROUP = '/Common/traffic-group-2';

function floating(vlan: string, trafficGroup: string = DEFAULT_FLOATING_TRAFFIC_GROUP) {
  const path = `${vlan}-${trafficGroup.slice(-1)}`;
  return { path, address: '192.0.2.5/24', vlan, allowService: 'none', trafficGroup };
}

function virtual(
  trafficGroup = DEFAULT_FLOATING_TRAFFIC_GROUP,
  rules: readonly string[] = [],
  pool = '/k8s/web',
) {
  return { path: '/k8s/web', trafficGroup, rules, pool };
}

const INSIDE = floating('/Common/internal');
const OUTSIDE = floating('/Common/external');

it.each([
  ['no floating self IP', [], [virtual()], 0],
  ['a floating self IP only in another VLAN', [OUTSIDE], [virtual()], 1],
  ['nothing uses automap', [OUTSIDE], [], 0],
  [
    'no pod is in its pool',
    [OUTSIDE],
    [virtual(DEFAULT_FLOATING_TRAFFIC_GROUP, [], '/Common/intranet')],
    0,
  ],
  ['floating self IPs in both VLANs', [OUTSIDE, INSIDE], [virtual()], 0],
  [
    "the node VLAN's floating self IP is in another traffic group",
    [INSIDE, floating('/Common/external', OTHER_GROUP)],
    [virtual(), virtual(OTHER_GROUP)],
    1,
  ],
])(
  'with static routes, SNAT automap needs a floating self IP in the node VLAN: %s',
  (_what, extraSelfIps, automap, expectedFailures) => {
    const state = device({ selfIps: [...device().selfIps, ...extraSelfIps], automap });
    const checks = runChecks((report) =>
      checkStaticRouteSnat('bigip-1', state, '/Common/internal', { site: SITE, report }),
    );
    expect(checks.filter(({ status }) => status === 'fail')).toHaveLength(expectedFailures);
  },
);

it.each([
  ['pods in another partition', '/Common/front', '/k8s/web', 1],
  ['other servers in the partition of the pods', '/k8s/front', '/k8s/machines', 0],
])('follows the policy of a virtual server that selects %s', (_what, path, pool, failureCount) => {
  const state = device({
    selfIps: [...device().selfIps, OUTSIDE],
    automap: [{ ...virtual(), path, pool: null, policies: ['/Common/policy'] }],
    policies: [{ path: '/Common/policy', pools: [pool] }],
  });
  const checks = runChecks((report) =>
    checkStaticRouteSnat('bigip-1', state, '/Common/internal', { site: SITE, report }),
  );
  expect(checks.filter(({ status }) => status === 'fail')).toHaveLength(failureCount);
});

it('suggests a tmsh command for the floating self IP, with a placeholder for its address', () => {
  const selfIps = [...device().selfIps, OUTSIDE];
  const state = device({ selfIps, automap: [virtual()] });
  const checks = runChecks((report) =>
    checkStaticRouteSnat('bigip-1', state, '/Common/internal', { site: SITE, report }),
  );
  expect(checks.flatMap(({ remediation }) => remediation?.commands ?? [])).toEqual([
    'tmsh create net self /Common/flannel-traffic-group-1 address A-FREE-ADDRESS/24 vlan /Common/internal traffic-group /Common/traffic-group-1 allow-service none',
  ]);
  expect(checks[0]?.remediation?.interrupts).toMatch(
    /SNAT automap in \/Common\/traffic-group-1 .* all servers on \/Common\/internal/,
  );
});

/** Two units with a tunnel each. */
const SITE = buildSite({
  bigips: [
    BIGIP,
    {
      ...BIGIP,
      ...{ name: 'bigip-2', subnet: '10.244.101.0/24', publicIP: '10.1.10.246' },
      ...{ selfIP: '10.244.101.10', vtepMAC: '00:0c:29:2e:db:3e' },
    },
  ],
});
const HOSTS = ['bigip-1.example.com', 'bigip-2.example.com'] as const;

function pair(parts: Partial<DeviceState>): readonly DeviceState[] {
  return HOSTS.map((hostname, i) => {
    const peers = [{ hostname: HOSTS[1 - i] ?? '', failoverState: null }];
    return device({ hostname, peers, ...parts });
  });
}

function listFailures(units: readonly DeviceState[]) {
  const named = units.map(
    (unit, i) => [`bigip-${i + 1}`, read({ device: unit, unsaved: null })] as const,
  );
  const observed = { ...buildEtcdOnlyState(buildSnapshot()), bigips: new Map(named) };
  const diagnosis = diagnose({ ...diagnoseSite({}), site: SITE, observed });
  return vxlanBigips(SITE).flatMap((bigip, i) => {
    const checks = runChecks(
      (report) => checkTunnelSnat(bigip, units[i] ?? device(), { site: SITE, observed, report }),
      diagnosis,
    );
    return checks.filter(({ status }) => status === 'fail');
  });
}

/** What the lines make of a unit, which config-sync brings to its peer. */
function after(unit: DeviceState, lines: readonly string[]): DeviceState {
  const matchLines = (pattern: RegExp) => lines.flatMap((line) => [...line.matchAll(pattern)]);
  const pools = matchLines(/^tmsh create ltm snatpool (\S+) members add \{ (\S+) \}$/g);
  const rules = new Map(
    matchLines(/^tmsh modify ltm virtual (\S+) rules \{ (.*) \}$/g).map(
      ([, path, ruleNames = '']) => [path, ruleNames.split(' ')],
    ),
  );
  return {
    ...unit,
    snatPools: pools.map(([, path = '', address = '']) => ({ path, addresses: [address] })),
    automap: unit.automap.map((virtual) => ({
      ...virtual,
      rules: rules.get(virtual.path) ?? virtual.rules,
    })),
  };
}

it.each([
  ['in another VLAN', OUTSIDE],
  ['on the tunnel of an HA pair', floating('/Common/fl-tunnel')],
])(
  'in VXLAN mode, suggests a SNAT pool for each device if automap selects a floating self IP %s',
  (_where, selfIp) => {
    const selfIps = [...device().selfIps, selfIp];
    const others = {
      ...virtual(DEFAULT_FLOATING_TRAFFIC_GROUP, [], '/Common/intranet'),
      path: '/Common/intranet',
    };
    const units = pair({
      selfIps,
      automap: [virtual(DEFAULT_FLOATING_TRAFFIC_GROUP, ['/Common/log']), others],
    });
    const [failure, ...otherFailures] = listFailures(units);
    expect(otherFailures).toHaveLength(1);
    const lines = failure?.remediation?.commands ?? [];
    expect(lines).toEqual([
      'tmsh create ltm snatpool /Common/flannel-snat-bigip-1.example.com members add { 10.244.100.254 }',
      'tmsh create ltm snatpool /Common/flannel-snat-bigip-2.example.com members add { 10.244.101.254 }',
      String.raw`tmsh create ltm rule /Common/flannel-snat when CLIENT_ACCEPTED { snatpool /Common/flannel-snat-\$static::tcl_platform\(machine\) }`,
      'tmsh modify ltm virtual /k8s/web rules { /Common/log /Common/flannel-snat }',
    ]);
    const fixedUnits = units.map((unit) => after(unit, lines as readonly string[]));
    expect(listFailures(fixedUnits)).toEqual([]);
    // The site file has given the units other subnets since.
    const old = fixedUnits.map(({ snatPools, ...unit }) => ({
      ...unit,
      snatPools: snatPools.map((pool) => ({ ...pool, addresses: ['10.244.90.254'] })),
    }));
    expect(listFailures(old)[0]?.remediation?.commands).toEqual([
      'tmsh modify ltm snatpool /Common/flannel-snat-bigip-1.example.com members replace-all-with { 10.244.100.254 }',
      'tmsh modify ltm snatpool /Common/flannel-snat-bigip-2.example.com members replace-all-with { 10.244.101.254 }',
    ]);
  },
);

it.each([
  ['the active unit', '10.244.100.5/16', ['later', 'later']],
  ['the standby unit', '10.244.101.5/16', ['lost', 'broken']],
])(
  'a floating self IP on the tunnel in the subnet of %s (%s) has the effects %j on the two units',
  (_, address, effects) => {
    const selfIps = [...device().selfIps, { ...floating('/Common/fl-tunnel'), address }];
    const units = pair({ selfIps, automap: [virtual()] }).map((unit, index) => ({
      ...unit,
      failoverState: index === 0 ? 'active' : 'standby',
    }));
    expect(listFailures(units).map(({ effect }) => effect)).toEqual(effects);
  },
);

it('says which connections the iRule for SNAT can break', () => {
  const units = pair({ selfIps: [...device().selfIps, OUTSIDE], automap: [virtual()] });
  const impact = listFailures(units)[0]?.remediation?.interrupts;
  expect(impact).toContain('outside the cluster cannot reply');
  expect(impact).not.toContain('resets');

  const unreadPeer = { hostname: 'bigip-3.example.com', failoverState: null };
  const withUnreadPeer = units.map((unit) => ({ ...unit, peers: [...unit.peers, unreadPeer] }));
  expect(listFailures(withUnreadPeer)[0]?.remediation?.interrupts).toMatch(
    /no SNAT pool, and resets/,
  );
});

const onTunnel = (address: string) => ({
  ...floating('/Common/fl-tunnel'),
  path: `/Common/${address}`,
  address,
});
const IN_ACTIVE_SUBNET = onTunnel('10.244.100.5/16');

it.each([
  ['one on the node VLAN', INSIDE, 'later'],
  ['an IPv6 one on the tunnel', onTunnel('fd00::5/64'), 'later'],
  ["one in the standby unit's subnet", onTunnel('10.244.101.5/16'), 'lost'],
  [
    "another traffic group's one on the node VLAN",
    floating('/Common/internal', OTHER_GROUP),
    'lost',
  ],
])(
  'beside a floating self IP on the tunnel, %s has the same effect in any order',
  (_, other, effect) => {
    const selfIps = [...device().selfIps, IN_ACTIVE_SUBNET, other];
    const automap = [virtual(), { ...virtual(OTHER_GROUP), path: '/k8s/other' }];
    const [listed, reversed] = [
      { selfIps, automap },
      { selfIps: selfIps.toReversed(), automap: automap.toReversed() },
    ].map((parts) => listFailures(pair({ ...parts, failoverState: 'active' }))[0]);

    expect([listed?.effect, reversed?.effect]).toEqual([effect, effect]);
    expect(reversed?.message).toBe(listed?.message);
  },
);

it('does not blame a SNAT address for pool members that are down', () => {
  const members = device().members.map((member) => ({ ...member, monitored: 'down' as const }));
  const selfIps = [...device().selfIps, OUTSIDE];
  const { checks } = diagnoseSite({
    bigip: read(device({ members, selfIps, automap: [virtual()] })),
  });
  expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
    { id: 'bigip-self-ip', effect: 'lost' },
    { id: 'bigip-pools' },
  ]);
});
