/** Runs the built CLI for a cluster of one node, whose lease is in a file. No etcd or Kubernetes is involved. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { SHORT_PROCESS_OPTIONS } from '../support/node-options.ts';
import { nodeLease, storeWith } from '../support/sites.ts';
import type { TestContext } from './assumption.ts';
import { CLUSTER_CIDR, NODE } from './network.ts';

export const ETCD_ENDPOINT = 'file:store.json';

export const NETWORK_CONFIG = {
  Network: CLUSTER_CIDR,
  SubnetLen: 27,
  SubnetMin: '198.51.100.32',
  SubnetMax: '198.51.100.128',
  Backend: { Type: 'vxlan' },
};

export interface CliRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Calls `useFolder` with a temporary folder that contains the cluster's store. */
export async function withClusterFolder<T>(useFolder: (folder: string) => Promise<T>): Promise<T> {
  const store = storeWith(
    { config: JSON.stringify(NETWORK_CONFIG) },
    { [`subnets/${NODE.subnet.replace('/', '-')}`]: nodeLease(NODE.ip, NODE.vtepMac) },
  );
  const folder = mkdtempSync(path.join(tmpdir(), 'site-'));
  try {
    writeFileSync(path.join(folder, 'store.json'), store);
    return await useFolder(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Runs the CLI and waits for it to exit, also after an interrupt, so that no write follows the cleanup. */
export async function runCliInFolder(
  { root, target: { access }, signal }: TestContext,
  folder: string,
  args: readonly string[],
): Promise<CliRun> {
  signal.throwIfAborted();
  const executable = path.join(root, 'bin/flannel-bigip.js');
  const child = spawn(
    process.execPath,
    [...SHORT_PROCESS_OPTIONS, executable, ...args, `--timeout=${access.timeout}ms`],
    {
      cwd: folder,
      // The user's environment is not inherited, because it may select a real etcd.
      env: {
        BIGIP_USERNAME: access.user,
        BIGIP_PASSWORD: access.password,
        SSL_CERT_FILE: process.env['SSL_CERT_FILE'],
        HOME: folder,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
      // In its own process group, the CLI gets exactly one signal and finishes its current write.
      detached: true,
    },
  );

  const stop = () => child.kill('SIGTERM');
  signal.addEventListener('abort', stop);
  const [stdout, stderr] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]).finally(() => signal.removeEventListener('abort', stop));
  signal.throwIfAborted();
  return { code: child.exitCode, stdout, stderr };
}
