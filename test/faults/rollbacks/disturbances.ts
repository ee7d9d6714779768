import { NO_CREDENTIALS } from '../../support/bigip/site.ts';
import type { CliResult } from '../../support/cli/process.ts';
import { type RollbackSite, type Scenario, TUNNEL } from './rollback-site.ts';
import type { SiteState } from './site-state.ts';

/** What an undisturbed rollback has shown about a scenario. */
export interface Baseline {
  readonly start: SiteState;
  readonly end: SiteState;
  readonly status: CliResult['code'];
  readonly writeCount: number;
}

/** One thing that can go wrong, at each of several writes or units. */
export interface Disturbance {
  readonly name: string;
  /** Set if the disturbance is impossible after `remove`, which has deleted the tunnels. */
  readonly needsTunnel?: true;
  countPoints(baseline: Baseline): number;
  /** Returns the exit status of the disturbed rollback. The default is 1. */
  getStatus?(baseline: Baseline, point: number, scenario: Scenario): CliResult['code'];
  /** Runs the rollback with the disturbance at one point, and then ends the disturbance. */
  disturb(site: RollbackSite, point: number): Promise<CliResult>;
}

/**
 * Extends the site's hook for the duration of one rollback.
 *
 * @param mustRefuse gets the number of each write, counted from 0
 */
async function rollBackWithHook(
  site: RollbackSite,
  mustRefuse: (write: number) => boolean,
  termination = new AbortController().signal,
): Promise<CliResult> {
  const { beforeWrite } = site;
  let writeCount = 0;
  site.beforeWrite = async () => {
    const write = writeCount++;
    await beforeWrite?.();
    return mustRefuse(write);
  };
  const result = await site.rollBack({ termination });
  site.beforeWrite = beforeWrite;
  return result;
}

const REFUSED_WRITE: Disturbance = {
  name: 'a refused write',
  countPoints: ({ writeCount }) => writeCount,
  disturb: (site, point) => rollBackWithHook(site, (write) => write === point),
};

export const CTRL_C: Disturbance = {
  name: 'Ctrl-C',
  countPoints: ({ writeCount }) => writeCount,
  // The current writes are finished first, so Ctrl-C at the last ones stops nothing. A pair's Nodes are patched at the same time.
  getStatus({ writeCount, status, start }, point, { run, store }) {
    const endsWithNodePatches = run === 'apply --replace' && store === 'kubernetes';
    const lastWriteCount = endsWithNodePatches ? start.units.length : 1;
    return point >= writeCount - lastWriteCount ? status : 130;
  },
  disturb(site, point) {
    const interrupt = new AbortController();
    const interruptAtPoint = (write: number) => {
      if (write === point) interrupt.abort();
      return false;
    };
    return rollBackWithHook(site, interruptAtPoint, interrupt.signal);
  },
};

export const STOPPED_UNIT: Disturbance = {
  name: 'a stopped unit',
  countPoints: ({ start }) => start.units.length,
  async disturb(site, unit) {
    await site.getDevice(unit).stop();
    const result = await site.rollBack();
    await site.getDevice(unit).listen();
    return result;
  },
};

export const BLOCKED_TUNNEL: Disturbance = {
  name: 'another self IP on a tunnel',
  needsTunnel: true,
  countPoints: ({ start }) => start.units.length,
  async disturb(site, unit) {
    site.getDevice(unit).put('net/self', { name: 'other', address: '10.99.0.1/24', vlan: TUNNEL });
    const result = await site.rollBack();
    site.getDevice(unit).drop('net/self/~Common~other');
    return result;
  },
};

const MISSING_CREDENTIALS: Disturbance = {
  name: 'missing credentials',
  countPoints: () => 1,
  disturb: (site) => site.rollBack({ env: NO_CREDENTIALS }),
};

export const DISTURBANCES: readonly Disturbance[] = [
  REFUSED_WRITE,
  CTRL_C,
  STOPPED_UNIT,
  BLOCKED_TUNNEL,
  MISSING_CREDENTIALS,
];
