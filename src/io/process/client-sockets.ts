// A connection to a host that drops packets keeps the process alive until the kernel gives up, which takes over two minutes. `unref`
// does not release such a socket, and neither undici nor grpc-js closes it. So the process closes its sockets when its command has ended.

import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

const openSockets = new Set<Socket>();
let hasCommandEnded = false;

/** Tracks every socket that the runtime announces from now on. That is the only access to the sockets of grpc-js. */
export function trackAnnouncedSockets(): void {
  subscribe('net.client.socket', (message) => trackSocket((message as { socket: Socket }).socket));
}

export function trackSocket(socket: Socket): void {
  // A `close` listener would not do, because grpc-js removes all listeners from a socket to a proxy.
  for (const earlierSocket of openSockets) {
    if (earlierSocket.destroyed) openSockets.delete(earlierSocket);
  }
  openSockets.add(socket);

  // grpc-js may still open a socket for an abandoned request. `destroy` must wait for that socket's `connect`, which would undo it.
  if (hasCommandEnded) queueMicrotask(() => socket.destroy());
}

/** Closes the open sockets and all later ones. Even an established socket can be waiting, if it leads to a proxy that is still connecting. */
export function closeTrackedSockets(): void {
  hasCommandEnded = true;
  for (const socket of openSockets) socket.destroy();
}
