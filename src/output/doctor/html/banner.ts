/** The coloured bar at the top of a page, which says whether traffic flows. */

import type { Check, CheckStatus } from '../../../doctor/check.ts';
import type { Diagnosis } from '../../../doctor/diagnose.ts';
import { listPoolRows, type PoolRow } from '../../../doctor/pool-table.ts';
import { hasVerifiedLink, type Topology } from '../../../doctor/topology.ts';
import type { Verdict } from '../../../doctor/verdict.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { formatInconclusiveAndSymptomCounts, listChecksNotRun } from '../displayed-status.ts';
import type { Problem } from './check-lists.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { formatStateCounts } from './link-states.ts';
import { findWorstStatus, STATUS_SYMBOLS } from './status.ts';

interface Summary {
  readonly status: CheckStatus;
  readonly headline: string;
  readonly details: string;
}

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
    return { status, headline: 'Waiting for the first read', details: `${problemCounts}.` };
  }

  const { traffic, message } = diagnosis.verdict;
  const { nodes } = topology;
  const isProven = traffic === 'verified' && nodes.every(({ state }) => state !== 'down');

  const nodeCounts = nodes.length > 0 ? `Nodes: ${formatStateCounts(nodes)}. ` : '';
  const checkCounts = [
    `${countWithStatus(checks, 'pass')} passed`,
    ...formatInconclusiveAndSymptomCounts(checks),
    `${listChecksNotRun(checks).length} not checked`,
  ].join(', ');
  return {
    status: findWorstStatus(problems) ?? (isProven ? 'pass' : 'warn'),
    headline: formatHeadline(diagnosis, topology, failureCount),
    details: `${message} ${nodeCounts}Results: ${problemCounts}, ${checkCounts}.`,
  };
}

function formatHeadline(diagnosis: Diagnosis, topology: Topology, failureCount: number): string {
  const { traffic } = diagnosis.verdict;
  const isServed = ({ bigip, serving }: PoolRow) =>
    serving > 0 && diagnosis.trafficByBigip.get(bigip)?.isActive;
  const isPartialLoss = traffic === 'lost' && listPoolRows(diagnosis).some(isServed);
  const verdict = isPartialLoss ? 'Some traffic is lost' : TRAFFIC_HEADLINES[traffic];
  const downNote = describeDownNodes(topology);
  if (traffic !== 'verified') return downNote === null ? verdict : `${verdict}. ${downNote}`;

  if (downNote !== null) return `${verdict}, but ${downNote}`;
  if (failureCount === 0) return verdict;
  return `${verdict}, but there ${failureCount === 1 ? 'is' : 'are'} ${pluralize(failureCount, 'failure')}`;
}

export function renderBanner({ status, headline, details }: Summary): Markup {
  return htmlElement(
    'div',
    { class: `verdict ${status}`, role: 'status' },
    plainElement('strong', `${STATUS_SYMBOLS[status]} ${headline}`),
    plainElement('p', details),
  );
}

function countWithStatus(results: readonly Pick<Check, 'status'>[], status: CheckStatus): number {
  return results.filter((result) => result.status === status).length;
}

/**
 * Says how many nodes are down. If only some BIG-IPs cannot reach a node, each BIG-IP gets its own count, so that a broken standby unit is not
 * mistaken for an outage.
 */
function describeDownNodes({ nodes, bigips }: Topology): string | null {
  const downNodes = nodes.filter(({ state }) => state === 'down');
  if (downNodes.length === 0) return null;

  const describeShare = (count: number) =>
    `${count} of ${pluralize(nodes.length, 'node')} ${count === 1 ? 'is' : 'are'} down`;
  if (downNodes.some(hasVerifiedLink)) {
    const shares = bigips.flatMap(({ bigip }, index) => {
      const count = nodes.filter(({ links }) => links[index]?.state === 'down').length;
      return count > 0 ? [`${describeShare(count)} for ${bigip.name}`] : [];
    });
    return shares.join(', and ');
  }

  const names = truncatedList(downNodes.map(({ name }) => name));
  return `${describeShare(downNodes.length)}${downNodes.length < nodes.length ? `: ${names}` : ''}`;
}
