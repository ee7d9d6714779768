import type {
  Check,
  CheckStatus,
  Observations,
} from '../../../../../src/commands/doctor/pure/check.ts';
import {
  concludeDiagnosis,
  type Diagnosis,
} from '../../../../../src/commands/doctor/pure/diagnose.ts';
import { type CheckFinding, Report } from '../../../../../src/commands/doctor/pure/findings.ts';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import type { DecodedSnapshot, StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { CisDeployment } from '../../../../../src/core/model/cis.ts';
import { CliError, EXIT } from '../../../../../src/core/model/errors.ts';
import type { HostState, Link, PacketTrace } from '../../../../../src/core/model/host.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type {
  BigipPingResults,
  ObservedBigip,
  ObservedState,
  ReadResult,
} from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import type { Traffic } from '../../../../../src/core/traffic/traffic.ts';
import { diagnose, renderWithoutFlags } from '../../../../support/diagnosis.ts';
import { IN_SYNC_DEVICE } from '../../../core/plan/bigip/states.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  node,
  RESERVATION,
  reservation,
} from '../../../snapshots.ts';

/** A healthy site for tests to break: nodes 11 and 12 of `10.1.10.N`, doctor runs on 11. */
export const BIGIP_MAC = '00:0c:29:2e:db:2e';

export function macOf(n: number): string {
  return `0a:00:00:00:00:${n.toString(16).padStart(2, '0')}`;
}

export const LEASES: readonly StoredKey[] = [
  node(11),
  node(12),
  reservation(BIGIP_KEY, RESERVATION),
];

export function link(name: string, parts: Partial<Link> = {}): Link {
  return { name, isUp: true, mtu: 1500, mac: '', kind: null, addresses: [], vxlan: null, ...parts };
}

/** Packets of which none is lost. */
export function trace(parts: Partial<PacketTrace> = {}): PacketTrace {
  const ping = { from: '10.244.11.2', isPod: true, sent: 3, received: 3, said: null };
  return {
    to: '10.244.100.10',
    route: { dst: '', gateway: null, dev: 'flannel.1', metric: 0, type: 'unicast', table: null },
    pings: [
      { ...ping, size: 84 },
      { ...ping, size: 1450 },
      { ...ping, size: 84, from: '10.244.11.0', isPod: false },
    ],
    moved: { sent: 9, received: 9, unsent: 0, misrouted: 0 },
    droppedBy: null,
    nftChains: [],
    underlay: null,
    ...parts,
  };
}

export function host(parts: Partial<HostState> = {}): HostState {
  const entries = [
    { subnet: '10.244.12.0', mac: macOf(12), ip: '10.1.10.12' },
    { subnet: '10.244.100.0', mac: BIGIP_MAC, ip: '10.1.10.245' },
  ];
  const dev = 'flannel.1';
  return {
    hostname: 'node-11',
    kernel: '6.1.0',
    isRoot: true,
    links: [
      link('eth0', { addresses: [{ address: '10.1.10.11', length: 24 }] }),
      link('docker0', { kind: 'bridge', addresses: [{ address: '10.244.11.1', length: 24 }] }),
      link(dev, {
        kind: 'vxlan',
        mtu: 1450,
        mac: macOf(11),
        addresses: [{ address: '10.244.11.0', length: 32 }],
        vxlan: { vni: 1, port: 8472, local: '10.1.10.11', underlay: 'eth0' },
      }),
    ],
    routes: entries.map(({ subnet }) => ({
      dst: `${subnet}/24`,
      gateway: subnet,
      dev,
      metric: 0,
      type: 'unicast',
    })),
    neighbours: entries.map(({ subnet, mac }) => ({ dst: subnet, mac, dev, isPermanent: true })),
    fdb: entries.map(({ mac, ip }) => ({ mac, dst: ip, dev, isPermanent: true })),
    forwarding: { ipv4: true, ipv6: true },
    rpFilter: { all: 0, eth0: 0, 'flannel.1': 0 },
    subnetEnv: { path: '/run/flannel/subnet.env', text: 'FLANNEL_SUBNET=10.244.11.1/24\n' },
    flanneld: { since: '2026-01-01T00:00:00.000Z', release: 'v0.20.0', complaint: null },
    pod: '10.244.11.2',
    traces: [trace()],
    ...parts,
  };
}

export function kubeNode(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  return {
    name: `node-${n}`,
    resourceVersion: '1',
    internalIPs: [`10.1.10.${n}`],
    externalIPs: [],
    podCIDR: null,
    podCIDRs: [],
    labels: {},
    annotations: buildFlannelAnnotations(`10.1.10.${n}`, macOf(n)),
    isReady: true,
    noExecute: [],
    ...parts,
  };
}

/** A BIG-IP that is as the site declares it, with CIS's records of both nodes, and a pod of each in a pool. */
export function device(parts: Partial<DeviceState> = {}): DeviceState {
  const fdb = [11, 12].map((n) => ({ mac: macOf(n), endpoint: `10.1.10.${n}`, description: null }));
  const members = [11, 12].map((n) => ({
    pool: '/k8s/web',
    address: `10.244.${n}.2`,
    monitored: 'up' as const,
  }));
  const arp = [11, 12].map((n) => ({
    path: `/Common/k8s-10.244.${n}.2`,
    ipAddress: `10.244.${n}.2`,
    macAddress: macOf(n),
    description: null,
  }));
  return { ...IN_SYNC_DEVICE, fdb, arp, members, ...parts };
}

export function read<T>(value: T, at = 'there'): ReadResult<T> {
  return { state: 'read', at, value };
}

export function failed(message: string): Extract<ReadResult<never>, { state: 'failed' }> {
  const error = new CliError(message, { exit: EXIT.failed, fix: 'see to it' });
  return { state: 'failed', at: 'there', why: error };
}

export const NOT_READ = { state: 'skipped', why: 'it is left out' } as const;

/** The EndpointSlices that match the pool members of the healthy site. */
export function healthySlices(): ObservedState['serviceSlices'] {
  const ready = device().members.map(({ address }) => address);
  return createReading([{ service: 'shop/web', ports: ['http'], ready, notReady: [] }]);
}

/** The addresses that no longer reply once the BIG-IP has lost its path to both nodes. Its monitors notice that only later. */
export const ALL_ADDRESSES = [11, 12].flatMap((n) => [`10.244.${n}.0`, `10.244.${n}.2`]);

/** The parts of the healthy site that a test can override. The BIG-IP is always named bigip-1. */
export interface Parts {
  readonly keys?: DecodedSnapshot;
  readonly other?: DecodedSnapshot;
  readonly etcd?: ObservedState['etcd'];
  readonly nodes?: ObservedState['nodes'];
  readonly host?: ObservedState['host'];
  readonly bigip?: ReadResult<DeviceState>;
  readonly cisVersion?: string | null;
  readonly cisDeployments?: readonly CisDeployment[];
  readonly cisResources?: Observations['cisResources'];
  readonly site?: Site;
  readonly findings?: Observations['findings'];
  readonly pods?: ObservedState['pods'];
  readonly serviceSlices?: ObservedState['serviceSlices'];
  /** What became of the BIG-IP's pings, if not those of the healthy site. */
  readonly pings?: Partial<BigipPingResults>;
  /** Addresses of nodes and their pods that do not answer the BIG-IP's pings. */
  readonly silent?: readonly string[];
  readonly requestedPodIPs?: readonly string[];
  readonly waitedMs?: number;
}

/** A running CIS, and a resource that it has published. */
export const PARTS_WITH_CIS = {
  cisDeployments: [
    {
      name: 'cis',
      version: '2.16.1',
      tunnel: IN_SYNC_DEVICE.tunnel?.path ?? null,
      agent: 'as3',
      makesRoutes: false,
      replicas: { desired: 1, available: 1 },
    },
  ],
  cisResources: {
    unread: [],
    resources: [
      {
        kind: 'Service',
        name: 'shop/web',
        hasF5Sign: true,
        poolPath: '/k8s/web',
        rules: [
          {
            port: null,
            protocol: null,
            scheme: null,
            host: null,
            path: null,
            service: 'shop/web',
            servicePort: null,
          },
        ],
      },
    ],
  },
} satisfies Parts;

const TAGS = `"><script>alert(1)</script><img src="https://example.com/x">\u001b[31m&amp;`;

/** A lease and a Node whose names contain HTML and terminal escapes. */
export const PARTS_WITH_MARKUP: Parts = {
  keys: buildSnapshot({ leases: [...LEASES, reservation(TAGS, TAGS)] }),
  nodes: read([kubeNode(11, { name: TAGS }), kubeNode(12)], TAGS),
};

/** The diagnosis of a site, commands written without any flags. */
export function diagnoseSite(parts: Parts = {}) {
  const { keys = buildSnapshot({ leases: LEASES }), other = null, cisVersion = '2.16.1' } = parts;
  const { bigip = read(device()), site = buildSite() } = parts;
  const observedBigip: ReadResult<ObservedBigip> =
    bigip.state === 'read' ? read({ device: bigip.value, unsaved: null }) : bigip;
  const answers = Object.fromEntries(
    ALL_ADDRESSES.map((address) => [address, !parts.silent?.includes(address)]),
  );
  const observations: Observations = {
    site,
    findings: parts.findings ?? [],
    pings: new Map([['bigip-1', { answers, drops: null, failure: null, ...parts.pings }]]),
    takenAt: '2026-01-02T03:04:05.000Z',
    cisVersion,
    cisDeployments: createReading(parts.cisDeployments ?? []),
    cisResources: parts.cisResources,
    requestedPodIPs: parts.requestedPodIPs,
    waitedMs: parts.waitedMs,
    observed: {
      ...NO_OPTIONAL_READINGS,
      etcd:
        parts.etcd ?? read({ keys, other, ttls: new Map(), otherTtls: new Map(), networks: [] }),
      nodes: parts.nodes ?? read([kubeNode(11), kubeNode(12)]),
      host: parts.host ?? read(host()),
      bigips: new Map([['bigip-1', observedBigip]]),
      ...(parts.pods === undefined ? {} : { pods: parts.pods }),
      ...(parts.serviceSlices === undefined ? {} : { serviceSlices: parts.serviceSlices }),
    },
  };
  return diagnose(observations);
}

/** The ids of checks with a status, each once and in their order. */
export function idsOf(checks: readonly Check[], status: CheckStatus): string[] {
  return [...new Set(checks.filter((check) => check.status === status).map(({ id }) => id))];
}

/** Returns the ids of the checks that fail, and of those that warn. */
export function listProblemIds(parts: Parts = {}) {
  const { checks } = diagnoseSite(parts);
  return { failed: idsOf(checks, 'fail'), warned: idsOf(checks, 'warn') };
}

/** Returns the traffic model of `bigip-1`. */
export function trafficOf({ trafficByBigip }: Pick<Diagnosis, 'trafficByBigip'>): Traffic {
  return trafficByBigip.get('bigip-1') as Traffic;
}

/** Runs some checks on their own, and returns their results. */
export function runChecks(
  run: (report: Report) => void,
  diagnosis: Diagnosis = { ...diagnoseSite({}), trafficByBigip: new Map() },
): readonly Check[] {
  const { checks } = renderWithoutFlags(concludeDiagnosis(diagnosis, collectFindings(run), {}));
  return checks.filter(({ isNotApplicable }) => !isNotApplicable);
}

/** Runs checks, and returns their findings in the order in which they were reported. */
export function collectFindings(runChecks: (report: Report) => void): readonly CheckFinding[] {
  const findings: CheckFinding[] = [];
  runChecks(new Report((finding) => findings.push(finding)));
  return findings;
}
