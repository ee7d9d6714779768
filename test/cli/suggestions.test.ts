// An error for a likely guess names the command that does what the user meant.

import { describe, expect, it } from 'vitest';
import { clusterKeys, PEER_LEASE } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, LEASE_VALUE } from '../support/sites.ts';

const KEYS = clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE, 101: PEER_LEASE });

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');

const run = (line: string, cwd = temporaryFolder()) => runBuiltCli(line.split(' '), { cwd });
const runOnEtcd = (line: string, cwd?: string) =>
  run(`${line} --endpoints ${etcd.endpoints.join(',')}`, cwd);

/** Lists the commands that an error prints on lines of their own. */
const listCommands = ({ stderr }: { readonly stderr: string }) =>
  [...stderr.matchAll(/^ {2}flannel-bigip (.*)/gm)].map(([, line = '']) => line);

describe('validate', () => {
  it('answers --endpoints with a doctor command that works as printed', async () => {
    await store.fill(KEYS);
    const result = await runOnEtcd('validate --etcd-api v3');
    expect(result).toEndWith(64, { stderr: ['Unknown option --endpoints.'] });

    const [command = ''] = listCommands(result);
    expect(command).toMatch(/^doctor --only etcd --endpoints \S+ --etcd-api v3$/);
    expect(await run(command)).toEndWith(0);
  });

  it('repeats no password', async () => {
    const { stderr } = await run(
      'validate --endpoints https://root:secret@127.0.0.1:1 --user root:secret',
    );
    expect(stderr).toContain('doctor --only etcd');
    expect(stderr).not.toContain('secret');
  });

  it('still corrects a misspelled option of its own', async () => {
    expect(await run('validate --fixx')).toEndWith(64, { stderr: ['Did you mean --fix?'] });
  });
});
