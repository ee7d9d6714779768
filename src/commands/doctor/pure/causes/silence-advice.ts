// Builds the advice for pods or node ports that do not respond, from the causes in `silence-causes.ts` that fit the observations.

import { type Advice, advise, inFullReport, joinAdvice } from '../../../../core/model/advice.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { suggestRealRequests } from '../fixes/probe-command.ts';
import { suggestTests } from '../fixes/test-member.ts';
import {
  formatDistinct,
  isPod,
  LIKELIHOODS,
  NETWORK_UNAVAILABLE,
  OTHER_DESTINATION,
  SILENCE_CAUSES,
  type Silence,
  type SilenceCause,
} from './silence-causes.ts';
import { findPingAnswer, type SilentTarget } from './silent-targets.ts';

/** The abridged report gives only the titles of the causes after these. */
const EXPLAINED_CAUSES = 2;

/** Lists the causes that are still possible, most likely first, with the affected Services and a command that tests one of the targets. */
export function adviseOnSilence(silence: Silence): Advice {
  const { targets, traffic } = silence;
  const causes = SILENCE_CAUSES.flatMap((cause) => evaluateCause(cause, silence) ?? []).toSorted(
    (a, b) => a.rank - b.rank,
  );
  const paragraphs = [
    [...describeObservations(silence), 'Check these possible causes in order:'].join(' '),
    ...causes.map(
      ({ title, text }, index) =>
        advise`${index + 1}. ${index < EXPLAINED_CAUSES ? text : inFullReport(text, `${title}.`)}`,
    ),
    ...suggestTests(targets, traffic),
    ...describeHarmlessReading(silence),
  ];
  return joinAdvice(paragraphs, '\n');
}

/** Completes the advice for a loss that pings to the nodes have already narrowed down, so that it needs no list of causes. */
export function adviseOnLocatedSilence(silence: Silence, advice: Advice): Advice {
  const observedCause = evaluateCause(NETWORK_UNAVAILABLE, silence)?.text ?? [];
  const tests = suggestTests(silence.targets, silence.traffic);
  return joinAdvice(
    [describeBorrowedAddresses(silence), observedCause, advice, tests].flat(),
    '\n',
  );
}

/** Names the network policies that may block the targets, or says that there is none. */
export function describePolicyCauses(silence: Silence): Advice[] {
  const causes = SILENCE_CAUSES.filter(({ isPolicy }) => isPolicy);
  return causes
    .flatMap((cause) => evaluateCause(cause, silence)?.text ?? [])
    .map((text) => advise`Possible cause: ${text}`);
}

/** Returns null if the cause is ruled out for every target. */
function evaluateCause(
  cause: SilenceCause,
  silence: Silence,
): { readonly rank: number; readonly title: string; readonly text: Advice } | null {
  const { traffic } = silence;
  const { title, fitsSite, explains, weigh, hint } = cause;
  const targets = silence.targets
    .filter((target) => explains(target, traffic))
    .filter((target) => cause === OTHER_DESTINATION || !isDownOnlyForOtherHost(target, traffic));
  if (targets.length === 0 || fitsSite?.(traffic) === false) return null;

  const explained = { ...silence, targets };
  return {
    rank: LIKELIHOODS.indexOf(weigh?.(explained) ?? 'possible'),
    title,
    text: advise`${title}. ${hint(explained)}`,
  };
}

/** If every monitor tests another address, and no ping was lost, nothing suggests a fault of the target or of the path to it. */
function isDownOnlyForOtherHost({ member, answersPings }: SilentTarget, traffic: Traffic): boolean {
  return member !== null && answersPings !== false && traffic.monitorsOnlyOtherAddresses(member);
}

function describeObservations({ targets, traffic }: Silence): string[] {
  const services = targets.flatMap(({ service }) => service ?? []);
  const memberIPs = targets.flatMap(({ member, ip }) => (member ? ip : []));
  const formatPinged = (answer: boolean) =>
    formatDistinct(memberIPs.filter((ip) => findPingAnswer(ip, traffic) === answer));
  const [answeredIPs, lostIPs] = [formatPinged(true), formatPinged(false)];
  const neighbours = targets.every(isPod) ? 'pods' : 'members';
  return [
    services.length > 0 && `This affects ${formatDistinct(services)}.`,
    ...describeBorrowedAddresses({ targets, traffic }),
    targets.length > 0 &&
      targets.every(({ doNeighboursRespond }) => doNeighboursRespond) &&
      `Other ${neighbours} on the same nodes respond.`,
    answeredIPs !== '' && `Pings to ${answeredIPs} get replies.`,
    lostIPs !== '' && `Pings to ${lostIPs} get no reply.`,
  ].filter((sentence) => sentence !== false);
}

function describeBorrowedAddresses({
  targets,
  traffic: { cluster },
}: Pick<Silence, 'targets' | 'traffic'>): string[] {
  const placements = targets.flatMap(({ ip }) => {
    const node = cluster.findBorrowingNode(ip);
    return node ? `${ip} (runs on ${node}, subnet of ${cluster.findLease(ip)?.name})` : [];
  });
  if (placements.length === 0) return [];
  return [`These pods have an address in another node's subnet: ${formatDistinct(placements)}.`];
}

/** A working application can fail monitors or ignore pings on purpose. */
function describeHarmlessReading({ traffic, servingPool, targets }: Silence): Advice[] {
  const areMonitorsDown = targets.some(({ member }) => member !== null);
  const doPodsAnswerPings = targets.every((target) => isPod(target) && target.answersPings);
  if (servingPool === undefined || (areMonitorsDown && !doPodsAnswerPings)) return [];
  const reading = areMonitorsDown
    ? 'The monitor may also accept only some pods on purpose, such as the leader of a database.'
    : 'The pods may also serve their clients, and only ignore pings.';
  return [advise`${reading} To find out, ${suggestRealRequests(servingPool, traffic)}`];
}
