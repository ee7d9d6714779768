import type { CliError } from './errors.ts';

/** Says which of a command's targets were compared. A target is a provider's name: `etcd`, `nodes` or the name of a BIG-IP. */
export interface Coverage {
  readonly compared: readonly string[];
  /** The targets that `--only` does not select. */
  readonly excluded: readonly string[];
  /** The targets to which the command has no access. `reason` is a clause that can follow "because". */
  readonly skipped: readonly SkippedTarget[];
}

/** A system or value that the site depends on, but that was not read. */
export interface SkippedTarget {
  readonly target: string;
  readonly reason: string;
}

/** Describes a target that a run was to cover, but for which it has no credentials or no usable kubeconfig. */
export interface MissingAccess {
  /** The address of the BIG-IP, or the kubeconfig of the Nodes. */
  readonly at: string;
  readonly error: CliError;
}

/** Advises limiting a run to the targets that it can read. `omitted` names the other targets in words. */
export function suggestOnlyFlag(omitted: string, targets: readonly string[]): string {
  return `To continue without ${omitted}, pass --only ${targets.join(',')}.`;
}

export function isCoveragePartial({ excluded, skipped }: Coverage): boolean {
  return excluded.length + skipped.length > 0;
}
