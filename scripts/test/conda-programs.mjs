// Debian has no packages of Helm and the Kubernetes servers, so they come from conda-forge. They are
// installed in the user's cache folder, where every checkout of this repository finds them.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';

const PACKAGES = ['kubernetes-server=1.34.3', 'kubernetes-helm=4.2.0'];

const cacheFolder = process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache');
/** The folder is named after the versions, so that a change of version causes a new installation. */
const prefix = path.join(cacheFolder, 'flannel-bigip', PACKAGES.join('_').replaceAll('=', '-'));
/** This file is written last, so that an interrupted installation is repeated. */
const completionMarker = path.join(prefix, 'complete');

const MICROMAMBA_MISSING = `Cannot install ${PACKAGES.join(' and ')}, because micromamba is not on PATH.
It is a single executable. Install it as its manual describes, and run this command again:
  https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html`;

/** Makes this process and its children prefer the pinned programs, if they are installed. */
export function addCondaProgramsToPath() {
  if (!existsSync(completionMarker)) return;
  process.env.PATH = `${path.join(prefix, 'bin')}${path.delimiter}${process.env.PATH}`;
}

/** Installs the pinned packages unless they are in the cache, and returns the exit code. */
export function installCondaPrograms() {
  if (existsSync(completionMarker)) return 0;

  console.error(`Installing ${PACKAGES.join(' and ')} in ${prefix}`);
  rmSync(prefix, { recursive: true, force: true });
  const flags = ['--quiet', '--yes', '--override-channels', '--channel=conda-forge'];
  const args = ['create', ...flags, '--prefix', prefix, ...PACKAGES];
  const { status, error } = spawnSync('micromamba', args, { stdio: 'inherit' });
  if (error) console.error(error.code === 'ENOENT' ? MICROMAMBA_MISSING : error.message);
  if (status === 0) writeFileSync(completionMarker, '');
  return status ?? 1;
}
