// Runs random histories through the simulation in test/simulation, and prints the first failure as a short history.
import { constants } from 'node:os';
import { importSimulation } from './import-simulation.mjs';

const PROGRESS_INTERVAL = 1_000;
const SITUATION_FLAG = '--situations=';

const args = process.argv.slice(2);
const situationFlag = args.find((arg) => arg.startsWith(SITUATION_FLAG));
const numbers = args.filter((arg) => arg !== situationFlag).map(Number);
const [runs = 1_000, firstSeed = Date.now() % 1e9, ...extra] = numbers;
if (
  !Number.isSafeInteger(runs) ||
  runs < 1 ||
  !Number.isSafeInteger(firstSeed) ||
  extra.length > 0
) {
  console.error('Usage: npm run simulate -- [RUNS [SEED]] [--situations=all|NAME,...]');
  process.exit(64);
}

// Without a handler, a signal would end the process before its `exit` listeners have deleted the temporary folders.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
}

const { SITUATION_NAMES, explainFailure, generateHistory, runHistory } = await importSimulation();
const selection = situationFlag?.slice(SITUATION_FLAG.length);
const situations = selection === 'all' ? SITUATION_NAMES : selection?.split(',');
const unknownName = situations?.find((name) => !SITUATION_NAMES.includes(name));
if (unknownName !== undefined) {
  console.error(
    `Unknown situation "${unknownName}". Use "all", or any of: ${SITUATION_NAMES.join(', ')}`,
  );
  process.exit(64);
}

console.log(`Simulating the histories of seeds ${firstSeed} to ${firstSeed + runs - 1}.`);

for (let count = 1; count <= runs; count++) {
  const seed = firstSeed + count - 1;
  const { violation } = await runHistory(generateHistory(seed, situations));
  if (violation !== null) {
    console.error(await explainFailure(seed, violation.invariant, situations));
    const repeatArgs = situationFlag ? `1 ${seed} ${situationFlag}` : `1 ${seed}`;
    console.error(`\nTo repeat this history, run: npm run simulate -- ${repeatArgs}`);
    process.exit(1);
  }
  if (count % PROGRESS_INTERVAL === 0 || count === runs) {
    console.log(`${count} passed in ${Math.round(process.uptime())} s.`);
  }
}
