import { hasAnsweredMonitor } from '../../../../core/traffic/member-state.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { type Check, findFirstFailure, isReadFailure } from '../check.ts';
import { mayBeWrongCluster } from '../cluster-identity.ts';
import type { Diagnosis } from '../diagnose.ts';
import { describePassedRun } from '../probe-offer.ts';
import type { Derivation } from './derivation.ts';

interface NextCommands {
  /** The command line that creates a site file for this setup. */
  readonly init: string;
  /** True if `init` needs `--port` or `--vni`, without which `apply` would change the tunnel. */
  readonly hasVxlanFlags: boolean;
  /** The command line that repeats this run. */
  readonly doctor: string;
  /** The offer to send real requests. Null if no application could get one. */
  readonly probeOffer: string | null;
  /** The suggested command lines that read a site file. */
  readonly needingSiteFile: ReadonlySet<string>;
}

export interface NextStep extends Pick<Diagnosis, 'nextStep'> {
  /** The warnings and hints that the abridged report prints below the first failure's fix, instead of `nextStep`. Absent if no check failed. */
  readonly fixNotes?: readonly string[];
}

/** Tells a user without a site file what to do after `doctor`. Commands in the text are on indented lines of their own. */
export function chooseNextStep(
  diagnosis: Diagnosis,
  derivation: Derivation,
  commands: NextCommands,
): NextStep {
  const firstFailure = findFirstFailure(diagnosis.checks);
  if (!firstFailure) return { nextStep: chooseStepWithoutFailure(diagnosis, derivation, commands) };

  const hint = suggestSetup(firstFailure, diagnosis, derivation, commands);
  const step = `${introduceFix(diagnosis)}, and then run doctor again:\n  ${commands.doctor}`;
  const clusterWarning = mayBeWrongCluster(diagnosis) ? `${introduceFix(diagnosis)}.` : undefined;
  return {
    nextStep: [step, hint].filter(Boolean).join('\n'),
    fixNotes: [clusterWarning, hint].filter((note) => note !== undefined),
  };
}

/** Says what must be set up for the fix of the first failure, which is the only fix that the report shows. */
function suggestSetup(
  firstFailure: Check,
  { trafficByBigip }: Diagnosis,
  { unroutable }: Derivation,
  commands: NextCommands,
): string | undefined {
  const startsWithInit = firstFailure.remediation?.commands.includes(commands.init);
  if (isReadFailure(firstFailure) || startsWithInit) return undefined;
  if (!unroutable) return suggestInit([firstFailure], commands);
  // `unroutable.fix` sets up a path to the pods. A BIG-IP that gets a response from a pod already has one.
  return [...trafficByBigip.values()].every(doesAnyPodRespond) ? undefined : unroutable.fix;
}

function doesAnyPodRespond({ nodes, clusterMembers }: Traffic): boolean {
  return (
    clusterMembers.some((member) => member.kind === 'pod' && hasAnsweredMonitor(member)) ||
    [...nodes.values()].some(({ evidence }) => evidence.proof !== null)
  );
}

function chooseStepWithoutFailure(
  { checks, verdict }: Diagnosis,
  { unroutable }: Derivation,
  commands: NextCommands,
): string {
  const runAgain = `run doctor again:\n  ${commands.doctor}`;
  const initHint = suggestInit(checks, commands);

  if (verdict.traffic === 'lost')
    return `The selected checks do not show why traffic is lost. Run all checks:\n  ${commands.doctor}`;

  const hasResult = (id: Check['id'], status: Check['status']) =>
    checks.some((check) => check.id === id && check.status === status);
  if (hasResult('bigip-reachable', 'skip')) {
    return `Set BIGIP_USERNAME and BIGIP_PASSWORD, and ${runAgain}`;
  }
  if (checks.some(({ status }) => status === 'warn')) {
    const step = ['No check failed. Review the warnings.', unroutable ? undefined : initHint]
      .filter(Boolean)
      .join(' ');
    return [step, commands.probeOffer].filter(Boolean).join('\n');
  }

  if (verdict.unpublished > 0)
    return `The selected checks do not show why resources are not published. Run all checks:\n  ${commands.doctor}`;

  const lacksEvidence =
    hasResult('bigip-reachable', 'pass') &&
    hasResult('bigip-to-pods', 'skip') &&
    verdict.traffic === 'not-verified';
  return lacksEvidence
    ? `No check failed. To verify traffic, add a health monitor to a pool or use a BIG-IP account with permission to run ping, and ${runAgain}`
    : describePassedRun(commands.probeOffer);
}

/** The fix may write to the BIG-IP, which would be wrong for another cluster. */
function introduceFix(diagnosis: Diagnosis): string {
  return mayBeWrongCluster(diagnosis)
    ? 'No pool belongs to this cluster, so check that it is the right one. If it is, fix the first failure'
    : 'Fix the first failure';
}

function suggestInit(shownChecks: readonly Check[], commands: NextCommands): string | undefined {
  if (shownChecks.some((check) => mentionsSiteFile(check, commands)))
    return `Some of the advice needs a site file, which does not exist yet. To create it, run:\n  ${commands.init}`;
  return commands.hasVxlanFlags
    ? `If you create a site file, keep the tunnel's VXLAN settings:\n  ${commands.init}`
    : undefined;
}

/** Returns whether the fix for a problem edits a site file, or runs a command that reads one. */
function mentionsSiteFile(
  { status, advice = '', remediation }: Check,
  { needingSiteFile }: NextCommands,
): boolean {
  if (status !== 'fail' && status !== 'warn') return false;
  const text = [advice, ...(remediation?.commands ?? [])].join('\n');
  return (
    /site file|`(flannel-bigip )?(apply|watch)\b/.test(text) ||
    [...needingSiteFile].some((command) => text.includes(command))
  );
}
