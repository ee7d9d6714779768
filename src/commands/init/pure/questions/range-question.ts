// The prompt for flannel's allocation range. It follows the prompts for the BIG-IPs, because the range must exclude their subnets.

import { describeRangeCapacity, formatRangeBounds } from '../../../../core/allocation/capacity.ts';
import { listLeasedSubnets, listReservations } from '../../../../core/allocation/verdict.ts';
import { getRangeBoundKeys } from '../../../../core/flannel/network-config.ts';
import { type Family, formatSubnet } from '../../../../util/net/address.ts';
import { type Answers, buildSiteDraft, type InitFacts } from '../answers.ts';
import { describeNetworkChangeRisks } from '../new-site.ts';
import { listDraftRanges } from '../range-changes.ts';
import { parseRangeBounds, RANGE_INPUTS } from '../range-input.ts';
import { findDraftErrorAt, type SiteDraft } from '../site-draft.ts';
import { findSubnetError } from './answer-conflicts.ts';
import type { Question } from './question.ts';

/** Returns the next prompt for an allocation range. The prompt is skipped if the range stays as it is, or if a flag sets it. */
export function findNextRangeQuestion(answers: Answers, facts: InitFacts): Question | null {
  const unanswered = listDraftRanges(buildSiteDraft(answers, facts), facts).find(
    ({ range }) => !answers.has(RANGE_INPUTS[range.family].id),
  );
  if (unanswered === undefined) return null;

  const { range, current, isChanged } = unanswered;
  const { id, flags, label } = RANGE_INPUTS[range.family];
  const leases = facts.etcdState?.leases ?? null;
  const keys = getRangeBoundKeys(range.family).join(' to ');
  return {
    id,
    message: `${label} for nodes:`,
    initial: formatRangeBounds(range),
    isSettled: !isChanged || flags.some((flag) => facts.flagAnswers.has(flag)),
    guidance: [
      `flannel gives each node a subnet from this range (${keys}). The range must exclude the subnet of every BIG-IP.`,
      ...(current ? [`  Current:  ${describeRangeCapacity(current, leases)}`] : []),
      ...(isChanged ? [`  Proposed: ${describeRangeCapacity(range, leases)}`] : []),
    ],
  };
}

/** Returns the address family whose allocation range a prompt asks for. Returns undefined for all other prompts. */
export function findRangeFamily({ id }: Question): Family | undefined {
  return ([4, 6] as const).find((family) => RANGE_INPUTS[family].id === id);
}

/**
 * Returns the error message for an entered range, or null if the range is valid. The proposed range is always accepted, so that the
 * user can reach the review of the file and change another value if no range works.
 */
export function validateRange(
  family: Family,
  { id, initial }: Question,
  input: string,
  previousAnswers: Answers,
  facts: InitFacts,
): string | null {
  if (input === initial) return null;
  if (parseRangeBounds(family, input) === null)
    return `Enter the addresses of the first and the last subnet, as in ${initial}.`;

  const answers = new Map(previousAnswers).set(id, input);
  const pointers = getRangeBoundKeys(family).map((key) => `/network/${key}`);
  return (
    findSubnetError(answers, facts) ??
    findDraftErrorAt(buildSiteDraft(answers, facts), '/network', ...pointers)
  );
}

/** Returns a warning if an entered range would take subnets from nodes, or would include a reservation that it excludes today. */
export function findRangeWarning(
  family: Family,
  { id, initial }: Question,
  input: string,
  previousAnswers: Answers,
  facts: InitFacts,
): string | null {
  if (input === initial) return null;
  const answers = new Map(previousAnswers).set(id, input);
  return (
    describeNetworkChangeRisks(answers, facts) ??
    describeIncludedReservation(family, buildSiteDraft(answers, facts), facts)
  );
}

function describeIncludedReservation(
  family: Family,
  draft: SiteDraft,
  facts: InitFacts,
): string | null {
  const { range, current } =
    listDraftRanges(draft, facts).find((candidate) => candidate.range.family === family) ?? {};
  if (!range || !current) return null;

  const leases = facts.etcdState?.leases ?? [];
  const reservations = listReservations(leases, { inside: range, outside: current });
  const [addedSubnet] = listLeasedSubnets(reservations, family).map(formatSubnet);
  return addedSubnet === undefined
    ? null
    : `This range includes ${addedSubnet}, which has a lease without TTL and may belong to another BIG-IP.`;
}
