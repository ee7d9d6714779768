import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import { adviseOnNewAnnotations } from '../../../core/plan/nodes/cis-restart.ts';
import { type LocalVtep, planLocalNodeAnnotations } from '../../../core/plan/nodes/local-node.ts';
import type { Site } from '../../../core/site/site.ts';
import type { Job } from '../../../engine/job.ts';
import {
  NO_PROVIDERS,
  openForReading,
  openForWriting,
  withProviders,
} from '../../../engine/providers.ts';
import { executeJob, type RunOptions } from '../../../engine/run.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import { StoreError, type StoreFailure } from '../../../providers/etcd/errors.ts';
import type { EtcdProvider } from '../../../providers/etcd/provider.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import { readLocalDevice, readLocalVtep } from './local-vtep.ts';

interface AnnotateOptions extends RunOptions {
  /** How long to wait for flanneld: the value of `--wait` as text and in milliseconds. Null to not wait. */
  readonly waitLimit: { readonly text: string; readonly ms: number } | null;
  /** The values of `--node`. These Nodes need not be this host's. */
  readonly node: readonly string[] | undefined;
}

interface AnnotateProviders {
  readonly etcd: EtcdProvider;
  readonly nodes: KubernetesProvider;
}

/** Sets flannel's annotations on this host's Node. */
export function annotateLocalNode(
  site: Site | null,
  { etcd, nodes }: AnnotateProviders,
  options: AnnotateOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const access = { ...NO_PROVIDERS, etcd: openForReading(etcd), nodes: openForWriting(nodes) };
  return withProviders(access, runtime, async (providers) => {
    const { waitLimit } = options;
    let vtep: LocalVtep | null = null;
    if (waitLimit !== null) {
      const label = `Waiting up to ${waitLimit.text} for flanneld to create its VXLAN device and lease`;
      const waiting = waitForVtep({ etcd, nodes }, waitLimit.ms, runtime);
      vtep = await showWhileWaiting(runtime, label, waiting);
    }

    const observed = await providers.read();
    const ownsNode = options.node === undefined;
    const host = {
      ownsNode,
      vtep: ownsNode ? vtep : null,
      device: await readLocalDevice(observed),
    };
    const job: Job = {
      siteName: site?.name ?? null,
      summaryVerb: 'Annotated',
      commandName: 'node annotate',
      describeNoChanges: (_, { findings }) =>
        findings.length > 0 ? 'See the warning above.' : "The Node's annotations match its lease.",
      plan: (state) => planLocalNodeAnnotations(state, site, host),
      adviseOnWrites: (report) => adviseOnNewAnnotations(report, site),
    };
    return executeJob(job, providers, options, observed);
  });
}

const POLL_INTERVAL_MS = 250;
const ETCD_RETRY_INTERVAL_MS = 1000;

/** Waiting does not help after these failures, and each login costs etcd a password hash. */
const CREDENTIAL_FAILURES: readonly StoreFailure[] = [
  'auth-needed',
  'auth-failed',
  'permission-denied',
];

/**
 * Waits until flanneld has created the local VXLAN device and published its MAC address in a lease. At boot, etcd may still be starting.
 *
 * @throws CliError (exit 1) on timeout, or if etcd rejects the credentials
 */
async function waitForVtep(
  { etcd, nodes }: AnnotateProviders,
  timeoutMs: number,
  { clock, env }: Runtime,
): Promise<LocalVtep> {
  const deadline = clock.monotonicMs() + timeoutMs;
  const isTimeLeft = () => clock.monotonicMs() < deadline;
  for (;;) {
    const observed = await etcd.read().catch((error: unknown) => {
      if (isTimeLeft() && mayBecomeReadable(error)) return null;
      throw error;
    });
    if (observed === null) {
      await clock.sleep(ETCD_RETRY_INTERVAL_MS);
      continue;
    }

    const reading = await readLocalVtep(observed.keys, () => nodes.read(), env);
    if (reading.vtep !== null) return reading.vtep;
    if (!isTimeLeft()) {
      const message = `Timed out waiting for flanneld. ${reading.pendingStep} Nothing was changed.`;
      throw new CliError(message, {
        fix: 'Check that flanneld is running on this host, or increase --wait.',
      });
    }
    await clock.sleep(POLL_INTERVAL_MS);
  }
}

function mayBecomeReadable(error: unknown): boolean {
  if (error instanceof StoreError) return !CREDENTIAL_FAILURES.includes(error.failure);
  return error instanceof CliError && error.exit === EXIT.failed;
}
