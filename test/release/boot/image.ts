// Builds the file system that all guests share: a minimal system of the host's distribution, and a layer with the Debian package.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import path from 'node:path';
import packageJson from '../../../package.json' with { type: 'json' };
import { findOwnCgroups } from './cgroups.ts';
import { runProgramOrThrow } from './run.ts';

/** Node.js needs libatomic1. */
const PACKAGES =
  'systemd,systemd-sysv,dbus,iproute2,iputils-ping,procps,curl,jq,etcd-client,libatomic1';

const ARCHITECTURE = process.arch === 'arm64' ? 'arm64' : 'amd64';

/** Made by `npm run release`. */
const DEB = path.resolve('release', `flannel-bigip_${packageJson.version}-1_${ARCHITECTURE}.deb`);

/** Returns why this machine cannot boot guests, or null if it can. */
export function explainMissingGuestSupport(): string | null {
  if (process.getuid?.() !== 0) return 'booting guests needs root';
  const probe = 'modprobe -q overlay; grep -qw overlay /proc/filesystems';
  if (spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'true']).status !== 0)
    return 'booting guests needs permission to create namespaces';
  if (spawnSync('sh', ['-c', probe]).status !== 0) return 'booting guests needs overlayfs';
  if (findOwnCgroups().length === 0) return 'booting guests needs a writable cgroup hierarchy';
  return null;
}

/** Builds the image unless it exists, and returns its layers as the `lowerdir` option of overlayfs. */
export async function buildImage(): Promise<string> {
  const system = await bootstrapSystem();
  const packageLayer = path.join(tmpdir(), 'package-layer');
  const install = `
    mkdir "$1" "$1.work" "$1.root"
    mount -t overlay overlay -o "lowerdir=$2,upperdir=$1,workdir=$1.work" "$1.root"
    cp -r "$3/." "$1.root"
    cp "$4" "$1.root/package.deb"
    chroot "$1.root" sh -ec '
      dpkg --install /package.deb
      systemctl mask getty.target console-getty.service systemd-logind.service timers.target
      systemctl enable addresses.service api-proxy.socket flanneld.service kubelet.service'
    rm "$1.root/package.deb"`;
  await buildOnce(packageLayer, install, [system, path.join(import.meta.dirname, 'guest'), DEB]);
  return `${packageLayer}:${system}`;
}

/** Downloads the system into the user's cache folder, which takes a few minutes the first time. */
async function bootstrapSystem(): Promise<string> {
  const osRelease = readFileSync('/etc/os-release', 'utf8');
  const suite = /^VERSION_CODENAME=(\w+)/m.exec(osRelease)?.[1] ?? 'stable';
  const components = /^ID=ubuntu/m.test(osRelease) ? 'main,universe' : 'main';
  const listMirrors = ['apt-get', 'indextargets', '--format', '$(REPO_URI)', `Release: ${suite}`];
  const mirror = /^http.*/m.exec(await runProgramOrThrow(listMirrors)) ?? [];

  const cacheFolder = process.env['XDG_CACHE_HOME'] || path.join(homedir(), '.cache');
  const name = `guest-${suite}-${PACKAGES.replaceAll(',', '_')}`;
  const folder = path.join(cacheFolder, 'flannel-bigip', name);
  const flags = `--variant=minbase --components=${components} --include=${PACKAGES}`;
  await buildOnce(folder, `debootstrap ${flags} ${suite} "$@"`, [...mirror]);
  return folder;
}

/**
 * Runs a script that fills a folder, unless an earlier run has finished it. Test files that run in parallel wait for each other.
 * The script gets the folder as `$1`, and has its own mount namespace.
 */
async function buildOnce(folder: string, script: string, args: readonly string[]): Promise<void> {
  const guardedScript = `
    mkdir -p "$(dirname "$1")"
    exec 9>"$1.lock"
    flock 9
    [ ! -e "$1.complete" ] || exit 0
    rm -rf "$1" "$1.work" "$1.root"
    ${script}
    touch "$1.complete"`;
  await runProgramOrThrow([
    'unshare',
    '--mount',
    'sh',
    '-ec',
    guardedScript,
    'sh',
    folder,
    ...args,
  ]);
}
