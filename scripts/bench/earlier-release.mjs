// Builds an earlier release from the Git history, so that a benchmark can measure it in the same run as the working tree.
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { runProgram } from '../lib/run-program.mjs';

const COMMITS_BY_VERSION = {
  '0.6.0': '18db3e0e94434ce44a2381d27dc12b428aa2999f',
  '0.7.0': 'd7ec2fdd17138a395026ec2e499add485f81bdcd',
};

/**
 * Builds a release, unless `parentFolder` already has it. The build uses the working tree's libraries, so that a comparison shows only
 * the changes to flannel-bigip.
 *
 * @returns the command that runs the release
 */
export async function buildEarlierRelease(version, parentFolder) {
  const checkout = path.join(parentFolder, `release-${version}`);
  if (!existsSync(checkout)) {
    await extractRelease(version, checkout);
    symlinkSync(path.join(root, 'node_modules'), path.join(checkout, 'node_modules'));
    await runProgram('npm', ['run', '--prefix', checkout, 'build']);
  }
  return ['node', path.join(checkout, 'bin/flannel-bigip.js')];
}

async function extractRelease(version, checkout) {
  const commit = COMMITS_BY_VERSION[version];
  if (commit === undefined) throw new Error(`Add release ${version} to COMMITS_BY_VERSION.`);

  const archive = `${checkout}.tar`;
  await runProgram('git', ['archive', '--output', archive, commit]).catch((cause) => {
    const fix = 'In a shallow clone, run: git fetch --unshallow';
    throw new Error(`Cannot read release ${version} from the Git history. ${fix}`, { cause });
  });
  mkdirSync(checkout);
  await runProgram('tar', ['-xf', archive, '-C', checkout]);
}
