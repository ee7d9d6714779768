// Checks that the documentation matches the current output of flannel-bigip. This covers the command
// reference, the pictures, and the examples of rules, site files and commands.
import { spawnSync } from 'node:child_process';
import { root } from '../lib/root.mjs';

const CHECKS = [
  ['node', 'scripts/build/build.mjs'],
  ['node', 'scripts/docs/command-docs.mjs', '--check'],
  ['node', 'scripts/docs/pictures.mjs', '--check'],
  ['node', 'scripts/docs/output-blocks.mjs', '--check'],
  ['npx', 'vitest', 'run', '--mode=quick', 'test/docs', '--exclude', '**/commands.test.ts'],
];

/** Runs a check and returns whether it passed. Its output is shown only if it failed. */
function runCheck([command, ...args]) {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) console.error(`${stdout}${stderr}`.trim());
  return status === 0;
}

const isCurrent = CHECKS.map(runCheck).every(Boolean);
console.log(isCurrent ? 'current' : 'outdated');
process.exitCode = isCurrent ? 0 : 1;
