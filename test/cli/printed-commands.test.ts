import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

/** Names that a shell, the option parser or a terminal would misinterpret. */
const NAMES = [
  '10.244.130.0-24\r',
  '10.244.131.0-24\n',
  '\t',
  '-x',
  "it's $HOME",
  'b\\n',
  '10.244.120.0/24',
];

it('the commands that diff prints name exactly the keys that they are about', async () => {
  const names = [...NAMES, '10.244.120.0-24'].map((name) => `subnets/${name}`);
  const store = storeWith(
    Object.fromEntries(names.map((name) => [name, '{"PublicIP":"10.1.10.9"}'])),
  );
  const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML, 'store.json': store });
  const env = { ETCDCTL_ENDPOINTS: 'file:store.json' };

  const { stdout } = await runBuiltCli(['diff', '--only', 'etcd', '-o', 'json'], { cwd, env });

  const { problems } = JSON.parse(stdout) as { problems: { rule: string; fix: string }[] };
  const commands = problems
    .filter(({ rule }) => rule === 'key-unreadable')
    .map(({ fix }) => /^Run `(.*)` to delete the key\. Then restart/.exec(fix)?.[1]);
  // A shell splits them into words, and this process runs them.
  const shell = `flannel-bigip() { printf '%s\\0' "$@" --dry-run -o json; }\n`;
  const removed = new Set<string>();
  for (const command of commands) {
    const words = execFileSync('bash', ['-c', `${shell}${command}`], { cwd, encoding: 'utf8' });
    const { stdout: plan } = await runBuiltCli(words.split('\0').slice(0, -1), { cwd, env });
    const { changes } = JSON.parse(plan) as { changes: { object: string }[] };
    for (const { object } of changes) removed.add(object);
  }
  expect([...removed].toSorted()).toEqual(
    NAMES.map((name) => `${ETCD_PREFIX}/subnets/${name}`).toSorted(),
  );
});

it('suggested commands repeat the --file option', async () => {
  const store = storeWith(
    { config: CONFIG_VALUE },
    { 'subnets/10.244.100.0-24': nodeLease('10.1.10.21', '5a:7d:2e:91:0c:21') },
  );
  const cwd = temporaryFolder({
    'other.yaml': `${DEFAULT_SITE_YAML}etcd: { endpoints: ["file:store.json"] }\n`,
    'store.json': store,
  });
  const advice =
    "`flannel-bigip list --file other.yaml` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply --file other.yaml`";
  expect((await runBuiltCli(['diff', '-f', 'other.yaml'], { cwd })).stdout).toContain(advice);
});
