import type { ExitCode } from '../../../core/model/errors.ts';
import { unwrapReadResult } from '../../../core/model/state.ts';
import {
  describeRepairInSync,
  isRepairIncomplete,
  planHostRepair,
} from '../../../core/plan/host/repair.ts';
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
import type { EtcdProvider } from '../../../providers/etcd/provider.ts';
import { HostProvider } from '../../../providers/host/provider.ts';

/** Makes this host's routes, ARP entries and FDB entries match the leases. */
export function repairHost(
  site: Site | null,
  etcd: EtcdProvider,
  options: RunOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const access = {
    ...NO_PROVIDERS,
    etcd: openForReading(etcd),
    host: openForWriting(new HostProvider(runtime.clock)),
  };
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Repaired',
    describeNoChanges: ({ etcd, host }) =>
      describeRepairInSync(unwrapReadResult(host), unwrapReadResult(etcd).keys),
    isIncomplete: isRepairIncomplete,
    incompleteMessage:
      'A lease that shares its MAC still has no FDB entry of its own. See the warning above.',
    plan: ({ etcd, host }) =>
      planHostRepair(unwrapReadResult(host), unwrapReadResult(etcd).keys, site?.bigips ?? []),
  };
  return withProviders(access, runtime, (providers) => executeJob(job, providers, options));
}
