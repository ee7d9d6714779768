// Measures what one VirtualServer for each pool adds to `doctor --bigip`. The baseline is the same cluster and BIG-IP, read by a user
// who may not list VirtualServers. To run only this benchmark:
//   npm run build && node scripts/bench/bench.mjs publications
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { loadAs3Tenants } from '../../test/support/bigip/as3.ts';
import {
  createPodEndpoint,
  defineCustomResource,
  PODS_PER_SERVICE,
  writeObjects,
} from './kubernetes.mjs';
import { createEnvironment, getHostPart } from './routed-site.mjs';
import { startDevice, withCluster } from './served-cluster.mjs';

const RUNS = 3;
const BASELINE_USER = 'without-publications';
const USAGE_REPORTER = new URL('./report-usage.mjs', import.meta.url).href;

const getHost = (index) => `app-${index}.example.test`;
const getVirtualAddress = (index) => `198.18.${getHostPart(index)}`;

function createService(index) {
  const name = `service-${index}`;
  const ports = [{ name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 }];
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'shop', uid: name },
    spec: { type: 'ClusterIP', clusterIP: 'None', selector: { app: name }, ports },
  };
}

function createVirtualServer(index) {
  const name = `app-${index}`;
  const address = getVirtualAddress(index);
  const pools = [{ path: '/', service: `service-${index}`, servicePort: 80 }];
  return {
    apiVersion: 'cis.f5.com/v1',
    kind: 'VirtualServer',
    metadata: { name, namespace: 'shop', uid: name, labels: { f5cr: 'true' } },
    spec: { host: getHost(index), virtualServerAddress: address, pools },
    status: { status: 'OK', vsAddress: address },
  };
}

function createCisDeployment(bigipUrl) {
  const labels = { app: 'cis' };
  const args = [
    `--bigip-url=${bigipUrl}`,
    '--bigip-partition=k8s',
    '--custom-resource-mode=true',
    '--pool-member-type=cluster',
  ];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.2', args }];
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'cis', namespace: 'kube-system', uid: 'cis' },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
    status: { replicas: 1, availableReplicas: 1 },
  };
}

/** Returns the AS3 objects that CIS declares for a VirtualServer, by name. */
function declareApplication(index, nodeCount) {
  const host = getHost(index);
  const address = getVirtualAddress(index);
  const virtualName = `crd_${address.replaceAll('.', '_')}_80`;
  const policyName = `${virtualName}_app_${index}_example_test_policy`;
  const poolName = `service_${index}_80_shop_app_${index}_example_test`;

  const members = Array.from({ length: PODS_PER_SERVICE }, (_, offset) => ({
    serverAddresses: createPodEndpoint(index * PODS_PER_SERVICE + offset, nodeCount).addresses,
    servicePort: 8080,
  }));
  const hostMatch = { values: [`${host}:80`, host], operand: 'equals' };
  const rule = {
    name: `vs_${poolName}`,
    conditions: [{ type: 'httpHeader', name: 'host', event: 'request', all: hostMatch }],
    actions: [{ type: 'forward', event: 'request', select: { pool: { use: poolName } } }],
  };
  return {
    [poolName]: { class: 'Pool', members, monitors: ['http'] },
    [policyName]: { class: 'Endpoint_Policy', strategy: 'first-match', rules: [rule] },
    [virtualName]: {
      class: 'Service_HTTP',
      virtualAddresses: [address],
      virtualPort: 80,
      snat: 'auto',
      policyEndpoint: `/k8s/Shared/${policyName}`,
    },
  };
}

async function publishApplications(device, { kubernetes, etcd, nodeCount, poolCount }) {
  await defineCustomResource(kubernetes.cluster, {
    group: 'cis.f5.com',
    scope: 'Namespaced',
    kind: 'VirtualServer',
    plural: 'virtualservers',
  });
  await writeObjects(etcd.endpoint, poolCount, 'services/specs/shop', createService);
  await writeObjects(
    etcd.endpoint,
    poolCount,
    'cis.f5.com/virtualservers/shop',
    createVirtualServer,
  );
  await writeObjects(etcd.endpoint, 1, 'deployments/kube-system', () =>
    createCisDeployment(device.url),
  );

  const applications = Array.from({ length: poolCount }, (_, index) =>
    declareApplication(index, nodeCount),
  );
  const Shared = Object.assign({ class: 'Application' }, ...applications);
  loadAs3Tenants(device, { k8s: { class: 'Tenant', Shared } });
}

/** Runs `doctor` once, and checks that it found all pools and the expected number of publications. */
async function measureDoctor(
  [command, ...programArgs],
  device,
  site,
  { user, publicationCount, variables },
) {
  const { folder, kubernetes, poolCount } = site;
  const args = [
    ...['--import', USAGE_REPORTER, ...programArgs],
    ...['doctor', '--bigip', `${device.url},ca=${device.ca}`],
    ...['--kubeconfig', kubernetes.cluster.kubeconfig(user), '-o', 'json'],
  ];
  const env = { ...createEnvironment(folder, device), ...variables };
  const options = { cwd: folder, env, maxBuffer: 2 ** 28 };
  const earlierRequests = device.requests.length;
  const startTime = performance.now();
  const { stdout, stderr } = await promisify(execFile)(command, args, options);
  const duration = performance.now() - startTime;

  const { pools, publications = [] } = JSON.parse(stdout);
  const published = publications.filter(({ state }) => state === 'published');
  if (pools.length !== poolCount || published.length !== publicationCount)
    throw new Error(
      `doctor reported ${pools.length} pools and ${published.length} publications to ${user}.`,
    );

  const { cpuTime, megabytes, requests } = JSON.parse(stderr.split('\n').at(-1));
  const bigipRequests = device.requests.length - earlierRequests;
  return { duration, cpuTime, megabytes, bigipRequests, apiRequests: requests - bigipRequests };
}

/**
 * @param builds the command lines of this build (`program`) and of two earlier releases, and the environment variables of the image
 * @returns the measurements of runs with and without publications, in the image's environment, and of the releases. They all alternate.
 *   Times are in milliseconds.
 */
export function benchPublications(builds, parentFolder, size) {
  const { program, release, recentRelease, imageVariables } = builds;
  return withCluster(parentFolder, size, async (site) => {
    const device = await startDevice({ ...size, poolCount: 0 }, true);
    const measure = (user, publicationCount, measured = program, variables = {}) =>
      measureDoctor(measured, device, site, { user, publicationCount, variables });
    try {
      const apiGroups = ['', 'apps', 'discovery.k8s.io', 'crd.projectcalico.org'];
      await site.kubernetes.cluster.allow(BASELINE_USER, [
        { apiGroups, resources: ['*'], verbs: ['get', 'list'] },
      ]);
      await publishApplications(device, site);

      const runs = [];
      const baselineRuns = [];
      const imageRuns = [];
      const releaseRuns = [];
      const recentRuns = [];
      while (runs.length < RUNS) {
        baselineRuns.push(await measure(BASELINE_USER, 0));
        runs.push(await measure('admin', size.poolCount));
        imageRuns.push(await measure('admin', size.poolCount, program, imageVariables));
        releaseRuns.push(await measure('admin', size.poolCount, release));
        recentRuns.push(await measure('admin', size.poolCount, recentRelease));
      }
      return { runs, baselineRuns, imageRuns, releaseRuns, recentRuns };
    } finally {
      await device.stop();
    }
  });
}
