import { expect, it } from 'vitest';
import type { Options } from 'yargs';
import { loadCommands } from '../../../src/commands/index.ts';
import { resolveEtcdConnection } from '../../../src/engine/connect/etcd-connection.ts';
import { type Command, getCommandName } from '../../../src/io/command-line/define-command.ts';
import {
  ETCD_ENVIRONMENT_VARIABLES,
  ETCD_OPTIONS,
  GLOBAL_OPTIONS,
} from '../../../src/io/command-line/options.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';

interface DescribedOption extends Options {
  readonly command: string;
  readonly flag: string;
  readonly describe: string;
}

/** Lists the options that help can show, for all commands and subcommands. */
function listOptions(commands: readonly Command[], parent = ''): DescribedOption[] {
  return commands.flatMap((definition) => {
    const command = `${parent}${getCommandName(definition)}`;
    const options = Object.entries({ ...GLOBAL_OPTIONS, ...definition.options }).flatMap(
      ([flag, { describe, ...option }]) => (describe ? { ...option, command, flag, describe } : []),
    );
    return [...options, ...listOptions(definition.subcommands, `${command} `)];
  });
}

const OPTIONS = listOptions(await loadCommands());

function hasCorrectValueName({ type, choices, requiresArg, describe }: DescribedOption): boolean {
  const valueName = /^(\S+): /.exec(describe)?.[1];
  if (type === 'boolean') return valueName === undefined;
  if (choices) return valueName === choices.join('|');
  return (requiresArg === false ? /^\[=[A-Z]+\]$/ : /^[A-Z]+$/).test(valueName ?? '');
}

it("starts an option's description with the name or the choices of its value, unless the option is a switch", () => {
  const wrongOptions = OPTIONS.filter((option) => !hasCorrectValueName(option));

  expect(OPTIONS.map(({ command }) => command)).toContain('node service install');
  expect(wrongOptions.map(({ command, flag }) => `${command} --${flag}`)).toEqual([]);
});

const listEtcdVariables = (description: string): string[] =>
  description.match(/\b(?:ETCDCTL|FLANNELD?)_[A-Z_]+/g) ?? [];

const resolveWithEnvironment = (env: Readonly<Record<string, string>>) =>
  resolveEtcdConnection({}, { cwd: '/', env } as unknown as Runtime, null);

const FLAGS_WITH_VARIABLES = ['endpoints', 'cacert', 'cert', 'key', 'user', 'prefix'] as const;

it.each(FLAGS_WITH_VARIABLES)(
  'names the variables that replace --%s, in their order of precedence',
  async (flag) => {
    const variables = listEtcdVariables(ETCD_OPTIONS[flag].describe);
    expect(variables).toEqual(ETCD_ENVIRONMENT_VARIABLES[flag]);

    for (const [index, variable] of variables.entries()) {
      const env = Object.fromEntries(variables.slice(index).map((name) => [name, 'value']));
      const { origins } = await resolveWithEnvironment({ ...env, ETCDCTL_PASSWORD: 'secret' });
      expect(origins).toEqual([{ option: flag, value: 'value', from: variable }]);
    }
  },
);

it('names the variables that replace --password-file', async () => {
  const variables = listEtcdVariables(ETCD_OPTIONS['password-file'].describe);
  expect(variables).toEqual(['ETCDCTL_PASSWORD', 'FLANNELD_ETCD_PASSWORD']);

  for (const variable of variables) {
    const env = { ETCDCTL_USER: 'flannel', [variable]: 'secret' };
    const { connection } = await resolveWithEnvironment(env);
    expect(connection.credentials).toEqual({ user: 'flannel', password: 'secret' });
  }
});

it.each([...FLAGS_WITH_VARIABLES, 'password-file'] as const)(
  'names the variables of --%s in every command but node service, whose units do not inherit them',
  (etcdFlag) => {
    const variables = listEtcdVariables(ETCD_OPTIONS[etcdFlag].describe);
    for (const { command, describe } of OPTIONS.filter(({ flag }) => flag === etcdFlag)) {
      const expected = command.startsWith('node service') ? [] : variables;
      expect(listEtcdVariables(describe), command).toEqual(expected);
    }
  },
);
