import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { callsIn } from '../../docs/command-lines.ts';
import { runBuiltCli } from './built-cli.ts';
import { temporaryFolder } from './process.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: the CLI must never print these
const CONTROL_CHARACTERS = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/;

const LOCALE = { LC_ALL: 'C.UTF-8' };

/**
 * Reruns the commands in a transcript file and returns the transcript with their current output.
 * The format is:
 *
 *     === title           starts a test case in a new folder
 *     -- site.yaml --     creates a file; above the first title, it does so for every case
 *     $ flannel-bigip ... runs the CLI; any other command runs in a shell
 *     2> error: ...       stderr, after stdout; `...` matches any text, or any lines if alone on a line
 *     exit 3              the exit code, omitted if it is 0
 */
export async function replayTranscript(transcript: string): Promise<string> {
  const [shared = '', ...cases] = `\n${readFileSync(transcript, 'utf8')}`.split(/(?<=\n)(?==== )/);
  const replayed = [shared];
  for (const text of cases) {
    const cwd = temporaryFolder();
    for (const block of splitBlocks(shared)) writeFileBlock(block, cwd);
    for (const block of splitBlocks(text)) {
      writeFileBlock(block, cwd);
      replayed.push(block.startsWith('$ ') ? await replayCommandBlock(block, cwd) : block);
    }
  }
  return replayed.join('').slice(1);
}

const splitBlocks = (text: string) => text.split(/^(?=\$ |-- \S+ --$)/m);

function writeFileBlock(block: string, cwd: string): void {
  const [, name, text = ''] = /^-- (\S+) --\n([\s\S]*?\n)\n*$/.exec(block) ?? [];
  if (name === undefined) return;
  mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true });
  writeFileSync(path.join(cwd, name), text);
}

async function replayCommandBlock(block: string, cwd: string): Promise<string> {
  const [, line = '', expected = '', trailingNewlines = ''] =
    /^\$ (.*)([\s\S]*?)(\n*)$/.exec(block) ?? [];
  const { code, stdout, stderr } = await runCommandLine(line.replaceAll('$PWD', cwd), cwd);
  const printed = `\n${stdout}${stderr.replace(/^(?=.)/gm, '2> ')}${code === 0 ? '' : `exit ${code}`}`;
  expect(printed.replaceAll('\n', '')).not.toMatch(CONTROL_CHARACTERS);
  const todaysTimestamps = new RegExp(
    `${new Date().toISOString().slice(0, 10)}T[\\d:.-]+Z(?:-\\d+)?`,
    'g',
  );
  const actual = printed.trimEnd().replaceAll(cwd, '$PWD').replace(todaysTimestamps, '...');
  return `$ ${line}${toOutputPattern(expected).test(actual) ? expected : actual}${trailingNewlines}`;
}

async function runCommandLine(line: string, cwd: string) {
  const [, assignments = '', call = '', file] =
    /^((?:\w+=\S* )*)(flannel-bigip.*?)(?: < (\S+))?$/.exec(line) ?? [];
  const [args] = callsIn(call);
  if (args === undefined) {
    const env = { ...process.env, ...LOCALE, REPO: process.cwd() };
    const result = spawnSync('sh', ['-c', line], { cwd, env, encoding: 'utf8' });
    return { ...result, code: result.status };
  }
  const env = Object.fromEntries(assignments.split(' ').map((assignment) => assignment.split('=')));
  const input = file === undefined ? '' : readFileSync(path.join(cwd, file), 'utf8');
  return runBuiltCli(args, { cwd, input, env: { ...LOCALE, ...env } });
}

function toOutputPattern(expected: string): RegExp {
  const toLinePattern = (line: string) => line.split('...').map(RegExp.escape).join('.*');
  const [firstLine = '', ...otherLines] = expected.split('\n');
  const otherPatterns = otherLines.map((line) =>
    line === '...' ? '(?:\n.*)*' : `\n${toLinePattern(line)}`,
  );
  return new RegExp(`^${toLinePattern(firstLine)}${otherPatterns.join('')}$`);
}
