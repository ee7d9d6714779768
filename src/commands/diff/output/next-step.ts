import type { Plan } from '../../../core/model/change.ts';
import { isBlocking } from '../../../core/model/finding.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';

/** The flags of `diff` that determine the matching `apply` command. */
export interface DiffFlags {
  readonly save: string | undefined;
  readonly only: string | undefined;
  readonly prune: boolean | undefined;
  readonly disableConfigsync: boolean | undefined;
  readonly adopt: string | undefined;
}

/**
 * Prints the `apply` command for a plan, if there is something to apply.
 *
 * @param formatCommand expands a subcommand to a full command line
 */
export function printApplySuggestion(
  plan: Plan,
  flags: DiffFlags,
  formatCommand: (subcommand: string) => string,
  runtime: Runtime,
): void {
  const subcommand = buildApplySubcommand(plan, flags);
  if (subcommand === null) return;

  // A mistyped etcd prefix looks like a new network, so ask the user to check the prefix.
  const isNewNetwork = plan.findings.some(({ rule }) => rule === 'new-network');
  const caution = isNewNetwork
    ? 'check --prefix first: etcd has no keys there, so this creates a new network'
    : '';
  printNextStep(runtime, 'table', formatCommand(subcommand), caution);
}

/** Builds the `apply` command to suggest after `diff`. Returns null if the plan is empty or blocked, or if `--adopt` would be risky. */
function buildApplySubcommand({ changes, findings, risks }: Plan, flags: DiffFlags): string | null {
  if (findings.some(isBlocking) || changes.length === 0) return null;
  const { save, only, prune, disableConfigsync, adopt } = flags;
  // Never suggest `--adopt` for a plan with risks, because the routes that it takes over may belong to another cluster.
  if (adopt !== undefined && risks.length > 0) return null;
  if (save !== undefined) return ['apply', formatShellOption('plan', save)].join(' ');

  const words = ['apply'];
  if (only !== undefined) words.push(formatShellOption('only', only));
  if (prune) words.push('--prune');
  if (adopt !== undefined) words.push(formatAdoptFlag(adopt));
  if (disableConfigsync) words.push('--disable-configsync');
  return words.join(' ');
}

function formatAdoptFlag(formerName: string): string {
  return formerName === '' ? '--adopt' : `--adopt=${quoteShellWord(formerName)}`;
}
