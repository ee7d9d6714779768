import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type CliProcess, startCli, temporaryFolder } from '../cli/process.ts';
import { SHORT_PROCESS_OPTIONS } from '../node-options.ts';

interface PodOptions {
  /** The contents of the mounted files, by absolute path. */
  readonly files: Readonly<Record<string, string>>;
  readonly user: number;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The path of a kubeconfig whose bearer token becomes the service account token. */
  readonly kubeconfig: string;
  readonly workingDir?: string | undefined;
  /** The mount paths of emptyDir volumes, which must be below /etc or /var. */
  readonly emptyDirs?: readonly string[];
}

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/**
 * Runs the CLI as in a container with a read-only root filesystem: as the given user, without
 * capabilities, and with service account credentials. The CLI can write only to `emptyDirs`.
 */
export function startPod(options: PodOptions): CliProcess {
  const { files, user, args, env, kubeconfig, workingDir = '/', emptyDirs = [] } = options;
  const { clusters, users } = JSON.parse(readFileSync(kubeconfig, 'utf8'));
  const { server, 'certificate-authority': ca } = clusters[0].cluster;
  const { hostname, port } = new URL(server);
  const root = temporaryFolder();
  const mountedFiles = {
    ...files,
    [`${SERVICE_ACCOUNT}/token`]: users[0].user.token,
    [`${SERVICE_ACCOUNT}/ca.crt`]: readFileSync(ca, 'utf8'),
    '/var/node': '',
  };
  for (const folder of ['/var/app', ...emptyDirs]) {
    mkdirSync(path.join(root, folder), { recursive: true });
  }
  for (const [name, text] of Object.entries(mountedFiles)) {
    const file = path.join(root, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
    // The kubelet sets the same ownership and mode for `fsGroup`.
    chownSync(file, 0, user);
    chmodSync(file, 0o440);
  }
  const script = `set -e
mount --bind ${process.execPath} ${root}/var/node
mount --bind ${process.cwd()} ${root}/var/app
mount --bind ${root}/etc /etc
mount --rbind ${root}/var /var
mount -t tmpfs tmpfs /tmp
for place in / /etc /var /var/app /tmp; do mount -o remount,bind,ro $place; done
for place in ${emptyDirs.join(' ')}; do mount -t tmpfs -o mode=777 tmpfs $place; done
cd ${workingDir}
exec setpriv --reuid=${user} --regid=${user} --clear-groups --no-new-privs --bounding-set=-all \\
  /var/node ${SHORT_PROCESS_OPTIONS.join(' ')} /var/app/bin/flannel-bigip.js "$@"`;
  return startCli(args, {
    command: ['unshare', '-m', 'sh', '-c', script, 'sh'],
    cwd: '/',
    env: {
      // Some container runtimes do not set HOME for a user ID that has no name.
      HOME: '',
      XDG_STATE_HOME: '',
      NODE_EXTRA_CA_CERTS: '',
      ...env,
      KUBERNETES_SERVICE_HOST: hostname,
      KUBERNETES_SERVICE_PORT: port,
    },
  });
}
