import { lstatSync, statSync } from 'node:fs';
import path from 'node:path';

/** A file to validate, or a path argument that matched no file. */
export type FoundFile =
  | { readonly file: string; readonly from: 'name' | 'folder' }
  | { readonly file: string; readonly problem: FindProblem };

/** The reason why a path argument matched no file. `folder` means that it is a folder and recursion is off. */
type FindProblem = 'nothing-matches' | 'nothing-in-folder' | 'folder';

/** Matches characters that are common in glob patterns and rare in file names. */
const GLOB_CHARACTERS = /[*?{}[\]!()]/;

/** Matches the types of file that can hold a site file or a flannel network config. */
const CANDIDATE_FILES_GLOB = '**/*.{yaml,yml,json,conf,tf,sh,service}';

const IGNORED_FOLDERS = ['**/node_modules/**', '**/.git/**'];

/**
 * Expands file names, glob patterns and folders into a list of files without duplicates.
 *
 * Results follow the order of the arguments and are sorted within each argument. The name of an existing file is
 * never treated as a pattern. Symlinks to folders are not followed.
 */
export async function findFiles(
  names: readonly string[],
  cwd: string,
  recursive: boolean,
): Promise<FoundFile[]> {
  const matchesByPath = new Map<string, FoundFile>();
  for (const name of names) {
    for (const match of await expandPathArgument(name, cwd, recursive)) {
      const absolutePath = match.file === '-' ? '-' : path.resolve(cwd, match.file);
      matchesByPath.getOrInsert(absolutePath, match);
    }
  }
  return [...matchesByPath.values()];
}

async function expandPathArgument(
  name: string,
  cwd: string,
  recursive: boolean,
): Promise<FoundFile[]> {
  if (name === '-') return [{ file: name, from: 'name' }];
  const absolutePath = path.resolve(cwd, name);
  if (isFolder(absolutePath)) {
    if (!recursive) return [{ file: name, problem: 'folder' }];
    const filesInFolder = await globSorted(CANDIDATE_FILES_GLOB, absolutePath);
    if (filesInFolder.length === 0) return [{ file: name, problem: 'nothing-in-folder' }];
    return filesInFolder.map((file) => ({ file: path.join(name, file), from: 'folder' }));
  }

  if (!GLOB_CHARACTERS.test(name) || pathExists(absolutePath))
    return [{ file: name, from: 'name' }];
  const matchingFiles = await globSorted(name, cwd);
  if (matchingFiles.length === 0) return [{ file: name, problem: 'nothing-matches' }];
  return matchingFiles.map((file) => ({ file, from: 'name' }));
}

async function globSorted(pattern: string, cwd: string): Promise<string[]> {
  const options = {
    followSymbolicLinks: false,
    expandDirectories: false,
    ignore: IGNORED_FOLDERS,
    // Files that come from Windows may have upper-case extensions, such as SITE.YAML.
    caseSensitiveMatch: pattern !== CANDIDATE_FILES_GLOB,
  };
  // The glob library is loaded lazily because most runs only name files.
  const { glob } = await import('tinyglobby');
  const files = await glob(pattern, { cwd, ...options });
  return files.sort((a, b) => (a < b ? -1 : 1));
}

/** Returns false for a path that cannot be inspected, such as a symlink loop. Reading it reports the error later. */
export function isFolder(absolutePath: string): boolean {
  try {
    return statSync(absolutePath).isDirectory();
  } catch {
    return false;
  }
}

function pathExists(absolutePath: string): boolean {
  try {
    lstatSync(absolutePath);
    return true;
  } catch {
    return false;
  }
}
