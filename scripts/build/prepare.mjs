// Builds flannel-bigip and its bill of materials when npm packs or installs it, including from a git URL.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { writeBundleSbom } from './bundle-sbom.mjs';
import { unlinkTemporaryClone } from './unlink-temporary-clone.mjs';

function installBuildDependencies() {
  // These settings say where the user installs flannel-bigip. They must not apply to its build dependencies.
  const { npm_config_global, npm_config_location, npm_config_prefix, ...env } = process.env;
  const quietFlags = ['--no-audit', '--no-fund', '--loglevel=error'];
  const args = ['ci', '--ignore-scripts', '--include=dev', '--global=false', ...quietFlags];
  execFileSync('npm', args, { cwd: root, env, stdio: ['ignore', 'ignore', 'inherit'] });
}

unlinkTemporaryClone(root, process.env);

// When it installs from a git URL, npm may omit the build dependencies (npm/cli issue 8440).
if (!existsSync(path.join(root, 'node_modules/esbuild'))) installBuildDependencies();
await import('./build.mjs');
writeBundleSbom();
