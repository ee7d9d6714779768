/** A history is the input of one simulation: a site, and the steps that happen to it. It is plain data. */

export interface SiteOptions {
  /** `kubernetes` and `etcd` are flannel's two stores. `calico` stores its blocks in Kubernetes. */
  readonly leases: 'kubernetes' | 'etcd' | 'calico';
  readonly mode: 'static-routes' | 'vxlan';
  /** With `undeclared-peer`, the BIG-IP has an HA peer that the site file does not list. */
  readonly units: 'standalone' | 'pair' | 'undeclared-peer';
  readonly nodeCount: number;
  /** Whether the pods are pool members, and whether those have monitors. */
  readonly members: 'none' | 'monitored' | 'unmonitored';
  /** Whether the members in the first subnet have no monitor, although the others do. Only named histories use this option. */
  readonly hasUnmonitoredSubnet?: boolean;
  /** Whether the monitors of the pods only ping them. */
  readonly hasIcmpMonitors?: boolean;
  /** Whether the pool of `unmonitored` pods has an inband monitor, which sends nothing and only watches the connections of clients. */
  readonly hasInbandMonitor?: boolean;
  /** Pods that are down show the status of their last successful check. Only a strict monitor has a receive string. */
  readonly oldStatusFrom?: 'lenient-monitor' | 'strict-monitor';
  /** Whether clients use the pods through the active unit, so that its counters grow. */
  readonly hasClients?: boolean;
  /** True if the units count resets of idle connections towards the pods that get no requests. */
  readonly hasIdleResets?: boolean;
  /** Which pods are pool members. By default, all are. */
  readonly pooledPods?: 'all' | 'ipv4' | 'one';
  /** Whether a controller removes the members of a node that has left. Otherwise, they stay in the pool. */
  readonly poolFollowsPods?: boolean;
  /**
   * A `default` route reaches no pods, and neither does a `summary` route to the cluster CIDR. A `working` route to the cluster
   * CIDR reaches them all. So do the routes of `bgp`, and those of `unlisted-bgp`, which the route domain's `routingProtocol` omits.
   */
  readonly widerRoute: 'none' | 'default' | 'summary' | 'working' | 'bgp' | 'unlisted-bgp';
  /** What the BIG-IPs have at first: the result of `apply`, nothing, or manually created routes. */
  readonly start: 'applied' | 'empty' | 'manual';
  /** Whether a second site has routes on the same BIG-IPs. */
  readonly hasNeighbour: boolean;
  readonly isDualStack?: boolean;
  /** The route domain of the node network. The default is 0. */
  readonly routeDomain?: 0 | 2;
  /** Whether another route domain has the routes and pool of another cluster, whose pods have the same addresses and are always up. */
  readonly hasOtherRouteDomain?: boolean;
  /** What the Kubernetes account may not list. The RBAC of release 0.6 denies Services. By default, nothing is denied. */
  readonly denied?: 'services' | 'services-and-slices' | undefined;
  /** How the virtual servers select their pools. By default, the BIG-IP has no virtual servers. */
  readonly poolSelection?: 'default-pool' | 'policy' | undefined;
  /** Whether a second pool has the node port of every Node, and whether its members have monitors. */
  readonly nodePorts?: 'monitored' | 'unmonitored' | undefined;
  /** Whether the addresses of the nodes have static ARP entries. */
  readonly hasNodeArpEntries?: boolean;
  readonly foreignServer?: ForeignServerOptions | undefined;
  readonly otherCluster?: OtherClusterOptions;
  /** Whether the site file has the ID that the cluster has at first. */
  readonly hasClusterId?: boolean;
}

/** Describes the cluster that `store-serves-other-cluster` shows. */
interface OtherClusterOptions {
  /** The most nodes that it has with subnets of the site's cluster. By default, it has all of those subnets. */
  readonly nodeCount?: number;
  /** How many more nodes it has, each with an IPv4 subnet that the site's cluster lacks. */
  readonly unknownSubnetCount?: number;
  /** How many of its pods have the IP of a pod in the site's cluster. By default, none does. */
  readonly sharedPodIps?: 'one' | 'all';
  /** By default, the pods of both clusters listen on the same port. */
  readonly podPort?: number;
  /** Whether its pods are the members of a monitored pool on the site's BIG-IPs. */
  readonly hasPool?: boolean;
}

/** Describes a pool member in the cluster CIDR that is no pod of the cluster. */
export interface ForeignServerOptions {
  /** A virtual machine is reached through the default route. The other cluster has its own route to the subnet. */
  readonly kind: 'virtual-machine' | 'pod-of-other-cluster';
  /** The server is in the IPv4 subnet that the cluster allocates to its Nth node, counted from 0. */
  readonly subnetIndex: number;
  readonly isMonitored: boolean;
  /** True if no virtual server uses the server's pool, so that it has no clients. */
  readonly isRetired?: boolean;
}

/** A node that is `replaced` passes its subnets on to the new machine. One that is `rebuilt` is followed by a machine with new subnets. */
export type NodeChange = 'replaced' | 'rebuilt' | 'renumbered' | 'removed';

/** What the new Node of a machine has in common with the machine's leftover Node. */
export type KeptOnRejoin = 'address' | 'subnets' | 'address-and-subnets';

/** Nodes, subnets and units are numbered from 0. A number beyond the last one wraps around. */
export type NodeEvent =
  | { readonly type: 'node-joins' }
  | {
      /** Changes the first `count` nodes that are running. */
      readonly type: 'nodes-change';
      readonly change: NodeChange;
      readonly count: number;
      readonly secondsApart: number;
    }
  /** The first two running nodes and the store of the leases lose power. Each node comes back with the address of the other. */
  | { readonly type: 'power-cut-swaps-addresses'; readonly seconds: number }
  | { readonly type: 'pods-restart'; readonly seconds: number }
  | {
      /**
       * `node-leaves` stops the machine and deletes its Node. `node-is-deleted` deletes only the Node, so its pods keep running.
       * `node-is-replaced` gives the subnets of a machine that leaves to a new machine. If the machine has already left, its subnets
       * are reused.
       */
      readonly type:
        | 'node-leaves'
        | 'node-is-deleted'
        | 'node-returns'
        | 'node-crashes'
        | 'node-reboots'
        | 'node-changes-address'
        | 'node-is-replaced';
      readonly node: number;
    }
  | {
      /** The machine is down for `seconds`, and then registers under a new name. Its old Node is left over, and becomes NotReady. */
      readonly type: 'node-rejoins';
      readonly node: number;
      readonly keeps: KeptOnRejoin;
      readonly seconds: number;
    }
  | { readonly type: 'subnet-moves'; readonly subnet: number; readonly node: number };

/** These events affect the store of the leases, which is Kubernetes or etcd. Without `seconds`, they last for ever. */
export type StoreEvent =
  | { readonly type: 'store-fails'; readonly seconds: number }
  | {
      readonly type: 'store-serves-snapshot';
      readonly changesAgo: number;
      /** Whether the store is down for a moment first. Otherwise, the revision of etcd goes backwards. */
      readonly beginsWithOutage?: boolean;
      readonly seconds?: number;
    }
  | {
      readonly type: 'store-serves-other-cluster';
      /** The node whose address and subnets also occur in the other cluster. */
      readonly sharedNode?: number;
      readonly seconds?: number;
    }
  /** The store is restored from a current snapshot, or rebuilt. It keeps its records, but gets another ID. */
  | { readonly type: 'store-gets-new-id' }
  | { readonly type: 'bigip-leases-are-deleted' }
  /** etcd only: flannel allocates the subnets of the BIG-IPs to nodes. Only named examples use this event, because those nodes have no pods. */
  | { readonly type: 'bigip-leases-are-taken' }
  /** Kubernetes only: watches lag behind lists. Only named examples use this event, because the oracle relies on what a list would show. */
  | { readonly type: 'watch-events-are-delayed'; readonly seconds: number };

export type RequestFailure = 'rejected' | 'busy' | 'reset' | 'reply-lost' | 'hang';

export type RouteEdit =
  | 'deleted'
  | 'redirected'
  | 'corrected'
  | 'blackholed'
  | 'pointed-at-node'
  | 'pointed-at-unused-node-address'
  | 'untagged'
  | 'made-manual'
  | 'made-manual-and-wrong';

export type UnitEvent =
  | { readonly type: 'pair-fails-over' }
  | {
      /** `unit-is-replaced` gives the unit's URL to another device with the same configuration. */
      readonly type: 'unit-reboots' | 'unit-reloads-config' | 'unit-is-replaced';
      readonly unit: number;
    }
  /** The unit refuses connections, and keeps its configuration. */
  | { readonly type: 'unit-is-away'; readonly unit: number; readonly seconds: number }
  | {
      /**
       * Both events end all sessions. With `logins-are-refused`, the unit rejects the correct password, as it does while its LDAP
       * server is down. With `rest-service-restarts`, it responds to every request with HTTP 503.
       */
      readonly type: 'logins-are-refused' | 'rest-service-restarts';
      readonly unit: number;
      readonly seconds: number;
    }
  | {
      readonly type: 'unit-is-slow' | 'pool-list-is-slow';
      readonly unit: number;
      readonly latencyMs: number;
      readonly seconds: number;
    }
  | {
      readonly type: 'requests-fail';
      readonly unit: number;
      readonly requests: 'any' | 'writes' | 'pools' | 'saves';
      readonly failure: RequestFailure;
      readonly count: number;
    }
  | {
      readonly type: 'route-is-edited';
      readonly unit: number;
      readonly subnet: number;
      readonly edit: RouteEdit;
    };

/**
 * How the user approves a command. At a prompt, `cautious` accepts a plan without risks and declines any other. `bold` also
 * confirms the risks of the first plan that is shown.
 */
export type Approval = '--yes' | '--confirm' | 'cautious' | 'bold';

export type CommandEvent =
  | { readonly type: 'apply' | 'apply --adopt' | 'apply --plan'; readonly approval: Approval }
  | { readonly type: 'diff --save'; readonly adopts: boolean }
  | { readonly type: 'remove'; readonly unit: number; readonly approval: Approval }
  | {
      readonly type: 'restore';
      /** Selects the run whose backups are restored. */
      readonly run: 'latest' | 'first' | 'neighbour' | 'watch';
      readonly approval: Approval;
    }
  | { readonly type: 'command-is-repeated' };

type ProcessEvent =
  /** Only tests of the oracle use `isDryRun`, to show that a history fails if `watch` writes nothing. */
  | { readonly type: 'watch'; readonly prunes: boolean; readonly isDryRun?: boolean }
  /** The user sets `clusterId` to the current ID of the site's own cluster. */
  | { readonly type: 'site-file-accepts-id' }
  | {
      /** `watch-is-evicted` kills `watch` and deletes its state folder, as the loss of its node does. */
      readonly type:
        | 'watch-is-killed'
        | 'watch-is-evicted'
        | 'command-is-killed'
        | 'site-file-changes'
        | 'state-folder-is-lost'
        | 'backup-folder-is-unwritable';
    };

export type SimulationEvent = NodeEvent | StoreEvent | UnitEvent | CommandEvent | ProcessEvent;

/**
 * When an event happens, counted from the previous one: after some time, just before the Nth request arrives, just after the Nth
 * write to a BIG-IP, while a prompt is open, or when the command has ended.
 */
export type Trigger =
  | { readonly seconds: number }
  | { readonly requests: number }
  | { readonly writes: number }
  | 'prompt'
  | 'exit';

export interface Step {
  readonly after: Trigger;
  readonly event: SimulationEvent;
}

export interface History {
  readonly site: SiteOptions;
  readonly steps: readonly Step[];
}

/** Returns the item with this number, wrapping around at the end of the list. */
export function pickItem<T>(items: readonly T[], number: number): T {
  const item = items[number % items.length];
  if (item === undefined) throw new Error('Cannot pick an item from an empty list.');
  return item;
}
