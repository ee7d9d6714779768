/**
 * Findings are the errors and warnings that validation and planning report. They are stored in JSON output, so
 * property names must not change.
 */

import type { Subnet } from '../../util/net/address.ts';
import type { Span } from '../../util/syntax/ast.ts';
import type { FlanneldRestartScope } from '../flannel/unreadable-entry.ts';
import { type Advice, renderAdvice } from './advice.ts';
import type { Attributes } from './bigip/attributes.ts';
import type { ResourceKind } from './bigip/kinds.ts';
import { getRuleTraits, type RuleId } from './rule-traits.ts';

/** An `error` makes a file invalid or can block a plan. A `warning` does neither. */
export type Severity = 'error' | 'warning';

/** An error or warning that a rule reports. Its texts contain no colour codes. */
export interface Finding {
  /** The rule's stable id, which has an entry in docs/reference/rules.md. */
  readonly rule: RuleId;
  readonly severity: Severity;
  /** Describes the problem and its impact. */
  readonly message: string;
  /** Tells the user how to fix the problem. */
  readonly fix?: Advice;
  /**
   * Changes that the user must make manually on the BIG-IP. The planner simulates them, and then adds their tmsh commands to
   * `fix`, with advice on when to run them.
   */
  readonly byHand?: readonly ManualStep[];
  /** The nodes on which flanneld must be restarted after the object is deleted or overwritten. */
  readonly restarts?: FlanneldRestartScope;
  /** True if the plan omits a change because of this error. The remaining changes can still be applied. */
  readonly leavesOut?: boolean;
  /** True if pods stay unreachable after the plan because of this error. It blocks no change, but the run fails. */
  readonly isOutage?: boolean;
  /** True if the lease or tunnel that the plan affects is probably right, and the site file wrong. No other advice then recommends `apply`. */
  readonly blamesSiteFile?: boolean;
  /** The provider's name: `etcd`, `nodes`, `host` or the name of a BIG-IP. */
  readonly place?: string;
  /** The name of the BIG-IP that cannot reach its desired state because of this finding. */
  readonly about?: string;
  /** The affected object, in the format of `Change.object`. Absent if the finding concerns the whole provider. */
  readonly object?: string;
  /** The nodes whose pods the finding concerns, by the names of their leases. Absent if it is not about particular nodes. */
  readonly nodes?: readonly string[];
}

/** A change to a BIG-IP object that the user has to make manually. The fields match those of `DeviceChange`. */
export interface ManualStep {
  readonly target: ResourceKind;
  readonly object: string;
  readonly before: Attributes | null;
  readonly after: Attributes | null;
}

/**
 * Creates an error finding about the observed state, as opposed to one about a file.
 *
 * @param object the affected object, in the format of `Change.object`; undefined for the whole provider
 */
export function liveError(
  rule: RuleId,
  object: string | undefined,
  message: string,
  fix?: Advice,
): Finding {
  const finding = { rule, severity: 'error', message, ...(fix ? { fix } : {}) } as const;
  return object === undefined ? finding : { ...finding, object };
}

/** Creates a warning about the observed state. It takes the same arguments as `liveError`. */
export function liveWarning(...args: Parameters<typeof liveError>): Finding {
  return { ...liveError(...args), severity: 'warning' };
}

/** Turns a finding into an error that blocks no change, but makes the run fail. */
export function toOutageError(finding: Finding): Finding {
  return { ...finding, severity: 'error', isOutage: true };
}

/** Returns the finding with its fix as a string. Commands in the fix do not get this run's connection flags, such as --file. */
export function renderFindingFix(
  finding: Finding,
): Omit<Finding, 'fix'> & { readonly fix?: string } {
  const { fix, ...rest } = finding;
  // Spreading `finding` keeps the position of `fix` among the keys.
  return fix === undefined ? rest : { ...finding, fix: renderAdvice(fix) };
}

/** A finding about a value in a site file or network config file. */
export interface FileFinding extends Finding {
  /** The JSON pointer (RFC 6901) to the value. An empty string refers to the whole document. */
  readonly path: string;
  /** The value's position in the source text. */
  readonly span?: Span;
  /** The probable correct spelling of an unknown key. */
  readonly intendedKey?: string | undefined;
  /**
   * True if the finding is dropped for sites that store their leases in Kubernetes. It concerns flannel's subnet allocation, which
   * Kubernetes then replaces, or the backend for a tunnel, which static routes do not need.
   */
  readonly appliesOnlyToEtcd?: boolean;
  /** The subnet from `--bigip-subnet` that the finding concerns, and the pod network against which it was checked. */
  readonly given?: { readonly subnet: Subnet; readonly network: Subnet };
  /** True if the leases in etcd have confirmed a fault. The finding can then not be ignored, whatever its rule. */
  readonly isConfirmed?: boolean;
  /** The name of a required key that is missing. */
  readonly missingKey?: string;
  /** An edit that fixes the finding and is safe to apply automatically. */
  readonly correction?: Correction;
}

/**
 * Creates an error finding about a value in a file.
 *
 * @param path the JSON pointer to the value
 */
export function fileError(rule: RuleId, path: string, message: string, fix?: Advice): FileFinding {
  return { rule, severity: 'error', path, message, ...(fix ? { fix } : {}) };
}

/** Creates a warning about a value in a file. It takes the same arguments as `fileError`. */
export function fileWarning(...args: Parameters<typeof fileError>): FileFinding {
  return { ...fileError(...args), severity: 'warning' };
}

/** An edit for `validate --fix`: a new name for a key, a new value, or new values for fields of the network config. */
type Correction =
  | { readonly key: string }
  | { readonly value: string }
  | { readonly fields: Readonly<Record<string, string>> };

export type { RuleId };

/** Orders findings with errors first, and then by their position in the file. */
export function compareFindings(a: FileFinding, b: FileFinding): number {
  if (a.severity !== b.severity) return a.severity === 'error' ? -1 : 1;
  return (a.span?.start ?? 0) - (b.span?.start ?? 0);
}

/** Returns whether a finding blocks all writes to its provider. */
export function isBlocking({ rule, severity, leavesOut, isOutage }: Finding): boolean {
  if (severity !== 'error' || leavesOut || isOutage) return false;
  return ['run', 'provider'].includes(getRuleTraits(rule).blocks);
}

/** Returns whether a finding made the planner omit a change, so that the live state will still differ from the site file afterwards. */
export function leavesPlanIncomplete({ rule, severity, leavesOut }: Finding): boolean {
  return severity === 'error' && (leavesOut || getRuleTraits(rule).blocks === 'one-change');
}
