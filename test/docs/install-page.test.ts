import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { temporaryFolder } from '../support/cli/process.ts';
import { packNpmTarball } from '../support/npm-tarball.ts';
import { readPage } from './markdown.ts';

it('the commands in docs/guides/install.md install the npm tarball without a clone or a network', () => {
  const section = readPage('docs/guides/install.md').find(
    ({ title }) => title === 'From an npm tarball',
  );
  const commands = section?.blocks.findLast(({ kind }) => kind === 'fence')?.text ?? '';
  const prefix = temporaryFolder();
  const env = {
    ...process.env,
    PATH: `${path.join(prefix, 'bin')}${path.delimiter}${process.env['PATH']}`,
    npm_config_prefix: prefix,
    npm_config_cache: temporaryFolder(),
    npm_config_offline: 'true',
  };

  const script = `${commands.replaceAll('VERSION', packageJson.version)}command -v flannel-bigip`;
  const cwd = path.dirname(packNpmTarball());
  const output = execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });

  expect(output).toContain(`flannel-bigip ${packageJson.version} `);
  expect(output).toContain(path.join(prefix, 'bin/flannel-bigip'));
});

it('the commands for a user without root install into the home folder', () => {
  const section = readPage('docs/guides/install.md').find(({ title }) => title === 'Without root');
  const commands = section?.blocks.find(({ kind }) => kind === 'fence')?.text ?? '';
  const home = temporaryFolder();
  const env = {
    ...process.env,
    HOME: home,
    npm_config_cache: temporaryFolder(),
    npm_config_offline: 'true',
  };

  const script = `${commands.replaceAll('VERSION', packageJson.version)}command -v flannel-bigip`;
  const cwd = path.dirname(packNpmTarball());
  const output = execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });

  expect(output).toContain(`flannel-bigip ${packageJson.version} `);
  expect(output).toContain(path.join(home, '.local/bin/flannel-bigip'));
});

it.each(['docs/guides/install.md', 'examples/ci/gitlab-ci.yml'])(
  '%s installs from a Git URL with the flag that npm 12 requires',
  (file) => {
    const commands = readFileSync(file, 'utf8').match(/npm install .*git\+/g) ?? [];

    expect(commands).not.toEqual([]);
    for (const command of commands) expect(command).toContain(' --allow-git=all ');
  },
);

it('the guide for watch finds the unit of a package that npm has installed with --prefix', () => {
  const section = readPage('docs/guides/watch.md').find(
    ({ title }) => title === 'Run watch with systemd',
  );
  const commands = section?.blocks.find(({ kind }) => kind === 'fence')?.text ?? '';
  const prefix = temporaryFolder();
  const env = {
    ...process.env,
    PATH: `${path.join(prefix, 'bin')}${path.delimiter}${process.env['PATH']}`,
    npm_config_cache: temporaryFolder(),
    npm_config_offline: 'true',
  };
  const options = { cwd: prefix, env, stdio: 'pipe' } as const;
  execFileSync('npm', ['install', '-g', '--prefix', prefix, packNpmTarball()], options);

  execFileSync('sh', ['-ec', commands.replace('/etc/systemd/system', prefix)], options);

  expect(readFileSync(path.join(prefix, 'flannel-bigip-watch.service'), 'utf8')).toMatch(
    new RegExp(`^ExecStart=/\\S*node ${prefix}/bin/flannel-bigip watch`, 'm'),
  );
});
