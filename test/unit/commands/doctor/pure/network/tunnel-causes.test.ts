import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { CniName } from '../../../../../../src/core/model/kube-node.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  node,
  RESERVATION,
  reservation,
} from '../../../../snapshots.ts';
import { diagnoseApplications, members, NODES, WEB_PODS } from '../application-site.ts';
import { buildClusterSite, flannelNode } from '../node-cluster.ts';
import {
  ALL_ADDRESSES,
  BIGIP_MAC,
  device,
  diagnoseSite,
  kubeNode,
  macOf,
  NOT_READ,
  read,
} from '../observations.ts';

const DOWN_MEMBERS = device().members.map((member) => ({ ...member, monitored: 'down' as const }));
const DEFAULT_ROUTE = {
  path: '/Common/default',
  network: 'default',
  gateway: '10.1.10.1',
  description: null,
};

describe("flannel on an interface that is not in the BIG-IP's network", () => {
  function diagnoseWith(routes: ReturnType<typeof device>['routes']) {
    const addressOf = (n: number) => `10.9.9.${n}`;
    const leases = [11, 12].map((n) => node(n, { PublicIP: addressOf(n) }));
    const fdb = [11, 12].map((n) => ({ mac: macOf(n), endpoint: addressOf(n), description: null }));
    const { checks, verdict } = diagnoseSite({
      host: NOT_READ,
      keys: buildSnapshot({ leases: [...leases, reservation(BIGIP_KEY, RESERVATION)] }),
      nodes: read(
        [11, 12].map((n) =>
          kubeNode(n, {
            internalIPs: [addressOf(n)],
            annotations: buildFlannelAnnotations(addressOf(n), macOf(n)),
          }),
        ),
      ),
      bigip: read(device({ fdb, routes, members: DOWN_MEMBERS, routingProtocols: {} })),
      silent: ALL_ADDRESSES,
    });
    const failure = checks.find(({ status }) => status === 'fail');
    return { traffic: verdict.traffic, text: `${failure?.message} ${failure?.advice}` };
  }

  it.each([
    ['no route', []],
    [
      'only the default route',
      [{ path: '/Common/default', network: 'default', gateway: '10.1.10.1', description: null }],
    ],
  ])('names the addresses and --iface if the BIG-IP has %s to them', (_, routes) => {
    const { traffic, text } = diagnoseWith(routes);
    expect(traffic).toBe('lost');
    expect(text).toMatch(/10\.9\.9\.11.*--iface/);
  });
});

describe("a tunnel's MAC that the account cannot read", () => {
  const comparison = new RegExp(
    `${BIGIP_MAC}.*tmsh show net tunnels tunnel ${IN_SYNC_DEVICE.tunnel?.path}`,
  );
  const site = buildSite({
    bigips: [
      {
        name: 'bigip-1',
        publicIP: '10.1.10.245',
        subnet: '10.244.100.0/24',
        selfIP: '10.244.100.10',
        management: { url: 'https://10.1.1.245' },
      },
    ],
  });

  it('comes with the MAC in the lease and a tmsh command', () => {
    const { checks } = diagnoseSite({ site, bigip: read(device({ mac: null })) });
    expect(checks.find(({ outcome }) => outcome === 'inconclusive')?.message).toMatch(comparison);
  });

  it('is the first suspect if every member is down', () => {
    const bigip = read(device({ mac: null, members: DOWN_MEMBERS }));
    const { checks } = diagnoseSite({ site, bigip, host: NOT_READ, silent: ALL_ADDRESSES });
    const advice = checks.find(({ status }) => status === 'fail')?.advice;
    expect(advice).toMatch(/\n1\. The nodes have an old MAC/);
    expect(advice).toMatch(comparison);
    expect(advice).not.toContain('Checksum');
  });
});

describe('a CIS with --flannel-name, and a BIG-IP without routes to pods', () => {
  function diagnoseWith(parts: Partial<DeviceState>, tunnel = 'overlay') {
    return diagnoseApplications({
      cis: { tunnel, makesRoutes: false },
      device: { routes: [], members: members(WEB_PODS, 'down'), ...parts },
    }).text;
  }

  it.each<[string, Partial<DeviceState>]>([
    ['has a pool', {}],
    ['has no pool yet', { members: [] }],
    ['has only a default route', { routes: [DEFAULT_ROUTE] }],
  ])('misses the tunnel if the BIG-IP %s', (_, parts) => {
    const text = diagnoseWith(parts);
    expect(text).toContain('that tunnel is missing on bigip-1');
    expect(text).not.toContain('still runs with');
  });

  it.each<[string, Partial<DeviceState>]>([
    ['pods reply through a router', { routes: [DEFAULT_ROUTE], members: members(WEB_PODS, 'up') }],
    ['BGP may provide routes', { routingProtocols: { 0: ['BGP'] } }],
    ['its partition is hidden', { partitionAccess: { partitions: ['k8s'], isLimited: true } }],
  ])('does not report the tunnel as missing if %s', (_, parts) => {
    expect(diagnoseWith(parts, '/other/overlay')).not.toMatch(/tunnel.* is missing|mode=vxlan/);
  });
});

describe("another CNI plugin's tunnel", () => {
  function diagnoseTunnel(poolMembers: ReturnType<typeof members>, network?: CniName) {
    const path = '/Common/overlay';
    const [underlay] = UNCONFIGURED_DEVICE.selfIps;
    if (!underlay || !IN_SYNC_DEVICE.tunnel) throw new Error('The test device is incomplete.');
    return diagnoseApplications({
      site: buildClusterSite({ cni: 'pod-cidr' }),
      nodes: NODES.map((n) => flannelNode(n, { network })),
      cis: { tunnel: 'overlay', makesRoutes: false },
      device: {
        members: poolMembers,
        otherTunnels: [{ ...IN_SYNC_DEVICE.tunnel, path, key: 2 }],
        selfIps: [
          underlay,
          { ...underlay, path: '/Common/vtep', address: '10.1.6.34/24', vlan: path },
        ],
        routes: [
          {
            path: '/Common/pods',
            network: '10.244.0.0/16',
            gateway: null,
            interface: path,
            description: null,
          },
        ],
      },
    });
  }

  it("gets no advice while it works, and pods see the tunnel's self IP", () => {
    const { traffic, problem, text } = diagnoseTunnel(members(WEB_PODS, 'up'));
    expect({ traffic, problem }).toEqual({ traffic: 'verified', problem: undefined });
    expect(text).toContain('pods see traffic from 10.1.6.34. ');
  });

  it('excuses --flannel-name on Calico while members are up through it', () => {
    expect(diagnoseTunnel(members(WEB_PODS, 'up'), 'calico').text).toMatch(/ok +nodes-cis/);
  });

  it('does not excuse --flannel-name on Calico if nothing replies through it', () => {
    expect(diagnoseTunnel(members(WEB_PODS, 'down'), 'calico').text).toMatch(
      /warn nodes-cis .* runs with --flannel-name, but the cluster's CNI plugin does not support/,
    );
  });

  it.each(['cilium', 'ovn-kubernetes'] as const)('needs --flannel-name on %s', (network) => {
    expect(diagnoseTunnel(members(WEB_PODS, 'up'), network).text).toMatch(/ok +nodes-cis/);
  });

  it('is not to be replaced because one node is silent', () => {
    const { text } = diagnoseTunnel([
      ...members(WEB_PODS.slice(0, 1), 'up'),
      ...members(WEB_PODS.slice(1), 'down'),
    ]);
    expect(text).toContain('FDB record for each node');
    expect(text).not.toMatch(/apply|init|planned changes|--flannel-name/);
  });
});
