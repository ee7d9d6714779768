import { type Check, findFirstFailure, isReadFailure } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import type { Derivation } from './derivation.ts';

interface NextCommands {
  /** The command line that creates a site file for this setup. */
  readonly init: string;
  /** The command line that repeats this run. */
  readonly doctor: string;
}

/** Tells a user without a site file what to do after `doctor`. Commands in the text are on indented lines of their own. */
export function chooseNextStep(
  { checks, verdict }: Pick<Diagnosis, 'checks' | 'verdict'>,
  { unroutable }: Derivation,
  commands: NextCommands,
): string {
  const runAgain = `run doctor again:\n  ${commands.doctor}`;
  const initHint = `If a fix needs a site file, or runs apply or watch, create the file first:\n  ${commands.init}`;

  const firstFailure = findFirstFailure(checks);
  if (firstFailure) {
    const step = `Fix the first failure, and then ${runAgain}`;
    const startsWithInit = firstFailure.remediation?.commands.includes(commands.init);
    if (isReadFailure(firstFailure) || startsWithInit) return step;
    return [step, unroutable ? unroutable.fix : initHint].filter(Boolean).join('\n');
  }

  const hasResult = (id: Check['id'], status: Check['status']) =>
    checks.some((check) => check.id === id && check.status === status);
  if (hasResult('bigip-reachable', 'skip')) {
    return `Set BIGIP_USERNAME and BIGIP_PASSWORD, and ${runAgain}`;
  }
  if (checks.some(({ status }) => status === 'warn')) {
    return `No check failed. Review the warnings.${unroutable ? '' : ` ${initHint}`}`;
  }

  const lacksEvidence =
    hasResult('bigip-reachable', 'pass') &&
    hasResult('bigip-to-pods', 'skip') &&
    verdict.traffic === 'not-verified';
  return lacksEvidence
    ? `No check failed. To verify traffic, add a health monitor to a pool or use a BIG-IP account with permission to run ping, and ${runAgain}`
    : 'Nothing to do.';
}
