import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { CliError } from '../../core/model/errors.ts';
import { getKnownEtcdLeases } from '../../core/model/state.ts';
import { type ActiveCondition, CONDITION_KEYS } from '../../core/model/watch-status.ts';
import { hasPodRoutes } from '../../core/site/site.ts';
import {
  getKubernetesProvider,
  getRequiredProvider,
  withProviders,
} from '../../engine/providers.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { LoginHistory } from '../../providers/bigip/login-history.ts';
import type { EtcdProvider } from '../../providers/etcd/provider.ts';
import { BigipPoller } from './bigip-poller.ts';
import { createClusterIdReporter } from './cluster-id.ts';
import type { Diagnoser } from './diagnoser.ts';
import { DiagnosisLoop } from './diagnosis-loop.ts';
import { checkEmptyPrefix, checkUnreadableSubnetKeys } from './leases/etcd-conditions.ts';
import { createLeaseReconciler } from './leases/lease-reconciler.ts';
import { MatchedEntries } from './leases/matched-entries.ts';
import { monitorOtherStore } from './leases/other-store-monitor.ts';
import { OutdatedLeases } from './leases/outdated-leases.ts';
import { RestartReminder } from './leases/restart-reminder.ts';
import { ConditionTracker, type WatchLogger } from './log.ts';
import { reportMissingAccess } from './missing-access.ts';
import { ClusterSupportMonitor } from './nodes/cluster-support.ts';
import { NodeFeed } from './nodes/node-feed.ts';
import { NodeReconciler } from './nodes/node-reconciler.ts';
import type { WatchPage } from './page.ts';
import { PoolMonitor } from './pools/pool-monitor.ts';
import { SliceReader } from './pools/slice-reader.ts';
import { RestoreHistory } from './restore-history.ts';
import { PruneReconciler } from './routes/prune-reconciler.ts';
import { RouteReconciler } from './routes/route-reconciler.ts';
import { RoutedUnit } from './routes/routed-unit.ts';
import { limitWaitForFirstReads } from './routes/slow-units.ts';
import type { WatchedSite, WatchService } from './service.ts';
import { type Reconciler, WatchSession } from './session.ts';
import { serveStatusEndpoints } from './status/health.ts';
import { createWatchMetrics } from './status/metrics.ts';
import { RETRY_INTERVAL_MS } from './timing.ts';
import { UnsavedChanges } from './unsaved-changes.ts';
import { WritePause } from './write-pause.ts';

export interface WatchOptions
  extends Pick<WatchService, 'dryRun' | 'backupDir' | 'intervalMs' | 'pruneAfterMs'> {
  /** Names a file whose existence pauses all writes. */
  readonly pause: string | undefined;
  /** Sets the `HOST:PORT` for the status page, the health endpoints and the metrics. */
  readonly listen: string | undefined;
  readonly diagnoser: Diagnoser;
  readonly page: WatchPage;
}

/**
 * Reconciles a site continuously until the signal is aborted, by making the non-disruptive changes
 * that `apply` would make.
 *
 * @param loadSite reads the site file; it is called again after SIGHUP and whenever the file changes
 * @throws CliError if `watch` cannot start
 */
export async function watchSite(
  loadSite: () => Promise<WatchedSite>,
  options: WatchOptions,
  log: WatchLogger,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  const { listen, page, pause, diagnoser: _, ...settings } = options;
  const conditions = new ConditionTracker(log, runtime.clock, runtime.formatAdvice);
  const service: WatchService = {
    ...settings,
    runtime,
    conditions,
    metrics: createWatchMetrics(),
    pause: new WritePause(pause, conditions),
    lastLeases: new Map(),
    matchedEntries: new MatchedEntries(),
    outdatedLeases: new OutdatedLeases(),
    restartReminder: new RestartReminder(),
    leaseRestores: new RestoreHistory(runtime.clock),
    loginHistory: new LoginHistory(runtime.clock, true),
    unsavedChanges: new UnsavedChanges(runtime, conditions),
    recentRestores: [],
  };
  if (service.dryRun) log('info', 'Dry run: changes are logged but not written');

  let hasStarted = false;
  if (listen !== undefined) {
    const address = await serveStatusEndpoints(
      listen,
      service.metrics,
      () => getReadiness(service, hasStarted),
      (autoReload) =>
        page.render(listCurrentConditions(service), service.recentRestores, autoReload),
      signal,
    );
    log('info', `Serving the status page at http://${address}/`);
  }

  let sessionController = new AbortController();
  signal.addEventListener('abort', () => sessionController.abort());
  runtime.onHangUp(() => {
    service.leaseRestores.clear();
    service.loginHistory.clearRejections();
    sessionController.abort();
  });

  while (!signal.aborted) {
    sessionController = new AbortController();
    const isFirstSession = !hasStarted;
    try {
      const watched = await loadSite();
      const sessionEnded = runSession(watched, service, options, sessionController);
      hasStarted = true;
      await sessionEnded;
      if (!signal.aborted) conditions.log('info', await describeReload(watched));
    } catch (error) {
      if (isFirstSession || !(error instanceof CliError)) throw error;
      // Reconciliation stops until the site file is valid again.
      service.conditions.update('site file', [
        {
          about: 'site file',
          message: 'Reconciliation is suspended',
          reason: error.message,
          fix: error.fix,
        },
      ]);
      await runtime.clock.sleep(RETRY_INTERVAL_MS, sessionController.signal);
    }
  }
  log('info', 'Stopped');
}

async function describeReload(watched: WatchedSite): Promise<string> {
  if (!(await watched.isSiteFileUnchanged())) return 'Reloading, because the site file has changed';
  return watched.haveCredentialsChanged()
    ? 'Reloading, because a certificate, password file or kubeconfig has changed'
    : 'Reloading the site file';
}

function getReadiness(service: WatchService, hasStarted: boolean) {
  if (!hasStarted) return { isReady: false, notes: ['watch is starting.'] };
  const conditions = listCurrentConditions(service);
  return {
    isReady: conditions.every(({ isHarmless }) => isHarmless),
    isPaused: service.pause.isInEffect,
    // Each condition gets one line, even if its fix has several.
    notes: conditions.map(({ message }) => message.replace(/\n\s*/g, ' ')),
  };
}

function listCurrentConditions(service: WatchService): readonly ActiveCondition[] {
  service.pause.check();
  return service.conditions.all;
}

/** Runs all watchers and reconcilers for one version of the site file, until the controller is aborted. */
async function runSession(
  watched: WatchedSite,
  service: WatchService,
  { diagnoser, page }: WatchOptions,
  abortController: AbortController,
): Promise<void> {
  const { only: isSelected, access } = watched;
  await withProviders(access, service.runtime, async (providers) => {
    const session = new WatchSession(watched, providers, service, abortController);

    const kubernetes = getKubernetesProvider(access);
    const nodeFeed = kubernetes && new NodeFeed(session, kubernetes);
    // Leases in etcd prove that the CNI plugin is flannel, so only other clusters need to be checked for an unsupported plugin.
    const clusterSupport =
      kubernetes && storesSubnetsInKubernetes(watched.site)
        ? new ClusterSupportMonitor(session, kubernetes)
        : null;
    const pollers = createBigipPollers(session);
    const slices = new SliceReader(session);
    const poolMonitor = new PoolMonitor(session, pollers, slices);
    const restoresLeases = isSelected('etcd') && !storesSubnetsInKubernetes(watched.site);
    const reconcilers = [
      createClusterIdReporter(session),
      { runRound: async () => ({ conditions: session.clusterSelection.report(), isDone: true }) },
      ...(clusterSupport ? [clusterSupport] : []),
      ...(nodeFeed ? [new NodeReconciler(session, nodeFeed, pollers)] : []),
      ...(restoresLeases ? [createLeaseReconciler(session, pollers)] : []),
      ...pollers,
      ...createRouteReconcilers(session, pollers, clusterSupport, nodeFeed, slices),
    ];

    service.conditions.update('missing access', reportMissingAccess(access));
    reportFirstConnections(session, pollers);
    limitWaitForFirstReads(session);

    // An error in any of these loops is a bug and stops `watch`. Only errors of the diagnosis are tolerated.
    await Promise.all([
      followFiles(session),
      followEtcd(session),
      monitorOtherStore(session),
      poolMonitor.run(),
      ...pollers.map(({ pools }) => pools.run()),
      nodeFeed && session.waitForRead(nodeFeed.run()),
      ...reconcilers.map((reconciler) => session.reconcile(reconciler)),
      new DiagnosisLoop(session, diagnoser, page, poolMonitor).run(),
    ]).finally(async () => {
      abortController.abort();
      await Promise.all(pollers.map((poller) => poller.shutDown()));
      getRequiredProvider(access.etcd)?.abortRequests();
      await kubernetes?.abortRequests();
    });
  });
}

function reportFirstConnections(session: WatchSession, pollers: readonly BigipPoller[]): void {
  const { access } = session.watched;
  if (getRequiredProvider(access.etcd)) session.reportConnecting('etcd');
  if (getKubernetesProvider(access)) session.reportConnecting('kubernetes');
  for (const { name } of pollers) session.reportConnecting(name);
}

/** Creates a poller for every accessible BIG-IP. Even a BIG-IP without routes is polled, because its lease must match its tunnel. */
function createBigipPollers(session: WatchSession): BigipPoller[] {
  const { site, access } = session.watched;
  return site.bigips.flatMap(({ name }) => {
    const provider = access.bigips.get(name)?.provider;
    if (!provider) return [];
    provider.loginHistory = session.service.loginHistory;
    return new BigipPoller(session, provider);
  });
}

/** Creates the reconcilers that write routes and, with `--prune-after`, the one that deletes them. */
function createRouteReconcilers(
  session: WatchSession,
  pollers: readonly BigipPoller[],
  clusterSupport: ClusterSupportMonitor | null,
  nodeFeed: NodeFeed | null,
  slices: SliceReader,
): Reconciler[] {
  const routedNames = session.watched.site.bigips.filter(hasPodRoutes).map(({ name }) => name);
  const units = pollers
    .filter(({ name }) => routedNames.includes(name))
    .map((poller) => new RoutedUnit(session, poller));
  const { pruneAfterMs } = session.service;
  return [
    ...units.map(
      (unit) => new RouteReconciler(session, unit, units, clusterSupport, nodeFeed, slices),
    ),
    ...(pruneAfterMs === undefined
      ? []
      : [new PruneReconciler(session, units, clusterSupport, slices, pruneAfterMs)]),
  ];
}

/**
 * Reports a change of the pause file. Triggers a reload by ending the session when the site file changes, or when a credential file changes
 * while a connection is failing.
 */
async function followFiles(session: WatchSession): Promise<void> {
  const { watched, abortController } = session;
  const { signal } = abortController;
  while (!signal.aborted) {
    await session.clock.sleep(RETRY_INTERVAL_MS, signal);
    if (signal.aborted) return;
    session.service.pause.check();
    if (session.shouldReloadCredentials || !(await watched.isSiteFileUnchanged())) {
      abortController.abort();
    }
  }
}

/** Publishes the state of etcd to the session until the session ends, and reconnects after errors. */
async function followEtcd(session: WatchSession): Promise<void> {
  const { signal } = session.abortController;
  const etcd = getRequiredProvider(session.watched.access.etcd);
  while (etcd && !signal.aborted) {
    await session.waitForRead(consumeEtcdUpdates(etcd, session)).catch((error: unknown) => {
      if (!(error instanceof CliError)) throw error;
      if (!signal.aborted) session.recordConnectionStatus('etcd', error);
    });
    await session.clock.sleep(RETRY_INTERVAL_MS, signal);
  }
}

async function consumeEtcdUpdates(etcd: EtcdProvider, session: WatchSession): Promise<void> {
  for await (const result of etcd.follow(session.abortController.signal)) {
    // A read can outlast its session, and must not change the conditions of the next one.
    if (session.hasEnded) return;
    session.recordConnectionStatus('etcd', result.state === 'failed' ? result.why : null);
    // After a reconnect, the provider repeats its last result if nothing has changed.
    if (result.state !== 'read' || result === session.observed.etcd) continue;

    const { keys } = result.value;
    const { conditions, outdatedLeases, restartReminder } = session.service;
    conditions.update(CONDITION_KEYS.entries, checkUnreadableSubnetKeys(keys));
    conditions.update(CONDITION_KEYS.emptyPrefix, checkEmptyPrefix(keys, session.watched.site));
    conditions.update(CONDITION_KEYS.restoredEtcd, restartReminder.update(result));

    const { etcd: previous } = session.observed;
    const knownLeases = getKnownEtcdLeases(previous);
    const origin = result.isFromEvent ? 'event' : 'list';
    session.ledger.origins.recordLeases(origin, knownLeases, keys.leases);
    if (previous.state === 'read') session.leftoverMonitor.recordEtcdChange();
    const outdatedLeaseKeys = outdatedLeases.update(keys);
    const watchHistory = { ...session.observed.watchHistory, outdatedLeaseKeys };
    session.updateObserved({ etcd: result, watchHistory });
  }
}
