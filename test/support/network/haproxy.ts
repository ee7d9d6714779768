import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { temporaryFolder } from '../cli/process.ts';
import { waitUntil } from '../wait.ts';
import type { KeyPair } from './certificates.ts';
import { freePorts } from './ports.ts';

/**
 * Starts a real HAProxy in `mode http` on loopback, which forwards requests over HTTP/1.1. It accepts HTTP/2 from clients, so etcd behind
 * it responds to a gRPC call with status 404.
 *
 * @param upstream the server's `HOST:PORT`
 */
export async function startHaproxy(upstream: string, { cert, key }: KeyPair) {
  const [port = 0, tlsPort = 0] = await freePorts(2);
  const config = `
global
  nbthread 1
  maxconn 100
listen etcd
  mode http
  timeout connect 30s
  timeout client 30s
  timeout server 30s
  bind 127.0.0.1:${port}
  bind 127.0.0.1:${tlsPort} ssl crt server.pem alpn h2,http/1.1
  server member ${upstream}
`;
  const pem = `${readFileSync(cert)}${readFileSync(key)}`;
  const cwd = temporaryFolder({ 'haproxy.cfg': config, 'server.pem': pem });
  const child = spawn('haproxy', ['-db', '-f', 'haproxy.cfg'], { cwd, stdio: 'ignore' });
  await waitUntil('HAProxy to listen', async () => {
    const socket = net.connect(tlsPort, '127.0.0.1');
    await once(socket, 'connect');
    socket.destroy();
    return true;
  });
  return {
    host: `127.0.0.1:${port}`,
    tlsHost: `127.0.0.1:${tlsPort}`,
    stop: () => void child.kill('SIGKILL'),
  };
}
