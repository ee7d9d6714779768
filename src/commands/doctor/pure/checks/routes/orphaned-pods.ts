import { toCanonicalIP } from '../../../../../core/traffic/pools/service-index.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { listClusterMembers } from '../../site-traffic.ts';

/** Reports pods whose Node object does not exist, because their reachability cannot be checked. It warns if a pool uses them. */
export function reportOrphanedPods({ observed, trafficByBigip, report }: CheckContext): void {
  const members = listClusterMembers(trafficByBigip);
  const memberIPs = new Set(members.map(({ address }) => toCanonicalIP(address)));
  const podsByUse = groupBy(observed.orphanedPods ?? [], ({ ip }) =>
    memberIPs.has(toCanonicalIP(ip)),
  );

  for (const [isInPool, pods] of podsByUse) {
    const nodes = [...new Set(pods.map(({ node }) => node))];
    const podList = truncatedList(pods.map(({ name, ip }) => (name ? `${name} (${ip})` : ip)));
    const reason = `Kubernetes has no Node object for ${truncatedList(nodes)}`;
    if (isInPool) {
      report.warn('nodes-lease', {
        message: `${reason}, but pools still use ${pluralize(pods.length, 'pod')} there: ${podList}. The path to these pods is not checked.`,
        subjects: nodes,
        isAside: true,
        advice:
          'If a Node was deleted by mistake, restart its kubelet to register it again. Otherwise, wait until Kubernetes has deleted the pods.',
      });
    } else {
      const message = `Not checked: ${podList}. ${reason}`;
      report.skip('nodes-lease', { message, subjects: nodes, isAside: true });
    }
  }
}
