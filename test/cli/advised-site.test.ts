// With --file and connection flags, every printed command that reads a site must address the same site.
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { parseCommandLine } from '../../src/cli/main.ts';
import { systemClock } from '../../src/system-clock.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { createTestRuntime } from '../support/cli/in-process.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

const BIGIP_KEY = 'subnets/10.244.100.0-24';
const STORES = {
  empty: storeWith({}),
  'expiring lease': storeWith({ config: CONFIG_VALUE }, { [BIGIP_KEY]: LEASE_VALUE }),
  'taken subnet': storeWith(
    { config: CONFIG_VALUE },
    { [BIGIP_KEY]: nodeLease('10.1.10.21', '5a:7d:2e:91:0c:21') },
  ),
  'unreadable key': storeWith({ config: CONFIG_VALUE, 'subnets/x': '{}' }),
};

/** Matches a command in backticks, or one that fills a line or a JSON string. */
const PRINTED_COMMAND = /(?:`|^ +(?:\$ |fix: )?|^Next: |^ +")(flannel-bigip [a-z][^`"#\n]*)/gm;

/** The node commands run on another host, and find their connections there. */
const COMMANDS_WITHOUT_SITE = ['backup list', 'node service install', 'node pin-mac'];

interface Target {
  readonly file: string;
  readonly endpoints: string;
}

const fileName = fc.constantFrom('prod', 'my site', "it's", 'a--prefix', '$HOME');
const targets: fc.Arbitrary<Target> = fc.record({
  file: fileName.map((name) => `${name}.yaml`),
  endpoints: fileName.map((name) => `file:${name}.json`),
});

/** Creates a folder whose default site file belongs to another site. */
function createFolder({ file, endpoints }: Target, store: keyof typeof STORES): string {
  return temporaryFolder({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML.replace('site-a', 'other-site'),
    [file]: DEFAULT_SITE_YAML,
    [endpoints.slice('file:'.length)]: STORES[store],
  });
}

const toFlags = ({ file, endpoints }: Target) => ['-f', file, '--endpoints', endpoints];

async function expectSameSite(output: string, target: Target): Promise<void> {
  const commands = [...output.matchAll(PRINTED_COMMAND)].map(([, command]) => command);
  expect(commands, output).not.toEqual([]);

  const { stdin, stdout, stderr } = process;
  const runtime = createTestRuntime({
    stdin,
    stdout,
    stderr,
    cwd: '/',
    env: {},
    clock: systemClock,
  });
  for (const command of new Set(commands)) {
    const script = `flannel-bigip() { printf '%s\\0' "$@"; }\n${command}`;
    const words = execFileSync('bash', ['-c', script], { encoding: 'utf8' })
      .split('\0')
      .slice(0, -1);
    if (COMMANDS_WITHOUT_SITE.includes(words.join(' '))) continue;
    expect(await parseCommandLine(words, runtime), command).toMatchObject({ flags: target });
  }
}

it.each([
  ['list', 'empty'],
  ['list', 'expiring lease'],
  ['list -o json', 'expiring lease'],
  ['diff', 'empty'],
  ['diff', 'taken subnet'],
  ['diff -o json', 'unreadable key'],
  ['apply --yes', 'empty'],
  ['apply --yes', 'taken subnet'],
  ['apply --plan flannel-bigip.yaml', 'empty'],
  ['remove 10.244.7.0/24 unknown --yes', 'expiring lease'],
  ['doctor --only etcd', 'empty'],
  ['doctor --only etcd', 'taken subnet'],
  ['doctor --only etcd -o json', 'expiring lease'],
] as const)('%s prints only commands for the same site (etcd: %s)', async (line, store) => {
  const property = fc.property(targets, async (target) => {
    const args = [...line.split(' '), ...toFlags(target)];
    const options = { columns: 2000, env: { NO_COLOR: '1' } };
    const { screen } = await runWithPromptsInProcess(
      args,
      createFolder(target, store),
      [],
      options,
    );
    // JSON doubles the backslashes with which a command quotes an apostrophe.
    await expectSameSite(line.endsWith('json') ? screen.replaceAll('\\\\', '\\') : screen, target);
  });
  await fc.assert(property, { numRuns: 4 });
});

it('watch logs only commands for the same site', async () => {
  const target = { file: 'my site.yaml', endpoints: 'file:store.json' };
  const { child, stderr } = startCli(['watch', ...toFlags(target)], {
    cwd: createFolder(target, 'empty'),
  });
  try {
    await vi.waitFor(() => expect(stderr()).toMatch(/`flannel-bigip .*\n/), { timeout: 60_000 });
  } finally {
    child.kill();
  }
  await expectSameSite(stderr(), target);
});

it('validate points the commands in a fix at the validated file', async () => {
  const bigip =
    '{ name: f5, mode: static-routes, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }';
  const site = DEFAULT_SITE_YAML.replace(/bigips:.*/s, `bigips: [${bigip}]\n`);
  const cwd = temporaryFolder({ 'prod.yaml': site });

  const { screen } = await runWithPromptsInProcess(['validate', 'prod.yaml'], cwd, [], {
    columns: 400,
  });

  expect(screen).toContain('`flannel-bigip apply --prune --file prod.yaml`');
});

it('does not point init at a file that is not a site file', async () => {
  const cwd = temporaryFolder({ 'net-conf.json': CONFIG_VALUE });

  const { screen } = await runWithPromptsInProcess(['diff', '-f', 'net-conf.json'], cwd, [], {
    columns: 400,
  });

  expect(screen).toContain('Run `flannel-bigip init` to create a site file');
});

it.each([
  'http://root:hunter2@127.0.0.1:1',
  'root:hunter2@127.0.0.1:1',
  'http://root:hunter2/x@127.0.0.1:1',
  'http://root:hunter2,x@127.0.0.1:1',
  'http://root:hunter2@hunter2/x@127.0.0.1:1',
])('does not repeat the password in --endpoints %s', async (endpoints) => {
  const cwd = temporaryFolder({ 'plan.json': 'x' });
  const args = ['apply', '--plan', 'plan.json', '--endpoints', endpoints];

  const { screen } = await runWithPromptsInProcess(args, cwd, [], { columns: 400 });

  expect(screen).toContain('flannel-bigip diff --save FILE --file SITE-FILE --endpoints');
  expect(screen).not.toContain('hunter2');
});
