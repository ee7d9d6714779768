import { describe, expect, it } from 'vitest';
import { drawAddressMaps } from '../../../../../src/commands/doctor/output/html/map-drawing.ts';
import { drawSite } from '../../../../../src/commands/doctor/output/html/site-drawing.ts';
import type { Diagnosis } from '../../../../../src/commands/doctor/pure/diagnose.ts';
import { listPoolRows } from '../../../../../src/commands/doctor/pure/report/pool-table.ts';
import { buildTopology } from '../../../../../src/commands/doctor/pure/report/topology.ts';
import { diagnose } from '../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  HTTP_PORT,
  members,
  NODE_IPS,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../pure/application-site.ts';
import { diagnoseHaSite, type HaSiteOptions } from '../pure/ha-site.ts';
import {
  type ClusterParts,
  diagnoseCluster,
  flannelNode,
  member,
  routeTo,
} from '../pure/node-cluster.ts';
import { diagnoseSite } from '../pure/observations.ts';

/** Returns the boxes as `state name`, nodes first, and the state of each line, node by node. */
function drawDiagnosis(diagnosis: Diagnosis) {
  const { text } = drawSite(buildTopology(diagnosis), diagnosis);
  const boxes = text.matchAll(/class="box ([\w-]+)"[^>]*><p class="name"><span>([^<]*)/g);
  const nodes = text.matchAll(/data-node="([^"]*)" data-state="([\w-]+)"/g);
  return {
    text,
    boxes: [...boxes].map(([, state, name]) => `${state} ${name}`),
    nodes: Object.fromEntries([...nodes].map(([, name, state]) => [name, state])),
    lines: [...text.matchAll(/class="link ([\w-]+)"/g)].map(([, state]) => state).join(' '),
  };
}

const draw = (options: HaSiteOptions) => drawDiagnosis(diagnoseHaSite(options));

const HEALTHY_UNITS = ['verified bigip-1 (active)', 'verified bigip-2 (standby)'];

describe.each(['vxlan', 'static-routes'] as const)('the site diagram in %s mode', (mode) => {
  it('is green for a healthy site', () => {
    expect(draw({ mode, nodeCount: 2 })).toMatchObject({
      boxes: ['verified 10.1.10.11', 'verified 10.1.10.12', ...HEALTHY_UNITS],
      lines: 'verified verified verified verified',
    });
  });

  it('marks only an unreachable node and its lines as down', () => {
    expect(draw({ mode, lostNodes: [12] })).toMatchObject({
      boxes: ['down 10.1.10.12', 'verified 10.1.10.11', 'verified 10.1.10.13', ...HEALTHY_UNITS],
      lines: 'down down verified verified verified verified',
    });
  });

  it('marks only the lines of a unit without routes as down', () => {
    const { boxes, lines, text } = draw({ mode, nodeCount: 2, standby: 'without routes' });
    expect(lines).toBe('verified down verified down');
    expect(text).toContain('<b>✗ unreachable from bigip-2</b>');
    expect(boxes.slice(-2)).toEqual(['verified bigip-1 (active)', 'down bigip-2 (standby)']);
  });

  it('shows the lines of an unreadable unit as unknown', () => {
    expect(draw({ mode, nodeCount: 1, standby: 'unreadable' })).toMatchObject({
      boxes: ['verified 10.1.10.11', 'verified bigip-1 (active)', 'unknown bigip-2'],
      lines: 'verified unknown',
    });
  });

  it('lists failures first and collapses the healthy nodes of a large site', () => {
    expect(draw({ mode, nodeCount: 200, lostNodes: [150] }).boxes).toEqual([
      'down 10.1.10.150',
      'verified 199 nodes',
      ...HEALTHY_UNITS,
    ]);
  });

  it('collapses failed nodes beyond the first four', () => {
    const { boxes, text } = draw({ mode, nodeCount: 200, standby: 'without routes' });
    expect(text).toMatch(/Unreachable:<\/b> 10\.1\.10\.11, .*, 10\.1\.10\.210</);
    expect(boxes.slice(3, -2)).toEqual(['down 10.1.10.14', 'down 196 more nodes']);
  });

  it('shows pod subnets, and VTEPs only with a tunnel', () => {
    const { text } = draw({ mode });
    expect(text).toContain('>Pods 10.244.11.0/24<');
    expect(/VTEP|MAC/.test(text)).toBe(mode === 'vxlan');
  });
});

describe('the evidence for the state of a node', () => {
  const drawCluster = (device: ClusterParts['device'], answers: Record<string, boolean> = {}) =>
    drawDiagnosis(
      diagnoseCluster({
        nodes: [flannelNode(11), flannelNode(12)],
        device: { routes: [routeTo(11), routeTo(12)], ...device },
        pings: new Map([['bigip-1', { answers, drops: null, failure: null }]]),
      }),
    );

  it('draws a node with only a route as routed', () => {
    expect(drawCluster({ members: [member('10.244.11.2')] })).toMatchObject({
      nodes: { 'node-11': 'verified', 'node-12': 'routed' },
      lines: 'routed verified',
    });
  });

  it('draws a node without a route as down, and its BIG-IP as degraded', () => {
    const { boxes, text } = drawCluster({ routes: [routeTo(11)] });
    expect(boxes).toEqual(['down node-12', 'routed node-11', 'degraded bigip-1']);
    expect(text).toContain('The path to pods is missing');
  });

  it.each(['down', 'up'] as const)(
    'does not draw a BIG-IP green while a route is missing and the member behind it is %s',
    (state) => {
      const members = [member('10.244.11.2'), member('10.244.12.2', state)];
      const { boxes, text } = drawCluster({ routes: [routeTo(11)], members });
      expect(boxes.at(-1)).toBe('degraded bigip-1');
      expect(text).toContain('<b>! paths missing</b>');
    },
  );

  it.each([
    ['pods', '10.244.11.2'],
    ['node ports', '10.1.10.11'],
  ])('draws a drained node as NotReady, and its BIG-IP green, if pools hold %s', (_, address) => {
    const diagnosis = diagnoseCluster({
      nodes: [flannelNode(11), flannelNode(12, { isReady: false })],
      device: { routes: [routeTo(11)], members: [member(address)] },
    });
    const { boxes, text } = drawDiagnosis(diagnosis);
    expect(boxes).toEqual(['not-ready node-12', 'verified node-11', 'verified bigip-1']);
    expect(text).toContain('Nodes: 1 NotReady, 1 verified');
  });

  it('draws a node whose members are down as unreachable from the BIG-IP, and says why', () => {
    const { nodes, text } = drawCluster({
      members: [member('10.244.11.2'), member('10.244.12.2', 'down')],
    });
    expect(nodes).toEqual({ 'node-11': 'verified', 'node-12': 'down' });
    expect(text).toContain('<b>✗ unreachable from bigip-1</b></p><p>Pool members are down</p>');
  });

  it('draws nothing as verified if every member is down, even if pods reply to pings', () => {
    const { boxes } = drawCluster(
      { members: [member('10.244.11.2', 'down'), member('10.244.12.2', 'down')] },
      { '10.244.11.2': true, '10.244.12.2': true },
    );
    expect(boxes).toEqual(['down node-11', 'down node-12', 'down bigip-1']);
  });

  it.each([
    ['up', 'up', ['verified node-11', 'verified node-12', 'verified bigip-1']],
    ['up', 'down', ['unknown node-12', 'verified node-11', 'verified bigip-1']],
    ['down', 'down', ['down node-11', 'down node-12', 'down bigip-1']],
  ] as const)('needs no routes for node ports that are %s and %s', (first, second, boxes) => {
    const members = [member('10.1.10.11', first), member('10.1.10.12', second)];
    expect(drawCluster({ routes: [], members }).boxes).toEqual(boxes);
  });
});

it('labels a lease in etcd with the name and IP of its Node', () => {
  const { nodes, text } = drawDiagnosis(diagnoseSite());
  expect(Object.keys(nodes).toSorted()).toEqual(['node-11', 'node-12']);
  expect(text).toContain('>Node IP 10.1.10.12<');
});

it('draws the address map only where flannel allocates subnets', () => {
  const diagnosis = diagnoseHaSite({ mode: 'static-routes' });
  expect(drawAddressMaps(diagnosis)).toHaveLength(1);
  expect(drawAddressMaps({ ...diagnosis, site: { ...diagnosis.site, cni: 'calico' } })).toEqual([]);
  expect(drawAddressMaps(diagnoseCluster({ nodes: [flannelNode(11)] }))).toEqual([]);
});

describe('the diagram beside the table of pools', () => {
  function drawApplications(parts: ApplicationParts) {
    const diagnosis = diagnose(observeApplications(parts));
    return {
      ...drawDiagnosis(diagnosis),
      problems: listPoolRows(diagnosis).map(({ problem }) => problem),
    };
  }
  const ports = [{ ...HTTP_PORT, nodePort: 30080 }];
  const cis = { poolMemberType: 'nodeport', makesRoutes: false };

  it('draws a node as unreachable if its unmonitored node port has no route', () => {
    const { problems, nodes, text } = drawApplications({
      cis,
      services: [service('web', WEB_PODS, { ports })],
      device: { selfIps: [], routes: [], members: members(NODE_IPS, null, { port: 30080 }) },
    });
    expect(problems).toEqual(['no-path']);
    expect(Object.values(nodes)).toEqual(['down', 'down', 'down']);
    expect(text).toContain('The route to the node is missing');
  });

  it('does not draw a node as unreachable while an untested routing protocol may serve its members', () => {
    const { problems, lines } = drawApplications({
      cis: { makesRoutes: false },
      device: { routes: [], routingProtocols: { 0: ['BGP'] }, members: members(WEB_PODS, null) },
    });
    expect(problems).toEqual([null]);
    expect(lines).toBe('unknown unknown unknown');
  });

  it('draws a BIG-IP as down if its only pool has been emptied', () => {
    const { problems, boxes } = drawApplications({ device: { emptyPools: [WEB_POOL] } });
    expect(problems).toEqual(['empty']);
    expect(boxes.at(-1)).toBe('down bigip-1');
  });

  it('draws nothing as down for the closed node ports of a Service that is scaled to zero', () => {
    const { problems, boxes } = drawApplications({
      cis,
      services: [service('web', [], { ports })],
      device: { members: members(NODE_IPS, 'down', { port: 30080 }) },
    });
    expect(problems).toEqual(['no-endpoints']);
    expect(boxes.join()).not.toContain('down');
  });
});
