import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { LOCAL_TRAFFIC_GROUP } from '../../../../../../src/core/model/bigip/objects.ts';
import { diagnose, diagnoseDerivedSite } from '../../../../../support/diagnosis.ts';
import {
  BIGIP,
  BIGIP_KEY,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  RESERVATION,
  reservation,
} from '../../../../snapshots.ts';
import { observeCluster } from '../node-cluster.ts';
import { device, healthySlices, kubeNode, LEASES, read } from '../observations.ts';

const TUNNEL = '/Common/fl-tunnel';
const FLOATING_GROUP = '/Common/traffic-group-1';
const UNDERLAY = device().selfIps.filter(({ vlan }) => vlan !== TUNNEL);
const AUTOMAP = [{ path: '/k8s/vs', pool: '/k8s/web', rules: [], trafficGroup: FLOATING_GROUP }];
const PEERS: DeviceState['peers'] = [{ hostname: 'bigip-2.example.com', failoverState: 'standby' }];
const PEER_RESERVATION = RESERVATION.replace('.245', '.246').replace(':2e"', ':2f"');

const MOVE_OR_DELETE =
  'SNAT automap prefers the floating self IP /Common/floating. Move it into 10.244.100.0/24, or delete it. That interrupts the connections that use its address.';

function ownSelfIp(address: string) {
  const trafficGroup = LOCAL_TRAFFIC_GROUP;
  return {
    path: '/Common/own',
    address,
    vlan: TUNNEL,
    allowService: 'none',
    trafficGroup,
  } as const;
}

function floatingSelfIp(address: string, vlan = TUNNEL, path = '/Common/floating') {
  return { ...ownSelfIp(address), path, vlan, trafficGroup: FLOATING_GROUP };
}

interface Setup {
  readonly selfIps: DeviceState['selfIps'];
  readonly monitored?: 'up' | 'down';
  readonly parts?: Partial<DeviceState>;
  readonly bigip?: object;
  readonly leases?: typeof LEASES;
}

/** The BIG-IP's subnet is 10.244.100.0/24, and the site has the self IP 10.244.100.10. */
function observe({ selfIps, monitored = 'down', parts, bigip, leases = LEASES }: Setup) {
  const members = device().members.map((member) => ({ ...member, monitored }));
  return observeCluster({
    site: buildSite({ bigips: [{ ...BIGIP, ...bigip }] }),
    nodes: [kubeNode(11), kubeNode(12)],
    device: device({ selfIps: [...UNDERLAY, ...selfIps], members, automap: AUTOMAP, ...parts }),
    observed: {
      etcd: read(buildObservedEtcd(buildSnapshot({ leases }))),
      serviceSlices: healthySlices(),
    },
  });
}

function diagnoseWithoutSiteFile(setup: Setup) {
  const derivation = { bigipFlags: '--bigip URL', initFlags: '--bigip URL' };
  return diagnoseDerivedSite(observe(setup), derivation, () => true).checks;
}

function checkSelfIps(setup: Setup) {
  const results = diagnoseWithoutSiteFile(setup).filter(({ id }) => id === 'bigip-self-ip');
  expect(JSON.stringify(results)).not.toContain('site file');
  return results;
}

describe('without a site file, the failure about the self IPs', () => {
  it('names the subnet and the mask, and what to do with the floating self IP', () => {
    const selfIps = [ownSelfIp('10.244.101.3/24'), floatingSelfIp('10.244.101.4/24')];
    expect(checkSelfIps({ selfIps })).toMatchObject([
      {
        status: 'fail',
        effect: 'lost',
        message:
          "bigip-1: the tunnel's self IPs 10.244.101.3/24, 10.244.101.4/24 are outside the BIG-IP's subnet 10.244.100.0/24. Nodes route replies only to that subnet. A self IP needs the mask /16 to cover 10.244.0.0/16, but the tunnel has 10.244.101.3/24, 10.244.101.4/24.",
        expected: 'a self IP in 10.244.100.0/24 with the mask /16',
        found: '10.244.101.3/24, 10.244.101.4/24',
        advice: MOVE_OR_DELETE,
        remediation: { commands: [expect.stringContaining('init'), 'flannel-bigip apply'] },
      },
    ]);
  });

  it('names only the subnet if the mask is right, and has no advice about SNAT without a floating self IP', () => {
    expect(checkSelfIps({ selfIps: [ownSelfIp('10.244.101.3/16')] })).toMatchObject([
      {
        status: 'fail',
        message:
          "bigip-1: the tunnel's self IP 10.244.101.3/16 is outside the BIG-IP's subnet 10.244.100.0/24. Nodes route replies only to that subnet.",
        advice: undefined,
      },
    ]);
  });

  it('names only the mask if the self IPs are in the subnet', () => {
    const selfIps = [ownSelfIp('10.244.100.10/24'), floatingSelfIp('10.244.100.4/24')];
    expect(checkSelfIps({ selfIps })).toMatchObject([
      {
        status: 'fail',
        message:
          'bigip-1: a self IP needs the mask /16 to cover 10.244.0.0/16, but the tunnel has 10.244.100.10/24, 10.244.100.4/24.',
        advice: undefined,
      },
    ]);
  });

  it('names the mask although a self IP outside the subnet has the right one', () => {
    const selfIps = [ownSelfIp('10.244.100.10/24'), floatingSelfIp('10.244.101.4/16')];
    expect(checkSelfIps({ selfIps })[0]?.message).toContain(
      'mask /16 to cover 10.244.0.0/16, but the tunnel has 10.244.100.10/24.',
    );
  });

  it('asks for the mask of the subnet if CIS does not manage the tunnel', () => {
    const [failure] = checkSelfIps({
      selfIps: [ownSelfIp('10.244.101.3/24')],
      bigip: { cis: false },
    });
    expect(failure?.expected).toBe('a self IP in 10.244.100.0/24 with the mask /24');
    expect(failure?.message).not.toContain('mask');
  });

  it.each([[[]], [[ownSelfIp('fd00::3/64')]]])('says that the tunnel has none: %j', (selfIps) => {
    expect(checkSelfIps({ selfIps })).toMatchObject([
      { status: 'fail', message: 'bigip-1: the tunnel has no IPv4 self IP.', found: undefined },
    ]);
  });

  it('does not advise a deletion after which SNAT automap would use another VLAN', () => {
    const selfIps = [
      ownSelfIp('10.244.101.3/16'),
      floatingSelfIp('10.244.101.4/16'),
      floatingSelfIp('10.1.10.250/24', '/Common/internal', '/Common/external'),
    ];
    expect(checkSelfIps({ selfIps })[0]?.advice).toBe(MOVE_OR_DELETE.replace(', or delete it', ''));
  });

  it('keeps the error that blocks apply', () => {
    const selfIps = [ownSelfIp('10.244.101.3/16'), floatingSelfIp('10.244.101.4/16')];
    const elsewhere = { ...ownSelfIp('10.244.100.10/32'), path: '/Common/x', vlan: '/Common/dmz' };
    const results = checkSelfIps({ selfIps: [...selfIps, elsewhere] });
    expect(results.find(({ found }) => found)?.advice).toMatch(
      /blocks `apply`.*Deleting a self IP interrupts.*\nSNAT automap prefers/s,
    );
  });

  it('does not replace a failure about the tunnel', () => {
    const profile = { path: '/Common/fl-vxlan', port: 4789, flooding: 'none' } as const;
    const checks = diagnoseWithoutSiteFile({ selfIps: [], parts: { profile } });
    expect(checks.find(({ id }) => id === 'bigip-tunnel')?.message).toContain('out of sync');
  });
});

describe('without a site file, a floating self IP', () => {
  const own = ownSelfIp('10.244.100.10/16');
  const stray = [own, floatingSelfIp('10.244.101.4/16')];
  const withLease = (value: string) => [...LEASES, reservation('10.244.101.0-24', value)];

  it.each([
    ['up', '10.244.100.4/16'],
    ['down', '10.244.100.4/16'],
    ['down', '10.244.100.4/24'],
  ] as const)('passes in the subnet, if the members are %s: %s', (monitored, address) => {
    const selfIps = [own, floatingSelfIp(address)];
    expect(checkSelfIps({ selfIps, monitored })).toMatchObject([{ status: 'pass' }]);
  });

  it.each(['up', 'down'] as const)(
    'is a warning outside the subnet, if the members are %s',
    (monitored) => {
      expect(checkSelfIps({ selfIps: stray, monitored })).toMatchObject([
        {
          status: 'warn',
          message: expect.stringContaining("10.244.101.4/16 is outside the BIG-IP's subnet"),
          advice: MOVE_OR_DELETE,
        },
      ]);
    },
  );

  it('passes outside the subnet if the tunnel works, and no virtual server of the cluster has SNAT automap', () => {
    const parts = { automap: AUTOMAP.map((virtual) => ({ ...virtual, pool: '/Common/vms' })) };
    expect(checkSelfIps({ selfIps: stray, monitored: 'up', parts })).toMatchObject([
      { status: 'pass' },
    ]);
  });

  it("passes in the subnet of the HA peer, but not in that of another BIG-IP or in nobody's", () => {
    const check = (peers: DeviceState['peers'], leases: typeof LEASES) =>
      checkSelfIps({ selfIps: stray, parts: { peers, automap: [] }, leases })[0]?.status;
    expect(check(PEERS, withLease(PEER_RESERVATION))).toBe('pass');
    expect(check([], withLease(PEER_RESERVATION))).toBe('warn');
    expect(check(PEERS, LEASES)).toBe('warn');
  });

  it('passes in a second lease of the same BIG-IP', () => {
    expect(checkSelfIps({ selfIps: stray, leases: withLease(RESERVATION) })).toMatchObject([
      { status: 'pass' },
    ]);
  });
});

describe('without a site file, on an HA pair', () => {
  it('a floating self IP that is the only one keeps the failure about its traffic group', () => {
    const parts = { peers: PEERS, automap: [] };
    expect(
      checkSelfIps({
        selfIps: [floatingSelfIp('10.244.100.10/16'), ownSelfIp('10.244.102.3/16')],
        parts,
      }),
    ).toMatchObject([
      { status: 'fail', effect: 'later', expected: expect.stringContaining('trafficGroup') },
    ]);
  });

  it('that shares a tunnel, only the advice about a self IP says what replacing it interrupts', () => {
    const underlay = UNDERLAY.map((selfIp) => ({ ...selfIp, trafficGroup: FLOATING_GROUP }));
    const profile = { path: '/Common/fl-vxlan', port: 4789, flooding: 'none' } as const;
    const selfIps = [...underlay, ownSelfIp('10.244.100.10/24')];
    const parts = { selfIps, profile, peers: PEERS, automap: [] };
    const failures = diagnoseWithoutSiteFile({ selfIps, parts }).filter(
      ({ status }) => status === 'fail',
    );
    const advice =
      'Correct this manually, because flannel-bigip cannot manage an HA pair that shares one tunnel.';
    expect(failures).toMatchObject([
      { id: 'bigip-tunnel', advice },
      {
        id: 'bigip-self-ip',
        advice: `${advice} Replacing a self IP interrupts the connections that use it.`,
      },
    ]);
  });
});

describe('without a site file', () => {
  const route = {
    path: '/Common/pods',
    network: '10.244.0.0/16',
    gateway: null,
    description: null,
  };
  const virtualsIn = (trafficGroup: string) =>
    AUTOMAP.map((virtual) => ({ ...virtual, trafficGroup }));

  it.each<[string, Setup]>([
    [
      'a non-floating self IP outside the subnet',
      {
        selfIps: [ownSelfIp('10.244.101.3/16')],
        parts: { automap: virtualsIn(LOCAL_TRAFFIC_GROUP) },
      },
    ],
    ['a narrow mask', { selfIps: [ownSelfIp('10.244.100.10/17')] }],
    ['a missing self IP', { selfIps: [], parts: { routes: [{ ...route, interface: TUNNEL }] } }],
    [
      'a floating self IP of another traffic group',
      {
        selfIps: [ownSelfIp('10.244.100.10/16'), floatingSelfIp('10.244.101.4/16')],
        parts: { automap: virtualsIn('/Common/traffic-group-2') },
      },
    ],
  ])('monitors that are up outweigh %s', (_, setup) => {
    expect(checkSelfIps({ ...setup, monitored: 'up' })).toMatchObject([{ status: 'pass' }]);
  });

  it('a tunnel without a self IP is a warning if no self IP was derived', () => {
    expect(checkSelfIps({ selfIps: [], bigip: { selfIP: undefined } })).toMatchObject([
      { status: 'warn', message: 'bigip-1: the tunnel has no IPv4 self IP.' },
    ]);
  });

  it("a local address that is no self IP gets no advice about the site file's keys", () => {
    const selfIps = [ownSelfIp('10.244.100.10/16')];
    const inOtherDomain = UNDERLAY.map((selfIp) => ({ ...selfIp, address: '10.1.10.245%2/24' }));
    for (const underlay of [[], inOtherDomain]) {
      expect(
        checkSelfIps({ selfIps, parts: { selfIps: [...underlay, ...selfIps] } }),
      ).toMatchObject([{ rule: 'local-address-no-self-ip' }]);
    }
  });

  it("a missing lease is explained by the self IP if the BIG-IP's lease has another subnet", () => {
    const describeLease = (leases: typeof LEASES) =>
      diagnoseWithoutSiteFile({
        selfIps: [ownSelfIp('10.244.101.3/16')],
        bigip: { subnet: '10.244.101.0/24', selfIP: '10.244.101.3' },
        leases,
      }).find(({ id }) => id === 'etcd-bigip-lease');

    expect(describeLease(LEASES)).toMatchObject({
      status: 'fail',
      rule: 'bigip-lease-missing',
      message: `The tunnel of bigip-1 has the self IP 10.244.101.3, which is outside its flannel lease ${BIGIP_KEY}. Nodes cannot send traffic to that address.`,
    });
    const withWrongMac = reservation('10.244.101.0-24', RESERVATION.replace(':2e"', ':2f"'));
    expect(describeLease([...LEASES, withWrongMac])?.message).toContain('does not match');
    const widerLease = LEASES.with(2, reservation('10.244.100.0-23', RESERVATION));
    expect(describeLease(widerLease)?.message).toContain('has no flannel lease');
    expect(describeLease(LEASES.slice(0, 2))?.message).toContain('has no flannel lease');
  });
});

it('compares the self IPs and the lease with a site file, if there is one', () => {
  const selfIps = [ownSelfIp('10.244.102.3/16'), floatingSelfIp('10.244.102.4/16')];
  const bigip = { subnet: '10.244.101.0/24', selfIP: '10.244.101.3' };
  const { checks } = diagnose(observe({ selfIps, bigip }));
  const undeclared = {
    rule: 'self-ip-undeclared',
    message: expect.stringContaining('not in the site file'),
    advice: expect.stringContaining('interrupts the connections'),
  };
  expect(checks.filter(({ id }) => id === 'bigip-self-ip')).toMatchObject([
    { status: 'fail', message: 'bigip-1: the self IP /Common/10.244.101.3 is missing.' },
    undeclared,
    undeclared,
  ]);
  expect(checks.find(({ id }) => id === 'etcd-bigip-lease')?.message).toContain('no flannel lease');

  const stray = [ownSelfIp('10.244.100.10/16'), floatingSelfIp('10.244.101.4/16')];
  expect(
    diagnose(observe({ selfIps: stray })).checks.filter(({ id }) => id === 'bigip-self-ip'),
  ).toMatchObject([undeclared]);
});

it('a floating self IP outside a lease in etcd gets the advice to move it too', () => {
  const adviseWith = (floatingAddress: string) =>
    diagnoseWithoutSiteFile({
      selfIps: [ownSelfIp('10.244.101.3/16'), floatingSelfIp(floatingAddress)],
      bigip: { subnet: '10.244.101.0/24', selfIP: '10.244.101.3' },
    }).find(({ id }) => id === 'etcd-bigip-lease')?.advice;

  const moveSelfIp =
    /second lease, for 10\.244\.101\.0\/24\..* move the self IP into 10\.244\.100\.0\/24/;
  expect(adviseWith('10.244.101.4/16')).toMatch(moveSelfIp);
  expect(adviseWith('10.244.101.4/16')).toContain(MOVE_OR_DELETE);
  expect(adviseWith('10.244.100.4/16')).toMatch(moveSelfIp);
  expect(adviseWith('10.244.100.4/16')).not.toContain('automap');
});
