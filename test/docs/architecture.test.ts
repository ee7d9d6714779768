import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { listTrackedFiles } from '../support/repository-files.ts';

/** Paths that the build creates, that stand for a new file, or that are in etcd. */
const UNTRACKED_PATHS = ['generated/', 'core/cni/NAME.ts', 'subnets/'];

it('docs/development/architecture.md names only files and folders that exist', () => {
  const files = listTrackedFiles();
  const paths = [
    ...readFileSync('docs/development/architecture.md', 'utf8').matchAll(
      /`([\w./-]+(?:\/|\.(?:ts|mjs|json|yaml|md)))`/g,
    ),
  ].map(([, mentionedPath = '']) => mentionedPath);
  // A path may be relative to the folder that its section is about.
  const exists = (mentionedPath: string) =>
    files.some((file) => `/${file}`.includes(`/${mentionedPath}`));

  expect(paths.length).toBeGreaterThan(100);
  expect(
    paths.filter(
      (mentionedPath) => !UNTRACKED_PATHS.includes(mentionedPath) && !exists(mentionedPath),
    ),
  ).toEqual([]);
});
