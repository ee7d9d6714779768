/**
 * The acceptance suite behind `npm run test:device`. It checks that the BIG-IP is safe to use,
 * tests each assumption in a partition of its own, cleans up, saves, and prints the results. The
 * simulator and a real device go through the same code.
 */
import { CliError, EXIT, type ExitCode, formatErrorWithFix } from '../../src/core/model/errors.ts';
import { DeviceError, isDeviceRejection } from '../../src/providers/bigip/errors.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { Clock } from '../../src/util/clock.ts';
import { ACCOUNTS, nameAccount } from './accounts.ts';
import { type Assumption, notTestable, type TestContext, type Verdict } from './assumption.ts';
import { ASSUMPTIONS } from './assumptions.ts';
import { SuiteClient } from './client.ts';
import { formatObjectList, HELP, parseSuiteOptions } from './command-line.ts';
import { createUnderlay } from './network.ts';
import { PARTITION, ROUTE_DOMAIN, TestPartition } from './partition.ts';
import { requireSafeDevice } from './preflight.ts';
import { formatReport, formatResult } from './report.ts';
import { runAssumption } from './run-assumption.ts';
import { saveConfiguration } from './save-assumption.ts';
import { withSimulator } from './simulator.ts';
import { type Environment, OPT_IN_VARIABLE, readRealTarget, type Target } from './target.ts';

export interface SuiteRuntime {
  /** The root folder of the repository. */
  readonly root: string;
  readonly args: readonly string[];
  readonly env: Environment;
  /** Defaults to the system's clock. */
  readonly clock?: Clock;
  /** Stops the tests. The cleanup still runs. */
  readonly signal: AbortSignal;
  /** If true, the user gets time to cancel after the warning. */
  readonly isInteractive: boolean;
  /** Prints the report, which has no secrets. */
  print(text: string): void;
  /** Prints warnings, errors and progress, which may name the BIG-IP. */
  log(text: string): void;
}

const SECONDS_TO_CANCEL = 10;

/** Runs the suite, and returns one of the exit codes in docs/development/device-tests.md. */
export async function runDeviceSuite(runtime: SuiteRuntime): Promise<ExitCode> {
  const { args, env, clock = systemClock } = runtime;
  try {
    const { action, assumptions } = parseSuiteOptions(args, env);
    if (action !== 'run') {
      runtime.print(action === 'help' ? HELP : formatObjectList(assumptions));
      return EXIT.done;
    }

    const run = (target: Target) => runOnTarget(target, assumptions, runtime);
    const realTarget = readRealTarget(env, clock);
    if (realTarget !== null) return await run(realTarget);
    announceSimulator(runtime);
    return await withSimulator(clock, {}, run);
  } catch (error) {
    // Errors after the first write do not get here. They are part of the report.
    if (runtime.signal.aborted) return EXIT.interrupted;
    if (!(error instanceof CliError)) throw error;
    runtime.log(`error: ${explainStartError(error)} Nothing was changed.`);
    return EXIT.invalid;
  }
}

/** The CLI's advice for connection errors refers to a site file, which the suite's user does not have. */
function explainStartError(error: CliError): string {
  const explanation = String(formatErrorWithFix(error));
  if (!explanation.includes('site file')) return explanation;
  const isTlsError = !(error instanceof DeviceError) || error.kind.startsWith('tls');
  const fix = isTlsError ? 'Check or set BIGIP_CA or BIGIP_FINGERPRINT.' : 'Check BIGIP_URL.';
  return String(formatErrorWithFix({ message: error.message, fix }));
}

function announceSimulator(runtime: SuiteRuntime): void {
  if (runtime.env['BIGIP_URL']) {
    runtime.log(`BIGIP_URL is ignored, because ${OPT_IN_VARIABLE} is not set.`);
  }
  runtime.log(
    'Running against the simulator. To test a lab BIG-IP, see docs/development/device-tests.md.',
  );
}

async function runOnTarget(
  target: Target,
  assumptions: readonly Assumption[],
  runtime: SuiteRuntime,
): Promise<ExitCode> {
  const { root, signal } = runtime;
  const client = new SuiteClient(target.access);
  try {
    runtime.log('Checking the BIG-IP');
    await client.open();
    await requireSafeDevice(client, target.hostname);
    const { version: tmosVersion } = await client.version();
    if (!target.isSimulator) await warnBeforeWriting(target, assumptions, runtime);

    const partition = new TestPartition(client, signal);
    const log = (text: string) => runtime.log(`  ${text}`);
    const context = { root, target, client, partition, signal, log };
    const { verdicts, stopReason } = await testAssumptions(assumptions, context, runtime);
    const cleanup = await cleanUpAndSave(context, runtime);

    const rows = assumptions.map(({ id, statement }) => ({
      id,
      statement,
      ...(verdicts.get(id) ?? notTestable('The run stopped before this test finished.')),
    }));
    const notes = [...(stopReason === null ? [] : [stopReason]), ...cleanup.notes];
    runtime.print(formatReport({ target, tmosVersion, rows, notes }));

    if (!cleanup.isComplete) return EXIT.failed;
    if (stopReason !== null) return signal.aborted ? EXIT.interrupted : EXIT.failed;
    return chooseExitCode(rows);
  } finally {
    await client.close();
  }
}

function chooseExitCode(verdicts: readonly Verdict[]): ExitCode {
  if (verdicts.some(({ isSuiteError }) => isSuiteError)) return EXIT.failed;
  const hasHarmfulRefutation = verdicts.some(
    ({ result, isHarmless }) => result === 'refuted' && !isHarmless,
  );
  return hasHarmfulRefutation ? EXIT.found : EXIT.done;
}

async function warnBeforeWriting(
  { hostname, access }: Target,
  assumptions: readonly Assumption[],
  { log, isInteractive, signal }: SuiteRuntime,
): Promise<void> {
  const objects = assumptions.flatMap(({ creates }) => creates);
  const accounts = ACCOUNTS.filter((account) => objects.includes(nameAccount(account)));
  log(
    `warning: The suite creates and deletes the partition ${PARTITION} and route domain ${ROUTE_DOMAIN} on ${hostname}. The whole configuration will be saved, including any unsaved changes of other users.`,
  );
  if (accounts.length > 0) {
    const names = accounts.map(({ name }) => name).join(', ');
    log(`warning: The suite also creates and deletes these accounts: ${names}`);
  }
  if (!isInteractive) return;
  log(
    `Starting ${assumptions.length} of ${ASSUMPTIONS.length} tests in ${SECONDS_TO_CANCEL} seconds. Press Ctrl-C to cancel.`,
  );
  await access.clock.sleep(SECONDS_TO_CANCEL * 1_000, signal);
  signal.throwIfAborted();
}

/** Never throws, so that the cleanup always follows. */
async function testAssumptions(
  assumptions: readonly Assumption[],
  context: TestContext,
  { log }: SuiteRuntime,
) {
  const { partition, signal } = context;
  const verdicts = new Map<string, Verdict>();
  try {
    log(`Creating the partition ${PARTITION}`);
    await partition.setUp();
    await createUnderlay(partition);
    for (const [index, assumption] of assumptions.entries()) {
      signal.throwIfAborted();
      log(`[${index + 1}/${assumptions.length}] ${assumption.id}`);
      const verdict = await runAssumption(assumption, context);
      verdicts.set(assumption.id, verdict);
      context.log(formatResult(verdict));
    }
    return { verdicts, stopReason: null };
  } catch (error) {
    const stopReason = signal.aborted
      ? 'The run was interrupted.'
      : `The run stopped early. ${(error as Error).message}`;
    return { verdicts, stopReason };
  }
}

/** Saves even if objects are left, because `apply` may have saved objects that are now deleted. */
async function cleanUpAndSave({ client, partition }: TestContext, { log }: SuiteRuntime) {
  log('Cleaning up');
  const failures = await cleanUpAndVerify(partition);
  if (!partition.mayHaveChangedDevice) return { isComplete: true, notes: ['Nothing was changed.'] };
  const deletions = failures.length > 0 ? partition.manualCleanup : [];

  log('Saving the configuration');
  try {
    await client.retry(
      () => saveConfiguration(client),
      (error) => !isDeviceRejection(error),
    );
  } catch (error) {
    failures.push(`The configuration could not be saved. ${(error as Error).message}`);
  }

  if (failures.length === 0) {
    const notes = [
      'Reading back confirmed that all test objects are deleted. The configuration was saved.',
    ];
    return { isComplete: true, notes };
  }
  log('error: The cleanup is incomplete. To finish it, run these commands on the BIG-IP:');
  for (const command of [...deletions, 'tmsh save sys config']) log(`  ${command}`);
  return { isComplete: false, notes: failures };
}

/** Returns a sentence for each problem, or none if the BIG-IP has no test objects left. */
async function cleanUpAndVerify(partition: TestPartition): Promise<string[]> {
  try {
    await partition.tearDown();
    const leftovers = partition.mayHaveChangedDevice ? await partition.readLeftovers() : [];
    if (leftovers.length === 0) return [];
    const failure = `The cleanup failed. ${partition.firstCleanupFailure ?? ''}`;
    return [failure, ...leftovers.map((object) => `Left on the BIG-IP: ${object}`)];
  } catch (error) {
    return [`The cleanup could not be completed or verified. ${(error as Error).message}`];
  }
}
