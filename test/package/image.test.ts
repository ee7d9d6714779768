// Runs the commands of the Dockerfile's build stage without Docker, on a copy of the build context.
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { afterAll, beforeAll, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { temporaryFolder } from '../support/cli/process.ts';
import { copyInstalledPackages, listBundledPackages } from '../support/dependencies.ts';

const folder = temporaryFolder();
const context = path.join(folder, 'src');
const app = path.join(folder, 'app');

beforeAll(() => {
  const allowedPatterns = readFileSync('.dockerignore', 'utf8').match(/(?<=^!).+/gm) ?? [];
  for (const file of globSync(allowedPatterns)) cpSync(file, path.join(context, file));
  // The copy replaces `npm ci`.
  copyInstalledPackages(context);

  const [, buildStage = ''] = readFileSync('deploy/Dockerfile', 'utf8').split(/^FROM /m);
  for (const command of buildStage.match(/(?<=^RUN ).+/gm) ?? []) {
    const relocated = command.replace('npm ci', 'true').replaceAll('/app', `'${app}'`);
    execFileSync('sh', ['-c', relocated], { cwd: context, stdio: 'pipe' });
  }
});
afterAll(() => rmSync(folder, { recursive: true }));

it('the image has a working program', () => {
  const program = path.join(app, 'bin/flannel-bigip.js');

  expect(execFileSync(program, ['--version'], { encoding: 'utf8' })).toContain(packageJson.version);
});

it('a plain npm pack gives the image a bill of materials with exactly the bundled packages', () => {
  const { metadata, components } = JSON.parse(
    readFileSync(path.join(app, 'dist/bundle.cdx.json'), 'utf8'),
  ) as { metadata: { component: object }; components: { group?: string; name: string }[] };
  const names = components.map(({ group, name }) => (group ? `${group}/${name}` : name));

  expect(metadata.component).toMatchObject({ name: 'flannel-bigip', version: packageJson.version });
  expect(new Set(names)).toEqual(listBundledPackages());
});
