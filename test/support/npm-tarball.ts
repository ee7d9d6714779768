import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { temporaryFolder } from './cli/process.ts';

interface PackReport {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

/** Packs the current build as npm would publish it, and returns the path of the tarball. */
export function packNpmTarball(): string {
  const folder = temporaryFolder();
  const { filename } = runNpmPack('.', ['--pack-destination', folder]);
  return path.join(folder, filename);
}

/** Lists the files of a checkout that npm would publish. */
export function listPackedFiles(checkout: string): string[] {
  return runNpmPack(checkout, ['--dry-run']).files.map((file) => file.path);
}

function runNpmPack(checkout: string, flags: readonly string[]): PackReport {
  // Some releases of npm run the prepare script despite --ignore-scripts, which would rebuild dist/ while other tests use it.
  const env = { ...process.env, npm_config_script_shell: '/bin/true' };
  const args = ['pack', '--json', '--ignore-scripts', ...flags];
  const output = execFileSync('npm', args, { cwd: checkout, env, encoding: 'utf8', stdio: 'pipe' });

  // npm 12 prints an object with the package's name as its key. Earlier releases print an array.
  const [report] = Object.values(JSON.parse(output)) as [PackReport];
  return report;
}
