import { createHash } from 'node:crypto';
import net from 'node:net';
import type { Clock } from '../../util/clock.ts';
import { StoreError } from './errors.ts';

/**
 * Runs `work` while holding an exclusive lock on a file, shared by all flannel-bigip processes on this host.
 *
 * The lock is an abstract Unix socket. The kernel closes it when the process exits, so a killed command leaves no
 * stale lock.
 *
 * @param path the file's path with symlinks resolved
 * @throws StoreError `timeout` if the lock is not acquired within `timeoutMs`
 */
export async function withFileLock<T>(
  path: string,
  timeoutMs: number,
  clock: Clock,
  work: () => Promise<T>,
): Promise<T> {
  const digest = createHash('sha256').update(path).digest('hex').slice(0, 40);
  const socketName = `\0flannel-bigip-${digest}`;

  const deadline = clock.monotonicMs() + timeoutMs;
  let lock = await tryLock(socketName);
  while (lock === null) {
    if (clock.monotonicMs() > deadline) {
      throw new StoreError('timeout', `${path} is locked by another flannel-bigip process.`, {
        fix: 'Wait for that process to finish, or increase --timeout.',
      });
    }
    await clock.sleep(10);
    lock = await tryLock(socketName);
  }

  try {
    return await work();
  } finally {
    await new Promise((done) => lock?.close(done));
  }
}

function tryLock(socketName: string): Promise<net.Server | null> {
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(null);
      else reject(error);
    });
    server.listen(socketName, () => resolve(server));
  });
}
