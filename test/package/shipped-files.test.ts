// test/release/release.test.ts covers the Debian and RPM packages and the archives: it builds them from a
// checkout with the same stray files, and expects the bytes of a clean build.
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { beforeAll, describe, expect, it } from 'vitest';
import { findDeadLinks } from '../docs/markdown.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { listPackedFiles, packNpmTarball } from '../support/npm-tarball.ts';
import { listTrackedFiles } from '../support/repository-files.ts';
import { plantKubeconfigs } from '../support/stray-kubeconfigs.ts';

describe('a checkout with stray kubeconfigs', () => {
  const checkout = temporaryFolder();
  let strayFiles: string[];
  beforeAll(() => {
    for (const file of listTrackedFiles(':!test')) cpSync(file, path.join(checkout, file));
    cpSync('dist/start.js', path.join(checkout, 'dist/start.js'));
    strayFiles = plantKubeconfigs(checkout);
  });

  it('packs every tracked manifest, example and page, and no stray file', () => {
    const packed = listPackedFiles(checkout);
    const folders = ['bin', 'deploy', 'docs', 'examples', 'schemas'];
    const expected = listTrackedFiles(...folders, ':!deploy/Dockerfile');

    expect(strayFiles).toContain('deploy/kubernetes/reader.conf');
    expect(packed.filter((file) => strayFiles.includes(file))).toEqual([]);
    expect(expected.filter((file) => !packed.includes(file))).toEqual([]);
  });

  it("has the sources in the image's build context, and no stray file", () => {
    const [firstRule, ...exceptions] = readFileSync('.dockerignore', 'utf8')
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'));
    const allowed = exceptions.map((line) => line.slice(1));
    const context = globSync(allowed, { cwd: checkout, dot: true });
    const sources = listTrackedFiles('bin', 'legal', 'schemas', 'src', 'package*.json');

    expect(firstRule).toBe('*');
    expect(exceptions.filter((line) => !line.startsWith('!'))).toEqual([]);
    expect(context.filter((file) => strayFiles.includes(file))).toEqual([]);
    expect(sources.filter((file) => !context.includes(file))).toEqual([]);
  });
});

it('the npm package includes every file that its pages link to', () => {
  const folder = temporaryFolder();
  execFileSync('tar', ['--extract', '--file', packNpmTarball(), '--directory', folder]);

  expect(findDeadLinks(path.join(folder, 'package'))).toEqual([]);
});

it.each([
  ['npm', /\b(?:npx|npm (?:i|install|exec))(?: -\S+)* flannel-bigip(?:@|\s|$)/m],
  ['a GitHub action', /uses: [\w-]+\/flannel-bigip/],
  ['a Git repository', /(?:repo: |git\+|git clone )https:\/\/github\.com\/[\w-]+\/flannel-bigip/],
  ['an image registry', /(?:ghcr|quay|docker)\.io\/\S*flannel-bigip|image: flannel-bigip:/],
])('no example installs flannel-bigip from a public name: %s', (_, pattern) => {
  const files = listTrackedFiles('README.md', 'action.yml', 'deploy', 'docs', 'examples');
  expect(files.filter((file) => pattern.test(readFileSync(file, 'utf8')))).toEqual([]);
});
