import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { loadCommands } from '../../../src/commands/index.ts';
import { findCommand } from '../../../src/io/command-line/define-command.ts';
import { listUnusableAdvice } from '../../support/cli/usable-advice.ts';

/** Matches a call that cites a command, with its arguments, which may contain one level of calls. */
const CITATION =
  /(?:citeCommand|nameCommand|citeWithSiteFile)\(\s*'([a-z -]+)'((?:[^()]|\([^()]*\))*)\)/g;
const FLAG_ARGUMENT = /(?:['`]--|formatShellOption\(')([a-z-]+)/g;

it('every command that the source cites accepts the flags that it is cited with', async () => {
  const commands = await loadCommands();
  const source = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(`src/${file}`, 'utf8'))
    .join('\n');

  const citedFlags = [...source.matchAll(CITATION)].flatMap(([, name = '', args = '']) =>
    [...args.matchAll(FLAG_ARGUMENT)].map(([, flag = '']) => ({ name, flag })),
  );

  expect(citedFlags).toContainEqual({ name: 'apply', flag: 'prune' });
  expect(
    citedFlags.filter(({ name, flag }) => !findCommand(commands, name.split(' '))?.options[flag]),
  ).toEqual([]);
});

it.each([
  ['\n', ['add printed nothing']],
  ['Pass --only etcd.', ['add has no --only']],
  ['Pass --prefix, or start etcd with --enable-v2.', []],
  ['Run `flannel-bigip list --prune`.', ['list --prune: Unknown option --prune.']],
  ['Run `flannel-bigip diff`, or `flannel-bigip init`.', ['diff: needs a site file']],
  ['Run:\n  flannel-bigip doctor\n', ['doctor: needs a site file']],
  ['Run `flannel-bigip init --from-live`. Then run:\n  flannel-bigip apply --rewrite\n', []],
])('the check of advice judges %j in the output of add', async (output, problems) => {
  expect(await listUnusableAdvice(['add'], output, false)).toEqual(problems);
});
