// A check reports findings, and never reads those of another check. A problem says what it breaks, and which failures would explain it.
// `assess.ts` then derives every status and root cause, and the verdict.

import type { Advice } from '../../../core/model/advice.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { MemberKey } from '../../../core/model/state.ts';
import type { Check, CheckId, Remediation } from './check.ts';

/** One thing that a problem breaks. Nodes are named by their leases, and absent `nodes` stand for every node. */
export type Breakage =
  | { readonly what: 'paths'; readonly nodes?: Nodes }
  /** The model shows that these paths are missing, and knows which members that cuts off. */
  | { readonly what: 'missing-paths'; readonly nodes: readonly string[] }
  /** The paths may be broken. They count as broken where a monitor or a ping fails. */
  | { readonly what: 'suspected-paths'; readonly nodes?: Nodes }
  /** Clients cannot use these members, although their monitors may be up. */
  | { readonly what: 'members'; readonly members: readonly MemberKey[] }
  /** The traffic model shows the loss, which the finding only puts into words. */
  | { readonly what: 'applications' }
  /** A failover, a reboot, an expiry, a new node or a new pod would lose traffic. */
  | { readonly what: 'later'; readonly nodes?: Nodes }
  /** The problem keeps other checks from running, or from being trusted. */
  | { readonly what: 'checks' };

/** `local` is the node on which `doctor` runs. */
type Nodes = readonly string[] | 'local';

/** A problem that breaks nothing is a warning. */
export type Impact = readonly Breakage[];

export const BREAKS_NOTHING: Impact = [];
export const BREAKS_ALL_PATHS: Impact = [{ what: 'paths' }];
export const MAY_BREAK_ALL_PATHS: Impact = [{ what: 'suspected-paths' }];
export const MAY_BREAK_LOCAL_NODE: Impact = [{ what: 'suspected-paths', nodes: 'local' }];
export const BREAKS_APPLICATIONS: Impact = [{ what: 'applications' }];
export const BREAKS_LATER: Impact = [{ what: 'later' }];
export const BREAKS_CHECKS: Impact = [{ what: 'checks' }];

export function breaksPathsTo(nodes: readonly string[]): Impact {
  return [{ what: 'paths', nodes }];
}

/** Describes the failures that would explain a finding. Only failures that were reported before a problem can explain it. */
export type Cause =
  /** With a `subject`, failures that concern only other BIG-IPs or nodes do not count. */
  | {
      readonly kind: 'failure';
      readonly ids: readonly CheckId[];
      readonly subject?: string | undefined;
    }
  /** Failures that may break the paths from a BIG-IP to all of `nodes`, or to any node if the list is empty. */
  | {
      readonly kind: 'packet-loss';
      readonly bigip: string;
      readonly nodes: readonly string[];
      readonly ids?: readonly CheckId[] | undefined;
    }
  /** Failures of `nodes-lease` that name the pools of `members`, and together keep clients from all those members. */
  | { readonly kind: 'cut-off-members'; readonly members: readonly MemberKey[] }
  /** A failure of another check that reports the same violation. */
  | { readonly kind: 'duplicate' };

export function failureOf(ids: readonly CheckId[], subject?: string): Cause {
  return { kind: 'failure', ids, subject };
}

export function packetLossOn(
  bigip: string,
  nodes: readonly string[] = [],
  ids?: readonly CheckId[],
): Cause {
  return { kind: 'packet-loss', bigip, nodes, ids };
}

/** What a check says about a finding. */
export interface CheckDetails
  extends Pick<
    Check,
    | 'message'
    | 'expected'
    | 'found'
    | 'rule'
    | 'pools'
    | 'isUnpublished'
    | 'requiresRoot'
    | 'isAccessMissing'
  > {
  readonly remediation?: Remediation | undefined;
  readonly advice?: Advice | undefined;
  readonly subjects?: readonly string[];
  /** If one of these causes applies, the finding is shown as its symptom. */
  readonly causedBy?: readonly Cause[];
  /** If one of these causes applies, the finding is omitted. */
  readonly supersededBy?: readonly Cause[];
  /** True if the finding is a side note, which does not keep its check from passing. */
  readonly isAside?: true;
  /** True if the finding applies only if its check has found nothing else about the same BIG-IP or node. */
  readonly isDefault?: true;
  /** True if a check that compares this host with the leases has found a problem whose fix does not depend on them. */
  readonly needsNoLease?: true;
}

/** The reason for a skip may say which command covers the gap. */
type SkipDetails = Omit<CheckDetails, 'message'> & { readonly message: Advice };

export interface ProblemDetails extends CheckDetails {
  readonly impact: Impact;
  /** Identifies the error of the planner or of site validation that the problem reports. Several checks may report one error. */
  readonly violation?: Pick<Finding, 'rule'> & Record<'object' | 'about', string | undefined>;
}

export type CheckFinding = { readonly id: CheckId; readonly subjects: readonly string[] } & (
  | (ProblemDetails & { readonly kind: 'problem' })
  | (SkipDetails & { readonly kind: 'pass' | 'skip' | 'inconclusive' | 'not-applicable' })
);

export type Problem = CheckFinding & { readonly kind: 'problem' };

/** Describes a check that was skipped because the leases are unknown. */
export function describeUnknownLeases(...subjects: readonly string[]): CheckDetails {
  const causedBy = [failureOf(['etcd-reachable', 'etcd-leases'])];
  return { message: 'Pod subnets are unknown', subjects, causedBy };
}

/** Takes the findings of the checks. It offers no way to read them. */
export class Report {
  private readonly add: (finding: CheckFinding) => void;

  constructor(add: (finding: CheckFinding) => void) {
    this.add = add;
  }

  problem(id: CheckId, details: ProblemDetails): void {
    this.add({ subjects: [], ...details, id, kind: 'problem' });
  }

  /** Reports a problem that breaks nothing. */
  warn(id: CheckId, details: CheckDetails): void {
    this.problem(id, { ...details, impact: BREAKS_NOTHING });
  }

  /** Reports an error or warning of the planner or of site validation. `impact` applies only to an error. */
  planFinding(
    id: CheckId,
    { rule, severity, message, fix, object, about }: Finding,
    { impact, ...overrides }: Partial<CheckDetails> & Pick<ProblemDetails, 'impact'>,
  ): void {
    const details = { rule, message, advice: fix, ...overrides };
    if (severity !== 'error') this.warn(id, details);
    else
      this.problem(id, {
        ...details,
        impact,
        violation: { rule, object, about },
        causedBy: [...(details.causedBy ?? []), { kind: 'duplicate' }],
      });
  }

  /** Reports that a check has passed, unless it finds something else about the same BIG-IP or node. */
  pass(id: CheckId, message: string, ...subjects: readonly string[]): void {
    this.add({ id, kind: 'pass', message, subjects, isDefault: true });
  }

  /** Reports something that works, even if the check also finds problems. */
  confirm(id: CheckId, details: CheckDetails): void {
    this.add({ subjects: [], ...details, id, kind: 'pass' });
  }

  /** Reports that a check ran, but could neither confirm nor rule out a problem. */
  inconclusive(id: CheckId, details: CheckDetails): void {
    this.add({ subjects: [], ...details, id, kind: 'inconclusive' });
  }

  /** Reports that one or more checks did not run, or did not cover something. */
  skip(ids: CheckId | readonly CheckId[], details: string | SkipDetails): void {
    const fields = typeof details === 'string' ? { message: details } : details;
    for (const id of [ids].flat()) this.add({ subjects: [], ...fields, id, kind: 'skip' });
  }

  /** Reports that a check had no objects to examine, unless it finds something else about the same BIG-IP or node. */
  skipIfNoResult(id: CheckId, message: Advice, ...subjects: readonly string[]): void {
    this.add({ id, kind: 'skip', message, subjects, isDefault: true });
  }

  /** Reports checks that do not apply to the site. The text and HTML reports hide them. */
  skipNotApplicable(ids: readonly CheckId[], message: string): void {
    for (const id of ids) this.add({ id, kind: 'not-applicable', message, subjects: [] });
  }

  /** Skips the part of a check that needs the leases. `check-table.ts` skips whole checks. */
  skipWithoutLeases(ids: CheckId | readonly CheckId[], ...subjects: readonly string[]): void {
    this.skip(ids, describeUnknownLeases(...subjects));
  }
}
