/** Runs the exec credential plugin of a kubeconfig, in the same way as kubectl. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate as flushPendingReads } from 'node:timers/promises';
import type { Cluster, KubeConfig } from '@kubernetes/client-node';
import { CliError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../util/clock.ts';
import { isObject, parseJsonObject } from '../../../util/json-object.ts';

/** The `exec` section of a user in a kubeconfig. */
interface CredentialPlugin {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string | undefined }[] | null;
  readonly provideClusterInfo?: boolean;
  /** One of `Never`, `IfAvailable` and `Always`. */
  readonly interactiveMode?: string;
  readonly installHint?: string;
}

type Authenticator = Parameters<KubeConfig['addAuthenticator']>[0];

/** The environment, terminal and clock with which a kubeconfig's credential plugin is run. */
export interface CredentialPluginRuntime {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The plugin's messages are written to this stream. */
  readonly stderr: Writable;
  /** Runs `work` with exclusive use of the terminal. Null in non-interactive mode. */
  readonly lendTerminal: (<T>(work: () => Promise<T>) => Promise<T>) | null;
  /** The timeout of an API request in milliseconds. A non-interactive credential plugin is stopped after six times this long. */
  readonly timeout: number;
  readonly clock: Clock;
}

interface PluginContext extends CredentialPluginRuntime {
  /** The kubeconfig's folder, against which a relative command is resolved. */
  readonly folder: string;
  readonly cluster: Cluster;
  /** The plugin settings from the cluster's `extensions` in the kubeconfig. */
  readonly config?: unknown;
}

/** The `status` of an ExecCredential. */
interface Credentials {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

/** If a plugin runs longer than this, the user is told what the command is waiting for. */
const WAITING_NOTICE_DELAY_MS = 5_000;

/**
 * Caches the credentials from a kubeconfig's exec plugin until they expire or are rejected. The Kubernetes client library would
 * run the plugin for every request.
 */
export class PluginCredentials implements Authenticator {
  readonly plugin: CredentialPlugin;
  readonly context: PluginContext;
  /**
   * The number of times that the plugin has run. It serves as the version of the cached
   * credentials.
   */
  generation = 0;
  #cached: Promise<Credentials> | null = null;

  constructor(plugin: CredentialPlugin, context: PluginContext) {
    this.plugin = plugin;
    this.context = context;
  }

  isAuthProvider(): boolean {
    return true;
  }

  async applyAuthentication(...[, options]: Parameters<Authenticator['applyAuthentication']>) {
    const { generation } = this;
    const { expirationTimestamp } = (await this.#cached) ?? {};
    const isExpired = Date.parse(expirationTimestamp ?? '') <= this.context.clock.now().getTime();
    if (isExpired) this.invalidate(generation);

    this.#cached ??= this.refresh();
    const { token, clientCertificateData: cert, clientKeyData: key } = await this.#cached;
    Object.assign(options, cert && { cert }, key && { key });
    if (token) options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
  }

  /**
   * Discards the cached credentials, unless the plugin has run again since `generation` was read.
   */
  invalidate(generation: number): void {
    if (generation === this.generation) this.#cached = null;
  }

  private async refresh(): Promise<Credentials> {
    const generation = ++this.generation;
    try {
      return await fetchCredentials(this.plugin, this.context);
    } catch (error) {
      this.invalidate(generation);
      throw error;
    }
  }
}

/** Runs the plugin. It may prompt the user if its `interactiveMode` allows that and there is a terminal. */
async function fetchCredentials(
  plugin: CredentialPlugin,
  context: PluginContext,
): Promise<Credentials> {
  const { apiVersion, provideClusterInfo, interactiveMode } = plugin;
  const { lendTerminal } = context;
  if (interactiveMode === 'Always' && lendTerminal === null) {
    throw pluginError(
      plugin,
      'requires a terminal',
      'Run the command in a terminal, or use other credentials.',
    );
  }

  const interactive = interactiveMode !== 'Never' && lendTerminal !== null;
  const execInfo = {
    kind: 'ExecCredential',
    apiVersion,
    spec: { ...(provideClusterInfo ? { cluster: buildClusterInfo(context) } : {}), interactive },
  };
  const run = () =>
    runPlugin(plugin, context, interactive, {
      ...context.env,
      ...Object.fromEntries((plugin.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify(execInfo),
    });
  const output = await (lendTerminal ? lendTerminal(run) : run());

  const status = parseJsonObject(output)?.['status'];
  if (!isObject(status)) throw pluginError(plugin, 'returned no credentials');
  return status;
}

/**
 * Runs the plugin and returns its standard output. The time is limited only in non-interactive mode.
 * Like kubectl, this waits for a subprocess of the plugin only while that keeps standard output open.
 */
async function runPlugin(
  plugin: CredentialPlugin,
  { folder, stderr, lendTerminal, timeout, clock }: PluginContext,
  isInteractive: boolean,
  env: CredentialPluginRuntime['env'],
): Promise<string> {
  const { command = '', args, installHint } = plugin;
  // A command without a slash is looked up in PATH.
  const executable = command.includes('/') ? path.resolve(folder, command) : command;
  const timeLimitMs = 6 * timeout;
  const child = spawn(executable, args ?? [], {
    env,
    stdio: [isInteractive ? 'inherit' : 'ignore', 'pipe', lendTerminal ? 'inherit' : 'pipe'],
  });
  const cancelNotice = clock.startTimer(WAITING_NOTICE_DELAY_MS, () =>
    stderr.write(`Waiting for the kubeconfig's credential plugin ${command} to log in\n`),
  );

  child.stderr?.on('data', (chunk) => stderr.write(chunk));

  const timeLimit = Promise.withResolvers<null>();
  const cancelTimeLimit = lendTerminal
    ? null
    : clock.startTimer(timeLimitMs, () => timeLimit.resolve(null));
  const exit = once(child, 'exit').catch((error: NodeJS.ErrnoException) => {
    const hint = installHint?.replace(/\s+/g, ' ').trim() || `Install ${command}.`;
    throw pluginError(plugin, `cannot be started (${error.code})`, hint, error);
  });

  try {
    const completion = Promise.all([exit, child.stdout ? text(child.stdout) : '']);
    const result = await Promise.race([completion, timeLimit.promise]);
    if (result === null) {
      child.kill();
      child.stdout?.destroy();
      const fix = 'Log in from a terminal first, or increase --timeout.';
      throw pluginError(plugin, `did not finish within ${timeLimitMs / 1000} seconds`, fix);
    }

    const [[code, signal], output] = result;
    if (code !== 0) throw pluginError(plugin, `failed (${signal ?? `exit code ${code}`})`);
    return output;
  } finally {
    cancelNotice();
    cancelTimeLimit?.();
    // The plugin's last messages must precede any error about it.
    await flushPendingReads();
    // A subprocess of the plugin may still write to standard error, so leave the pipe open, but let this process exit.
    (child.stderr as Partial<Socket> | null)?.unref?.();
  }
}

function pluginError(
  { command }: CredentialPlugin,
  symptom: string,
  fix?: string,
  cause?: unknown,
) {
  const message = `The kubeconfig's credential plugin ${command} ${symptom}.`;
  return new CliError(message, { fix: fix ?? "Check the plugin's output for the cause.", cause });
}

/** Builds a `Cluster` of client.authentication.k8s.io. Undefined fields are omitted when it is serialized. */
function buildClusterInfo({ cluster, config }: PluginContext) {
  const { caFile, caData } = cluster;
  return {
    server: cluster.server,
    'tls-server-name': cluster.tlsServerName,
    'insecure-skip-tls-verify': cluster.skipTLSVerify || undefined,
    'certificate-authority-data': caData ?? (caFile && readFileSync(caFile, 'base64')),
    'proxy-url': cluster.proxyUrl,
    config,
  };
}
