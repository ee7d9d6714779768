import type { History, NodeChange } from '../history.ts';
import { apply, editRoute, history, nodeChangesAddress, nodeJoins, watch } from './shorthand.ts';

const monitored = { members: 'monitored' } as const;
const unmonitored = { members: 'unmonitored' } as const;
const singleMember = { members: 'monitored', pooledPods: 'one' } as const;
const watchIsEvicted = { type: 'watch-is-evicted' } as const;
const otherCluster = { type: 'store-serves-other-cluster' } as const;
const nodeIsReplaced = (node: number) => ({ type: 'node-is-replaced', node }) as const;
const changeNodes = (count: number, change: NodeChange, secondsApart = 0) =>
  ({ type: 'nodes-change', change, count, secondsApart }) as const;

const STORES = ['kubernetes', 'etcd'] as const;
const MODES = ['static-routes', 'vxlan'] as const;

/** Repeats a history for both stores of flannel, and both modes. */
function inEverySetup(title: string, { site, steps }: History): Record<string, History> {
  const variants = STORES.flatMap((leases) =>
    MODES.map((mode) => [
      `${title} (${leases}, ${mode})`,
      { site: { ...site, leases, mode }, steps },
    ]),
  );
  return Object.fromEntries(variants);
}

/** The named histories in which many routes contradict the leases. `watch` must follow real changes, and no other cluster. */
export const HEALING_EXAMPLES: Readonly<Record<string, History>> = {
  ...inEverySetup(
    'watch heals after two of three nodes are replaced',
    history(monitored, [1, watch], [3, changeNodes(2, 'replaced')]),
  ),
  ...inEverySetup(
    'watch heals after two of three nodes are replaced 5 s apart',
    history(monitored, [1, watch], [3, changeNodes(2, 'replaced', 5)]),
  ),
  ...inEverySetup(
    'watch heals after two of three nodes are renumbered',
    history(monitored, [1, watch], [3, changeNodes(2, 'renumbered')]),
  ),
  ...inEverySetup(
    'watch follows two replacements that it sees, even without monitors',
    history(unmonitored, [1, watch], [3, changeNodes(2, 'replaced')]),
  ),
  ...inEverySetup(
    'watch heals after all nodes were renumbered while it was down',
    history(monitored, [1, changeNodes(3, 'renumbered')], [1, watch]),
  ),
  ...inEverySetup(
    'watch heals after it was evicted, and all nodes have new subnets',
    history(
      { ...monitored, poolFollowsPods: true },
      [1, watch],
      [3, watchIsEvicted],
      [0, changeNodes(3, 'rebuilt')],
      [12, watch],
    ),
  ),
  ...inEverySetup(
    'watch heals after the only node is replaced',
    history({ ...monitored, nodeCount: 1 }, [1, watch], [3, nodeIsReplaced(0)]),
  ),
  'watch heals both address families in a route domain': history(
    { ...monitored, isDualStack: true, routeDomain: 2 },
    [1, changeNodes(3, 'replaced')],
    [1, watch],
  ),
  'watch heals a reused subnet after three of five leases have expired': history(
    { ...monitored, leases: 'etcd', mode: 'vxlan', nodeCount: 5 },
    [1, changeNodes(3, 'removed')],
    [25, watch],
    [3, nodeIsReplaced(0)],
  ),
  'watch heals a standby unit that missed two replacements': history(
    { ...monitored, units: 'pair' },
    [1, watch],
    [3, { type: 'unit-is-away', unit: 1, seconds: 70 }],
    [1, nodeIsReplaced(0)],
    [25, nodeIsReplaced(1)],
    [120, nodeIsReplaced(3)],
  ),
  'watch heals the active unit while it cannot tell whether the standby unit is wrong': history(
    { ...unmonitored, units: 'pair' },
    [1, watch],
    [3, { type: 'unit-is-away', unit: 1, seconds: 30 }],
    [1, changeNodes(2, 'replaced')],
    [12, watchIsEvicted],
    [25, watch],
    [90, nodeIsReplaced(3)],
  ),
  'a wider route on one unit does not keep watch from repairing the route of its peer': history(
    { ...monitored, units: 'pair', nodeCount: 1, widerRoute: 'working', hasClusterId: true },
    [1, watch],
    [1, nodeJoins],
    ['exit', { type: 'power-cut-swaps-addresses', seconds: 8 }],
    [1, editRoute(0, 'deleted')],
  ),
  'watch repairs the active unit while the standby unit reaches the pods through a router': history(
    { ...monitored, units: 'pair', widerRoute: 'working' },
    [1, editRoute(0, 'deleted', 1)],
    [1, watch],
    [20, nodeChangesAddress(0)],
  ),
  'watch does not wait after two nodes have swapped addresses in a power cut': history(
    monitored,
    [1, watch],
    [3, { type: 'power-cut-swaps-addresses', seconds: 30 }],
  ),
  'watch routes a node that joined under a summary route while it was down': history(
    { ...unmonitored, widerRoute: 'summary' },
    [1, watch],
    [3, watchIsEvicted],
    [1, nodeJoins],
    [1, watch],
  ),
  'watch polls the members in a route domain that the site file does not name': history(
    { ...monitored, routeDomain: 2 },
    [1, watch],
    [3, nodeIsReplaced(0)],
  ),
  'watch does not wait for a member with the same address in another route domain': history(
    { ...monitored, hasOtherRouteDomain: true },
    [1, watch],
    [3, nodeIsReplaced(0)],
  ),

  ...inEverySetup(
    'another cluster redirects no members that are up',
    history(monitored, [1, watch], [3, otherCluster], [70, apply]),
  ),
  ...inEverySetup(
    'another cluster redirects no members without monitors',
    history(unmonitored, [1, watch], [3, otherCluster], [70, apply]),
  ),
  ...inEverySetup(
    'another cluster redirects no route while a single member is up',
    history(singleMember, [1, watch], [3, otherCluster], [70, apply]),
  ),
  'watch restores a deleted route under a wider route once its members are down': history(
    { ...monitored, widerRoute: 'summary' },
    [1, editRoute(0, 'deleted')],
    [1, watch],
  ),
  'another cluster does not cut off the only member, although it has the address of its node':
    history(
      { ...unmonitored, pooledPods: 'one', mode: 'vxlan' },
      [1, watch],
      [3, { ...otherCluster, sharedNode: 0 }],
    ),
  ...Object.fromEntries(
    MODES.map((mode) => [
      `another cluster redirects no route while a single member restarts (${mode})`,
      history(
        { ...singleMember, mode },
        [1, watch],
        [3, otherCluster],
        [3, { type: 'pods-restart', seconds: 120 }],
        [70, apply],
      ),
    ]),
  ),
};
