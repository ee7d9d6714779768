import { describe, expect, it } from 'vitest';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import {
  diagnoseApplications,
  HTTP_PORT,
  members,
  NODE_IPS,
  NODES,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import { flannelNode } from '../node-cluster.ts';

const API_PODS = ['10.244.11.3', '10.244.12.3'];

describe('pools of pods', () => {
  it('names an empty pool whose Service has ready pods', () => {
    const { traffic, text, fix } = diagnoseApplications({ device: { emptyPools: [WEB_POOL] } });
    expect(traffic).toBe('lost');
    expect(text).toContain('The pool is empty, but 2 pods are ready');
    expect(fix).toMatch(/names a port of the Service[\s\S]*logs deployment\/cis/);
  });

  it('does not call a pool empty whose members are outside this cluster', () => {
    const { text } = diagnoseApplications({ device: { members: members(['10.50.1.1'], 'down') } });
    expect(text).toContain('No member is in this cluster, but 2 pods are ready');
    expect(text).toContain(`has no member of this cluster in pool ${WEB_POOL}`);
  });

  it('suspects CIS if a pool without a monitor has only unready pods, while others are ready', () => {
    const slice = { service: 'shop/web', ports: ['http'], ready: WEB_PODS, notReady: API_PODS };
    const { text, fix } = diagnoseApplications({
      device: { members: members(API_PODS, null) },
      observed: { serviceSlices: createReading([slice]) },
    });
    expect(text).toContain('No member serves');
    expect(fix).toContain('CIS maintains the pool, and its log was not read');
  });

  it('tells the Services that select the same pods apart by the port of the members', () => {
    const metrics = service('metrics', WEB_PODS, { ports: [{ ...HTTP_PORT, targetPort: 9090 }] });
    const { problem } = diagnoseApplications({
      services: [service('web', WEB_PODS), metrics],
      device: { members: members(WEB_PODS, 'up', { pool: '/Common/scrape', port: 9090 }) },
    });
    expect(problem).toBeUndefined();
  });

  it.each([
    ['web_8080_shop_api_example_com', 'shop-api/web'],
    ['ingress_shop_public_api_web_80', 'shop/api-web'],
  ])('finds no fault in the pool %s of shop/web, although its name also fits %s', (pool, name) => {
    const { traffic, problem } = diagnoseApplications({
      services: [service('web', WEB_PODS), service('other', API_PODS, { name })],
      device: { members: members(WEB_PODS, 'up', { pool: `/k8s/Shared/${pool}` }) },
    });
    expect([traffic, problem]).toEqual(['verified', undefined]);
  });

  it('suspects CIS if the pods of all unmonitored members are gone', () => {
    const device = { members: members(['10.244.11.40', '10.244.12.41'], null) };
    const { traffic, problem, fix } = diagnoseApplications({ device });
    expect(traffic).toBe('lost');
    expect(problem?.message).toContain('whose pods are gone: 10.244.11.40, 10.244.12.41');
    expect(fix).toContain('CIS maintains the pool, and its log was not read');
  });

  it("names members that are another Service's pods, and does not say that they match", () => {
    const { traffic, problem, text } = diagnoseApplications({
      services: [service('web', WEB_PODS), service('api', API_PODS)],
      device: { members: members([...WEB_PODS, ...API_PODS], 'up') },
    });
    expect(traffic).toBe('lost');
    expect(problem?.message).toContain('pods of another Service: 10.244.11.3, 10.244.12.3');
    expect(text).not.toContain('match the pods');
  });

  it.each([
    ['down', 'fail'],
    ['up', 'warn'],
  ] as const)(
    "names both ports if members that are %s have another of the Service's ports",
    (state, status) => {
      const ports = [HTTP_PORT, { ...HTTP_PORT, name: 'admin', port: 90, targetPort: 9090 }];
      const { problem, fix } = diagnoseApplications({
        services: [service('web', WEB_PODS, { ports })],
        device: { members: members(WEB_PODS, state, { port: 9090 }) },
      });
      expect(problem?.status).toBe(status);
      expect(fix).toContain('port 9090, but the targetPort for port 80 of shop/web is 8080');
      expect(fix).not.toContain('firewall');
    },
  );

  it('advises SNAT if a virtual server has none and its members send nothing back', () => {
    const poolMembers = members(WEB_PODS, 'up');
    const virtual = {
      path: '/k8s/vs',
      pool: WEB_POOL,
      rules: [],
      trafficGroup: '',
      snatPool: null,
    };
    const { traffic, fix } = diagnoseApplications({
      device: { members: poolMembers, automap: [], otherVirtuals: [virtual] },
      pings: { oneWayMembers: poolMembers },
    });
    expect(traffic).toBe('lost');
    expect(fix).toContain('Enable SNAT automap');
  });

  it('puts a network policy first if other pods on the same nodes are up', () => {
    const apiMembers = members(API_PODS, 'down', { pool: '/k8s/Shared/api_8080_shop' });
    const { fix } = diagnoseApplications({
      services: [service('web', WEB_PODS), service('api', API_PODS)],
      device: { members: [...members(WEB_PODS, 'up'), ...apiMembers] },
    });
    expect(fix).toMatch(/^This affects shop\/api\..*\n1\. A network policy/);
    expect(fix).toContain('flannel-bigip doctor ping 10.244.11.3 --bigip URL');
  });

  it('omits the causes that drop all packets if the pods reply to pings', () => {
    const { fix } = diagnoseApplications({
      device: { members: members(WEB_PODS, 'down') },
      pings: { answers: Object.fromEntries(WEB_PODS.map((ip) => [ip, true])) },
    });
    expect(fix).toContain('The pods do not answer the monitor');
    expect(fix).not.toMatch(/hypervisor|rp_filter/);
  });

  it.each([
    ['/Common/http: Unable to connect', true],
    ['Pool member has been marked down by a monitor', false],
  ])('quotes the reason "%s" only if it adds something', (text, isQuoted) => {
    const poolMembers = members(WEB_PODS, 'down');
    const downReasons = poolMembers.map((member) => ({
      ...member,
      cause: 'member-monitor' as const,
      text,
    }));
    const { fix } = diagnoseApplications({
      device: { members: poolMembers },
      pings: { downReasons },
    });
    expect(fix?.includes(text)).toBe(isQuoted);
  });
});

describe.each([
  ['is unreadable', undefined],
  ['has an old error', new Map([['kube-system/cis', ['[ERROR] connection refused']]])],
])('if the log of CIS %s', (_, cisLogs) => {
  const replacedPods = members(['10.244.11.40', '10.244.12.41'], null);
  const outdated = { device: { members: replacedPods }, cisLogs };

  it('advises the log first, and then a restart with its price, for a pool whose pods were replaced', () => {
    const { fix, problem } = diagnoseApplications(outdated);
    expect(problem?.remediation).toBeUndefined();
    expect(fix).toContain(cisLogs ? 'connection refused' : 'its log was not read');
    expect(fix).toMatch(
      /logs deployment\/cis\nIf the log does not explain .*, restart CIS:\n.*rollout restart deployment\/cis\n.*whole partition/,
    );
  });

  it.each([
    [{ version: '2.1.1', tunnel: 'fl-tunnel' }, true],
    [{ version: '2.1.1', tunnel: null }, false],
    [{ version: '1.14.0', tunnel: 'fl-tunnel' }, false],
  ])('says whether a rejected declaration comes before a restart of %j', (cis, warns) => {
    const { fix } = diagnoseApplications({ ...outdated, cis });
    expect(fix).toContain('rollout restart');
    expect(fix?.includes('AS3 rejects')).toBe(warns);
  });

  const foreignMembers = members(['10.50.1.1'], 'up', { pool: '/k8s/Shared/other' });
  it.each([
    ['the pool is current', { device: { members: members(WEB_PODS, 'up') } }, 'Traffic'],
    ['CIS is stopped', { cis: { replicas: { desired: 0, available: 0 } } }, 'CIS is not running'],
    [
      'another cluster may serve the partition',
      { device: { members: [...replacedPods, ...foreignMembers] } },
      'Another cluster may serve',
    ],
  ])('advises no restart if %s', (_, parts, statement) => {
    const { text } = diagnoseApplications({ ...outdated, ...parts });
    expect(text).toContain(statement);
    expect(text).not.toContain('rollout restart');
  });
});

describe('pools of node ports', () => {
  const port = { port: 30080 };
  const site = {
    services: [service('web', ['10.244.11.2'], { ports: [{ ...HTTP_PORT, nodePort: 30080 }] })],
    cis: { poolMemberType: 'nodeport', makesRoutes: false },
  };

  it('does not ask for routes if the only pool is empty', () => {
    const { problem, text } = diagnoseApplications({
      ...site,
      device: { routes: [], emptyPools: [WEB_POOL] },
    });
    expect(problem?.id).toBe('bigip-pools');
    expect(text).not.toContain('bigip-routes');
  });

  it('advises a NodePort Service if an empty pool has a Service without node ports', () => {
    const { fix } = diagnoseApplications({ cis: site.cis, device: { emptyPools: [WEB_POOL] } });
    expect(fix).toMatch(/shop\/web has no node ports\. Change its type to NodePort\.$/);
  });

  it('names node ports to which the BIG-IP has no route', () => {
    const { traffic, problem } = diagnoseApplications({
      ...site,
      nodes: NODES.map((n) => flannelNode(n, {}, { ip: `10.9.9.${n}` })),
      device: { routes: [], members: members(['10.9.9.11', '10.9.9.12'], 'down', port) },
    });
    expect(traffic).toBe('lost');
    expect(problem?.message).toMatch(
      /has no route to these members .*: 10\.9\.9\.11, 10\.9\.9\.12/,
    );
  });

  it('names a node monitor instead of the Service or a firewall', () => {
    const poolMembers = members(NODE_IPS, 'down', port);
    const downReasons = poolMembers.map((member) => ({
      ...member,
      cause: 'node-monitor' as const,
      text: 'Parent down',
    }));
    const { fix } = diagnoseApplications({
      ...site,
      device: { members: poolMembers },
      pings: { downReasons },
    });
    expect(fix).toContain(`marks ${NODE_IPS.join(', ')} as down: "Parent down"`);
    expect(fix).not.toMatch(/Service|firewall/);
  });

  it('suspects forwarding between nodes if the port is up only on the node with the pod', () => {
    const poolMembers = [
      ...members(NODE_IPS.slice(0, 1), 'up', port),
      ...members(NODE_IPS.slice(1), 'down', port),
    ];
    const { traffic, fix } = diagnoseApplications({ ...site, device: { members: poolMembers } });
    expect(traffic).toBe('verified');
    expect(fix).toContain('1. The node does not forward to pods on other nodes');
  });

  it('warns if a NodePortLocal pool has more members than its Service has pods', () => {
    const diagnoseMembers = (addresses: readonly string[]) =>
      diagnoseApplications({
        cis: { poolMemberType: 'nodeportlocal', makesRoutes: false },
        device: { members: members(addresses, null, { port: 61001 }) },
      });
    expect(diagnoseMembers(NODE_IPS).problem?.message).toContain(
      'has 3 members, but shop/web has 2 ready pods',
    );
    expect(diagnoseMembers(NODE_IPS).fix).toContain('normal for a moment during a rollout');
    expect(diagnoseMembers(NODE_IPS.slice(0, 2)).problem).toBeUndefined();
  });

  it("mentions the labels of AS3 if CIS runs and no pool is this cluster's", () => {
    const { text } = diagnoseApplications({
      ...site,
      device: { emptyPools: ['/tenant/app/pool'] },
    });
    expect(text).toContain('cis.f5.com/as3-pool');
    expect(text).not.toContain('--pool-member-type=cluster');
  });
});
