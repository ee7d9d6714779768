/** What earlier reads have shown about a BIG-IP's pools. Only `watch` has such a memory. */
export interface PoolMemory {
  /** The pools that were ours. */
  readonly rememberedPools?: ReadonlySet<string> | undefined;
  /** The Service that each pool last had, by the pool's path. */
  readonly formerServices?: ReadonlyMap<string, string> | undefined;
  /** The nodes on which the pods of each pool last ran, by the pool's path. */
  readonly formerPodNodes?: ReadonlyMap<string, readonly PodNode[]> | undefined;
}

/** The node of a pod, or null if no node has the pod's address any more. */
export type PodNode = string | null;
