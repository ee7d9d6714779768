/** Reads the project's dependencies from the lock file and from the build, and copies their installation. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

interface Locked {
  readonly version: string;
  readonly integrity?: string;
  readonly resolved?: string;
  readonly hasInstallScript?: boolean;
  readonly optional?: boolean;
}

export const { packages: LOCKED_PACKAGES } = JSON.parse(
  readFileSync('package-lock.json', 'utf8'),
) as {
  packages: Record<string, Locked>;
};

/** Returns the names of the packages that contribute code to the bundle. */
export function listBundledPackages(): Set<string> {
  const metafile = JSON.parse(readFileSync('dist/meta.json', 'utf8')) as {
    outputs: Record<string, { inputs: object }>;
  };
  return new Set(
    Object.values(metafile.outputs)
      .flatMap(({ inputs }) => Object.keys(inputs))
      .flatMap((input) => {
        const [, name] =
          /^node_modules\/(?:.*\/node_modules\/)?((?:@[^/]+\/)?[^/]+)/.exec(input) ?? [];
        return name ?? [];
      }),
  );
}

/** Copies `node_modules` into a folder. esbuild would resolve a symlink and record the original paths, so the copy uses hard links. */
export function copyInstalledPackages(folder: string): void {
  // The other hidden entries are caches, whose files come and go while tests run.
  const sources = readdirSync('node_modules')
    .filter((name) => !name.startsWith('.') || ['.bin', '.package-lock.json'].includes(name))
    .map((name) => path.join('node_modules', name));
  const target = path.join(folder, 'node_modules');
  mkdirSync(target);

  const link = spawnSync('cp', ['--archive', '--link', ...sources, target], { stdio: 'ignore' });
  if (link.status !== 0) execFileSync('cp', ['--archive', ...sources, target]);
}
