/** Turns the steps of a fix into commands that suit the way in which flanneld runs on this host. */

import { keepsSubnetOnRestart } from '../../../../core/flannel/allocation.ts';
import { filterNodeLeases } from '../../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { type Advice, advise, asCommandLine, joinAdvice } from '../../../../core/model/advice.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../../../core/model/state.ts';
import {
  describeDockerRestart,
  describeFlanneldRestart,
} from '../../../../core/plan/etcd/restart.ts';
import { compareKernelEntries } from '../../../../core/plan/host/compare-entries.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import {
  describeSharedMac,
  listCurrentFdbConflicts,
} from '../../../../core/plan/host/shared-macs.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import {
  type Check,
  type CheckId,
  type FixCommand,
  type FlanneldAction,
  getCheckTraits,
  type Observations,
  type Remediation,
} from '../check.ts';
import { addCutOffs, addImpact, type CutOffs, listOwnCommands } from './remediation.ts';

export type FixRenderer = (
  id: CheckId,
  remediation: Remediation,
  advice: Advice | undefined,
) => Pick<Check<Advice>, 'remediation' | 'advice'>;

/** @param applyImpact says whom `apply` may cut off. It applies to every fix that runs `apply`, whichever fault that fix is for. */
export function createFixRenderer(
  localNode: HostNode | null,
  { site, observed }: Observations,
  applyImpact: CutOffs,
  unitName: string,
): FixRenderer {
  const nodeName = storesSubnetsInKubernetes(site) ? localNode?.lease?.name : undefined;
  const renderSystemdAction = createSystemdRenderer(unitName);
  const render =
    nodeName === undefined
      ? chooseFlanneldRenderer(localNode, observed, renderSystemdAction)
      : renderSystemdAction;

  return (id, remediation, advice) => {
    // If flannel stores its leases in Kubernetes, a restart of its pod takes the place of `node repair`.
    const isHostCheck = getCheckTraits(id).part === 'host';
    if (nodeName !== undefined && isHostCheck && remediation.isFixedByFlanneldRestart)
      return { remediation: suggestFlannelRestart(nodeName, observed) };

    const fix = runsApply(remediation)
      ? addCutOffs(remediation, applyImpact)
      : addImpact(remediation, describeMovedFdbEntries(remediation, localNode, observed));
    const commands = fix.commands.flatMap((command): Advice | readonly Advice[] => {
      if (typeof command === 'string') return command;
      return 'verb' in command ? render(command) : asCommandLine(command);
    });
    const subnetLoss = describeSubnetLoss(remediation, localNode, { site, observed });
    if (observed.leftoverUnit && fix.commands.some(isFlanneldAction))
      return { advice: describeManualFix(addImpact(fix, subnetLoss), advice) };

    const rendered = { ...addImpact(fix, subnetLoss), commands };
    return { remediation: addRestartEffects(rendered, unitName), advice };
  };
}

function isFlanneldAction(command: FixCommand): command is FlanneldAction {
  return typeof command === 'object' && 'verb' in command;
}

function isLocalAction({ on, where }: FlanneldAction): boolean {
  return on === undefined && where === undefined;
}

function describeNodes({ on, where }: Omit<FlanneldAction, 'verb'>): string | undefined {
  return on === undefined ? where : `on ${[on].flat().join(', ')}`;
}

/** No command is known that restarts a flanneld without a unit, and the other commands must not be pasted without the restart. */
function describeManualFix({ commands, interrupts }: Remediation, advice: Advice = ''): Advice {
  const steps = commands.map((step) =>
    isFlanneldAction(step)
      ? `Manually ${step.verb} flanneld ${describeNodes(step) ?? 'on this host'}.`
      : advise`Run:\n  ${typeof step === 'string' ? step : asCommandLine(step)}`,
  );
  const impact = interrupts === 'nothing' ? '' : `Impact of the fix: ${interrupts}`;
  return joinAdvice([...steps, impact, advice].filter(Boolean), '\n');
}

/** Adds what a restart of flanneld does to other units, and the command that starts them again. */
function addRestartEffects(
  { flanneldRestart, ...fix }: Remediation<Advice>,
  unitName: string,
): Remediation<Advice> {
  if (flanneldRestart === undefined) return fix;

  const { boundUnits } = flanneldRestart;
  if (boundUnits?.length) {
    const start = `systemctl start ${boundUnits.map(quoteShellWord).join(' ')}`;
    const interrupts = `Stopping flanneld also stops these units until the last command starts them: ${boundUnits.join(', ')}. A restart of Docker may restart this node's pods.`;
    return addImpact({ ...fix, commands: [...fix.commands, start], interrupts }, fix.interrupts);
  }

  const impact =
    fix.interrupts === 'nothing'
      ? describeFlanneldRestart(unitName)
      : `${fix.interrupts} ${describeDockerRestart(unitName)}`;
  const bindingImpact = ` If Docker has BindsTo=${unitName}.service, you must start Docker and the kubelet again afterwards.`;
  return { ...fix, interrupts: boundUnits === undefined ? impact + bindingImpact : impact };
}

/** `apply --prune` does not count, because its fix has the impact of its own plan. */
function runsApply({ commands }: Remediation): boolean {
  return listOwnCommands(commands).some(
    ({ name, args }) => name === 'apply' && !args.includes('--prune'),
  );
}

/** A starting flanneld writes the FDB entries of all leases, whichever fault the restart is advised for. */
function describeMovedFdbEntries(
  { commands }: Remediation,
  localNode: HostNode | null,
  { etcd }: ObservedState,
): string {
  const restartsLocalFlanneld = commands.filter(isFlanneldAction).some(isLocalAction);
  if (!restartsLocalFlanneld || localNode === null || etcd.state !== 'read') return 'nothing';

  const { compared } = compareKernelEntries(localNode, etcd.value.keys.leases);
  const impacts = listCurrentFdbConflicts(compared).map(
    (conflict) =>
      `${describeSharedMac(conflict)} When flanneld starts, it may move that MAC's FDB entry, which can cut off ${conflict.holder.entries.publicIP} from this host's pods.`,
  );
  return impacts.join(' ') || 'nothing';
}

/**
 * A starting flanneld gives up a lease that does not fit the network config. A fix that lists its nodes is skipped, because its own
 * impact says whether they get a new subnet.
 */
function describeSubnetLoss(
  { commands }: Remediation,
  localNode: HostNode | null,
  { site, observed: { etcd } }: Pick<Observations, 'site' | 'observed'>,
): string {
  const action = commands.find(isFlanneldAction);
  const { config = null, leases = [] } = etcd.state === 'read' ? etcd.value.keys : {};
  if (action === undefined || config === null || Array.isArray(action.on)) return 'nothing';

  const isLocal = isLocalAction(action);
  const names = filterNodeLeases(leases, site.bigips)
    .filter((lease) => !keepsSubnetOnRestart(lease, config))
    .map(({ name }) => name)
    .filter((name) => !isLocal || name === localNode?.lease?.name);
  if (names.length === 0) return 'nothing';
  return `These leases do not fit the network config in etcd: ${truncatedList(names)}. Their nodes may get a new subnet, and their pods must then be recreated.`;
}

/** Restarts the flannel pod, or k3s, which embeds flannel. */
function suggestFlannelRestart(nodeName: string, { nodes }: ObservedState): Remediation<string> {
  const node = getKnownNodes(nodes).find(({ name }) => name === nodeName);
  if (!node?.providerID?.startsWith('k3s:'))
    return { commands: buildPodRestartCommands(nodeName), interrupts: 'nothing' };
  return {
    commands: ['systemctl try-restart k3s k3s-agent'],
    interrupts:
      'On a k3s server, the API server is unavailable for a few seconds. Pods keep running.',
  };
}

/** Chooses kubectl commands if flanneld runs as a pod on this host, and systemctl commands otherwise. */
function chooseFlanneldRenderer(
  localNode: HostNode | null,
  { nodes }: ObservedState,
  renderSystemdAction: FlanneldRenderer,
): FlanneldRenderer {
  const { flanneld, hostname } = localNode?.host ?? {};
  if (typeof flanneld !== 'object' || !flanneld.isPod) return renderSystemdAction;

  const knownNodes = nodes.state === 'read' ? nodes.value : [];
  const localIP = localNode?.publicIP ?? '';
  const node = knownNodes.find(({ internalIPs }) => internalIPs.includes(localIP));
  return createKubectlRenderer(node?.name ?? hostname ?? '', knownNodes, renderSystemdAction);
}

/** These label selectors for flannel pods are mutually exclusive, so that no pod is restarted twice. */
const FLANNEL_POD_SELECTORS = ['app=flannel', "'app!=flannel,k8s-app in (canal,flannel)'"];

/** Builds commands that restart the flannel pod on one node, or on every node if `nodeName` is undefined. */
function buildPodRestartCommands(nodeName: string | undefined): string[] {
  const nodeFilter =
    nodeName === undefined ? '' : ` --field-selector spec.nodeName=${quoteShellWord(nodeName)}`;
  return FLANNEL_POD_SELECTORS.map((labels) => `kubectl delete pod -A -l ${labels}${nodeFilter}`);
}

/** Converts a start, stop or restart of flanneld to shell commands. */
type FlanneldRenderer = (action: FlanneldAction) => readonly string[];

/** Creates a renderer that writes systemctl commands, with the affected nodes in a trailing comment. */
function createSystemdRenderer(unitName: string): FlanneldRenderer {
  return ({ verb, ...nodes }) => {
    const comment = describeNodes(nodes);
    // A plain stop also stops the units that require flanneld, such as Docker and the kubelet, and no start of flanneld brings them back.
    const jobMode = verb === 'stop' ? ' --job-mode=ignore-dependencies' : '';
    return [
      `systemctl ${verb} ${unitName}${jobMode}${comment === undefined ? '' : `   # ${comment}`}`,
    ];
  };
}

/** Creates a renderer for clusters in which flanneld runs as a pod. That is possible even if the leases are in etcd. */
function createKubectlRenderer(
  localNodeName: string,
  nodes: readonly KubeNode[],
  renderSystemdAction: FlanneldRenderer,
): FlanneldRenderer {
  return (action) => {
    const { verb, on = [], where } = action;
    if (where !== undefined) return renderSystemdAction(action);
    // A flannel pod cannot be stopped. The `restart` action that follows recreates the pod instead.
    if (verb === 'stop') return [];

    if (on === 'every node') return buildPodRestartCommands(undefined);
    if (on.length === 0) return buildPodRestartCommands(localNodeName);
    return on.flatMap((target) => {
      const node = nodes.find(({ name, internalIPs }) => [name, ...internalIPs].includes(target));
      return node
        ? buildPodRestartCommands(node.name)
        : renderSystemdAction({ verb, on: [target] });
    });
  };
}
