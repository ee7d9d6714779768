import { describe, expect, it } from 'vitest';
import { buildPoolTable } from '../../../../../../src/commands/doctor/pure/report/pool-table.ts';
import { diagnose, diagnoseDerivedSite } from '../../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import {
  BIGIP,
  buildSite,
  buildSnapshot,
  RESERVATION,
  reservation,
} from '../../../../snapshots.ts';
import {
  CIS_ROUTES,
  diagnoseApplications,
  members,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import {
  buildClusterSite,
  diagnoseCluster,
  flannelNode,
  ROUTED_BIGIP,
  routeTo,
} from '../node-cluster.ts';
import {
  diagnoseSite,
  failed,
  kubeNode,
  LEASES,
  NOT_READ,
  read,
  device as tunnelDevice,
} from '../observations.ts';

const UP_MEMBERS = members(WEB_PODS, 'up');
const PAIR = buildClusterSite({
  bigips: [ROUTED_BIGIP, { ...ROUTED_BIGIP, name: 'bigip-2', publicIP: '10.1.10.246' }],
});

describe('the verdict', () => {
  it('is at risk if ConfigSync has not copied a pool to the standby unit', () => {
    const input = observeApplications({ site: PAIR, device: { members: UP_MEMBERS } });
    const device = {
      ...UNCONFIGURED_DEVICE,
      hostname: 'standby',
      failoverState: 'standby',
      peers: [
        { hostname: UNCONFIGURED_DEVICE.hostname, address: '10.1.1.245', failoverState: 'active' },
      ],
      routes: CIS_ROUTES,
    };
    const bigips = new Map([
      ...input.observed.bigips,
      ['bigip-2', read({ device, unsaved: null })],
    ]);
    const { verdict } = diagnose({ ...input, observed: { ...input.observed, bigips } });
    expect(verdict).toMatchObject({ traffic: 'verified', atRisk: true });
    expect(verdict.message).toContain(
      'failover to bigip-2 would lose traffic, because bigip-pools',
    );
  });

  it('says that the active unit is verified although its peer is unreachable', () => {
    const input = observeApplications({ site: PAIR, device: { members: UP_MEMBERS } });
    const bigips = new Map([...input.observed.bigips, ['bigip-2', failed('Connection refused.')]]);
    const { verdict } = diagnose({ ...input, observed: { ...input.observed, bigips } });
    expect(verdict.traffic).toBe('not-verified');
    expect(verdict.message).toContain('read bigip-2. On bigip-1, it is verified for 1 pool');
  });

  it('is verified if --only selects etcd and one unit, and leaves out the other', () => {
    const overlay = {
      subnet: '10.244.101.0/24',
      selfIP: '10.244.101.3',
      vtepMAC: '00:0c:29:2e:db:2f',
    };
    const peer = { ...BIGIP, ...overlay, name: 'bigip-2', publicIP: '10.1.10.246' };
    const peerValue = RESERVATION.replace(BIGIP.publicIP, peer.publicIP).replace(
      BIGIP.vtepMAC,
      peer.vtepMAC,
    );
    const input = diagnoseSite({
      site: buildSite({ bigips: [BIGIP, peer] }),
      keys: buildSnapshot({ leases: [...LEASES, reservation('10.244.101.0-24', peerValue)] }),
      host: NOT_READ,
    });
    const isSelected = (name: string) => name === 'etcd' || name === 'bigip-1';
    expect(diagnose(input, { isSelected }).verdict.traffic).toBe('verified');
  });

  it('says that only some requests to a Service fail if another of its pools serves', () => {
    const downMembers = members(WEB_PODS, 'down', { pool: `${WEB_POOL}_example_com` });
    const { text } = diagnoseApplications({ device: { members: [...UP_MEMBERS, ...downMembers] } });
    expect(text).toContain('Traffic is lost: some requests to shop/web fail.');
  });

  it('counts no members if several applications have lost some', () => {
    const pods = { web: WEB_PODS, api: ['10.244.11.3', '10.244.12.3'] };
    const { text } = diagnoseApplications({
      services: Object.entries(pods).map(([name, ips]) => service(name, ips)),
      device: {
        routes: CIS_ROUTES.slice(1),
        members: Object.entries(pods).flatMap(([name, ips]) => [
          ...members(ips.slice(0, 1), 'down', { pool: `/k8s/Shared/${name}_8080_shop` }),
          ...members(ips.slice(1), 'up', { pool: `/k8s/Shared/${name}_8080_shop` }),
        ]),
      },
    });
    expect(text).toContain('Traffic is lost: shop/api, shop/web have lost some members.');
  });

  it('does not count a pool whose virtual server is disabled as verified', () => {
    const automap = [{ path: '/k8s/vs', pool: WEB_POOL, rules: [], trafficGroup: '' }];
    const { text } = diagnoseApplications({
      device: {
        members: UP_MEMBERS,
        automap: automap.map((server) => ({ ...server, isDisabled: true })),
      },
    });
    expect(text).toMatch(/Traffic is verified on 2 nodes.* has a disabled virtual server/);
  });

  it('does not deny that pods reply to pings while their monitors fail', () => {
    const { text } = diagnoseApplications({
      device: { members: [...members(WEB_PODS, 'down'), ...members(['172.16.1.1'], 'up')] },
      pings: { answers: Object.fromEntries(WEB_PODS.map((ip) => [ip, true])) },
    });
    expect(text).toContain('pods reply to pings from bigip-1, but their health monitors fail');
  });
});

describe('the next step', () => {
  it('is to run all checks if --only hides why traffic is lost', () => {
    const { verdict, nextStep } = diagnoseDerivedSite(
      observeApplications({ device: { members: members(WEB_PODS, 'down'), routes: [] } }),
      { bigipFlags: '--bigip URL', initFlags: '--bigip URL' },
      (id) => id === 'bigip-reachable',
    );
    expect(verdict.traffic).toBe('lost');
    expect(nextStep).toMatch(/Run all checks:\n {2}flannel-bigip doctor --bigip URL$/);
  });

  it('questions the cluster before any fix if no pool belongs to it', () => {
    const { text } = diagnoseApplications({ device: { routes: CIS_ROUTES.slice(1) } });
    expect(text).toContain('Next step: No pool belongs to this cluster, so check that it is');
  });
});

describe('if no pool belongs to the cluster, the report', () => {
  const NO_POOL_YET = ['No pool on bigip-1 belongs to this cluster yet.'];
  const QUESTION = [expect.stringContaining('cluster. Is this the right Kubernetes context?')];
  const nodes = [11, 12, 13].map((n) => flannelNode(n));
  const routes = [11, 12, 13].map((n) => routeTo(n));
  const otherNodes = [11, 12, 13].map((n) => flannelNode(n, {}, { ip: `10.9.9.${n}` }));

  it.each([
    [
      'accepts the context if the routes lead to the nodes',
      { nodes, device: { routes } },
      NO_POOL_YET,
    ],
    [
      'accepts the context if only a new node has no route',
      { nodes, device: { routes: routes.slice(1) } },
      NO_POOL_YET,
    ],
    [
      'questions the context if few routes match',
      { nodes, device: { routes: routes.slice(2) } },
      QUESTION,
    ],
    [
      'questions the context if the routes lead to other nodes',
      { nodes: otherNodes, device: { routes } },
      QUESTION,
    ],
    [
      'questions the context without a site file',
      { nodes, device: { routes }, isSiteDerived: true },
      QUESTION,
    ],
  ])('%s', (_, parts, notes) => {
    expect(buildPoolTable(diagnoseCluster(parts)).notes).toEqual(notes);
  });

  const otherNode = kubeNode(99, { annotations: {} });
  it.each([
    ['accepts the context if a new tunnel has its lease', {}, NO_POOL_YET],
    [
      'questions the context if the tunnel has no lease',
      { keys: buildSnapshot({ leases: LEASES.slice(0, 2) }) },
      QUESTION,
    ],
    [
      'questions the context if the leases in etcd match no Node',
      { nodes: read([otherNode]) },
      QUESTION,
    ],
  ])('%s', (_, parts, notes) => {
    const bigip = read(tunnelDevice({ members: [], fdb: [], arp: [] }));
    expect(buildPoolTable(diagnoseSite({ bigip, ...parts })).notes).toEqual(notes);
  });
});

describe('a message', () => {
  it('does not question the context if the peer has a pool of this cluster', () => {
    const input = observeApplications({ site: PAIR, device: { members: UP_MEMBERS } });
    const peer = read({ device: UNCONFIGURED_DEVICE, unsaved: null });
    const bigips = new Map([...input.observed.bigips, ['bigip-2', peer]]);
    const diagnosis = diagnose({ ...input, observed: { ...input.observed, bigips } });
    expect(buildPoolTable(diagnosis).notes).toContain(
      'No pool on bigip-2 belongs to this cluster.',
    );
  });

  it('uses the plural for several pools and Services', () => {
    const { text } = diagnoseApplications({
      services: [service('web', []), service('api', [])],
      device: { emptyPools: [WEB_POOL, '/k8s/Shared/api_8080_shop'] },
    });
    expect(text).toContain('serve no client, because shop/api, shop/web have no endpoints');
  });

  it("says that today's traffic is untested if the peer of a standby unit is not named", () => {
    const peers = [{ hostname: 'peer', address: '10.1.1.246', failoverState: 'active' }];
    const { text } = diagnoseApplications({
      device: { members: UP_MEMBERS, failoverState: 'standby', peers },
    });
    expect(text).toContain("HA peer peer, which was not checked. Today's traffic is not verified");
  });
});
