import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { findDeadLinks } from '../docs/markdown.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const UNIT = 'flannel-bigip-watch.service';
// Made by `npm run release`.
const packageFor = (arch: string) =>
  path.resolve('release', `flannel-bigip-${packageJson.version}-1.${arch}.rpm`);

/** Debian's rpm makes a database in the home folder, whatever it is asked for. */
const env = { ...process.env, HOME: temporaryFolder() };
const run = (command: string, ...args: string[]) =>
  execFileSync(command, args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

/** Creates a root folder for the scriptlets, with a shell and a systemctl that records its arguments. */
function createRootFolder(): {
  root: string;
  rpm: (...args: string[]) => string;
  calls: () => string[];
} {
  const root = temporaryFolder();
  for (const file of ['/bin/sh', ...(run('ldd', '/bin/sh').match(/\/\S+/g) ?? [])]) {
    cpSync(file, path.join(root, file), { dereference: true });
  }
  const log = path.join(root, 'calls');
  mkdirSync(path.join(root, 'dev'));
  writeFileSync(path.join(root, 'dev/null'), '');
  writeFileSync(path.join(root, 'bin/systemctl'), '#!/bin/sh\necho "$*" >>/calls\n', {
    mode: 0o755,
  });
  return {
    root,
    rpm: (...args) => run('rpm', '--root', root, '--dbpath', '/db', '--nodeps', ...args),
    calls: () => {
      const lines = readFileSync(log, 'utf8').trimEnd().split('\n');
      writeFileSync(log, '');
      return lines;
    },
  };
}

const filesBelow = (folder: string) =>
  readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(folder, path.join(entry.parentPath, entry.name)));

it('the RPM package installs, restarts a running service on upgrade, and uninstalls cleanly', () => {
  const { root, rpm, calls } = createRootFolder();
  const before = filesBelow(root).sort();

  rpm('--install', packageFor('x86_64'));
  expect(run(path.join(root, 'usr/bin/flannel-bigip'), '--version')).toContain(packageJson.version);
  expect(rpm('--verify', 'flannel-bigip')).toBe('');
  expect(calls()).toEqual(['daemon-reload']);

  rpm('--upgrade', '--force', packageFor('x86_64'));
  expect(calls()).toEqual(['daemon-reload', 'daemon-reload', `try-restart ${UNIT}`]);

  rpm('--erase', 'flannel-bigip');
  expect(calls()).toEqual([`--no-reload disable ${UNIT}`, `stop ${UNIT}`, 'daemon-reload']);
  expect(
    filesBelow(root)
      .filter((file) => !/^(?:db\/|calls$)/.test(file))
      .sort(),
  ).toEqual(before);
  expect(existsSync(path.join(root, 'usr/share/doc/flannel-bigip'))).toBe(false);
});

it('the RPM package includes every file that its pages link to', () => {
  const { root, rpm } = createRootFolder();
  rpm('--install', packageFor('x86_64'));

  expect(findDeadLinks(path.join(root, 'usr/share/doc/flannel-bigip'))).toEqual([]);
});

it.each(['x86_64', 'aarch64'])(
  "the RPM package for %s uses RHEL's paths and requires only glibc 2.17",
  (arch) => {
    const files = run('rpm', '-qlp', packageFor(arch)).split('\n');
    const needed = run('rpm', '-qp', '--requires', packageFor(arch)).split('\n');

    expect(files).toEqual(
      expect.arrayContaining([
        '/usr/bin/flannel-bigip',
        `/usr/lib/systemd/system/${UNIT}`,
        '/usr/share/bash-completion/completions/flannel-bigip',
        '/usr/share/doc/flannel-bigip/README.md',
        '/usr/share/fish/vendor_completions.d/flannel-bigip.fish',
        '/usr/share/licenses/flannel-bigip/LICENSE',
        '/usr/share/licenses/flannel-bigip/THIRD-PARTY-LICENSES.txt',
        '/usr/share/man/man1/flannel-bigip-apply.1.gz',
        '/usr/share/zsh/site-functions/_flannel-bigip',
      ]),
    );
    // RHEL 7 has this one.
    expect(needed).toContain('libc.so.6(GLIBC_2.17)(64bit)');
    expect(needed.filter((name) => /GLIBC_2\.(?:1[89]|[2-9]\d)/.test(name))).toEqual([]);
  },
);
