import { describe, expect, it } from 'vitest';
import {
  createBundleRecord,
  decodeObservedState,
} from '../../../../../../src/commands/doctor/pure/bundle/bundle.ts';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { buildLeasesFromNodes } from '../../../../../../src/core/leases/from-nodes.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import { ignoreNodesLeftOutByCis } from '../../../../../../src/core/plan/nodes/cis-node-selector.ts';
import { extractCisDeployments } from '../../../../../../src/providers/kubernetes/workloads.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { BIGIP } from '../../../../snapshots.ts';
import {
  buildClusterSite,
  type ClusterParts,
  diagnoseCluster,
  flannelNode,
  member,
  observeCluster,
  routeTo,
} from '../node-cluster.ts';
import { idsOf, kubeNode } from '../observations.ts';

function cisWith(...args: string[]) {
  const container = {
    name: 'cis',
    image: 'f5networks/k8s-bigip-ctlr:2.20.1',
    args: [...args, '--pool-member-type=cluster'],
  };
  return extractCisDeployments({
    spec: { selector: {}, template: { spec: { containers: [container] } } },
  });
}

const selecting = (selector: string) => cisWith(`--node-label-selector=${selector}`);
const labelled = (n: number, labels: object) => ({
  labels: { 'kubernetes.io/hostname': `node-${n}`, team: 'secret', ...labels },
});

/** Only node-11 is in the BIG-IP's network. */
const CLUSTER = {
  nodes: [
    flannelNode(11, labelled(11, { edge: 'yes', zone: 'a', gpu: 'no' })),
    flannelNode(12, labelled(12, { zone: 'b', gpu: 'no', batch: '' }), { ip: '10.1.77.12' }),
    flannelNode(13, labelled(13, { zone: 'a2', gpu: 'yes', batch: '' }), { ip: '10.1.77.13' }),
  ],
  device: { routes: [routeTo(11)], members: [member('10.244.11.5')] },
  cisDeployments: createReading(selecting('edge=yes')),
};

it.each([
  [['--node-label-selector=edge=yes'], 'edge=yes'],
  [['--node-label-selector', 'zone in (a, b)'], 'zone in (a, b)'],
  [['--node-label-selector="zone in (a, b)"'], 'zone in (a, b)'],
  [['-c', "cis --node-label-selector 'zone in (a)' --insecure"], 'zone in (a)'],
  [['-c', 'cis \\\n--node-label-selector=!batch \\\n--insecure'], '!batch'],
  [['--insecure'], undefined],
])('reads the node selector of CIS from %j', (args, selector) => {
  expect(cisWith(...args)[0]?.nodeSelector).toBe(selector);
});

describe('the selector for the Nodes that CIS leaves out', () => {
  const choose = (parts: Partial<ClusterParts>) =>
    ignoreNodesLeftOutByCis(observeCluster({ ...CLUSTER, ...parts })).kubernetes.ignoreNodes;

  it.each([
    ['edge=yes', 'edge!=yes'],
    ['edge', '!edge'],
    ['!batch', 'batch'],
    ['gpu!=yes', 'gpu=yes'],
    ['zone in (a, c)', 'zone notin (a, c)'],
    ['gpu=no,edge==yes', 'edge!=yes'],
    ['gpu=no,zone!=b', 'kubernetes.io/hostname in (node-12,node-13)'],
    ['edge=typo', undefined],
    ['$(SELECTOR)', undefined],
  ])('is the opposite of %s', (selector, expected) => {
    expect(choose({ cisDeployments: createReading(selecting(selector)) })).toBe(expected);
  });

  it('spares the Nodes that a second CIS or a pool uses', () => {
    expect(
      choose({ cisDeployments: createReading([...selecting('edge=yes'), ...cisWith()]) }),
    ).toBeUndefined();
    expect(
      choose({ cisDeployments: createReading([...selecting('edge=yes'), ...selecting('zone=b')]) }),
    ).toBe('edge!=yes,zone!=b');
    expect(choose({ device: { members: [member('10.244.12.5', 'down')] } })).toBe(
      'kubernetes.io/hostname in (node-13)',
    );
  });

  it("does not hide the BIG-IP's own Node", () => {
    const site = buildClusterSite({ bigips: [BIGIP], kubernetes: { ignoreNodes: 'edge!=yes' } });
    const bigipNode = kubeNode(245, { name: 'bigip-1', isReady: null, podCIDRs: [BIGIP.subnet] });
    const leases = buildLeasesFromNodes([...CLUSTER.nodes, bigipNode], site);
    expect(leases.map(({ object }) => object)).toEqual(['node-11', 'bigip-1']);
  });
});

describe('nodes in another network', () => {
  it('are offered ignoreNodes with the selector of CIS, which resolves the failure', () => {
    const { checks } = diagnoseCluster(CLUSTER);
    const offer = checks.find(({ rule }) => rule === 'gateway-unreachable')?.advice;
    expect(offer).toMatch(
      /^CIS ignores node-12, node-13.* Set ignoreNodes: edge!=yes under kubernetes/,
    );

    const site = buildClusterSite({ kubernetes: { ignoreNodes: 'edge!=yes' } });
    expect(idsOf(diagnoseCluster({ ...CLUSTER, site }).checks, 'fail')).toEqual([]);
  });

  it('are offered ignoreNodes without a selector if CIS has none', () => {
    const failure = findFirstFailure(
      diagnoseCluster({ ...CLUSTER, cisDeployments: createReading(cisWith()) }).checks,
    );
    expect(failure?.advice).toMatch(/^Create a self IP.*kubernetes\.ignoreNodes\.$/);
  });

  it('are named, but no failure, if CIS leaves them out and there is no site file', () => {
    const { checks } = diagnoseCluster({ ...CLUSTER, isSiteDerived: true });
    expect(idsOf(checks, 'fail')).toEqual([]);
    expect(checks).toContainEqual(
      expect.objectContaining({
        subjects: ['node-12', 'node-13'],
        message: expect.stringContaining('"edge!=yes"'),
      }),
    );
  });

  it.each([{}, { ignoreNodes: 'zone!=a' }])(
    'get the same results from a support bundle with %j',
    (kubernetes) => {
      const live = observeCluster({
        ...CLUSTER,
        site: buildClusterSite({ kubernetes }),
        observed: { serviceSlices: createReading([]) },
      });
      const record = createBundleRecord('', live, []);
      const stored = { ...live, observed: decodeObservedState(record) };
      expect(diagnose(stored).checks).toEqual(diagnose(live).checks);
      expect(JSON.stringify(record)).not.toContain('secret');
    },
  );

  it('are only a warning in a plan if a routing protocol reaches them', () => {
    const members = [member('10.244.12.5')];
    const { site, observed } = observeCluster({
      ...CLUSTER,
      device: { members, routingProtocols: { 0: ['BGP'] } },
    });
    const { findings } = planApply(site, observed, () => true);
    expect(findings.filter(({ rule }) => rule === 'gateway-unreachable')).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('A route from BGP already carries') },
    ]);
  });
});
