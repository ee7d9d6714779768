import { describe, expect, it } from 'vitest';
import { createLeaseTasks } from '../../../../src/commands/watch/leases/lease-policy.ts';
import { MatchedEntries } from '../../../../src/commands/watch/leases/matched-entries.ts';
import { describePlanErrors } from '../../../../src/commands/watch/route-conditions.ts';
import { isReadableLease, type ReadableLease } from '../../../../src/core/flannel/lease.ts';
import { getObservedLeases } from '../../../../src/core/leases/leases.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { DeviceChange } from '../../../../src/core/model/change.ts';
import { CliError, EXIT } from '../../../../src/core/model/errors.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../src/core/model/state.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { simulateChanges } from '../../../../src/core/plan/bigip/simulate.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import { IN_SYNC_DEVICE, stateAfter, UNCONFIGURED_DEVICE } from '../../core/plan/bigip/states.ts';
import { rendered } from '../../rendered.ts';
import {
  BIGIP,
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  node,
  RESERVATION,
  reservation,
  type SnapshotParts,
} from '../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../doctor/pure/observations.ts';
import { decideUnattended } from './unattended.ts';

function buildObservedState(etcd: SnapshotParts, device?: DeviceState): ObservedState {
  const none = new Map<string, number>();
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: read({
      keys: buildSnapshot(etcd),
      other: null,
      ttls: none,
      otherTtls: none,
      networks: [],
    }),
    nodes: read([kubeNode(21, { annotations: {} })]),
    host: NOT_READ,
    bigips: new Map(device && [['bigip-1', read({ device, unsaved: null })]]),
  };
}

const WITHOUT_CIS = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
const EVERYTHING = {
  rewrite: false,
  prune: true,
  replace: true,
  disableConfigsync: true,
  save: true,
  writesPeersTogether: true,
  adopt: '',
  reclaimLease: true,
  checksLeaseStore: true,
  countsReachableNodes: true,
  includesRejectedBackend: false,
  outageRules: [],
  recordsReplacements: true,
  waitsForSkippedBigips: true,
  unfinishedDeletions: [],
};
const listSafeChanges = (observed: ObservedState) =>
  decideUnattended(
    planApply(WITHOUT_CIS, observed, () => true, EVERYTHING),
    observed,
  ).changes.map(({ action, object }) => `${action} ${object}`);

/** Returns what watch writes to the BIG-IP, the errors that it reports, and the risks that it does not take. */
function decideRoutes(site: Site, observed: ObservedState) {
  const plan = planApply(site, observed, (place) => place === 'bigip-1');
  const { changes, withheld } = decideUnattended(plan, observed);
  const risks = withheld.map(({ risk }) => risk.id);
  return { changes, risks, ...describePlanErrors('bigip-1', plan) };
}

describe('watch, if no node has a lease in etcd', () => {
  const observed = buildObservedState({ leases: [] }, IN_SYNC_DEVICE);
  const changesOf = (nodes: ObservedState['nodes']) =>
    createLeaseTasks(WITHOUT_CIS, { ...observed, nodes }, new MatchedEntries()).flatMap(
      ({ changes }) => changes,
    );
  const annotations = {
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/backend-data': '{"VNI":1,"VtepMAC":"0a:00:00:00:00:15"}',
  };
  const error = new CliError('it is not read yet', { exit: EXIT.failed });

  it('writes the lease of a BIG-IP, unless flannel keeps its leases in Kubernetes', () => {
    expect(changesOf(observed.nodes)).toHaveLength(1);
    expect(changesOf(read([kubeNode(21, { annotations })]))).toEqual([]);
  });

  it('writes no lease until the Nodes are read', () => {
    expect(changesOf({ state: 'failed', at: '', why: error })).toEqual([]);
  });
});

describe('the changes that watch makes unattended', () => {
  it('include restoring leases, annotations, routes, FDB records and ARP entries', () => {
    expect(listSafeChanges(buildObservedState({ leases: [node(21)] }, IN_SYNC_DEVICE))).toEqual([
      'create /Common/fl-tunnel 0a:00:00:00:00:15',
      'create /Common/flannel-site-a-10.244.100.1',
      'create /Common/flannel-site-a-10.244.21.0-24',
      `create /coreos.com/network/subnets/${BIGIP_KEY}`,
      'update node-21',
    ]);
  });

  it('exclude the network config, lease deletions and other BIG-IP objects', () => {
    const old = reservation('10.244.101.0-24', RESERVATION);
    const leases = [reservation(BIGIP_KEY, RESERVATION), old];
    const config = { Network: '10.0.0.0/8', Backend: { Type: 'vxlan' } };
    const observed = buildObservedState(
      { leases, config },
      { ...UNCONFIGURED_DEVICE, configsync: true },
    );
    const { changes } = planApply(WITHOUT_CIS, observed, () => true, EVERYTHING);

    expect(changes.map(({ kind }) => kind)).toEqual(
      expect.arrayContaining(['config', 'lease', 'device']),
    );
    expect(listSafeChanges(observed)).toEqual([]);
  });

  it('exclude a lease if there is no network config', () => {
    expect(listSafeChanges(buildObservedState({ config: null }, IN_SYNC_DEVICE))).toEqual([]);
  });
});

describe('the task for the routes, FDB records and ARP entries of a BIG-IP', () => {
  const taskOf = (device: DeviceState, leases = [node(21)]) =>
    decideRoutes(WITHOUT_CIS, buildObservedState({ leases }, device));

  it('is blocked while the tunnel is missing', () => {
    expect(rendered(taskOf(UNCONFIGURED_DEVICE))).toMatchObject({
      changes: [],
      objection: 'The VXLAN tunnel or its self IP is missing.',
      fix: 'Run `flannel-bigip apply`.',
    });
  });

  it('does not call a tunnel missing that has another address', () => {
    const tunnel = IN_SYNC_DEVICE.tunnel && {
      ...IN_SYNC_DEVICE.tunnel,
      localAddress: '10.1.10.247',
    };
    const { changes, objection } = taskOf({ ...IN_SYNC_DEVICE, tunnel });

    expect(changes).toEqual([]);
    expect(objection).toContain('The VXLAN tunnel differs from the site file.');
    expect(objection).not.toContain('missing');
  });

  it('is blocked while the self IP is missing, because the next hops would be unreachable', () => {
    const withoutTunnelSelfIp = { ...IN_SYNC_DEVICE, selfIps: UNCONFIGURED_DEVICE.selfIps };
    expect(taskOf(withoutTunnelSelfIp)).toMatchObject({ changes: [] });
  });

  it('updates a new MAC even if another node with running pods has no lease', () => {
    const steps = taskOf(IN_SYNC_DEVICE, [node(21), node(22)]).changes as readonly DeviceChange[];
    const configured = stateAfter(
      IN_SYNC_DEVICE,
      steps.flatMap((step) =>
        step.action === 'rewrite' ? [] : [{ ...step, action: step.action, path: step.object }],
      ),
    );
    const members = [{ pool: '/Common/web', address: '10.244.22.7', monitored: 'up' as const }];
    const VtepMAC = '02:00:00:00:00:77';
    const rebooted = node(21, { BackendData: { VNI: 1, VtepMAC } });
    const { changes, objection } = taskOf({ ...configured, members }, [rebooted]);
    expect([objection, ...changes.map(({ action, object }) => `${action} ${object}`)]).toEqual([
      null,
      `create /Common/fl-tunnel ${VtepMAC}`,
      'update /Common/flannel-site-a-10.244.100.1',
      'delete /Common/fl-tunnel 0a:00:00:00:00:15',
    ]);
  });

  it('deletes no FDB record if most would be deleted, but adds the new node', () => {
    const fdb = [1, 2, 3].map((n) => ({
      mac: `0a:00:00:00:00:0${n}`,
      endpoint: `10.1.10.${n}`,
      description: 'flannel-bigip',
    }));
    expect(taskOf({ ...IN_SYNC_DEVICE, fdb })).toMatchObject({
      changes: [{ action: 'create' }, { action: 'create' }, { action: 'create' }],
      risks: ['most-fdb-records-deleted'],
    });
  });

  it('keeps the FDB records of stale routes after new nodes have become the majority', () => {
    const reconcile = (device: DeviceState, leases: Parameters<typeof taskOf>[1]) => {
      const changes = taskOf(device, leases).changes as readonly DeviceChange[];
      return simulateChanges(device, changes);
    };
    const newNodes = [node(31), node(32), node(33)];
    const withOldNodes = reconcile(IN_SYNC_DEVICE, [node(21), node(22)]);
    const withAllNodes = reconcile(withOldNodes, newNodes);

    expect(withOldNodes.fdb).toHaveLength(2);
    expect(withAllNodes.fdb).toHaveLength(5);
    expect(taskOf(withAllNodes, newNodes).changes).toEqual([]);
  });
});

it.each([
  ['a node', '10.1.10.23', ['delete /Common/flannel-site-a-10.244.21.64-26'], []],
  // An interrupted rollback may have left this route to serve another cluster, so apply needs --confirm.
  ['an unknown host', '10.1.10.99', [], ['foreign-routes-adopted']],
])(
  'watch decides on a more-specific route that diverts a pod subnet to %s',
  (_, gateway, writes, expectedRisks) => {
    const bigips = [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }];
    const site = buildSite({ bigips });
    const route = (network: string, gateway: string) => {
      const path = `/Common/flannel-site-a-${network.replace('/', '-')}`;
      return { path, network, gateway, description: 'flannel-bigip site-a' };
    };
    const routes = [
      route('10.244.21.0/24', '10.1.10.21'),
      route('10.244.21.64/26', gateway),
      route('10.244.23.0/24', '10.1.10.23'),
      route('10.244.22.0/24', '10.1.10.22'),
      // Neither is leased.
      route('10.244.24.0/23', '10.1.10.24'),
      route('10.244.24.0/24', '10.1.10.25'),
    ];
    const observed = buildObservedState(
      { leases: [node(21), node(23)] },
      { ...UNCONFIGURED_DEVICE, routes },
    );
    const { changes, risks } = decideRoutes(site, observed);
    expect(changes.map(({ action, object }) => `${action} ${object}`)).toEqual(writes);
    expect(risks).toEqual(expectedRisks);
  },
);

it('watch creates routes to directly connected nodes, and reports the others', () => {
  const bigips = [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }];
  const site = buildSite({ bigips });
  const [underlay] = UNCONFIGURED_DEVICE.selfIps;
  const second = { ...underlay, path: '/Common/b', address: '10.1.20.245/24' } as typeof underlay &
    object;
  const device = { ...UNCONFIGURED_DEVICE, selfIps: [...UNCONFIGURED_DEVICE.selfIps, second] };
  const leases = [
    node(21),
    node(22, { PublicIP: '10.1.20.22' }),
    node(23, { PublicIP: '10.1.30.23' }),
  ];
  expect(decideRoutes(site, buildObservedState({ leases }, device))).toMatchObject({
    changes: [{ after: { gateway: '10.1.10.21' } }, { after: { gateway: '10.1.20.22' } }],
    objection: expect.stringMatching(
      /no self IP in the network of 10.1.30.23\. .* 10.244.23.0-24 cannot be created\.$/,
    ),
    isPartial: true,
  });
});

const NEVER_SEEN: ReadonlyMap<string, ReadableLease> = new Map();
const SEEN = new Map(
  getObservedLeases(buildObservedState({ leases: [reservation(BIGIP_KEY, RESERVATION)] }), null)
    ?.filter(isReadableLease)
    .map((lease) => ['bigip-1', lease]),
);

describe('the task for the lease of a BIG-IP', () => {
  const site = buildSite();
  const taskOf = (parts: SnapshotParts, declared = site, last = NEVER_SEEN, device?: DeviceState) =>
    createLeaseTasks(
      declared,
      {
        ...buildObservedState(parts, device),
        watchHistory: { lastLeases: last },
      },
      new MatchedEntries(),
    )[0];

  it('overwrites a value that flannel cannot parse', () => {
    const task = taskOf({ leases: [reservation(BIGIP_KEY, 'nonsense')] });
    expect(task).toMatchObject({ objection: null, changes: [{ value: RESERVATION }] });
  });

  it('advises no apply for a missing network config that another tool manages', () => {
    const unmanaged = buildSite({ etcd: { manageConfig: false } });
    const task = rendered(taskOf({ config: null }, unmanaged));
    expect(task).toMatchObject({ fix: expect.stringContaining('with the tool that manages it') });
    expect(task).toMatchObject({ fix: expect.not.stringContaining('apply') });
  });

  it('is blocked if the network config has different address families, which would crash flanneld', () => {
    const dual = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    expect(rendered(taskOf({}, dual))).toMatchObject({
      changes: [],
      objection: expect.stringContaining('different address families'),
    });
    expect(taskOf({ config: DUAL_NETWORK })).toMatchObject({ changes: [] });
  });

  it('restores the last known MAC, not the MAC of a node that took the lease', () => {
    const { vtepMAC: _, ...bigip } = BIGIP;
    const management = { url: 'https://10.1.1.245' };
    const device = buildSite({ bigips: [{ ...bigip, vtepMAC: 'device', management }] });
    const leases = [node(22, {}, BIGIP_KEY)];

    expect(taskOf({ leases }, device)).toMatchObject({ changes: [] });
    expect(taskOf({ leases }, device, SEEN)).toMatchObject({
      leaseState: 'held by the node with IP 10.1.10.22',
      objection: null,
      changes: [{ value: RESERVATION }],
    });
  });

  describe('if the site file was edited but apply has not run', () => {
    const moved = buildSite({ bigips: [{ ...BIGIP, publicIP: '10.1.10.246' }] });
    const leases = [reservation(BIGIP_KEY, RESERVATION)];
    const blockedBecause = (reason: string) => ({
      changes: [],
      objection: expect.stringContaining(reason),
    });

    it.each([
      ['present', leases],
      ['deleted', []],
      ['taken', [node(22, {}, BIGIP_KEY)]],
    ])('is blocked while the tunnel has the old address (lease: %s)', (_, remainingLease) => {
      const task = taskOf({ leases: remainingLease }, moved, SEEN, IN_SYNC_DEVICE);
      expect(rendered(task)).toMatchObject(
        blockedBecause("The tunnel's local address is 10.1.10.245"),
      );
    });

    it.each([
      ['present', leases],
      ['deleted', []],
      ['taken', [node(22, {}, BIGIP_KEY)]],
    ])('is blocked if only the old address is known (lease: %s)', (_, remainingLease) => {
      const task = taskOf({ leases: remainingLease }, moved, SEEN);
      expect(rendered(task)).toMatchObject(
        blockedBecause(
          remainingLease === leases
            ? 'from the public IP 10.1.10.245 to 10.1.10.246'
            : "The lease's last known public IP is 10.1.10.245",
        ),
      );
    });

    it('is blocked while the tunnel has a different MAC', () => {
      const other = buildSite({ bigips: [{ ...BIGIP, vtepMAC: '00:0c:29:2e:db:77' }] });
      expect(rendered(taskOf({ leases }, other, SEEN, IN_SYNC_DEVICE))).toMatchObject(
        blockedBecause("The tunnel's MAC is 00:0c:29"),
      );
    });

    it('writes the lease if the tunnel already has the new address', () => {
      const device = {
        ...IN_SYNC_DEVICE,
        tunnel: { ...IN_SYNC_DEVICE.tunnel, localAddress: '10.1.10.246' },
      };
      const task = taskOf({ leases }, moved, SEEN, device as DeviceState);
      expect(task).toMatchObject({ objection: null, changes: [{ action: 'update' }] });
    });
  });

  it('is blocked while the BIG-IP has no tunnel, as after remove', () => {
    const task = taskOf({ leases: [] }, site, SEEN, UNCONFIGURED_DEVICE);
    expect(rendered(task)).toMatchObject({
      changes: [],
      objection: expect.stringContaining('has no VXLAN tunnel'),
    });
  });

  it('is blocked until a managed BIG-IP has been read', () => {
    const error = new CliError('no answer', { exit: EXIT.failed });
    const unread = new Map([['bigip-1', { state: 'failed', at: '', why: error } as const]]);
    const [task] = createLeaseTasks(
      site,
      { ...buildObservedState({}), bigips: unread },
      new MatchedEntries(),
    );
    expect(rendered(task)).toMatchObject({
      changes: [],
      objection: expect.stringContaining('tunnel on bigip-1 is unknown'),
    });
  });
});
