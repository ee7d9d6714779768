import { getLeaseVtepMac } from '../../../../../core/flannel/lease.ts';
import { filterManagedNodes } from '../../../../../core/leases/from-nodes.ts';
import type { KubeNode } from '../../../../../core/model/kube-node.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { IGNORE_NODE_ADVICE } from '../../../../../core/plan/nodes/match-nodes.ts';
import { applyNewerMacs } from '../../../../../core/plan/nodes/superseded-leases.ts';
import { parseIpv4 } from '../../../../../util/net/address.ts';
import { buildLocalMac } from '../../../../../util/net/mac.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContextWithLeases } from '../../check-context.ts';
import { failureOf } from '../../findings.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';

const MADE_UP_MAC_PREFIX = '0a:0a:';

const MADE_UP_RECORD_ADVICE = `CIS makes up a MAC that starts with ${MADE_UP_MAC_PREFIX} for a Node without annotations. ${IGNORE_NODE_ADVICE}`;

/** Warns about FDB records whose MAC is in no lease. They remain after a node is removed or gets a new MAC, or CIS has made them up. */
export function reportFdbRecordsWithoutLease(
  { bigip: { name }, device: { fdb } }: PathAnalysis,
  { site, observed, leases, report }: CheckContextWithLeases,
): void {
  const nodes = getKnownNodes(observed.nodes);
  const managedNodes = new Set(filterManagedNodes(nodes, site));
  const expectedMacs = new Set([
    ...applyNewerMacs(leases, observed, site).map(getLeaseVtepMac),
    ...nodes.filter((node) => !managedNodes.has(node)).flatMap(listMadeUpMacs),
  ]);
  const unknown = fdb.filter(
    ({ mac, description }) => description === null && !expectedMacs.has(mac),
  );
  if (unknown.length === 0) return;

  const records = unknown.map(({ mac, endpoint }) => `${mac} (${endpoint})`);
  const removalAdvice = 'Ignore this warning if those nodes were permanently removed.';
  const hasMadeUpMac = unknown.some(({ mac }) => mac.startsWith(MADE_UP_MAC_PREFIX));
  report.warn('bigip-fdb', {
    message: `${name} has FDB records whose MAC is not in any flannel lease: ${truncatedList(records)}.`,
    subjects: [name],
    supersededBy: [failureOf(['bigip-fdb'], name)],
    advice: hasMadeUpMac ? `${removalAdvice} ${MADE_UP_RECORD_ADVICE}` : removalAdvice,
  });
}

/** For a Node without annotations, CIS builds the MAC from one of the Node's IPv4 addresses (`vxlanMgr.go`). */
function listMadeUpMacs({ internalIPs, externalIPs }: KubeNode): string[] {
  return [...internalIPs, ...externalIPs]
    .filter((address) => parseIpv4(address) !== null)
    .map((address) => buildLocalMac([0x0a, ...address.split('.').map(Number)]));
}
