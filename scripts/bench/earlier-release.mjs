// Builds an earlier release, so that a benchmark can measure it in the same run as the working tree.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildCommit } from '../lib/build-commit.mjs';

const COMMITS_BY_VERSION = {
  '0.7.0': 'd7ec2fdd17138a395026ec2e499add485f81bdcd',
  '0.10.0': '9227f060a02987d10359df25779bb0b3bbf629f4',
  '0.12.0': '9579bd3dab8faf74e49fb7053f9f3ebe49477c02',
};

/**
 * Builds a release, unless `parentFolder` already has it.
 *
 * @returns the path of the script that starts the release
 */
export async function buildEarlierRelease(version, parentFolder) {
  const commit = COMMITS_BY_VERSION[version];
  if (commit === undefined) throw new Error(`Add release ${version} to COMMITS_BY_VERSION.`);

  const checkout = path.join(parentFolder, `release-${version}`);
  if (!existsSync(checkout)) await buildCommit(commit, checkout);
  return path.join(checkout, 'bin/flannel-bigip.js');
}
