// Users pause `watch` to roll a change back. The live state then differs from the site file on purpose, and `apply` would repeat the change.

import type { FixCommand } from '../check.ts';
import type { CheckFinding, Report } from '../findings.ts';

const PAUSE_ADVICE =
  '`watch` is paused, for example for a rollback, which `apply` would undo. Make sure that the site file is correct, end the pause, and then run doctor again.';

/** Recognizes the fixes that run `apply`, provided that their commands come from `formatCommand` of this object. */
export class ApplyFixes {
  readonly #applyCommands = new Set<FixCommand>();

  constructor(private readonly formatAnyCommand: Report['formatCommand']) {}

  readonly formatCommand = (args: string): string => {
    const command = this.formatAnyCommand(args);
    const [subcommand] = args.split(' ');
    if (subcommand === 'apply') this.#applyCommands.add(command);
    return command;
  };

  replaceWithPauseAdvice(findings: readonly CheckFinding[]): readonly CheckFinding[] {
    return findings.map((finding) => {
      if (finding.kind !== 'problem') return finding;
      const { commands = [] } = finding.remediation ?? {};
      const runsApply = commands.some((command) => this.#applyCommands.has(command));
      return runsApply ? { ...finding, remediation: undefined, advice: PAUSE_ADVICE } : finding;
    });
  }
}
