// Measures the time from a new Node to its route, with `watch`, a real API server and the BIG-IP
// simulator. Every request to the simulator is delayed, because on a real BIG-IP the number of
// requests determines this time. To run only this benchmark, optionally with another built checkout:
//   npm run build && node scripts/bench/bench.mjs joins [CHECKOUT]
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeIp } from './etcd.mjs';
import { createNode } from './kubernetes.mjs';
import { createWaiter, readCpuSeconds, readMegabytes, startWatch } from './routed-site.mjs';
import { SELF_IP, startDevice, withCluster } from './served-cluster.mjs';

const REQUEST_DELAY_MS = 50;
const PAUSE_BETWEEN_JOINS_MS = 1_500;
const MEASURED_JOINS = 11;
export const SIMULTANEOUS_JOINS = 100;
/** These joins take over a minute, so that they coincide with polls and with the work that `watch` postpones. */
const SUSTAINED_JOINS = 50;
const ADDRESS_CHANGES = 3;
/** `watch` counts as idle once it has used no CPU time for this long. Postponed work starts after 5 seconds. */
const IDLE_MS = 6_000;
const HEALTH_CHECK_INTERVAL_MS = 100;
const TIMEOUT_MS = 300_000;

/** Delays each request to the simulator. Returns lists that receive the times at which routes are created and updated. */
function delayRequests(device) {
  const routeCreationTimes = [];
  const routeUpdateTimes = [];
  device.before(async ({ method, path: url }) => {
    await sleep(REQUEST_DELAY_MS);
    if (method === 'POST' && url.endsWith('/net/route')) routeCreationTimes.push(performance.now());
    if (method === 'PATCH' && url.includes('/net/route/')) routeUpdateTimes.push(performance.now());
  });
  return { routeCreationTimes, routeUpdateTimes };
}

/** Runs `watch` until it is in sync, and then passes the means to add and change Nodes to `measure`. Deletes the added Nodes at the end. */
async function withWatch(setup, { hasDefaultRoute, flags }, measure) {
  const { commandLine, nodeCount, kubernetes } = setup;
  const device = await startDevice(setup, hasDefaultRoute);
  const { routeCreationTimes, routeUpdateTimes } = delayRequests(device);
  const site = {
    publicIP: SELF_IP,
    cni: 'pod-cidr',
    network: ['10.0.0.0/8'],
    kubernetes: { kubeconfig: kubernetes.kubeconfig },
  };
  const folder = mkdtempSync(path.join(setup.folder, 'watch-'));
  const watchProcess = startWatch(commandLine, folder, device, site, flags);
  const waitUntil = createWaiter(watchProcess, TIMEOUT_MS);

  const addedNodes = [];
  /** Creates Nodes at once, and returns the milliseconds until all of them have a route. */
  const join = async (count) => {
    const nodes = Array.from({ length: count }, (_, offset) =>
      createNode(nodeCount + addedNodes.length + offset),
    );
    addedNodes.push(...nodes);
    const startTime = performance.now();
    await Promise.all(
      nodes.map((node) => kubernetes.cluster.must('admin', 'POST', '/api/v1/nodes', node)),
    );
    await waitUntil(() => routeCreationTimes.length >= addedNodes.length);
    return routeCreationTimes.at(-1) - startTime;
  };
  /** Gives the first added Node an unused address, and returns the milliseconds until its route follows. */
  const changeAddress = async (index) => {
    const node = addedNodes[0];
    const address = nodeIp(nodeCount + addedNodes.length + index);
    const status = { ...node.status, addresses: [{ type: 'InternalIP', address }] };
    const { name } = node.metadata;
    const update = { ...node, metadata: { name }, status };

    const earlierUpdates = routeUpdateTimes.length;
    const startTime = performance.now();
    await kubernetes.cluster.must('admin', 'PUT', `/api/v1/nodes/${name}/status`, update);
    await waitUntil(() => routeUpdateTimes.length > earlierUpdates);
    return routeUpdateTimes.at(-1) - startTime;
  };
  try {
    await waitUntil((log) => /In sync/.test(log));
    // The first join also reads the BIG-IP, whose first read began before the Nodes were listed.
    await join(1);
    await sleep(PAUSE_BETWEEN_JOINS_MS);
    return await measure({ join, changeAddress, device, pid: watchProcess.pid, waitUntil });
  } finally {
    watchProcess.kill('SIGKILL');
    await device.stop();
    for (const { metadata } of addedNodes) await kubernetes.cluster.deleteNode(metadata.name);
  }
}

/** Adds Nodes one at a time. The long interval keeps the periodic poll out of the counts. */
function measureSingleJoins(setup, hasDefaultRoute) {
  const options = { hasDefaultRoute, flags: ['--interval', '1h'] };
  return withWatch(setup, options, async ({ join, device, pid }) => {
    const firstRequest = device.requests.length;
    const cpuSecondsBefore = readCpuSeconds(pid);
    const durations = [];
    while (durations.length < MEASURED_JOINS) {
      durations.push(await join(1));
      await sleep(PAUSE_BETWEEN_JOINS_MS);
    }
    return {
      durations,
      requests: (device.requests.length - firstRequest) / MEASURED_JOINS,
      cpuSeconds: (readCpuSeconds(pid) - cpuSecondsBefore) / MEASURED_JOINS,
    };
  });
}

/** Adds many Nodes at once at the default interval. The peak memory includes the start and the next two polls. */
function measureSimultaneousJoins(setup) {
  return withWatch(setup, { hasDefaultRoute: true }, async ({ join, device, pid, waitUntil }) => {
    const duration = await join(SIMULTANEOUS_JOINS);
    const countPolls = () =>
      device.requests.filter((request) => request.path.endsWith('/sys/version')).length;
    const earlierPolls = countPolls();
    await waitUntil(() => countPolls() >= earlierPolls + 2);
    return {
      duration,
      writeDuration: SIMULTANEOUS_JOINS * REQUEST_DELAY_MS,
      megabytes: readMegabytes(pid, 'VmHWM'),
    };
  });
}

/** Returns the CPU seconds of a process as soon as it is idle. */
async function readCpuSecondsWhenIdle(pid) {
  const samples = [];
  const sampleCount = IDLE_MS / 500;
  // Timers and health checks use a little CPU time even in an idle process.
  while (samples.length <= sampleCount || samples.at(-1) - samples.at(-1 - sampleCount) > 0.3) {
    samples.push(readCpuSeconds(pid));
    await sleep(500);
  }
  return samples.at(-1);
}

/** Requests `/healthz` continually while `measure` runs, and adds the longest wait to its result. */
async function withHealthChecks(waitUntil, measure) {
  let url;
  await waitUntil((log) => {
    url = /status page at (\S+)/.exec(log)?.[1];
    return url !== undefined;
  });

  let isRunning = true;
  let longestHealthWait = 0;
  const checkHealth = async () => {
    while (isRunning) {
      const startTime = performance.now();
      // A blocked server closes an idle connection as soon as it runs again.
      await (await fetch(`${url}healthz`, { headers: { connection: 'close' } })).text();
      longestHealthWait = Math.max(longestHealthWait, performance.now() - startTime);
      await sleep(HEALTH_CHECK_INTERVAL_MS);
    }
  };
  const measureAndStop = () =>
    measure().finally(() => {
      isRunning = false;
    });
  const [result] = await Promise.all([measureAndStop(), checkHealth()]);
  return { ...result, longestHealthWait };
}

/** Adds Nodes one at a time at the default interval. */
function measureSustainedJoins(setup) {
  const options = { hasDefaultRoute: true, flags: ['--listen', '127.0.0.1:0'] };
  return withWatch(setup, options, ({ join, pid, waitUntil }) =>
    withHealthChecks(waitUntil, async () => {
      const joins = [];
      while (joins.length < SUSTAINED_JOINS) {
        joins.push(await join(1));
        await sleep(PAUSE_BETWEEN_JOINS_MS);
      }
      return { joins, peakMegabytes: readMegabytes(pid, 'VmHWM') };
    }),
  );
}

/** Changes the address of a Node several times. The long interval keeps the periodic poll out of the CPU time. */
function measureAddressChanges(setup) {
  const options = { hasDefaultRoute: true, flags: ['--interval', '1h'] };
  return withWatch(setup, options, async ({ changeAddress, pid }) => {
    const addressChanges = [];
    let cpuSecondsBefore = await readCpuSecondsWhenIdle(pid);
    while (addressChanges.length < ADDRESS_CHANGES) {
      const duration = await changeAddress(addressChanges.length);
      const cpuSecondsAfter = await readCpuSecondsWhenIdle(pid);
      addressChanges.push({ duration, cpuSeconds: cpuSecondsAfter - cpuSecondsBefore });
      cpuSecondsBefore = cpuSecondsAfter;
    }
    return { addressChanges, addressChangePeakMegabytes: readMegabytes(pid, 'VmHWM') };
  });
}

/** Measures each of the command lines in the same cluster. Both `builds` and the result are maps by the name of the build. */
export function benchNodeChanges(builds, folder, size) {
  return withCluster(folder, size, async (cluster) => {
    const results = new Map();
    for (const [name, commandLine] of builds) {
      const setup = { ...cluster, commandLine };
      const joins = await measureSustainedJoins(setup);
      results.set(name, { ...joins, ...(await measureAddressChanges(setup)) });
    }
    return results;
  });
}

export function benchJoins(commandLine, folder, size, { withSimultaneousJoins }) {
  return withCluster(folder, size, async (cluster) => {
    const setup = { ...cluster, commandLine };
    return {
      withoutDefaultRoute: await measureSingleJoins(setup, false),
      withDefaultRoute: await measureSingleJoins(setup, true),
      simultaneous: withSimultaneousJoins ? await measureSimultaneousJoins(setup) : null,
    };
  });
}
