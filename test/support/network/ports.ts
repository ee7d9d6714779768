import { randomInt } from 'node:crypto';
import dgram from 'node:dgram';
import { once } from 'node:events';
import type { Http2Server } from 'node:http2';
import net from 'node:net';

/** Binds a server to a free loopback port and returns the port. */
export async function listenOnFreePort(server: net.Server | Http2Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as net.AddressInfo).port;
}

/** The kernel picks ports for outgoing connections and for `listen(0)` only from 32768 upwards. */
const FIRST_RESERVABLE_PORT = 20_000;
const RESERVABLE_PORT_COUNT = 32_768 - FIRST_RESERVABLE_PORT;

/**
 * Returns a free loopback TCP port that no other test gets until this process exits. A UDP socket
 * with the same number serves as the lock, because only one process can bind it.
 */
export async function reservePort(): Promise<number> {
  const firstOffset = randomInt(RESERVABLE_PORT_COUNT);
  for (let step = 0; step < RESERVABLE_PORT_COUNT; step++) {
    const port = FIRST_RESERVABLE_PORT + ((firstOffset + step) % RESERVABLE_PORT_COUNT);
    const lock = dgram.createSocket('udp4').bind(port, '127.0.0.1').unref();
    if ((await hasBound(lock)) && (await isTcpPortFree(port))) return port;
    lock.close();
  }
  throw new Error('All reservable ports are in use.');
}

/** Reserves several ports, as `reservePort` does. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, reservePort));
}

async function isTcpPortFree(port: number): Promise<boolean> {
  const server = net.createServer().listen(port, '127.0.0.1');
  if (!(await hasBound(server))) return false;
  await once(server.close(), 'close');
  return true;
}

/** Waits until a socket is bound, and returns false if its port is in use. */
async function hasBound(socket: net.Server | dgram.Socket): Promise<boolean> {
  try {
    await once(socket, 'listening');
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}
