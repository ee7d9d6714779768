import { describe, expect, it } from 'vitest';
import type { CliProcess } from '../support/cli/process.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ProxyChunk, startProxy } from '../support/network/proxy.ts';
import { checkConverged } from './checks.ts';
import { FULL, LONG, some } from './extent.ts';
import { checkRun, listen, readStores, type Stage, stage } from './rig.ts';
import { type Api, type Scenario, scenarios } from './scenarios.ts';

/**
 * Where a command is killed: at which piece of its conversation with etcd, and how much of that piece
 * still arrives. Between two of these points it makes one system call at most that writes to etcd.
 */
interface Point {
  readonly to: ProxyChunk['to'];
  readonly number: number;
  readonly portion: 'none' | 'half';
}

const describePoint = ({ to, number, portion }: Point) =>
  `${portion === 'half' ? 'in the middle of' : 'before'} piece ${number} to ${to}`;

/** Runs a scenario through a proxy; kills it when the proxy comes to the point. */
async function runThrough(etcd: Etcd, staged: Stage, { args }: Scenario, point: Point | null) {
  const pieces: ProxyChunk[] = [];
  let running: CliProcess | undefined;
  const proxy = await startProxy(etcd.endpoints[0] ?? '', {
    pass: async (piece) => {
      pieces.push(piece);
      if (piece.to !== point?.to || piece.number !== point.number) return undefined;
      running?.child.kill('SIGKILL');
      await running?.result;
      return point.portion === 'half' ? Math.ceil(piece.data.length / 2) : 0;
    },
  });
  if (point) running = staged.start(args, [proxy.endpoint]);
  const result = await (running?.result ?? staged.run(args, [proxy.endpoint]));
  await proxy.stop();
  return { result, pieces };
}

/**
 * Every point at which the conversation of an undisturbed run can be cut off. A question that is asked
 * again and again, until a key has expired, is cut off the first time only.
 */
function listKillPoints(pieces: readonly ProxyChunk[]): Point[] {
  let lastRequest: Buffer | undefined;
  let isRepeated = false;
  return pieces.flatMap(({ to, number, data }): Point[] => {
    if (to === 'server') {
      isRepeated = lastRequest?.equals(data) ?? false;
      lastRequest = data;
    }
    if (isRepeated) return [];
    const arrivals = to === 'server' ? (['none', 'half'] as const) : (['none'] as const);
    return arrivals.map((portion) => ({ to, number, portion }));
  });
}

/** Kills every writing command at every point of its conversation with etcd. */
export function killSuite(api: Api): void {
  const etcd = useEtcd({ v2: true });

  describe(`killed at any point of its traffic with etcd ${api}`, () => {
    it.for(scenarios(api))(
      '$name leaves old or new values, and a second run converges',
      LONG,
      async (scenario) => {
        const failures: string[] = [];
        let killed = 0;
        const clean = await runThrough(etcd, await stage(etcd, scenario), scenario, null);
        expect(clean.result).toEndWith(0);
        checkConverged(failures, 'undisturbed', await readStores(etcd), scenario.after);

        const points = listKillPoints(clean.pieces);
        // Most of the start only reads.
        const worst = FULL ? points : points.slice(points.length / 2);
        for (const point of some(worst, 2)) {
          const where = `${scenario.name}, killed ${describePoint(point)}`;
          const staged = await stage(etcd, scenario);
          const stopListening = await listen(etcd.endpoints[0] ?? '', api);
          const { result } = await runThrough(etcd, staged, scenario, point);
          // A run may need a piece less than the one before it, and come through.
          if (result.signal === 'SIGKILL') killed += 1;
          await checkRun(failures, where, etcd, staged, scenario);
          await stopListening(failures, where);
        }
        expect(failures).toEqual([]);
        expect(killed).toBeGreaterThan(0);
      },
    );
  });
}
