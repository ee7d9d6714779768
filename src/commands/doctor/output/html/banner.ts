/** The coloured bar at the top of a page, which says whether traffic flows. */

import { groupBy } from '../../../../util/group-by.ts';
import { pluralize, withFullStop } from '../../../../util/wording.ts';
import type { Check, CheckStatus } from '../../pure/check.ts';
import type { Diagnosis } from '../../pure/diagnose.ts';
import { findLeadingCause } from '../../pure/report/explanations.ts';
import { listPoolRows, type PoolRow } from '../../pure/report/pool-table.ts';
import type { Topology, TopologyNode } from '../../pure/report/topology.ts';
import type { Verdict } from '../../pure/verdict/verdict.ts';
import { describeDownApplications } from '../../pure/verdict/verdict-wording.ts';
import { formatInconclusiveAndSymptomCounts, listChecksNotRun } from '../displayed-status.ts';
import type { Problem } from './check-lists.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { formatStateCounts, formatUnreachableFrom } from './link-states.ts';
import { findWorstStatus, STATUS_SYMBOLS } from './status.ts';

interface Summary {
  readonly status: CheckStatus;
  readonly headline: string;
  /** The paragraphs below the headline. */
  readonly details: readonly string[];
}

/** The headline names the unreachable nodes only if there are at most this many. */
const MAX_HEADLINE_NAMES = 3;

const TRAFFIC_HEADLINES: Readonly<Record<Verdict['traffic'], string>> = {
  verified: 'Traffic is verified',
  lost: 'Traffic is lost',
  'not-verified': 'Traffic is not verified',
};

/** Chooses the colour, headline and counts for the banner of an HTML page. It is green only if traffic is verified and there is no problem. */
export function buildBannerSummary(
  diagnosis: Diagnosis | null,
  topology: Topology | null,
  problems: readonly Problem[],
  checks: readonly Check[],
): Summary {
  const failureCount = countWithStatus(problems, 'fail');
  const problemCounts = `${pluralize(failureCount, 'failure')}, ${pluralize(countWithStatus(problems, 'warn'), 'warning')}`;
  if (diagnosis === null || topology === null) {
    const status = findWorstStatus(problems) ?? 'skip';
    return { status, headline: 'Waiting for the first read', details: [`${problemCounts}.`] };
  }

  const { traffic, statement, fullStatement } = diagnosis.verdict;
  const leadingCause = findLeadingCause(diagnosis, checks);
  // The banner is about applications. A failure that loses no traffic is only in the list of problems.
  const cause = traffic === 'lost' || leadingCause?.status === 'warn' ? leadingCause : undefined;
  const { nodes, bigips } = topology;
  const isProven =
    traffic === 'verified' &&
    nodes.every(({ state }) => state !== 'down') &&
    bigips.every(({ problem }) => problem === null);

  const nodeCounts = nodes.length > 0 ? `Nodes: ${formatStateCounts(nodes)}. ` : '';
  const checkCounts = [
    `${countWithStatus(checks, 'pass')} passed`,
    ...formatInconclusiveAndSymptomCounts(checks),
    `${listChecksNotRun(checks).length} not checked`,
  ].join(', ');
  return {
    status: findWorstStatus(problems) ?? (isProven ? 'pass' : 'warn'),
    headline: formatHeadline(diagnosis, topology, failureCount),
    details: [
      cause ? `${statement} ${withFullStop(cause.message)}` : fullStatement,
      `${nodeCounts}Results: ${problemCounts}, ${checkCounts}.`,
    ],
  };
}

function formatHeadline(diagnosis: Diagnosis, topology: Topology, failureCount: number): string {
  const { traffic, isLossUncertain } = diagnosis.verdict;
  const isServed = ({ bigip, serving }: PoolRow) =>
    serving > 0 && diagnosis.trafficByBigip.get(bigip)?.isActive;
  const pools = listPoolRows(diagnosis);
  const isPartialLoss = traffic === 'lost' && pools.some(isServed);
  const certainVerdict = isPartialLoss ? 'Some traffic is lost' : TRAFFIC_HEADLINES[traffic];
  const verdict = isLossUncertain ? 'Traffic may be lost' : certainVerdict;
  const unreachableNote = describeUnreachableNodes(topology);
  const outage = traffic === 'lost' ? null : describeDownApplications(diagnosis);
  if (traffic !== 'verified') {
    const note = unreachableNote ?? describeNotReadyNodes(topology, pools);
    return [outage, verdict, note].filter((sentence) => sentence !== null).join('. ');
  }

  // Beside an outage, "Traffic is verified" would read like good news.
  if (outage !== null)
    return unreachableNote === null ? outage : `${outage}, and ${unreachableNote}`;
  if (unreachableNote !== null) return `${verdict}, but ${unreachableNote}`;
  if (failureCount === 0) return verdict;
  return `${verdict}, but there ${failureCount === 1 ? 'is' : 'are'} ${pluralize(failureCount, 'failure')}`;
}

export function renderBanner({ status, headline, details }: Summary): Markup {
  return htmlElement(
    'div',
    { class: `verdict ${status}`, role: 'status' },
    plainElement('strong', `${STATUS_SYMBOLS[status]} ${headline}`),
    details.map((paragraph) => plainElement('p', paragraph)),
  );
}

function countWithStatus(results: readonly Pick<Check, 'status'>[], status: CheckStatus): number {
  return results.filter((result) => result.status === status).length;
}

/** Says how many nodes each BIG-IP cannot reach, so that a broken standby unit is not mistaken for an outage. */
function describeUnreachableNodes({ nodes, bigips }: Topology): string | null {
  const unreachableNodes = nodes.filter(({ state }) => state === 'down');
  if (unreachableNodes.length === 0) return null;

  const shares = bigips.flatMap(({ bigip }, index) => {
    const lostNodes = unreachableNodes.filter(({ links }) => links[index]?.state === 'down');
    return lostNodes.length > 0 ? { name: bigip.name, text: formatShare(lostNodes, nodes) } : [];
  });
  const clauses = [...groupBy(shares, ({ text }) => text)].map(
    ([share, group]) => `${share} ${formatUnreachableFrom(group.map(({ name }) => name))}`,
  );
  const isShortList =
    unreachableNodes.length < nodes.length && unreachableNodes.length <= MAX_HEADLINE_NAMES;
  const names = unreachableNodes.map(({ name }) => name).join(', ');
  return clauses.length === 1 && isShortList ? `${clauses[0]}: ${names}` : clauses.join(', and ');
}

/** A drained node beside an unrelated outage is no news, so NotReady nodes are mentioned only if pods were lost with them. */
function describeNotReadyNodes({ nodes }: Topology, pools: readonly PoolRow[]): string | null {
  const notReadyNodes = nodes.filter(({ isNotReady }) => isNotReady);
  const werePodsLost = pools.some(({ problem }) => problem === 'pods-lost-with-nodes');
  return werePodsLost && notReadyNodes.length > 0
    ? `${formatShare(notReadyNodes, nodes)} NotReady`
    : null;
}

function formatShare(share: readonly TopologyNode[], nodes: readonly TopologyNode[]): string {
  return `${share.length} of ${pluralize(nodes.length, 'node')} ${share.length === 1 ? 'is' : 'are'}`;
}
