import type { ReadableLease } from '../../core/flannel/lease.ts';
import type { RestoredObjects } from '../../core/model/watch-status.ts';
import type { ProviderFilter } from '../../core/plan/options.ts';
import type { Site } from '../../core/site/site.ts';
import type { ProviderAccess } from '../../engine/providers.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import type { LoginHistory } from '../../providers/bigip/login-history.ts';
import type { MatchedEntries } from './leases/matched-entries.ts';
import type { OutdatedLeases } from './leases/outdated-leases.ts';
import type { RestartReminder } from './leases/restart-reminder.ts';
import type { Ledger } from './ledger/ledger.ts';
import type { ConditionTracker } from './log.ts';
import type { RestoreHistory } from './restore-history.ts';
import type { WatchMetrics } from './status/metrics.ts';
import type { UnsavedChanges } from './unsaved-changes.ts';
import type { WritePause } from './write-pause.ts';

/** A loaded site file, with the providers that `watch` uses to reconcile it. */
export interface WatchedSite {
  readonly site: Site;
  readonly only: ProviderFilter;
  readonly access: ProviderAccess;
  /** The context of `KUBECONFIG` that is used although `kubernetes.context` names another one. */
  readonly substituteContext?: string | null;
  isSiteFileUnchanged(): Promise<boolean>;
  /** Returns whether a certificate, password file or kubeconfig has changed since the site was loaded. */
  haveCredentialsChanged(): boolean;
}

/** The state of `watch` that persists when the site file is reloaded. */
export interface WatchService {
  readonly runtime: Runtime;
  readonly conditions: ConditionTracker;
  readonly metrics: WatchMetrics;
  /** True if changes are only logged and counted, and never written. */
  readonly dryRun: boolean | undefined;
  readonly pause: WritePause;
  readonly backupDir: string | undefined;
  /** Sets how often the BIG-IPs are polled. */
  readonly intervalMs: number;
  /** Sets how long a subnet must have had no node before its routes are deleted. Undefined disables pruning. */
  readonly pruneAfterMs: number | undefined;
  /** Holds the last observed lease of each BIG-IP, by BIG-IP name. */
  readonly lastLeases: Map<string, ReadableLease>;
  readonly matchedEntries: MatchedEntries;
  readonly outdatedLeases: OutdatedLeases;
  readonly restartReminder: RestartReminder;
  /** Counts the restores of each BIG-IP's lease or Node, by BIG-IP name. SIGHUP clears the history. */
  readonly leaseRestores: RestoreHistory;
  /** Remembers which credentials a BIG-IP has rejected. SIGHUP clears the rejections. */
  readonly loginHistory: LoginHistory;
  readonly unsavedChanges: UnsavedChanges;
  /** The ledger of the latest session. Absent before the first one. */
  lastLedger?: Ledger;
  /** Lists the latest writes for the status page, newest first. */
  recentRestores: readonly RestoredObjects[];
}
