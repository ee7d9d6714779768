import { ownValue } from '../../util/json-object.ts';
import type { FlannelVersion } from './network-config.ts';

/** A release of flannel. The major version is always 0. */
export interface FlannelRelease {
  readonly minor: number;
  readonly patch: number;
}

/** Parses a flannel version such as `0.12`, `v0.12.0` or `0.20.x`. Returns null for any other text. */
export function parseFlannelRelease(text: string): FlannelRelease | null {
  const match = /^v?0\.(\d{1,3})(?:\.(\d{1,3}|x))?$/.exec(text);
  if (match === null) return null;
  return { minor: Number(match[1]), patch: Number(match[2]?.replace('x', '') ?? 0) };
}

/** Formats a flannel release as its tag, e.g. `v0.12.0`. */
export function formatFlannelRelease({ minor, patch }: FlannelRelease): string {
  return `v0.${minor}.${patch}`;
}

/** Returns whether a flannel release is v0.`minor`.`patch` or later. */
export function isReleaseAtLeast(release: FlannelRelease, minor: number, patch = 0): boolean {
  return release.minor > minor || (release.minor === minor && release.patch >= patch);
}

/** Some network config keys are newer than flannel v0.12. This maps each of them to the release that introduced it. */
const FIRST_RELEASE_BY_KEY: Readonly<Record<string, FlannelRelease>> = {
  EnableNFTables: { minor: 25, patch: 0 },
  MTU: { minor: 21, patch: 3 },
  Mode: { minor: 18, patch: 0 },
};

/**
 * Returns whether a flannel release reads a key of the network config. Assumes that it does if the release is
 * unknown.
 */
export function releaseReadsKey(release: FlannelRelease | undefined, key: string): boolean {
  const firstRelease = ownValue(FIRST_RELEASE_BY_KEY, key);
  return (
    !release || !firstRelease || isReleaseAtLeast(release, firstRelease.minor, firstRelease.patch)
  );
}

/** Describes the flannel releases that read a config key, e.g. `v0.25 and later`. Returns null if all releases do. */
export function describeReleasesReadingKey(key: string): string | null {
  const firstRelease = ownValue(FIRST_RELEASE_BY_KEY, key);
  return firstRelease
    ? `${formatFlannelRelease(firstRelease).replace(/\.0$/, '')} and later`
    : null;
}

/**
 * Returns the flannel version (v0.12.0 or v0.20.0) whose config validation matches that of the given release. Releases
 * up to v0.14 have no IPv6 support and fewer checks.
 */
export function getVersionWithSameValidation(release: FlannelRelease): FlannelVersion {
  return isReleaseAtLeast(release, 15) ? 'v0.20.0' : 'v0.12.0';
}
