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

export function isCoveragePartial({ excluded, skipped }: Coverage): boolean {
  return excluded.length + skipped.length > 0;
}
