import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { EXECUTABLE, runCli, temporaryFolder } from '../support/cli/process.ts';

/** A script as npm runs it. */
const script = (name: string, args: readonly string[] = [], root = process.cwd()) =>
  runCli(args, { cwd: process.cwd(), command: [process.execPath, path.join(root, name)] });

/** Runs a script on a machine that has only Node.js, and an npm that does nothing. */
function runWithOnlyNode(
  file: string,
  args: readonly string[] = [],
  env: Record<string, string> = {},
  launcher: readonly string[] = [],
) {
  const programFolder = temporaryFolder();
  writeFileSync(path.join(programFolder, 'npm'), '#!/bin/sh\n', { mode: 0o755 });
  return runCli(args, {
    cwd: process.cwd(),
    command: ['/usr/bin/env', ...launcher, process.execPath, file],
    env: { PATH: programFolder, ...env },
  });
}

/** The files of a clone in which nothing was installed. */
function bareClone(): string {
  const root = temporaryFolder();
  for (const name of ['bin', 'scripts', 'examples', 'package.json']) {
    cpSync(name, path.join(root, name), { recursive: true });
  }
  return root;
}

describe('npm run demo', () => {
  describe('with --all, and no program but Node.js', () => {
    let output = '';
    beforeAll(async () => {
      const result = await runWithOnlyNode('scripts/demo/demo.mjs', ['--all']);
      expect(result).toEndWith(0);
      output = result.stdout.replaceAll(/127\.0\.0\.1:\d+/g, 'HOST');
    });

    it('writes a lease, then repairs a broken route, and then creates a tunnel', () => {
      expect(output.split('\n').filter((line) => line.startsWith('$ '))).toEqual([
        '$ flannel-bigip add 10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e --yes',
        '$ flannel-bigip list',
        '$ flannel-bigip doctor --bigip https://HOST,ca=ca.pem --kubeconfig config',
        '$ flannel-bigip doctor trace http://HOST/ --probe --bigip https://HOST,ca=ca.pem --kubeconfig config | grep Request',
        '$ flannel-bigip init --bigip https://HOST,ca=ca.pem --name prod --kubeconfig config --yes',
        '$ flannel-bigip apply --kubeconfig config --yes',
        '$ flannel-bigip doctor trace http://HOST/ --probe',
        '$ cat flannel-bigip.yaml',
        '$ flannel-bigip apply --yes',
        '$ flannel-bigip diff',
      ]);
    });

    it('names the application that the broken route cuts off, in the layout for terminals', () => {
      expect(output).toContain('\n✗ bigip-routes: ');
      expect(output).toContain('\nTraffic is lost: all requests to shop/checkout fail');
    });

    it('sends requests that fail before the repair, and succeed after it', () => {
      expect(
        output.match(/[✓✗] Request +\d of 4 answered/g)?.map((line) => line.replace(/ +/g, ' ')),
      ).toEqual(['✗ Request 0 of 4 answered', '✓ Request 4 of 4 answered']);
    });

    it('repairs the route with the commands that doctor printed', () => {
      const [, fix = ''] = /To fix it, run:\n((?: {2}.*\n)+)/.exec(output) ?? [];
      const commands = fix.trim().split(/\n +/);
      expect(commands).toHaveLength(2);
      for (const command of commands) expect(output).toContain(`$ ${command} --yes\n`);
    });

    it('fits the default parts in three screens of 50 rows and 100 columns', () => {
      const lines = output.slice(0, output.indexOf('# Part 3')).split('\n');
      const rowCounts = lines.map((line) => Math.max(1, Math.ceil(line.length / 100)));
      expect(rowCounts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(150);
    });
  });

  it('prints its help, and rejects an unknown flag', async () => {
    const help =
      'npm run demo [-- --all]: writes a flannel lease, then finds and repairs a broken route. --all also creates a VXLAN tunnel.\n';
    expect(await script('scripts/demo/demo.mjs', ['--help'])).toEndWith(0, {
      stdout: help,
      stderr: '',
    });
    expect(await script('scripts/demo/demo.mjs', ['--al'])).toEndWith(64, {
      stdout: '',
      stderr: `Unknown option '--al'. ${help}`,
    });
  });
});

describe('a clone in which nothing was installed', () => {
  it.each([
    ['scripts/demo/demo.mjs', 'flannel-bigip has not been built yet. Run `npm ci` first.\n'],
    ['bin/flannel-bigip.js', 'error: flannel-bigip has not been built yet. Run `npm ci` first.\n'],
  ])('gets a one-line error from %s', async (name, stderr) => {
    expect(await script(name, [], bareClone())).toEndWith(1, { stdout: '', stderr });
  });
});

it.each([
  ['24.9.0', /^warning: flannel-bigip needs Node\.js 26 or later, but this is 24\.9\.0\./],
  ['26.0.0', ''],
])(
  'the command starts on Node.js %s, with a warning if that is too old',
  async (version, stderr) => {
    const setVersion = `data:text/javascript,Object.defineProperty(process.versions,"node",{value:"${version}"})`;
    const command = [process.execPath, '--import', setVersion, EXECUTABLE] as const;

    expect(await runCli(['--version'], { command })).toEndWith(0, { stderr });
  },
);

it('npm run test:setup lists the missing programs on a system without apt-get', async () => {
  const result = await runWithOnlyNode('scripts/test/test-setup.mjs');

  expect(result).toEndWith(1);
  expect(result.stderr).toMatch(
    /^Missing for the tests: etcd, etcdctl, .*\nThis system has no apt-get/,
  );
});

describe('npm test without etcd', () => {
  /** Runs the script in a clone whose build does nothing, and whose Vitest prints its arguments. */
  function runTestScript(env: Record<string, string>, launcher: readonly string[] = []) {
    const root = bareClone();
    const vitestFolder = path.join(root, 'node_modules/vitest');
    mkdirSync(vitestFolder, { recursive: true });
    writeFileSync(path.join(vitestFolder, 'vitest.mjs'), 'console.log(...process.argv.slice(2));');
    writeFileSync(path.join(root, 'scripts/build/build.mjs'), '');
    return runWithOnlyNode(path.join(root, 'scripts/test/test.mjs'), [], env, launcher);
  }

  it('runs the unit tests, and says what it skipped', async () => {
    const result = await runTestScript({ CI: '' });

    expect(result).toEndWith(0);
    expect(result.stdout).toMatch(
      /^run test\/unit\nSkipped all but the unit tests, because PATH has no etcd,/,
    );
  });

  it('goes on if it may not raise the priority of its checks', async () => {
    const dropPrivilege = ['/usr/bin/setpriv', '--bounding-set=-sys_nice', '--inh-caps=-sys_nice'];
    const launcher = [
      '/usr/bin/nice',
      '-n',
      '19',
      ...(process.getuid?.() === 0 ? dropPrivilege : []),
    ];
    expect(await runTestScript({ CI: 'true' }, launcher)).toEndWith(0, { stderr: '' });
  });

  it('skips nothing in CI', async () => {
    expect((await runTestScript({ CI: 'true' })).stdout).toBe('run --mode=quick\n');
  });
});

describe('npm run lab', () => {
  it('prints its help, and rejects an unknown flag', async () => {
    const help = await script('scripts/test/lab.mjs', ['--help']);
    expect(help).toEndWith(0, { stderr: '' });
    expect(help.stdout.split('\n')[0]).toBe('Usage: npm run lab -- [OPTIONS]');
    expect(await script('scripts/test/lab.mjs', ['--falt', 'x', '--list'])).toEndWith(64, {
      stdout: '',
      stderr: "Unknown option '--falt'. Run `npm run lab -- --help` for usage.\n",
    });
  });

  it('requires root', async () => {
    // In a user namespace that maps no users, the process is not root.
    const words = ['--user', process.execPath, 'scripts/test/lab.mjs'];
    expect(await runCli(words, { cwd: process.cwd(), command: ['unshare'] })).toEndWith(1, {
      stdout: '',
      stderr:
        'The lab needs root privileges to create network namespaces. Run `npm run lab` as root.\n',
    });
  });
});
