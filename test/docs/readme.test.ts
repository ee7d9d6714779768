import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { EXECUTABLE, temporaryFolder } from '../support/cli/process.ts';
import { openTerminalWithCommand, type Terminal } from '../support/cli/terminal.ts';
import { packNpmTarball } from '../support/npm-tarball.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const FENCES = readPage('README.md')
  .flatMap(({ blocks }) => blocks)
  .filter((block) => block.kind === 'fence');
const SCRIPTS = FENCES.filter(({ info }) => info === 'sh').map(({ text }) => text);
const findScript = (part: string) => SCRIPTS.find((text) => text.includes(part)) ?? '';
const EXAMPLE = findScript('flannel-bigip add');

/** Answers the prompts of the example, and waits for the result of each command. Returns the offset after the last one. */
async function followExample(terminal: Terminal, start = 0): Promise<number> {
  let offset = await terminal.waitForText('Apply these changes?', start);
  terminal.sendKeys('y\r');
  for (const text of [
    'Applied and verified: 2 changes.',
    'IN RANGE',
    'No changes.',
    'Apply these changes?',
  ])
    offset = await terminal.waitForText(text, offset);
  terminal.sendKeys('y\r');
  offset = await terminal.waitForText('and verified: 1 change.', offset);
  return terminal.waitForText('all valid', offset);
}

/** Runs a block with `sh` in a copy of the clone's examples. */
function pasteIntoShell(script: string) {
  const clone = temporaryFolder();
  cpSync('examples', path.join(clone, 'examples'), { recursive: true });
  const home = temporaryFolder();
  symlinkSync(EXECUTABLE, path.join(home, 'flannel-bigip'));
  const env = { HOME: home, TMPDIR: home, PATH: `${home}${path.delimiter}${process.env['PATH']}` };
  return { clone, terminal: openTerminalWithCommand(['sh', '-c', script], clone, { env }) };
}

it("the README's first example is add, whose output it shows, and whose rollback line works", async () => {
  const folder = temporaryFolder();
  cpSync('examples/quick-start/store.json', path.join(folder, 'store.json'));
  const env = { ETCDCTL_ENDPOINTS: 'file:store.json', XDG_STATE_HOME: folder };
  const run = (...args: string[]) => runCliFast(args, { cwd: folder, env });
  const [add = [], list = [], diff = []] = callsIn(EXAMPLE);
  expect(SCRIPTS.flatMap((script) => callsIn(script))[0]).toEqual(add);

  const { stdout, stderr } = await run(...add, '--yes');
  const [, runId = ''] = /flannel-bigip restore (\w+)/.exec(stdout + stderr) ?? [];
  const shownOutput = FENCES.find(({ info }) => info === 'text')?.text ?? '';
  for (const part of shownOutput.replace(/(?<=restore )\w+/, runId).split('...\n'))
    expect(stdout + stderr).toContain(part);

  const reservation = /^10\.244\.100\.0\/24 .* never .* no /m;
  expect((await run(...list)).stdout).toMatch(reservation);
  expect(await run(...diff)).toMatchObject({ code: 0 });
  expect(await run('restore', runId, '--yes')).toMatchObject({ code: 0 });
  expect(await run(...diff)).toMatchObject({ code: 2 });
  expect((await run(...list)).stdout).not.toMatch(reservation);
});

it("the README's first screen has the commands of the original job", () => {
  const firstScreen = readFileSync('README.md', 'utf8').split('\n').slice(0, 35).join('\n');
  expect(callsIn(EXAMPLE).map(([name]) => name)).toEqual([
    'add',
    'list',
    'diff',
    'remove',
    'validate',
  ]);
  expect(firstScreen).toContain(EXAMPLE);
});

it("the README's line with --live checks the example's nodes", async () => {
  const { terminal } = pasteIntoShell(findScript('flannel-bigip validate --live'));
  await terminal.waitForText('Checked 2 nodes');
  expect(await terminal.ended).toMatchObject({ code: 0 });
});

it("the README's line for the wizard works with the defaults, and leaves the clone unchanged", async () => {
  const { clone, terminal } = pasteIntoShell(findScript('flannel-bigip init --endpoints'));
  const responses = [
    ['Site name', ''],
    ['management address', ''],
    ['mode:', ''],
    ['BIG-IP 1: name', ''],
    ['underlay self IP', '10.1.10.245'],
    ['VTEP MAC (tmsh', '00:0c:29:2e:db:2e'],
    ['pod subnet to reserve', ''],
    ['overlay self IP', ''],
    ['run in the cluster?', ''],
    ['Path of the kubeconfig', ''],
    ['Add another BIG-IP?', ''],
    ['Allocation range for nodes', ''],
    ['No, change a value', ''],
    ['Continue with apply?', ''],
  ] as const;
  let offset = 0;
  for (const [prompt, response] of responses) {
    offset = await terminal.waitForText(prompt, offset);
    terminal.sendKeys(`${response}\r`);
  }
  expect(await terminal.ended).toMatchObject({ code: 0 });

  const store = 'examples/quick-start/store.json';
  expect(readdirSync(clone)).toEqual(['examples']);
  expect(readFileSync(path.join(clone, store), 'utf8')).toBe(readFileSync(store, 'utf8'));
});

it("the README's flannel example runs from the npm tarball, installed outside the checkout", async () => {
  const prefix = temporaryFolder();
  const installArgs = ['install', '--global', '--prefix', prefix, '--offline', packNpmTarball()];
  execFileSync('npm', installArgs, { cwd: prefix, stdio: 'pipe' });

  const installedPackage = path.join(prefix, 'lib/node_modules/flannel-bigip');
  const home = temporaryFolder();
  const env = {
    HOME: home,
    TMPDIR: home,
    XDG_STATE_HOME: path.join(home, 'state'),
    PATH: [path.join(prefix, 'bin'), process.env['PATH']].join(path.delimiter),
  };
  const terminal = openTerminalWithCommand(['sh', '-c', EXAMPLE], installedPackage, { env });

  await followExample(terminal);
  expect(await terminal.ended).toMatchObject({ code: 0 });
});

it("the README's commands have no comments, which interactive zsh passes as arguments", () => {
  expect(SCRIPTS.filter((script) => script.includes('#'))).toEqual([]);
});

it.each([
  ['bash', '--norc'],
  ['zsh', '--no-rcs'],
])(
  "the README's flannel example can be pasted twice into %s, and leaves the shell and the state folder unchanged",
  async (shell, noStartupFilesFlag) => {
    const clone = temporaryFolder();
    cpSync('examples', path.join(clone, 'examples'), { recursive: true });
    const home = temporaryFolder();
    symlinkSync(EXECUTABLE, path.join(home, 'flannel-bigip'));
    const shellPrompt = 'ready>';
    const env = {
      HOME: home,
      TMPDIR: home,
      XDG_STATE_HOME: path.join(home, 'state'),
      PATH: `${home}${path.delimiter}${process.env['PATH']}`,
      ETCDCTL_ENDPOINTS: 'file:production.json',
    };
    const command = ['env', `PS1=${shellPrompt}`, shell, noStartupFilesFlag, '-i'];
    const terminal = openTerminalWithCommand(command, clone, { env });
    onTestFinished(async () => {
      terminal.sendKeys('\rexit\r');
      await terminal.ended;
    });

    let offset = await terminal.waitForText(shellPrompt);
    for (let paste = 1; paste <= 2; paste++) {
      terminal.sendKeys(EXAMPLE.replaceAll('\n', '\r'));
      offset = await followExample(terminal, offset);
      offset = await terminal.waitForText(shellPrompt, offset);
    }

    terminal.sendKeys('echo "$ETCDCTL_ENDPOINTS in $PWD."\r');
    await terminal.waitForText(`file:production.json in ${clone}.`, offset);
    expect(readdirSync(clone)).toEqual(['examples']);
    expect(readdirSync(home)).not.toContain('state');
  },
  60_000,
);
