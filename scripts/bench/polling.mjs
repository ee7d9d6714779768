// Measures the requests and bytes that an idle `watch` asks of a BIG-IP at the default interval. It
// takes a few minutes. To run only this benchmark:
//   npm run build && node scripts/bench/bench.mjs polling
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { startBigIp } from '../../test/support/bigip/device.ts';
import { startApiServer } from '../../test/support/kubernetes/api-server.ts';
import { leaseNode } from '../../test/support/kubernetes/nodes.ts';
import { addApplication, addRoute, createWaiter, getHostPart, startWatch } from './routed-site.mjs';

export const CLUSTER_POOL_COUNT = 50;
const NODE_COUNT = 50;
const MEMBERS_PER_POOL = 3;

/** A request for pools begins a new read if it follows the previous one by at least this long. */
const READ_GAP_MS = 20_000;
const TIMEOUT_MS = 900_000;

const isPoolRequest = (request) => request.path.endsWith('/ltm/pool');
/** Each poll of the configuration reads the version once. */
const isVersionRequest = (request) => request.path.endsWith('/sys/version');

/** The first pools have pods of the cluster as members. */
function listMemberAddresses(index) {
  return Array.from({ length: MEMBERS_PER_POOL }, (_, member) => {
    const podIp = `10.244.${(index + member) % NODE_COUNT}.${member + 2}`;
    return index < CLUSTER_POOL_COUNT ? podIp : `10.${50 + member}.${getHostPart(index)}`;
  });
}

/** Returns a list that receives the time and the request number at which each read of the pools begins. */
function recordPoolReads(device) {
  const reads = [];
  let lastPoolRequestAt = Number.NEGATIVE_INFINITY;
  device.before((request) => {
    if (!isPoolRequest(request)) return;
    const time = performance.now();
    if (time - lastPoolRequestAt >= READ_GAP_MS) {
      reads.push({ time, firstRequest: device.requests.findLastIndex(isPoolRequest) });
    }
    lastPoolRequestAt = time;
  });
  return reads;
}

function averageLoad(requests, divisor) {
  const bytes = requests.reduce((sum, { responseBytes }) => sum + responseBytes, 0);
  return { requests: requests.length / divisor, bytes: bytes / divisor };
}

/** Measures from the second read of the pools to the third, which excludes the startup of `watch`. */
export async function benchPolling(commandLine, parentFolder, poolCount) {
  const nodeIndexes = Array.from({ length: NODE_COUNT }, (_, index) => index);
  const apiServer = await startApiServer(nodeIndexes.map((index) => leaseNode(index + 10, index)));
  const device = await startBigIp();
  for (const index of nodeIndexes)
    addRoute(device, `10.244.${index}.0/24`, `10.1.10.${index + 10}`);
  for (let index = 0; index < poolCount; index++)
    addApplication(device, index, listMemberAddresses(index));

  const reads = recordPoolReads(device);
  const folder = mkdtempSync(path.join(parentFolder, 'polling-'));
  const watchProcess = startWatch(commandLine, folder, device, {
    publicIP: '10.1.10.245',
    subnetManager: 'kubernetes',
    kubernetes: { kubeconfig: apiServer.kubeconfig('admin') },
    network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
  });
  try {
    await createWaiter(watchProcess, TIMEOUT_MS)(() => reads.length >= 3);

    const [, start, end] = reads;
    const requests = device.requests.slice(start.firstRequest, end.firstRequest);
    const pollRequests = requests.filter((request) => !isPoolRequest(request));
    return {
      poolCount,
      perMinute: averageLoad(requests, (end.time - start.time) / 60_000),
      poll: averageLoad(pollRequests, requests.filter(isVersionRequest).length),
      poolRead: averageLoad(requests.filter(isPoolRequest), 1),
    };
  } finally {
    watchProcess.kill('SIGKILL');
    await Promise.all([device.stop(), apiServer.stop()]);
  }
}
