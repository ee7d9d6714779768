// systemd manages the whole cgroup in which it starts, so each guest gets a new one below the test's own.

import { accessSync, constants, readFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the folders of this process's cgroups in the hierarchies that systemd uses, if they are writable. */
export function findOwnCgroups(): string[] {
  const mounts = readFileSync('/proc/self/mounts', 'utf8');
  const memberships = readFileSync('/proc/self/cgroup', 'utf8');
  const hierarchies = [
    [/^\S+ (\S+) cgroup2 /m, /^0::(.*)/m],
    [/^\S+ (\S+) cgroup \S*name=systemd/m, /^\d+:name=systemd:(.*)/m],
  ] as const;

  return hierarchies.flatMap(([mountPattern, membershipPattern]) => {
    const mountPoint = mountPattern.exec(mounts)?.[1];
    const cgroup = membershipPattern.exec(memberships)?.[1];
    if (mountPoint === undefined || cgroup === undefined) return [];
    const folder = path.join(mountPoint, cgroup);
    return isWritable(folder) ? [folder] : [];
  });
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
