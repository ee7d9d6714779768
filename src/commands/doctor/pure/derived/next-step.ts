import {
  type Advice,
  type AdvisedCommand,
  advise,
  asksForSiteEdit,
  citeCommand,
  inFullReport,
  listCommands,
  onOwnLine,
} from '../../../../core/model/advice.ts';
import { hasAnsweredMonitor } from '../../../../core/traffic/member-state.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { type Check, findFirstFailure, isReadFailure } from '../check.ts';
import { mayBeWrongCluster } from '../cluster-identity.ts';
import { abridgeDiagnosis, type Diagnosis } from '../diagnose.ts';
import {
  describePassedRun,
  hasBrokenApplication,
  offerProbe,
  pointToBrokenApplication,
  REVIEW_WARNINGS,
} from '../probe-offer.ts';
import type { Derivation } from './derivation.ts';

interface SiteFileSetup {
  /** The command that creates a site file for this setup. */
  readonly init: AdvisedCommand;
  /** True if `init` needs `--port` or `--vni`, without which `apply` would change the tunnel. */
  readonly hasVxlanFlags: boolean;
}

const DOCTOR_LINE = onOwnLine(citeCommand('doctor'));

/** These commands and their subcommands work without a site file, or create one. */
const WITHOUT_SITE_FILE = ['init', 'doctor', 'node'];

/** Tells a user without a site file what to do after `doctor`. Commands in the text are on indented lines of their own. */
export function chooseNextStep(
  diagnosis: Diagnosis<Advice>,
  derivation: Derivation,
  setup: SiteFileSetup,
): Advice {
  const chooseFor = (shown: Diagnosis<Advice>) => {
    const firstFailure = findFirstFailure(shown.checks);
    if (!firstFailure) return chooseStepWithoutFailure(shown, derivation, setup);

    const step = inFullReport(
      advise`${introduceFix(shown)}, and then run doctor again:${DOCTOR_LINE}`,
      mayBeWrongCluster(shown)
        ? 'Before you run the fix, check that this is the right cluster.'
        : '',
    );
    const hint = suggestSetup(firstFailure, shown, derivation, setup);
    return hint ? advise`${step}\n${hint}` : step;
  };
  // The abridged advice may need no site file, although the full advice does.
  return inFullReport(chooseFor(diagnosis), chooseFor(abridgeDiagnosis(diagnosis)));
}

/** Says what must be set up for the fix of the first failure, which is the only fix that the report shows. */
function suggestSetup(
  firstFailure: Check<Advice>,
  { trafficByBigip }: Diagnosis<Advice>,
  { unroutable }: Derivation,
  setup: SiteFileSetup,
): Advice | undefined {
  const startsWithInit = firstFailure.remediation?.commands.some(readsSiteFile);
  if (isReadFailure(firstFailure) || startsWithInit) return undefined;
  if (!unroutable) return suggestInit([firstFailure], setup);
  // `unroutable.fix` sets up a path to the pods. A BIG-IP that gets a response from a pod already has one.
  return trafficByBigip.values().every(doesAnyPodRespond) ? undefined : unroutable.fix;
}

function doesAnyPodRespond({ nodes, clusterMembers }: Traffic): boolean {
  return (
    clusterMembers.some((member) => member.kind === 'pod' && hasAnsweredMonitor(member)) ||
    nodes.values().some(({ evidence }) => evidence.proof !== null)
  );
}

function chooseStepWithoutFailure(
  diagnosis: Diagnosis<Advice>,
  { unroutable }: Derivation,
  setup: SiteFileSetup,
): Advice {
  const { checks, verdict } = diagnosis;
  const probeOffer = offerProbe(diagnosis);
  const runAgain = advise`run doctor again:${DOCTOR_LINE}`;
  const initHint = suggestInit(checks, setup);

  if (verdict.traffic === 'lost')
    return advise`The selected checks do not show why traffic is lost. Run all checks:${DOCTOR_LINE}`;

  const hasResult = (id: Check['id'], status: Check['status']) =>
    checks.some((check) => check.id === id && check.status === status);
  if (hasResult('bigip-reachable', 'skip')) {
    return advise`Set BIGIP_USERNAME and BIGIP_PASSWORD, and ${runAgain}`;
  }
  const review = pointToBrokenApplication(diagnosis) ?? REVIEW_WARNINGS;
  if (checks.some(({ status }) => status === 'warn')) {
    const hint = initHint && !unroutable ? advise`\n${initHint}` : '';
    return advise`${review}${hint}${probeOffer ? advise`\n${probeOffer}` : ''}`;
  }

  if (hasBrokenApplication(diagnosis)) return review;

  const lacksEvidence =
    hasResult('bigip-reachable', 'pass') &&
    hasResult('bigip-to-pods', 'skip') &&
    verdict.traffic === 'not-verified';
  return lacksEvidence
    ? advise`${inFullReport('No check failed. ')}To verify traffic, add a health monitor to a pool or use a BIG-IP account with permission to run ping, and ${runAgain}`
    : describePassedRun(probeOffer);
}

/** The fix may write to the BIG-IP, which would be wrong for another cluster. */
function introduceFix(diagnosis: Diagnosis<Advice>): string {
  return mayBeWrongCluster(diagnosis)
    ? 'No pool belongs to this cluster, so check that it is the right one. If it is, fix the first failure'
    : 'Fix the first failure';
}

function suggestInit(
  shownChecks: readonly Check<Advice>[],
  setup: SiteFileSetup,
): Advice | undefined {
  if (shownChecks.some(needsSiteFile))
    return advise`Some of the advice needs a site file, which does not exist yet. To create it, run:${onOwnLine(setup.init)}`;
  return setup.hasVxlanFlags
    ? inFullReport(
        advise`If you create a site file, keep the tunnel's VXLAN settings:${onOwnLine(setup.init)}`,
      )
    : undefined;
}

/** Returns whether the fix for a problem edits a site file, or runs a command that reads one, and does not create it first. */
function needsSiteFile({ status, advice = '', remediation }: Check<Advice>): boolean {
  if (status !== 'fail' && status !== 'warn') return false;
  if (listCommands(advice)[0]?.name === 'init') return false;
  return asksForSiteEdit(advice) || [advice, ...(remediation?.commands ?? [])].some(readsSiteFile);
}

/** Returns whether the advice recommends a command that needs a site file. */
export function readsSiteFile(advice: Advice): boolean {
  return listCommands(advice).some(
    ({ name }) => !WITHOUT_SITE_FILE.some((word) => name.startsWith(word)),
  );
}
