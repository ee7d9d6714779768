import {
  adviseRestartIfPublishing,
  explainHowToRestart,
  UNKNOWN_CIS,
} from '../../../core/cis/restart.ts';
import { effectiveVxlanPort } from '../../../core/flannel/compare-config.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import { addsFirstAnnotations, type Plan } from '../../../core/model/change.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { adviseOnStartingFlanneld } from '../../../core/plan/etcd/restart.ts';
import { replacesNodeMac } from '../../../core/plan/nodes/annotations.ts';
import {
  listNodesMadeUsable,
  warnsAboutStaleArpEntries,
} from '../../../core/plan/nodes/cis-restart.ts';
import {
  BOOT_SCRIPT_WARNING,
  PIN_MACS,
  PIN_MACS_OF_CURRENT_NODES,
} from '../../../core/plan/precautions.ts';
import { PING_FROM_BIGIP, PING_IN_TMSH } from '../../../core/traffic/tunnel-test.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { type AddedSite, getIpv4Range } from './added-site.ts';

/** A new cluster needs leases before any other step, and a repeated `add` lists those steps. */
export const START_NEW_CLUSTER = advise`Next, start flanneld on the nodes, or restart it where it runs.\nOnce each node has a lease, run this command again to see the remaining steps.\nTo check the leases, run:${onOwnLine(citeCommand('list'))}`;

const START_CIS = 'Start F5 Container Ingress Services (CIS), and publish a Service.';
const RESTART_CIS =
  "Restart F5 Container Ingress Services (CIS), which still has a node's old MAC.";

interface ClusterProgress {
  /** The Nodes before the plan is applied. Empty if they were not read. */
  readonly nodes: readonly KubeNode[];
  readonly hasKubeconfig: boolean;
  readonly hasNodeLeases: boolean;
  /** True if Nodes have flannel's annotations once the plan is applied. False if the Nodes were not read. */
  readonly hasAnnotatedNodes: boolean;
  /** True if the plan moves the range of an existing config off a BIG-IP's subnet. */
  readonly isRangeMoved: boolean;
}

interface RemainingSteps {
  readonly steps: readonly Advice[];
  readonly startsWithTunnelCheck: boolean;
}

/**
 * Lists, in order, what the user must do after `add` has applied a plan. A plan that repairs an existing setup, after a node's reboot
 * or a change of the BIG-IP's tunnel, gets only the steps that complete the repair.
 */
export function listRemainingSteps(
  addedSite: AddedSite,
  plan: Plan,
  progress: ClusterProgress,
): RemainingSteps {
  const { hasNodeLeases, hasAnnotatedNodes, isRangeMoved } = progress;
  const cisStep = chooseCisStep(addedSite, plan, progress);
  const isFirstSetup = !hasNodeLeases || startsSetup(plan);
  const repair = listRepairSteps(addedSite, plan, cisStep);
  if (!isFirstSetup && repair.steps.length > 0) return repair;

  const steps = [
    ...(hasNodeLeases ? [] : [adviseOnStartingFlanneld(plan.changes)]),
    describeTunnelCheck(addedSite),
    cisStep.text,
    ...listTunnelTests(addedSite, plan),
    ...(hasAnnotatedNodes ? [choosePinStepAfterTests(plan)] : []),
    // The restart of CIS must stay on the last screen.
    ...(isRangeMoved && !warnsAboutStaleArpEntries(plan) ? [BOOT_SCRIPT_WARNING] : []),
  ];
  return { steps, startsWithTunnelCheck: hasNodeLeases };
}

interface CisStep {
  readonly text: string;
  /** True if a CIS that already runs needs the step too. */
  readonly isRestart: boolean;
}

function chooseCisStep(
  { site }: AddedSite,
  plan: Plan,
  { nodes, hasKubeconfig, hasAnnotatedNodes }: ClusterProgress,
): CisStep {
  // Only a Node without a lease stays unannotated. The plan's warning names it, and the last screen has no room to repeat that.
  if (warnsAboutStaleArpEntries(plan))
    return { text: `${RESTART_CIS} ${explainHowToRestart(UNKNOWN_CIS)}`, isRestart: true };

  if (listNodesMadeUsable(nodes, plan.changes, site).length > 0) {
    const text = `${START_CIS} ${adviseRestartIfPublishing(UNKNOWN_CIS)}`;
    return { text, isRestart: true };
  }
  if (hasAnnotatedNodes) return { text: START_CIS, isRestart: false };

  const condition = hasKubeconfig ? 'once the nodes have leases,' : 'with --kubeconfig';
  const text = `For F5 Container Ingress Services (CIS), run this command again ${condition} to annotate the Nodes. Then start CIS, and publish a Service.`;
  return { text, isRestart: false };
}

function listRepairSteps(addedSite: AddedSite, plan: Plan, cisStep: CisStep): RemainingSteps {
  const isLeaseChanged = plan.changes.some(({ kind }) => kind === 'lease');
  const pinStep = isLeaseChanged ? choosePinStepAfterTests(plan) : PIN_MACS;
  const steps = [
    ...(isLeaseChanged ? [describeTunnelCheck(addedSite)] : []),
    ...(cisStep.isRestart ? [cisStep.text] : []),
    ...(isLeaseChanged ? listTunnelTests(addedSite, plan) : []),
    ...(plan.changes.some(replacesNodeMac) ? [pinStep] : []),
  ];
  return { steps, startsWithTunnelCheck: isLeaseChanged };
}

/** Stale ARP entries need a restart of CIS, which must stay on the last screen. With the tunnel tests, no row is left for new nodes. */
function choosePinStepAfterTests(plan: Plan): Advice {
  return warnsAboutStaleArpEntries(plan) ? PIN_MACS_OF_CURRENT_NODES : PIN_MACS;
}

/** If one Node gets a new MAC, the first annotations of another belong to a node that has joined an existing setup. */
function startsSetup(plan: Plan): boolean {
  const { changes } = plan;
  if (changes.some(({ kind, action }) => kind === 'lease' && action === 'create')) return true;
  return changes.some(addsFirstAnnotations) && !warnsAboutStaleArpEntries(plan);
}

function describeTunnelCheck({ site, bigip }: AddedSite): string {
  const { config } = site.network;
  const { subnet, publicIP, selfIP } = bigip.ipv4;
  const prefixLength = getIpv4Range(site).network.length;
  const selfIpDescription = selfIP
    ? `the self IP ${addressToString(selfIP)}/${prefixLength}`
    : `a self IP in ${formatSubnet(subnet)} with the network's mask, /${prefixLength}`;
  return `On the BIG-IP, check the tunnel: local address ${addressToString(publicIP)}, key ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)}, and ${selfIpDescription}.`;
}

function listTunnelTests({ bigip }: AddedSite, plan: Plan): Advice[] {
  const { selfIP } = bigip.ipv4;
  const ping = {
    ...citeCommand('doctor ping', selfIP ? addressToString(selfIP) : 'SELF-IP'),
    overrides: { kubeconfig: undefined, context: undefined },
  };
  return [
    // The restart of CIS must stay on the last screen, which leaves no room for another command.
    warnsAboutStaleArpEntries(plan) ? `${PING_IN_TMSH}.` : PING_FROM_BIGIP,
    advise`If that ping or a client's request fails, run as root on the pod's node:${onOwnLine(ping)}`,
  ];
}
