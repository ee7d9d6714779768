import { describe, expect, it } from 'vitest';
import { CHECKS, findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { checkDocument } from '../../../../../../src/core/validate/document.ts';
import {
  BIGIP,
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../../../snapshots.ts';
import {
  ALL_ADDRESSES,
  BIGIP_MAC,
  device,
  diagnoseSite,
  failed,
  healthySlices,
  host,
  idsOf,
  kubeNode,
  LEASES,
  link,
  listProblemIds,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
  trace,
} from '../observations.ts';

function etcd(parts: Parameters<typeof buildSnapshot>[0]): Parts {
  return { keys: buildSnapshot({ leases: LEASES, ...parts }) };
}

const ETCD_ALONE: Parts = { host: NOT_READ, nodes: NOT_READ, bigip: NOT_READ };

describe('a healthy site', () => {
  it('passes every applicable check, in report order', () => {
    const { checks } = diagnoseSite({ ...PARTS_WITH_CIS, serviceSlices: healthySlices() });
    expect(checks.map(({ id, status }) => ({ id, status }))).toEqual(
      CHECKS.map(({ id }) => {
        const isRoutesCheck = id === 'bigip-routes' || id === 'bigip-way-back';
        return { id, status: isRoutesCheck ? 'skip' : 'pass' };
      }),
    );
  });
});

describe('a system that was not read', () => {
  it.each<[what: string, parts: Parts, failedIds: string[]]>([
    ['etcd unreachable', { etcd: failed('etcd refuses the connection') }, ['etcd-reachable']],
    ['Kubernetes unreachable', { nodes: failed('no route') }, ['nodes-reachable']],
    ['a BIG-IP unreachable', { bigip: failed('no route') }, ['bigip-reachable']],
    ['a host that cannot be read', { host: failed('the program ip is missing') }, ['linux-node']],
    ['only etcd selected', ETCD_ALONE, []],
  ])('with %s, fails only the connection check and skips its dependents', (_what, parts, ids) => {
    const { checks } = diagnoseSite(parts);
    const skipped = checks.filter(({ status }) => status === 'skip');
    expect(idsOf(checks, 'fail')).toEqual(ids);
    expect(skipped.length).toBeGreaterThan(0);
    // Every check is told, whatever was read.
    expect(new Set(checks.map(({ id }) => id))).toEqual(new Set(CHECKS.map(({ id }) => id)));
    // A skip names a check that failed, or nothing.
    const causeIds = skipped.flatMap(({ because }) => because ?? []);
    expect(causeIds.filter((id) => !ids.includes(id))).toEqual([]);
  });
});

describe('a range that includes the subnet of a BIG-IP', () => {
  const config = { ...NETWORK, SubnetMax: '10.244.110.0' };
  const siteFile = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'site-a',
    network: config,
    bigips: [BIGIP],
  };
  const { parsedSite: site, findings } = checkDocument(JSON.stringify(siteFile), 'site.json');
  const diagnoseWithNodes = (...octets: number[]) => {
    const keys = buildSnapshot({
      config,
      leases: [...octets.map((n) => node(n)), reservation(BIGIP_KEY, RESERVATION)],
    });
    const parts = { ...ETCD_ALONE, site: site ?? buildSite(), findings, keys };
    return diagnoseSite(parts).checks.find(({ id }) => id === 'site-file');
  };

  it('has a non-disruptive fix if no node is outside the corrected range', () => {
    expect(diagnoseWithNodes(11)).toMatchObject({
      advice: 'Set SubnetMin: 10.244.10.0 and SubnetMax: 10.244.99.0.',
      remediation: {
        commands: ['flannel-bigip validate --fix', 'flannel-bigip apply'],
        interrupts: 'nothing',
      },
    });
  });

  it.each([
    [[105], 'Set SubnetMin: 10.244.101.0 and SubnetMax: 10.244.110.0.'],
    [[11, 105], 'would take subnets from running nodes'],
  ])('advises no command that would take a subnet from the nodes %j', (octets, advice) => {
    const check = diagnoseWithNodes(...octets);
    expect(check).toMatchObject({ status: 'fail', advice: expect.stringContaining(advice) });
    expect(check?.remediation).toBeFalsy();
  });
});

it.each([
  ['not a node gets no command', 'stopped', undefined],
  ['a node without a lease gets a flanneld restart', host().flanneld, 'systemctl restart flanneld'],
] as const)('a host that is %s', (_, flanneld, command) => {
  const hostWithoutFlannel = host({ flanneld, links: [], subnetEnv: { path: '/run', text: null } });
  const { checks } = diagnoseSite({
    host: read(hostWithoutFlannel),
    nodes: NOT_READ,
    bigip: NOT_READ,
  });
  const hostChecks = checks.filter(({ id }) => id === 'linux-node' || id === 'linux-flanneld');
  expect(hostChecks.flatMap(({ remediation }) => remediation?.commands ?? [])).toEqual(
    command ? [command] : [],
  );
});

it.each([
  ['a service', {}, ['flannel-bigip node repair', 'systemctl restart flanneld']],
  [
    'a pod',
    { isPod: true },
    [
      'flannel-bigip node repair',
      'kubectl delete pod -A -l app=flannel --field-selector spec.nodeName=node-11',
      "kubectl delete pod -A -l 'app!=flannel,k8s-app in (canal,flannel)' --field-selector spec.nodeName=node-11",
    ],
  ],
] as const)('flanneld is restarted as %s', (_, parts, commands) => {
  const { flanneld } = host();
  if (typeof flanneld === 'string') throw new Error('it does not run');
  const hostWithoutEntries = host({
    flanneld: { ...flanneld, ...parts },
    routes: [],
    neighbours: [],
    fdb: [],
  });
  const { checks } = diagnoseSite({ host: read(hostWithoutEntries), bigip: NOT_READ });
  expect(findFirstFailure(checks)?.remediation?.commands).toEqual(commands);
});

describe('the etcd v2 and v3 stores', () => {
  const v2 = (parts = {}) => buildSnapshot({ api: 'v2', config: null, ...parts });

  it('warns about flannel keys in the unused store', () => {
    expect(listProblemIds({ other: v2({ leases: [node(30)] }) })).toEqual({
      failed: [],
      warned: ['etcd-store'],
    });
  });

  it("fails with a single fix if the BIG-IP's lease is in the unused store", () => {
    const { checks } = diagnoseSite({
      keys: buildSnapshot({ leases: [node(11), node(12)] }),
      other: v2({ leases: [reservation(BIGIP_KEY, RESERVATION)] }),
      host: NOT_READ,
    });
    expect(idsOf(checks, 'fail')).toEqual(['etcd-store']);
    expect(findFirstFailure(checks)?.remediation?.commands).toEqual([
      'flannel-bigip apply --etcd-api v3',
      'flannel-bigip remove 10.244.100.0-24 --etcd-api v2',
    ]);
  });

  it('suggests the other store if the node leases are there', () => {
    const { checks } = diagnoseSite({
      keys: buildSnapshot({ leases: [reservation(BIGIP_KEY, RESERVATION)] }),
      other: v2({ leases: [node(11), node(12)] }),
      ...ETCD_ALONE,
    });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'etcd-store',
      remediation: { commands: ['flannel-bigip doctor --etcd-api v2'] },
    });
  });
});

describe('an empty etcd prefix', () => {
  it('gets no command, because apply would create a second network under a misspelled prefix', () => {
    const { checks } = diagnoseSite(etcd({ config: null, leases: [] }));
    const failure = findFirstFailure(checks);

    expect({ id: failure?.id, remediation: failure?.remediation }).toEqual({
      id: 'etcd-config',
      remediation: undefined,
    });
    expect(failure?.advice).toContain('Check --prefix');
  });
});

it('shows the blocking error and its fix instead of suggesting apply', () => {
  const { checks } = diagnoseSite({
    ...etcd({ leases: [node(20, { PublicIP: '10.1.10.245' })] }),
    ...ETCD_ALONE,
  });
  const missingLeaseCheck = checks.find(({ rule }) => rule === 'bigip-lease-missing');
  expect(missingLeaseCheck?.advice).toMatch(
    /because it blocks `apply`\. .*\nSet publicIP to the BIG-IP's own underlay/,
  );
});

it('warns that deleting an unparsable key interrupts traffic with etcd v3', () => {
  const getFailureForApi = (api: 'v2' | 'v3') => {
    const { checks } = diagnoseSite(etcd({ api, leases: [...LEASES, reservation('bigip', 'x')] }));
    return findFirstFailure(checks)?.remediation?.interrupts;
  };

  expect(getFailureForApi('v3')).toMatch(
    /^With flannel v0\.21\.3 to v0\.28\.9, traffic between nodes/,
  );
  expect(getFailureForApi('v2')).toMatch(/^Restarting flanneld interrupts no traffic/);
});

describe('problems in etcd', () => {
  it.each<[what: string, parts: Parts, failedIds: string[], commands?: string[]]>([
    [
      'an empty lease that makes old flanneld releases ignore new leases',
      etcd({ api: 'v2', leases: [...LEASES, reservation('10.244.110.0-24', '')] }),
      ['etcd-leases'],
      ['flannel-bigip remove 10.244.110.0-24', 'systemctl restart flanneld   # on every node'],
    ],
    [
      'several empty leases that make newer releases delete their routes',
      etcd({
        leases: [...LEASES, reservation('10.244.110.0-24', ''), reservation('10.244.111.0-24', '')],
      }),
      ['etcd-leases'],
      [
        'flannel-bigip remove 10.244.110.0-24 10.244.111.0-24',
        'systemctl restart flanneld   # on every node where it was already running when the invalid lease was written',
      ],
    ],
    [
      "the BIG-IP's own lease, which flannel cannot read",
      etcd({ leases: [node(11), node(12), reservation(BIGIP_KEY, '{')] }),
      ['etcd-bigip-lease'],
      [
        'flannel-bigip apply',
        'systemctl restart flanneld   # on every node where it was already running when the invalid lease was written',
      ],
    ],
    [
      "a node with the BIG-IP's public IP",
      etcd({ leases: [...LEASES, node(50, { PublicIP: '10.1.10.245' })] }),
      ['etcd-leases'],
    ],
    ['a config that is not JSON', etcd({ config: '{' }), ['etcd-config'], ['flannel-bigip apply']],
    [
      'a config of another backend',
      etcd({ config: { ...NETWORK, Backend: { Type: 'host-gw' } } }),
      ['etcd-config'],
    ],
  ])('%s', (_what, parts, ids, commands) => {
    const { checks } = diagnoseSite({ ...parts, ...ETCD_ALONE });
    expect(idsOf(checks, 'fail')).toEqual(ids);
    if (commands) expect(findFirstFailure(checks)?.remediation?.commands).toEqual(commands);
  });

  it('suggests static routes instead of changing a running host-gw backend', () => {
    const { checks } = diagnoseSite(etcd({ config: { ...NETWORK, Backend: { Type: 'host-gw' } } }));
    const failure = findFirstFailure(checks);
    expect({ remediation: failure?.remediation, advice: failure?.advice }).toEqual({
      remediation: undefined,
      advice:
        'If the config in etcd is correct, keep it instead. Set Type: host-gw under network.Backend, and change the entry for bigip-1 to { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 } in the site file.',
    });
  });

  it('reports a wrong VNI as a config failure, and not as a device failure', () => {
    const config = { ...NETWORK, Backend: { Type: 'vxlan', VNI: 100 } };
    const { checks } = diagnoseSite(etcd({ config }));
    expect(idsOf(checks, 'fail')).toEqual(['etcd-config']);
    expect(findFirstFailure(checks)).toMatchObject({
      expected: 'Backend.VNI 1',
      found: 'Backend.VNI 100',
      remediation: { commands: ['flannel-bigip apply'] },
    });
  });

  it('does not suggest deleting reservations that may belong to nodes', () => {
    const leases = [...LEASES, ...[110, 111].map((n) => reservation(`10.244.${n}.0-24`, lease(n)))];
    const { checks } = diagnoseSite({ ...etcd({ leases }), ...ETCD_ALONE });
    const warnings = checks.filter(({ status }) => status === 'warn');
    expect(warnings.map(({ id, remediation }) => [id, remediation?.commands])).toEqual([
      ['etcd-leases', undefined],
    ]);
  });

  it("fails if the lease's MAC differs from the tunnel's with vtepMAC: device", () => {
    const site = buildSite({
      bigips: [{ ...BIGIP, vtepMAC: 'device', management: { url: 'https://10.1.20.4' } }],
    });
    const bigip = read(device({ mac: '00:0c:29:00:00:01' }));
    expect(listProblemIds({ bigip, site }).failed).toEqual(['etcd-bigip-lease']);
  });
});

function lease(n: number): string {
  const BackendData = { VtepMAC: macOf(n) };
  return JSON.stringify({ PublicIP: `10.1.10.${n}`, BackendType: 'vxlan', BackendData });
}

describe("the local node's kernel state", () => {
  const healthy = host();

  it('checks both address families in a dual-stack network', () => {
    const mac6 = '00:0c:29:2e:db:2f';
    const value = {
      PublicIP: '10.1.10.245',
      PublicIPv6: 'fd00:10:1::245',
      BackendType: 'vxlan',
      BackendData: { VtepMAC: BIGIP_MAC },
      BackendV6Data: { VtepMAC: mac6 },
    };
    const ipv6LeaseFields = {
      PublicIPv6: 'fd00:10:1::11',
      BackendV6Data: { VtepMAC: '0a:00:00:00:06:11' },
    };
    const leases = [
      node(11, ipv6LeaseFields, '10.244.11.0-24&fd00:10:244:11::-64'),
      reservation('10.244.100.0-24&fd00:10:244:64::-64', JSON.stringify(value)),
    ];
    const dev = 'flannel-v6.1';
    const gateway = 'fd00:10:244:64::';
    const route = { dst: `${gateway}/64`, gateway, dev, metric: 1024, type: 'unicast' };
    const neighbour = { dst: gateway, mac: mac6, dev, isPermanent: true };
    const state = host({
      routes: healthy.routes.slice(1),
      neighbours: [...healthy.neighbours.slice(1), neighbour],
      fdb: [...healthy.fdb.slice(1), { mac: mac6, dst: 'fd00:10:1::245', dev, isPermanent: true }],
    });
    const site = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    const parts = { ...etcd({ config: DUAL_NETWORK, leases }), nodes: NOT_READ, bigip: NOT_READ };
    expect(listProblemIds({ ...parts, host: read(state), site }).failed).toEqual(['linux-route']);
    const hostWithRoute = host({ ...state, routes: [...state.routes, route] });
    expect(listProblemIds({ ...parts, host: read(hostWithRoute), site }).failed).toEqual([]);
  });

  it('expects underlay routes and no ARP or FDB entries with DirectRouting', () => {
    const config = { ...NETWORK, Backend: { Type: 'vxlan', DirectRouting: true } };
    const state = host({
      routes: healthy.routes.map((route, i) => ({
        ...route,
        gateway: i === 0 ? '10.1.10.12' : '10.1.10.245',
        dev: 'eth0',
      })),
      neighbours: [],
      fdb: [],
    });
    const site = buildSite({ network: config });
    expect(listProblemIds({ ...etcd({ config }), host: read(state), site }).failed).toEqual([]);
  });

  it('reports many missing entries as one failure with one fix', () => {
    const nodes = Array.from({ length: 60 }, (_, i) => node(i + 11));
    const leases = [...nodes, reservation(BIGIP_KEY, RESERVATION)];
    const { checks } = diagnoseSite({ ...etcd({ leases }), nodes: NOT_READ, bigip: NOT_READ });
    expect(idsOf(checks, 'fail')).toEqual(['linux-flanneld']);
    expect(findFirstFailure(checks)?.remediation?.commands).toEqual([
      'flannel-bigip node repair',
      'systemctl restart flanneld',
    ]);
  });

  it('does not report stale entries when the leases belong to another network', () => {
    const others = [node(71, {}, '10.244.71.0-24'), reservation(BIGIP_KEY, RESERVATION)];
    const { checks } = diagnoseSite({
      ...etcd({ leases: others }),
      nodes: NOT_READ,
      bigip: NOT_READ,
    });
    expect(idsOf(checks, 'fail')).toEqual(['linux-node']);
    const entryCheckIds = ['linux-route', 'linux-arp', 'linux-fdb'];
    expect(idsOf(checks, 'warn').filter((id) => entryCheckIds.includes(id))).toEqual([]);
  });

  it.each<[what: string, links: typeof healthy.links, removal: string[]]>([
    [
      'only a device with another VNI',
      [
        ...healthy.links.slice(0, 2),
        link('flannel.7', { vxlan: { vni: 7, port: 8472, local: '10.1.10.11', underlay: 'eth0' } }),
      ],
      [],
    ],
    [
      'a device with the wrong local address',
      healthy.links.map((hostLink) =>
        hostLink.vxlan
          ? { ...hostLink, vxlan: { ...hostLink.vxlan, local: '10.1.10.99' } }
          : hostLink,
      ),
      ['ip link del flannel.1'],
    ],
  ])(
    "with %s, suggests recreating the device with the lease's MAC, and restarting flanneld",
    (_what, links, removal) => {
      const { checks } = diagnoseSite({ host: read(host({ links })) });
      expect(findFirstFailure(checks)).toMatchObject({
        id: 'linux-device',
        remediation: {
          commands: [
            ...removal,
            `ip link add flannel.1 address ${macOf(11)} type vxlan id 1 local 10.1.10.11 dev eth0 dstport 8472 nolearning`,
            'systemctl restart flanneld',
          ],
        },
      });
    },
  );

  it('accepts a node behind NAT, whose lease has a non-local IP', () => {
    const leases = [node(11, { PublicIP: '203.0.113.11' }), ...LEASES.slice(1)];
    const parts = { ...etcd({ leases }), nodes: NOT_READ, bigip: NOT_READ };
    expect(listProblemIds(parts)).toEqual({ failed: [], warned: [] });
  });

  it('skips the bridge check if no bridge exists yet', () => {
    const links = healthy.links.filter(({ name }) => name !== 'docker0');
    const { checks } = diagnoseSite({ host: read(host({ links })) });
    expect(checks.filter(({ id }) => id === 'linux-bridge')).toMatchObject([{ status: 'skip' }]);
    expect(idsOf(checks, 'fail')).toEqual([]);
  });

  it('warns about strict rp_filter on the flannel device', () => {
    const rpFilter = { all: 1, eth0: 0, 'flannel.1': 0 };
    expect(listProblemIds({ host: read(host({ rpFilter })) })).toEqual({
      failed: [],
      warned: ['linux-rp-filter'],
    });
  });
});

/** What moved through the device while nothing was answered. */
const UNANSWERED = { sent: 9, received: 0, unsent: 0, misrouted: 0 };

describe('lost pings', () => {
  const lost = trace().pings.map((ping) => ({ ...ping, received: 0 }));
  const bigipWithoutMembers = read(device({ members: [] }));
  const answers = { ping: 'answers', udp: 'silent' } as const;

  it.each<
    [what: string, parts: Parameters<typeof trace>[0], failedIds: string[], warned: string[]]
  >([
    ['in the underlay network', { pings: lost, underlay: answers }, ['packets'], []],
    [
      'because the VTEP address is unreachable',
      { pings: lost, underlay: { ...answers, ping: 'unreachable' } },
      ['linux-underlay'],
      [],
    ],
    [
      'because the UDP port is closed',
      { pings: lost, underlay: { ...answers, udp: 'refused' } },
      ['linux-underlay'],
      [],
    ],
    [
      'while the VTEP address ignores pings',
      { pings: lost, underlay: { ...answers, ping: 'silent' } },
      ['packets'],
      ['linux-underlay'],
    ],
    [
      'only at full size',
      { pings: trace().pings.map((ping) => (ping.size > 84 ? { ...ping, received: 0 } : ping)) },
      ['packets'],
      [],
    ],
  ])('are a failure if they are lost %s', (_what, parts, failedIds, warned) => {
    expect(
      listProblemIds({ bigip: bigipWithoutMembers, host: read(host({ traces: [trace(parts)] })) }),
    ).toEqual({
      failed: failedIds,
      warned,
    });
  });

  it.each<
    [what: string, parts: Parameters<typeof trace>[0], failedIds: string[], warned: string[]]
  >([
    ['a warning if no reply arrives', { moved: { ...UNANSWERED, received: 0 } }, [], ['packets']],
    [
      'a failure if they do not leave this host',
      { moved: { ...UNANSWERED, unsent: 9 } },
      ['packets'],
      [],
    ],
    [
      'a failure if this host drops the replies',
      { moved: { ...UNANSWERED, received: 9 } },
      ['packets'],
      [],
    ],
  ])('with healthy monitors are %s', (_what, parts, failedIds, warned) => {
    const traces = [trace({ pings: lost, underlay: answers, ...parts })];
    expect(listProblemIds({ host: read(host({ traces })) })).toEqual({ failed: failedIds, warned });
  });

  it.each<[state: string, bigip: Parts['bigip'], causes: string[]]>([
    ['was not read', NOT_READ, ['wrong MAC', 'no entries', 'firewalls']],
    [
      'has no ARP entry for the pod',
      read(device({ members: [], arp: [] })),
      ['no entries', 'firewalls'],
    ],
    ['has the right tunnel and entries', bigipWithoutMembers, ['firewalls']],
  ])('have only the causes that remain possible if the BIG-IP %s', (_state, bigip, causes) => {
    const traces = [trace({ pings: lost, underlay: answers, moved: UNANSWERED, droppedBy: [] })];
    const { checks } = diagnoseSite({ ...(bigip && { bigip }), host: read(host({ traces })) });
    const advice = String(checks.find(({ id }) => id === 'packets')?.advice);
    expect(advice.match(/wrong MAC|no entries|firewalls/g)).toEqual(causes);
  });

  it('are not attributed to an unreachable API server', () => {
    const traces = [trace({ pings: lost, underlay: answers })];
    const parts = {
      bigip: bigipWithoutMembers,
      host: read(host({ traces })),
      nodes: failed('no route'),
    };
    expect(listProblemIds(parts).failed).toEqual(['nodes-reachable', 'packets']);
  });

  it('identify the iptables rule, and the fix inserts an ACCEPT rule before it', () => {
    const rule = '-A FORWARD -s 10.0.0.0/8 -j DROP';
    const droppedBy = [
      { tool: 'iptables', table: 'filter', chain: 'FORWARD', rule, number: 4, packets: 6 },
    ];
    const traces = [trace({ pings: lost, droppedBy, underlay: answers })];
    const { checks } = diagnoseSite({ bigip: bigipWithoutMembers, host: read(host({ traces })) });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'linux-packet-filter',
      found: `iptables: ${rule} (6 packets)`,
      remediation: {
        commands: ['iptables -I FORWARD 4 -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT'],
      },
    });
  });

  const firewalld = 'inet firewalld filter_INPUT';
  it.each([
    [
      'and names firewalld if replies arrived',
      9,
      firewalld,
      'linux-packet-filter',
      'firewall-cmd --add-port=8472/udp',
    ],
    [
      'and names Calico, without a command, if replies arrived',
      9,
      'ip calico filter-INPUT',
      'linux-packet-filter',
    ],
    ['but does not blame it if no reply arrived', 0, firewalld, 'packets'],
  ])('make doctor inspect nftables, %s', (_what, filtered, name, id, command?: string) => {
    const moved = { sent: 9, received: 0, unsent: 0, misrouted: 0, filtered };
    const nftChains = [{ hook: 'input', name }];
    const parts = { pings: lost, droppedBy: [], underlay: answers, moved, nftChains };
    const { checks } = diagnoseSite({
      bigip: bigipWithoutMembers,
      host: read(host({ traces: [trace(parts)] })),
    });
    const failure = findFirstFailure(checks);
    expect({ id: failure?.id, commands: failure?.remediation?.commands[0] }).toEqual({
      id,
      commands: command,
    });
  });

  it('are attributed to VMware NSX only on its default ports', () => {
    const parts = { pings: lost, droppedBy: [], underlay: answers };
    const advice = (Port: number) => {
      const network = { ...NETWORK, Backend: { Type: 'vxlan', Port } };
      const site = buildSite({ network });
      const state = read(host({ traces: [trace(parts)] }));
      const { checks } = diagnoseSite({ bigip: bigipWithoutMembers, host: state, site });
      return checks.find(({ id }) => id === 'packets')?.advice ?? '';
    };
    expect(advice(8472)).toMatch(/VMware NSX.*interrupts traffic/);
    expect(advice(8473)).not.toContain('VMware NSX');
  });

  it('leave the packet filter check skipped without root or a pod', () => {
    const traces = [
      trace({
        pings: trace()
          .pings.slice(2, 3)
          .flatMap((ping) => [ping, ping]),
      }),
    ];
    const { checks } = diagnoseSite({
      bigip: bigipWithoutMembers,
      host: read(host({ traces, isRoot: false, pod: null })),
    });
    expect(checks.find(({ id }) => id === 'linux-packet-filter')).toMatchObject({ status: 'skip' });
    expect(idsOf(checks, 'fail')).toEqual([]);
  });
});

describe('flanneld', () => {
  it.each([
    ['is the first failure if it is not running', 'stopped', ['systemctl start flanneld']],
    [
      'is restarted if it logs a watch error',
      { since: '', release: null, complaint: 'watch subnets: unexpected end of JSON input' },
      ['systemctl restart flanneld'],
    ],
  ] as const)('%s', (_what, flanneld, commands) => {
    const { checks } = diagnoseSite({ host: read(host({ flanneld })) });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'linux-flanneld',
      remediation: { commands },
    });
  });

  it('fails for a missing network config only if etcd has one', () => {
    const complaint = "Couldn't fetch network config: 100: Key not found";
    const state = read(host({ flanneld: { since: '', release: null, complaint } }));
    expect(listProblemIds({ host: state }).failed).toEqual(['linux-flanneld']);
    expect(listProblemIds({ host: state, ...etcd({ config: null }) }).failed).toEqual([
      'etcd-config',
    ]);
  });
});

describe('Node annotations, taints and readiness', () => {
  const vniFirst = (n: number) => ({
    ...kubeNode(n).annotations,
    'flannel.alpha.coreos.com/backend-data': JSON.stringify({ VNI: 1, VtepMAC: macOf(n) }),
  });
  const oneOdd = read([kubeNode(11, { annotations: vniFirst(11) }), kubeNode(12)]);

  it.each<[what: string, parts: Parts, failedIds: string[], warnedIds: string[]]>([
    [
      'VNI first, read by an old CIS',
      { nodes: oneOdd, cisVersion: '1.14.0' },
      ['nodes-annotations'],
      [],
    ],
    [
      'VNI first, read by a CIS that is not known',
      { nodes: oneOdd, cisVersion: null },
      [],
      ['nodes-annotations'],
    ],
    [
      'a NoExecute taint under a CIS that leaves such Nodes out',
      { nodes: read([kubeNode(11, { noExecute: ['ha'] }), kubeNode(12)]), cisVersion: '2.4.1' },
      ['nodes-cis'],
      [],
    ],
    [
      'a NoExecute taint under a newer one',
      { nodes: read([kubeNode(11, { noExecute: ['ha'] }), kubeNode(12)]) },
      [],
      [],
    ],
    [
      'not Ready',
      { nodes: read([kubeNode(11, { isReady: false }), kubeNode(12)]) },
      [],
      ['nodes-cis'],
    ],
  ])('%s', (_what, parts, failedIds, warnedIds) => {
    expect(listProblemIds({ bigip: NOT_READ, ...parts })).toEqual({
      failed: failedIds,
      warned: warnedIds,
    });
  });

  it('prefers a CIS upgrade to removing a taint, and never removes the taint of an unreachable node', () => {
    const noExecute = ['node.kubernetes.io/unreachable', 'dedicated'];
    const nodes = read([kubeNode(11, { noExecute, isReady: false }), kubeNode(12)]);
    const { checks } = diagnoseSite({ nodes, cisVersion: '2.4.1' });
    const cisChecks = checks.filter(({ id }) => id === 'nodes-cis');
    expect(cisChecks.map(({ remediation, advice }) => ({ remediation, advice }))).toEqual([
      {
        remediation: undefined,
        advice:
          'Upgrade to CIS 2.15.0 or later. Alternatively, if any pod may run on the Node, remove the taint:\n  kubectl taint node node-11 dedicated:NoExecute-',
      },
      {
        remediation: undefined,
        advice: 'Run `kubectl describe node node-11` to see why the Node is not Ready.',
      },
    ]);
  });

  it('reports many unannotated Nodes as one failure with one command', () => {
    const leases = Array.from({ length: 30 }, (_, i) => node(i + 11));
    const nodes = read(Array.from({ length: 30 }, (_, i) => kubeNode(i + 11, { annotations: {} })));
    const parts = { ...etcd({ leases: [...leases, ...LEASES.slice(2)] }), nodes };
    const { checks } = diagnoseSite({ ...parts, host: NOT_READ, bigip: NOT_READ });
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'nodes-annotations', remediation: { commands: ['flannel-bigip apply'] } },
    ]);
    expect(findFirstFailure(checks)?.subjects).toHaveLength(30);
  });

  describe('with cis: false', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    const unannotated = [11, 12].map((n) => kubeNode(n, { annotations: {} }));
    const listNodeProblems = (parts: Parts) =>
      diagnoseSite({ site, nodes: read(unannotated), ...parts }).checks.filter(
        ({ id, status }) => id.startsWith('nodes-') && (status === 'fail' || status === 'warn'),
      );

    it('ignores missing annotations, taints and leases without a Node', () => {
      const nodes = read([kubeNode(11, { annotations: {}, noExecute: ['ha'] })]);
      expect(listNodeProblems({ nodes, cisVersion: '2.4.1' })).toEqual([]);
    });

    it('reports a Node without a lease, and does not mention CIS', () => {
      const problems = listNodeProblems({ nodes: read([...unannotated, kubeNode(13)]) });
      expect(problems).toMatchObject([{ id: 'nodes-lease', status: 'fail' }]);
      expect(JSON.stringify(problems)).not.toMatch(/CIS|annotat/);
    });

    it.each<[what: string, tunnel: string | undefined, parts: Parts, failedIds: string[]]>([
      ['uses the tunnel', device().tunnel?.path, {}, ['nodes-annotations']],
      ['may use the unread tunnel', '/Common/other', { bigip: NOT_READ }, ['nodes-annotations']],
      ['uses another tunnel', '/Common/other', {}, []],
    ])('checks the annotations only as needed if a CIS Deployment %s', (_, tunnel, parts, ids) => {
      const cis = { name: 'cis', version: '2.16.1', agent: 'as3', makesRoutes: false };
      const cisDeployments = [{ ...cis, tunnel: tunnel ?? null, poolMemberType: 'cluster' }];
      expect(idsOf(listNodeProblems({ ...parts, cisDeployments }), 'fail')).toEqual(ids);
    });
  });
});

describe("the BIG-IP's tunnel and FDB", () => {
  it.each<[what: string, parts: Parameters<typeof device>[0], failedIds: string[]]>([
    [
      'tolerates the FDB record of a removed node',
      { fdb: [...device().fdb, { mac: macOf(99), endpoint: '10.1.10.99', description: null }] },
      [],
    ],
    [
      "fails for an FDB record with a node's old MAC",
      { fdb: [{ mac: macOf(99), endpoint: '10.1.10.11', description: null }] },
      ['bigip-fdb'],
    ],
    [
      'fails for a tunnel MAC that differs from the site file',
      { mac: '00:0c:29:00:00:01' },
      ['bigip-tunnel'],
    ],
  ])('%s', (_what, parts, failedIds) => {
    expect(listProblemIds({ bigip: read(device(parts)), silent: ALL_ADDRESSES }).failed).toEqual(
      failedIds,
    );
  });

  it('suggests apply for missing FDB records without CIS', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    const { checks } = diagnoseSite({
      bigip: read(device({ fdb: [], arp: [] })),
      nodes: NOT_READ,
      site,
      silent: ALL_ADDRESSES,
    });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'bigip-fdb',
      remediation: { commands: ['flannel-bigip apply'] },
    });
  });
});

describe('pool health', () => {
  const member = (address: string, monitored: 'up' | 'down') => ({
    pool: '/k8s/web',
    address,
    monitored,
  });
  it.each<[what: string, members: ReturnType<typeof member>[], status: string]>([
    ['no pod is monitored', [], 'skip'],
    [
      'one of two pods is down',
      [member('10.244.11.2', 'down'), member('10.244.11.3', 'up')],
      'warn',
    ],
    ['a single pod is down', [member('10.244.11.2', 'down'), member('10.244.12.2', 'up')], 'warn'],
    [
      'both pods of a node are down',
      [member('10.244.11.2', 'down'), member('10.244.11.3%0', 'down'), member('10.244.12.2', 'up')],
      'fail',
    ],
    [
      'the only pod of each node is down',
      [member('10.244.11.2', 'down'), member('10.244.12.2', 'down')],
      'fail',
    ],
  ])('follows the monitors: %s', (_what, members, status) => {
    const { checks } = diagnoseSite({ bigip: read(device({ members })) });
    expect(checks.find(({ id }) => id === 'bigip-pools')?.status).toBe(status);
  });

  it('suggests disabling checksum offload if monitors fail while pings succeed', () => {
    const members = [member('10.244.11.2', 'down'), member('10.244.12.2', 'down')];
    const { checks } = diagnoseSite({ bigip: read(device({ members })) });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'bigip-pools',
      advice: expect.stringContaining('ethtool -K flannel.1 tx-checksum-ip-generic off'),
    });
  });
});
