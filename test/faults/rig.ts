import { runCliFast } from '../support/cli/built-cli.ts';
import {
  type CliProcess,
  type CliResult,
  startCli,
  temporaryFolder,
} from '../support/cli/process.ts';
import { readV2Events, readV2Index, watchV3 } from '../support/etcd/events.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { ETCD_PREFIX } from '../support/sites.ts';
import { checkBackups, checkConverged, checkStopped } from './checks.ts';
import { type Api, FIRST_RUN, type Scenario, SITE_FILE, type Stores } from './scenarios.ts';

/** Short, so that thousands of writes end; longer than what etcd needs to deliver an event. */
const PACE = ['--settle', '20ms'];

/** A folder to run one scenario in, with the stores as they are before it. */
export interface Stage {
  readonly folder: string;
  /** Starts it as a process, which can be killed. */
  start(args: readonly string[], endpoints: readonly string[]): CliProcess;
  /** @param endpoints without them it goes past all proxies */
  run(args: readonly string[], endpoints?: readonly string[]): Promise<CliResult>;
}

/** Puts the stores into the state before the scenario. */
export async function stage(etcd: Etcd, scenario: Scenario): Promise<Stage> {
  const { first, before, hasNoSiteFile } = scenario;
  const folder = temporaryFolder(hasNoSiteFile ? {} : { 'flannel-bigip.yaml': SITE_FILE });
  let firstOutput = '';
  const fillInRun = (arg: string): string =>
    arg === FIRST_RUN ? JSON.parse(firstOutput).run : arg;
  const stageArgs = (args: readonly string[], endpoints: readonly string[]) => {
    const writes = !['diff', 'backup'].includes(args[0] ?? '');
    return [...args.map(fillInRun), '--endpoints', endpoints.join(','), ...(writes ? PACE : [])];
  };
  const staged: Stage = {
    folder,
    start: (args, endpoints) => startCli(stageArgs(args, endpoints), { cwd: folder }),
    run: (args, endpoints = etcd.endpoints) =>
      runCliFast(stageArgs(args, endpoints), { cwd: folder }),
  };
  if (first?.stores) {
    await fillBoth(etcd, first.stores);
    firstOutput = (await staged.run(first.args)).stdout;
  }
  await fillBoth(etcd, before);
  if (first && !first.stores) await staged.run(first.args);
  return staged;
}

async function fillBoth(etcd: Etcd, stores: Stores): Promise<void> {
  for (const api of ['v2', 'v3'] as const) await createEtcdTestClient(etcd, api).fill(stores[api]);
}

/** All keys of both stores. */
export async function readStores(etcd: Etcd): Promise<Stores> {
  const [v2, v3] = await Promise.all([
    createEtcdTestClient(etcd, 'v2').all(),
    createEtcdTestClient(etcd, 'v3').all(),
  ]);
  return { v2, v3 };
}

/**
 * Holds what a disturbed run has left against the scenario, runs the command once more, undisturbed,
 * and holds the stores against what it was to make of them.
 */
export async function checkRun(
  failures: string[],
  where: string,
  etcd: Etcd,
  { folder, run }: Stage,
  { args, retryArgs, before, after }: Scenario,
): Promise<void> {
  const interrupted = await readStores(etcd);
  checkStopped(failures, where, { before, interrupted, after });
  checkBackups(failures, where, folder, { before, interrupted });
  const second = await run(retryArgs ?? args);
  if (second.code !== 0) failures.push(`${where}: ${second.code}: ${second.stderr}`);
  checkConverged(failures, where, await readStores(etcd), after);
}

/** Watches the leases as a flanneld does; ends by saying what it would not have survived. */
export async function listen(
  endpoint: string,
  api: Api,
): Promise<(failures: string[], where: string) => Promise<void>> {
  if (api === 'v2') {
    const since = await readV2Index(endpoint);
    return async (failures, where) => {
      for (const { action, key, isFolder } of await readV2Events(endpoint, '', since)) {
        // Only these are known to every flanneld; a compareAndDelete deafens it for good.
        const isKnown = /^(create|set|update|compareAndSwap|expire)$/.test(action);
        // etcd 3.5.30 cannot let a folder expire. flanneld handles `delete` exactly like `expire`.
        const isFolderRemoval = action === 'delete' && isFolder;
        if (!isKnown && !isFolderRemoval)
          failures.push(`${where}: a flanneld on v2 saw ${action} of ${key}`);
      }
    };
  }
  const watch = await watchV3(endpoint, `${ETCD_PREFIX}/subnets/`);
  return async (failures, where) => {
    await watch.stop();
    for (const response of watch.responses) {
      // All but the first event of a response are lost to flanneld 0.18.0 to 0.21.2.
      if (response.length > 1) failures.push(`${where}: ${response.length} events at once on v3`);
    }
  };
}
