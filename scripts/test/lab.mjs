// Starts the lab in test/lab, which builds a complete site in network namespaces, injects a failure
// and shows what `doctor` reports. The lab runs in private namespaces that disappear when it exits.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { addCondaProgramsToPath } from './conda-programs.mjs';

// When the first process of a PID namespace exits, the kernel ends all others in it, including etcd
// and the forwarders.
const UNSHARE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

const needsNamespaces = !['--help', '--list'].some((flag) => process.argv.includes(flag));
if (needsNamespaces && process.getuid?.() !== 0) {
  console.error(
    'The lab needs root privileges to create network namespaces. Run `npm run lab` as root.',
  );
  process.exit(1);
}

/** Runs the lab with this script's arguments, and returns its exit code. */
function runLab(tempFolder) {
  const mainFile = path.join(root, 'test/lab/main.ts');
  const labCommand = [process.execPath, mainFile, '--root', root, ...process.argv.slice(2)];
  const [command, ...args] = needsNamespaces
    ? ['unshare', ...UNSHARE_FLAGS, ...labCommand]
    : labCommand;
  const child = spawn(command, args, {
    stdio: 'inherit',
    // Files that an interrupted lab leaves behind are deleted with this folder.
    env: { ...process.env, TMPDIR: tempFolder },
  });

  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve(code ?? 1));
  });
}

addCondaProgramsToPath();
const tempFolder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-lab-'));
try {
  process.exitCode = await runLab(tempFolder);
} finally {
  rmSync(tempFolder, { recursive: true, force: true });
}
