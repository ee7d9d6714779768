// Builds a commit from the Git history, so that a script can run it beside the working tree.
import { mkdirSync } from 'node:fs';
import { runProgram } from './run-program.mjs';

/** Returns the full ID of the commit that a hash, tag or branch names, or null if the history has no such commit. */
export function resolveCommit(revision) {
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`];
  return runProgram('git', args).then(
    (output) => output.trim(),
    () => null,
  );
}

/** Builds a commit in the new folder `checkout`, with the libraries of its own lock file, which the working tree may have dropped. */
export async function buildCommit(commit, checkout) {
  const archive = `${checkout}.tar`;
  await runProgram('git', ['archive', '--output', archive, commit]).catch((cause) => {
    const fix = 'In a shallow clone, run: git fetch --unshallow';
    throw new Error(`Cannot read commit ${commit} from the Git history. ${fix}`, { cause });
  });
  mkdirSync(checkout);
  await runProgram('tar', ['-xf', archive, '-C', checkout]);

  const installFlags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  await runProgram('npm', ['ci', '--prefix', checkout, ...installFlags]);
  await runProgram('npm', ['run', '--prefix', checkout, 'build']);
}
