import { Socket } from 'node:net';
import { expect, it, vi } from 'vitest';
import { closeTrackedSockets, trackSocket } from '../../../../src/io/process/client-sockets.ts';

it('forgets a closed socket, so that watch does not retain every socket that it has opened', () => {
  const [closed, open, latest] = [new Socket(), new Socket(), new Socket()];
  trackSocket(closed);
  trackSocket(open);
  closed.destroy();
  trackSocket(latest);
  const destroyAgain = vi.spyOn(closed, 'destroy');

  closeTrackedSockets();

  expect(destroyAgain).not.toHaveBeenCalled();
  expect([open.destroyed, latest.destroyed]).toEqual([true, true]);
});
