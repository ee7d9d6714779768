// Lists the project's files, in a clone and in a source archive, which has no .git.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { temporaryFolder } from './cli/process.ts';

const UNTRACKED_FLAGS = ['--others', '--exclude-standard'];

/** In a source archive, every file that .gitignore does not exclude counts as tracked. */
export const listTrackedFiles = (...pathspecs: string[]) => listFiles(['--cached', ...pathspecs]);

/** Also lists the files that `git add` would add, and omits deleted files. */
export const listWorkingTreeFiles = () =>
  listFiles(['--cached', ...UNTRACKED_FLAGS]).filter(existsSync);

function listFiles(selection: readonly string[]): string[] {
  const command = existsSync('.git')
    ? ['ls-files']
    : ['--git-dir', createEmptyRepository(), '--work-tree', '.', 'ls-files', ...UNTRACKED_FLAGS];
  const output = execFileSync('git', [...command, '-z', ...selection], { encoding: 'utf8' });
  return output.split('\0').filter(Boolean);
}

function createEmptyRepository(): string {
  const folder = temporaryFolder();
  execFileSync('git', ['init', '--quiet', '--bare', folder]);
  return folder;
}
