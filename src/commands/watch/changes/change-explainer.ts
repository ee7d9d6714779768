// A plan says what to write, but not why. `ChangeExplainer` follows the observed state, so that the log can tell a new node from a route
// that another client has deleted. It serves only the log and the status page: no decision may depend on it.

import {
  MANAGED_ANNOTATIONS,
  PUBLIC_IP,
  readMacLikeCis,
} from '../../../core/flannel/annotations.ts';
import type { StoredLease } from '../../../core/flannel/snapshot.ts';
import { formatReservationKey } from '../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listNodeIps } from '../../../core/leases/node-addresses.ts';
import { stripRouteDomain, stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { Change, DeviceChange, NodeChange } from '../../../core/model/change.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { findNodeNamesByLease } from '../../../core/plan/nodes/node-names.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import { findPodSubnet } from '../../../core/traffic/route-subnets.ts';
import { groupBy } from '../../../util/group-by.ts';
import type { SubnetHolder, SubnetHolders } from '../ledger/holders.ts';
import {
  type ClusterEvent,
  findArrival,
  findCause,
  findEndOfAddress,
  findOriginOfMac,
} from './causes.ts';
import { DeviceHistory } from './device-history.ts';
import { type Explanation, getFdbRecordMac, getText } from './explanation.ts';
import { ObjectHistory } from './object-history.ts';

/** An explanation whose node is known only as the holder of a subnet. */
type UnnamedExplanation = Explanation & { readonly holder?: SubnetHolder | undefined };

export class ChangeExplainer {
  readonly holders: SubnetHolders;
  #nodes: readonly KubeNode[] = [];
  readonly #isLeaseInEtcd: boolean;
  readonly #devices: ReadonlyMap<string, DeviceHistory>;
  readonly #leaseHistory = new ObjectHistory<StoredLease>(
    ({ object }) => object,
    ({ stored }) => `${stored.expires} ${stored.value}`,
  );
  readonly #nodeHistory = new ObjectHistory<KubeNode>(
    ({ name }) => name,
    // With leases in Kubernetes, `watch` writes only the Nodes of BIG-IPs, which have no kubelet.
    (node) => (this.#isLeaseInEtcd || node.kubelet === undefined ? formatAnnotations(node) : null),
  );

  constructor(holders: SubnetHolders) {
    this.holders = holders;
    const { site } = holders;
    this.#isLeaseInEtcd = !storesSubnetsInKubernetes(site);
    this.#devices = new Map(site.bigips.map(({ name }) => [name, new DeviceHistory(site)]));
  }

  /** Call this after every update of the observed state, once the ledger has recorded the holders. */
  update(observed: ObservedState): void {
    const { version } = this.holders;
    const { etcd, nodes } = observed;
    this.#nodes = getKnownNodes(nodes);

    if (etcd.state === 'read') {
      const removedKeys = this.#leaseHistory.update(etcd.value.keys.leases, version);
      for (const key of removedKeys) if (!this.isBigipKey(key)) this.#leaseHistory.forget(key);
    }
    if (nodes.state === 'read') {
      const removedNames = this.#nodeHistory.update(nodes.value, version);
      if (this.#isLeaseInEtcd) for (const name of removedNames) this.#nodeHistory.forget(name);
    }
    for (const [name, history] of this.#devices) {
      const device = getObservedDevice(observed, name);
      if (device !== null) history.update(device, version);
    }
  }

  /** Records a successful write, so that its effect is not attributed to another client. */
  recordWrite(change: Change): void {
    this.findHistory(change)?.recordWrite(change, this.holders.version);
  }

  /** Explains each change. Call this before the changes are written. */
  explain(changes: readonly Change[]): Explanation[] {
    const explanations = changes.map((change): UnnamedExplanation => {
      if (change.kind === 'device') return this.explainDeviceChange(change);
      if (change.kind === 'node' && change.about === null) return this.explainAnnotations(change);
      return this.explainBigipLeaseOrNode(change);
    });

    const names = this.findNodeNames(explanations.flatMap(({ holder }) => holder ?? []));
    return explanations.map(({ holder, ...explanation }) => ({
      node: holder && names.get(holder),
      subnet: holder?.subnet,
      ...explanation,
    }));
  }

  private isBigipKey(key: string): boolean {
    return vxlanBigips(this.holders.site).some((bigip) =>
      key.endsWith(formatReservationKey(bigip)),
    );
  }

  private findHistory(change: Change) {
    if (change.kind === 'device') return this.#devices.get(change.place)?.of(change.target);
    return change.kind === 'node' ? this.#nodeHistory : this.#leaseHistory;
  }

  private findCause(change: Change, event: ClusterEvent | null) {
    return findCause(change, this.findHistory(change)?.get(change.object), event);
  }

  private explainDeviceChange(change: DeviceChange): UnnamedExplanation {
    const { target, before, after } = change;
    if (target === 'route') return this.explainRoute(change);
    if (target === 'fdb-record') {
      const oldIp = getAddress(before, 'endpoint');
      const newIp = getAddress(after, 'endpoint');
      return this.explainTunnelEntry(change, getFdbRecordMac(change), oldIp, newIp);
    }
    if (target !== 'arp-entry') return { change, cause: null };
    const oldMac = getText(before, 'macAddress');
    const mac = getText(after, 'macAddress') ?? oldMac ?? '';
    return this.explainTunnelEntry(change, mac, oldMac, null);
  }

  private explainRoute(change: DeviceChange): UnnamedExplanation {
    const { action, before, after, place, object } = change;
    const destination =
      getText(after ?? before, 'network') ?? this.#devices.get(place)?.findDestination(object);
    const subnet = stripRouteDomain(destination ?? '');
    const podSubnet = findPodSubnet(subnet, {
      has: (candidate) => this.holders.listCurrentHolders(candidate).length > 0,
    });
    const holders = this.holders.listCurrentHolders(podSubnet);
    const holder = chooseHolder(holders, getAddress(after, 'gateway'));

    if (holder === undefined) {
      const cause = action === 'delete' ? ({ id: 'stale' } as const) : null;
      return { change, cause, subnet, holder: this.holders.listHolders(subnet).at(-1) };
    }
    if (podSubnet !== subnet && action !== 'update') {
      const cause = action === 'delete' ? ({ id: 'overlap' } as const) : null;
      return { change, cause, subnet, holder, isPartOfSubnet: true };
    }
    if (action === 'delete') return { change, cause: null, holder };

    // A route that takes the place of one with another name or folder was never missing.
    if (action === 'create' && this.#devices.get(place)?.hasRouteTo(destination ?? ''))
      return { change, cause: null, holder };
    const event = this.findEndOfAddress(getAddress(before, 'gateway'), holder);
    const cause = this.findCause(change, event ?? findArrival(holder));
    return { change, cause, subnet, holder, isPartOfSubnet: podSubnet !== subnet };
  }

  /** Explains the change of an FDB record or an ARP entry, both of which name their node by its VTEP MAC. */
  private explainTunnelEntry(
    change: DeviceChange,
    mac: string,
    oldAddress: string | null,
    nodeIp: string | null,
  ): UnnamedExplanation {
    const holders = this.holders.listCurrentHolders(mac);
    const holder = chooseHolder(holders, nodeIp);
    if (holder === undefined) return this.explainUnusedMac(change, mac);
    // Cloned machines share a MAC, and only an IP address tells them apart.
    if (holders.length > 1 && !holder.ips.includes(nodeIp ?? '')) return { change, cause: null };
    if (change.action === 'delete') return { change, cause: null, holder };

    const origin = change.action === 'create' ? findOriginOfMac(holder) : findArrival(holder);
    const cause = this.findCause(change, this.findEndOfAddress(oldAddress, holder) ?? origin);
    return { change, cause, holder };
  }

  private explainUnusedMac(change: DeviceChange, mac: string): UnnamedExplanation {
    if (change.action !== 'delete') return { change, cause: null };
    const holder = this.holders.listHolders(mac).at(-1);
    const successor = this.holders.listCurrentHolders(holder?.subnet ?? '').at(-1);
    const cause = successor && this.findEndOfAddress(mac, successor)?.cause;
    return { change, holder, cause: cause?.id === 'mac-changed' ? cause : { id: 'stale' } };
  }

  private explainAnnotations(change: NodeChange): UnnamedExplanation {
    const { object: name, before, after } = change;
    const node = this.#nodeHistory.current.get(name);
    const mac = readMacLikeCis({ ...node?.annotations, ...after });
    const holders = this.holders.listCurrentHolders(mac ?? '');
    const holder = chooseHolder(holders, getText(after, PUBLIC_IP));
    const leaseEvent =
      holder &&
      (this.findEndOfAddress(getText(before, PUBLIC_IP), holder) ??
        this.findEndOfAddress(readMacLikeCis(before), holder) ??
        findArrival(holder));

    const record = this.#nodeHistory.get(name);
    const nodeEvent: ClusterEvent | null = record?.appearedAt
      ? { cause: { id: 'new-node' }, at: record.appearedAt }
      : null;
    const isNodeNewer = nodeEvent !== null && nodeEvent.at > (leaseEvent?.at ?? 0);
    const cause = this.findCause(change, isNodeNewer ? nodeEvent : (leaseEvent ?? null));
    const wereMissing = cause?.id === 'wrong-at-startup' && before === null;
    return {
      change,
      node: name,
      subnet: holder?.subnet,
      cause: wereMissing ? { id: 'missing-at-startup' } : cause,
    };
  }

  private explainBigipLeaseOrNode(change: Change): UnnamedExplanation {
    const at = this.#devices.get(change.about ?? '')?.macChangedAt ?? 0;
    const hasNewMac = at > 0 && change.action !== 'create';
    const event = hasNewMac ? ({ cause: { id: 'tunnel-mac-changed' }, at } as const) : null;
    return { change, cause: this.findCause(change, event) };
  }

  private findEndOfAddress(address: string | null, holder: SubnetHolder): ClusterEvent | null {
    const holders = this.holders.listHolders(holder.subnet);
    return findEndOfAddress(address, holder, holders, this.#isLeaseInEtcd);
  }

  /** A lease in etcd has no Node name, so it is matched with the Nodes. Only those with one of the holders' IP addresses are parsed. */
  private findNodeNames(holders: readonly SubnetHolder[]): ReadonlyMap<SubnetHolder, string> {
    if (!this.#isLeaseInEtcd)
      return new Map(holders.map((holder) => [holder, holder.lease.object]));

    const ips = new Set(holders.flatMap(({ ips }) => ips));
    const sources = { includesAnnotations: true, declaredIn: this.holders.site };
    const hasHolderIp = (node: KubeNode) => listNodeIps(node, sources).some((ip) => ips.has(ip));
    const nodes = ips.size > 0 ? this.#nodes.filter(hasHolderIp) : [];

    // The former and the current holder of a subnet have the same key in etcd, so they are matched separately.
    const holderGroups = groupBy([...new Set(holders)], ({ endedAt }) => String(endedAt === null));
    const entries = [...holderGroups.values()].flatMap((group) => {
      const leases = group.map(({ lease }) => lease);
      const namesByKey = findNodeNamesByLease(leases, nodes, this.holders.site);
      return group.flatMap((holder) => {
        const name = namesByKey.get(holder.lease.object);
        return name === undefined ? [] : [[holder, name] as const];
      });
    });
    return new Map(entries);
  }
}

/** Chooses the holder that has an IP address, or else the newest one. */
function chooseHolder(holders: readonly SubnetHolder[], ip: string | null) {
  return holders.find(({ ips }) => ip !== null && ips.includes(ip)) ?? holders.at(-1);
}

/** Returns an IP address in a change's `before` or `after`, without its route domain. */
function getAddress(values: unknown, name: string): string | null {
  const address = getText(values, name);
  return address && stripRouteDomainAndMask(address);
}

function formatAnnotations({ annotations }: KubeNode): string {
  return MANAGED_ANNOTATIONS.map((name) => annotations[name]).join('\n');
}
