import { describe, expect, it } from 'vitest';
import { selectDownMemberPings } from '../../../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import { buildTopology } from '../../../../../../src/commands/doctor/pure/report/topology.ts';
import type { Monitor, PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  diagnoseApplications,
  HTTP_PORT,
  members,
  NODE_IPS,
  NODES,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import { flannelNode } from '../node-cluster.ts';

const API_PODS = ['10.244.11.3', '10.244.12.3'];
const API_POOL = '/k8s/Shared/api_8080_shop';
const SERVICES = [service('web', WEB_PODS), service('api', API_PODS)];
const DENIAL = 'the BIG-IP account does not have permission to run ping';

const PORT = 'The pods do not answer the monitor';
const POLICY = 'A network policy blocks the BIG-IP';
const CNI_POLICY = 'A policy of the CNI plugin blocks the BIG-IP';
const FIREWALL = 'A host firewall drops forwarded packets';
const KUBE_PROXY = 'kube-proxy does not serve the node ports';
const PORT_FILTER = 'A firewall blocks the port';
const NO_NETWORK = "The node's pod network is not set up";

const answer = (ips: readonly string[], hasReplied: boolean) =>
  Object.fromEntries(ips.map((ip) => [ip, hasReplied]));
const pingDownMember = (ip: string, hasReplied: boolean) => ({
  downMemberPings: { answers: { [ip]: hasReplied }, failure: null },
});

function advise(parts: ApplicationParts) {
  const result = diagnoseApplications(parts);
  const fix = String(result.fix);
  const causes = [...fix.matchAll(/^\d+\. (.+?)\. /gm)].map(([, title]) => title);
  return { ...result, fix, causes };
}

function selectPings(parts: ApplicationParts): readonly string[] {
  const models = [...diagnose(observeApplications(parts)).trafficByBigip.values()];
  return models.flatMap(selectDownMemberPings);
}

/** The pool of shop/web is down, and that of shop/api is up on the same nodes. */
const BESIDE_WORKING_PODS = {
  services: SERVICES,
  device: {
    members: [...members(WEB_PODS, 'down'), ...members(API_PODS, 'up', { pool: API_POOL })],
  },
};

describe('pods that fail their monitors', () => {
  it('puts the port first if the pods of one Service reply to pings, and prints a request', () => {
    const { causes, fix } = advise({
      device: { members: members(WEB_PODS, 'down') },
      pings: { answers: answer(WEB_PODS, true) },
    });
    expect(causes).toEqual([PORT, FIREWALL, POLICY]);
    expect(fix).toMatch(/\n {2}curl -v -m 5 http:\/\/10\.244\.11\.2:8080\/$/);
    expect(fix).not.toMatch(/doctor ping|tcpdump/);
  });

  it('puts the firewall first if several Services fail on the same nodes, and reply to pings', () => {
    const { causes } = advise({
      services: SERVICES,
      device: {
        members: [...members(WEB_PODS, 'down'), ...members(API_PODS, 'down', { pool: API_POOL })],
      },
      pings: { answers: answer(WEB_PODS, true) },
    });
    expect(causes).toEqual([FIREWALL, POLICY, PORT]);
  });

  it('names a targetPort only if the pods belong to one Service', () => {
    const adviseOn = (...downMembers: PoolMember[][]) =>
      advise({ services: SERVICES, device: { members: downMembers.flat() } }).fix;
    const web = members(WEB_PODS, 'down');
    expect(adviseOn(web)).toContain('the targetPort of the Service shop/web');
    expect(adviseOn(web, members(API_PODS, 'down', { pool: API_POOL }))).toContain(
      'listen on the monitored port',
    );
  });

  it('drops the causes that stop all packets if another pod on each node replies to pings', () => {
    const { causes } = advise({
      services: SERVICES,
      device: { members: members(WEB_PODS, 'down') },
      pings: { answers: answer(API_PODS, true), ...pingDownMember('10.244.11.2', false) },
    });
    expect(causes).toEqual([POLICY, FIREWALL, PORT]);
  });

  it('keeps port filters if the other pods on the nodes pass only an ICMP monitor', () => {
    const { causes, fix } = advise({
      services: SERVICES,
      device: {
        ...BESIDE_WORKING_PODS.device,
        monitorRules: [{ pool: API_POOL, monitors: ['/Common/ping'] }],
        monitors: [{ path: '/Common/ping', type: 'gateway-icmp' }],
      },
    });
    expect(causes).toEqual([FIREWALL, POLICY, PORT]);
    expect(fix).toContain('and not only its pings');
  });

  it('keeps those causes if one of the nodes is silent', () => {
    const { causes } = advise({
      services: SERVICES,
      device: { members: members(WEB_PODS, 'down') },
      pings: { answers: { '10.244.11.3': true, ...answer(WEB_PODS, false) } },
    });
    expect(causes).toContain('The reverse path filter drops requests');
  });

  it.each([
    [true, [PORT, POLICY], /curl .*10\.244\.11\.2:8080\/$/],
    [false, [POLICY, PORT], /as root on node-11:\n {2}tcpdump -ni any host 10\.244\.11\.2$/],
  ])('orders the causes by the ping of a down member (%s)', (hasReplied, expected, command) => {
    const pings = pingDownMember('10.244.11.2', hasReplied);
    const { causes, fix } = advise({ ...BESIDE_WORKING_PODS, pings });
    expect(causes).toEqual(expected);
    expect(fix).toMatch(command);
    expect(fix).not.toContain('doctor ping');
  });

  it.each([
    ['were denied', { failure: DENIAL }, false],
    ['of down members were denied', { downMemberPings: { answers: {}, failure: DENIAL } }, false],
    ['were not sent', {}, true],
  ])('offers doctor ping only if it can add something, if pings %s', (_, pings, isOffered) => {
    const { fix } = advise({ ...BESIDE_WORKING_PODS, pings });
    expect(fix.includes('doctor ping')).toBe(isOffered);
    expect(fix).toMatch(/curl .*$/);
  });

  it('prints a capture for pods without a monitor that ignore pings', () => {
    const { fix } = advise({
      device: { members: members(WEB_PODS, null) },
      pings: { answers: answer(WEB_PODS, false) },
    });
    expect(fix).toContain('tcpdump -ni any host 10.244.11.2');
    expect(fix).not.toMatch(/doctor ping|curl/);
  });
});

describe('NetworkPolicies', () => {
  const adviseWith = (namespace: string, names: string[]) =>
    advise({
      ...BESIDE_WORKING_PODS,
      pings: pingDownMember('10.244.11.2', true),
      observed: { ingressPolicies: createReading([{ namespace, names }]) },
    });

  it('come first, by name, if they restrict ingress', () => {
    const { causes, fix } = adviseWith('shop', ['default-deny']);
    expect(causes).toEqual([POLICY, PORT]);
    expect(fix).toContain('were not evaluated: shop/default-deny.');
  });

  it("leave only the plugin's own policies, as the last cause, if there is none", () => {
    expect(adviseWith('shop', []).causes).toEqual([PORT, CNI_POLICY]);
  });

  it('of another namespace change nothing', () => {
    const { causes, fix } = adviseWith('other', ['default-deny']);
    expect(causes).toEqual([PORT, POLICY]);
    expect(fix).not.toContain('default-deny');
  });
});

describe('a Node whose network is unavailable', () => {
  const nodesWithout = (broken: number) =>
    NODES.map((n) => flannelNode(n, n === broken ? { isNetworkUnavailable: true } : {}));

  it('comes first among the causes for its pods', () => {
    const { causes, fix } = advise({
      ...BESIDE_WORKING_PODS,
      nodes: nodesWithout(12),
      observed: {
        ingressPolicies: createReading([{ namespace: 'shop', names: ['default-deny'] }]),
      },
    });
    expect(causes[0]).toBe(NO_NETWORK);
    expect(fix).toContain('condition is true on node-12.');
  });

  it('comes first if the node does not reply to pings either', () => {
    const { fix } = advise({
      nodes: nodesWithout(12),
      device: { members: members(WEB_PODS, null) },
      pings: { answers: { '10.244.11.2': true, '10.244.12.2': false, '10.1.10.12': false } },
    });
    expect(fix).toMatch(
      /^The node's pod network is not set up.*\n.*\n.* on node-12.*\n {2}tcpdump/,
    );
  });

  it('is no cause for the pods of other nodes', () => {
    const { causes } = advise({ ...BESIDE_WORKING_PODS, nodes: nodesWithout(13) });
    expect(causes).toEqual([POLICY, PORT]);
  });

  it('is no problem while its members are up', () => {
    const device = { members: members(WEB_PODS, 'up') };
    expect(advise({ nodes: nodesWithout(12), device }).problem).toBeUndefined();
  });
});

describe('node ports', () => {
  const nodePortService = (name: string, pods: string[], nodePort: number, fields = {}) =>
    service(name, pods, { ports: [{ ...HTTP_PORT, nodePort }], ...fields });
  const nodePorts = (upNodes: number[], fields: Partial<PoolMember> = {}) =>
    NODES.flatMap((n) =>
      members([`10.1.10.${n}`], upNodes.includes(n) ? 'up' : 'down', { port: 30080, ...fields }),
    );
  const site = (poolMembers: PoolMember[], serviceFields = {}): ApplicationParts => ({
    cis: { poolMemberType: 'nodeport' },
    services: [
      nodePortService('web', WEB_PODS, 30080, serviceFields),
      nodePortService('api', API_PODS, 30081),
    ],
    device: { members: poolMembers },
  });
  const LOCAL = { isTrafficPolicyLocal: true };
  const WORKING_API = nodePorts(NODES, { pool: API_POOL, port: 30081 });

  it('blames kube-proxy first on a node whose node ports are all down', () => {
    const pings = pingDownMember('10.1.10.12', true);
    const { causes, fix } = advise({ ...site(nodePorts([11, 13])), pings });
    expect(causes).toEqual([KUBE_PROXY, POLICY, PORT_FILTER]);
    expect(fix).toContain('an answer from a node port on node-12.');
    expect(fix).toMatch(/curl .*10\.1\.10\.12:30080\/$/);
  });

  it.each([
    ['a firewall', 'all nodes', [], true, PORT_FILTER],
    ['kube-proxy', 'two of three nodes', [13], true, KUBE_PROXY],
    ['the network', 'nodes that ignore pings', [], false, 'The BIG-IP does not reach the node'],
  ])('blames %s first if all node ports are silent on %s', (_, __, upNodes, hasReplied, cause) => {
    const { causes } = advise({
      ...site([...nodePorts(upNodes), ...nodePorts(upNodes, { pool: API_POOL, port: 30081 })]),
      pings: pingDownMember('10.1.10.11', hasReplied),
      observed: { ingressPolicies: createReading([{ namespace: 'shop', names: ['allow-web'] }]) },
    });
    expect(causes[0]).toBe(cause);
  });

  it('does not blame kube-proxy if another node port of the node is up', () => {
    const { causes } = advise(site([...nodePorts([11, 13]), ...WORKING_API]));
    expect(causes).toEqual([POLICY, PORT_FILTER]);
  });

  it('blames the network first if the node does not reply to pings', () => {
    const pings = pingDownMember('10.1.10.12', false);
    const { causes, fix } = advise({ ...site(nodePorts([11, 13])), pings });
    expect(causes[0]).toBe('The BIG-IP does not reach the node');
    expect(fix).toMatch(/on node-12:\n {2}tcpdump -ni any host 10\.1\.10\.12 and port 30080$/);
  });

  it('blames the application first if one pool is down on nodes that reply to pings', () => {
    const pings = pingDownMember('10.1.10.11', true);
    const { causes } = advise({ ...site([...nodePorts([]), ...WORKING_API]), pings });
    expect(causes).toEqual([PORT, POLICY, PORT_FILTER]);
  });

  it('keeps checksum offload if the port is up only beside the pods', () => {
    const { causes } = advise(site(nodePorts([11, 12])));
    expect(causes[0]).toBe('The node does not forward to pods on other nodes');
    expect(causes).toContain('Checksum offload corrupts TCP packets in the tunnel');
  });

  it('keeps the pod as a cause if only its own node forwards to it', () => {
    expect(advise(site(nodePorts([11]), LOCAL)).causes).toContain(PORT);
    const hostPorts = nodePorts([11, 13], { port: 80 });
    expect(advise({ device: { members: hostPorts } }).causes).toContain(PORT);
  });

  const withMonitor = (poolMembers: PoolMember[], pool: string, fields: Partial<Monitor>) => ({
    ...site(poolMembers),
    device: {
      members: poolMembers,
      monitorRules: [{ pool, monitors: ['/Common/node'] }],
      monitors: [{ path: '/Common/node', type: 'http', ...fields }],
    },
  });

  it('names the health port of a monitor, and trusts it if other nodes pass it', () => {
    const { causes, fix } = advise({
      ...withMonitor(nodePorts([11, 13]), WEB_POOL, { port: 10256 }),
      pings: pingDownMember('10.1.10.12', false),
    });
    expect(causes[0]).toBe('The BIG-IP does not reach the node');
    expect(causes).not.toContain(PORT);
    expect(fix).toContain('Allow port 10256 from the BIG-IP to node-12,');
    expect(fix).toMatch(/tcpdump -ni any host 10\.1\.10\.12 and port 10256$/);
  });

  it('does not blame the network if the node passes an ICMP monitor of another pool', () => {
    const poolMembers = [...nodePorts([11, 13]), ...WORKING_API];
    const { causes } = advise(withMonitor(poolMembers, API_POOL, { type: 'gateway-icmp' }));
    expect(causes).toEqual([KUBE_PROXY, POLICY, PORT_FILTER]);
  });

  it('does not blame kube-proxy for a host port', () => {
    const { causes } = advise({ device: { members: members(NODE_IPS, 'down', { port: 80 }) } });
    expect(causes).toContain('The Service has no pod behind the port');
    expect(causes).not.toContain(KUBE_PROXY);
  });

  it('neither reports nor pings a node that externalTrafficPolicy: Local closes', () => {
    const parts = site(nodePorts([11, 12]), LOCAL);
    expect(advise(parts).problem).toBeUndefined();
    expect(selectPings(parts)).toEqual([]);
  });

  it('looks for causes only on the nodes with a pod if a Local pool is down', () => {
    const parts = site(nodePorts([]).toReversed(), LOCAL);
    const { fix, traffic } = advise(parts);
    expect(traffic).toBe('lost');
    expect(fix).toContain('closed on the nodes without a ready pod: 10.1.10.13.');
    expect(fix).toContain('an answer from a node port on node-12, node-11.');
    expect(selectPings(parts)).toEqual(['10.1.10.12']);

    const { nodes } = buildTopology(diagnose(observeApplications(parts)));
    expect(nodes.map(({ links }) => links[0]?.evidence)).toEqual([
      'node-port-silent',
      'node-port-silent',
      'node-port-down',
    ]);
  });

  it('does not blame kube-proxy on a node that is NotReady', () => {
    const nodes = NODES.map((n) => flannelNode(n, { isReady: n !== 13 }));
    const { fix } = advise({ ...site(nodePorts([])), nodes });
    expect(fix).toContain(`are NotReady: ${NODE_IPS[2]}.`);
    expect(fix).toContain('an answer from a node port on node-11, node-12.');
  });
});

describe("the monitor's request", () => {
  const adviseWithMonitor = (fields: Partial<Monitor>, pings = {}) =>
    advise({
      device: {
        members: members(WEB_PODS, 'down'),
        monitorRules: [{ pool: WEB_POOL, monitors: ['/Common/web'] }],
        monitors: [{ path: '/Common/web', type: 'http', ...fields }],
      },
      pings: { answers: answer(WEB_PODS, true), ...pings },
    });
  const GET = { method: 'GET', path: '/healthz', host: 'shop.test' };

  it('is shown with the type of the monitor', () => {
    expect(adviseWithMonitor({ request: GET }).fix).toContain(
      'Monitor /Common/web has the type http, and sends GET /healthz with Host shop.test. A plain HTTP monitor also fails if the port expects TLS.',
    );
  });

  it.each<[Partial<Monitor>, string]>([
    [{ request: GET }, "curl -v -m 5 -H 'Host: shop.test' http://10.244.11.2:8080/healthz"],
    [
      { type: 'https', port: 8443, request: { ...GET, method: 'HEAD' } },
      "curl -v -m 5 -k --head -H 'Host: shop.test' https://10.244.11.2:8443/healthz",
    ],
    [
      { request: { method: 'GET', path: '/' } },
      'curl -v -m 5 --http1.0 -H Host: http://10.244.11.2:8080/',
    ],
    [
      { type: 'tcp', address: 'fd00::5%3', port: 81 },
      "rdexec 3 curl -v -m 5 --globoff 'http://[fd00::5]:81/'",
    ],
    [
      { request: { ...GET, path: "/a'$(id)" } },
      "curl -v -m 5 -H 'Host: shop.test' 'http://10.244.11.2:8080/a'\\''$(id)'",
    ],
    [{ type: 'inband' }, 'curl -v -m 5 http://10.244.11.2:8080/'],
    [{ type: 'udp', needsReply: true }, 'tcpdump -ni any host 10.244.11.2'],
  ])('of %j becomes a command', (monitor, command) => {
    expect(adviseWithMonitor(monitor).fix.split('\n').at(-1)).toBe(`  ${command}`);
  });

  it('is not repeated with a method that may change data', () => {
    const { fix } = adviseWithMonitor({ request: { ...GET, method: 'DELETE' } });
    expect(fix).toMatch(/It sends GET, because DELETE may change data:\n {2}curl -v -m 5 -H /);
  });

  it('is the first cause only if it goes to another port', () => {
    expect(adviseWithMonitor({ port: 9090 }).causes[0]).toMatch(/another address or port/);
    expect(adviseWithMonitor({ port: 8080 }).causes).toEqual([PORT, FIREWALL, POLICY]);
  });

  it('is the only cause if it goes to another host', () => {
    expect(adviseWithMonitor({ address: '10.9.9.9', port: 80 }).causes).toEqual([
      'The monitor tests another address or port',
    ]);
  });

  const ALIAS = { path: '/Common/web', type: 'http', address: '10.9.9.9', port: 80 };
  const adviseWithAlias = (monitors: string[], hasReplied: boolean) =>
    advise({
      services: SERVICES,
      device: {
        ...BESIDE_WORKING_PODS.device,
        monitorRules: [{ pool: WEB_POOL, monitors }],
        monitors: [ALIAS],
      },
      pings: pingDownMember('10.244.11.2', hasReplied),
    });

  it('is not the only cause beside a monitor that was not read', () => {
    expect(adviseWithAlias([ALIAS.path, '/Common/ldap'], true).causes).toContain(PORT);
  });

  it("to another host does not blame the pods' port after a lost ping", () => {
    const { causes, fix } = adviseWithAlias([ALIAS.path], false);
    expect(causes).not.toContain(PORT);
    expect(fix).toContain('repeat the diagnosis meanwhile');
  });

  const listReasons = (status: number) =>
    members(WEB_PODS, 'down').map(({ pool, address, port }) => {
      const text = `/Common/web: Response Code: ${status}`;
      return { pool, address, port, cause: 'member-monitor', text };
    });

  it('reproduces status 400 for a missing Host header, which HTTP/1.0 would not', () => {
    const request = { method: 'GET', path: '/' };
    const { fix } = adviseWithMonitor({ request }, { downReasons: listReasons(400) });
    expect(fix).toMatch(/curl -v -m 5 -H Host: http:\S+$/);
  });

  it('follows the advice on an HTTP status', () => {
    const downReasons = listReasons(404);
    const { fix, causes } = adviseWithMonitor({ request: GET }, { downReasons });
    expect(causes).toEqual([]);
    expect(fix).toMatch(/status 404.*\n.*\n {2}curl .*\/healthz$/);
  });
});

describe('the pings of down members', () => {
  it('go to one member of a failing pool, unless one has been pinged', () => {
    expect(selectPings(BESIDE_WORKING_PODS)).toEqual(['10.244.11.2']);
    const pings = { answers: { '10.244.12.2': true } };
    expect(selectPings({ ...BESIDE_WORKING_PODS, pings })).toEqual([]);
  });

  it('skip a member whose pod is gone', () => {
    const poolMembers = [...members(WEB_PODS, 'up'), ...members(['10.244.11.77'], 'down')];
    expect(selectPings({ device: { members: poolMembers } })).toEqual([]);
  });

  it('are limited to 20 pools', () => {
    const services = Array.from({ length: 30 }, (_, n) => service(`s${n}`, [`10.244.11.${n + 2}`]));
    const poolMembers = services.flatMap(({ pods }, n) =>
      members(pods, 'down', { pool: `/k8s/Shared/s${n}_8080_shop` }),
    );
    expect(selectPings({ services, device: { members: poolMembers } })).toHaveLength(20);
  });

  it('keep the table of pools from saying that nothing responds', () => {
    const pods = ['10.244.11.2', '10.244.11.4'];
    const { text } = advise({
      services: [service('web', pods)],
      device: { members: members(pods, 'down') },
      pings: pingDownMember('10.244.11.2', true),
    });
    expect(text).toContain('but 10.244.11.2 answers pings');
  });

  it('change no result, although the same answer would as evidence', () => {
    const parts = {
      services: SERVICES,
      device: {
        members: [
          ...members(['10.244.11.2'], 'up'),
          ...members(['10.244.12.2'], 'down'),
          ...members(API_PODS, null, { pool: API_POOL }),
        ],
      },
    };
    const listResults = (pings: NonNullable<ApplicationParts['pings']>) => {
      const { verdict, checks } = diagnose(observeApplications({ ...parts, pings }));
      return {
        traffic: verdict.traffic,
        checks: checks.map(({ id, status }) => `${id} ${status}`),
      };
    };
    const answers = { '10.244.11.2': true };
    const before = listResults({ answers });

    for (const hasReplied of [true, false])
      expect(listResults({ answers, ...pingDownMember('10.244.12.2', hasReplied) })).toEqual(
        before,
      );
    expect(listResults({ answers: { ...answers, '10.244.12.2': false } }).traffic).not.toBe(
      before.traffic,
    );
  });
});
