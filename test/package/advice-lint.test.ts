import { expect, it } from 'vitest';
import { findLiteralCommands } from '../../scripts/lint/literal-commands.mjs';

/** Builds the source of a template literal. `#{` starts an interpolation. */
const template = (text: string) => `\`${text.replaceAll('`', '\\`').replaceAll('#{', '${')}\``;

it.each([
  "const fix = 'Run `flannel-bigip apply` again.';",
  "throw usageError('No site.', 'Run:\\n  flannel-bigip init');",
  "printNextStep(runtime, 'table', 'flannel-bigip node repair');",
  "log('warn', 'Run flannel-bigip doctor to find the cause.');",
  `advise${template('Wait until `flannel-bigip diff` is empty, then run #{command}.')};`,
  `${template('#{PROGRAM} diff --file #{file}')};`,
  `${template('Run `#{PROGRAM} #{words}`.')};`,
])('the advice check rejects a literal command: %s', (source) => {
  expect(findLiteralCommands(source)).toHaveLength(1);
});

it.each([
  `advise${template("Run #{citeCommand('apply')} again.")};`,
  "defineCommand({ examples: [['flannel-bigip apply', 'Apply the plan']] });",
  "const option = { describe: 'A plan from flannel-bigip diff --save' };",
  `${template('Run `#{PROGRAM} #{words} --help` for usage.')};`,
  "const fix = 'Let flannel-bigip maintain the routes. flannel-bigip adds them.';",
  "const note = 'Checked by flannel-bigip doctor';",
  '// Users run `flannel-bigip apply` first.',
])('the advice check accepts %s', (source) => {
  expect(findLiteralCommands(source)).toEqual([]);
});
