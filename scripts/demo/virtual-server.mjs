import { once } from 'node:events';
import http from 'node:http';

/** Stands for a virtual server of the simulated BIG-IP. Like a real one, it resets a connection if no pool member can serve it. */
export async function startVirtualServer(canServe) {
  const server = http.createServer((request, response) => {
    if (canServe()) response.end('ok\n');
    else request.socket.resetAndDestroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    destination: `127.0.0.1:${server.address().port}`,
    stop: () => new Promise((resolve) => server.close(resolve)),
  };
}
