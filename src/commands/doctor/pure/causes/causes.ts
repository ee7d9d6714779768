// Finds the failure that explains a finding.

import type { MemberKey } from '../../../../core/model/state.ts';
import { formatMemberKey } from '../../../../core/traffic/member-state.ts';
import { CHECKS, type CheckId, getCheckTraits } from '../check.ts';
import type { Cause, CheckFinding, Problem } from '../findings.ts';

/** A problem that is reported as a failure, and not as a warning or a symptom. */
export interface Failure {
  readonly finding: Problem;
  /** The nodes whose paths the failure may break now. Null stands for every node. */
  readonly nodes: ReadonlySet<string> | null;
}

/** A failure of these checks is a symptom or concerns no path, so it is never the root cause of packet loss. */
const NEVER_CAUSE_PACKET_LOSS: readonly CheckId[] = [
  'site-file',
  'etcd-range',
  'bigip-pools',
  'bigip-pool-members',
];

export const PACKET_LOSS_CAUSES = CHECKS.map(({ id }) => id).filter(
  (id) => !NEVER_CAUSE_PACKET_LOSS.includes(id),
);

/** Returns the failure that the first applicable cause names. */
export function findCause(
  finding: CheckFinding,
  causes: readonly Cause[] = [],
  failures: readonly Failure[],
): Failure | undefined {
  const listFailures = (ids: readonly CheckId[]) =>
    ids.flatMap((id) => failures.filter((failure) => failure.finding.id === id));
  const find = (cause: Cause) => {
    switch (cause.kind) {
      case 'duplicate':
        return failures.find(
          (other) => other.finding.id !== finding.id && isSameViolation(other.finding, finding),
        );
      case 'failure':
        return listFailures(cause.ids).find(
          ({ finding: { subjects } }) =>
            cause.subject === undefined ||
            subjects.length === 0 ||
            subjects.includes(cause.subject),
        );
      case 'cut-off-members':
        return findCauseOfCutOffMembers(cause.members, listFailures(['nodes-lease']));
      case 'packet-loss':
        return findPacketLossCause(
          cause.bigip,
          cause.nodes,
          listFailures(cause.ids ?? PACKET_LOSS_CAUSES),
        );
    }
  };
  return causes.map(find).find((failure) => failure !== undefined);
}

function isSameViolation({ violation }: Problem, other: CheckFinding): boolean {
  if (violation === undefined || other.kind !== 'problem') return false;
  const { rule, object, about } = other.violation ?? {};
  return violation.rule === rule && violation.object === object && violation.about === about;
}

/** There is a cause only if the failures together explain all of the nodes. */
function findPacketLossCause(
  bigipName: string,
  nodes: readonly string[],
  candidates: readonly Failure[],
): Failure | undefined {
  const failures = candidates.filter(
    (failure) => failure.nodes?.size !== 0 && concernsBigip(failure.finding, bigipName),
  );
  if (nodes.length === 0) return failures[0];

  const causes = new Set(
    nodes.map((node) => failures.find((failure) => failure.nodes?.has(node) ?? true)),
  );
  return causes.has(undefined) ? undefined : failures.find((failure) => causes.has(failure));
}

function findCauseOfCutOffMembers(
  members: readonly MemberKey[],
  candidates: readonly Failure[],
): Failure | undefined {
  const failureByMember = new Map(
    candidates
      .filter(({ finding }) => finding.pools !== undefined)
      .flatMap((failure) =>
        failure.finding.impact
          .flatMap((breakage) => (breakage.what === 'members' ? breakage.members : []))
          .map((member) => [formatMemberKey(member), failure] as const),
      ),
  );
  const causes = members.map((member) => failureByMember.get(formatMemberKey(member)));
  return causes.includes(undefined) ? undefined : causes[0];
}

/** A finding about a node or its lease concerns every BIG-IP. */
export function concernsBigip({ id, subjects }: CheckFinding, bigipName: string): boolean {
  const { isAboutNodes = false } = getCheckTraits(id);
  return subjects.length === 0 || subjects.includes(bigipName) || isAboutNodes;
}
