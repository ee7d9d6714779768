import { fstatSync } from 'node:fs';
import type { Runtime } from './runtime.ts';

/** Returns whether stdout and stderr go to the same terminal, file or pipe, so that the user reads them as one text. */
export function doStdoutAndStderrShareDestination({ stdout, stderr }: Runtime): boolean {
  if (stdout.isTTY && stderr.isTTY) return true;
  const destination = readDeviceAndInode(stdout);
  return destination !== null && destination === readDeviceAndInode(stderr);
}

/** Returns the device and inode of the file or pipe behind a stream, or null if they are unknown. */
function readDeviceAndInode(stream: Runtime['stdout']): string | null {
  if (!('fd' in stream) || typeof stream.fd !== 'number') return null;
  const { dev, ino } = fstatSync(stream.fd, { bigint: true });
  return ino === 0n ? null : `${dev}:${ino}`;
}
