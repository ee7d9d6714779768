import { describe, expect, it } from 'vitest';
import { Parser } from 'yargs/helpers';
import { parseCommandLine } from '../../../src/cli/main.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { runInProcess } from '../../support/cli/in-process.ts';
import { SWITCHES } from '../../support/cli/switches.ts';

const ON = ['true', 't', '1', 'yes', 'y', 'on', 'True', ' ON\r\n', '"true"', "'1'"];
const OFF = ['false', 'f', '0', 'no', 'n', 'off', 'none', 'never', 'null', ' None '];
const EMPTY = ['', ' ', '""', "''"];

const REQUIRED_ARGUMENTS: Record<string, string> = {
  'doctor trace': ' shop.example.com',
  'doctor bundle': ' bundle.tgz',
  validate: ' --live',
  show: ' backup.json',
  restore: ' backup.json',
  migrate: ' --from v2 --to v3',
  completion: ' bash',
};

const runtime = { cwd: '/nonexistent', env: {}, stdout: process.stdout } as unknown as Runtime;

async function parse(line: string, ...lastWords: string[]) {
  const parsed = await parseCommandLine([...line.split(' '), ...lastWords], runtime);
  if ('printed' in parsed) throw new Error(`${line} runs no command.`);
  return parsed;
}

/** Returns `on` or `off`, followed by any warnings. */
async function readSwitch(line: string, name: string, value: string) {
  const { flags, warnings = [] } = await parse(line, `--${name}=${value}`);
  return [flags[Parser.camelCase(name)] === true ? 'on' : 'off', ...warnings];
}

describe('every switch', () => {
  const cases = SWITCHES.map(
    ({ words, name }) => [`${words}${REQUIRED_ARGUMENTS[words] ?? ''}`, name] as const,
  );

  it.each(cases)('follows the rule: %s --%s', async (line, name) => {
    expect(await readSwitch(line, name, 'Yes')).toEqual(['on']);

    const empty = readSwitch(line, name, '');
    if (name === 'dry-run') await expect(empty).rejects.toMatchObject({ exit: 64 });
    else expect(await empty).toEqual(['off']);

    const unknown = readSwitch(line, name, '2');
    if (name === 'dry-run') await expect(unknown).rejects.toMatchObject({ exit: 64 });
    else expect(await unknown).toEqual(['off', expect.stringContaining(`--${name}`)]);
  });
});

describe('apply', () => {
  const line = 'apply';

  it.each([...ON.map((value) => [value, 'on']), ...OFF.map((value) => [value, 'off'])])(
    'reads %j as %s',
    async (value, state) => {
      expect(await readSwitch(line, 'prune', value)).toEqual([state]);
      expect(await readSwitch(line, 'dry-run', value)).toEqual([state]);
    },
  );

  it.each(EMPTY)('rejects the empty value %j only for --dry-run', async (value) => {
    expect(await readSwitch(line, 'prune', value)).toEqual(['off']);
    await expect(readSwitch(line, 'dry-run', value)).rejects.toMatchObject({
      exit: 64,
      fix: expect.stringContaining('--dry-run=false'),
    });
  });

  it.each(['client', 'Server'])('reads %s as on only for --dry-run', async (value) => {
    expect(await readSwitch(line, 'dry-run', value)).toEqual(['on']);
    expect(await readSwitch(line, 'prune', value)).toEqual(['off', expect.any(String)]);
  });

  it.each([
    ['-y=1', 'yes'],
    ['--dryRun=client', 'dryRun'],
    ['--DRY-RUN=client', 'dryRun'],
  ])('reads the spelling %s', async (word, flag) => {
    expect((await parse(line, word)).flags[flag]).toBe(true);
  });

  it('does not read --adopt=1 as the --adopt that takes over manual routes', async () => {
    expect((await parse(line, '--adopt=1')).flags['adopt']).not.toBe('');
  });
});

it.each([
  ['remove --ignore-not-found lb', 'remove lb --ignore-not-found'],
  ['--verbose=1 remove --yes=1 false', '--verbose remove false --yes'],
  ['remove lb --yes --help=1', 'remove --help'],
  ['apply --help --show-hidden=1', 'apply --help --show-hidden'],
  ['--version=1', '--version'],
])('%s means %s', async (line, equivalent) => {
  expect(await parseCommandLine(line.split(' '), runtime)).toEqual(
    await parseCommandLine(equivalent.split(' '), runtime),
  );
});

it.each([
  ['apply --dry-run false', { dryRun: false }],
  ['diff --save=1', { save: '1' }],
  ['diff --file apply --save=Yes', { save: 'Yes' }],
  ['apply --adopt=on', { adopt: 'on' }],
  ['validate -- --fix=1', { files: ['--fix=1'] }],
  ['validate dry-run ./-dry-run', { files: ['dry-run', './-dry-run'] }],
  ['validate -- -dry-run.yaml', { files: ['-dry-run.yaml'] }],
  ['remove lb-dry-run --confirm dry-run', { what: ['lb-dry-run'], confirm: 'dry-run' }],
])('%s keeps its meaning', async (line, flags) => {
  const parsed = await parse(line);
  expect(parsed.flags).toMatchObject(flags);
  expect(parsed.warnings ?? []).toEqual([]);
});

describe.each(['remove lb --ignore-not-found', 'apply --adopt'])('%s', (line) => {
  it.each([
    '–dry-run',
    '—dry-run=client',
    '−−dry-run',
    '‑‑dry‑run',
    '–-Dry-Run',
    '-dry-run',
    '\u00a0--dry-run',
    '-- --dry-run',
  ])('rejects %j', async (words) => {
    await expect(parse(`${line} ${words}`)).rejects.toMatchObject({
      exit: 64,
      fix: expect.stringContaining('--dry-run'),
    });
  });
});

describe('an unknown value', () => {
  it('gets one printable warning, and does not stop the command', async () => {
    const word = '--verbose=2\u001b[2J';
    const { stdout } = await runInProcess(['completion', 'bash']);
    expect(await runInProcess(['completion', 'bash', word, word])).toEqual({
      code: 0,
      stdout,
      stderr: expect.stringMatching(/^warning: --verbose[ -~]+\n$/),
    });
  });

  it('is a record in the JSON log of watch', async () => {
    const { stderr } = await runInProcess(['watch', '--log-format=json', '--verbose=2']);
    const [firstLine = ''] = stderr.split('\n');
    expect(JSON.parse(firstLine)).toMatchObject({ level: 'warn' });
  });
});

it.each([
  ['--verbose=1', true],
  ['--verbose=0', false],
])('%s decides whether an error has a stack trace', async (word, hasStack) => {
  const { stderr } = await runInProcess(['apply', word]);
  expect(/^ +at /m.test(stderr)).toBe(hasStack);
});
