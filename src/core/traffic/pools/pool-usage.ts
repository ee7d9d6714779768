import { groupBy } from '../../../util/group-by.ts';
import { isCisRule, listPoolDataGroupPaths } from '../../cis/irules.ts';
import { type DeviceState, findUnreadPart } from '../../model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../model/bigip/full-paths.ts';
import type { VirtualServer } from '../../model/bigip/objects.ts';
import { SNAT_RULE } from '../../model/bigip/objects.ts';

/** A virtual server that sends its clients to a pool. */
export interface PoolFrontend
  extends Pick<VirtualServer, 'destination' | 'protocol' | 'rules' | 'keepsDestination'> {
  readonly path: string;
  readonly isEnabled: boolean;
  readonly snat: 'automap' | 'pool' | 'none';
}

/** Finds the objects on a BIG-IP that send traffic to each pool. */
export class PoolUsage {
  readonly #frontendsByPool = new Map<string, PoolFrontend[]>();
  /** The pools that a policy or a route names. */
  readonly #namedPools: ReadonlySet<string>;
  /** The partitions in which a virtual server has an iRule. An iRule can select any pool. */
  readonly #partitionsWithRules = new Set<string>();
  /** The paths of the virtual servers that have no default pool and may select an unknown one, by partition. */
  readonly #unresolvedPathsByPartition: ReadonlyMap<string, readonly string[]>;
  readonly #canRuleOutUse: boolean;
  readonly #mayHaveHiddenFrontends: boolean;
  /** True if some virtual server has an iRule whose effect is unknown. Such a rule can select a pool in any partition. */
  readonly hasCustomRule: boolean;

  constructor(device: DeviceState) {
    const { automap, otherVirtuals = [], policies, dataGroups, routes, partitionAccess } = device;
    const poolsByPolicy = new Map(policies?.map(({ path, pools }) => [path, pools]));
    const poolsByDataGroup = new Map(
      dataGroups?.map(({ path, records }) => [path, records.flatMap(({ pools }) => pools)]),
    );
    const virtualServers = [
      ...automap.map((server) => ({ server, snat: 'automap' as const })),
      ...otherVirtuals.map((server) => ({
        server,
        snat: server.snatPool ? ('pool' as const) : ('none' as const),
      })),
    ];
    for (const { server, snat } of virtualServers) {
      const { path, destination, protocol, isDisabled, pool, rules = [] } = server;
      if (rules.length > 0) this.#partitionsWithRules.add(getPartition(path));

      const frontend = {
        path,
        ...(destination ? { destination } : {}),
        ...(protocol ? { protocol } : {}),
        ...(server.keepsDestination && { keepsDestination: server.keepsDestination }),
        rules,
        isEnabled: !isDisabled,
        snat,
      };
      const policyPools = (server.policies ?? []).flatMap(
        (policy) => poolsByPolicy.get(policy) ?? [],
      );
      const dataGroupPools = listPoolDataGroupPaths(server)
        .flatMap((dataGroup) => poolsByDataGroup.get(dataGroup) ?? [])
        .map((selected) => selected.path);
      for (const poolPath of new Set([pool ?? [], policyPools, dataGroupPools].flat()))
        this.addFrontend(poolPath, frontend);
    }

    const knownFrontends = [...this.#frontendsByPool.values()].flat();
    const resolvedPaths = new Set(
      knownFrontends.filter(({ rules }) => !rules.some(isCustomRule)).map(({ path }) => path),
    );
    const unresolvedPaths = [...automap, ...otherVirtuals]
      .filter(({ path, pool }) => pool === null && !resolvedPaths.has(path))
      .map(({ path }) => path);
    this.#unresolvedPathsByPartition = groupBy(unresolvedPaths, getPartition);

    const gatewayPools = routes.flatMap(({ pool }) => pool ?? []);
    this.#namedPools = new Set([...[...poolsByPolicy.values()].flat(), ...gatewayPools]);
    this.hasCustomRule = virtualServers.some(({ server }) => server.rules?.some(isCustomRule));
    this.#canRuleOutUse = virtualServers.length > 0 && policies !== undefined;
    // Old support bundles have neither policies nor destinations.
    const arePoliciesUnread =
      policies === undefined && virtualServers.some(({ server }) => server.destination);
    this.#mayHaveHiddenFrontends =
      arePoliciesUnread ||
      findUnreadPart(device, 'virtual-servers') !== undefined ||
      partitionAccess?.isLimited === true;
  }

  listFrontends(poolPath: string): readonly PoolFrontend[] {
    return this.#frontendsByPool.get(poolPath) ?? [];
  }

  /**
   * Lists the virtual servers that select a pool, or may do so. A virtual server whose pools are unknown counts for all pools in its
   * partition, because CIS and AS3 create it next to its pools.
   */
  listPossibleFrontendPaths(poolPath: string): string[] {
    const unresolvedPaths = this.#unresolvedPathsByPartition.get(getPartition(poolPath)) ?? [];
    return [...this.listFrontends(poolPath).map(({ path }) => path), ...unresolvedPaths];
  }

  /** Returns whether nothing on the BIG-IP can select a pool. */
  isUnreferenced(poolPath: string): boolean {
    return this.#canRuleOutUse && !this.hasVisibleUse(poolPath);
  }

  /** Returns whether only virtual servers or policies that the account cannot see could show that a pool is in use. */
  isUseHidden(poolPath: string): boolean {
    return this.#mayHaveHiddenFrontends && !this.#canRuleOutUse && !this.hasVisibleUse(poolPath);
  }

  /** iRules in `/Common` do not count, because almost every BIG-IP has some. */
  private hasVisibleUse(poolPath: string): boolean {
    const partition = getPartition(poolPath);
    const mayBeSelectedByRule = partition !== 'Common' && this.#partitionsWithRules.has(partition);
    return (
      mayBeSelectedByRule || this.#frontendsByPool.has(poolPath) || this.#namedPools.has(poolPath)
    );
  }

  private addFrontend(poolPath: string, frontend: PoolFrontend): void {
    this.#frontendsByPool.getOrInsert(poolPath, []).push(frontend);
  }
}

/** The iRules that ship with a BIG-IP start with `_sys_`. */
function isCustomRule(path: string): boolean {
  return path !== SNAT_RULE && !isCisRule(path) && !getObjectName(path).startsWith('_sys_');
}

/** Returns whether an enabled virtual server of a pool translates addresses, and uses a kind of SNAT. */
export function usesSnat(
  { virtualServers }: { readonly virtualServers: readonly PoolFrontend[] },
  kind: PoolFrontend['snat'],
): boolean {
  return virtualServers.some(
    ({ snat, isEnabled, keepsDestination }) => isEnabled && !keepsDestination && snat === kind,
  );
}

/** Returns whether a virtual server is enabled and keeps the destination address, so that replies may bypass the BIG-IP by design. */
export function allowsDirectReturn({ isEnabled, keepsDestination }: PoolFrontend): boolean {
  return isEnabled && keepsDestination === true;
}
