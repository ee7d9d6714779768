import { describe, expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { listNodeFacingVlans } from '../../../../../../src/commands/doctor/pure/node-facing-vlans.ts';
import {
  selectFollowUpPings,
  selectInitialPings,
} from '../../../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import { selectProbeTargets } from '../../../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import { CIS_START_WARNING } from '../../../../../../src/core/cis/advice.ts';
import type { ObservedState } from '../../../../../../src/core/model/state.ts';
import { routedBigips } from '../../../../../../src/core/site/site.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { BIGIP, buildSite, buildSnapshot, NETWORK, node } from '../../../../snapshots.ts';
import {
  ALL_ADDRESSES,
  diagnoseSite,
  host,
  idsOf,
  kubeNode,
  LEASES,
  listProblemIds,
  macOf,
  NOT_READ,
  type Parts,
  read,
  trafficOf,
} from '../observations.ts';

/** If no pod is known, the BIG-IP pings only the flannel device of each node. */
function pingFlannelDevices(silent: readonly string[]) {
  const addresses = ['10.244.11.0', '10.244.12.0'];
  return {
    pings: { answers: Object.fromEntries(addresses.map((ip) => [ip, !silent.includes(ip)])) },
  };
}

describe('a BIG-IP with static routes', () => {
  const management = { url: 'https://10.1.20.4' };
  const routed = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', management };
  const site = buildSite({ bigips: [routed] });
  const routes = [11, 12].map((n) => ({
    path: `/LOCAL_ONLY/flannel-10.244.${n}.0-24`,
    network: `10.244.${n}.0/24`,
    gateway: `10.1.10.${n}`,
    description: 'flannel-bigip site-a',
  }));
  const parts: Parts = {
    site,
    keys: buildSnapshot({ leases: LEASES.slice(0, 2) }),
    nodes: NOT_READ,
    host: NOT_READ,
  };

  it.each<[what: string, routes: typeof routes, silent: string[], ids: string[]]>([
    ['passes if the nodes reply', routes, [], []],
    ['fails if a node does not reply', routes, ['10.244.12.0'], ['bigip-to-pods']],
    [
      'attributes a lost ping to a missing route',
      routes.slice(1),
      ['10.244.11.0'],
      ['bigip-routes'],
    ],
  ])('%s', (_what, observed, silent, ids) => {
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes: observed });
    expect(listProblemIds({ ...parts, bigip, ...pingFlannelDevices(silent) }).failed).toEqual(ids);
  });

  it('reports the missing route as the expected value', () => {
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes: routes.slice(0, 1) });
    const { checks } = diagnoseSite({ ...parts, bigip, ...pingFlannelDevices(['10.244.12.0']) });
    expect(findFirstFailure(checks)?.expected).toMatch(/10\.244\.12\.0\/24.*10\.1\.10\.12/);
  });

  it('uses the VLAN of its self IP, and ignores other route domains', () => {
    const [bigip] = routedBigips(site);
    const others = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
      ...selfIp,
      address: '10.1.10.245%7/24',
      vlan: '/x',
    }));
    const device = { ...UNCONFIGURED_DEVICE, selfIps: [...others, ...UNCONFIGURED_DEVICE.selfIps] };
    expect(bigip && listNodeFacingVlans(bigip, device, site)).toEqual(['/Common/internal']);
  });

  it('needs a floating self IP in each node VLAN, and lists the source IPs of both', () => {
    const moved = routes.map((route, i) => (i === 0 ? route : { ...route, gateway: '10.1.20.12' }));
    const [underlay] = UNCONFIGURED_DEVICE.selfIps;
    if (underlay === undefined) throw new Error('it has no self IP');
    const second = { ...underlay, path: '/Common/b', address: '10.1.20.245/24', vlan: '/Common/b' };
    const trafficGroup = '/Common/traffic-group-1';
    const floating = { ...underlay, path: '/Common/flannel-traffic-group-1', trafficGroup };
    const keys = buildSnapshot({ leases: [node(11), node(12, { PublicIP: '10.1.20.12' })] });
    const checks = (selfIps: typeof UNCONFIGURED_DEVICE.selfIps) => {
      const automap = [{ path: '/k8s/web', trafficGroup, rules: [], pool: '/k8s/web' }];
      const members = [{ pool: '/k8s/web', address: '10.244.12.2', monitored: 'up' as const }];
      const bigip = read({ ...UNCONFIGURED_DEVICE, selfIps, routes: moved, automap, members });
      return diagnoseSite({ ...parts, keys, bigip }).checks;
    };
    expect(checks([underlay, second]).find(({ id }) => id === 'bigip-self-ip')?.message).toMatch(
      /10.1.10.245\/32.*10.1.20.245\/32/,
    );
    expect(findFirstFailure(checks([underlay, second, floating]))?.remediation?.commands).toEqual([
      expect.stringMatching(
        /^tmsh create net self \/Common\/flannel-traffic-group-1-b .* vlan \/Common\/b /,
      ),
    ]);
  });

  it('passes if its monitors are up, even if pings fail', () => {
    const members = [11, 12].map((n) => ({
      pool: '/k8s/web',
      address: `10.244.${n}.2`,
      monitored: 'up' as const,
    }));
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes, members });
    expect(
      listProblemIds({ ...parts, bigip, silent: ['10.244.12.0', '10.244.12.2'] }).failed,
    ).toEqual([]);
  });

  it('pings no flannel device where the backend has none', () => {
    const network = { ...NETWORK, Backend: { Type: 'host-gw' } };
    const seen = {
      site: buildSite({ network, bigips: [routed] }),
      keys: buildSnapshot({ config: network, leases: LEASES.slice(0, 2) }),
      bigip: read({ ...UNCONFIGURED_DEVICE, routes }),
      silent: ['10.244.11.0', '10.244.12.0'],
    };
    expect(listProblemIds({ ...parts, ...seen }).failed).toEqual([]);
  });

  it('does not suggest deleting the route to a node whose lease has expired', () => {
    const keys = buildSnapshot({ leases: LEASES.slice(0, 1) });
    const checks = (nodes: ObservedState['nodes']) =>
      diagnoseSite({ ...parts, keys, nodes, bigip: read({ ...UNCONFIGURED_DEVICE, routes }) })
        .checks;
    expect(idsOf(checks(NOT_READ), 'fail')).toEqual([]);
    const warnings = checks(NOT_READ).filter(({ status }) => status === 'warn');
    expect(warnings.map(({ id, remediation }) => [id, remediation])).toEqual([
      ['bigip-routes', undefined],
    ]);
    expect(findFirstFailure(checks(read([11, 12].map((n) => kubeNode(n)))))).toMatchObject({
      id: 'nodes-lease',
      remediation: { commands: ['systemctl restart flanneld   # on node-12'] },
    });
  });

  it('only warns about a stale route while pool members behind it are up', () => {
    const keys = buildSnapshot({ leases: LEASES.slice(0, 1) });
    const members = [{ pool: '/k8s/web', address: '10.244.12.2', monitored: 'up' as const }];
    const { checks } = diagnoseSite({
      ...parts,
      keys,
      bigip: read({ ...UNCONFIGURED_DEVICE, routes, members }),
    });
    expect(checks.filter(({ status }) => status === 'warn')).toMatchObject([
      { id: 'bigip-routes', message: expect.stringContaining('have no flannel lease: 10.1.10.12') },
    ]);
  });

  it('shows the impact if the suggested apply would also delete a route to pool members', () => {
    const members = [{ pool: '/k8s/web', address: '10.244.12.2', monitored: null }];
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes: routes.slice(1), members });
    const { checks } = diagnoseSite({
      ...parts,
      keys: buildSnapshot({ leases: LEASES.slice(0, 1) }),
      bigip,
      silent: ALL_ADDRESSES,
    });
    expect(findFirstFailure(checks)?.remediation?.interrupts).toContain(
      'would lose its route to 10.244.12.0/24',
    );
  });

  it('reports a synchronised folder first, and does not suggest the blocked apply', () => {
    const folder = {
      path: '/LOCAL_ONLY',
      deviceGroup: '/Common/dg1',
      trafficGroup: '/Common/traffic-group-local-only',
    };
    const peers = [{ hostname: 'b.example.com', failoverState: 'standby' }];
    const { checks } = diagnoseSite({
      ...parts,
      bigip: read({ ...UNCONFIGURED_DEVICE, peers, folders: [folder] }),
      silent: ALL_ADDRESSES,
    });
    expect(findFirstFailure(checks)).toMatchObject({ rule: 'folder-synchronised' });
    expect(checks.filter(({ remediation }) => remediation !== undefined)).toEqual([]);
  });

  it('reports that the nodes respond if there is no pod to ping', () => {
    const { checks } = diagnoseSite({
      ...parts,
      ...pingFlannelDevices([]),
      bigip: read({ ...UNCONFIGURED_DEVICE, routes }),
    });
    expect(checks.find(({ id }) => id === 'bigip-to-pods')?.message).toContain(
      'The nodes respond, but no pod',
    );
  });

  const onNode = (state: Parameters<typeof host>[0], providerID?: string) =>
    diagnoseSite({
      site: { ...site, subnetManager: 'kubernetes' },
      nodes: read([11, 12].map((n) => kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`], providerID }))),
      host: read(host({ traces: [], ...state })),
      bigip: read({ ...UNCONFIGURED_DEVICE, routes }),
    });

  it('suggests restarting the flannel pod instead of a service', () => {
    const { checks } = onNode({ fdb: [] });
    expect(checks.find(({ id }) => id === 'linux-fdb')?.remediation?.commands).toEqual([
      'kubectl delete pod -A -l app=flannel --field-selector spec.nodeName=node-11',
      "kubectl delete pod -A -l 'app!=flannel,k8s-app in (canal,flannel)' --field-selector spec.nodeName=node-11",
    ]);
  });

  it('does not expect a flanneld process on k3s, and suggests restarting k3s', () => {
    expect(idsOf(onNode({ flanneld: 'stopped' }).checks, 'fail')).toEqual([]);
    const { checks } = onNode({ fdb: [] }, 'k3s://node-11');
    expect(checks.find(({ id }) => id === 'linux-fdb')?.remediation?.commands).toEqual([
      'systemctl try-restart k3s k3s-agent',
    ]);
  });

  it('reports Nodes from the wrong cluster, and does not suggest apply', () => {
    const other = kubeNode(99, { podCIDRs: ['10.244.11.0/24'] });
    const { checks } = diagnoseSite({
      ...parts,
      site: { ...site, subnetManager: 'kubernetes' },
      nodes: read([other]),
      bigip: read({ ...UNCONFIGURED_DEVICE, routes }),
    });
    expect(findFirstFailure(checks)).toMatchObject({ rule: 'other-cluster' });
    expect(checks.filter(({ remediation }) => remediation !== undefined)).toEqual([]);
  });

  const call = { name: 'cis', version: '2.16.1', tunnel: null, agent: null, makesRoutes: false };
  it.each<[what: string, parts: object, status: string]>([
    ['the correct arguments', {}, 'pass'],
    ['a leftover --flannel-name', { tunnel: 'fl-tunnel' }, 'warn'],
    ['--agent=cccl', { agent: 'cccl' }, 'fail'],
    ['--static-routing-mode', { makesRoutes: true }, 'warn'],
  ])('checks a CIS that runs with %s', (_what, args, status) => {
    const nodes = read([kubeNode(11)]);
    const cisDeployments = [{ ...call, ...args }];
    const { checks } = diagnoseSite({
      ...parts,
      nodes,
      cisDeployments,
      bigip: read({ ...UNCONFIGURED_DEVICE, routes }),
    });
    expect(checks.find(({ id }) => id === 'nodes-cis')).toMatchObject({ status });
  });

  it.each<[what: string, NonNullable<Parts['bigip']>, advice: string]>([
    [
      'immediately',
      read({ ...UNCONFIGURED_DEVICE, routes }),
      'Restart CIS without --flannel-name and with --agent=as3.',
    ],
    [
      'after apply has created the routes',
      read({ ...UNCONFIGURED_DEVICE, routes: routes.slice(1) }),
      'Run `flannel-bigip apply` first. Then restart CIS without --flannel-name and with --agent=as3.',
    ],
  ])('suggests a single restart of a CIS that used a tunnel, %s', (_what, bigip, advice) => {
    const cisDeployments = [{ ...call, tunnel: 'fl-tunnel', agent: 'cccl' }];
    const { checks } = diagnoseSite({
      ...parts,
      nodes: read([kubeNode(11)]),
      cisDeployments,
      bigip,
    });
    expect(checks.find(({ id }) => id === 'nodes-cis')).toMatchObject({
      status: 'warn',
      advice: `${advice}\n${CIS_START_WARNING}`,
    });
  });
});

describe('a BIG-IP with routes through its tunnel', () => {
  const description = 'flannel-bigip site-a';
  const unit = (macs: readonly string[], ofRecords = description as string | null) => ({
    ...IN_SYNC_DEVICE,
    fdb: [11, 12].map((n) => ({ mac: macOf(n), endpoint: `10.1.10.${n}`, description: ofRecords })),
    arp: macs.map((macAddress, i) => ({
      path: `/Common/flannel-site-a-10.244.100.${i + 11}`,
      ipAddress: `10.244.100.${i + 11}`,
      macAddress,
      description,
    })),
    routes: macs.map((_, i) => ({
      path: `/Common/flannel-site-a-10.244.${i + 11}.0-24`,
      network: `10.244.${i + 11}.0/24`,
      gateway: `10.244.100.${i + 11}`,
      description,
    })),
  });
  const alone = { nodes: NOT_READ, host: NOT_READ };

  it('only warns about the route and entries of a node without a lease', () => {
    const [first, , bigipReservation] = LEASES;
    const keys = buildSnapshot({
      leases: [first, bigipReservation].filter((lease) => lease !== undefined),
    });
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    const bigip = read(unit([macOf(11), macOf(12)]));
    const { checks } = diagnoseSite({ ...alone, site, keys, bigip });
    expect(idsOf(checks, 'fail')).toEqual([]);
    expect(checks.filter(({ status }) => status === 'warn')).toMatchObject([
      { id: 'bigip-routes', message: expect.stringContaining('no flannel lease: 10.1.10.12.') },
    ]);
  });

  it('pings node IPs, not next hops, if the flannel devices do not reply', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    const device = unit([macOf(11), macOf(12)]);
    const diagnosis = diagnoseSite({ ...alone, site, bigip: read(device) });
    const tried = selectProbeTargets(trafficOf(diagnosis), diagnosis.observed);
    const answers = Object.fromEntries(selectInitialPings(tried).map((ip) => [ip, false]));
    expect(answers).toEqual({ '10.244.11.0': false, '10.244.12.0': false });
    const pings = { answers, drops: null, failure: null };
    const silent = selectProbeTargets(trafficOf(diagnosis).withPings(pings), diagnosis.observed);
    expect(selectFollowUpPings(silent, pings)).toEqual(['10.1.10.11', '10.1.10.12']);
  });

  it("recommends watch if a next hop's ARP entry has an old MAC", () => {
    const site = buildSite({ bigips: [{ ...BIGIP, podRoutes: true }] });
    const bigip = read(unit([macOf(11), macOf(99)], null));
    expect(
      findFirstFailure(diagnoseSite({ ...alone, site, bigip, silent: ALL_ADDRESSES }).checks),
    ).toMatchObject({
      id: 'bigip-arp',
      remediation: { commands: ['flannel-bigip apply'] },
      advice: expect.stringContaining('Run `flannel-bigip watch` as a service'),
    });
  });

  it('reports the missing FDB records of CIS as the cause of missing routes', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, podRoutes: true }] });
    const { checks } = diagnoseSite({
      ...alone,
      site,
      silent: ALL_ADDRESSES,
      bigip: read({ ...unit([]), fdb: [] }),
    });
    expect(idsOf(checks, 'fail')).toEqual(['bigip-fdb']);
    expect(idsOf(checks, 'warn')).toEqual(['bigip-routes']);
  });
});
