import { type FieldChange, maskConfigField } from '../../../../core/flannel/compare-config.ts';
import {
  type FlanneldRestartScope,
  RESTART_SCOPE_TEXT,
} from '../../../../core/flannel/unreadable-entry.ts';
import {
  type AdvisedCommand,
  asSiteEdit,
  citeCommand,
  joinAdvice,
} from '../../../../core/model/advice.ts';
import type { Plan } from '../../../../core/model/change.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import { isBlocking } from '../../../../core/model/finding.ts';
import { listRiskMessages, listSiteEdits } from '../../../../core/model/risk.ts';
import { rejectsBackend } from '../../../../core/plan/bigip/vxlan/rejected-backend.ts';
import {
  assessCutOffs,
  listConfirmationFlags,
  listCutOffWarnings,
} from '../../../../core/plan/cut-off/lease-warnings.ts';
import { describeAddedAddresses, warnOfExcludedNodes } from '../../../../core/plan/etcd/restart.ts';
import { previewWrites, type WriteDecision } from '../../../../core/plan/gate/gate.ts';
import { warnAboutOtherNetwork } from '../../../../core/plan/gate/misplaced-prefix.ts';
import { listKnownNodeLeases } from '../../../../core/plan/nodes/node-reservations.ts';
import { escapeUnprintable } from '../../../../util/printable.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { FixCommand, FlanneldAction, Observations, Remediation } from '../check.ts';
import type { CheckDetails } from '../findings.ts';
import { warnOfUncheckedMacChanges } from './replaced-macs.ts';

export function createNonDisruptiveFix(...commands: readonly FixCommand[]): Remediation {
  return { commands, interrupts: 'nothing' };
}

/**
 * Creates a fix that does not interrupt traffic, and marks it as equivalent to restarting flanneld.
 * Use it for commands that restore what flanneld sets up at startup.
 */
export function createFlanneldStartupFix(...commands: readonly FixCommand[]): Remediation {
  return { ...createNonDisruptiveFix(...commands), isFixedByFlanneldRestart: true };
}

/**
 * Suggests `apply` as the fix for a failed check, with the plan's risks as its impact, and the edits of the site file that avoid them.
 * If an error blocks the plan, it returns advice about that error instead.
 *
 * @param flags the flags with which `apply` produces the plan
 */
export function suggestApply(
  { findings, risks }: Plan,
  ...flags: readonly string[]
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const siteEdits = listSiteEdits(risks);
  const blockingError = findings.find(isBlocking);
  if (blockingError) {
    const { message, fix } = blockingError;
    const explanation = `Resolve the following error first, because it blocks \`apply\`. ${escapeUnprintable(message)}`;
    // Without a site file, the user cannot go on to `apply`.
    return {
      advice: asSiteEdit(joinAdvice([explanation, ...(fix ? [fix] : []), ...siteEdits], '\n')),
    };
  }

  const interrupts =
    risks.length === 0
      ? 'nothing'
      : `This is a disruptive change, so \`apply\` asks for confirmation. ${listRiskMessages(risks).join(' ')}`;
  const remediation = { commands: [citeCommand('apply', ...flags)], interrupts };
  return siteEdits.length === 0
    ? { remediation }
    : { remediation, advice: joinAdvice(siteEdits, '\n') };
}

/** Whom `apply` may cut off with a plan. */
export interface CutOffs {
  /** The impact, in the format of `Remediation.interrupts`. */
  readonly interrupts: string;
  /** The `--confirm` flag, if `apply` needs it because of that impact. */
  readonly confirmationFlags: readonly string[];
}

export const NO_CUT_OFFS: CutOffs = { interrupts: 'nothing', confirmationFlags: [] };

export function predictCutOffs(plan: Plan, observations: Observations): CutOffs {
  const { observed, site } = observations;
  const decision = previewWrites(plan, observed);
  const assessedPlan = assessCutOffs(decision, observed, site);
  return {
    interrupts: describeCutOffs(plan, decision, observations),
    confirmationFlags: listConfirmationFlags(assessedPlan, site.name),
  };
}

/** Adds the impact of `apply` to a fix that runs it, and the confirmation to each such command. */
export function addCutOffs(
  fix: Remediation,
  { interrupts, confirmationFlags }: CutOffs,
): Remediation {
  const commands = fix.commands.map((command) =>
    typeof command === 'object' && 'name' in command && command.name === 'apply'
      ? { ...command, args: [...command.args, ...confirmationFlags] }
      : command,
  );
  return addImpact({ ...fix, commands }, interrupts);
}

function describeCutOffs(plan: Plan, decision: WriteDecision, observations: Observations): string {
  const { observed, site } = observations;
  // The plans of `doctor` include changes to a tunnel that `apply` would reject.
  const findings = listCutOffWarnings(decision, observed, site).filter(
    ({ rule }) => rule !== 'tunnel-interrupted' || !rejectsBackend(site, observed, () => true),
  );
  const warnings = warnAboutOtherNetwork({ ...plan, findings }, observed).findings;
  const { etcd } = observed;
  const addedAddresses = decision.changes.flatMap((change) =>
    etcd.state === 'read' ? describeAddedAddresses(change, etcd.value.keys) : [],
  );
  // The fix for a range in the site file writes the config too. It narrows the range, and so includes no further node.
  const writesConfig =
    decision.changes.some(({ kind }) => kind === 'config') ||
    observations.findings.some(({ rule }) => rule === 'range-includes-bigip');
  const nodeLeases = writesConfig ? listKnownNodeLeases(observed, site) : [];
  const exclusion = warnOfExcludedNodes(nodeLeases, site.network.config);
  const impacts = [
    ...warnings.map(({ message }) => message),
    ...addedAddresses,
    exclusion,
    warnOfUncheckedMacChanges(decision.changes, observations),
  ];
  return impacts.filter(Boolean).join(' ').trim() || 'nothing';
}

/** Names the nodes that the site's config excludes, or returns an empty string. Without a site file, that is the config in etcd. */
export function warnOfNodesOutsideSite({ observed, site }: Observations): string {
  return warnOfExcludedNodes(listKnownNodeLeases(observed, site), site.network.config);
}

/** Describes the impact of a fix in complete sentences, for display after the label "Impact of the fix:". */
export function describeImpact({ interrupts }: Pick<Remediation, 'interrupts'>): string {
  return interrupts === 'nothing' ? 'No traffic is interrupted.' : interrupts;
}

export const NEW_SUBNET_IMPACT = 'The node may get a new subnet. Its pods must then be recreated.';

export const LIVE_RESTORE_ADVICE =
  'If Docker has live-restore enabled, stop its containers first, or the restart keeps the old bridge address.';

/** Puts another impact before that of a fix, which then no longer says that it interrupts no traffic. */
export function addImpact<Step>(fix: Remediation<Step>, impact: string): Remediation<Step> {
  if (impact === 'nothing') return fix;
  if (fix.interrupts === 'nothing') return { ...fix, interrupts: impact };
  return { ...fix, interrupts: `${impact} ${fix.interrupts}` };
}

/** Creates a fix that runs the commands and then restarts flanneld, by default on the local node. */
export function createFlanneldRestartFix(
  commands: readonly FixCommand[],
  nodes: Omit<FlanneldAction, 'verb'> = {},
): Remediation {
  return {
    ...createFlanneldStartupFix(...commands, { verb: 'restart', ...nodes }),
    flanneldRestart: { boundUnits: [] },
  };
}

/** Adds a restart of flanneld to a fix, and keeps the impact of both. */
export function appendFlanneldRestart(
  { commands, interrupts }: Remediation,
  nodes?: Omit<FlanneldAction, 'verb'>,
): Remediation {
  return addImpact(createFlanneldRestartFix(commands, nodes), interrupts);
}

/**
 * Creates a fix that runs the commands while the local flanneld is stopped. It then uses a restart instead of a start, so that a Docker
 * that requires flanneld reads its subnet again.
 *
 * @param boundUnits the running units that stop with flanneld, or undefined if they are unknown
 */
export function createFlanneldStopFix(
  commands: readonly FixCommand[],
  boundUnits: readonly string[] | undefined,
): Remediation {
  const fix = createFlanneldRestartFix([{ verb: 'stop' }, ...commands]);
  return { ...fix, flanneldRestart: { boundUnits } };
}

/** Returns the nodes on which to restart flanneld after a malformed lease is deleted from etcd. */
export function selectNodesForRestart(scope: FlanneldRestartScope): Omit<FlanneldAction, 'verb'> {
  return scope === 'every-node' ? { on: 'every node' } : { where: RESTART_SCOPE_TEXT[scope] };
}

/** Formats changed fields as the expected and found values of a check, such as `Backend.VNI 1` and `Backend.VNI 7`. */
export function formatExpectedAndFound(fields: readonly FieldChange[]) {
  const formatSide = (side: 'before' | 'after') =>
    fields
      .map((change) => {
        const value = maskConfigField(change.field, change[side] ?? change.byDefault);
        const text = typeof value === 'string' ? value : JSON.stringify(value);
        return `${change.field} ${text ?? 'not set'}`;
      })
      .join(', ');
  return { expected: formatSide('after'), found: formatSide('before') };
}

/** Uses grep instead of a label selector, because the pods of flannel and Canal have different labels. */
export const LIST_FLANNEL_PODS_COMMAND = "kubectl get pods -A -o wide | grep -E 'flannel|canal'";

/** Returns the line that introduces the commands of a fix. */
export function formatFixHeading({ purpose }: Pick<Remediation, 'purpose'>): string {
  return purpose === undefined ? 'To fix it, run:' : `${purpose} Run:`;
}

/** Formats the command that prints the log of a CIS Deployment, as an indented line of advice. */
export function formatCisLogsCommand({ namespace = 'kube-system', name }: CisDeployment): string {
  return `  kubectl -n ${quoteShellWord(namespace)} logs deployment/${quoteShellWord(name)}`;
}

/** Lists the steps of a fix that run flannel-bigip itself. */
export function listOwnCommands(commands: readonly FixCommand[]): AdvisedCommand[] {
  return commands.filter((command) => typeof command === 'object' && 'name' in command);
}
