// Debian has no packages of Helm, the Kubernetes servers and an old etcd, so they come from conda-forge. They are
// installed in the user's cache folder, where every checkout of this repository finds them.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';

const PACKAGES = ['kubernetes-server=1.34.3', 'kubernetes-helm=4.2.0'];
/** The oldest supported Kubernetes. Its programs have the same names, so they get a folder that is not on PATH. */
const OLD_KUBERNETES = ['kubernetes-server=1.18.8'];
/** This build can be limited to TLS 1.2. Its folder is not on PATH either. */
const OLD_ETCD = ['etcd=3.4.16'];

const cacheFolder = process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache');

const MICROMAMBA_ADVICE = `It is a single executable. Install it as its manual describes, and run this command again:
  https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html`;

/** The folder is named after the versions, so that a change of version causes a new installation. */
const locatePrefix = (packages) =>
  path.join(cacheFolder, 'flannel-bigip', packages.join('_').replaceAll('=', '-'));
/** This file is written last, so that an interrupted installation is repeated. */
const locateMarker = (packages) => path.join(locatePrefix(packages), 'complete');

/** Returns the folder with the programs of some packages, or null if they are not installed. */
function findPrograms(packages) {
  return existsSync(locateMarker(packages)) ? path.join(locatePrefix(packages), 'bin') : null;
}

/** Returns the folder with the programs of Kubernetes 1.18, or null if they are not installed. */
export function findOldKubernetes() {
  return findPrograms(OLD_KUBERNETES);
}

/** Returns the folder with the programs of etcd 3.4.16, or null if they are not installed. */
export function findOldEtcd() {
  return findPrograms(OLD_ETCD);
}

/** Makes this process and its children prefer the pinned programs, if they are installed. */
export function addCondaProgramsToPath() {
  const folder = findPrograms(PACKAGES);
  if (folder !== null) process.env.PATH = `${folder}${path.delimiter}${process.env.PATH}`;
}

/** Installs the pinned packages unless they are in the cache, and returns the exit code. */
export function installCondaPrograms() {
  return installPackages(PACKAGES) || installPackages(OLD_KUBERNETES) || installPackages(OLD_ETCD);
}

function installPackages(packages) {
  if (findPrograms(packages) !== null) return 0;

  const names = packages.join(' and ');
  const prefix = locatePrefix(packages);
  console.error(`Installing ${names} in ${prefix}`);
  rmSync(prefix, { recursive: true, force: true });
  const flags = ['--quiet', '--yes', '--override-channels', '--channel=conda-forge'];
  const args = ['create', ...flags, '--prefix', prefix, ...packages];
  const { status, error } = spawnSync('micromamba', args, { stdio: 'inherit' });
  if (error?.code === 'ENOENT')
    console.error(
      `Cannot install ${names}, because micromamba is not on PATH.\n${MICROMAMBA_ADVICE}`,
    );
  else if (error) console.error(error.message);
  if (status === 0) writeFileSync(locateMarker(packages), '');
  return status ?? 1;
}
