import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { loadCommands } from '../../src/commands/index.ts';
import { type Command, getCommandName } from '../../src/io/command-line/define-command.ts';
import { BIGIP_FLAGS, clusterKeys } from '../add/keys.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { parseArguments } from '../support/cli/usable-advice.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

/** Replaces the programs of the examples. Descriptor 3 gets one line of arguments for each call, even in a pipe or redirection. */
const RECORDING_SHELL = `set -e; PATH=/nonexistent; exec 3>&1
flannel-bigip() { printf '%s\\0' "$@" >&3; echo >&3; }
tmsh() { :; }
source() { [ $# = 0 ] || : "$(< "$1")"; }
`;

function listCommandTree(commands: readonly Command[], parent = ''): [string, Command][] {
  return commands.flatMap((command): [string, Command][] => {
    const name = `${parent}${getCommandName(command)}`;
    return [[name, command], ...listCommandTree(command.subcommands, `${name} `)];
  });
}

const COMMANDS = new Map(listCommandTree(await loadCommands()));

/** Pastes the examples from a terminal of 80 columns into a shell, comments included. Returns the arguments of each call. */
async function pasteExamples(name: string): Promise<string[][]> {
  const cwd = temporaryFolder();
  const args = [...name.split(' '), '--help'];
  const { screen } = await runWithPromptsInProcess(args, cwd, [], { columns: 80 });
  const [, examples = ''] = screen.split('Examples:\n');
  // The rest of a wrapped line would be run as a command of its own.
  const definedLines = COMMANDS.get(name)?.examples.flatMap(([command, comment]) => [
    `# ${comment}`,
    ...command.split('\n'),
  ]);
  expect(examples.trimEnd().split('\n')).toEqual(definedLines?.map((line) => `  ${line}`));

  const calls = execFileSync('bash', ['-c', RECORDING_SHELL + examples], { cwd, encoding: 'utf8' });
  return calls
    .split('\0\n')
    .slice(0, -1)
    .map((call) => call.split('\0'));
}

it.each([...COMMANDS])(
  'the examples of %s can be pasted at 80 columns, and are valid command lines',
  async (name, { examples }) => {
    const calls = await pasteExamples(name);

    expect(calls).toHaveLength(examples.length);
    for (const args of calls) expect(await parseArguments(args)).not.toBeNull();
  },
);

describe('on an etcd with both stores', skipWithoutV2Store(), () => {
  const etcd = useEtcd({ v2: true });
  const v3 = createEtcdTestClient(etcd, 'v3');

  it('every example of add writes a lease', async () => {
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join(',') };
    for (const args of await pasteExamples('add')) {
      await emptyBothStores(etcd);
      if (!args.includes('--network')) await v3.fill(clusterKeys());
      // These flags answer the questions, and change nothing about the choice of the store.
      const values = args.includes('--public-ip') ? [] : BIGIP_FLAGS;

      const result = await runBuiltCli([...args, ...values, '--yes'], { env });

      expect(result, args.join(' ')).toEndWith(0);
      expect(JSON.stringify(await v3.all())).toContain('10.1.10.245');
    }
  });
});
