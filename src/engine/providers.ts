import type { DecodedSnapshot } from '../core/flannel/snapshot.ts';
import { filterNodeLeases } from '../core/leases/bigip-lease.ts';
import type { MissingAccess } from '../core/model/coverage.ts';
import { CliError, EXIT } from '../core/model/errors.ts';
import type { CniName } from '../core/model/kube-node.ts';
import type { ObservedState, Provider, ReadResult } from '../core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../core/model/state.ts';
import type { Site } from '../core/site/site.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { showWhileWaiting } from '../io/output/terminal/progress.ts';
import type { BigipProvider } from '../providers/bigip/provider.ts';
import type { EtcdProvider } from '../providers/etcd/provider.ts';
import type { HostProvider } from '../providers/host/provider.ts';
import type { NodeListProvider } from '../providers/kubernetes/node-list.ts';
import type { KubernetesProvider } from '../providers/kubernetes/provider.ts';
import { ownValue } from '../util/json-object.ts';
import { readCisIfAccountIsLimited, readClusterDetails } from './cluster-details.ts';
import { rejectUnsupportedCluster } from './cluster-support.ts';

/**
 * How a command uses a provider. `write` means that the command changes it, and `read` that the
 * plan depends on it. `look` is an optional read for additional checks: if it fails, the provider
 * counts as skipped.
 */
type ProviderRole = 'write' | 'read' | 'look';

/** A provider with its role in this run, or the reason why the provider is skipped. */
export type ProviderSlot<P> =
  | {
      readonly provider: P;
      readonly role: ProviderRole;
      /** True if only advice depends on the provider. A usage error then fails its read, instead of the command. */
      readonly isOnlyForAdvice?: boolean;
      /** For an optional read of the Nodes, returns true if it is needed although etcd has node leases. */
      readonly isNeededFor?: (keys: DecodedSnapshot) => boolean;
    }
  | {
      readonly skipped: string;
      readonly provider?: undefined;
      readonly role?: undefined;
      /** Set if the Nodes are skipped because of this kubeconfig. `files` is a list as in KUBECONFIG. */
      readonly unusableKubeconfig?: { readonly files: string; readonly error: CliError };
      /** Set if the run needs the provider, and so cannot succeed. See `missing-access.ts`. */
      readonly missingAccess?: MissingAccess;
    };

export const EXCLUDED_PROVIDER = { skipped: 'Excluded by --only' };

/** The providers that a command has opened. */
export interface ProviderAccess {
  readonly etcd: ProviderSlot<EtcdProvider>;
  /** The BIG-IPs, keyed by their names in the site file. */
  readonly bigips: ReadonlyMap<string, ProviderSlot<BigipProvider>>;
  readonly nodes: ProviderSlot<KubernetesProvider | NodeListProvider>;
  readonly host: ProviderSlot<HostProvider>;
  /**
   * Returns the provider (`etcd` or `nodes`) whose leases are needed to plan the changes for the
   * named provider, or null if it needs no leases.
   */
  readonly getLeaseSource?: (providerName: string) => string | null;
  /**
   * For `restore`, the providers that the user can exclude by omitting their backup file. Other
   * commands exclude providers with `--only`.
   */
  readonly selectedByBackupFile?: ReadonlySet<string>;
  /** The CNI plugin in the site file. If it is set, the Nodes are checked for a cluster that flannel-bigip does not support. */
  readonly declaredCni?: CniName | undefined;
  /** If it is set, a read checks whether the leases in etcd are leftovers or superseded. The site says which Nodes get annotations. */
  readonly leftoverLeaseCheck?: { readonly site: Site | null };
}

export const openForWriting = <P>(provider: P) => ({ provider, role: 'write' }) as const;
/** Marks a provider as one that the command needs for its plan, but does not change. */
export const openForReading = <P>(provider: P) => ({ provider, role: 'read' }) as const;

export function findProviderSlot(
  { etcd, bigips, nodes, host }: ProviderAccess,
  name: string,
): ProviderSlot<Provider> | undefined {
  return ownValue({ etcd, nodes, host }, name) ?? bigips.get(name);
}

/** Returns a provider if the command depends on it. Returns null if it is skipped, or read only for optional checks. */
export function getRequiredProvider<P>(slot: ProviderSlot<P>): P | null {
  return slot.role === undefined || slot.role === 'look' ? null : slot.provider;
}

/**
 * Makes each read check whether flannel-bigip supports the cluster, and whether the leases in etcd are leftovers. `remove` and `restore`
 * must not use this, so that changes can still be undone on such a cluster.
 */
export function addClusterChecks(access: ProviderAccess, site: Site): ProviderAccess {
  return { ...access, declaredCni: site.cni, leftoverLeaseCheck: { site } };
}

/** Returns the Kubernetes API provider, or null if the command does not need the Nodes or reads them from a file. */
export function getKubernetesProvider({
  nodes,
}: Pick<ProviderAccess, 'nodes'>): KubernetesProvider | null {
  const provider = getRequiredProvider(nodes);
  return provider?.isFile ? null : provider;
}

/** Returns the kubeconfig because of which the Nodes are skipped, with its error, or undefined. */
export function getUnusableKubeconfig({ nodes }: Pick<ProviderAccess, 'nodes'>) {
  return 'skipped' in nodes ? nodes.unusableKubeconfig : undefined;
}

/** Reads a command's providers in parallel, looks them up for writing, and closes them. */
export class ProviderSet {
  readonly access: ProviderAccess;
  readonly runtime: Runtime;
  /** The monotonic time at which etcd and the Nodes were last read. */
  leasesReadAt = Number.NEGATIVE_INFINITY;
  readonly #removeExitHandler: () => void;

  constructor(access: ProviderAccess, runtime: Runtime) {
    this.access = access;
    this.runtime = runtime;
    this.#removeExitHandler = runtime.beforeExit(() => this.close());
  }

  /**
   * Reads all providers. A failure is recorded in the result, and does not stop the other reads.
   *
   * @param before the result of an earlier read; providers that were skipped or failed then are not read again
   */
  async read(before?: ObservedState): Promise<ObservedState> {
    const { etcd, bigips, nodes, host } = this.access;
    const bigipReads = [...bigips].map(
      async ([name, slot]) =>
        [name, await this.readProviderUnlessSkipped(slot, before?.bigips.get(name))] as const,
    );
    const [[etcdResult, initialNodesResult], hostResult, bigipResults] = await Promise.all([
      this.readLeaseStores(before),
      this.readProviderUnlessSkipped(host, before?.host),
      Promise.all(bigipReads),
    ]);

    // An optional read of the Nodes (role `look`) only checks whether flannel stores its leases in Node annotations. It is
    // skipped if a node has a lease in etcd, unless `restore` needs the annotations to confirm the leases of other nodes.
    const keys = etcdResult.state === 'read' ? etcdResult.value.keys : null;
    const needsOptionalRead =
      nodes.role === 'look' &&
      etcdResult.state !== 'failed' &&
      (keys === null ||
        filterNodeLeases(keys.leases, []).length === 0 ||
        nodes.isNeededFor?.(keys));
    const nodesResult = needsOptionalRead
      ? await this.readProviderUnlessSkipped(nodes, before?.nodes)
      : initialNodesResult;

    const cluster = getRequiredProvider(nodes);
    const state = { etcd: etcdResult, nodes: nodesResult, bigips: new Map(bigipResults) };
    const clusterDetails = cluster
      ? await this.waitWithProgress(cluster, readClusterDetails(cluster, state))
      : await readCisIfAccountIsLimited(nodes.provider, state);

    const isOptionalEtcdRead = etcd.role === 'look' && etcdResult.state === 'read';
    const observed = await this.markOutdatedLeases({
      etcd: isOptionalEtcdRead ? { ...etcdResult, role: 'look' } : etcdResult,
      nodes: nodesResult,
      host: hostResult,
      bigips: state.bigips,
      ...NO_OPTIONAL_READINGS,
      ...clusterDetails,
    });

    const { declaredCni } = this.access;
    if (cluster === null || declaredCni === undefined) return observed;
    return this.waitWithProgress(cluster, rejectUnsupportedCluster(observed, cluster, declaredCni));
  }

  /**
   * If the leases in etcd would replace a Node's MAC, marks those that flanneld no longer uses: all of them if every node has moved to
   * `--kube-subnet-mgr`, or those of the nodes that have moved to etcd's other store.
   *
   * @param etcd the provider that has read the leases
   */
  async markOutdatedLeases(
    observed: ObservedState,
    etcd = this.access.etcd.provider,
  ): Promise<ObservedState> {
    const { leftoverLeaseCheck: check } = this.access;
    if (!check || !getRequiredProvider(this.access.nodes)) return observed;

    // Imported late, because the planner loads the YAML library, which would slow down the start of `list`.
    const { runsOnEveryNode, wouldReplaceNodeMac } = await import(
      '../core/plan/nodes/leftover-leases.ts'
    );
    if (!wouldReplaceNodeMac(observed, check.site)) return observed;

    const cluster = getKubernetesProvider(this.access);
    const daemonSet =
      cluster && (await this.waitWithProgress(cluster, cluster.findKubeSubnetManager()));
    if (daemonSet && runsOnEveryNode(daemonSet, observed))
      return { ...observed, leftoverLeases: { daemonSet: daemonSet.name } };

    if (!etcd) return observed;
    const { findSupersededLeases } = await import('./superseded-leases.ts');
    const supersededLeases = await this.waitWithProgress(
      etcd,
      findSupersededLeases(etcd, observed, check.site),
    );
    return supersededLeases?.length ? { ...observed, supersededLeases } : observed;
  }

  /** Reads etcd and the Nodes again, and returns `before` with those two results replaced. */
  async readLeasesAgain(before: ObservedState): Promise<ObservedState> {
    const [etcd, nodes] = await this.readLeaseStores(before);
    // The new etcd result inherits `role`, which marks a read as optional.
    const role = before.etcd.state === 'read' ? before.etcd.role : undefined;
    return { ...before, etcd: role && etcd.state === 'read' ? { ...etcd, role } : etcd, nodes };
  }

  private async readLeaseStores(before?: ObservedState) {
    const { etcd, nodes } = this.access;
    const results = await Promise.all([
      this.readProviderUnlessSkipped(etcd, before?.etcd),
      this.readProviderUnlessSkipped(
        nodes.role === 'look' ? EXCLUDED_PROVIDER : nodes,
        before?.nodes,
      ),
    ]);
    this.leasesReadAt = this.runtime.clock.monotonicMs();
    return results;
  }

  private async readProviderUnlessSkipped<T>(
    slot: ProviderSlot<Provider<T>>,
    before?: ReadResult<T>,
  ): Promise<ReadResult<T>> {
    if (before && before.state !== 'read') return before;
    if ('skipped' in slot) return { state: 'skipped', why: slot.skipped };

    const { provider, role } = slot;
    try {
      const value = await this.waitWithProgress(provider, provider.read());
      return { state: 'read', at: provider.at, address: provider.address, value };
    } catch (error) {
      if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
      if (role === 'look')
        return { state: 'skipped', why: EXCLUDED_PROVIDER.skipped, hasFailed: true };
      // A usage error ends the whole command instead of failing one provider.
      if (error.exit === EXIT.usage && !slot.isOnlyForAdvice) throw error;
      return { state: 'failed', at: provider.at, why: error };
    }
  }

  /** Awaits `work`, and shows the provider's name in a progress indicator if that takes a while. */
  waitWithProgress<T>(
    provider: Pick<Provider, 'name' | 'at' | 'task'>,
    work: Promise<T>,
  ): Promise<T> {
    return showWhileWaiting(this.runtime, () => `Waiting for ${describeProvider(provider)}`, work);
  }

  /** Returns the named provider, which the command must have opened for writing. */
  getWritable(name: string): Provider {
    const slot = findProviderSlot(this.access, name);
    if (slot?.role === 'write') return slot.provider;
    throw new Error(`${name} is not written`);
  }

  async close(): Promise<void> {
    const { etcd, bigips, nodes, host } = this.access;
    const slots: ProviderSlot<Provider>[] = [etcd, nodes, host, ...bigips.values()];
    await Promise.all(slots.map(({ provider }) => provider?.close?.()));
    // The handler is removed last, so that a signal during the logout waits for it.
    this.#removeExitHandler();
  }
}

/** Describes a provider for progress messages: by its current task, or else by its label or address. */
export function describeProvider({
  name,
  at: location,
  label,
  task,
}: Pick<Provider, 'name' | 'at' | 'label' | 'task'>): string {
  if (task) return `${name}, which is ${task}`;
  return label ?? location;
}

/** Runs `work` with the given providers, and closes them afterwards even if it throws. */
export async function withProviders<T>(
  access: ProviderAccess,
  runtime: Runtime,
  work: (providers: ProviderSet) => Promise<T>,
): Promise<T> {
  const providers = new ProviderSet(access, runtime);
  try {
    return await work(providers);
  } finally {
    await providers.close();
  }
}

const UNUSED_PROVIDER = { skipped: 'Not used by this command' };

/** A `ProviderAccess` in which every provider is skipped. Commands override those that they use. */
export const NO_PROVIDERS: ProviderAccess = {
  etcd: UNUSED_PROVIDER,
  nodes: UNUSED_PROVIDER,
  host: UNUSED_PROVIDER,
  bigips: new Map(),
};
