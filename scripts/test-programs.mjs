// The external programs that the tests need.
import { existsSync } from 'node:fs';
import path from 'node:path';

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

export const isMainTest = (testPrefix) => testPrefix.startsWith('main');

export function isInstalled(program) {
  const folders = [...(process.env.PATH ?? '').split(path.delimiter), '/usr/sbin', '/sbin'];
  return folders.some((folder) => existsSync(path.join(folder, program)));
}

/** Returns the programs that the selected tests need, and that are not installed. */
export function findMissingPrograms(isSelectedTest) {
  const programs = PROGRAMS.map(([name, debianPackage, ...testPrefixes]) => ({
    name,
    debianPackage,
    testPrefixes,
  }));
  return programs.filter(
    ({ name, testPrefixes }) => testPrefixes.some(isSelectedTest) && !isInstalled(name),
  );
}
