/** Returns whether a BIG-IP version, such as `15.1.5`, is older than a release. An unknown version counts as recent. */
export function isOlderRelease(version: string, major: number, minor = 0): boolean {
  const match = /^\s*(\d+)(?:\.(\d+))?/.exec(version);
  if (match === null) return false;

  const [actualMajor, actualMinor] = [Number(match[1]), Number(match[2] ?? 0)];
  return actualMajor < major || (actualMajor === major && actualMinor < minor);
}
