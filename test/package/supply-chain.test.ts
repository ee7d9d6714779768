import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { LOCKED_PACKAGES, listBundledPackages } from '../support/dependencies.ts';

const locked = Object.entries(LOCKED_PACKAGES).filter(([folder]) => folder !== '');
const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Record<string, unknown>;

describe('the dependency tree', () => {
  it('is bundled, so installing the package installs nothing else', () => {
    expect(Object.keys(manifest)).toEqual(
      expect.not.arrayContaining(['dependencies', 'peerDependencies', 'optionalDependencies']),
    );
  });

  it('is locked with a checksum for each package', () => {
    const withoutChecksum = locked.filter(([, { integrity }]) => !integrity?.startsWith('sha512-'));
    expect(withoutChecksum).toEqual([]);
  });

  it('comes only from registries', () => {
    const fromOtherSources = locked.filter(
      ([, { resolved }]) => resolved && !/^https:\/\//.test(resolved),
    );
    expect(fromOtherSources).toEqual([]);
  });

  it('needs no install script', () => {
    const scripted = locked.filter(([, entry]) => entry.hasInstallScript && !entry.optional);
    // protobufjs only looks at version ranges; the programs of Bun and esbuild come as packages.
    expect(scripted.map(([folder]) => folder)).toEqual([
      'node_modules/bun',
      'node_modules/esbuild',
      'node_modules/protobufjs',
    ]);
    expect(existsSync(`node_modules/@esbuild/${process.platform}-${process.arch}`)).toBe(true);
  });

  it('ships with its licences, including those of Bun', () => {
    const text = readFileSync('dist/THIRD-PARTY-LICENSES.txt', 'utf8');
    const named = [...text.matchAll(/^(\S+) \d\S* \([\w.-]+\)$/gm)].map(([, name]) => name);

    expect([...new Set(named)].sort()).toEqual([...listBundledPackages()].sort());
    for (const part of [
      /^yargs 18\S+ \(MIT\)\n\nMIT License\n\nCopyright 2010 James Halliday/m,
      /^Bun 1\.5\.0 \(MIT, /m,
      /^ +GNU LIBRARY GENERAL PUBLIC LICENSE\n +Version 2, June 1991$/m,
      /^ *Apache License\n +Version 2\.0, January 2004$/m,
    ])
      expect(text).toMatch(part);
  });
});
