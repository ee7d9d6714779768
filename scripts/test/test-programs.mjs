// The external programs that the tests need.
import { existsSync } from 'node:fs';
import path from 'node:path';

/** The folders whose tests run the program against servers. */
const END_TO_END = [
  'add',
  'bigip',
  'change-control',
  'cis',
  'cli',
  'connections',
  'deploy',
  'device',
  'docs',
  'doctor',
  'etcd',
  'faults',
  'fuzz',
  'init',
  'kubernetes',
  'lab',
  'linux',
  'package',
  'release/',
  'released',
  'watch',
];

/** Each row lists a program, its Debian package, and the path prefixes (below test/) of the tests that need it. `quick` stands for `npm test`. */
const PROGRAMS = [
  ['etcd', 'etcd-server', 'quick', ...END_TO_END],
  ['etcdctl', 'etcd-client', 'quick', ...END_TO_END],
  ['ip', 'iproute2', 'quick', ...END_TO_END],
  ['git', 'git', 'quick', 'package', 'release/'],
  ['script', 'bsdutils', ...END_TO_END],
  ['zsh', 'zsh', 'cli/completion', 'docs/readme'],
  ['fish', 'fish', 'cli/completion'],
  ['xmllint', 'libxml2-utils', 'doctor', 'cli/validate-reports'],
  ['chromium', 'chromium', 'doctor/doctor-browser', 'watch/page'],
  ['kubectl', 'kubernetes-client', 'cis', 'deploy', 'init', 'kubernetes'],
  ['promtool', 'prometheus', ...END_TO_END, 'simulation/applications'],
  ['systemd-analyze', 'systemd', 'deploy', 'linux', 'release/'],
  ['ping', 'iputils-ping', 'lab', 'linux', 'released', 'release/boot'],
  ['iptables', 'iptables', 'lab', 'linux'],
  ['nft', 'nftables', 'lab', 'linux/ping-counters'],
  ['sysctl', 'procps', 'lab'],
  ['haproxy', 'haproxy', 'lab/probe', 'connections', 'release/connection'],
  ['jq', 'jq', 'lab', 'docs/etcdctl-recipes'],
  ['openssl', 'openssl', 'connections'],
  ['man', 'man-db', 'release/'],
  ['rpmbuild', 'rpm', 'release/'],
  ['debootstrap', 'debootstrap', 'release/boot'],
  ['systemd-nspawn', 'systemd-container', 'release/boot'],
  ['pre-commit', 'pre-commit', 'release/'],
];

export const isQuickTest = (testPrefix) => testPrefix === 'quick';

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
