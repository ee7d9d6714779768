/** Runs `watch`. It makes no diagnosis, which would take most of the time, and its status page only records the conditions. */

import { createSiteFileCheck } from '../../../src/commands/watch/file-changes.ts';
import type { WatchLogger } from '../../../src/commands/watch/log.ts';
import type { WatchPage } from '../../../src/commands/watch/page.ts';
import { watchSite } from '../../../src/commands/watch/watch.ts';
import { openSiteProviders, parseProviderFilter } from '../../../src/engine/connect/providers.ts';
import { loadSite } from '../../../src/engine/connect/site-file.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import type { SimulationEvent } from '../histories/history.ts';
import { Actor } from '../oracle/actor.ts';
import { PRUNE_AFTER_MS } from '../oracle/convergence.ts';
import { POLL_INTERVAL_MS } from '../oracle/healing.ts';
import { SITE_NAME } from '../world/world.ts';
import { createTransport, type Stage } from './network.ts';
import { createProcessRuntime, ProcessClock } from './process.ts';
import { type SiteFolder, WATCH_BACKUPS } from './site-folder.ts';

export function startWatch(
  stage: Stage,
  folder: SiteFolder,
  { prunes, isDryRun = false }: Extract<SimulationEvent, { type: 'watch' }>,
): Actor {
  const { world, oracle } = stage;
  const words = prunes ? ['watch', '--prune-after', `${PRUNE_AFTER_MS / 1000}s`] : ['watch'];
  const actor = new Actor(words, SITE_NAME, world.clock);
  world.log(`$ flannel-bigip ${words.join(' ')}`);
  oracle.recordStart(actor);

  const clock = new ProcessClock(world.clock, actor);
  const transport = createTransport(stage, actor, clock);
  const runtime = createProcessRuntime({ actor, clock, transport, folder, user: null });
  const log: WatchLogger = (level, message, { reason = '' } = {}) => {
    if (level !== 'info') world.log(`watch logs: ${message}. ${reason}`);
  };
  const page: WatchPage = {
    update(_diagnosis, conditions) {
      actor.conditions = conditions;
      if (conditions.every(({ isHarmless }) => isHarmless)) actor.firstReadAt ??= world.now;
      return false;
    },
    releaseDiagnosis: () => undefined,
    render: () => '',
  };
  const options = {
    diagnoser: { diagnose: () => null, remember: () => undefined },
    page,
    listen: undefined,
    dryRun: isDryRun,
    pause: undefined,
    backupDir: WATCH_BACKUPS,
    intervalMs: POLL_INTERVAL_MS,
    pruneAfterMs: prunes ? PRUNE_AFTER_MS : undefined,
  };

  watchSite(() => openSite(runtime), options, log, runtime, runtime.signal).catch(
    (error: Error) => {
      actor.isRunning = false;
      oracle.report('crash', `watch stopped: ${error.stack}`);
    },
  );
  return actor;
}

async function openSite(runtime: Runtime) {
  const flags = { file: `${SITE_NAME}.yaml` };
  const loaded = await loadSite(flags, runtime);
  const only = parseProviderFilter(undefined, loaded.site.bigips);
  return {
    site: loaded.site,
    only,
    access: await openSiteProviders({}, loaded, only, runtime),
    isSiteFileUnchanged: createSiteFileCheck(loaded.file, loaded.text, runtime),
    haveCredentialsChanged: () => false,
  };
}
