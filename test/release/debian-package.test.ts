import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { globSync } from 'tinyglobby';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { findDeadLinks } from '../docs/markdown.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const UNIT = 'flannel-bigip-watch.service';
const folder = temporaryFolder();
// Made by `npm run release`.
const DEB = path.resolve('release', `flannel-bigip_${packageJson.version}-1_amd64.deb`);

function dpkg(target: string, ...args: string[]): void {
  const force = 'script-chrootless,not-root,depends,bad-path';
  execFileSync('dpkg', ['--log=/dev/null', `--root=${target}`, `--force-${force}`, ...args], {
    stdio: 'pipe',
  });
}

/** Installs the package in a new root folder, and returns that folder. */
function installInNewRoot(): string {
  const target = mkdtempSync(path.join(folder, 'root-'));
  for (const name of ['info', 'updates']) {
    mkdirSync(path.join(target, 'var/lib/dpkg', name), { recursive: true });
  }
  writeFileSync(path.join(target, 'var/lib/dpkg/status'), '');
  dpkg(target, '--install', DEB);
  return target;
}

function filesBelow(target: string): string[] {
  return readdirSync(target, { withFileTypes: true, recursive: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => path.relative(target, path.join(entry.parentPath, entry.name)))
    .filter((file) => !file.startsWith('var/lib/dpkg/'))
    .sort();
}

/** An installation for the tests that only read. */
let root: string;
beforeAll(() => {
  root = installInNewRoot();
});
afterAll(() => rmSync(folder, { recursive: true }));

describe('the Debian package', () => {
  it('installs a standalone executable with man pages and completions, and purges cleanly', () => {
    const target = installInNewRoot();
    const run = (command: string, ...args: string[]) =>
      spawnSync(command, args, { encoding: 'utf8', env: { PATH: '/nonexistent' } }).stdout;
    const program = path.join(target, 'usr/bin/flannel-bigip');
    const manual = path.join(target, 'usr/share/man');

    expect(run(program, '--version')).toMatch(`flannel-bigip ${packageJson.version} (bun `);
    expect(
      execFileSync('man', ['-M', manual, '-w', 'flannel-bigip', 'flannel-bigip-apply'], {
        encoding: 'utf8',
      }),
    ).toBe(
      ['flannel-bigip', 'flannel-bigip-apply']
        .map((page) => `${manual}/man1/${page}.1.gz\n`)
        .join(''),
    );
    expect(filesBelow(target)).toEqual(
      expect.arrayContaining([
        'usr/lib/systemd/system/flannel-bigip-watch.service',
        'usr/share/bash-completion/completions/flannel-bigip',
        'usr/share/doc/flannel-bigip/copyright',
        'usr/share/fish/vendor_completions.d/flannel-bigip.fish',
        'usr/share/zsh/vendor-completions/_flannel-bigip',
      ]),
    );

    dpkg(target, '--purge', 'flannel-bigip');
    expect(filesBelow(target)).toEqual([]);
    expect(existsSync(path.join(target, 'usr'))).toBe(false);
  });

  it('includes the unmodified documentation and every file that it links to', () => {
    const doc = path.join(root, 'usr/share/doc/flannel-bigip');
    const pages = filesBelow(doc).filter((file) => file.endsWith('.md'));

    expect(pages).toEqual(
      expect.arrayContaining(['README.md', 'docs/guides/install.md', 'docs/zh/quick-start.md']),
    );
    expect(findDeadLinks(doc)).toEqual([]);
    for (const file of ['README.md', 'docs/pictures/list.svg']) {
      expect(readFileSync(path.join(doc, file)).equals(readFileSync(file))).toBe(true);
    }
  });

  it('has a man page for each command that renders without warnings', () => {
    const manual = path.join(root, 'usr/share/man/man1');
    const pages = readdirSync(manual).sort();
    // One line of the command reference links to every command.
    const [index = ''] =
      /^\[`add`\].*/m.exec(readFileSync('docs/reference/commands.md', 'utf8')) ?? [];
    const commands = index.matchAll(/\[`([a-z -]+)`\]\(#/g);
    const expectedSuffixes = [
      '',
      ...[...commands].map(([, name = '']) => `-${name.replaceAll(' ', '-')}`),
    ];
    const renderResults = pages.map((page) => {
      const env = { ...process.env, MAN_KEEP_STDERR: '1', MANROFFSEQ: '', LC_ALL: 'C.UTF-8' };
      const read = spawnSync('man', ['--warnings', '-l', path.join(manual, page)], {
        encoding: 'utf8',
        env,
      });
      return [page, read.status, read.stderr];
    });

    expect(renderResults).toEqual(pages.map((page) => [page, 0, '']));
    expect(pages).toEqual(expectedSuffixes.map((name) => `flannel-bigip${name}.1.gz`).sort());
  });

  it('documents every environment variable in the man page', () => {
    const page = path.join(root, 'usr/share/man/man1/flannel-bigip.1.gz');
    const text = execFileSync('man', ['-P', 'cat', '-l', page], { encoding: 'utf8' });
    const read = globSync('src/**/*.ts').flatMap((file) =>
      [...readFileSync(file, 'utf8').matchAll(/env\['([A-Z_]+)'\]|env: \['(.*)'\]/g)].flatMap(
        ([, variable, variableList]) => variable ?? variableList?.split("', '") ?? [],
      ),
    );
    const system = new Set(['HOME', 'KUBERNETES_SERVICE_HOST', 'PATH']);

    expect(read.length).toBeGreaterThan(20);
    expect(read.filter((name) => !(system.has(name) || text.includes(name)))).toEqual([]);
  });

  it('sorts a prerelease version before its release', () => {
    const code = `
      const { packageVersion } = await import('./scripts/release/package-texts.mjs');
      console.log(packageVersion('1.0.0-rc.1'));`;
    const version = execFileSync('node', ['--input-type=module', '--eval', code], {
      encoding: 'utf8',
    }).trim();
    const compared = spawnSync('dpkg', ['--compare-versions', version, 'lt', '1.0.0']);

    expect({ version, status: compared.status }).toEqual({ version: '1.0.0~rc.1', status: 0 });
  });

  it('includes changelogs and checksums as Debian policy requires', () => {
    const doc = path.join(root, 'usr/share/doc/flannel-bigip');
    const unzipped = (name: string) => gunzipSync(readFileSync(path.join(doc, name))).toString();
    const sums = path.join(root, 'var/lib/dpkg/info/flannel-bigip.md5sums');

    expect(unzipped('changelog.gz')).toBe(readFileSync('CHANGELOG.md', 'utf8'));
    expect(unzipped('changelog.Debian.gz')).toMatch(
      /^flannel-bigip \(\S+-1\) unstable; [\s\S]*\n -- .* <.*> {2}\w{3}, \d\d \w{3} \d{4} [\d:]{8} \+0000\n$/,
    );
    expect(execFileSync('md5sum', ['--check', sums], { cwd: root, encoding: 'utf8' })).toContain(
      'usr/bin/flannel-bigip: OK\n',
    );
    expect(readdirSync(doc)).toEqual(
      expect.arrayContaining(['THIRD-PARTY-LICENSES.txt', 'flannel-bigip.cdx.json', 'schemas']),
    );
  });

  it('does not enable the service on install, disables it on purge, and keeps backups', () => {
    const target = installInNewRoot();
    const wants = path.join(target, 'etc/systemd/system/multi-user.target.wants');
    const backup = 'var/lib/flannel-bigip/backups/one.json';
    dpkg(target, '--install', DEB);
    const before = existsSync(wants);
    mkdirSync(wants, { recursive: true });
    symlinkSync(`/usr/lib/systemd/system/${UNIT}`, path.join(wants, UNIT));
    mkdirSync(path.dirname(path.join(target, backup)), { recursive: true });
    writeFileSync(path.join(target, backup), '{}');
    dpkg(target, '--install', DEB);
    const upgraded = readdirSync(wants);
    dpkg(target, '--purge', 'flannel-bigip');

    expect({ before, upgraded }).toEqual({ before: false, upgraded: [UNIT] });
    expect(filesBelow(target)).toEqual([backup]);
  });

  it('restarts a running service on upgrade, and starts nothing on first install', () => {
    const bin = path.join(folder, 'bin');
    const calls = path.join(folder, 'calls');
    mkdirSync(bin);
    for (const name of ['systemctl', 'deb-systemd-helper', 'deb-systemd-invoke']) {
      writeFileSync(path.join(bin, name), `#!/bin/sh\necho "${name} $*" >> ${calls}\n`, {
        mode: 0o755,
      });
    }
    const onSystemd =
      'mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system && exec sh "$@" configure "$BEFORE"';
    const postinst = path.join(root, 'var/lib/dpkg/info/flannel-bigip.postinst');
    const callsAfter = (BEFORE: string) => {
      writeFileSync(calls, '');
      execFileSync('unshare', ['-m', 'sh', '-c', onSystemd, 'sh', postinst], {
        env: { PATH: `${bin}:${process.env['PATH']}`, BEFORE },
      });
      return readFileSync(calls, 'utf8').match(/^.*(?:start|daemon-reload).*$/gm);
    };

    expect(callsAfter('')).toEqual(['systemctl --system daemon-reload']);
    expect(callsAfter('0.0.9-1')).toEqual([
      'systemctl --system daemon-reload',
      `deb-systemd-invoke try-restart ${UNIT}`,
    ]);
  });

  it('has a unit that passes systemd-analyze verify', () => {
    const unit = path.join(folder, UNIT);
    const text = readFileSync(path.join(root, 'usr/lib/systemd/system', UNIT), 'utf8');
    writeFileSync(unit, text.replace('/usr/bin/', `${root}/usr/bin/`));
    const env = { ...process.env, MANPATH: path.join(root, 'usr/share/man') };
    const verified = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8', env });

    expect({ status: verified.status, stderr: verified.stderr }).toEqual({ status: 0, stderr: '' });
    expect(text).toContain('\nConditionPathExists=/etc/flannel-bigip/site.yaml\n');
  });
});
