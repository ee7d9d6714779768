// Runs the same scenarios with the build of a commit and with the build of the working tree, and prints every difference in
// behaviour. Both builds are black boxes, so the comparison works across any reorganization of src/.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { buildCommit, resolveCommit } from '../lib/build-commit.mjs';
import { root } from '../lib/root.mjs';
import { runProgram, waitForAll } from '../lib/run-program.mjs';
import { compareScenario } from './compare-scenario.mjs';
import { interruption } from './interruption.mjs';
import { SCENARIOS } from './scenarios/index.mjs';

const USAGE = `Usage: npm run compare -- COMMIT [FILTER]
Compares the behaviour of the working tree with that of COMMIT. FILTER selects the scenarios whose names contain it.`;

const EXIT_USAGE = 64;
const EXIT_INTERRUPTED = 130;

/** Commands spend part of their time waiting for servers, so one more scenario than there are cores keeps all cores busy. */
const PARALLEL_SCENARIOS = Math.min(availableParallelism() + 1, 8);

function exit(status, message) {
  (status === 0 ? console.log : console.error)(message);
  process.exit(status);
}

async function parseArguments(args) {
  if (args.includes('--help')) exit(0, USAGE);
  const hasOption = args.some((arg) => arg.startsWith('-'));
  if (hasOption || args.length < 1 || args.length > 2) exit(EXIT_USAGE, USAGE);

  const [revision, filter = ''] = args;
  const commit = await resolveCommit(revision);
  if (commit === null) {
    const fix = 'In a shallow clone, run: git fetch --unshallow';
    exit(EXIT_USAGE, `The Git history has no commit "${revision}". ${fix}`);
  }

  const scenarios = SCENARIOS.filter(({ name }) => name.includes(filter));
  if (scenarios.length === 0) {
    const names = SCENARIOS.map(({ name }) => `  ${name}`).join('\n');
    exit(EXIT_USAGE, `No scenario has "${filter}" in its name. The scenarios are:\n${names}`);
  }
  return { revision, commit, scenarios };
}

function describeBuild(name, checkout) {
  const { version } = JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8'));
  return { name, version, checkout: path.resolve(checkout) };
}

async function buildBoth(revision, commit, folder) {
  console.log(`Building ${revision} and the working tree.`);
  const checkout = path.join(folder, 'checkout');
  await waitForAll([buildCommit(commit, checkout), runProgram('npm', ['run', 'build'])]);
  return [describeBuild(revision, checkout), describeBuild('working tree', root)];
}

/** Prints the result of each scenario as soon as it is known, and returns all results. */
async function compareAll(scenarios, builds, folder) {
  const queue = [...scenarios];
  const results = [];
  const workThroughQueue = async () => {
    for (let scenario = queue.shift(); scenario; scenario = queue.shift()) {
      const result = await compareScenario(scenario, builds, path.join(folder, scenario.name));
      printResult(scenario, result);
      results.push(result);
    }
  };
  await waitForAll(Array.from({ length: PARALLEL_SCENARIOS }, workThroughQueue));
  return results;
}

function printResult({ name }, { differences, problems }) {
  const verdict = differences.length > 0 ? 'DIFFERS' : problems.length > 0 ? 'BROKEN' : 'same';
  console.log([`${verdict.padEnd(8)}${name}`, ...differences, ...problems].join('\n'));
}

/** Prints the totals, and returns the exit status. */
function summarize(results) {
  const sum = (count) => results.reduce((total, result) => total + count(result), 0);
  const pluralize = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const commandCount = sum((result) => result.commandCount);
  const writeCount = sum((result) => result.writeCount);
  const differenceCount = sum(({ differences }) => differences.length);
  const problemCount = sum(({ problems }) => problems.length);

  const totals = [
    pluralize(results.length, 'scenario'),
    pluralize(commandCount, 'command'),
    pluralize(writeCount, 'write'),
    pluralize(differenceCount, 'difference'),
    ...(problemCount > 0 ? [pluralize(problemCount, 'broken step')] : []),
  ];
  console.log(`\n${totals.join(', ')}`);
  return differenceCount + problemCount > 0 ? 1 : 0;
}

const { revision, commit, scenarios } = await parseArguments(process.argv.slice(2));
const needsEtcd = scenarios.some(({ etcd }) => etcd);
if (needsEtcd && spawnSync(process.env.ETCD || 'etcd', ['--version']).error) {
  exit(1, 'The scenarios need etcd. Run `npm run test:setup` to install it.');
}

const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-compare-'));
// The servers write their data and certificates to the same folder, so that nothing is left behind.
process.env.TMPDIR = folder;
try {
  const builds = await buildBoth(revision, commit, folder);
  process.exitCode = summarize(await compareAll(scenarios, builds, folder));
} catch (error) {
  if (!interruption.aborted) throw error;
  process.exitCode = EXIT_INTERRUPTED;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
