import { describe, expect, it } from 'vitest';
import { formatAdviceWithFlags } from '../../../../../src/cli/suggested-command.ts';
import type { CniName } from '../../../../../src/core/model/kube-node.ts';
import type { Pod } from '../../../../../src/core/model/pod.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { toReading, WATCH_STATE } from '../../../../support/readings.ts';
import { kubeNode, NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { buildSite } from '../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const NODES = [11, 12];

/** Three pods of a Service on each node, with these addresses. */
function podsAt(addressOf: (node: number, n: number) => string): readonly Pod[] {
  return NODES.flatMap((node) =>
    [2, 3, 4].map((n) => ({ node: `node-${node}`, ip: addressOf(node, n), service: 'shop/web' })),
  );
}

interface Case {
  readonly cni: CniName;
  /** What marks on the Nodes say. */
  readonly shown?: CniName;
  readonly subnets?: (node: number) => readonly string[];
  readonly pods: readonly Pod[] | string | null;
}

/** The plan for a BIG-IP without any route. */
function planned({ cni, shown, subnets = (n) => [`10.244.${n}.0/24`], pods }: Case) {
  const nodes = [
    ...NODES.map((n) => kubeNode(n, { podCIDRs: subnets(n), network: shown })),
    kubeNode(13, { labels: { os: 'windows' } }),
    kubeNode(14, { labels: { type: 'virtual-kubelet' } }),
  ];
  const bigip = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
  const site = buildSite({
    cni,
    kubernetes: { ignoreNodes: 'os=windows' },
    network: ['10.244.0.0/16'],
    bigips: [bigip],
  });
  const bigips = new Map([['bigip-1', read({ device: UNCONFIGURED_DEVICE, unsaved: null })]]);
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(nodes),
    bigips,
    ...(pods === null ? WATCH_STATE : { pods: toReading(pods) }),
  };
  const { changes, findings, reach = [] } = planApply(site, observed, () => true);
  const routes = changes.flatMap(({ after }) => {
    const { network, gateway } = (after ?? {}) as Record<string, string>;
    return network ? `${network} via ${gateway}` : [];
  });
  return { routes, findings, reach: reach[0] };
}

const BOTH = ['10.244.11.0/24 via 10.1.10.11', '10.244.12.0/24 via 10.1.10.12'];

describe('the IPs of pods behind Services', () => {
  it('confirm the CNI plugin despite Node annotations from a previous plugin', () => {
    const pods = podsAt((node, n) => `10.244.${node}.${n}`);
    const mismatchedCni = { cni: 'cilium', shown: 'calico' } as const;
    expect(planned({ ...mismatchedCni, pods })).toMatchObject({
      ...{ routes: BOTH, findings: [], reach: { nodes: 2, now: 0, afterwards: 2 } },
    });
    const unread = planned({ ...mismatchedCni, pods: 'forbidden' });
    expect(unread).toMatchObject({ routes: [], findings: [{ rule: 'network-differs' }] });
  });

  it('are not needed by watch, which only warns and keeps the routes', () => {
    const { routes, findings } = planned({ cni: 'cilium', shown: 'calico', pods: null });
    expect(routes).toEqual(BOTH);
    expect(findings).toMatchObject([{ rule: 'network-differs', severity: 'warning' }]);
  });

  it('show that routes would lead to subnets that no pod uses', () => {
    const pods = podsAt((node, n) => `10.244.2${node}.${n}`);
    const { routes, findings, reach } = planned({ cni: 'pod-cidr', pods });
    expect(routes).toEqual([]);
    expect(findings).toMatchObject([{ rule: 'network-differs', severity: 'error' }]);
    expect(findings[0]?.message).toContain('6 of 6 pods');
    expect(reach).toMatchObject({ nodes: 2, afterwards: 0 });
  });

  it('lead to an init command that does not name the existing site file, which init would refuse to replace', () => {
    const pods = podsAt((node, n) => `10.244.2${node}.${n}`);
    const { findings } = planned({ cni: 'pod-cidr', pods });
    const fix = formatAdviceWithFlags(findings[0]?.fix ?? '', { file: 'a.yaml', context: 'prod' });
    expect(fix).toContain('`flannel-bigip init --file NEW-FILE --context prod`');
  });

  it('show that IPs are not allocated per node', () => {
    const pods = podsAt((node, n) => `10.244.11.${2 * n + (node % 2)}`);
    const { routes, findings } = planned({ cni: 'pod-cidr', pods });
    expect(routes).toEqual([]);
    expect(findings[0]?.message).toContain(
      '10.244.11.5 runs on node-11, but 10.244.11.4 runs on node-12',
    );
  });

  it('count as unreachable if they are from a previous pod network', () => {
    const old = { node: 'node-12', ip: '10.244.99.7', service: 'shop/old' };
    const pods = [...podsAt((node, n) => `10.244.${node}.${n}`), old];
    const { routes, findings, reach } = planned({ cni: 'pod-cidr', pods });
    expect(routes).toEqual(BOTH);
    expect(findings).toMatchObject([{ rule: 'network-differs', severity: 'warning' }]);
    expect(findings[0]?.message).toContain('10.244.99.7 of Service shop/old runs on node-12');
    expect(reach).toMatchObject({ nodes: 2, afterwards: 1 });
  });

  it.each([
    ['on ignored Nodes', (n: number) => ({ node: `node-${13 + (n % 2)}`, ip: `172.30.1.${n}` })],
    [
      'of an address family without routes',
      (n: number) => ({ node: `node-${11 + (n % 2)}`, ip: `fd00::${n}` }),
    ],
    ['of one node alone', (n: number) => ({ node: 'node-11', ip: `10.85.0.${n}` })],
  ])('%s are not used to verify routes', (_, podAt) => {
    const pods = [2, 3, 4, 5, 6, 7].map((n) => ({ ...podAt(n), service: 'shop/web' }));
    expect(planned({ cni: 'pod-cidr', pods })).toMatchObject({
      ...{ routes: BOTH, findings: [], reach: { nodes: 2, afterwards: 2 } },
    });
  });

  it('identify the owner of a Calico block that two Nodes claim', () => {
    const subnets = (n: number) => ['10.244.50.64/26', ...(n === 11 ? ['10.244.11.0/26'] : [])];
    const ofBoth = podsAt((node, n) => (node === 11 ? `10.244.50.${64 + n}` : `10.244.11.${n}`));
    const { routes, findings } = planned({ cni: 'calico', subnets, pods: ofBoth });
    expect(routes.toSorted()).toEqual([
      '10.244.11.0/26 via 10.1.10.11',
      '10.244.50.64/26 via 10.1.10.11',
    ]);
    expect(findings).toMatchObject([{ rule: 'gateway-shared', severity: 'warning' }]);
    expect(findings[0]?.fix).toContain('node-12-10-244-50-64-26');
  });

  it('identify which of two Nodes with the same podCIDR needs a new one', () => {
    const pods = [2, 3].map((n) => ({
      node: 'node-12',
      ip: `10.244.50.${n}`,
      service: 'shop/web',
    }));
    const { routes, findings } = planned({
      cni: 'pod-cidr',
      subnets: () => ['10.244.50.0/24'],
      pods,
    });
    expect(routes).toEqual(['10.244.50.0/24 via 10.1.10.12']);
    expect(findings[0]?.fix).toContain('kubectl delete node node-11');
  });
});
