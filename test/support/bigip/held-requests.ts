import { onTestFinished } from 'vitest';
import { waitUntil } from '../wait.ts';
import type { BigIpSimulator } from './device.ts';

/** Delays the answer to the next request for a path, such as `net/arp`, until `release` is called or the test ends. */
export function holdNextRequest(device: BigIpSimulator, pathEnding: string, onlyMethod?: string) {
  return holdRequests(device, pathEnding, { onlyMethod, holdsAll: false });
}

/** Works like `holdNextRequest`, but also delays the later requests for that path. */
export function holdAllRequests(device: BigIpSimulator, pathEnding: string) {
  return holdRequests(device, pathEnding, { holdsAll: true });
}

function holdRequests(
  device: BigIpSimulator,
  pathEnding: string,
  { onlyMethod, holdsAll }: { onlyMethod?: string | undefined; holdsAll: boolean },
) {
  let hasArrived = false;
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  onTestFinished(() => release());

  device.before(async ({ method, path }) => {
    if (onlyMethod !== undefined && method !== onlyMethod) return;
    if ((hasArrived && !holdsAll) || !path.endsWith(pathEnding)) return;
    hasArrived = true;
    await released;
  });
  return { release, untilArrived: () => waitUntil(pathEnding, () => hasArrived) };
}
