// Installs the external programs that `npm test` needs.
// With `--all` it also installs those for all other tests and for the release, including Helm and Kubernetes.
// With `--check FILE..` it installs nothing, and fails if the given test files need a missing program.
import { spawnSync } from 'node:child_process';
import { installCondaPrograms } from './conda-programs.mjs';

/** Each row lists a program, its Debian package, and the path prefixes (below test/) of the tests that need it. */
const PROGRAMS = [
  ['etcd', 'etcd-server', 'main', 'more', 'release'],
  ['etcdctl', 'etcd-client', 'main', 'more', 'release'],
  ['ip', 'iproute2', 'main', 'more', 'release'],
  ['git', 'git', 'main/docs/links', 'more/package', 'release'],
  ['script', 'bsdutils', 'more', 'release'],
  ['zsh', 'zsh', 'more/e2e/completion', 'more/e2e/readme'],
  ['fish', 'fish', 'more/e2e/completion'],
  ['xmllint', 'libxml2-utils', 'more/e2e/doctor', 'more/e2e/validate-reports'],
  ['chromium', 'chromium', 'more/e2e/doctor/doctor-browser', 'more/e2e/watch-page'],
  ['kubectl', 'kubernetes-client', 'more/kubernetes'],
  ['promtool', 'prometheus', 'more', 'simulation/applications'],
  ['systemd-analyze', 'systemd', 'more/kubernetes', 'more/linux', 'release'],
  ['ping', 'iputils-ping', 'more/lab', 'more/linux', 'more/released'],
  ['iptables', 'iptables', 'more/lab', 'more/linux'],
  ['nft', 'nftables', 'more/lab'],
  ['sysctl', 'procps', 'more/lab'],
  ['jq', 'jq', 'more/lab'],
  ['man', 'man-db', 'release'],
  ['rpmbuild', 'rpm', 'release'],
  ['pre-commit', 'pre-commit', 'release'],
];

const isMainTest = (testPrefix) => testPrefix.startsWith('main');

function isInstalled(program) {
  const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  return spawnSync('sh', ['-c', `command -v ${program}`], { env }).status === 0;
}

/** Installs Debian packages and returns the exit code. Without root, it prints the command instead. */
function installPackages(packages) {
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
  '': isMainTest,
  '--all': () => true,
  '--check': (testPrefix) => testFiles.some((file) => file.startsWith(testPrefix)),
};
const isSelectedTest = testFilterByOption[option];
if (isSelectedTest === undefined) {
  console.error(`Unknown option '${option}'. npm run test:setup [-- --all]`);
  process.exit(64);
}

const missingPrograms = PROGRAMS.filter(
  ([program, , ...testPrefixes]) => testPrefixes.some(isSelectedTest) && !isInstalled(program),
);
if (missingPrograms.length > 0) {
  console.error(`Missing for the tests: ${missingPrograms.map(([program]) => program).join(', ')}`);

  if (option === '--check') {
    const isDefaultSetupEnough = missingPrograms.every(([, , ...testPrefixes]) =>
      testPrefixes.some(isMainTest),
    );
    console.error(`Run: npm run test:setup${isDefaultSetupEnough ? '' : ' -- --all'}`);
    process.exit(1);
  }
  const exitCode = installPackages(missingPrograms.map(([, debianPackage]) => debianPackage));
  if (exitCode !== 0) process.exit(exitCode);
}
if (option === '--all') process.exit(installCondaPrograms());
