// Measures the speed and memory use of flannel-bigip, and prints each result beside its limit.
// It exits with status 1 if a result misses its limit.
// Most times are ratios to a reference command that runs alternately with the measured one, so
// that they do not depend on the speed of the machine.
// With the name of a benchmark in `BENCHMARKS_BY_NAME` as its argument, only that benchmark runs.
// Only `startup` and `etcd` need the executable. A second argument names another built checkout, whose npm build is measured.
// `--node` is the path of the Node.js binary that runs this build and the earlier releases:
//   node scripts/bench/bench.mjs node-changes --node /opt/node/bin/node
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../lib/root.mjs';
import { addCondaProgramsToPath } from '../test/conda-programs.mjs';
import { CommandMeter, median } from './command-meter.ts';
import { benchDoctor } from './doctor.mjs';
import { buildEarlierExecutable, buildEarlierRelease } from './earlier-release.mjs';
import { KEY_PREFIX, startEtcd, writeLeases } from './etcd.mjs';
import { benchJoins, benchNodeChanges, SIMULTANEOUS_JOINS } from './joins.mjs';
import { startKubernetes } from './kubernetes.mjs';
import { benchNodeList } from './node-list.mjs';
import { benchPolling, CLUSTER_POOL_COUNT } from './polling.mjs';
import { benchPublications } from './publications.mjs';
import { Report } from './report.mjs';
import { benchRollback } from './rollback.mjs';
import { benchWatch } from './watch.mjs';

const SMALL_LEASE_COUNT = 250;
const NODE_COUNT = 5_000;
const LEASE_COUNT = 20_000;
const POD_COUNT = 150_000;
const POOL_COUNT = 2_000;
const SMALL_CLUSTER = { nodeCount: 50, poolCount: 20 };
const DOCTOR_NODE_COUNT = 500;
/** The number of objects that flannel-bigip requests in each page of a Kubernetes list. */
const KUBERNETES_PAGE_SIZE = 250;
const BASELINE_RELEASE = '0.14.1';
/** The limit for each ratio to the baseline release. Runs of the same build vary by a quarter. */
const RELEASE_RATIO_LIMIT = { limit: 1.25, unit: 'x' };
const IMAGE_RATIO_LIMIT = { image: RELEASE_RATIO_LIMIT };
const LATENCY_LIMITS = { 'npm command': RELEASE_RATIO_LIMIT, image: RELEASE_RATIO_LIMIT };
/** The limit that the manifests set for the container, in which users also run `doctor`. */
const CONTAINER_MEGABYTES = 256;
/** This leaves a margin below the container's limit. */
const IMAGE_MEMORY_LIMIT = { image: { limit: 235, unit: 'MB' } };
/** The reference for the startup time, for `list`, and for memory use that the manifests do not limit. */
const RECENT_RELEASE = '0.18.0';
const RECENT_RELEASE_LIMITS = { startup: 1, list: 1.1, memory: 1.05 };
/** The ratios of short commands need this many runs to be stable. */
const SHORT_COMMAND_RUNS = 31;
/** The last release whose `validate` had no code for etcd. */
const OFFLINE_VALIDATE_RELEASE = '0.14.4';
const EXAMPLE_SITE_FILE = path.join(root, 'examples/site.yaml');

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { node: { type: 'string' } },
});
const [selectedBenchmark, checkout = root] = positionals;
const nodeBinary = path.resolve(options.node ?? process.execPath);
const executable = path.join(root, 'dist/flannel-bigip');
const npmBuild = [nodeBinary, path.resolve(checkout, 'bin/flannel-bigip.js')];

const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-bench-'));
// The simulators write certificates to TMPDIR. This way they are deleted with the folder.
process.env.TMPDIR = folder;

const report = new Report(console.log);
const meter = new CommandMeter(report, folder);

/** Returns the milliseconds that `diff` takes to plan a route for each lease in etcd. */
function timeRoutePlanning(endpoint) {
  const site = path.join(folder, 'routes.yaml');
  const bigip = '{ name: bigip-1, mode: static-routes, publicIP: 172.16.255.245 }';
  const network = '{ Network: 10.0.0.0/8, SubnetLen: 24, Backend: { Type: vxlan } }';
  const text = `apiVersion: flannel-bigip/v1\nkind: Site\nname: bench\nnetwork: ${network}\nbigips: [${bigip}]\n`;
  writeFileSync(site, text);
  const diff = [...npmBuild, 'diff', '--tmsh', '-f', site, '--endpoints', endpoint];
  const measure = () => meter.measureDuration([...diff, '--etcd-api', 'v3'], [2]);
  return median(Array.from({ length: 5 }, measure));
}

function printContainerMemory(title, megabytes) {
  const check = { figure: megabytes, limit: CONTAINER_MEGABYTES, unit: 'MB' };
  report.printResult(title, `${megabytes.toFixed(0)} MB`, check);
}

async function printRollbackScaling() {
  const fewRoutes = NODE_COUNT / 10;
  const baseline = await benchRollback(npmBuild, folder, fewRoutes);
  const duration = await benchRollback(npmBuild, folder, NODE_COUNT);
  const description = `that of ${fewRoutes} (${duration.toFixed(0)} ms)`;
  report.printRatio(
    `npm build: restore, ${NODE_COUNT} routes`,
    duration / baseline,
    description,
    15,
  );
}

/** Prints the median time from a new Node to its route, in a large cluster as a multiple of that in a small one. */
async function printJoinLatency() {
  const small = await benchJoins(npmBuild, folder, SMALL_CLUSTER, { withSimultaneousJoins: false });
  const largeCluster = { nodeCount: NODE_COUNT, poolCount: POOL_COUNT };
  const large = await benchJoins(npmBuild, folder, largeCluster, { withSimultaneousJoins: true });
  const printCost = ({ requests, cpuSeconds }) => {
    const measured = `${requests.toFixed(1)} requests, ${cpuSeconds.toFixed(2)} s of CPU`;
    report.printResult('  for each join', measured, {
      figure: requests,
      limit: 4,
      unit: 'requests',
    });
  };

  const scenarios = { withoutDefaultRoute: 'join', withDefaultRoute: 'join, default route' };
  for (const [scenario, title] of Object.entries(scenarios)) {
    const baseline = median(small[scenario].durations);
    const duration = median(large[scenario].durations);
    const description = `that of ${SMALL_CLUSTER.nodeCount} (${duration.toFixed(0)} ms)`;
    report.printResult(
      `watch, ${SMALL_CLUSTER.nodeCount} Nodes: ${title}`,
      `${baseline.toFixed(0)} ms`,
    );
    printCost(small[scenario]);
    report.printRatio(`watch, ${NODE_COUNT} Nodes: ${title}`, duration / baseline, description, 3);
    printCost(large[scenario]);
  }

  const { duration, writeDuration, megabytes } = large.simultaneous;
  report.printRatio(
    `watch, ${NODE_COUNT} Nodes: ${SIMULTANEOUS_JOINS} joins at once`,
    duration / writeDuration,
    `their requests alone (${duration.toFixed(0)} ms)`,
    3,
  );
  printContainerMemory(`  peak memory, ${POOL_COUNT} pools`, megabytes);
}

/** Returns the command line that runs an earlier release. */
async function prepareRelease(version) {
  return [nodeBinary, await buildEarlierRelease(version, folder)];
}

/** Returns the comparison with the npm build of `RECENT_RELEASE`, which runs with the same arguments. */
async function prepareRecentComparison(args, limit) {
  const reference = [...(await prepareRelease(RECENT_RELEASE)), ...args];
  return { reference, referenceName: `that of ${RECENT_RELEASE}`, limit };
}

async function printPeakMemory(title, args, exitCodes) {
  const comparison = await prepareRecentComparison(args, RECENT_RELEASE_LIMITS.memory);
  meter.printMemoryRatio(title, [...npmBuild, ...args], { ...comparison, exitCodes });
}

/** Returns the Node.js options of a build's image, and its environment variables in the form `NAME=VALUE`. */
function readImageSettings(script) {
  const dockerfile = readFileSync(path.join(path.dirname(script), '../deploy/Dockerfile'), 'utf8');
  return {
    nodeOptions: JSON.parse(/^ENTRYPOINT (.*)$/m.exec(dockerfile)[1]).slice(1, -1),
    variables: /^ENV (.*)$/m.exec(dockerfile)?.[1].split(' ') ?? [],
  };
}

/** Adds the environment and the Node.js options of a build's image to the command line that starts the build. */
function addImageSettings([node, script]) {
  const { nodeOptions, variables } = readImageSettings(script);
  return ['env', ...variables, node, ...nodeOptions, script];
}

/** Returns the command lines that start this build, and the image of the baseline release, by name. */
async function prepareComparedBuilds() {
  return new Map([
    ['npm command', npmBuild],
    ['image', addImageSettings(npmBuild)],
    [BASELINE_RELEASE, addImageSettings(await prepareRelease(BASELINE_RELEASE))],
  ]);
}

/**
 * Prints a figure of the baseline release's image, and below it that of each way to start this build. A limit with the unit `x`
 * applies to the ratio of the two, and any other limit to this build's figure.
 */
function printBesideRelease(title, results, getFigure, unit, limitsByBuild = {}) {
  const formatFigure = (figure) => `${Number(figure.toPrecision(3))} ${unit}`;
  const baseline = getFigure(results.get(BASELINE_RELEASE));
  report.printResult(title, `${formatFigure(baseline)} in the image of ${BASELINE_RELEASE}`);

  for (const [name, result] of results) {
    if (name === BASELINE_RELEASE) continue;
    const figure = getFigure(result);
    const ratio = figure / baseline;
    const limit = limitsByBuild[name];
    const check = limit && { ...limit, figure: limit.unit === 'x' ? ratio : figure };
    report.printResult(`    ${name}`, `${ratio.toFixed(2)} x (${formatFigure(figure)})`, check);
  }
}

/** Calls `measure` with the endpoint of a new etcd server, and stops the server afterwards. */
async function withEtcd(measure) {
  const etcd = await startEtcd(mkdtempSync(path.join(folder, 'etcd-')));
  try {
    return await measure(etcd.endpoint);
  } finally {
    etcd.stop();
  }
}

async function printAnnotationLatency() {
  const measure = (commandLine) =>
    withEtcd(async (endpoint) => {
      await writeLeases(endpoint, 0, NODE_COUNT);
      return benchWatch(commandLine, endpoint, folder, NODE_COUNT);
    });
  const results = new Map();
  for (const [name, commandLine] of await prepareComparedBuilds())
    results.set(name, await measure(commandLine));
  const recentResult = await measure(await prepareRelease(RECENT_RELEASE));

  const printField = (title, field, unit, limitsByBuild) =>
    printBesideRelease(title, results, (result) => result[field], unit, limitsByBuild);
  printField(`watch, ${NODE_COUNT} Nodes: lease to annotation`, 'median', 'ms', LATENCY_LIMITS);
  printField('  99th percentile', 'p99', 'ms');
  printField('  CPU time', 'cpuTime', 'ms');
  const { megabytes } = results.get('npm command');
  report.printRatio(
    '  memory of the npm command',
    megabytes / recentResult.megabytes,
    `that of ${RECENT_RELEASE} (${megabytes.toFixed(0)} MB)`,
    RECENT_RELEASE_LIMITS.memory,
  );
  printField('  peak memory', 'peakMegabytes', 'MB', IMAGE_MEMORY_LIMIT);
}

/** Prints the time from a new Node, and from a Node's new address, to the route. */
async function printNodeChangeLatency() {
  const size = { nodeCount: NODE_COUNT, poolCount: POOL_COUNT };
  const results = await benchNodeChanges(await prepareComparedBuilds(), folder, size);
  const print = (title, getFigure, unit, limitsByBuild) =>
    printBesideRelease(title, results, getFigure, unit, limitsByBuild);
  const getMedianChange = (field) => (result) =>
    median(result.addressChanges.map((change) => change[field]));

  print(`watch, ${NODE_COUNT} Nodes: address change`, getMedianChange('duration'), 'ms');
  print('  CPU time until idle', getMedianChange('cpuSeconds'), 's', IMAGE_RATIO_LIMIT);
  print('  peak memory', (result) => result.addressChangePeakMegabytes, 'MB', IMAGE_MEMORY_LIMIT);
  print(
    `watch, ${NODE_COUNT} Nodes: median join`,
    ({ joins }) => median(joins),
    'ms',
    LATENCY_LIMITS,
  );
  print('  slowest join', ({ joins }) => Math.max(...joins), 'ms');
  print(
    '  longest wait for /healthz',
    (result) => result.longestHealthWait,
    'ms',
    IMAGE_RATIO_LIMIT,
  );
  print('  peak memory', (result) => result.peakMegabytes, 'MB', IMAGE_MEMORY_LIMIT);
}

async function printDoctorScaling() {
  const fewPools = POOL_COUNT / 10;
  const measure = (poolCount) =>
    benchDoctor(npmBuild, folder, { nodeCount: DOCTOR_NODE_COUNT, poolCount });
  const few = await measure(fewPools);
  const many = await measure(POOL_COUNT);
  const formatRun = ({ durations, requests }) =>
    `${median(durations).toFixed(0)} ms, ${requests.toFixed(0)} requests`;
  const ratio = median(many.durations) / median(few.durations);
  const description = `that of ${fewPools} (${formatRun(many)})`;
  report.printResult(`doctor --bigip, ${fewPools} pools`, formatRun(few));
  report.printRatio(`doctor --bigip, ${POOL_COUNT} pools`, ratio, description, 10);
}

async function printNodeListCost() {
  const release = await prepareRelease(BASELINE_RELEASE);
  const size = { nodeCount: DOCTOR_NODE_COUNT, poolCount: POOL_COUNT };
  const { cpuTimes, baselineCpuTimes } = await benchNodeList(npmBuild, release, folder, size);

  const cpuTime = median(cpuTimes);
  report.printRatio(
    `doctor --node-list, ${POOL_COUNT} pools`,
    cpuTime / median(baselineCpuTimes),
    `that of ${BASELINE_RELEASE} (${cpuTime.toFixed(0)} ms of CPU)`,
    RELEASE_RATIO_LIMIT.limit,
  );
}

/** Prints what a publication for each pool adds to `doctor`. On a busy machine, only the CPU time is reliable. */
async function printPublicationCost() {
  const size = { nodeCount: DOCTOR_NODE_COUNT, poolCount: POOL_COUNT };
  // `kubectl exec` runs `doctor` with the image's environment, but without the options of its entrypoint.
  const { variables } = readImageSettings(npmBuild[1]);
  const builds = {
    program: npmBuild,
    release: await prepareRelease(BASELINE_RELEASE),
    recentRelease: await prepareRelease(RECENT_RELEASE),
    imageVariables: Object.fromEntries(variables.map((variable) => variable.split('='))),
  };
  const { runs, baselineRuns, imageRuns, releaseRuns, recentRuns } = await benchPublications(
    builds,
    folder,
    size,
  );
  const [cpuTime, releaseCpuTime] = [runs, releaseRuns].map((series) =>
    median(series.map((run) => run.cpuTime)),
  );
  report.printRatio(
    `doctor --bigip, CPU time with ${POOL_COUNT} pools`,
    cpuTime / releaseCpuTime,
    `that of ${BASELINE_RELEASE} (${cpuTime.toFixed(0)} ms)`,
    RELEASE_RATIO_LIMIT.limit,
  );

  const getMedians = (field) =>
    [runs, baselineRuns].map((series) => median(series.map((run) => run[field])));
  const printTime = (title, field, limit) => {
    const [time, baseline] = getMedians(field);
    report.printRatio(title, time / baseline, `that without (${time.toFixed(0)} ms)`, limit);
  };
  const printAmount = (title, field, unit, getLimit) => {
    const [amount, baseline] = getMedians(field);
    const measured = `${amount.toFixed(0)} ${unit} (without: ${baseline.toFixed(0)})`;
    report.printResult(title, measured, { figure: amount, limit: getLimit(baseline), unit });
  };
  const publicationPages = Math.ceil(POOL_COUNT / KUBERNETES_PAGE_SIZE);

  printTime(`doctor --bigip, ${POOL_COUNT} publications`, 'duration', 1.3);
  printTime('  CPU time', 'cpuTime', 1.3);
  const [megabytes, imageMegabytes, recentMegabytes] = [runs, imageRuns, recentRuns].map((series) =>
    median(series.map((run) => run.megabytes)),
  );
  report.printRatio(
    '  peak memory',
    megabytes / recentMegabytes,
    `that of ${RECENT_RELEASE} (${megabytes.toFixed(0)} MB)`,
    RECENT_RELEASE_LIMITS.memory,
  );
  printContainerMemory('    in the image', imageMegabytes);
  printAmount('  to the BIG-IP', 'bigipRequests', 'requests', (baseline) => baseline);
  printAmount(
    '  to Kubernetes',
    'apiRequests',
    'requests',
    (baseline) => baseline + publicationPages,
  );
}

/** Prints the load that an idle `watch` puts on a shared BIG-IP, and on one that has only the cluster's pools. */
async function printPollingLoad() {
  const [shared, dedicated] = await Promise.all(
    [POOL_COUNT, CLUSTER_POOL_COUNT].map((count) => benchPolling(npmBuild, folder, count)),
  );
  const formatLoad = ({ requests, bytes }) =>
    `${requests.toFixed(0)} requests, ${(bytes / 1e6).toFixed(2)} MB`;

  for (const { poolCount, perMinute, poll, poolRead } of [shared, dedicated]) {
    report.printResult(`watch, ${poolCount} pools: per minute`, formatLoad(perMinute));
    report.printResult('  one poll of the configuration', formatLoad(poll));
    report.printResult('  one read of the pools', formatLoad(poolRead));
  }
  for (const unit of ['requests', 'bytes']) {
    const ratio = shared.perMinute[unit] / dedicated.perMinute[unit];
    report.printRatio(
      `watch, ${POOL_COUNT} pools: ${unit}`,
      ratio,
      `that of ${CLUSTER_POOL_COUNT} pools`,
    );
  }
}

async function printStartupBenchmarks() {
  meter.printDurationRatio('executable: --version', [executable, '--version'], {
    reference: ['etcdctl', 'version'],
    limit: 3,
  });
  meter.printDurationRatio('executable: --help', [executable, '--help'], {
    reference: ['etcdctl', '--help'],
  });

  const validate = ['validate', EXAMPLE_SITE_FILE];
  const limit = RECENT_RELEASE_LIMITS.startup;
  meter.printDurationRatio('executable: validate', [executable, ...validate], {
    reference: [await buildEarlierExecutable(RECENT_RELEASE, folder), ...validate],
    referenceName: `that of ${RECENT_RELEASE}`,
    limit,
    runs: SHORT_COMMAND_RUNS,
  });
  for (const args of [['--help'], validate]) {
    meter.printDurationRatio(`npm build: ${args[0]}`, [...npmBuild, ...args], {
      ...(await prepareRecentComparison(args, limit)),
      runs: SHORT_COMMAND_RUNS,
    });
  }
}

/** Compares `list` on a cluster of typical size with etcdctl, which reads the same keys. */
function printSmallListBenchmarks(endpoint) {
  const list = ['list', '--etcd-api', 'v3', '--endpoints', endpoint];
  const etcdctl = {
    reference: ['etcdctl', '--endpoints', endpoint, 'get', '--prefix', KEY_PREFIX],
    referenceName: 'etcdctl get --prefix',
  };
  const title = `list, ${SMALL_LEASE_COUNT} leases`;
  meter.printDurationRatio(`executable: ${title}`, [executable, ...list], etcdctl);
  meter.printDurationRatio(`npm build: ${title}`, [...npmBuild, ...list], etcdctl);
}

async function printEtcdBenchmarks(endpoint) {
  await writeLeases(endpoint, 0, SMALL_LEASE_COUNT);
  printSmallListBenchmarks(endpoint);

  await writeLeases(endpoint, SMALL_LEASE_COUNT, NODE_COUNT);
  const baseline = timeRoutePlanning(endpoint);
  await writeLeases(endpoint, NODE_COUNT, LEASE_COUNT);
  const duration = timeRoutePlanning(endpoint);
  const description = `that of ${NODE_COUNT} (${duration.toFixed(0)} ms)`;
  report.printRatio(`npm build: diff, ${LEASE_COUNT} subnets`, duration / baseline, description, 5);

  const list = ['list', '--etcd-api', 'v3', '--endpoints', endpoint];
  const title = `npm build: list, ${LEASE_COUNT} leases`;
  const comparison = await prepareRecentComparison(list, RECENT_RELEASE_LIMITS.list);
  meter.printDurationRatio(title, [...npmBuild, ...list], comparison);
  await printPeakMemory(`${title}: memory`, list);
}

/** Prints what `--live` costs `validate`: without that flag against an earlier release, and with it against `list`. */
async function printValidationCost() {
  const subnet = ['--bigip-subnet', '10.244.100.0/24'];
  const offline = ['validate', path.join(root, 'examples/net-conf.json'), ...subnet];
  meter.printDurationRatio('npm build: validate, network config', [...npmBuild, ...offline], {
    reference: [...(await prepareRelease(OFFLINE_VALIDATE_RELEASE)), ...offline],
    referenceName: `that of ${OFFLINE_VALIDATE_RELEASE}`,
    limit: 1.1,
    runs: SHORT_COMMAND_RUNS,
  });

  await withEtcd(async (endpoint) => {
    await writeLeases(endpoint, 0, LEASE_COUNT);
    // The range includes the BIG-IP's subnet and excludes half of the nodes, so each run has to find a new one.
    const config = { Network: '10.0.0.0/8', SubnetMin: '10.55.0.0', Backend: { Type: 'vxlan' } };
    writeFileSync(path.join(folder, 'net-conf.json'), JSON.stringify(config));
    const connection = ['--etcd-api', 'v3', '--endpoints', endpoint];
    const liveArgs = ['validate', '--live', 'net-conf.json', ...subnet, ...connection];
    const live = [...npmBuild, ...liveArgs];
    const list = [...npmBuild, 'list', ...connection];

    const title = `npm build: validate --live, ${LEASE_COUNT} leases`;
    const comparison = { reference: list, referenceName: 'list', limit: 1.25, exitCodes: [0, 3] };
    meter.printDurationRatio(title, live, comparison);
    meter.printDurationRatio('  with --fix --dry-run', [...live, '--fix', '--dry-run'], comparison);
    meter.printMemoryRatio('  peak memory', live, comparison);
    await printPeakMemory('  peak memory', liveArgs, comparison.exitCodes);
  });
}

/** Runs a benchmark that needs a real API server, unless kube-apiserver is not installed. */
async function runIfApiServerIsInstalled(printBenchmark) {
  addCondaProgramsToPath();
  if (spawnSync('kube-apiserver', ['--version']).status === 0) return printBenchmark();
  report.printSkipped(
    'kube-apiserver is missing, so no real cluster is measured. Run: npm run test:setup -- --all',
  );
}

async function printKubernetesBenchmarks(etcdEndpoint) {
  const { kubeconfig, siteFiles, stop } = await startKubernetes(
    folder,
    etcdEndpoint,
    NODE_COUNT,
    POD_COUNT,
  );
  try {
    const list = [...npmBuild, 'list', '-f', siteFiles.podCidr];
    meter.printDurationRatio(`npm build: list, ${NODE_COUNT} Nodes`, list, {
      reference: ['kubectl', '--kubeconfig', kubeconfig, 'get', 'nodes'],
      referenceName: 'kubectl get nodes',
      limit: 2,
      runs: 5,
    });
    // Unlike kubectl's table, which the server renders, this transfers the same objects as `list`.
    meter.printDurationRatio(`npm build: list, ${NODE_COUNT} Nodes`, list, {
      reference: ['kubectl', '--kubeconfig', kubeconfig, 'get', 'nodes', '-o', 'json'],
      referenceName: 'kubectl get nodes -o json',
      runs: 3,
    });

    const diff = ['diff', '--tmsh', '-f'];
    const diffWithPods = [...diff, siteFiles.withPodAccess];
    meter.printDurationRatio(`npm build: diff, ${POD_COUNT} pods`, [...npmBuild, ...diffWithPods], {
      reference: [...npmBuild, ...diff, siteFiles.withoutPodAccess],
      referenceName: 'without pods',
      limit: 1.5,
      runs: 5,
    });
    await printPeakMemory(`npm build: diff, ${POD_COUNT} pods: memory`, diffWithPods);
  } finally {
    stop();
  }
}

async function printAllBenchmarks() {
  await printRollbackScaling();
  await runIfApiServerIsInstalled(printJoinLatency);
  await runIfApiServerIsInstalled(printNodeChangeLatency);
  await printAnnotationLatency();
  await runIfApiServerIsInstalled(printDoctorScaling);
  await runIfApiServerIsInstalled(printPublicationCost);
  await printNodeListCost();
  await printPollingLoad();
  await printStartupBenchmarks();
  await printValidationCost();
  await withEtcd(async (endpoint) => {
    await printEtcdBenchmarks(endpoint);
    await runIfApiServerIsInstalled(() => printKubernetesBenchmarks(endpoint));
  });
}

const BENCHMARKS_BY_NAME = new Map([
  ['rollback', printRollbackScaling],
  ['joins', () => runIfApiServerIsInstalled(printJoinLatency)],
  ['node-changes', () => runIfApiServerIsInstalled(printNodeChangeLatency)],
  ['annotations', printAnnotationLatency],
  ['doctor', () => runIfApiServerIsInstalled(printDoctorScaling)],
  ['publications', () => runIfApiServerIsInstalled(printPublicationCost)],
  ['node-list', printNodeListCost],
  ['polling', printPollingLoad],
  ['startup', printStartupBenchmarks],
  ['validate', printValidationCost],
  ['etcd', () => withEtcd(printEtcdBenchmarks)],
  ['kubernetes', () => runIfApiServerIsInstalled(() => withEtcd(printKubernetesBenchmarks))],
]);

try {
  const printBenchmark =
    selectedBenchmark === undefined
      ? printAllBenchmarks
      : BENCHMARKS_BY_NAME.get(selectedBenchmark);
  if (printBenchmark === undefined) {
    const names = [...BENCHMARKS_BY_NAME.keys()].join(', ');
    throw new Error(`Unknown benchmark ${selectedBenchmark}. Use one of these: ${names}.`);
  }
  await printBenchmark();
  report.printMissCount();
  process.exitCode = report.exitCode;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
