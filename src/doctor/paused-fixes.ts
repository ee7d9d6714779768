// Users pause `watch` to roll a change back. The live state then differs from the site file on purpose, and `apply` would repeat the change.

import type { FixCommand } from './check.ts';
import { type CheckFinding, Report } from './findings.ts';

const PAUSE_ADVICE =
  '`watch` is paused, for example for a rollback, which `apply` would undo. Make sure that the site file is correct, end the pause, and then run doctor again.';

/** Works like `Report.collect`, but replaces each fix that runs `apply` with advice about the pause. */
export function collectFindingsDuringPause(
  formatCommand: Report['formatCommand'],
  runChecks: (report: Report) => void,
): readonly CheckFinding[] {
  const applyCommands = new Set<FixCommand>();
  const formatAndRecord = (args: string) => {
    const command = formatCommand(args);
    const [subcommand] = args.split(' ');
    if (subcommand === 'apply') applyCommands.add(command);
    return command;
  };

  return Report.collect(formatAndRecord, runChecks).map((finding) => {
    if (finding.kind !== 'problem') return finding;
    const runsApply = finding.remediation?.commands.some((command) => applyCommands.has(command));
    return runsApply ? { ...finding, remediation: undefined, advice: PAUSE_ADVICE } : finding;
  });
}
