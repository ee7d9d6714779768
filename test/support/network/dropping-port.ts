import { spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';

/** The listener blocks its only thread, so it never accepts a connection. It exits when its standard input ends. */
const LISTENER_SCRIPT = `
  const server = net.createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    fs.writeSync(1, String(server.address().port));
    fs.readFileSync(0);
    process.exit();
  });`;

/** Linux queues one connection more than the backlog. */
const QUEUE_LENGTH = 2;

/** Opens a loopback port that drops every packet of a new connection, as a firewall does. Linux does that while a listener's queue is full. */
export async function startDroppingPort() {
  const listener = spawn(process.execPath, ['-e', LISTENER_SCRIPT], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const port = Number(await once(listener.stdout, 'data'));
  const queued = Array.from({ length: QUEUE_LENGTH }, () => net.connect(port, '127.0.0.1'));
  await Promise.all(queued.map((socket) => once(socket, 'connect')));

  const stop = () => {
    for (const socket of queued) socket.destroy();
    listener.kill('SIGKILL');
  };
  return { host: `127.0.0.1:${port}`, stop };
}
