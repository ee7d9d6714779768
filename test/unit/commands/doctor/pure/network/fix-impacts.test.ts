import { describe, expect, it } from 'vitest';
import type { CheckId } from '../../../../../../src/commands/doctor/pure/check.ts';
import { suggestGrantingReads } from '../../../../../../src/commands/doctor/pure/fixes/grant-reads.ts';
import type { HostState, KernelRoute } from '../../../../../../src/core/model/host.ts';
import type { NetworkConfigLocation } from '../../../../../../src/core/model/state.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  reservation,
} from '../../../../snapshots.ts';
import {
  diagnoseSite,
  host,
  kubeNode,
  LEASES,
  link,
  macOf,
  NOT_READ,
  type Parts,
  read,
  trace,
} from '../observations.ts';

const NO_INTERRUPTION = /^Restarting flanneld interrupts no traffic/;
const FLANNELD = { since: '2026-01-01T00:00:00.000Z', release: 'v0.20.0', complaint: null };

function findFix(checkId: CheckId, parts: Parts) {
  return diagnoseSite(parts).checks.find(({ id, remediation }) => id === checkId && remediation)
    ?.remediation;
}

function onHost(state: Partial<HostState>): Parts {
  return { host: read(host(state)) };
}

function withVni(vni: number): HostState['links'] {
  return host().links.map((device) =>
    device.vxlan ? { ...device, name: `flannel.${vni}`, vxlan: { ...device.vxlan, vni } } : device,
  );
}

describe('a network config at or below the prefix', () => {
  const { prefix } = buildSnapshot().snapshot;
  function findConfigFix(usedPrefix: string, key: string, api: 'v2' | 'v3' = 'v2') {
    const empty = buildSnapshot({ api, config: null, leases: [] });
    const keys = { ...empty, snapshot: { ...empty.snapshot, prefix: usedPrefix } };
    const networks: NetworkConfigLocation[] = [{ api, key }];
    const etcd = read({ keys, networks, other: null, ttls: new Map(), otherTtls: new Map() });
    return findFix('etcd-config', { etcd });
  }

  it.each([`${prefix}/config`, '/coreos.com'])(
    'is neither deleted nor copied if it belongs to a network, and the prefix is %s',
    (usedPrefix) => {
      expect(findConfigFix(usedPrefix, `${prefix}/config`)?.commands).toEqual([
        `flannel-bigip doctor --prefix ${prefix}`,
      ]);
    },
  );

  it('is created by `apply` if its key is misspelled', () => {
    expect(findConfigFix(prefix, `${prefix}/Config`)?.commands).toEqual(['flannel-bigip apply']);
  });

  it('is named in the impact if the fix deletes it', () => {
    expect(findConfigFix(prefix, prefix)?.interrupts).toContain(`${prefix} without a backup`);
    expect(findConfigFix(prefix, prefix, 'v3')?.interrupts).toBe('nothing');
  });
});

describe('stale entries in the kernel', () => {
  const dev = 'flannel.1';
  const routeVia = (dst: string, gateway: string): KernelRoute => ({
    dst,
    gateway,
    dev,
    metric: 0,
    type: 'unicast',
  });
  const leftoverRoute = routeVia('10.244.13.0/24', '10.244.13.0');
  const fdb = [...host().fdb, { mac: macOf(13), dst: '10.1.10.13', dev, isPermanent: true }];
  const routes = [...host().routes, leftoverRoute];
  const CUTS_OFF_HOST = /10\.244\.13\.0\/24 although its lease is gone.*no longer reach/;

  it("do not include an administrator's route to clients through the BIG-IP", () => {
    const withClientRoute = [...host().routes, routeVia('192.0.2.0/24', '10.244.100.0')];
    expect(findFix('linux-route', onHost({ routes: withClientRoute }))).toBeUndefined();
  });

  it('may be the only path to a host without a lease', () => {
    expect(findFix('linux-route', onHost({ routes, fdb }))?.interrupts).toMatch(CUTS_OFF_HOST);
  });

  it('are no path without both a route and an FDB entry', () => {
    expect(findFix('linux-fdb', onHost({ fdb }))?.interrupts).toBe('nothing');
    expect(findFix('linux-route', onHost({ routes }))?.interrupts).toBe('nothing');
  });

  it.each([
    ['a route is missing', 'linux-route', { routes: routes.slice(1), fdb }],
    ['a lease was missed', 'linux-flanneld', { routes, fdb: fdb.slice(1), neighbours: [] }],
  ] as const)('are also deleted by the repair if %s', (_, id, state) => {
    expect(findFix(id, onHost(state))).toMatchObject({
      commands: expect.arrayContaining(['flannel-bigip node repair']),
      interrupts: expect.stringMatching(CUTS_OFF_HOST),
    });
  });
});

it('says that a repair from a stale store can replace a right MAC', () => {
  const neighbours = host().neighbours.map((entry) => ({ ...entry, mac: macOf(99) }));
  expect(findFix('linux-arp', onHost({ neighbours }))?.interrupts).toContain(
    'If flanneld does not use this etcd store',
  );
  expect(findFix('linux-arp', onHost({ neighbours: [] }))?.interrupts).toBe('nothing');
});

describe('`apply` with the network 10.240.0.0/13', () => {
  const network = { ...NETWORK, Network: '10.240.0.0/13' };
  const site = buildSite({ network });

  it.each(['etcd-config', 'bigip-self-ip'] as const)(
    'can cut off other hosts, as the fix of %s',
    (id) => {
      expect(findFix(id, { site })?.interrupts).toContain('Any other host at the added addresses');
    },
  );

  it('is harmless if etcd has that network, and only the mask of the self IP is repaired', () => {
    const keys = buildSnapshot({ config: network, leases: LEASES });
    expect(findFix('bigip-self-ip', { site, keys })?.interrupts).toBe('nothing');
  });
});

describe('enabling IP forwarding', () => {
  it('opens all interfaces of the node', () => {
    const fix = findFix('linux-ip-forward', onHost({ forwarding: { ipv4: false, ipv6: false } }));
    expect(fix?.interrupts).toContain('between all its interfaces');
    expect(fix?.interrupts).not.toContain('IPv6');
  });

  it('can delete the IPv6 default route', () => {
    const network = { ...NETWORK, EnableIPv6: true, IPv6Network: 'fd00:10:244::/56' };
    const fix = findFix('linux-ip-forward', {
      site: buildSite({ network, bigips: [] }),
      ...onHost({ forwarding: { ipv4: true, ipv6: false } }),
    });
    expect(fix?.interrupts).toMatch(/IPv6 default route.*accept_ra/);
  });
});

describe('recreating the VXLAN device', () => {
  const withOtherPort = host().links.map((device) => ({
    ...device,
    vxlan: device.vxlan && { ...device.vxlan, port: 4789 },
  }));

  it.each([
    ['another port', { links: withOtherPort }],
    ['another VNI', { links: withVni(7) }],
    ['another port, and flanneld must stop', { links: withOtherPort, flanneld: 'unseen' }],
    [
      'another port, and Docker stops too',
      { links: withOtherPort, flanneld: 'unseen', unitsBoundToFlanneld: ['docker.service'] },
    ],
  ] as const)('can cut off a node whose device has %s', (_, state) => {
    const impact = findFix('linux-device', onHost(state))?.interrupts;
    expect(impact).toMatch(/^This node's pods are cut off.*old settings.*Docker/);
    expect(impact).not.toContain('interrupts no traffic');
  });

  it('interrupts nothing more on a node without a device', () => {
    const links = host().links.filter(({ vxlan }) => !vxlan);
    expect(findFix('linux-device', onHost({ links }))?.interrupts).toMatch(NO_INTERRUPTION);
  });
});

it("a new address for Docker's bridge also cuts off containers that are no pods", () => {
  const bridge = link('docker0', { addresses: [{ address: '10.244.57.1', length: 24 }] });
  const links = host().links.map((device) => (device.name === bridge.name ? bridge : device));
  expect(findFix('linux-bridge', onHost({ links }))?.interrupts).toContain(
    'other containers on docker0',
  );
});

describe('a restart of flanneld after `apply`', () => {
  const config = { ...NETWORK, Backend: { Type: 'vxlan', VNI: 7 } };

  it('keeps the risk of a new VNI for a cluster that runs with the old one', () => {
    const leases = [11, 12].map((n) => node(n, { BackendData: { VNI: 7, VtepMAC: macOf(n) } }));
    const keys = buildSnapshot({ config, leases });
    expect(findFix('etcd-config', { keys, ...onHost({ links: withVni(7) }) })).toMatchObject({
      commands: ['flannel-bigip apply', 'systemctl restart flanneld'],
      interrupts: expect.stringMatching(/VNI changes from 7 to 1.*Docker restarts too/),
    });
  });

  it("keeps the plan's risks if it repairs an unreadable lease", () => {
    const leases = [node(11), node(12), reservation(BIGIP_KEY, 'x')];
    const findImpact = (keys: ReturnType<typeof buildSnapshot>) =>
      findFix('etcd-bigip-lease', { keys })?.interrupts;

    expect(findImpact(buildSnapshot({ config, leases }))).toMatch(/VNI changes.*Docker restarts/);
    expect(findImpact(buildSnapshot({ leases }))).toMatch(NO_INTERRUPTION);
  });
});

describe('a restart of flanneld can give a node a new subnet', () => {
  const deafFlanneld = onHost({ flanneld: { ...FLANNELD, complaint: 'Watch subnets: error' } });
  function withRange(range: object, leases = LEASES): Parts {
    const config = { ...NETWORK, ...range };
    return { keys: buildSnapshot({ config, leases }), site: buildSite({ network: config }) };
  }
  const WITHOUT_LOCAL_LEASE = { SubnetMin: '10.244.12.0' };
  const WITHOUT_REMOTE_LEASE = { SubnetMax: '10.244.11.0' };

  it("if this node's lease is outside the allocation range", () => {
    const fix = findFix('linux-flanneld', { ...withRange(WITHOUT_LOCAL_LEASE), ...deafFlanneld });
    expect(fix?.interrupts).toMatch(/: 10\.244\.11\.0-24\. .*new subnet.*Docker restarts too/);
    expect(fix?.interrupts).not.toContain('interrupts no traffic');
  });

  it('also if flanneld is stopped', () => {
    const parts = { ...withRange(WITHOUT_LOCAL_LEASE), ...onHost({ flanneld: 'stopped' }) };
    expect(findFix('linux-flanneld', parts)?.interrupts).toMatch(
      /^These leases.*0-24\. .*recreated\.$/,
    );
  });

  it("but not if only another node's lease is outside the range", () => {
    const fix = findFix('linux-flanneld', { ...withRange(WITHOUT_REMOTE_LEASE), ...deafFlanneld });
    expect(fix?.interrupts).toMatch(NO_INTERRUPTION);
  });

  it('if every node must restart, and one lease is outside the range', () => {
    const parts = withRange(WITHOUT_REMOTE_LEASE, [...LEASES, reservation('bigip', 'x')]);
    expect(findFix('etcd-leases', parts)?.interrupts).toMatch(
      /: 10\.244\.12\.0-24\. .*new subnet.*\. With flannel v0\.21\.3 to v0\.28\.9, traffic between nodes.*Docker restarts too/,
    );
  });

  it('if the nodes that have read an invalid lease must restart', () => {
    const config = { ...NETWORK, ...WITHOUT_REMOTE_LEASE };
    const leases = [...LEASES, reservation('10.244.120.0-24', 'x')];
    const keys = buildSnapshot({ config, leases });
    expect(findFix('etcd-leases', { keys, site: buildSite({ network: config }) })).toMatchObject({
      commands: expect.arrayContaining([expect.stringContaining('where it was already running')]),
      interrupts: expect.stringContaining('10.244.12.0-24'),
    });
  });

  it('but no lease is named if etcd has no config to compare it with', () => {
    const keys = buildSnapshot({ config: null, leases: LEASES });
    expect(findFix('linux-flanneld', { keys, ...deafFlanneld })?.interrupts).toMatch(
      NO_INTERRUPTION,
    );
  });

  it('but a fix for another node does not name this one', () => {
    const nodes = read([11, 12, 13].map((n) => kubeNode(n)));
    const fix = findFix('nodes-lease', { ...withRange(WITHOUT_LOCAL_LEASE), nodes });
    expect(fix?.commands).toEqual(['systemctl restart flanneld   # on node-13']);
    expect(fix?.interrupts).not.toContain('10.244.11.0-24');
  });

  it.each(['linux-node', 'nodes-lease'] as const)('if its lease has expired (%s)', (id) => {
    const keys = buildSnapshot({ leases: LEASES.slice(1) });
    const parts = id === 'nodes-lease' ? { keys, host: NOT_READ } : { keys };
    expect(findFix(id, parts)?.interrupts).toMatch(/may get a new subnet.*Docker restarts too/);
  });

  it('if its address has changed', () => {
    const nodes = read([kubeNode(11), kubeNode(12, { internalIPs: ['10.1.10.92'] })]);
    expect(findFix('nodes-lease', { nodes, bigip: NOT_READ })?.interrupts).toMatch(
      /may get a new subnet.*Docker restarts too/,
    );
  });
});

describe('flannel pods are deleted only on the nodes that a fix names', () => {
  const withPod = onHost({ flanneld: { ...FLANNELD, isPod: true } });
  const listTargets = (commands: readonly string[] = []) =>
    commands
      .filter((command) => command.includes('-l app=flannel'))
      .map((command) => command.split('spec.nodeName=')[1] ?? 'every node');

  it('if several nodes wait for a subnet', () => {
    const config = { ...NETWORK, SubnetMin: '10.244.11.0', SubnetMax: '10.244.12.0' };
    const fix = findFix('etcd-range', {
      keys: buildSnapshot({ config, leases: LEASES }),
      site: buildSite({ network: config }),
      nodes: read([11, 14, 15].map((n) => kubeNode(n))),
      ...withPod,
    });
    expect(listTargets(fix?.commands)).toEqual(['node-14', 'node-15']);
    expect(fix?.interrupts).toMatch(/Ping them first.*Docker restarts too/);
  });

  const withTakenSubnet = { keys: buildSnapshot({ leases: [node(11), node(12, {}, BIGIP_KEY)] }) };

  it("if a node holds the BIG-IP's subnet", () => {
    const fix = findFix('etcd-bigip-lease', { ...withTakenSubnet, ...withPod });
    expect(listTargets(fix?.commands)).toEqual(['node-12']);
  });

  it("and on none if that node's name is unknown", () => {
    const fix = findFix('etcd-bigip-lease', { ...withTakenSubnet, ...withPod, nodes: NOT_READ });
    expect(fix?.commands).toEqual([
      'systemctl restart flanneld   # on 10.1.10.12',
      'flannel-bigip apply',
    ]);
  });

  it('or on all if every node must restart', () => {
    const keys = buildSnapshot({ leases: [...LEASES, reservation('bigip', 'x')] });
    const fix = findFix('etcd-leases', { keys, ...withPod });
    expect(listTargets(fix?.commands)).toEqual(['every node']);
  });
});

it.each([
  ['Route', true],
  ['Ingress', false],
] as const)('the permission to list every %s reveals private keys: %s', (kind, revealsKeys) => {
  const unread = [{ kind, reason: 'denied', serviceAccount: 'kube-system:flannel-bigip' }];
  const advice = suggestGrantingReads(unread, { unread, resources: [] }, []);
  expect(advice?.includes('private keys')).toBe(revealsKeys);
});

describe("a fix for the node's routing", () => {
  const lostPings = trace().pings.map((ping) => ({ ...ping, received: 0 }));

  it('says that its ip rule overrides the other rules', () => {
    const route = { dst: '', gateway: '10.1.10.1', dev: 'eth0', metric: 0, type: 'unicast' };
    const traces = [trace({ route: { ...route, table: '77' }, pings: lostPings })];
    expect(findFix('linux-route', onHost({ traces }))).toMatchObject({
      commands: [expect.stringMatching(/^ip rule add/)],
      interrupts: expect.stringMatching(/all traffic to 10\.244\.0\.0\/16.*other ip rules/i),
    });
  });

  it.each([
    ['is strict', { rpFilter: { all: 1, eth0: 0, 'flannel.1': 0 } }],
    [
      'drops replies',
      {
        traces: [
          trace({ pings: lostPings, moved: { sent: 9, received: 9, unsent: 0, misrouted: 9 } }),
        ],
      },
    ],
  ])('says what loose filtering accepts if rp_filter %s', (_, state) => {
    const fix = findFix('linux-rp-filter', onHost(state));
    expect(fix?.interrupts).toMatch(/flannel\.1 then accepts .* spoofed/);
  });
});
