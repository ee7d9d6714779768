import {
  BACKEND_DATA,
  buildFlannelAnnotations,
  PUBLIC_IP,
  parseVtepMacAsJson,
} from '../../../../../src/core/flannel/annotations.ts';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import {
  type DeviceState,
  listCisArpEntries,
} from '../../../../../src/core/model/bigip/device-state.ts';
import type { Named } from '../../../../../src/core/model/bigip/objects.ts';
import type {
  Change,
  DeviceChange,
  EtcdChange,
  NodeChange,
} from '../../../../../src/core/model/change.ts';
import type { Finding } from '../../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState, UnsavedRun } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { type DeviceStep, stepToChange } from '../../../../../src/core/plan/bigip/step.ts';
import { resolvePodCidrPlaceholders } from '../../../../../src/core/plan/bigip/vxlan/awaited-subnet.ts';
import { completeChangeWithMac } from '../../../../../src/core/plan/etcd/macs.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { parseSubnet } from '../../../../../src/util/net/address.ts';
import { kubeNode, macOf, NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import {
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  node,
  reservation,
} from '../../../snapshots.ts';
import { applyDeviceChange } from './refusals.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

const BIGIP = '10.1.10.245';

/** What a site file may say of the BIG-IP. */
export const MODES = {
  routes: { mode: 'static-routes' },
  cis: { cis: true },
  'cis and routes': { cis: true, podRoutes: true },
  'no cis': { cis: false, subnet: '10.244.101.0/24', selfIP: '10.244.101.10' },
} as const;

export type Mode = keyof typeof MODES;

/** One BIG-IP, the nodes and flannel's leases. */
export interface World {
  readonly store: 'etcd' | 'kubernetes';
  readonly mode: Mode;
  readonly device: DeviceState;
  readonly unsaved: UnsavedRun | null;
  /** The leases in etcd. */
  readonly keys: readonly StoredKey[];
  readonly nodes: readonly KubeNode[];
  /** How many MACs there were. */
  readonly macs: number;
}

const SITES = new Map<string, Site>();

export function buildWorldSite({ store, mode }: Pick<World, 'store' | 'mode'>): Site {
  const known = SITES.get(`${store} ${mode}`);
  if (known) return known;
  // Kubernetes chooses one that is not declared.
  const needsSubnet = store === 'etcd' && mode !== 'routes';
  const bigip = {
    ...{ name: 'bigip-1', publicIP: BIGIP, management: { url: 'https://10.1.1.245' } },
    ...(needsSubnet ? { subnet: '10.244.100.0/24', selfIP: '10.244.100.10' } : {}),
    ...MODES[mode],
  };
  const site = buildSite({ bigips: [bigip], subnetManager: store });
  SITES.set(`${store} ${mode}`, site);
  return site;
}

export function newWorld(store: World['store']): World {
  // Node 12 is in another network.
  const extraSelfIps = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
    ...selfIp,
    path: '/Common/b',
    address: '10.1.20.245/24',
  }));
  const device = {
    ...UNCONFIGURED_DEVICE,
    selfIps: [...UNCONFIGURED_DEVICE.selfIps, ...extraSelfIps],
  };
  const nothing = { device, unsaved: null, keys: [], nodes: [], macs: 0 };
  return [11, 12].reduce(bootNode, { ...nothing, store, mode: 'routes' });
}

export function observeWorld({ store, device, unsaved, keys, nodes }: World): ObservedState {
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: store === 'etcd' ? read(buildObservedEtcd(buildSnapshot({ leases: keys }))) : NOT_READ,
    nodes: read(nodes),
    host: NOT_READ,
    bigips: new Map([['bigip-1', read({ device, unsaved })]]),
    daemonSets: createReading([]),
    clusterCidr: createReading('10.244.0.0/16'),
  };
}

/** A node boots and gets another address and MAC: `node-N` has the pods of 10.244.N.0/24, unless that subnet is taken. */
export function bootNode(world: World, n: number): World {
  const { store, nodes, macs } = world;
  const [name, podCIDR] = [`node-${n}`, `10.244.${n}.0/24`];
  const others = removeNode(world, n);
  const isTaken =
    others.keys.some(({ key }) => key.endsWith(`/10.244.${n}.0-24`)) ||
    others.nodes.some((candidate) => candidate.podCIDR === podCIDR);
  if (isTaken) return world;
  const [address, mac] = [`10.1.${n === 12 ? 20 : 10}.${n + 50 * (macs % 2)}`, macOf(macs + 1)];
  const before = nodes.find((candidate) => candidate.name === name)?.annotations ?? {};
  // flanneld writes none where its leases are in etcd.
  const annotations = store === 'etcd' ? before : buildFlannelAnnotations(address, mac);
  const parts = { podCIDR, podCIDRs: [podCIDR], kubelet: 'v1.31.2', internalIPs: [address] };
  const lease = node(n, { PublicIP: address, BackendData: { VtepMAC: mac } });
  // One pod has the address of its node.
  const pods = [podOf(n), ...(n === 12 ? [address] : [])];
  const members = pods.map((pod) => ({ pool: `/Common/${name}`, address: pod, monitored: null }));
  return {
    ...world,
    macs: macs + 1,
    keys: [...others.keys, ...(store === 'etcd' ? [lease] : [])],
    nodes: [...others.nodes, kubeNode(n, { ...parts, annotations })],
    device: { ...world.device, members: [...others.device.members, ...members] },
  };
}

/** A node leaves for good, with its pods. */
export function removeNode({ keys, nodes, device, ...world }: World, n: number): World {
  const isNodeLease = ({ key, value }: StoredKey) =>
    key.endsWith(`/10.244.${n}.0-24`) && !value.includes(BIGIP);
  return {
    ...world,
    keys: keys.filter((key) => !isNodeLease(key)),
    nodes: nodes.filter(({ name }) => name !== `node-${n}`),
    device: { ...device, members: device.members.filter(({ pool }) => !pool.endsWith(`-${n}`)) },
  };
}

export function podOf(n: number): string {
  return `10.244.${n}.7`;
}

/** CIS writes its tables, as long as it runs for the tunnel: no ARP entry at all while one Node has no annotations. */
export function writeCisEntries(world: World): World {
  const { device, nodes, mode } = world;
  if (device.tunnel === null || !mode.startsWith('cis')) return world;
  const known = nodes.filter(({ isReady }) => isReady);
  const fdb = known.map(({ annotations, internalIPs: [address = ''] }, i) => ({
    mac: macIn(annotations) ?? `0a:0a:00:00:00:0${i}`,
    endpoint: annotations[PUBLIC_IP] ?? address,
    description: null,
  }));
  if (known.some(({ annotations }) => macIn(annotations) === null)) {
    return { ...world, device: { ...device, fdb } };
  }
  const nonCisEntries = device.arp.filter((entry) => !listCisArpEntries(device).includes(entry));
  const entries = device.members.map(({ pool, address }) => {
    const { annotations = {} } = known.find(({ name }) => pool.endsWith(name)) ?? {};
    const macAddress = macIn(annotations) ?? '';
    return { path: `/Common/k8s-${address}`, ipAddress: address, macAddress, description: null };
  });
  return { ...world, device: { ...device, fdb, arp: [...nonCisEntries, ...entries] } };
}

/** An administrator stops CIS and deletes the entries that it wrote. */
export function removeCis({ device, ...world }: World): World {
  const fdb = device.fdb.filter(({ description }) => description !== null);
  const arp = device.arp.filter((entry) => !listCisArpEntries(device).includes(entry));
  return { ...world, device: { ...device, fdb, arp } };
}

/** An administrator deletes the BIG-IP's lease, or one of its objects if the BIG-IP allows that. */
export function deleteObject(world: World, n: number): World {
  const { device, keys, nodes } = world;
  const { selfIps, arp, routes, fdb, tunnel, profile } = device;
  const buildDeletions = (target: DeviceStep['target'], namedObjects: readonly Named<object>[]) =>
    namedObjects.map(
      ({ path }) => ({ action: 'delete', target, path, before: {}, after: null }) as const,
    );
  const objects = [
    ...buildDeletions('route', routes),
    ...buildDeletions('arp-entry', arp),
    ...buildDeletions(
      'fdb-record',
      fdb.map(({ mac }) => ({ path: `${tunnel?.path} ${mac}` })),
    ),
    ...buildDeletions('self-ip', selfIps.slice(1)),
    ...buildDeletions('tunnel', tunnel ? [tunnel] : []),
    ...buildDeletions('profile', profile ? [profile] : []),
  ];
  const object = objects[n];
  if (object === undefined) {
    const isNodeLease = ({ value }: StoredKey) => !value.includes(BIGIP);
    return {
      ...world,
      keys: keys.filter(isNodeLease),
      nodes: nodes.filter(({ isReady }) => isReady),
    };
  }
  const next = applyDeviceChange(device, stepToChange('bigip-1', object));
  if (typeof next === 'string') return world;
  return { ...world, device: { ...next, mac: next.tunnel && device.mac } };
}

function macIn(annotations: KubeNode['annotations']): string | null {
  return parseVtepMacAsJson(annotations[BACKEND_DATA] ?? '');
}

/**
 * The world after a change of a plan; a text says why it is refused.
 *
 * @param live what the plan was made from
 */
export function applyChange(world: World, change: Change, observed: ObservedState): World | string {
  switch (change.kind) {
    case 'device':
      return onDevice(world, change);
    case 'node':
      return inKubernetes(world, change, observed);
    case 'lease':
      return inEtcd(world, change, observed);
    default:
      return `${change.object} is not to be changed`;
  }
}

function isFinding(item: Change | Finding): item is Finding {
  return 'rule' in item;
}

function onDevice(world: World, planned: DeviceChange): World | string {
  const bigipPodCidr = world.nodes.find(({ name }) => name === 'bigip-1')?.podCIDR;
  const subnet = parseSubnet(bigipPodCidr ?? '');
  const change = planned.awaitsSubnet
    ? subnet && resolvePodCidrPlaceholders(planned, subnet)
    : planned;
  if (change === null || isFinding(change)) return change?.message ?? 'there is no subnet yet';
  const { device, macs } = world;
  const next = applyDeviceChange(device, change);
  if (typeof next === 'string') return next;
  const isNew = device.tunnel === null && next.tunnel !== null;
  const mac = next.tunnel && (isNew ? macOf(macs + 1) : device.mac);
  const isSaved = change.target === 'saved-config';
  const records = [...(world.unsaved?.records ?? []), ...(next.tunnel ? [] : device.fdb)];
  return {
    ...world,
    device: { ...next, mac },
    macs: macs + Number(isNew),
    unsaved: isSaved ? null : { begun: '2026-01-02T03:04:05.000Z', records },
  };
}

function inEtcd(world: World, planned: EtcdChange, observed: ObservedState): World | string {
  const { keys, device } = world;
  const change = planned.awaits
    ? completeChangeWithMac(planned, device.mac ?? '', observed, [])
    : planned;
  if (isFinding(change)) return change.message;
  const others = keys.filter(({ key }) => key !== change.object);
  const lease = reservation(change.object.replace(/.*\//, ''), change.value ?? '');
  return { ...world, keys: [...others, ...(change.value === null ? [] : [lease])] };
}

function inKubernetes(world: World, planned: NodeChange, observed: ObservedState): World | string {
  const { nodes, device } = world;
  const change = planned.awaits
    ? completeChangeWithMac(planned, device.mac ?? '', observed, [])
    : planned;
  if (isFinding(change)) return change.message;
  const { object: name, action } = change;
  const others = nodes.filter((candidate) => candidate.name !== name);
  const before = nodes.find((candidate) => candidate.name === name);
  if ((action === 'create') !== (before === undefined)) return `${name} is not as planned`;
  if (action === 'delete') return { ...world, nodes: others };
  const annotations = Object.fromEntries(
    Object.entries({ ...before?.annotations, ...change.after }).flatMap(([key, value]) =>
      value === null ? [] : [[key, value]],
    ),
  );
  if (before) return { ...world, nodes: [...others, { ...before, annotations }] };
  // Unless the change sets a podCIDR, the Node gets an unused subnet.
  const podCIDR = change.podCIDR ?? `10.244.${150 + world.macs}.0/24`;
  const bigipNode = { name, internalIPs: [], isReady: false, annotations };
  return {
    ...world,
    nodes: [...others, kubeNode(0, { ...bigipNode, podCIDR, podCIDRs: [podCIDR] })],
  };
}
