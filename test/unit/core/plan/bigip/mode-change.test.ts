import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
} from '../../../../../src/core/model/bigip/device-state.ts';
import { DEFAULT_FLOATING_TRAFFIC_GROUP } from '../../../../../src/core/model/bigip/objects.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { kubeNode, NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { rendered } from '../../../rendered.ts';
import {
  BIGIP,
  buildEtcdOnlyState,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../../snapshots.ts';
import { applyDeviceChange } from './refusals.ts';
import { IN_SYNC_DEVICE, stateAfter, UNCONFIGURED_DEVICE } from './states.ts';

const ROUTED = buildSite({
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});
/** As CIS writes it for a pod with hostNetwork. */
const HIDING = {
  path: '/Common/k8s-10.1.10.20',
  ipAddress: '10.1.10.20',
  macAddress: '0a:00:00:00:00:14',
  description: null,
};
const OLD = reservation('10.244.100.0-24', RESERVATION);

function buildObservedState(
  device: DeviceState | null,
  extraLeases: readonly StoredKey[] = [],
): ObservedState {
  const leases = [node(20), node(21), OLD, ...extraLeases];
  const etcd = buildEtcdOnlyState(buildSnapshot({ config: NETWORK, leases }));
  if (device === null) return etcd;
  const value = { device, unsaved: null };
  return { ...etcd, bigips: new Map([['bigip-1', { state: 'read', at: '', value }]]) };
}

function pruned(observed: ObservedState) {
  const { changes, risks } = planApply(ROUTED, observed, () => true, {
    ...DEFAULT_APPLY_OPTIONS,
    prune: true,
  });
  const steps = changes.map(({ action, object }) => `${action} ${object.split('/').at(-1)}`);
  return { steps, risks, changes };
}

describe('a BIG-IP with CIS after podRoutes is disabled', () => {
  const ownerTag = { description: 'flannel-bigip site-a' };
  const arp = {
    ...ownerTag,
    path: '/Common/flannel-site-a-10.244.100.1',
    ipAddress: '10.244.100.1',
  };
  const route = {
    ...ownerTag,
    path: '/Common/flannel-site-a-10.244.20.0-24',
    network: '10.244.20.0/24',
  };
  const device = {
    ...IN_SYNC_DEVICE,
    fdb: [{ mac: '0a:00:00:00:00:14', endpoint: '10.1.10.20', description: null }],
    arp: [{ ...arp, macAddress: '0a:00:00:00:00:14' }],
    routes: [{ ...route, gateway: arp.ipAddress }],
  };
  const planOf = (state: DeviceState, prune: boolean) =>
    planApply(buildSite(), buildObservedState(state), () => true, {
      ...DEFAULT_APPLY_OPTIONS,
      prune,
    });

  it('reports the leftover routes, and prunes them once the entries of CIS reach the same pods', () => {
    expect(planOf(device, false)).toMatchObject({
      changes: [],
      findings: [
        { rule: 'other-mode-left', message: expect.stringContaining('no longer maintained') },
      ],
    });
    expect(planOf(device, true).changes.map(({ object }) => object)).toEqual([
      route.path,
      arp.path,
      'sys config',
    ]);
    const members = [{ pool: '/Common/web', address: '10.244.20.7', monitored: 'up' as const }];
    const waiting = planOf({ ...device, members }, true);
    expect(waiting.changes).toEqual([]);
    expect(waiting.findings[0]?.message).toContain(
      'Pruning them would make 10.244.20.0-24 unreachable, because the BIG-IP is missing an ARP entry that maps 10.244.20.7',
    );
  });
});

describe('apply --prune of a BIG-IP that has changed from a tunnel to routes', () => {
  it('keeps what the tunnel needs until it has its routes', () => {
    const first = pruned(buildObservedState({ ...UNCONFIGURED_DEVICE, arp: [HIDING] }));
    expect(first.steps).toEqual([
      'create flannel-site-a-10.244.20.0-24',
      'create flannel-site-a-10.244.21.0-24',
      'update sys config',
    ]);
    const deviceAfter = stateAfter(
      { ...UNCONFIGURED_DEVICE, arp: [HIDING] },
      first.changes.flatMap((change) =>
        change.kind === 'device' && change.action !== 'rewrite'
          ? [{ ...change, action: change.action, path: change.object }]
          : [],
      ),
    );
    const { findings } = planApply(ROUTED, buildObservedState(deviceAfter), () => true);
    expect(findings.filter(({ severity }) => severity === 'error')).toMatchObject([
      {
        rule: 'node-arp-entry',
        object: HIDING.path,
        fix: expect.stringContaining('--agent=cccl must keep that flag'),
      },
    ]);
    expect(pruned(buildObservedState(deviceAfter))).toMatchObject({
      steps: ['delete k8s-10.1.10.20', 'update sys config', 'delete 10.244.100.0-24'],
      risks: [],
    });
  });

  it('deletes floating self IPs of the tunnel first, since they need the others', () => {
    const [tunnelSelfIp] = listTunnelSelfIps(IN_SYNC_DEVICE);
    const floating = {
      path: '/Common/floats',
      address: '10.244.100.11/16',
      trafficGroup: DEFAULT_FLOATING_TRAFFIC_GROUP,
    };
    const device = {
      ...IN_SYNC_DEVICE,
      selfIps: [
        ...IN_SYNC_DEVICE.selfIps,
        ...(tunnelSelfIp ? [{ ...tunnelSelfIp, ...floating }] : []),
      ],
    };
    const ready = planApply(ROUTED, buildObservedState(device), () => true)
      .changes.filter((change) => change.kind === 'device')
      .reduce<DeviceState>((current, change) => simulateChanges(current, [change]), device);
    const { changes, steps } = pruned(buildObservedState(ready));
    expect(steps.slice(0, 2)).toEqual(['delete floats', 'delete 10.244.100.10']);
    const end = changes
      .filter((change) => change.kind === 'device')
      .reduce<DeviceState | string>(
        (current, change) =>
          typeof current === 'string' ? current : applyDeviceChange(current, change),
        ready,
      );
    expect(end).toMatchObject({ tunnel: null, selfIps: UNCONFIGURED_DEVICE.selfIps });
  });

  it('is a disruptive change if the routes were not checked', () => {
    expect(pruned(buildObservedState(null))).toMatchObject({
      steps: ['delete 10.244.100.0-24'],
      risks: [{ id: 'routes-unknown', place: 'etcd' }],
    });
  });
});

it('advises apply before deleting a self IP that a floating self IP depends on', () => {
  const selfIps = IN_SYNC_DEVICE.selfIps.flatMap((selfIp) =>
    selfIp.path === '/Common/10.244.100.10'
      ? [
          { ...selfIp, trafficGroup: DEFAULT_FLOATING_TRAFFIC_GROUP },
          { ...selfIp, path: '/Common/other', address: '10.244.100.11/16' },
        ]
      : [selfIp],
  );
  const { findings } = planApply(
    buildSite(),
    buildObservedState({ ...IN_SYNC_DEVICE, selfIps }),
    () => true,
  );
  expect(rendered(findings)).toMatchObject([
    {
      object: '/Common/other',
      fix: expect.stringMatching(/^Run `flannel-bigip apply` first, .*:\n {2}tmsh delete/),
    },
  ]);
});

it('a BIG-IP without CIS that release 0.2 has set up reaches no pods before it has its routes', () => {
  const record = (n: number) => {
    const mac = `0a:00:00:00:00:${n.toString(16)}`;
    return { mac, endpoint: `10.1.10.${n}`, description: 'flannel-bigip' };
  };
  const observed = buildObservedState({ ...IN_SYNC_DEVICE, fdb: [record(20), record(21)] });
  const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
  const { reach } = planApply(site, observed, () => true);
  expect(reach).toMatchObject([{ bigip: 'bigip-1', nodes: 2, now: 0, afterwards: 2 }]);
});

it('notes that a tunnel without FDB records is waiting for CIS', () => {
  const { reach } = planApply(buildSite(), buildObservedState(IN_SYNC_DEVICE), () => true);
  expect(reach).toMatchObject([{ nodes: 2, afterwards: 0, awaitsCis: true }]);
});

describe('a BIG-IP with static routes whose site file has mode vxlan now', () => {
  const routes = [20, 21].map((n) => ({
    path: `/Common/flannel-site-a-10.244.${n}.0-24`,
    network: `10.244.${n}.0/24`,
    gateway: `10.1.10.${n}`,
    description: 'flannel-bigip site-a',
  }));

  it('keeps its routes until CIS has written FDB records, and reports what is missing', () => {
    const observed = buildObservedState({ ...IN_SYNC_DEVICE, routes });
    const plan = planApply(buildSite(), observed, () => true, {
      ...DEFAULT_APPLY_OPTIONS,
      prune: true,
    });
    expect(plan).toMatchObject({
      changes: [],
      risks: [],
      findings: [{ rule: 'other-mode-left', message: expect.stringContaining('an FDB record') }],
      reach: [{ bigip: 'bigip-1', nodes: 2, now: 2, afterwards: 2 }],
    });
  });

  it('prunes its routes once the tunnel reaches the same pods', () => {
    const fdb = [20, 21].map((n) => ({
      mac: `0a:00:00:00:00:${n.toString(16)}`,
      endpoint: `10.1.10.${n}`,
      description: null,
    }));
    const observed = buildObservedState({ ...IN_SYNC_DEVICE, routes, fdb });
    const { changes } = planApply(buildSite(), observed, () => true, {
      ...DEFAULT_APPLY_OPTIONS,
      prune: true,
    });
    expect(changes.map(({ action }) => action)).toEqual(['delete', 'delete', 'update']);
  });
});

describe('a BIG-IP whose tunnel works, and whose site file gives it the subnet of a node', () => {
  const taken = buildSite({
    bigips: [{ ...BIGIP, subnet: '10.244.101.0/24', selfIP: '10.244.101.10', cis: false }],
  });
  const before = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
  const with101 = (state: DeviceState) => buildObservedState(state, [node(101)]);
  const working = [1, 2].reduce((state) => {
    const { changes } = planApply(before, with101(state), () => true);
    return changes.reduce(
      (current, change) =>
        change.kind === 'device' ? simulateChanges(current, [change]) : current,
      state,
    );
  }, IN_SYNC_DEVICE);

  it.each([
    ['everything is written', () => true],
    ['only the BIG-IP is written', (place: string) => place === 'bigip-1'],
  ])('stays as it is when %s, and says why', (_, only) => {
    const plan = planApply(taken, with101(working), only);
    expect(plan.changes).toEqual([]);
    const errors = plan.findings.filter(({ severity }) => severity === 'error');
    expect(errors).toMatchObject([{ rule: 'subnet-held-by-node' }]);
  });
});

describe('where flannel keeps its leases in Kubernetes', () => {
  const machine = (n: number, address = `10.1.10.${n}`) =>
    kubeNode(n, {
      podCIDRs: [`10.244.${n}.0/24`],
      kubelet: 'v1.31.2',
      internalIPs: [address],
      annotations: buildFlannelAnnotations(address, `0a:00:00:00:00:${n}`),
    });
  const bigipNode = {
    ...machine(99),
    name: 'bigip-1',
    kubelet: undefined,
    annotations: buildFlannelAnnotations('10.1.10.245', '00:0c:29:2e:db:2e'),
  };
  const routed = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
  const inKubernetes = (nodes: readonly KubeNode[], device: DeviceState): ObservedState => ({
    ...NO_OPTIONAL_READINGS,
    ...{ etcd: NOT_READ, host: NOT_READ, nodes: read(nodes) },
    bigips: new Map([['bigip-1', read({ device, unsaved: null })]]),
  });
  const site = buildSite({ subnetManager: 'kubernetes', bigips: [routed] });
  const planAllTargets = (observed: ObservedState, prune = false) =>
    planApply(site, observed, () => true, { ...DEFAULT_APPLY_OPTIONS, prune });
  const after = (observed: ObservedState, device: DeviceState) =>
    planAllTargets(observed).changes.reduce(
      (current, change) =>
        change.kind === 'device' ? simulateChanges(current, [change]) : current,
      device,
    );

  it('--prune deletes the Node of the old tunnel once the routes exist', () => {
    const nodes = [machine(11), bigipNode];
    const ready = after(inKubernetes(nodes, UNCONFIGURED_DEVICE), UNCONFIGURED_DEVICE);
    expect(planAllTargets(inKubernetes(nodes, ready)).findings).toMatchObject([
      { rule: 'other-mode-left' },
    ]);
    expect(
      planAllTargets(inKubernetes(nodes, UNCONFIGURED_DEVICE), true).changes.map(
        ({ place }) => place,
      ),
    ).not.toContain('nodes');
    expect(planAllTargets(inKubernetes(nodes, ready), true).changes).toMatchObject([
      { action: 'delete', place: 'nodes', object: 'bigip-1' },
    ]);
  });

  it('the next hops of an old tunnel are not mistaken for another cluster', () => {
    const through = {
      path: '/Common/flannel-site-a-10.244.11.0-24',
      network: '10.244.11.0/24',
      gateway: '10.244.99.1',
      description: 'flannel-bigip site-a',
    };
    const { findings, risks } = planAllTargets(
      inKubernetes([machine(11)], { ...IN_SYNC_DEVICE, routes: [through] }),
    );
    expect(findings.map(({ rule }) => rule)).not.toContain('other-cluster');
    expect(risks).toEqual([]);
  });

  it('nodes may be in the network that examples use (192.0.2.0/24)', () => {
    const tunnel = {
      name: 'bigip-1',
      publicIP: '192.0.2.245',
      vtepMAC: '00:0c:29:2e:db:2e',
      cis: false,
    };
    const lab = buildSite({ subnetManager: 'kubernetes', bigips: [tunnel] });
    const observed = inKubernetes([machine(11, '192.0.2.11')], UNCONFIGURED_DEVICE);
    const records = planApply(lab, observed, () => true).changes.filter(
      (change) => change.kind === 'device' && change.target === 'fdb-record',
    );
    expect(records).toMatchObject([{ after: { endpoint: '192.0.2.11' } }]);
  });
});

it.each([
  ['10.244.20.5', ['delete k8s-10.244.20.5']],
  ['10.244.20.5%2', []],
])("prunes CIS's ARP entries only in the site's route domain: %s", (ipAddress, expected) => {
  const arp = [{ ...HIDING, path: '/Common/k8s-10.244.20.5', ipAddress }];
  const routed = pruned(buildObservedState(UNCONFIGURED_DEVICE)).changes.filter(
    (change) => change.kind === 'device',
  );
  const device = simulateChanges({ ...IN_SYNC_DEVICE, arp }, routed);
  expect(pruned(buildObservedState(device)).steps.filter((step) => step.includes('k8s-'))).toEqual(
    expected,
  );
});
