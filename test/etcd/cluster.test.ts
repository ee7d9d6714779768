import { describe, expect, it } from 'vitest';
import type { EtcdConnection } from '../../src/providers/etcd/connection.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { waitForLeader } from '../support/etcd/leadership.ts';
import type { EtcdMember } from '../support/etcd/server.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { waitUntil } from '../support/wait.ts';

/** The default of the command line: everything has to succeed within it. */
const TIMEOUT = 10_000;

let count = 0;

const cluster = useEtcd({ members: 3, v2: true });

/** The connection whose endpoint list has the member at this position. */
function connectionWith(member: EtcdMember, position: number): EtcdConnection {
  const others = cluster.members
    .filter((candidate) => candidate !== member)
    .map((candidate) => candidate.endpoint);
  const endpoints = others.toSpliced(position, 0, member.endpoint);
  return createEtcdTestConnection(endpoints, { timeout: TIMEOUT, prefix: `/site-${++count}` });
}

/** Opens the store, creates the config, updates it, and is refused with an outdated revision. */
async function exerciseStore(connection: EtcdConnection, api: 'v2' | 'v3'): Promise<unknown[]> {
  const { store, snapshot } = await openStore(connection, api);
  const config = { key: `${connection.prefix}/config`, configRevision: null };
  const absent = { liveValue: null, revision: null };
  const created = await store.write({ ...config, ...absent, value: 'first' });
  const revision = created.outcome === 'done' ? created.revision : 'none';
  const updated = await store.write({ ...config, liveValue: 'first', revision, value: 'second' });
  const outdated = await store.write({ ...config, liveValue: 'first', revision, value: 'third' });
  const { config: finalConfig } = await store.read();
  store.close();
  return [snapshot.config, created.outcome, updated.outcome, outdated.outcome, finalConfig?.value];
}

const EXPECTED_OUTCOMES = [null, 'done', 'done', 'stale', 'second'];

async function findMember(isLeader: boolean): Promise<EtcdMember> {
  const { leader, followers } = await waitForLeader(cluster);
  return isLeader ? leader : followers[0];
}

describe.each([
  { role: 'leader', isLeader: true },
  { role: 'follower', isLeader: false },
])('a cluster whose $role has frozen', ({ isLeader }) => {
  it.each([0, 1, 2])(
    'is read and written when the frozen member is endpoint number %i',
    async (position) => {
      const member = await findMember(isLeader);
      const [v2Connection, v3Connection] = [
        connectionWith(member, position),
        connectionWith(member, position),
      ];
      member.signal('SIGSTOP');
      try {
        expect(
          await Promise.all([exerciseStore(v2Connection, 'v2'), exerciseStore(v3Connection, 'v3')]),
        ).toEqual([EXPECTED_OUTCOMES, EXPECTED_OUTCOMES]);
      } finally {
        member.signal('SIGCONT');
      }
    },
  );
});

describe('a cluster of which members were killed', () => {
  let killed: EtcdMember;

  it('is read and written during and after the election, whichever endpoint was killed', async () => {
    const member = await findMember(true);
    killed = member;
    member.signal('SIGKILL');
    for (const position of [0, 1, 2]) {
      const [v2Connection, v3Connection] = [
        connectionWith(member, position),
        connectionWith(member, position),
      ];
      expect(
        await Promise.all([exerciseStore(v2Connection, 'v2'), exerciseStore(v3Connection, 'v3')]),
      ).toEqual([EXPECTED_OUTCOMES, EXPECTED_OUTCOMES]);
    }
  });

  it('reports the loss of quorum', async () => {
    const [survivor, ...others] = cluster.members.filter((member) => member !== killed);
    for (const member of others) member.signal('SIGKILL');
    const endpoint = survivor?.endpoint ?? '';
    await waitUntil('the survivor to know', async () => {
      return (await fetch(`${endpoint}/v2/members/leader`)).status === 503;
    });
    const connection = createEtcdTestConnection([endpoint], { timeout: TIMEOUT });
    for (const api of ['v2', 'v3', 'auto'] as const) {
      expect(await captureStoreError(openStore(connection, api))).toBe(
        `no-leader: etcd at ${new URL(endpoint).host} has no leader. A majority of its members are down or unreachable. Restore the other etcd members.`,
      );
    }
  });

  it('lists every endpoint with the reason for its failure', async () => {
    const survivor = cluster.members.find((member) => member !== killed)?.endpoint ?? '';
    const dead = cluster.endpoints.filter((endpoint) => endpoint !== survivor);
    const hosts = [...dead, survivor].map((endpoint) => new URL(endpoint).host);
    const connection = createEtcdTestConnection([...dead, survivor], { timeout: TIMEOUT });
    expect(await captureStoreError(openStore(connection, 'v3'))).toBe(
      `no-leader: All 3 etcd endpoints (${hosts.join(', ')}) failed. ` +
        `Cannot connect to etcd at ${hosts[0]}: the connection was refused. ` +
        `Cannot connect to etcd at ${hosts[1]}: the connection was refused. ` +
        `etcd at ${hosts[2]} has no leader. A majority of its members are down or unreachable. ` +
        'Restore the other etcd members.',
    );
  });
});
