// Collects the files that a package installs in a staging folder, laid out like the root file system.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { globSync } from 'tinyglobby';
import packageJson from '../../package.json' with { type: 'json' };
import { root } from '../lib/root.mjs';
import { executablePath } from './executables.mjs';

const COMPLETION_PATHS = {
  bash: 'usr/share/bash-completion/completions/flannel-bigip',
  zsh: 'usr/share/zsh/vendor-completions/_flannel-bigip',
  fish: 'usr/share/fish/vendor_completions.d/flannel-bigip.fish',
};

/** The documentation is installed with every file that it links to, so that it can be read offline. */
const DOCUMENTATION_PATTERNS = [
  ...packageJson.files.filter((pattern) => !/^(?:bin|dist)\//.test(pattern)),
  'README.md',
  'LICENSE',
];

function generateCompletionScript(shell) {
  const executable = path.join(root, executablePath(process.arch));
  const { status, stdout, error } = spawnSync(executable, ['completion', shell], {
    encoding: 'utf8',
    env: {},
  });
  if (status !== 0) throw error ?? new Error(`completion ${shell} ended with ${status}`);
  return stdout;
}

/**
 * Copies the executable, man pages, shell completions, systemd unit and documentation to `stagingFolder`.
 *
 * @param arch one of `ARCHITECTURES` in executables.mjs
 * @param manPages the result of `renderManPages`
 */
export function stagePackageFiles(stagingFolder, arch, manPages) {
  const write = (name, content, mode = 0o644) => {
    const file = path.join(stagingFolder, name);
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
    writeFileSync(file, content, { mode });
  };
  const copy = (from, to) => write(to, readFileSync(path.join(root, from)));

  const executable = executablePath(arch);
  mkdirSync(path.join(stagingFolder, 'usr/bin'), { recursive: true });
  cpSync(path.join(root, executable), path.join(stagingFolder, 'usr/bin/flannel-bigip'));

  for (const [name, text] of manPages) {
    write(`usr/share/man/man1/${name}.gz`, gzipSync(text, { level: 9 }));
  }
  for (const [shell, file] of Object.entries(COMPLETION_PATHS)) {
    write(file, generateCompletionScript(shell));
  }
  copy('deploy/flannel-bigip-watch.service', 'usr/lib/systemd/system/flannel-bigip-watch.service');

  const docFolder = 'usr/share/doc/flannel-bigip';
  // Folders are never copied whole, because a checkout may contain a user's credentials.
  const documentation = globSync(DOCUMENTATION_PATTERNS, { cwd: root, expandDirectories: false });
  for (const file of documentation.toSorted()) copy(file, `${docFolder}/${file}`);
  copy('dist/THIRD-PARTY-LICENSES.txt', `${docFolder}/THIRD-PARTY-LICENSES.txt`);
  copy(`${executable}.cdx.json`, `${docFolder}/flannel-bigip.cdx.json`);
}

/** Sets the access and modification times of a folder and everything in it. */
export function setTimestamps(folder, time) {
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    utimesSync(path.join(entry.parentPath, entry.name), time, time);
  }
  utimesSync(folder, time, time);
}
