import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { read } from '../observations.ts';
import { buildOpenShiftNode, evaluateOpenShift } from '../openshift-cluster.ts';

describe('a Windows node on the hybrid overlay', () => {
  const windowsNode = buildOpenShiftNode({
    name: 'win-1',
    internalIPs: ['10.1.10.31'],
    podCIDRs: [],
    labels: { 'kubernetes.io/os': 'windows' },
    annotations: { 'k8s.ovn.org/hybrid-overlay-node-subnet': '10.132.0.0/24' },
  });
  const nodes = read([buildOpenShiftNode(), windowsNode]);

  it('is named and skipped', () => {
    const { findings, checks } = evaluateOpenShift({ nodes });
    expect(findings).toMatchObject([{ rule: 'node-on-hybrid-overlay', object: 'win-1' }]);
    expect(checks.filter(({ id }) => id === 'nodes-lease')).toMatchObject([
      { status: 'skip', subjects: ['win-1'] },
      { status: 'pass' },
    ]);
  });

  it('is not confused with the Node of a BIG-IP on that overlay', () => {
    const bigipNode = { ...windowsNode, name: 'f5-server', labels: {}, kubelet: undefined };
    const { findings } = evaluateOpenShift({ nodes: read([buildOpenShiftNode(), bigipNode]) });
    expect(findings).toEqual([]);
  });

  it('is not reported if the site file ignores it', () => {
    const kubernetes = { ignoreNodes: 'kubernetes.io/os=windows' };
    expect(evaluateOpenShift({ nodes }, {}, kubernetes).findings).toEqual([]);
  });
});

describe('nodes with a second interface', () => {
  const nodesWith = (...cidrs: string[]) => {
    const annotations = { 'k8s.ovn.org/host-cidrs': JSON.stringify(['10.7.7.11/24', ...cidrs]) };
    return read([buildOpenShiftNode({ internalIPs: ['10.7.7.11'], annotations })]);
  };

  it.each([
    ['was read', { routes: [] }],
    ['was not read', null],
  ])('get a setting that creates the routes, if the BIG-IP %s', (_state, device) => {
    const nodes = nodesWith('10.1.10.5/32', '10.1.10.11/24');
    const { findings } = evaluateOpenShift({ nodes }, device);
    const fix = String(findings.find(({ rule }) => rule === 'gateway-unreachable')?.fix);
    expect(fix).toContain('"ipForwarding":"Global"');

    const { kubernetes } = parse(/^ {2}kubernetes:\n( {4}.*\n)+/m.exec(fix)?.[0] ?? '');
    expect(kubernetes).toEqual({ nodes: { 'node-11': '10.1.10.11' } });
    const plan = evaluateOpenShift({ nodes }, { routes: [] }, kubernetes);
    expect(plan.findings).toEqual([]);
    expect(plan.changes[0]).toMatchObject({ target: 'route', after: { gateway: '10.1.10.11' } });
  });

  it('still have their return path checked', () => {
    const state = {
      nodes: nodesWith('10.1.10.11/24'),
      waysOut: createReading({ knowsPolicies: true, all: [] }),
    };
    const { findings } = evaluateOpenShift(state, {}, { nodes: { 'node-11': '10.1.10.11' } });
    expect(findings).toMatchObject([{ rule: 'no-way-back' }]);
  });

  it("get no such advice if the interface is outside the BIG-IP's networks", () => {
    const { findings } = evaluateOpenShift({ nodes: nodesWith('10.9.9.11/24') }, { routes: [] });
    expect(findings).toMatchObject([
      { rule: 'gateway-unreachable', fix: expect.not.stringContaining('kubernetes.nodes') },
    ]);
  });
});
