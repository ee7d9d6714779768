import { describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

/** Far more than any of these takes: what still runs then would never have ended. */
const KILLED_AFTER = 25_000;

/** A text that takes as many characters as a file may have, and one more. */
const TOO_LONG = `name: ${'x'.repeat(4 * 1024 * 1024)}`;

/** Files that are too large to be kept, and what is found in them first. */
const HUGE: Readonly<Record<string, readonly [text: string, finding: string]>> = {
  'flow.yaml': [
    `a: ${'['.repeat(100_000)}`,
    '1:69: error: The document is nested more than 64 levels',
  ],
  'block.yaml': [
    Array.from({ length: 2_800 }, (_, depth) => `${' '.repeat(depth)}a:`).join('\n'),
    '66:67: error: The document is nested more than 64 levels deep. [syntax]',
  ],
  'list.yaml': ['- '.repeat(100_000), '1:132: error: The document is nested more than 64 levels'],
  'array.json': [
    '['.repeat(100_000) + ']'.repeat(100_000),
    '1:1: error: The document is nested more than 64 levels deep. [syntax]',
  ],
  'object.json': [
    `${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}`,
    '1:1: error: The document is nested more than 64 levels deep. [syntax]',
  ],
  'one-line.yaml': [
    TOO_LONG,
    'error: one-line.yaml is larger than 4 MiB, which is the size limit for a config file.',
  ],
  'long-line.yaml': [TOO_LONG.slice(0, 4_000_000), '1:1: error: This file is not a site file'],
  'aliases.yaml': [
    `a: &a [${'1,'.repeat(5_000)}]\nb: [${'*a,'.repeat(50)}]\n`,
    '2:8: error: YAML aliases expand to more than 10000 values. [syntax]',
  ],
  'keys.yaml': [
    `${DEFAULT_SITE_YAML}${Array.from({ length: 20_000 }, (_, n) => `key${n}: 1\n`).join('')}`,
    '1:1: error: The document has more than 10000 values, too many for a site file or network config. [syntax]',
  ],
  'same-key.json': [
    `{${'"Network":1,'.repeat(20_000)}"Network":1}`,
    '1:1: error: The document has more than 10000 values, too many for a site file or network config. [syntax]',
  ],
  'errors.yaml': ['}'.repeat(20_000), '1:1: error: Unexpected flow-map-end token in YAML document'],
  'documents.yaml': [
    '---\n'.repeat(20_000),
    '10001:1: error: The file has more than 10000 YAML documents',
  ],
  'blank-lines.yaml': ['\n'.repeat(200_000), '1:1: error: The document is empty. [syntax]'],
  'digits.json': [
    `{"Network":"10.244.0.0/16","SubnetLen":${'1'.repeat(100_000)}}`,
    `1:40: error: flannel rejects this config. SubnetLen must be a 64-bit integer, not ${'1'.repeat(37)}...`,
  ],
  'nul.yaml': [
    `a: ${'\0'.repeat(100_000)}`,
    '1:4: error: YAML does not allow the control character U+0000',
  ],
};

it('rejects huge files without parsing them completely', async () => {
  const texts = Object.entries(HUGE).map(([file, [text]]) => [file, text]);
  const cwd = temporaryFolder(Object.fromEntries(texts));
  const { child, result } = startCli(['validate', ...Object.keys(HUGE)], { cwd });
  const killer = setTimeout(() => child.kill('SIGKILL'), KILLED_AFTER);
  const finished = await result.finally(() => clearTimeout(killer));

  expect(finished).toEndWith(3);
  for (const [file, [, expected]] of Object.entries(HUGE)) {
    const problemLine =
      finished.stdout.split('\n').find((line) => line.startsWith(`${file}:`)) ?? '';
    expect(
      problemLine
        .slice(file.length + 1)
        .trimStart()
        .slice(0, expected.length),
    ).toBe(expected);
  }
});

it('reports a file name that is too long', async () => {
  const name = `${'x'.repeat(300)}.yaml`;
  const result = await runBuiltCli(['validate', name]);
  expect(result).toEndWith(3);
  expect(result.stdout.split('\n')[0]).toBe(
    `${name}: error: ${name} has a name that is too long. [unreadable-file]`,
  );
});

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what must not be printed
const RAW = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g;

describe('control characters in user input are escaped', () => {
  const ESCAPE = '\u001b]0;x\u0007\u009b2J';
  const STORE_ARGS = ['--endpoints', 'file:store.json'];

  it.each([
    ['the command', 64, [ESCAPE]],
    ['an option', 64, ['list', `--${ESCAPE}`]],
    ['--etcd-api', 64, ['list', '--etcd-api', ESCAPE, ...STORE_ARGS]],
    ['--timeout', 64, ['list', '--timeout', ESCAPE, ...STORE_ARGS]],
    ['--endpoints', 64, ['list', '--endpoints', `file:a,${ESCAPE}`]],
    [
      'a store',
      0,
      ['list', '--verbose', '--prefix', `/${ESCAPE}`, '--endpoints', `file:${ESCAPE}`],
    ],
    ['--file', 3, ['list', '--file', ESCAPE]],
    ['a backup', 3, ['restore', ESCAPE, ...STORE_ARGS]],
    ['--plan', 3, ['apply', '--plan', ESCAPE, ...STORE_ARGS]],
    ['--backup-dir', 0, ['backup', 'list', '--backup-dir', ESCAPE]],
    ['the folder for backup prune', 0, ['backup', 'prune', '--keep', '1', '--backup-dir', ESCAPE]],
    ['a shell', 64, ['completion', ESCAPE]],
    ['a name for standard input', 3, ['validate', '--stdin-filename', `${ESCAPE}.json`]],
  ])('as %s, exit code %s', async (_, code, args) => {
    const result = await runBuiltCli(args, { input: '{"\u001b":1}' });
    const printed = result.stdout + result.stderr;
    expect(result).toEndWith(code);
    expect(printed.match(RAW)).toBe(null);
    expect(printed).not.toBe('');
  });

  it.each(['text', 'json', 'sarif', 'junit', 'github'])('as a file name, in %s', async (format) => {
    const names = ['a\u001b[2J.yaml', 'b\n::error::x.yaml', 'c\u009b\u202e.yaml'];
    const cwd = temporaryFolder(Object.fromEntries(names.map((name) => [name, 'name: ['])));
    const result = await runBuiltCli(['validate', ...names, '-o', format], { cwd });
    expect(result).toEndWith(3);
    expect(result.stdout.match(RAW)).toBe(null);
    expect(/^::error::/m.test(result.stdout)).toBe(false);
  });
});
