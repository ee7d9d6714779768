import { CliError, EXIT } from '../core/model/errors.ts';
import { listRiskMessages, type Risk } from '../core/model/risk.ts';
import type { Approval } from '../core/plan/gate/approval.ts';
import { formatRiskSentence } from '../io/output/plan/plan-text.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { askConfirmation, askTypedConfirmation } from '../io/output/terminal/ask.ts';
import { formatShellOption } from '../util/shell-quote.ts';

export interface ApprovalFlags {
  readonly yes?: boolean | undefined;
  readonly confirm?: string | undefined;
  readonly dryRun?: boolean | undefined;
}

export interface ApprovalRequest {
  /** The plan's risks. If there are any, `--yes` is not enough, and the user must confirm with the site's name. */
  readonly risks: readonly Risk[];
  /** The plan's warnings that the prompt repeats. A warning that is also a risk is repeated only once. */
  readonly warnings: readonly string[];
  /** The first line of the plan, which the prompt repeats. Null if that would add nothing. */
  readonly heading: string | null;
  /** The text that the user must type or pass to `--confirm`: the site's name, or the etcd prefix without a site file. */
  readonly confirmation: string;
  /** True if there is neither a site's name nor an etcd prefix with which `--confirm` could be compared. */
  readonly acceptsAnyConfirmation: boolean;
  /** True if the user sees the plan directly above an error, which then need not repeat the risks. */
  readonly isPlanVisible: boolean;
}

/** Returns whether `--yes`, `--confirm` or `--dry-run` is set, in which case the user is not asked to approve the plan. */
export function skipsPrompt({ yes, confirm, dryRun }: ApprovalFlags): boolean {
  return yes === true || confirm !== undefined || dryRun === true;
}

/**
 * Obtains the user's approval through `--yes`, `--confirm NAME` or a prompt. For a plan with risks, `--yes` is not enough.
 * A dry run needs no approval, but its flags are still checked.
 *
 * @returns null if the user declines
 * @throws CliError (exit 64) if the flags are insufficient or wrong, or prompting is impossible
 */
export async function obtainApproval(
  {
    risks,
    warnings,
    heading,
    confirmation,
    acceptsAnyConfirmation,
    isPlanVisible,
  }: ApprovalRequest,
  { yes, confirm, dryRun }: ApprovalFlags,
  runtime: Runtime,
): Promise<Approval | null> {
  if (confirm !== undefined && !acceptsAnyConfirmation && confirm !== confirmation) {
    const message = `--confirm ${confirm} does not match this site. The expected value is ${confirmation}.`;
    throw new CliError(message, { exit: EXIT.usage });
  }
  if (confirm !== undefined) return { level: 'confirm' };

  const riskMessages = listRiskMessages(risks);
  const otherWarnings = warnings.filter((warning) => !riskMessages.includes(warning));
  const introduction = [heading ?? [], otherWarnings]
    .flat()
    .map((line) => `${line}\n`)
    .join('');
  if (risks.length === 0) {
    const question = `${introduction}Apply these changes?`;
    const isApproved =
      yes || dryRun || (await askConfirmation(runtime, question, 'Pass --yes to confirm.'));
    return isApproved ? { level: 'yes' } : null;
  }

  const harmsOtherCluster = risks.some(({ suspicion }) => suspicion?.reason === 'foreign-tunnel');
  const condition = harmsOtherCluster
    ? 'only if the other cluster may lose its pods'
    : 'to proceed';
  const confirmHint = `Pass ${formatShellOption('confirm', confirmation)} ${condition}.`;
  const impact = riskMessages.map(formatRiskSentence).join(' ');
  if (yes) {
    const refusal = 'The plan contains a disruptive change, so --yes is not sufficient.';
    const message = isPlanVisible ? refusal : `${refusal} ${impact}`;
    throw new CliError(message, { exit: EXIT.usage, fix: confirmHint });
  }

  const warning = `${introduction}The plan contains a disruptive change. ${impact}\nType ${confirmation} to continue:`;
  const isConfirmed =
    dryRun || (await askTypedConfirmation(runtime, warning, confirmation, confirmHint));
  return isConfirmed ? { level: 'confirm' } : null;
}
