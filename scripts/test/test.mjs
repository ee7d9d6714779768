// Builds flannel-bigip once, and then runs the checks and the tests in parallel.
// It runs the quick set of vitest.config.ts, or every test with `--all`. Only `npm run test:release` runs those in test/release.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { text } from 'node:stream/consumers';
import { root } from '../lib/root.mjs';
import { findMissingPrograms, isQuickTest } from './test-programs.mjs';

const VITEST = 'node_modules/vitest/vitest.mjs';

/** Runs a Node.js script, and returns whether it succeeded. */
async function runScript(...args) {
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit' });
  const [status] = await once(child, 'close');
  return status === 0;
}

/** Runs a script of package.json. Its output is shown only if it fails, so that it does not mix with that of the tests. */
async function runCheck(name) {
  const stdio = ['ignore', 'pipe', 'pipe'];
  const child = spawn('npm', ['run', '--silent', name], { cwd: root, stdio });
  // A check has no timeouts, so it mostly takes the CPU time that the tests leave while they wait.
  try {
    setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // Under `nice -n 19`, this would raise the priority, which only root may do. The check works with any priority.
  }
  const [stdout, stderr, [status]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  if (status !== 0) console.error(`${stdout}${stderr}\`npm run ${name}\` failed.`);
  return status === 0;
}

/** Outside CI, only the unit tests run if a program is missing, because a user without root may be unable to install one. */
async function runQuickTests() {
  const missingNames = findMissingPrograms(isQuickTest).map(({ name }) => name);
  if (missingNames.length === 0 || process.env.CI === 'true') {
    return runScript(VITEST, 'run', '--mode=quick');
  }

  const haveUnitTestsPassed = await runScript(VITEST, 'run', 'test/unit');
  console.log(`Skipped all but the unit tests, because PATH has no ${missingNames.join(', ')}.`);
  console.log('To install the missing programs, run: npm run test:setup');
  return haveUnitTestsPassed;
}

// There are more workers than cores, because many tests wait for servers.
const runAllTests = () => runScript(VITEST, 'run', '--exclude=test/release/**', '--maxWorkers=4');

const options = process.argv.slice(2).join(' ');
if (!['', '--all'].includes(options)) {
  console.error(`Unknown option '${options}'. npm test [-- --all]`);
  process.exit(64);
}

if (!(await runScript('scripts/build/build.mjs'))) process.exit(1);

const CHECKS = ['check:types', 'check:lint'];
const [haveTestsPassed, ...checkResults] = await Promise.all([
  options === '--all' ? runAllTests() : runQuickTests(),
  ...CHECKS.map(runCheck),
]);

// The output of a failed check may be far above the summary of the tests.
const failedChecks = CHECKS.filter((_, index) => !checkResults[index]);
if (failedChecks.length > 0) console.error(`Failed checks: ${failedChecks.join(', ')}. See above.`);
process.exitCode = haveTestsPassed && failedChecks.length === 0 ? 0 : 1;
