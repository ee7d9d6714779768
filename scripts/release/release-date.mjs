// Determines the timestamp for every packaged file. Using the commit time makes two builds of one
// commit byte-identical (reproducible-builds.org).
import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { root } from '../lib/root.mjs';

const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });

/** Returns the release time in Unix seconds: SOURCE_DATE_EPOCH if it is set, or else the commit time. */
export function determineReleaseTime() {
  const sourceDateEpoch = process.env.SOURCE_DATE_EPOCH;
  if (!sourceDateEpoch) return readCommitTime();
  if (!/^\d{1,10}$/.test(sourceDateEpoch)) {
    throw new Error(
      `SOURCE_DATE_EPOCH must be a number of seconds since 1970, not ${sourceDateEpoch}`,
    );
  }
  return Number(sourceDateEpoch);
}

function readCommitTime() {
  assertRootIsClone();
  if (git('status', '--porcelain').stdout) {
    console.error(
      'warning: The working tree has uncommitted changes, so this build is not reproducible.',
    );
  }
  return Number(git('log', '-1', '--format=%ct').stdout);
}

/** Rejects a plain copy of the sources, even inside another repository, whose commit time would be unrelated. */
function assertRootIsClone() {
  const { stdout, stderr } = git('rev-parse', '--show-toplevel');
  if (stdout && realpathSync(stdout.trim()) === realpathSync(root)) return;

  const reason = stderr?.trim() || `the clone around it is ${stdout?.trim() || 'none'}`;
  throw new Error(
    `${root} is no clone, so nothing tells the time of the release (${reason}); set SOURCE_DATE_EPOCH to it, in seconds since 1970`,
  );
}
