// Measures the time from a new Node to its route, with `watch`, the fake API server and the BIG-IP
// simulator. Every request to the simulator is delayed, because on a real BIG-IP the number of
// requests determines this time. To run only this benchmark, optionally with another built checkout:
//   npm run build && node scripts/bench.mjs new-node [CHECKOUT]
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { importTypeScript } from '../bundle-typescript.mjs';
import { addRoutes, createWaiter, getSubnet, startWatch } from './routed-site.mjs';

const REQUEST_DELAY_MS = 50;
const INITIAL_NODES = 100;
const WARM_UP_NODES = 1;
const MEASURED_NODES = 5;
/** `watch` counts as idle after this long without a request. It reads the BIG-IP again 2 seconds after a write. */
const IDLE_MS = 3_000;
const TIMEOUT_MS = 90_000;

/** The default route covers every new subnet, so `watch` must check whether pool members already use it. */
function addDefaultRouteAndPools(device, nodeIndexes) {
  device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  for (const index of nodeIndexes) {
    const members = [2, 3, 4].map((host) => ({ address: `10.244.${index}.${host}`, state: 'up' }));
    device.put('ltm/pool', { name: `service-${index}`, members });
  }
}

/** Delays each request to the simulator. Returns the times of the latest request and route creation, which it keeps up to date. */
function delayRequests(device) {
  const latest = { request: 0, routeCreation: 0 };
  device.before(async ({ method, path: url }) => {
    latest.request = performance.now();
    await sleep(REQUEST_DELAY_MS);
    if (method === 'POST' && url.endsWith('/net/route')) latest.routeCreation = performance.now();
  });
  return latest;
}

/** Returns the milliseconds that the simulator takes to respond to one small request. */
async function timeRequest(device, agent) {
  const startTime = performance.now();
  const auth = `${device.user}:${device.password}`;
  const request = https.get(`${device.url}/mgmt/tm/sys/version`, { agent, auth });
  const [response] = await once(request, 'response');
  await once(response.resume(), 'end');
  return performance.now() - startTime;
}

/**
 * Adds Nodes one at a time while `watch` runs against a standalone BIG-IP.
 *
 * @returns the milliseconds until each route was created, and those of single requests in between
 */
export async function benchNewNode(commandLine, parentFolder, { hasDefaultRoute }) {
  const { startBigIp, startApiServer, leaseNode } = await importTypeScript(
    'test/support/bigip/device.ts',
    'test/support/kubernetes/api-server.ts',
    'test/support/kubernetes/nodes.ts',
  );
  const createNode = (index) => leaseNode(index + 10, index);
  const initialIndexes = Array.from({ length: INITIAL_NODES }, (_, index) => index);
  const apiServer = await startApiServer(initialIndexes.map(createNode));
  const device = await startBigIp();
  addRoutes(device, initialIndexes);
  if (hasDefaultRoute) addDefaultRouteAndPools(device, initialIndexes);

  const latest = delayRequests(device);
  const agent = new https.Agent({ ca: readFileSync(device.ca), keepAlive: true });
  const folder = mkdtempSync(path.join(parentFolder, 'new-node-'));
  const watchProcess = startWatch(commandLine, folder, device, apiServer);
  const waitUntil = createWaiter(watchProcess, TIMEOUT_MS);
  try {
    await waitUntil(
      (log) => /Connected to kubernetes/.test(log) && /Connected to bigip-1/.test(log),
    );

    const durations = [];
    const requestDurations = [];
    for (let count = 0; count < WARM_UP_NODES + MEASURED_NODES; count++) {
      await waitUntil(() => performance.now() - latest.request > IDLE_MS);
      requestDurations.push(await timeRequest(device, agent));

      const index = INITIAL_NODES + count;
      const hasRoute = () =>
        device.list('net/route').some(({ network }) => network === getSubnet(index));
      const startTime = performance.now();
      apiServer.store.create(createNode(index));
      await waitUntil(() => latest.routeCreation > startTime && hasRoute());
      durations.push(latest.routeCreation - startTime);
    }
    return {
      durations: durations.slice(WARM_UP_NODES),
      requestDurations: requestDurations.slice(WARM_UP_NODES),
    };
  } finally {
    watchProcess.kill('SIGKILL');
    agent.destroy();
    await Promise.all([device.stop(), apiServer.stop()]);
  }
}
