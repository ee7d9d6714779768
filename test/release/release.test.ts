import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { findDeadLinks } from '../docs/markdown.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { copyInstalledPackages } from '../support/dependencies.ts';
import { listTrackedFiles } from '../support/repository-files.ts';
import { plantKubeconfigs } from '../support/stray-kubeconfigs.ts';

const { version } = packageJson;
const folder = temporaryFolder();
// Made by `npm run release`.
const release = path.resolve('release');
const npm = path.join(release, `flannel-bigip-${version}.tgz`);
const linux = `flannel-bigip-${version}-linux-${process.arch}`;

/** Paths of the files in an archive. */
const filesIn = (archive: string) =>
  execFileSync('tar', ['--list', '--file', archive], { encoding: 'utf8' })
    .split('\n')
    .filter((file) => file !== '' && !file.endsWith('/'));

/** Lists the direct children of a folder in an archive. */
const namesIn = (files: readonly string[], parent: string) => {
  const inside = files.filter((file) => file.startsWith(`${parent}/`));
  return [...new Set(inside.map((file) => file.slice(parent.length + 1).split('/')[0]))].sort();
};

afterAll(() => rmSync(folder, { recursive: true }));

describe('a release', () => {
  it('contains the expected files, each with a checksum', () => {
    const files = [
      `flannel-bigip-${version}-1.aarch64.rpm`,
      `flannel-bigip-${version}-1.x86_64.rpm`,
      `flannel-bigip-${version}-linux-arm64.cdx.json`,
      `flannel-bigip-${version}-linux-arm64.tar.gz`,
      `flannel-bigip-${version}-linux-x64.cdx.json`,
      `flannel-bigip-${version}-linux-x64.tar.gz`,
      `flannel-bigip-${version}.tgz`,
      `flannel-bigip_${version}-1_amd64.deb`,
      `flannel-bigip_${version}-1_arm64.deb`,
    ];
    const checked = execFileSync('sha256sum', ['--check', '--strict', 'SHA256SUMS'], {
      cwd: release,
      encoding: 'utf8',
    });

    expect(readdirSync(release).sort()).toEqual(['SHA256SUMS', ...files].sort());
    expect(checked.trim().split('\n').sort()).toEqual(files.map((file) => `${file}: OK`).sort());
  });

  it('has an archive that runs in place and includes installation instructions', () => {
    execFileSync('tar', ['--extract', '--file', `${linux}.tar.gz`, '--directory', folder], {
      cwd: release,
    });
    const root = path.join(folder, linux);
    const doc = path.join(root, 'usr/share/doc/flannel-bigip');
    const example = path.join(doc, 'examples/site.yaml');
    const [, schema = ''] = /\$schema=(\S+)/.exec(readFileSync(example, 'utf8')) ?? [];
    const program = path.join(root, 'usr/bin/flannel-bigip');

    expect(readdirSync(root).sort()).toEqual(['INSTALL', 'LICENSE', 'README.md', 'usr']);
    expect(spawnSync(program, ['validate', example], { encoding: 'utf8' }).stdout).toBe(
      '1 file checked, all valid, 0 warnings\n',
    );
    expect(existsSync(path.resolve(path.dirname(example), schema))).toBe(true);
    expect(readdirSync(doc)).toEqual(
      expect.arrayContaining(['LICENSE', 'THIRD-PARTY-LICENSES.txt', 'flannel-bigip.cdx.json']),
    );
    expect(findDeadLinks(root)).toEqual([]);
  });

  it('has an npm package with only the required files and no executable', () => {
    const files = filesIn(npm);

    expect(namesIn(files, 'package')).toEqual([
      'CHANGELOG.md',
      'CONTRIBUTING.md',
      'LICENSE',
      'README.md',
      'SECURITY.md',
      'action.yml',
      'bin',
      'deploy',
      'dist',
      'docs',
      'examples',
      'package.json',
      'schemas',
    ]);
    expect(namesIn(files, 'package/dist')).toEqual([
      'THIRD-PARTY-LICENSES.txt',
      'bundle.cdx.json',
      'chunks',
      'start.js',
    ]);
    expect(namesIn(files, 'package/deploy')).toEqual([
      'flannel-bigip-watch.service',
      'helm',
      'kubernetes',
    ]);
    expect(files.filter((file) => /chunks\/.*(?<!\.js)$/.test(file))).toEqual([]);
    expect(statSync(npm).size).toBeLessThan(2_650_000);
  });

  it.each([
    ['x64', 62],
    ['arm64', 183],
  ])('has an executable for %s', (arch, machine) => {
    const name = `flannel-bigip-${version}-linux-${arch}`;
    const target = path.join(folder, arch);
    const program = `${name}/usr/bin/flannel-bigip`;
    mkdirSync(target);
    const archive = path.join(release, `${name}.tar.gz`);
    execFileSync('tar', ['--extract', '--file', archive, '--directory', target, program]);

    // Machines have numbers in the header of an executable (elf(5), e_machine).
    expect(readFileSync(path.join(target, program)).readUInt16LE(18)).toBe(machine);
  });

  it('has the bill of materials that the executable was made with', () => {
    const bom = readFileSync(path.join(release, `${linux}.cdx.json`));

    expect(bom.equals(readFileSync('dist/flannel-bigip.cdx.json'))).toBe(true);
  });
});

describe('a release built in another directory, with restrictive permissions and stray kubeconfigs', () => {
  const copy = path.join(folder, 'a path of another length');
  const rpm = path.join(release, `flannel-bigip-${version}-1.x86_64.rpm`);
  const query = ['--dbpath', folder, '-qp', '--queryformat', '%{buildtime}', rpm];
  const time = spawnSync('rpm', query, { encoding: 'utf8' });
  const env = { ...process.env, SOURCE_DATE_EPOCH: time.stdout };
  beforeAll(() => {
    for (const file of listTrackedFiles()) cpSync(file, path.join(copy, file));
    plantKubeconfigs(copy);
    execFileSync('chmod', ['--recursive', 'go=', copy]);
    copyInstalledPackages(copy);
  });

  it('is reproducible byte for byte', () => {
    const scripts = ['build/build', 'release/package', 'release/release'].map(
      (name) => `node scripts/${name}.mjs`,
    );
    const make = `umask 077; ${scripts.join(' && ')}`;
    execFileSync('sh', ['-c', make], { cwd: copy, env, stdio: 'pipe' });
    const listDifferingFiles = (expectedFolder: string, actualFolder: string) => {
      const files = globSync('**', { cwd: expectedFolder });
      expect(globSync('**', { cwd: actualFolder }).sort()).toEqual(files.sort());
      return files.filter((file) => {
        const [expected, actual] = [expectedFolder, actualFolder].map((root) =>
          readFileSync(path.join(root, file)),
        );
        return !actual || !expected?.equals(actual);
      });
    };

    expect(listDifferingFiles('dist', path.join(copy, 'dist'))).toEqual([]);
    expect(listDifferingFiles(release, path.join(copy, 'release'))).toEqual([]);
  }, 400_000);

  it.each([
    [
      'an invalid SOURCE_DATE_EPOCH',
      'abc',
      'SOURCE_DATE_EPOCH must be a number of seconds since 1970, not abc',
    ],
    ['a source tree that is not its own Git clone', '', 'set SOURCE_DATE_EPOCH to it'],
  ])('is refused with %s', (_, SOURCE_DATE_EPOCH, message) => {
    execFileSync('git', ['init', '--quiet'], { cwd: folder });
    const { status, stderr } = spawnSync('node', ['scripts/release/release.mjs'], {
      cwd: copy,
      env: { ...env, SOURCE_DATE_EPOCH },
      encoding: 'utf8',
    });

    expect(status).toBe(1);
    expect(stderr).toContain(message);
  });
});
