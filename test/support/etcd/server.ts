import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { findOldEtcd } from '../../../scripts/test/conda-programs.mjs';
import type { Certificates, KeyPair } from '../network/certificates.ts';
import { freePorts } from '../network/ports.ts';
import { waitUntil } from '../wait.ts';

export interface EtcdOptions {
  /** Also serves the v2 store, which etcd disables by default. Only tests of that store need it. */
  readonly v2?: boolean;
  /** Enables TLS and requires client certificates. */
  readonly tls?: Certificates;
  /** With `tls`, a server certificate to present instead of the valid one. */
  readonly server?: KeyPair;
  /** Runs etcd 3.4.16 without TLS 1.3. The test needs `requireOldEtcd`. */
  readonly hasOnlyTls12?: boolean;
  readonly members?: number;
  /** A file from `etcdctl snapshot save`, from which each member is restored before it starts. */
  readonly snapshotFile?: string;
  /** Additional arguments for each member, e.g. `--quota-backend-bytes=...`. */
  readonly args?: readonly string[];
}

/** One etcd process of the cluster. */
export interface EtcdMember {
  readonly name: string;
  readonly endpoint: string;
  readonly pid: number;
  /** Sends a signal, e.g. SIGSTOP to freeze it, SIGKILL to kill it. */
  signal(name: NodeJS.Signals): void;
  /** Restarts a killed member with its existing data. Does nothing if the member is running. */
  restart(): Promise<void>;
}

/** A real etcd cluster that listens on loopback and stores its data in a temporary folder. */
export interface Etcd {
  /** Client URLs. */
  readonly endpoints: readonly string[];
  readonly members: readonly EtcdMember[];
  readonly tls: Certificates | null;
  /** Runs Debian's etcdctl against the cluster and returns its stdout. */
  etcdctl(api: 2 | 3, ...args: string[]): string;
  /** Restarts all members with the data of a snapshot. They keep their addresses, and so the cluster keeps its ID. */
  restore(snapshotFile: string): Promise<void>;
  stop(): Promise<void>;
}

/** The etcd binary from the PATH, unless the environment variable ETCD names another one. */
export const ETCD_BINARY = process.env['ETCD'] || 'etcd';

/** Returns whether the etcd binary supports the v2 store, which was removed in 3.6. */
export function supportsV2Store(): boolean {
  const [, minor] = /Version: 3\.(\d+)/.exec(execFileSync(ETCD_BINARY, ['--version'], UTF8)) ?? [];
  return Number(minor) < 6;
}

const UTF8 = { encoding: 'utf8' } as const;

/** Starts etcd and waits until it has a leader. */
export async function startEtcd(options: EtcdOptions = {}): Promise<Etcd> {
  const memberCount = options.members ?? 1;
  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-etcd-'));
  const ports = await freePorts(memberCount * 3);
  const scheme = options.tls ? 'https' : 'http';
  const names = Array.from({ length: memberCount }, (_, i) => `m${i + 1}`);
  const clientUrl = (i: number) => `${scheme}://127.0.0.1:${ports[3 * i]}`;
  const peerUrl = (i: number) => `http://127.0.0.1:${ports[3 * i + 1]}`;
  const healthUrl = (i: number) => `http://127.0.0.1:${ports[3 * i + 2]}`;
  const initialCluster = names.map((name, i) => `${name}=${peerUrl(i)}`).join(',');
  const v2Args = options.v2 && supportsV2Store() ? ['--enable-v2'] : [];
  const spawnMember = (name: string, i: number) => {
    const args = [
      `--name=${name}`,
      `--data-dir=${path.join(folder, name)}`,
      `--listen-client-urls=${clientUrl(i)}`,
      `--advertise-client-urls=${clientUrl(i)}`,
      `--listen-peer-urls=${peerUrl(i)}`,
      `--initial-advertise-peer-urls=${peerUrl(i)}`,
      `--initial-cluster=${initialCluster}`,
      `--listen-metrics-urls=${healthUrl(i)}`,
      // A single member has no peers to wait for, so short timeouts speed up its start. Shorter ones keep an idle member busy.
      ...(memberCount === 1 ? ['--heartbeat-interval=50', '--election-timeout=250'] : []),
      ...v2Args,
      '--unsafe-no-fsync',
      ...(options.tls
        ? [
            `--cert-file=${(options.server ?? options.tls.server).cert}`,
            `--key-file=${(options.server ?? options.tls.server).key}`,
            `--trusted-ca-file=${options.tls.ca}`,
            '--client-cert-auth=true',
          ]
        : []),
      ...(options.args ?? []),
    ];
    const [program, env] = options.hasOnlyTls12
      ? [`${findOldEtcd()}/etcd`, { ...process.env, GODEBUG: 'tls13=0' }]
      : [ETCD_BINARY, process.env];
    return spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  };
  const restoreMembers = (snapshotFile: string) => {
    for (const [i, name] of names.entries()) {
      const args = [
        `--name=${name}`,
        `--data-dir=${path.join(folder, `${name}.restored`)}`,
        `--initial-advertise-peer-urls=${peerUrl(i)}`,
        `--initial-cluster=${initialCluster}`,
      ];
      execFileSync('etcdctl', ['snapshot', 'restore', snapshotFile, ...args], {
        env: { ...cleanEnvironment(), ETCDCTL_API: '3' },
        stdio: 'ignore',
      });
    }
  };
  const useRestoredData = () => {
    for (const dataFolder of names.map((name) => path.join(folder, name))) {
      rmSync(dataFolder, { recursive: true, force: true });
      renameSync(`${dataFolder}.restored`, dataFolder);
    }
  };
  if (options.snapshotFile) {
    restoreMembers(options.snapshotFile);
    useRestoredData();
  }
  const children = names.map(spawnMember);
  const killedMembers = new Set<number>();
  const logs = children.map(captureStderrTail);
  const tlsArgs = options.tls
    ? [
        `--cacert=${options.tls.ca}`,
        `--cert=${options.tls.client.cert}`,
        `--key=${options.tls.client.key}`,
        ...(options.server ? ['--insecure-skip-tls-verify'] : []),
      ]
    : [];
  const endpoints = names.map((_, i) => clientUrl(i));
  const etcdctl = (api: 2 | 3, ...args: string[]) =>
    execFileSync(
      'etcdctl',
      api === 3
        ? [`--endpoints=${endpoints.join(',')}`, ...tlsArgs, ...args]
        : [
            `--endpoints=${endpoints.join(',')}`,
            ...(options.tls
              ? [
                  `--ca-file=${options.tls.ca}`,
                  `--cert-file=${options.tls.client.cert}`,
                  `--key-file=${options.tls.client.key}`,
                ]
              : []),
            ...args,
          ],
      {
        env: { ...cleanEnvironment(), ETCDCTL_API: String(api) },
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
  const waitForLeader = () =>
    waitUntil('etcd to have a leader', async () => {
      for (const [i, child] of children.entries()) {
        if (child.exitCode !== null) throw new Error(`etcd ended: ${logs[i]?.()}`);
      }
      const healthResponses = await Promise.all(
        children.map((_, i) => fetch(`${healthUrl(i)}/health`)),
      );
      return healthResponses.every(({ ok }) => ok);
    });
  try {
    await waitForLeader();
  } catch (error) {
    for (const child of children) child.kill('SIGKILL');
    throw error;
  }
  return {
    endpoints,
    tls: options.tls ?? null,
    members: names.map((name, i) => ({
      name,
      endpoint: endpoints[i] ?? '',
      pid: children[i]?.pid ?? 0,
      signal(signal) {
        children[i]?.kill(signal);
        if (signal === 'SIGKILL') killedMembers.add(i);
      },
      async restart() {
        const child = children[i];
        if (child === undefined || !killedMembers.delete(i)) return;
        await killAndWait(child);
        const restarted = spawnMember(name, i);
        logs[i] = captureStderrTail(restarted);
        children[i] = restarted;
      },
    })),
    etcdctl,
    async restore(snapshotFile) {
      restoreMembers(snapshotFile);
      await Promise.all(children.map(killAndWait));
      useRestoredData();
      killedMembers.clear();
      for (const [i, name] of names.entries()) {
        const restarted = spawnMember(name, i);
        logs[i] = captureStderrTail(restarted);
        children[i] = restarted;
      }
      await waitForLeader();
    },
    async stop() {
      await Promise.all(children.map(killAndWait));
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/**
 * Returns the environment without the variables that configure etcdctl or the CLI. The state folder
 * is redirected so that tests do not write to the home folder.
 */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const retainedVariables = Object.entries(process.env).filter(
    ([name]) => !/^(ETCD|FLANNELD|BIGIP|KUBE|XDG|FORCE_COLOR|NO_COLOR|CI$)/.test(name),
  );
  return { ...Object.fromEntries(retainedVariables), XDG_STATE_HOME: path.join(tmpdir(), 'state') };
}

function captureStderrTail(child: ChildProcess): () => string {
  let text = '';
  child.stderr?.on('data', (chunk) => {
    text = `${text}${chunk}`.slice(-4000);
  });
  return () => text;
}

function killAndWait(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve();
    child.once('exit', () => resolve());
    child.kill('SIGKILL');
    return undefined;
  });
}
