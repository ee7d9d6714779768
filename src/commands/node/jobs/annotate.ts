import { isReadableLeaseValue } from '../../../core/flannel/lease.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { CliError, type ExitCode } from '../../../core/model/errors.ts';
import { formatFlannelDeviceName } from '../../../core/plan/host/pinned-device.ts';
import { planLocalNodeAnnotations } from '../../../core/plan/nodes/local-node.ts';
import { formatLeasePublicIP } from '../../../core/plan/nodes/match-nodes.ts';
import type { Site } from '../../../core/site/site.ts';
import type { Job } from '../../../engine/job.ts';
import {
  NO_PROVIDERS,
  openForReading,
  openForWriting,
  withProviders,
} from '../../../engine/providers.ts';
import { executeJob, type RunOptions, showPlan } from '../../../engine/run.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import type { EtcdProvider } from '../../../providers/etcd/provider.ts';
import { readVxlanDevice } from '../../../providers/host/vxlan.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import type { Clock } from '../../../util/clock.ts';

interface AnnotateOptions extends RunOptions {
  /** How long to wait for flanneld: the value of `--wait` as text and in milliseconds. Null to not wait. */
  readonly waitLimit: { readonly text: string; readonly ms: number } | null;
  /** If true, nothing is written, and drift results in exit code 2. */
  readonly check: boolean | undefined;
}

/** Sets flannel's annotations on this host's Node. */
export function annotateLocalNode(
  site: Site | null,
  { etcd, nodes }: { readonly etcd: EtcdProvider; readonly nodes: KubernetesProvider },
  options: AnnotateOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Annotated',
    commandName: 'node annotate',
    noChangesMessage: "The Node's annotations match its lease.",
    plan: (observed) => planLocalNodeAnnotations(observed, site),
  };

  const access = { ...NO_PROVIDERS, etcd: openForReading(etcd), nodes: openForWriting(nodes) };
  return withProviders(access, runtime, async (providers) => {
    const { waitLimit } = options;
    if (waitLimit !== null) {
      const label = `Waiting up to ${waitLimit.text} for flanneld to create its VXLAN device and lease`;
      await showWhileWaiting(runtime, label, waitForDevice(etcd, waitLimit.ms, runtime.clock));
    }
    if (options.check) return (await showPlan(job, providers, options)).code;
    return executeJob(job, providers, options);
  });
}

const POLL_INTERVAL_MS = 250;

/**
 * Waits until flanneld has created the local VXLAN device and published its MAC address in a lease.
 *
 * @throws CliError (exit 1) on timeout, or if etcd cannot be read
 */
async function waitForDevice(etcd: EtcdProvider, timeoutMs: number, clock: Clock): Promise<void> {
  const deadline = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const pendingStep = await describePendingFlanneldStep((await etcd.read()).keys);
    if (pendingStep === null) return;
    if (clock.monotonicMs() >= deadline) {
      throw new CliError(`Timed out waiting for flanneld. ${pendingStep} Nothing was changed.`, {
        fix: 'Check that flanneld is running on this host, or increase --wait.',
      });
    }
    await clock.sleep(POLL_INTERVAL_MS);
  }
}

/** Describes the first step that flanneld has not completed yet. Returns null if it is ready. */
async function describePendingFlanneldStep({
  config,
  leases,
}: DecodedSnapshot): Promise<string | null> {
  if (config === null) return 'etcd has no network config.';
  const name = formatFlannelDeviceName('ipv4', config.vxlan.vni);
  const device = await readVxlanDevice(name);
  if (device === null) return `The VXLAN device ${name} does not exist.`;

  const isPublished = leases.some(
    (lease) =>
      isReadableLeaseValue(lease.value) &&
      formatLeasePublicIP(lease) === device.local &&
      lease.value.vtepMAC === device.mac,
  );
  if (isPublished) return null;
  return `No lease has the IP ${device.local} and the MAC ${device.mac} of ${name}.`;
}
