// Decides what `watch` writes to a BIG-IP's Node. It never replaces an address that the tunnel confirms. Unlike a lease in etcd, a Node
// that already differs from the tunnel follows the site file, because the BIG-IP may be behind NAT.

import {
  BACKEND_DATA,
  MANAGED_ANNOTATIONS,
  PUBLIC_IP,
  readMacLikeFlanneld,
} from '../../../core/flannel/annotations.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import type { NodeChange, Plan } from '../../../core/model/change.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { decideWrites, NO_CHANGES, type WriteDecision } from '../../../core/plan/gate/gate.ts';
import { buildNodeChange } from '../../../core/plan/nodes/annotations.ts';
import { omitListFromNodeChange } from '../../../core/plan/replaced-lists.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import {
  APPLY_OR_CORRECT_FIX,
  describeMismatch,
  TUNNEL_ADDRESS,
} from '../leases/tunnel-mismatch.ts';
import {
  assessUnconfirmedAddress,
  describeUnconfirmedAddress,
  type LeaseEvidence,
  listReturningAddresses,
  selectLeaseChanges,
} from '../leases/unconfirmed-address.ts';
import { citeApplyWithConfirmFlag } from '../route-conditions.ts';
import type { ReconcileTask } from '../writer.ts';

/** A public IP or MAC that a Node has, and to which a change gives another value. A missing value is not replaced, but filled in. */
interface ReplacedAddress {
  readonly annotation: string;
  readonly current: string;
  readonly desired: string;
}

export interface BigipNodeTask extends ReconcileTask {
  readonly replacedAddresses: readonly ReplacedAddress[];
  readonly warnings: readonly Finding[];
}

export const EMPTY_NODE_TASK: BigipNodeTask = {
  changes: NO_CHANGES,
  objection: null,
  replacedAddresses: [],
  warnings: [],
};

/** Selects the changes to one BIG-IP's Node from a plan. If the gate withholds an IP or MAC, the other annotations are still repaired. */
export function createBigipNodeTask(
  bigip: TunnelBigIp,
  plan: Plan,
  evidence: LeaseEvidence,
): BigipNodeTask {
  const { name } = bigip;
  const { observed } = evidence;
  const plannedChanges = selectLeaseChanges(bigip, plan, evidence);
  const [change] = plannedChanges;
  if (change?.kind !== 'node') return reportRejectedAddress(name, plan);

  const baseline = { ...evidence, observed: fillInAnnotations(change, observed) };
  const decide = (changes: Plan['changes']) => {
    const risks = [...plan.risks, ...assessUnconfirmedAddress(bigip, changes, baseline)];
    return decideWrites({ ...plan, changes, risks }, observed, { level: 'unattended' });
  };
  const decision = decide(plannedChanges);
  const otherCluster = decision.withheld.find(({ risk }) => risk.id === 'cluster-id-differs');
  if (otherCluster) return { ...EMPTY_NODE_TASK, objection: otherCluster.risk.message };

  const podCidrOrder = decision.withheld.find(({ risk }) => risk.id === 'first-pod-cidr-ipv6');
  if (podCidrOrder) {
    const { risk, objects } = podCidrOrder;
    const withheld = { risk: risk.id, place: risk.place, objects };
    const fix = advise`To restore the traffic at once despite that risk, run ${citeApplyWithConfirmFlag(evidence.site)}.`;
    return { ...EMPTY_NODE_TASK, objection: risk.message, fix, withheld };
  }

  const blocker = describeUnconfirmedAddress(decision.withheld);
  const undoesReplacement = listReturningAddresses(bigip, plannedChanges, evidence).length > 0;
  if (change.action !== 'update' && blocker && undoesReplacement) {
    const nodeState = change.action === 'create' ? 'The Node is missing. ' : '';
    return { ...EMPTY_NODE_TASK, ...blocker, objection: `${nodeState}${blocker.objection}` };
  }

  // Giving the Node another pod subnet would also require changes on the BIG-IP, so the safety gate does not approve it.
  if (change.action === 'delete' || (!blocker && decision.changes.length < plannedChanges.length)) {
    const objection = "The BIG-IP's Node needs a different pod subnet than it had before.";
    return { ...EMPTY_NODE_TASK, objection, fix: APPLY_OR_CORRECT_FIX };
  }

  const { changes, report } =
    blocker && change.action === 'update'
      ? decideWithoutAddresses(change, decide, undoesReplacement)
      : { changes: decision.changes, report: decision };

  const device = getObservedDevice(observed, name);
  const nodeChanges = changes.filter((approved) => approved.kind === 'node');
  return {
    changes,
    objection: null,
    ...(describeUnconfirmedAddress(report.withheld) ?? blocker),
    replacedAddresses: nodeChanges.flatMap(listReplacedAddresses),
    warnings: nodeChanges.flatMap((approved) => warnIfNotTunnelAddress(approved, device)),
  };
}

/**
 * Decides about a change without its unconfirmed IP, and if necessary without its MAC. `report` says what remains withheld.
 *
 * @param undoesReplacement true if the Node now stands for another device, which must not get the old device's MAC either
 */
function decideWithoutAddresses(
  change: NodeChange,
  decide: (changes: Plan['changes']) => WriteDecision,
  undoesReplacement: boolean,
): { readonly changes: WriteDecision['changes']; readonly report: WriteDecision } {
  const replaced = listReplacedAddresses(change).map(({ annotation }) => annotation);
  const replacedIP = replaced.filter((annotation) => annotation === PUBLIC_IP);
  const withoutIP = decide(omitAnnotations(change, replacedIP));
  if (undoesReplacement || withoutIP.withheld.length > 0) {
    return { changes: decide(omitAnnotations(change, replaced)).changes, report: decide([change]) };
  }
  // The report names only the IP, so that it stays the same while the MAC is repaired.
  return { changes: withoutIP.changes, report: decide(omitAnnotations(change, [BACKEND_DATA])) };
}

/** The planner makes no change if a BIG-IP has the MAC or subnet of another Node, or if a manually named Node has another IP. */
const REJECTED_ADDRESS_RULES: readonly Finding['rule'][] = [
  'vtep-mac-shared',
  'subnet-held-by-node',
  'bigip-node-address',
];

/** The planner makes no change for these errors either, and their fix also suits `watch`. */
const RULES_WITH_OWN_FIX: readonly Finding['rule'][] = ['outside-cluster-cidr', 'tunnel-missing'];

function reportRejectedAddress(name: string, { findings }: Plan): BigipNodeTask {
  const errors = findings.filter(({ about, severity }) => about === name && severity === 'error');
  const obstacle = errors.find(({ rule }) => RULES_WITH_OWN_FIX.includes(rule));
  if (obstacle) return { ...EMPTY_NODE_TASK, objection: obstacle.message, fix: obstacle.fix };

  const error = errors.find(({ rule }) => REJECTED_ADDRESS_RULES.includes(rule));
  if (error === undefined) return EMPTY_NODE_TASK;
  const fix = advise`Check subnet, publicIP, vtepMAC and management.url of ${name} in the site file that watch reads. If they are right, run ${citeCommand('diff')} to see the correction.`;
  return { ...EMPTY_NODE_TASK, objection: error.message, fix };
}

/**
 * Returns the state after the harmless part of a change. flanneld ignores a Node with a missing annotation, so the Node's IP and MAC
 * would otherwise seem to have no traffic to lose.
 */
function fillInAnnotations(change: NodeChange, observed: ObservedState): ObservedState {
  if (change.action !== 'update' || observed.nodes.state !== 'read') return observed;

  const replaced = listReplacedAddresses(change).map(({ annotation }) => annotation);
  const filledIn = Object.entries(omitListFromNodeChange(change).after)
    .filter(([annotation]) => !replaced.includes(annotation))
    .map(([annotation, value]) => [annotation, value ?? '']);
  const value = getKnownNodes(observed.nodes).map((node) =>
    node.name === change.object
      ? { ...node, annotations: { ...node.annotations, ...Object.fromEntries(filledIn) } }
      : node,
  );
  return { ...observed, nodes: { ...observed.nodes, value } };
}

function listReplacedAddresses({ before, after }: NodeChange): ReplacedAddress[] {
  const addresses = [
    { annotation: PUBLIC_IP, current: before?.[PUBLIC_IP], desired: after[PUBLIC_IP] },
    {
      annotation: BACKEND_DATA,
      current: readMacLikeFlanneld(before),
      desired: readMacLikeFlanneld(after),
    },
  ];
  return addresses.flatMap(({ annotation, current, desired }) =>
    current && desired && current !== desired ? { annotation, current, desired } : [],
  );
}

/** Returns the change without some annotations, or an empty list if nothing else would change. */
function omitAnnotations(change: NodeChange, omitted: readonly string[]): NodeChange[] {
  const { object: name, resourceVersion, about, before, after } = change;
  const remaining = MANAGED_ANNOTATIONS.filter(
    (annotation) => annotation in after && !omitted.includes(annotation),
  ).map((annotation) => ({
    annotation,
    before: before?.[annotation] ?? null,
    after: after[annotation] ?? null,
  }));
  if (remaining.length === 0) return [];
  return [{ ...buildNodeChange({ name, resourceVersion }, remaining), about }];
}

function warnIfNotTunnelAddress(
  { object, after }: NodeChange,
  device: DeviceState | null,
): Finding[] {
  const publicIP = after[PUBLIC_IP];
  const tunnelAddress = device?.tunnel && getTunnelAddress(device.tunnel);
  if (!publicIP || !tunnelAddress || publicIP === tunnelAddress) return [];

  const { objection } = describeMismatch(TUNNEL_ADDRESS, tunnelAddress, publicIP);
  const message = `${objection} Node ${object} would get ${publicIP}, which works only if that address leads to the tunnel, as behind NAT.`;
  const fix = `If ${publicIP} does not lead to the tunnel, correct publicIP in the site file.`;
  return [liveWarning('bigip-node-address', object, message, fix)];
}
