// A restart of CIS can interrupt all traffic, so `doctor` offers it only where nothing milder helps, and only for the right instance.

import { describe, expect, it } from 'vitest';
import { recommendRestart } from '../../../../../../src/commands/doctor/pure/fixes/cis-log.ts';
import {
  BACKEND_DATA,
  buildFlannelAnnotations,
} from '../../../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { LOCAL_TRAFFIC_GROUP } from '../../../../../../src/core/model/bigip/objects.ts';
import type { CisDeployment } from '../../../../../../src/core/model/cis.ts';
import type { ServiceSlice } from '../../../../../../src/core/model/pod.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { BIGIP, buildSite } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  kubeNode,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
} from '../observations.ts';

const POD = '10.244.11.2';
const OTHER_POD = '10.244.12.2';
const WAIT = 'flannel-bigip doctor --wait 1m';
const restartOf = (name: string) => `kubectl -n kube-system rollout restart deployment/${name}`;

const MEMBERS = device().members.map((member) =>
  member.address === POD ? ({ ...member, monitored: 'down' } as const) : member,
);
const WEB_SLICE = { service: 'shop/web', ports: ['http'], ready: [POD, OTHER_POD], notReady: [] };
const WITHOUT_RECORD = { fdb: device().fdb.slice(1) };
const WITHOUT_ENTRY = { arp: device().arp.slice(1) };

function cis(parts: Partial<CisDeployment> = {}): CisDeployment {
  const [running] = PARTS_WITH_CIS.cisDeployments;
  return { ...(running as CisDeployment), version: '1.14.0', partition: 'k8s', ...parts };
}

/** Returns the result about the FDB record or ARP entry without which `POD` is down. */
function findResult(state: Partial<DeviceState>, parts: Parts = {}) {
  const { checks } = diagnoseSite({
    host: NOT_READ,
    bigip: read(device({ members: MEMBERS, ...state })),
    cisVersion: null,
    cisDeployments: [cis()],
    serviceSlices: createReading([WEB_SLICE]),
    silent: [POD, '10.244.11.0'],
    ...parts,
  });
  const expectedId = state.fdb ? 'bigip-fdb' : 'bigip-arp';
  return checks.find(({ id }) => id === expectedId);
}

const listFixCommands = (state: Partial<DeviceState>, parts: Parts = {}) =>
  findResult(state, parts)?.remediation?.commands;

describe('a missing FDB record of an annotated Node', () => {
  it.each<[string, Parts]>([
    ['CIS 1.14.0 polls', {}],
    ['CIS 2.11.0 polls', { cisDeployments: [cis({ version: '2.11.0' })] }],
    ['the release is unknown', { cisDeployments: [cis({ version: null })] }],
    ['the Deployment is unknown', { cisDeployments: [] }],
    ['the wait was shorter than a poll', { waitedMs: 29_000 }],
  ])('fails, and is waited for, if %s', (_, parts) => {
    expect(findResult(WITHOUT_RECORD, parts)).toMatchObject({
      status: 'fail',
      remediation: { commands: [WAIT], interrupts: 'nothing' },
      advice: expect.stringMatching(/still missing, restart CIS\..*may interrupt.*whole partition/),
    });
  });

  it.each<[string, Parts]>([
    ['it is still missing after 30 seconds', { waitedMs: 30_000 }],
    ['CIS 2.11.1 watches the Nodes', { cisDeployments: [cis({ version: '2.11.1' })] }],
    ['the user names a release that watches them', { cisVersion: '2.16.1' }],
    ['CIS is down', { cisDeployments: [cis({ replicas: { desired: 1, available: 0 } })] }],
  ])('gets the restart if %s', (_, parts) => {
    expect(listFixCommands(WITHOUT_RECORD, parts)).toEqual([restartOf('cis')]);
  });

  it('gets advice to wait if it is only a warning, for which doctor --wait would not wait', () => {
    const members = [{ pool: '/k8s/web', address: '10.1.10.12', monitored: 'up' } as const];
    expect(findResult({ ...WITHOUT_RECORD, members })).toMatchObject({
      status: 'warn',
      remediation: undefined,
      advice: expect.stringMatching(/again in a minute.*still missing.*may interrupt/s),
    });
  });

  it('is not waited for if only the CIS of the HA peer polls', () => {
    const peers = [{ hostname: 'lb-2', failoverState: 'active' }];
    const cisDeployments = [
      cis({ name: 'cis-peer', bigipHost: 'lb-2' }),
      cis({ bigipHost: 'lb-1', version: '2.16.1' }),
    ];
    const state = { ...WITHOUT_RECORD, hostname: 'lb-1', peers };
    expect(listFixCommands(state, { cisDeployments })).toEqual([restartOf('cis')]);
  });

  it('is waited for if no CIS is known to be that of this HA unit', () => {
    const peers = [{ hostname: 'lb-2', failoverState: 'active' }];
    expect(listFixCommands({ ...WITHOUT_RECORD, peers })).toEqual([WAIT]);
    expect(findResult({ ...WITHOUT_RECORD, peers })?.advice).toContain('restart only the CIS of');
  });

  it('is not waited for if CIS misreads the annotations', () => {
    const backendData = JSON.stringify({ VNI: 1, VtepMAC: macOf(11) });
    const annotations = { ...kubeNode(11).annotations, [BACKEND_DATA]: backendData };
    const nodes = read([kubeNode(11, { annotations }), kubeNode(12)]);
    expect(findResult(WITHOUT_RECORD, { nodes })?.advice).toContain('misreads the VTEP MAC');
  });

  it('gets the restart if CIS has written no record', () => {
    expect(listFixCommands({ fdb: [] })).toEqual([restartOf('cis')]);
  });

  it.each([
    ['no annotations', {}],
    ['an old MAC', buildFlannelAnnotations('10.1.10.11', macOf(99))],
    ['another IP', buildFlannelAnnotations('10.1.10.99', macOf(11))],
  ])('is not waited for if an ignored Node has %s', (_, annotations) => {
    const result = findResult(WITHOUT_RECORD, {
      site: buildSite({ kubernetes: { ignoreNodes: 'role=edge' } }),
      nodes: read([kubeNode(11, { annotations, labels: { role: 'edge' } }), kubeNode(12)]),
    });
    expect(result?.message).toContain('missing an FDB record');
    expect(JSON.stringify(result)).not.toContain('--wait');
  });

  it('is unlike a missing ARP entry, which no poll writes', () => {
    expect(listFixCommands(WITHOUT_ENTRY)).toEqual([restartOf('cis')]);
  });
});

describe('a missing FDB record if the Nodes were not read, as with --only bigip', () => {
  const site = buildSite({ kubernetes: { kubeconfig: '/etc/kubeconfig' } });
  const serviceSlices = { state: 'not-requested' } as const;
  const parts: Parts = { site, nodes: NOT_READ, cisDeployments: [], serviceSlices };

  it('is waited for', () => {
    expect(findResult(WITHOUT_RECORD, parts)).toMatchObject({
      status: 'fail',
      remediation: { commands: [WAIT], interrupts: 'nothing' },
      advice: expect.stringMatching(/^If .* still missing although .* annotations are correct/),
    });
  });

  const arp = device().arp.map((entry) => ({ ...entry, macAddress: macOf(99) }));
  it.each<[string, Partial<DeviceState>, Parts]>([
    ['the ARP entry of a member has an old MAC', { arp }, {}],
    ['it is still missing after 30 seconds', {}, { waitedMs: 30_000 }],
  ])('gets the restart if %s', (_, state, otherParts) => {
    const result = findResult({ ...WITHOUT_RECORD, ...state }, { ...parts, ...otherParts });
    expect(result?.advice).toContain('Restart CIS.');
    expect(result?.remediation).toBeUndefined();
  });
});

describe('a missing FDB record beside an ARP entry with the old MAC', () => {
  const staleEntry = {
    path: `/Common/k8s-${POD}`,
    ipAddress: POD,
    macAddress: macOf(99),
    description: null,
  };
  const STALE = { ...WITHOUT_RECORD, arp: [staleEntry, ...WITHOUT_ENTRY.arp] };
  const changeMember = (change: Partial<DeviceState['members'][number]>) => ({
    members: MEMBERS.map((member) => (member.address === POD ? { ...member, ...change } : member)),
  });
  const withSlices = (...slices: ServiceSlice[]): Parts => ({
    serviceSlices: createReading(slices),
  });

  it.each<[string, Partial<DeviceState>, Parts]>([
    ['is down', {}, {}],
    ['is not marked down yet', changeMember({ monitored: 'up' }), {}],
    ['has no monitor', changeMember({ monitored: null }), {}],
    ['is down, and the endpoints were not read', {}, { serviceSlices: { state: 'not-requested' } }],
  ])('gets the restart at once if the member %s', (_, state, parts) => {
    expect(findResult({ ...STALE, ...state }, parts)).toMatchObject({
      status: 'fail',
      remediation: {
        commands: [restartOf('cis')],
        interrupts: expect.stringContaining('may interrupt'),
      },
      advice: expect.stringMatching(/^Waiting is not enough.*10\.244\.11\.2.*tmsh delete net arp/s),
    });
  });

  const nextHop = '10.244.100.211';
  const routed = {
    routes: [{ path: '/Common/r', network: '10.244.11.0/24', gateway: nextHop, description: null }],
    arp: [
      ...STALE.arp,
      { ...staleEntry, path: '/Common/n', ipAddress: nextHop, macAddress: macOf(11) },
    ],
  };
  const podRoutes = { site: buildSite({ bigips: [{ ...BIGIP, podRoutes: true }] }) };
  const leftoverEntry = {
    ...staleEntry,
    path: '/Common/k8s-10.244.11.9',
    ipAddress: '10.244.11.9',
  };
  const otherSlice = { ...WEB_SLICE, ready: [OTHER_POD] };
  it.each<[string, Partial<DeviceState>, Parts]>([
    ['the entry is for no pool member', { arp: [...device().arp, leftoverEntry] }, {}],
    ['the pod is gone', {}, withSlices(otherSlice)],
    ['the pod is not ready', {}, withSlices({ ...otherSlice, notReady: [POD] })],
    ['the member is disabled', changeMember({ isDisabled: true }), {}],
    ['the member is forced offline', changeMember({ monitored: null, isForcedOffline: true }), {}],
    [
      'the pool is ignored',
      changeMember({ pool: '/k8s/old' }),
      { site: { ...buildSite(), ignorePools: ['/k8s/old'] } },
    ],
    [
      'CIS does not own the entry',
      { arp: [{ ...staleEntry, path: '/Common/web' }, ...WITHOUT_ENTRY.arp] },
      {},
    ],
    ['a route bypasses the entry', routed, {}],
    ['podRoutes bypasses the entry', routed, podRoutes],
    ['podRoutes will bypass the entry after apply', {}, podRoutes],
  ])('is waited for if %s', (_, state, parts) => {
    expect(listFixCommands({ ...STALE, ...state }, parts)).toEqual([WAIT]);
  });

  const addMember = (pool: string) => ({
    members: [...MEMBERS, { pool, address: '192.0.2.7', port: 5432, monitored: 'up' } as const],
  });
  const outsideSlice = {
    ...WEB_SLICE,
    service: 'shop/database',
    ready: [],
    withoutPod: ['192.0.2.7'],
  };
  const withOutsideEndpoint = withSlices(WEB_SLICE, { ...outsideSlice, isCustom: true });
  const vniFirst = {
    ...kubeNode(11).annotations,
    [BACKEND_DATA]: JSON.stringify({ VNI: 1, VtepMAC: macOf(11) }),
  };
  const unannotated = {
    nodes: read([kubeNode(11), kubeNode(12, { annotations: {}, labels: { role: 'edge' } })]),
  };
  it.each<[string, Partial<DeviceState>, Parts]>([
    ['Another cluster may serve', addMember('/k8s/other'), {}],
    ['is not safe', addMember('/k8s/database'), withOutsideEndpoint],
    [
      'Do not restart CIS if',
      addMember('/k8s/database'),
      { ...withOutsideEndpoint, cisDeployments: [] },
    ],
    [
      'misreads the VTEP MAC',
      {},
      { nodes: read([kubeNode(11, { annotations: vniFirst }), kubeNode(12)]) },
    ],
    [
      'Not annotated: node-12',
      {},
      { ...unannotated, site: buildSite({ kubernetes: { ignoreNodes: 'role=edge' } }) },
    ],
    ['none has a --bigip-url', { peers: [{ hostname: 'lb-2', failoverState: 'active' }] }, {}],
  ])('gets no command to paste, but the obstacle "%s"', (obstacle, state, parts) => {
    expect(findResult({ ...STALE, ...state }, parts)).toMatchObject({
      remediation: undefined,
      advice: expect.stringContaining(obstacle),
    });
  });

  it('gets no restart until all Nodes are annotated', () => {
    const result = findResult(STALE, unannotated);
    expect(result?.because).toBe('nodes-annotations');
    expect(JSON.stringify(result)).not.toContain('restart');
  });
});

describe('a pool member that is an endpoint outside the cluster', () => {
  const OUTSIDE_IP = '192.0.2.7';
  const withMember = (address = OUTSIDE_IP, pool = '/k8s/database') => ({
    members: [...MEMBERS, { pool, address, port: 5432, monitored: 'up' } as const],
  });
  const listSlices = (address = OUTSIDE_IP): ServiceSlice[] => [
    WEB_SLICE,
    { ...WEB_SLICE, service: 'shop/database', ready: [], withoutPod: [address], isCustom: true },
  ];
  const withEndpoint = (address?: string) => ({
    serviceSlices: createReading(listSlices(address)),
  });

  it.each(['/k8s/database', '/k8s/web', '/k8s_AS3/Shared/database'])(
    'is the likely cause of a missing ARP entry in the pool %s, and prevents the restart',
    (pool) => {
      const result = findResult(
        { ...WITHOUT_ENTRY, ...withMember(OUTSIDE_IP, pool) },
        withEndpoint(),
      );
      expect(result).toMatchObject({ status: 'fail', remediation: undefined });
      expect(result?.advice).toContain(`likely cause is the member ${OUTSIDE_IP} of ${pool}`);
      expect(result?.advice).not.toContain('kubectl');
    },
  );

  it('prevents the restart for an FDB record, but not the wait, and is not called its cause', () => {
    const state = { ...WITHOUT_RECORD, ...withMember() };
    expect(listFixCommands(state, withEndpoint())).toEqual([WAIT]);
    expect(findResult(state, withEndpoint())?.advice).toMatch(/still missing.*is not safe/);
    expect(findResult(state, { ...withEndpoint(), cisDeployments: [] })?.advice).toMatch(
      /Do not restart CIS if.*still missing/s,
    );

    const result = findResult(state, { ...withEndpoint(), waitedMs: 60_000 });
    expect(result?.remediation).toBeUndefined();
    expect(result?.advice).toContain(OUTSIDE_IP);
    expect(result?.advice).not.toContain('likely cause');
  });

  it('is a condition of the restart if the Deployments are unknown', () => {
    const state = { ...WITHOUT_ENTRY, ...withMember() };
    expect(findResult(state, { ...withEndpoint(), cisDeployments: [] })?.advice).toMatch(
      /^Do not restart CIS if it manages the member 192\.0\.2\.7 of .*rollout restart/s,
    );
    expect(findResult(state, { cisDeployments: [] })?.advice).toMatch(/^Restart CIS\./);
  });

  const hostNetworkSlice = { ...WEB_SLICE, service: 'shop/proxy', ready: [OUTSIDE_IP] };
  it.each<[string, Partial<DeviceState>, Parts]>([
    ['is a node port', withMember('10.1.10.12'), {}],
    ["has a node's address", withMember('10.1.10.12'), withEndpoint('10.1.10.12')],
    [
      "has an address in a node's pod subnet",
      withMember('10.244.12.9'),
      withEndpoint('10.244.12.9'),
    ],
    [
      'is also a host-network pod',
      withMember(),
      { serviceSlices: createReading([...listSlices(), hostNetworkSlice]) },
    ],
    ['is stale', withMember(OUTSIDE_IP, '/k8s/web'), {}],
    ['is in no pool', {}, withEndpoint()],
    ['is in a pool that CIS does not manage', withMember(OUTSIDE_IP, '/Common/db'), withEndpoint()],
    [
      'is in a pool of a CIS without this tunnel',
      withMember(OUTSIDE_IP, '/other/database'),
      {
        ...withEndpoint(),
        cisDeployments: [cis(), cis({ name: 'other', partition: 'other', tunnel: null })],
      },
    ],
    [
      'was not read',
      withMember(OUTSIDE_IP, '/k8s/web'),
      { serviceSlices: { state: 'not-requested' }, requestedPodIPs: [POD] },
    ],
    [
      'is known only from an export',
      withMember(),
      {
        serviceSlices: { state: 'read', value: listSlices(), isFromExport: true },
        requestedPodIPs: [POD],
      },
    ],
  ])('does not prevent the restart if it %s', (_, state, parts) => {
    expect(listFixCommands({ ...WITHOUT_ENTRY, ...state }, parts)).toEqual([restartOf('cis')]);
  });
});

describe('the standby unit of an HA pair', () => {
  const selfIp = (address: string, trafficGroup: string) =>
    ({
      ...device().selfIps[0],
      path: `/Common/${address}`,
      address: `${address}/24`,
      trafficGroup,
    }) as DeviceState['selfIps'][number];
  const STANDBY = {
    ...WITHOUT_ENTRY,
    failoverState: 'standby',
    hostname: 'lb.east.example.com',
    managementAddress: '10.1.1.245',
    peers: [{ hostname: 'lb.west.example.com', address: '10.1.1.246', failoverState: 'active' }],
    selfIps: [
      ...device().selfIps,
      selfIp('10.1.20.245', LOCAL_TRAFFIC_GROUP),
      selfIp('10.1.20.240', '/Common/traffic-group-1'),
    ],
  };
  const PEER_CIS = cis({ name: 'cis-peer', bigipHost: '10.1.1.246', version: '2.16.1' });
  const withCis = (target: Partial<CisDeployment>, url = 'https://gateway:8443'): Parts => ({
    site: buildSite({ bigips: [{ ...BIGIP, management: { url } }] }),
    cisDeployments: [PEER_CIS, cis(target)],
  });

  it.each<[string, Partial<CisDeployment>, string?]>([
    ['management address', { bigipHost: '10.1.1.245' }],
    ['management address and port', { bigipHost: '10.1.1.245', bigipPort: 8443 }],
    ['hostname', { bigipHost: 'lb.east.example.com' }],
    ['own self IP', { bigipHost: '10.1.20.245' }],
    ['URL', { bigipHost: 'gateway', bigipPort: 8443 }],
    ['URL without a port', { bigipHost: 'gateway' }, 'https://gateway'],
  ])('gets the restart of only the CIS with its %s', (_, target, url) => {
    expect(findResult(STANDBY, withCis(target, url))?.remediation).toMatchObject({
      commands: [restartOf('cis')],
      interrupts: expect.stringContaining('may interrupt'),
    });
  });

  it.each<[string, Partial<CisDeployment>, string?]>([
    ["the peer's hostname", { bigipHost: 'lb.west.example.com' }],
    ['a short name that both units have', { bigipHost: 'lb' }],
    ['a floating address', { bigipHost: '10.1.20.240' }],
    ['a floating address, like the site file', { bigipHost: '10.1.20.240' }, 'https://10.1.20.240'],
    ['another port of the same host', { bigipHost: 'gateway', bigipPort: 9443 }],
    ['the default port of the same host', { bigipHost: 'gateway' }],
    ['another port of its management address', { bigipHost: '10.1.1.245', bigipPort: 9443 }],
    ['an unknown port', { bigipHost: '10.1.1.245', bigipPort: null }],
    ['an unknown URL', {}],
  ])('gets the list of Deployments, and no command, if CIS has %s', (_, target, url) => {
    const result = findResult(STANDBY, withCis(target, url));
    expect(result?.remediation).toBeUndefined();
    expect(result?.advice).toContain('kube-system/cis-peer, kube-system/cis');
    expect(result?.advice).not.toContain('kubectl');
  });

  it('is named if the Deployments are unknown', () => {
    expect(findResult(STANDBY, { cisDeployments: [] })?.advice).toMatch(
      /^Restart only the CIS of bigip-1\..*rollout restart deployment\/NAME/s,
    );
  });

  it('is unlike a BIG-IP without a peer, which gets the restart of every CIS with its tunnel', () => {
    expect(listFixCommands(WITHOUT_ENTRY, withCis({}))).toEqual(['cis-peer', 'cis'].map(restartOf));
  });
});

describe('a restart of several CIS Deployments', () => {
  const [current, old] = [cis({ name: 'new', version: '2.16.1' }), cis({ name: 'old' })];

  it.each([
    [[current, old], /may interrupt/],
    [[current, { ...current, name: 'second' }], /^nothing$/],
  ])('has the impact of the release that may interrupt traffic', (cisDeployments, impact) => {
    expect(findResult(WITHOUT_ENTRY, { cisDeployments })?.remediation?.interrupts).toMatch(impact);
  });

  it('for a pool or resource states the price of the releases that have a tunnel', () => {
    expect(recommendRestart([current, old], null)).toMatch(/may interrupt.*outside the cluster/);
    expect(recommendRestart([current, { ...old, tunnel: null }], null)).not.toContain(
      'may interrupt',
    );
    expect(recommendRestart([{ ...old, tunnel: null }], null)).not.toContain('ARP');
  });
});
