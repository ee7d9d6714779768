import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
  withReplacedList,
} from '../support/sites.ts';
import { checkErrorOutput } from './checks.ts';
import { FULL, LONG } from './extent.ts';
import { listen } from './rig.ts';

const WRITERS = 8;
const DURATION = FULL ? 30_000 : 1_000;

const CONFIG = `${ETCD_PREFIX}/config`;
const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const OTHER_SITE = DEFAULT_SITE_YAML.replace('2e:db:2e', '2e:db:77').replace(
  'SubnetMin: 10.244.10.0',
  'SubnetMin: 10.244.11.0',
);
const OTHER_CONFIG = CONFIG_VALUE.replace('10.244.10.0', '10.244.11.0');
const OTHER_LEASE = LEASE_VALUE.replace('2e:db:2e', '2e:db:77');
const REPLACING_LEASE = withReplacedList(LEASE_VALUE, '00:0c:29:2e:db:77');
const OTHER_REPLACING_LEASE = withReplacedList(OTHER_LEASE, '00:0c:29:2e:db:2e');
const FOREIGN: Keyspace = {
  '/somebody/else': { value: 'untouched', expires: false },
  [`${ETCD_PREFIX}/subnets/10.244.23.0-24`]: {
    value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'),
    expires: true,
  },
};
const DESIRED_KEYS: Keyspace = {
  ...FOREIGN,
  [CONFIG]: { value: CONFIG_VALUE, expires: false },
  [LEASE]: { value: LEASE_VALUE, expires: false },
};
/** The values that each key may have after the concurrent commands finish. */
const ALLOWED_VALUES: Readonly<Record<string, readonly (string | undefined)[]>> = {
  [CONFIG]: [CONFIG_VALUE, OTHER_CONFIG],
  [LEASE]: [undefined, LEASE_VALUE, OTHER_LEASE, REPLACING_LEASE, OTHER_REPLACING_LEASE],
};

function checkFinalKeys(failures: string[], finalKeys: Keyspace): void {
  for (const key of new Set([...Object.keys(finalKeys), ...Object.keys(FOREIGN)])) {
    const value = finalKeys[key]?.value;
    const description = `${key} is ${value}`;
    const possible = ALLOWED_VALUES[key];
    if (possible === undefined && value !== FOREIGN[key]?.value) failures.push(description);
    if (possible !== undefined && !possible.includes(value)) failures.push(description);
  }
}

const COMMANDS: readonly (readonly string[])[] = [
  ['apply', '--confirm=site-a', '-f', 'a.yaml'],
  ['apply', '--confirm=site-a', '-f', 'b.yaml'],
  ['apply', '--rewrite', '--confirm=site-a', '-f', 'a.yaml'],
  ['remove', '10.244.100.0/24', '--yes', '--ignore-not-found'],
  ['apply', '--prune', '--confirm=site-a', '-f', 'b.yaml'],
  ['restore', 'kept.json', '--confirm=site-a', '-f', 'a.yaml'],
];

describe.each(['v2', 'v3'] as const)(`${WRITERS} writers at once on etcd %s`, (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  it('leave unrelated keys unchanged, and write only complete values', LONG, async () => {
    const failures: string[] = [];
    const endpoint = etcd.endpoints[0] ?? '';
    const cwd = temporaryFolder({ 'a.yaml': DEFAULT_SITE_YAML, 'b.yaml': OTHER_SITE });
    const command = (args: readonly string[], writer = 0) => {
      const paced = args[0] === 'backup' ? [] : ['--settle', '20ms'];
      const state = { XDG_STATE_HOME: `${cwd}/state-${writer}` };
      const connectionArgs = ['--endpoints', endpoint, '--etcd-api', api, ...paced];
      return runCliFast([...args, ...connectionArgs], { cwd, env: state });
    };
    await createEtcdTestClient(etcd, api).fill(DESIRED_KEYS);
    await command(['backup', 'kept.json']);
    const stopListening = await listen(endpoint, api);
    const won = new Set<number>();
    const end = performance.now() + DURATION;

    async function write(writer: number): Promise<void> {
      for (let i = writer; performance.now() < end; i += 5) {
        const args = COMMANDS[i % COMMANDS.length] ?? [];
        const result = await command(args, writer);
        if (result.code === 0) won.add(i % COMMANDS.length);
        checkErrorOutput(failures, args.join(' '), result);
      }
    }
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));

    const finalKeys = await createEtcdTestClient(etcd, api).all();
    checkFinalKeys(failures, finalKeys);
    const last = await command(['apply', '--confirm=site-a', '-f', 'a.yaml']);
    const converged = await createEtcdTestClient(etcd, api).all();
    if (last.code !== 0) failures.push(`${last.code}: ${last.stderr}`);
    await stopListening(failures, `${WRITERS} writers`);

    expect(failures).toEqual([]);
    const hasReplacedMac = finalKeys[LEASE]?.value.includes('2e:db:77');
    const value = hasReplacedMac ? REPLACING_LEASE : LEASE_VALUE;
    expect(converged).toEqual({ ...DESIRED_KEYS, [LEASE]: { value, expires: false } });
    // Every command came through at least once: they hinder one another, but not for ever.
    expect(won.size).toBeGreaterThanOrEqual(FULL ? COMMANDS.length : 1);
  });
});
