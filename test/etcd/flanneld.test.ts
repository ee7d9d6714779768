import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { readV2Events, readV2Index, watchV3 } from '../support/etcd/events.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { ETCD_PREFIX, HA_PAIR_SITE_YAML } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const SECOND_LEASE = `${ETCD_PREFIX}/subnets/10.244.101.0-24`;

const COMMANDS = [
  ['apply', '--yes'],
  ['apply', '--yes', '--rewrite'],
  ['remove', 'bigip-1', 'bigip-2', '--yes'],
];

describe('the lease events that a watching flanneld receives', () => {
  /** An empty etcd and the command line that writes to this store of it. */
  async function begin(api: 'v2' | 'v3') {
    const etcd = await startEtcd({ v2: api === 'v2' });
    onTestFinished(() => etcd.stop());
    const [endpoint = ''] = etcd.endpoints;
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': HA_PAIR_SITE_YAML });
    const command = (...args: string[]) =>
      runCliFast([...args, '--endpoints', endpoint, '--etcd-api', api], { cwd });
    return { endpoint, command };
  }

  it('on v2 include none that would stop its watch, even for removals', async () => {
    const { endpoint, command } = await begin('v2');
    const since = await readV2Index(endpoint);

    for (const args of COMMANDS) expect(await command(...args)).toEndWith(0);

    expect(await readV2Events(endpoint, `${ETCD_PREFIX}/subnets`, since)).toEqual([
      { action: 'create', key: LEASE },
      { action: 'create', key: SECOND_LEASE },
      { action: 'compareAndSwap', key: LEASE },
      { action: 'compareAndSwap', key: SECOND_LEASE },
      { action: 'compareAndSwap', key: LEASE },
      { action: 'expire', key: LEASE },
      { action: 'compareAndSwap', key: SECOND_LEASE },
      { action: 'expire', key: SECOND_LEASE },
    ]);
  });

  it('on v3 arrive with exactly one subnet key per response', async () => {
    const { endpoint, command } = await begin('v3');
    const watch = await watchV3(endpoint, `${ETCD_PREFIX}/subnets/`);

    for (const args of COMMANDS) expect(await command(...args)).toEndWith(0);
    await waitUntil('the last event', () => watch.responses.flat().length >= 6);
    await watch.stop();

    expect(watch.responses).toEqual([
      [{ type: 'Put', key: LEASE }],
      [{ type: 'Put', key: SECOND_LEASE }],
      [{ type: 'Put', key: LEASE }],
      [{ type: 'Put', key: SECOND_LEASE }],
      [{ type: 'Delete', key: LEASE }],
      [{ type: 'Delete', key: SECOND_LEASE }],
    ]);
  });
});
