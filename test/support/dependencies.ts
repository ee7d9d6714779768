/** Reads the project's dependencies from the lock file and from the build. */
import { readFileSync } from 'node:fs';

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
