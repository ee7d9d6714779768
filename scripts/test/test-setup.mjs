// Installs the external programs that `npm test` needs.
// With `--all` it also installs those for all other tests and for the release, including Helm and Kubernetes.
// With `--check FILE..` it installs nothing, and fails if the given test files need a missing program.
import { spawnSync } from 'node:child_process';
import { installCondaPrograms } from './conda-programs.mjs';
import { findMissingPrograms, isInstalled, isQuickTest } from './test-programs.mjs';

/** Installs Debian packages and returns the exit code. Without root, it prints the command instead. */
function installPackages(packages) {
  if (!isInstalled('apt-get')) {
    console.error('This system has no apt-get. Install these programs with its package manager.');
    console.error(`Their Debian packages are: ${packages.join(', ')}`);
    return 1;
  }

  const command = `apt-get update && apt-get install -y --no-install-recommends ${packages.join(' ')}`;
  if (process.getuid?.() !== 0) {
    console.error(`Run as root: ${command}`);
    return 1;
  }
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  return spawnSync('sh', ['-c', command], { stdio: 'inherit', env }).status ?? 1;
}

const [option = '', ...testFiles] = process.argv.slice(2);
const testFilterByOption = {
  '': isQuickTest,
  '--all': () => true,
  '--check': (testPrefix) => testFiles.some((file) => file.startsWith(testPrefix)),
};
const isSelectedTest = testFilterByOption[option];
if (isSelectedTest === undefined) {
  console.error(`Unknown option '${option}'. npm run test:setup [-- --all]`);
  process.exit(64);
}

const missingPrograms = findMissingPrograms(isSelectedTest);
if (missingPrograms.length > 0) {
  console.error(`Missing for the tests: ${missingPrograms.map(({ name }) => name).join(', ')}`);

  if (option === '--check') {
    const isDefaultSetupEnough = missingPrograms.every(({ testPrefixes }) =>
      testPrefixes.some(isQuickTest),
    );
    console.error(`Run: npm run test:setup${isDefaultSetupEnough ? '' : ' -- --all'}`);
    process.exit(1);
  }
  const exitCode = installPackages(missingPrograms.map(({ debianPackage }) => debianPackage));
  if (exitCode !== 0) process.exit(exitCode);
}
if (option === '--all') process.exit(installCondaPrograms());
