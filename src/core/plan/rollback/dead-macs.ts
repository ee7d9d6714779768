import { truncatedList } from '../../../util/wording.ts';
import { BACKEND_DATA, parseVtepMacAsJson } from '../../flannel/annotations.ts';
import type { Plan } from '../../model/change.ts';
import { liveWarning } from '../../model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { matchManagedNodesToLeases } from '../nodes/annotations.ts';

/** Warns if a rollback gives a Node another MAC than its lease has, as when it undoes the repair after a node's reboot. */
export function warnIfMacsDifferFromLeases(
  plan: Plan,
  site: Site | null,
  { etcd, nodes }: ObservedState,
): Plan {
  if (etcd.state !== 'read') return plan;

  const changesByObject = new Map(plan.changes.map((change) => [change.object, change]));
  const { matched } = matchManagedNodesToLeases(getKnownNodes(nodes), etcd.value.keys.leases, site);
  const names = matched
    .filter(({ node, lease }) => {
      const change = changesByObject.get(node.name);
      if (change?.kind !== 'node' || changesByObject.has(lease.key)) return false;
      const restoredMac = parseVtepMacAsJson(change.after?.[BACKEND_DATA] ?? '');
      return restoredMac !== null && restoredMac.toLowerCase() !== lease.mac;
    })
    .map(({ node }) => node.name);
  if (names.length === 0) return plan;

  const message = `The restored MAC of ${truncatedList(names)} differs from the node's lease. If flanneld uses that lease, the pods there become unreachable from the BIG-IP.`;
  const fix = 'After a reboot, a node no longer has its old MAC. In that case, do not roll back.';
  const warning = liveWarning('rollback-mac-differs', names[0], message, fix);
  return { ...plan, findings: [...plan.findings, { ...warning, place: 'nodes' }] };
}
