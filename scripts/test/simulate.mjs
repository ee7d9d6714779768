// Runs random histories through the simulation in test/simulation. Prints the failing seeds, the uses of the oracle's exemptions, and
// the first failure as a short history.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism, constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { importSimulation } from './import-simulation.mjs';

const PROGRESS_INTERVAL = 1_000;
const MAX_SERIAL_RUNS = 500;
/** A history creates many short-lived objects, so a larger young generation saves garbage collections. */
const WORKER_NODE_OPTIONS = ['--min-semi-space-size=64', '--max-semi-space-size=64'];

const numbers = process.argv.slice(2).map(Number);
const [runs = 1_000, firstSeed = Date.now() % 1e9, ...extra] = numbers;
if (
  !Number.isSafeInteger(runs) ||
  runs < 1 ||
  !Number.isSafeInteger(firstSeed) ||
  extra.length > 0
) {
  console.error('Usage: npm run simulate -- [RUNS [SEED]]');
  process.exit(64);
}

// Without a handler, a signal would end the process before its `exit` listeners have deleted the temporary folders.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
}

const { EXEMPTIONS, explainFailure } = await importSimulation();
console.log(`Simulating the histories of seeds ${firstSeed} to ${firstSeed + runs - 1}.`);

const failures = [];
const historyCountByExemption = new Map(Object.keys(EXEMPTIONS).map((name) => [name, 0]));
let nextSeed = firstSeed;
let finishedCount = 0;

const workerCount = runs > MAX_SERIAL_RUNS ? availableParallelism() : 1;
await Promise.all(Array.from({ length: workerCount }, runWorker));
printExemptions();
if (failures.length > 0) {
  process.exitCode = 1;
  await explainFirstFailure();
}

/** Starts a process, and gives it one seed at a time until none is left. */
async function runWorker() {
  const script = fileURLToPath(new URL('./simulate-worker.mjs', import.meta.url));
  const worker = fork(script, { execArgv: [...process.execArgv, ...WORKER_NODE_OPTIONS] });
  let seed;
  const abortRun = () => {
    console.error(`A worker ended unexpectedly. Its last seed was: ${seed ?? 'none'}`);
    process.exit(1);
  };
  worker.once('exit', abortRun);
  await once(worker, 'message');

  while (nextSeed < firstSeed + runs) {
    seed = nextSeed++;
    worker.send({ seed });
    const [outcome] = await once(worker, 'message');
    recordOutcome(seed, outcome);
  }
  worker.off('exit', abortRun);
  worker.disconnect();
}

function recordOutcome(seed, { violation, exemptions }) {
  for (const name of exemptions)
    historyCountByExemption.set(name, historyCountByExemption.get(name) + 1);
  if (violation !== null) {
    failures.push({ seed, invariant: violation.invariant });
    console.error(`Seed ${seed} (${violation.invariant}): ${violation.message}`);
  }

  finishedCount++;
  if (finishedCount % PROGRESS_INTERVAL === 0 || finishedCount === runs) {
    const passedCount = finishedCount - failures.length;
    console.log(
      `${passedCount} passed and ${failures.length} failed in ${Math.round(process.uptime())} s.`,
    );
  }
}

function printExemptions() {
  const nameWidth = Math.max(...Object.keys(EXEMPTIONS).map((name) => name.length));
  console.log('\nHistories that used each exemption of the oracle:');
  for (const [name, count] of historyCountByExemption)
    console.log(`${String(count).padStart(6)}  ${name.padEnd(nameWidth)}  ${EXEMPTIONS[name]}`);
}

async function explainFirstFailure() {
  const [{ seed, invariant }] = failures.toSorted((a, b) => a.seed - b.seed);
  console.error(`\n${await explainFailure(seed, invariant)}`);
  console.error(`\nTo repeat this history, run: npm run simulate -- 1 ${seed}`);
}
