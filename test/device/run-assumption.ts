/** Tests one assumption, so that its failure cannot affect the results of the others. */
import { CliError } from '../../src/core/model/errors.ts';
import {
  DeviceError,
  isDeniedToRole,
  isDeviceRejection,
} from '../../src/providers/bigip/errors.ts';
import {
  type Assumption,
  notTestable,
  refuted,
  type TestContext,
  type Verdict,
} from './assumption.ts';
import { describeRequestFailure } from './client.ts';

interface Attempt {
  readonly verdict: Verdict;
  /** True if the failure may have been a passing one, such as a lost reply or a restart. */
  readonly isWorthRepeating: boolean;
}

/** @throws only after an interrupt, or if the BIG-IP has stopped responding altogether */
export async function runAssumption(
  assumption: Assumption,
  context: TestContext,
): Promise<Verdict> {
  const runAttempt = () => context.partition.isolate(() => attemptTest(assumption, context));
  const first = await runAttempt();
  if (!first.isWorthRepeating) return first.verdict;

  context.log(`${first.verdict.detail} Trying once more.`);
  return (await runAttempt()).verdict;
}

async function attemptTest(assumption: Assumption, context: TestContext): Promise<Attempt> {
  // The tests share names and addresses, so a network object that could not be deleted may be in the way.
  const obstacles = context.partition.undeletedObjects.filter((object) =>
    object.startsWith('net '),
  );
  const attempt = await prepareAndTest(assumption, context);
  const { verdict } = attempt;
  if (verdict.result !== 'refuted') return attempt;

  if (obstacles.length > 0 && assumption.creates.length > 0) {
    const detail = `An object of an earlier test may be in the way (${obstacles[0]}). ${verdict.detail}`;
    return { ...attempt, verdict: notTestable(detail) };
  }
  return assumption.isHarmless
    ? { ...attempt, verdict: { ...verdict, isHarmless: true } }
    : attempt;
}

async function prepareAndTest(
  { prepare, test, simulatorGap }: Assumption,
  context: TestContext,
): Promise<Attempt> {
  const { client, signal, target } = context;
  let isPrepared = false;
  try {
    await prepare?.(context);
    isPrepared = true;
    const verdict = await test(context);
    // A command also fails if the BIG-IP has become unreachable, which refutes nothing.
    if (verdict.result === 'refuted') await client.requireResponsiveDevice();
    const isUndecidable = target.isSimulator && simulatorGap !== undefined;
    return {
      verdict: isUndecidable ? notTestable(simulatorGap) : verdict,
      isWorthRepeating: false,
    };
  } catch (error) {
    signal.throwIfAborted();
    await client.requireResponsiveDevice();
    const isWorthRepeating = error instanceof DeviceError && !isDeviceRejection(error);
    return { verdict: explainError(error, isPrepared), isWorthRepeating };
  }
}

function explainError(error: unknown, isPrepared: boolean): Verdict {
  const reason = describeRequestFailure(error);
  if (!(error instanceof CliError)) {
    return { ...notTestable(`The suite itself failed. ${reason}`), isSuiteError: true };
  }
  if (!isPrepared) return notTestable(`The test could not be set up. ${reason}`);
  return isDeniedToRole(error) ? notTestable(reason) : refuted(reason);
}
