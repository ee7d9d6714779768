import type { NodeObject, NodeStore } from './node-store.ts';

/**
 * Assigns a pod CIDR to each new Node that has none, like kube-controller-manager with
 * `--allocate-node-cidrs`. A comma separates the two subnets of a dual-stack Node.
 */
export function allocatePodCidrs(store: NodeStore, ...subnets: string[]): void {
  store.watch(store.revision, ({ type, object }) => {
    const spec = (object['spec'] ?? {}) as { podCIDR?: string };
    if (type !== 'ADDED' || spec.podCIDR !== undefined) return;
    const podCIDRs = subnets.shift()?.split(',');
    if (podCIDRs === undefined) return;
    // The store emits the event before it stores the Node, so defer the update.
    setImmediate(() => {
      const node: NodeObject = store.get(object.metadata.name);
      store.update({ ...node, spec: { ...spec, podCIDR: podCIDRs[0], podCIDRs } });
    });
  });
}
