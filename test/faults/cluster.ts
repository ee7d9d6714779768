import { describe, expect, it } from 'vitest';
import type { CliResult } from '../support/cli/process.ts';
import { moveLeader, waitForLeader } from '../support/etcd/leadership.ts';
import type { Etcd, EtcdMember } from '../support/etcd/server.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ChunkCounter, type ProxyChunk, startProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';
import { checkConverged, checkErrorOutput } from './checks.ts';
import { FULL, LONG } from './extent.ts';
import { checkRun, listen, readStores, type Stage, stage } from './rig.ts';
import { type Api, type Scenario, scenarios } from './scenarios.ts';

/** What befalls members of the cluster while a command writes. */
interface Fault {
  readonly name: string;
  /** Which members it befalls, of the leader and its two followers. */
  readonly hits: (leader: EtcdMember, followers: readonly EtcdMember[]) => readonly EtcdMember[];
  readonly inject: (etcd: Etcd, members: readonly EtcdMember[]) => void;
  /** Whether it ends as soon as the command has noticed, or only after the command. */
  readonly passes?: boolean;
}

const freeze: Fault['inject'] = (_, members) => {
  for (const member of members) member.signal('SIGSTOP');
};
const kill: Fault['inject'] = (_, members) => {
  for (const member of members) member.signal('SIGKILL');
};

const FAULTS: readonly Fault[] = [
  { name: 'its leader freezes', hits: (leader) => [leader], inject: freeze },
  {
    name: 'a follower freezes',
    hits: (_, [follower]) => (follower ? [follower] : []),
    inject: freeze,
  },
  { name: 'its leader is killed', hits: (leader) => [leader], inject: kill },
  {
    name: 'a follower is killed',
    hits: (_, [follower]) => (follower ? [follower] : []),
    inject: kill,
  },
  {
    name: 'another member becomes its leader',
    hits: (_, [follower]) => (follower ? [follower] : []),
    inject: (etcd, [member]) => {
      if (member) moveLeader(etcd, member);
    },
  },
  {
    name: 'most members freeze and come back',
    hits: (leader, [follower]) => (follower ? [leader, follower] : []),
    inject: freeze,
    passes: true,
  },
  {
    name: 'most members are killed and come back',
    hits: (leader, [follower]) => (follower ? [leader, follower] : []),
    inject: kill,
    passes: true,
  },
];

async function heal(members: readonly EtcdMember[]): Promise<void> {
  for (const member of members) {
    member.signal('SIGCONT');
    await member.restart();
  }
}

/** Runs a scenario through a proxy before each member; calls back at one piece it sends. */
async function runThrough(
  etcd: Etcd,
  staged: Stage,
  { args }: Scenario,
  faultAtChunk: number,
  callback: (counter: ChunkCounter) => void,
): Promise<{ readonly result: CliResult; readonly counter: ChunkCounter }> {
  const counter: ChunkCounter = { server: 0, client: 0 };
  const pass = ({ to, number }: ProxyChunk) => {
    if (to === 'server' && number === faultAtChunk) callback(counter);
    return undefined;
  };
  const proxies = await Promise.all(
    etcd.endpoints.map((endpoint) => startProxy(endpoint, { pass, counter })),
  );
  const result = await staged.run(
    args,
    proxies.map(({ endpoint }) => endpoint),
  );
  await Promise.all(proxies.map((proxy) => proxy.stop()));
  return { result, counter };
}

/** Freezes, kills and restarts members of a real cluster while every writing command writes. */
export function clusterSuite(api: Api): void {
  const etcd = useEtcd({ members: 3, v2: true });

  /** Of the conversation, how much has gone by when the fault comes: most of the start only reads. */
  const MOMENTS = FULL ? [0.55, 0.8] : [0.65];
  const CASES = scenarios(api).flatMap((scenario, i) =>
    (FULL ? FAULTS : FAULTS.slice(i % FAULTS.length, (i % FAULTS.length) + 1)).map((fault) => ({
      scenario,
      fault,
    })),
  );

  describe(`a cluster that fails during a write to etcd ${api}`, () => {
    it.for(CASES)(
      '$scenario.name while $fault.name loses nothing, and a second run converges',
      LONG,
      async ({ scenario, fault }) => {
        const failures: string[] = [];
        let injected = 0;
        const clean = await runThrough(etcd, await stage(etcd, scenario), scenario, 0, () => {});
        expect(clean.result).toEndWith(0);

        for (const moment of MOMENTS) {
          const { leader, followers } = await waitForLeader(etcd);
          const hit = fault.hits(leader, followers);
          const witness = followers.find((member) => !hit.includes(member)) ?? leader;
          const faultAtChunk = Math.ceil(clean.counter.server * moment);
          const where = `${scenario.name}, ${fault.name} at piece ${faultAtChunk}`;
          const staged = await stage(etcd, scenario);
          const stopListening = await listen(witness.endpoint, api);
          let passing: Promise<void> | undefined;
          let hasEnded = false;
          const { result } = await runThrough(etcd, staged, scenario, faultAtChunk, (counter) => {
            fault.inject(etcd, hit);
            // The proxy ignores an error of this callback, so only a fault that has succeeded is counted.
            injected += 1;
            if (fault.passes) passing = pass(hit, counter, () => hasEnded);
          });
          hasEnded = true;
          await passing;
          await heal(hit);
          await waitForLeader(etcd);
          checkErrorOutput(failures, where, result);
          if (result.code === 0)
            checkConverged(failures, where, await readStores(etcd), scenario.after);
          await checkRun(failures, where, etcd, staged, scenario);
          await stopListening(failures, where);
        }
        expect(failures).toEqual([]);
        expect(injected).toBeGreaterThan(0);
      },
    );
  });

  /** Lets members come back as soon as the command has tried again, or has ended. */
  async function pass(
    members: readonly EtcdMember[],
    counter: ChunkCounter,
    hasEnded: () => boolean,
  ): Promise<void> {
    const sent = counter.server;
    await waitUntil('the command to notice', () => counter.server > sent || hasEnded());
    await heal(members);
  }
}
