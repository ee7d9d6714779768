import { onTestFinished } from 'vitest';
import { waitUntil } from '../wait.ts';
import type { BigIpSimulator } from './device.ts';

/** Delays the answer to the next request for a path, such as `net/arp`, until `release` is called or the test ends. */
export function holdNextRequest(device: BigIpSimulator, pathEnding: string, onlyMethod?: string) {
  let hasArrived = false;
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  onTestFinished(() => release());

  device.before(async ({ method, path }) => {
    if (onlyMethod !== undefined && method !== onlyMethod) return;
    if (hasArrived || !path.endsWith(pathEnding)) return;
    hasArrived = true;
    await released;
  });
  return { release, untilArrived: () => waitUntil(pathEnding, () => hasArrived) };
}
