// Locates the Bun binary, which npm publishes as one package for each CPU architecture. `npm ci`
// installs the package for this machine. Any other is downloaded when it is first needed.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import lock from '../../package-lock.json' with { type: 'json' };
import { root } from '../lib/root.mjs';

/** Returns the name of the npm package that contains Bun for Linux on `x64` or `arm64`. */
export const bunPackageName = (arch) => `@oven/bun-linux-${arch === 'arm64' ? 'aarch64' : 'x64'}`;

/** Returns the path of the Bun binary for an architecture, and downloads it if it is missing. */
export function ensureBunBinary(arch = process.arch) {
  const packageName = bunPackageName(arch);
  const folder = path.join(root, 'node_modules', packageName);
  const binary = path.join(folder, 'bin/bun');
  if (!existsSync(binary)) downloadLockedPackage(packageName, folder);
  return binary;
}

/** Extracts the version in package-lock.json into `folder`, after verifying its checksum. */
function downloadLockedPackage(name, folder) {
  mkdirSync(folder, { recursive: true });
  const { version, integrity } = lock.packages[`node_modules/${name}`];
  const run = (command, ...args) => execFileSync(command, args, { cwd: folder, encoding: 'utf8' });
  const archive = run('npm', 'pack', '--silent', `${name}@${version}`).trim();

  const digest = createHash('sha512').update(readFileSync(path.join(folder, archive)));
  if (`sha512-${digest.digest('base64')}` !== integrity) {
    throw new Error(`${archive} is not what package-lock.json says`);
  }

  run('tar', '--extract', '--strip-components=1', '--file', archive);
  rmSync(path.join(folder, archive));
}
