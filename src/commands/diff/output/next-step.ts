import { citeCommand } from '../../../core/model/advice.ts';
import type { Plan } from '../../../core/model/change.ts';
import { isBlocking } from '../../../core/model/finding.ts';
import { listConfirmationFlags } from '../../../core/plan/cut-off/lease-warnings.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';

/** The flags of `diff` that determine its output, and the matching `apply` command. */
export interface DiffFlags {
  readonly file?: string | undefined;
  readonly output: 'table' | 'json' | 'yaml';
  readonly save: string | undefined;
  readonly only: string | undefined;
  readonly prune: boolean | undefined;
  readonly disableConfigsync: boolean | undefined;
  readonly adopt: string | undefined;
}

/** Prints the `apply` command for a plan, if there is something to apply. */
export function printApplySuggestion(
  plan: Plan,
  flags: DiffFlags,
  siteName: string,
  runtime: Runtime,
): void {
  const args = buildApplyArguments(plan, flags);
  // A site file that came from standard input is not available to the next command.
  if (args === null || flags.file === '-') return;

  // A mistyped etcd prefix looks like a new network, so ask the user to check the prefix.
  const isNewNetwork = plan.findings.some(({ rule }) => rule === 'new-network');
  const caution = isNewNetwork
    ? 'check --prefix first: etcd has no keys there, so this creates a new network'
    : '';
  const command = citeCommand('apply', ...args, ...listConfirmationFlags(plan, siteName));
  printNextStep(runtime, flags.output, command, caution);
}

/** Builds the arguments of the `apply` command to suggest after `diff`. Returns null if the plan is empty or blocked, if the site file is probably wrong, or if `--adopt` would be risky. */
function buildApplyArguments(
  { changes, findings, risks }: Plan,
  flags: DiffFlags,
): string[] | null {
  if (findings.some(isBlocking) || changes.length === 0) return null;
  if (findings.some(({ blamesSiteFile }) => blamesSiteFile)) return null;
  const { save, only, prune, disableConfigsync, adopt } = flags;
  // Never suggest `--adopt` for a plan with risks, because the routes that it takes over may belong to another cluster.
  if (adopt !== undefined && risks.length > 0) return null;
  if (save !== undefined) return [formatShellOption('plan', save)];

  const args: string[] = [];
  if (only !== undefined) args.push(formatShellOption('only', only));
  if (prune) args.push('--prune');
  if (adopt !== undefined) args.push(formatAdoptFlag(adopt));
  if (disableConfigsync) args.push('--disable-configsync');
  return args;
}

function formatAdoptFlag(formerName: string): string {
  return formerName === '' ? '--adopt' : `--adopt=${quoteShellWord(formerName)}`;
}
