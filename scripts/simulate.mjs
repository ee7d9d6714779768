// Runs random histories through the simulation in test/simulation, and prints the first failure as a short history.
import { constants } from 'node:os';
import { importSimulation } from './import-simulation.mjs';

const PROGRESS_INTERVAL = 1_000;

const [runs = 1_000, firstSeed = Date.now() % 1e9, ...extra] = process.argv.slice(2).map(Number);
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

const { explainFailure, generateHistory, runHistory } = await importSimulation();
console.log(`Simulating the histories of seeds ${firstSeed} to ${firstSeed + runs - 1}.`);

for (let count = 1; count <= runs; count++) {
  const seed = firstSeed + count - 1;
  const { violation } = await runHistory(generateHistory(seed));
  if (violation !== null) {
    console.error(await explainFailure(seed, violation.invariant));
    console.error(`\nTo repeat this history, run: npm run simulate -- 1 ${seed}`);
    process.exit(1);
  }
  if (count % PROGRESS_INTERVAL === 0 || count === runs) {
    console.log(`${count} passed in ${Math.round(process.uptime())} s.`);
  }
}
