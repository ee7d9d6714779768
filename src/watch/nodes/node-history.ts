import { isDeepStrictEqual } from 'node:util';
import { BACKEND_DATA, parseVtepMacAsJson } from '../../flannel/annotations.ts';
import { type KubeNode, parsePodSubnets } from '../../model/kube-node.ts';
import { formatSubnet } from '../../net/address.ts';
import type { NodeWatchEvent } from '../../providers/kubernetes/watch-nodes.ts';
import type { Clock } from '../../util/clock.ts';
import { listNodeAddresses } from '../routes/stale-routes.ts';
import { READY_CONFIRMATION_MS } from '../timing.ts';

/**
 * Remembers whether each change of a Node arrived as a watch event or in a full list of Nodes. Only events are trusted at once, because a list
 * may come from a restored etcd snapshot or from another cluster.
 */
export class NodeHistory {
  /** The IP and MAC addresses that each Node had before watch events changed them, by Node name. */
  readonly #formerAddresses = new Map<string, ReadonlySet<string>>();
  /** Maps a pod subnet to the monotonic time at which a full list of Nodes, rather than an event, showed its Node as new or changed. */
  readonly #listedAt = new Map<string, number>();

  constructor(readonly clock: Clock) {}

  /** @param knownNodes the Nodes by name, before the event is applied */
  record(event: NodeWatchEvent, knownNodes: ReadonlyMap<string, KubeNode>): void {
    if (event.kind === 'gone') this.#formerAddresses.delete(event.name);
    if (event.kind === 'changed') this.recordChange(knownNodes.get(event.node.name), event.node);
    if (event.kind !== 'all') return;
    for (const node of event.nodes) this.recordListedNode(knownNodes.get(node.name), node);
  }

  /** Returns whether `address` is a former IP or MAC address of the Node. Only changes that arrived as watch events count. */
  hadAddress({ name }: KubeNode, address: string): boolean {
    return this.#formerAddresses.get(name)?.has(address) ?? false;
  }

  /**
   * Returns whether the Ready status of a subnet's Node can be trusted. It cannot for a minute after the Node appeared in a full list, because
   * that list may come from a restored etcd snapshot.
   */
  isReadyStatusCurrent(subnet: string): boolean {
    const listedAt = this.#listedAt.get(subnet) ?? Number.NEGATIVE_INFINITY;
    return this.clock.monotonicMs() - listedAt >= READY_CONFIRMATION_MS;
  }

  private recordChange(previous: KubeNode | undefined, node: KubeNode): void {
    for (const subnet of listNewSubnets(previous, node)) this.#listedAt.delete(subnet);
    if (previous === undefined || previous.uid !== node.uid) {
      this.#formerAddresses.delete(node.name);
      return;
    }

    const currentAddresses = listAddressesAndMac(node);
    const earlierAddresses = [
      ...(this.#formerAddresses.get(node.name) ?? []),
      ...listAddressesAndMac(previous),
    ];
    const formerAddresses = earlierAddresses.filter(
      (address) => !currentAddresses.includes(address),
    );
    this.#formerAddresses.set(node.name, new Set(formerAddresses));
  }

  private recordListedNode(previous: KubeNode | undefined, node: KubeNode): void {
    const isSameMachine =
      previous !== undefined &&
      previous.uid === node.uid &&
      isDeepStrictEqual(listAddressesAndMac(previous), listAddressesAndMac(node));
    if (!isSameMachine) this.#formerAddresses.delete(node.name);

    const now = this.clock.monotonicMs();
    for (const subnet of listNewSubnets(isSameMachine ? previous : undefined, node)) {
      this.#listedAt.set(subnet, now);
    }
  }
}

/** Lists a Node's IP addresses, and the MAC of its VXLAN device if it has one. */
function listAddressesAndMac(node: KubeNode): string[] {
  const mac = parseVtepMacAsJson(node.annotations[BACKEND_DATA] ?? '')?.toLowerCase();
  return [...listNodeAddresses(node), ...(mac ? [mac] : [])];
}

function listNewSubnets(previous: KubeNode | undefined, node: KubeNode): string[] {
  const podCIDRs = node.podCIDRs.filter((podCIDR) => !previous?.podCIDRs.includes(podCIDR));
  return parsePodSubnets({ podCIDRs }).map(formatSubnet);
}
