/** Starts simulated clusters, and collects the alarms that `doctor` and the alert rules raise about them. */
import { afterEach, expect } from 'vitest';
import type { AccountRestrictions } from '../bigip/restrictions.ts';
import { useBigipSimulators } from '../bigip/use-simulators.ts';
import { buildFlannelKeys } from '../etcd/etcd-site.ts';
import { createEtcdTestClient } from '../etcd/test-client.ts';
import { useEtcd } from '../etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../kubernetes/api-server.ts';
import { useWatchedSites } from '../kubernetes/watched-site.ts';
import { listFiringAlerts } from '../promtool.ts';
import { waitUntil } from '../wait.ts';
import { type Setup, SimulatedCluster } from './cluster.ts';
import { createMachine, type Machine } from './machine.ts';

const INTERVAL_MS = 600_000;

export type Watch = Awaited<ReturnType<ReturnType<typeof useWatchedSites>['startWatch']>>;

interface ClusterOptions {
  readonly extraMachines?: readonly Machine[];
  readonly restrictions?: AccountRestrictions;
}

export function useSimulatedClusters() {
  const etcd = createEtcdTestClient(useEtcd(), 'v3');
  const startDevice = useBigipSimulators();
  const servers: ApiServer[] = [];
  afterEach(async () => {
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });
  const watchedSites = useWatchedSites();

  /** Starts a cluster in which the BIG-IP reaches the pods on node-151, node-152 and the extra machines. */
  async function startCluster(
    setup: Setup,
    { extraMachines = [], restrictions = {} }: ClusterOptions = {},
  ) {
    await etcd.fill(setup.leases === 'etcd' ? buildFlannelKeys({}) : {});
    const server = await startApiServer();
    servers.push(server);
    const pingedAddresses: string[] = [];
    const isAnswering = (address: string): boolean => {
      pingedAddresses.push(address);
      return cluster.repliesToBigip(address);
    };
    const device = await startDevice({ macDelay: 0, isAnswering, restrictions });
    const cluster = new SimulatedCluster(setup, device, server, etcd);

    const machines = [createMachine(151, 23), createMachine(152, 61), ...extraMachines];
    for (const machine of machines) await cluster.boot(machine);
    await cluster.run('apply', '--yes');
    for (const machine of machines) cluster.startPods(machine);
    expect(cluster.listUnreachablePods()).toEqual([]);
    return Object.assign(cluster, { pingedAddresses });
  }

  const startWatch = ({ site }: SimulatedCluster, ...flags: string[]) =>
    watchedSites.startWatch(site, `--interval=${INTERVAL_MS / 1000}s`, ...flags);

  return { startCluster, startWatch };
}

export function waitForPoolRead(watch: Watch, afterMs = 0): Promise<boolean> {
  return waitUntil('a read of the pools', async () => {
    const [, seconds] =
      /last_read_timestamp_seconds\{.*\} (\S+)/.exec(await watch.fetchMetrics()) ?? [];
    return Number(seconds) * 1000 > afterMs;
  });
}

/** Skips two intervals, because the metrics show an outage only after a second read of the pools. */
export async function readPoolsTwice(watch: Watch): Promise<void> {
  await waitForPoolRead(watch);
  for (let read = 0; read < 2; read++) {
    const time = watch.clock.now().getTime();
    watch.clock.advance(INTERVAL_MS);
    await waitForPoolRead(watch, time + INTERVAL_MS / 2);
  }
}

/** Lists the names of the critical alerts that the shipped rules raise if the current metrics last. */
export async function listCriticalAlerts(watch: Watch): Promise<string[]> {
  const metrics = await watch.fetchMetrics();
  expect(metrics).toContain('flannel_bigip_ready_nodes_unreachable{bigip="bigip-1"}');
  return listCriticalAlertsForMetrics(metrics);
}

export function listCriticalAlertsForMetrics(metrics: string): string[] {
  const [alerts = []] = listFiringAlerts([metrics]);
  const criticalAlerts = alerts.filter(({ severity }) => severity === 'critical');
  return [...new Set(criticalAlerts.map(({ alertname = '' }) => alertname))].toSorted();
}

interface DoctorCheck {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly rule?: string;
}

/** Runs all checks of `doctor` but those of this host, which is not part of the cluster. */
export async function runDoctor(
  { site, setup }: SimulatedCluster,
  parts = setup.leases === 'etcd' ? 'etcd,nodes,bigip' : 'nodes,bigip',
) {
  const { code, stdout, stderr } = await site.run(['doctor', '--only', parts, '-o', 'json']);
  expect(stdout, stderr).not.toBe('');
  const checks: readonly DoctorCheck[] = JSON.parse(stdout).checks;
  const failures = checks.filter(({ status }) => status === 'fail');
  return { code, checks, failures: failures.map(({ id, message }) => `${id}: ${message}`) };
}
