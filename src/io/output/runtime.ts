import type { Readable, Writable } from 'node:stream';
import type { AdviceFormatter } from '../../core/model/advice.ts';
import type { KubectlTarget } from '../../core/model/kubectl-target.ts';
import type { Transport } from '../../core/model/transport.ts';
import type { Clock } from '../../util/clock.ts';

interface Terminal {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

/** Tracks the cluster that printed kubectl commands must use. Only the flags are known when a run starts. */
export interface KubectlSelection {
  getTarget(): KubectlTarget;
  /** Records the `kubernetes` section of the site file, whose paths are relative to the folder. */
  useSite(declared: KubectlTarget, folder: string): void;
  /** Records the context of the kubeconfig in `--kubeconfig`, which may have another name than the context in the site file. */
  useContext(context: string): void;
  /** Records that the kubeconfig has a kubelet's certificate. */
  useNodeCredentials(): void;
}

/** The process's environment, streams, signals and clock. Commands use them through this interface, so that tests can replace them. */
export interface Runtime {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly stdin: Readable & Terminal;
  readonly stdout: Writable & Terminal;
  readonly stderr: Writable & Terminal;
  /** Aborts on the first SIGINT, SIGTERM or SIGHUP that arrives during `whileWriting`. */
  readonly signal: AbortSignal;
  /** Runs work that must not be killed halfway. An interrupt aborts `signal` instead of exiting the process. */
  whileWriting<T>(work: () => Promise<T>): Promise<T>;
  /** Runs a long-lived service. The signal passed to it aborts on SIGINT or SIGTERM. */
  serve<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T>;
  /**
   * Registers a short cleanup task that runs before an interrupt exits the process.
   *
   * @returns a function that unregisters the task
   */
  beforeExit(work: () => Promise<void>): () => void;
  /** Calls the listener on each SIGHUP. That signal does not stop a service that `serve` runs. */
  onHangUp(listener: () => void): void;
  readonly clock: Clock;
  /** Renders advice for printing. Its commands repeat the flags of the current run that select the site and its connections. */
  readonly formatAdvice: AdviceFormatter;
  /** The cluster that `formatAdvice` adds to kubectl commands. Absent until the command line is parsed. */
  readonly kubectl?: KubectlSelection;
  /** Replaces the network connections to etcd, Kubernetes and the BIG-IPs in tests. If absent, real connections are used. */
  readonly transport?: Transport;
}

/** Returns whether the user can answer prompts: stdin and stderr are terminals, and this is not a CI job. */
export function canPrompt({ stdin, stderr, env }: Runtime): boolean {
  return stdin.isTTY === true && stderr.isTTY === true && !env['CI'];
}

export function writeLine(stream: Writable, text: string): void {
  stream.write(`${text}\n`);
}
