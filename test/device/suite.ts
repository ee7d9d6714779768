/**
 * The acceptance suite behind `npm run test:device`. It checks that the BIG-IP is safe to use,
 * tests each assumption in a partition of its own, cleans up, saves, and prints the results. The
 * simulator and a real device go through the same code.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, EXIT, type ExitCode, formatErrorWithFix } from '../../src/model/errors.ts';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { DeviceError, isDeviceRejection } from '../../src/providers/bigip/errors.ts';
import { SAVE_CONFIG_URL } from '../../src/providers/bigip/urls.ts';
import { systemClock } from '../../src/system-clock.ts';
import { startBigIp } from '../support/bigip/device.ts';
import { notTestable, type TestContext, testAssumption, type Verdict } from './assumption.ts';
import { LIFECYCLE_ASSUMPTIONS } from './lifecycle.ts';
import { createUnderlay } from './network.ts';
import { PARTITION, ROUTE_DOMAIN, retry, TestPartition } from './partition.ts';
import { requireSafeDevice } from './preflight.ts';
import { formatReport } from './report.ts';
import { MANUAL_ASSUMPTIONS, REST_ASSUMPTIONS } from './rest-assumptions.ts';
import {
  type Environment,
  OPT_IN_VARIABLE,
  REQUEST_TIMEOUT_MS,
  readRealTarget,
  type Target,
} from './target.ts';
import { TUNNEL_ASSUMPTIONS } from './tunnel-assumptions.ts';

export interface SuiteRuntime {
  /** The root folder of the repository. */
  readonly root: string;
  readonly env: Environment;
  /** Stops the tests. The cleanup still runs. */
  readonly signal: AbortSignal;
  /** If true, the user gets time to cancel after the warning. */
  readonly isInteractive: boolean;
  /** Prints the report, which has no secrets. */
  print(text: string): void;
  /** Prints warnings, errors and progress, which may name the BIG-IP. */
  log(text: string): void;
}

const ASSUMPTIONS = [
  ...REST_ASSUMPTIONS,
  ...TUNNEL_ASSUMPTIONS,
  ...LIFECYCLE_ASSUMPTIONS,
  ...MANUAL_ASSUMPTIONS,
];

const SECONDS_TO_CANCEL = 10;
const SIMULATOR_HOSTNAME = 'bigip-1.example.com';

/** Runs the suite, and returns one of the exit codes in docs/compatibility.md. */
export async function runDeviceSuite(runtime: SuiteRuntime): Promise<ExitCode> {
  try {
    const target = readRealTarget(runtime.env);
    return await (target === null ? runOnSimulator(runtime) : runOnTarget(target, runtime));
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
  const explanation = formatErrorWithFix(error);
  if (!explanation.includes('site file')) return explanation;
  const isTlsError = !(error instanceof DeviceError) || error.kind.startsWith('tls');
  const fix = isTlsError ? 'Check or set BIGIP_CA or BIGIP_FINGERPRINT.' : 'Check BIGIP_URL.';
  return formatErrorWithFix({ message: error.message, fix });
}

async function runOnSimulator(runtime: SuiteRuntime): Promise<ExitCode> {
  if (runtime.env['BIGIP_URL']) {
    runtime.log(`BIGIP_URL is ignored, because ${OPT_IN_VARIABLE} is not set.`);
  }
  runtime.log(
    'Running against the simulator. To test a lab BIG-IP, see docs/compatibility.md#device-test-suite.',
  );

  const simulator = await startBigIp({ hostname: SIMULATOR_HOSTNAME, macDelay: 0 });
  const { url, ca, user, password } = simulator;
  const timeout = REQUEST_TIMEOUT_MS;
  const access = {
    url,
    ca,
    user,
    password,
    fingerprint: null,
    insecure: false,
    clock: systemClock,
    timeout,
  };
  try {
    return await runOnTarget({ access, hostname: SIMULATOR_HOSTNAME, isSimulator: true }, runtime);
  } finally {
    await simulator.stop();
  }
}

async function runOnTarget(target: Target, runtime: SuiteRuntime): Promise<ExitCode> {
  const { root, signal } = runtime;
  const client = new DeviceClient(target.access);
  try {
    await client.open();
    await requireSafeDevice(client, target.hostname);
    const { version: tmosVersion } = await client.version();
    if (!target.isSimulator) await warnBeforeWriting(target, runtime);

    const partition = new TestPartition(client, signal);
    const context = { root, target, client, partition, signal };
    const { verdicts, stopReason } = await testAllAssumptions(context, runtime);
    const cleanup = await cleanUpAndSave(context, runtime);

    const rows = ASSUMPTIONS.map(({ id, statement }) => ({
      id,
      statement,
      ...(verdicts.get(id) ?? notTestable('The run stopped before this test finished.')),
    }));
    const notes = [...(stopReason === null ? [] : [stopReason]), ...cleanup.notes];
    runtime.print(formatReport({ target, tmosVersion, rows, notes }));

    if (!cleanup.isComplete) return EXIT.failed;
    if (stopReason !== null) return signal.aborted ? EXIT.interrupted : EXIT.failed;
    return rows.some(({ result }) => result === 'refuted') ? EXIT.found : EXIT.done;
  } finally {
    await client.close();
  }
}

async function warnBeforeWriting({ hostname }: Target, runtime: SuiteRuntime): Promise<void> {
  runtime.log(
    `warning: The suite creates and deletes the partition ${PARTITION} and route domain ${ROUTE_DOMAIN} on ${hostname}. The whole configuration will be saved, including any unsaved changes of other users.`,
  );
  if (!runtime.isInteractive) return;
  runtime.log(`Starting in ${SECONDS_TO_CANCEL} seconds. Press Ctrl-C to cancel.`);
  await sleep(SECONDS_TO_CANCEL * 1_000, undefined, { signal: runtime.signal });
}

/** Never throws, so that the cleanup always follows. */
async function testAllAssumptions(context: TestContext, { log }: SuiteRuntime) {
  const { partition, signal, target } = context;
  const verdicts = new Map<string, Verdict>();
  try {
    await partition.setUp();
    await createUnderlay(partition);
    for (const assumption of ASSUMPTIONS) {
      signal.throwIfAborted();
      if (!target.isSimulator) log(`Testing ${assumption.id}`);
      await partition.isolate(async () => {
        verdicts.set(assumption.id, await testAssumption(assumption, context));
      });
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
  const failures: string[] = [];
  try {
    await partition.tearDown();
  } catch (error) {
    failures.push(`The cleanup failed. ${(error as Error).message}`);
  }
  if (!partition.mayHaveChangedDevice) return { isComplete: true, notes: ['Nothing was changed.'] };

  try {
    const save = () => client.write('POST', SAVE_CONFIG_URL, { command: 'save' });
    const reply = await retry(save, (error) => !isDeviceRejection(error));
    if (reply === null) throw new Error('The BIG-IP responded with HTTP 404.');
  } catch (error) {
    failures.push(`The configuration could not be saved. ${(error as Error).message}`);
  }

  if (failures.length === 0) {
    const notes = ['All test objects were deleted, and the configuration was saved.'];
    return { isComplete: true, notes };
  }
  const commands = [...partition.manualCleanup, 'tmsh save sys config'];
  log('error: The cleanup is incomplete. To finish it, run these commands on the BIG-IP:');
  for (const command of commands) log(`  ${command}`);
  return { isComplete: false, notes: failures };
}
