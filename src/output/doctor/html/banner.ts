/** The coloured bar at the top of a page, which says whether traffic flows. */
import type { Check, CheckStatus } from '../../../doctor/check.ts';
import type { Diagnosis } from '../../../doctor/diagnose.ts';
import type { TopologyNode } from '../../../doctor/topology.ts';
import { reachVerdict, type Verdict } from '../../../doctor/verdict.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import type { Problem } from './check-lists.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { countStates } from './link-states.ts';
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

/** Sums up a page. The summary is green only if traffic is verified and nothing is wrong. */
export function summarizeSite(
  diagnosis: Diagnosis | null,
  nodes: readonly TopologyNode[],
  problems: readonly Problem[],
  checks: readonly Check[],
): Summary {
  const failureCount = countStatus(problems, 'fail');
  const problemCounts = `${pluralize(failureCount, 'failure')}, ${pluralize(countStatus(problems, 'warn'), 'warning')}`;
  if (diagnosis === null) {
    const status = findWorstStatus(problems) ?? 'skip';
    return { status, headline: 'Waiting for the first read', details: `${problemCounts}.` };
  }

  const { traffic } = reachVerdict(diagnosis.checks);
  const downNote = describeDownNodes(nodes);
  const failureNote =
    traffic === 'verified' && failureCount > 0
      ? `there ${failureCount === 1 ? 'is' : 'are'} ${pluralize(failureCount, 'failure')}`
      : null;
  const note = downNote ?? failureNote;
  const conjunction = traffic === 'verified' ? ', but ' : '. ';
  const isProven = traffic === 'verified' && downNote === null;

  const nodeCounts = nodes.length > 0 ? `Nodes: ${countStates(nodes)}. ` : '';
  const checkCounts = `${countStatus(checks, 'pass')} passed, ${countStatus(checks, 'skip')} not checked`;
  return {
    status: findWorstStatus(problems) ?? (isProven ? 'pass' : 'warn'),
    headline: `${TRAFFIC_HEADLINES[traffic]}${note === null ? '' : `${conjunction}${note}`}`,
    details: `${nodeCounts}Results: ${problemCounts}, ${checkCounts}.`,
  };
}

export function renderBanner({ status, headline, details }: Summary): Markup {
  return htmlElement(
    'div',
    { class: `verdict ${status}`, role: 'status' },
    plainElement('strong', `${STATUS_SYMBOLS[status]} ${headline}`),
    plainElement('p', details),
  );
}

function countStatus(results: readonly Pick<Check, 'status'>[], status: CheckStatus): number {
  return results.filter((result) => result.status === status).length;
}

function describeDownNodes(nodes: readonly TopologyNode[]): string | null {
  const downNodes = nodes.filter(({ state }) => state === 'down');
  if (downNodes.length === 0) return null;

  const share = `${downNodes.length} of ${pluralize(nodes.length, 'node')}`;
  const verb = downNodes.length === 1 ? 'is' : 'are';
  const isReachedByAnother = ({ links }: TopologyNode) =>
    links.some(({ state }) => state === 'verified');
  const scope = downNodes.every(isReachedByAnother) ? ' for some BIG-IPs' : '';
  const names = truncatedList(downNodes.map(({ name }) => name));
  return `${share} ${verb} down${scope}${downNodes.length < nodes.length ? `: ${names}` : ''}`;
}
