// Measures the CPU time of `doctor --bigip` for a cluster that it reads from a node list. To run only this benchmark:
//   npm run build && node scripts/bench/bench.mjs node-list
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { createNode, createPodEndpoint } from './kubernetes.mjs';
import { addApplication, createEnvironment, getHostPart } from './routed-site.mjs';
import { startDevice } from './served-cluster.mjs';

const RUNS = 3;
const PODS_PER_POOL = 10;
const USAGE_REPORTER = new URL('./report-usage.mjs', import.meta.url).href;

function createServiceWithSlice(index, endpoints) {
  const name = `service-${index}`;
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'shop' },
    spec: {
      type: 'ClusterIP',
      clusterIP: `10.96.${getHostPart(index)}`,
      selector: { app: name },
      ports: [{ name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 }],
    },
  };
  const labels = {
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
    'kubernetes.io/service-name': name,
  };
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `${name}-abcde`, namespace: 'shop', labels },
    addressType: 'IPv4',
    endpoints,
    ports: [{ name: 'http', protocol: 'TCP', port: 8080 }],
  };
  return [service, slice];
}

/** Writes the node list, and starts a simulator with a pool for each of the list's Services. */
async function startSite(folder, { nodeCount, poolCount }) {
  const device = await startDevice({ nodeCount, poolCount: 0 }, true);
  const items = Array.from({ length: nodeCount }, (_, index) => createNode(index));
  for (let index = 0; index < poolCount; index++) {
    const endpoints = Array.from({ length: PODS_PER_POOL }, (_, offset) =>
      createPodEndpoint(index * PODS_PER_POOL + offset, nodeCount),
    );
    const podIps = endpoints.flatMap(({ addresses }) => addresses);
    addApplication(device, index, podIps);
    items.push(...createServiceWithSlice(index, endpoints));
  }

  const nodeList = path.join(folder, 'cluster.json');
  writeFileSync(nodeList, JSON.stringify({ apiVersion: 'v1', items, kind: 'List' }, null, 4));
  return { folder, device, nodeList, poolCount };
}

/** Runs `doctor` once, and checks that it passed and found all pools. */
async function measureCpuTime([command, ...programArgs], { folder, device, nodeList, poolCount }) {
  const args = [
    ...['--import', USAGE_REPORTER, ...programArgs],
    ...['doctor', '--bigip', `${device.url},ca=${device.ca}`],
    ...['--node-list', nodeList, '-o', 'json'],
  ];
  const options = { cwd: folder, env: createEnvironment(folder, device), maxBuffer: 2 ** 28 };
  const { stdout, stderr } = await promisify(execFile)(command, args, options);

  const { pools } = JSON.parse(stdout);
  if (pools.length !== poolCount)
    throw new Error(`doctor reported ${pools.length} of ${poolCount} pools.`);
  return JSON.parse(stderr.split('\n').at(-1)).cpuTime;
}

/** @returns the milliseconds of CPU time in each run of the two programs, which alternate */
export async function benchNodeList(program, baselineProgram, folder, size) {
  const site = await startSite(folder, size);
  try {
    const cpuTimes = [];
    const baselineCpuTimes = [];
    while (cpuTimes.length < RUNS) {
      baselineCpuTimes.push(await measureCpuTime(baselineProgram, site));
      cpuTimes.push(await measureCpuTime(program, site));
    }
    return { cpuTimes, baselineCpuTimes };
  } finally {
    await site.device.stop();
  }
}
