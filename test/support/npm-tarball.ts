import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { temporaryFolder } from './cli/process.ts';

/** Packs the current build as npm would publish it, and returns the path of the tarball. */
export function packNpmTarball(): string {
  const folder = temporaryFolder();
  // Some releases of npm run the prepare script despite --ignore-scripts, which would rebuild dist/ while other tests use it.
  const env = { ...process.env, npm_config_script_shell: '/bin/true' };
  const args = ['pack', '--json', '--ignore-scripts', '--pack-destination', folder];
  const output = execFileSync('npm', args, { env, encoding: 'utf8', stdio: 'pipe' });
  const [{ filename }] = JSON.parse(output) as [{ filename: string }];
  return path.join(folder, filename);
}
