// Measures the speed and memory use of flannel-bigip, and prints each result beside its limit.
// It exits with status 1 if a result misses its limit.
// Most times are ratios to a reference command that runs alternately with the measured one, so
// that they do not depend on the speed of the machine.
// With the name of a benchmark in `BENCHMARKS_BY_NAME` as its argument, only that benchmark runs.
// None of them needs the executable. A second argument names another built checkout to measure.
// `--node` is the path of the Node.js binary that runs this build and the baseline release:
//   node scripts/bench/bench.mjs node-changes --node /opt/node/bin/node
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../lib/root.mjs';
import { addCondaProgramsToPath } from '../test/conda-programs.mjs';
import { benchDoctor } from './doctor.mjs';
import { buildEarlierRelease } from './earlier-release.mjs';
import { KEY_PREFIX, startEtcd, writeLeases } from './etcd.mjs';
import { benchJoins, benchNodeChanges, SIMULTANEOUS_JOINS } from './joins.mjs';
import { startKubernetes } from './kubernetes.mjs';
import { benchNodeList } from './node-list.mjs';
import { benchPolling, CLUSTER_POOL_COUNT } from './polling.mjs';
import { benchPublications } from './publications.mjs';
import { Report } from './report.mjs';
import { benchRollback } from './rollback.mjs';
import { benchWatch } from './watch.mjs';

const DEFAULT_RUNS = 11;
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
/** This leaves a margin below the limit of 256 MiB that the manifests set. */
const IMAGE_MEMORY_LIMIT = { image: { limit: 235, unit: 'MB' } };
/** The last release whose `validate` had no code for etcd. */
const OFFLINE_VALIDATE_RELEASE = '0.14.4';
const EXAMPLE_SITE_FILE = path.join(root, 'examples/site.yaml');

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { node: { type: 'string' } },
});
const [selectedBenchmark, checkout = root] = positionals;
const nodeBinary = path.resolve(options.node ?? process.execPath);
const EMPTY_NODE_PROGRAM = [nodeBinary, '-e', '0'];
const executable = path.join(root, 'dist/flannel-bigip');
const npmBuild = [nodeBinary, path.resolve(checkout, 'bin/flannel-bigip.js')];

const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-bench-'));
// The simulators write certificates to TMPDIR. This way they are deleted with the folder.
process.env.TMPDIR = folder;

const report = new Report(console.log);

/** Runs a command once and returns its duration in milliseconds. */
function timeCommand([command, ...args], expectedExitCodes = [0]) {
  const startTime = performance.now();
  const { status, stderr, error } = spawnSync(command, args, {
    cwd: folder,
    env: { ...process.env, ETCDCTL_API: '3' },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  if (!expectedExitCodes.includes(status)) {
    throw error ?? new Error(`${command} ${args.join(' ')}: ${stderr}`);
  }
  return performance.now() - startTime;
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];

const formatCommand = ([program, ...args]) => [path.basename(program), ...args].join(' ');

/** @param description follows the ratio, and says what the figure was divided by */
function printRatio(title, ratio, description, limit) {
  report.printResult(title, `${ratio.toFixed(2)} x ${description}`, {
    figure: ratio,
    limit,
    unit: 'x',
  });
}

function printMemory(title, megabytes, limit) {
  report.printResult(title, `${megabytes.toFixed(0)} MB`, { figure: megabytes, limit, unit: 'MB' });
}

/** Prints the median duration of `command` as a multiple of the median duration of `reference`. */
function printDurationRatio(
  title,
  command,
  {
    reference,
    limit,
    referenceName = formatCommand(reference),
    runs = DEFAULT_RUNS,
    // `diff` exits with status 2 when it finds changes.
    exitCodes: expectedExitCodes = [0, 2],
  },
) {
  const durations = [];
  const referenceDurations = [];
  for (let run = 0; run < runs; run++) {
    durations.push(timeCommand(command, expectedExitCodes));
    referenceDurations.push(timeCommand(reference, expectedExitCodes));
  }

  const duration = median(durations);
  const description = `${referenceName} (${duration.toFixed(0)} ms)`;
  printRatio(title, duration / median(referenceDurations), description, limit);
}

/** Returns the milliseconds that `diff` takes to plan a route for each lease in etcd. */
function timeRoutePlanning(endpoint) {
  const site = path.join(folder, 'routes.yaml');
  const bigip = '{ name: bigip-1, mode: static-routes, publicIP: 172.16.255.245 }';
  const network = '{ Network: 10.0.0.0/8, SubnetLen: 24, Backend: { Type: vxlan } }';
  const text = `apiVersion: flannel-bigip/v1\nkind: Site\nname: bench\nnetwork: ${network}\nbigips: [${bigip}]\n`;
  writeFileSync(site, text);
  const diff = [...npmBuild, 'diff', '--tmsh', '-f', site, '--endpoints', endpoint];
  return median(Array.from({ length: 5 }, () => timeCommand([...diff, '--etcd-api', 'v3'], [2])));
}

/** Runs a Node.js program once and returns its peak memory use in megabytes. */
function measurePeakMegabytes([command, ...args]) {
  const exitHook =
    'process.on("exit",()=>process.stderr.write("peak "+process.resourceUsage().maxRSS))';
  const { stderr } = spawnSync(command, ['--import', `data:text/javascript,${exitHook}`, ...args], {
    cwd: folder,
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  return Number(/peak (\d+)/.exec(stderr)[1]) / 1024;
}

function printPeakMemory(title, command) {
  printMemory(title, measurePeakMegabytes(command), 250);
}

async function printRollbackScaling() {
  const fewRoutes = NODE_COUNT / 10;
  const baseline = await benchRollback(npmBuild, folder, fewRoutes);
  const duration = await benchRollback(npmBuild, folder, NODE_COUNT);
  const description = `that of ${fewRoutes} (${duration.toFixed(0)} ms)`;
  printRatio(`npm build: restore, ${NODE_COUNT} routes`, duration / baseline, description, 15);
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
    printRatio(`watch, ${NODE_COUNT} Nodes: ${title}`, duration / baseline, description, 3);
    printCost(large[scenario]);
  }

  const { duration, writeDuration, megabytes } = large.simultaneous;
  printRatio(
    `watch, ${NODE_COUNT} Nodes: ${SIMULTANEOUS_JOINS} joins at once`,
    duration / writeDuration,
    `their requests alone (${duration.toFixed(0)} ms)`,
    3,
  );
  printMemory(`  peak memory, ${POOL_COUNT} pools`, megabytes, 256);
}

/** Returns the command line that runs an earlier release. */
async function prepareRelease(version) {
  return [nodeBinary, await buildEarlierRelease(version, folder)];
}

/** Adds the environment and the Node.js options of a build's image to the command line that starts the build. */
function addImageSettings([node, script]) {
  const dockerfile = readFileSync(path.join(path.dirname(script), '../deploy/Dockerfile'), 'utf8');
  const nodeOptions = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(dockerfile)[1]).slice(1, -1);
  const variables = /^ENV (.*)$/m.exec(dockerfile)?.[1].split(' ') ?? [];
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

async function printAnnotationLatency() {
  const results = new Map();
  for (const [name, commandLine] of await prepareComparedBuilds()) {
    const etcd = await startEtcd(mkdtempSync(path.join(folder, 'annotations-')));
    try {
      await writeLeases(etcd.endpoint, 0, NODE_COUNT);
      results.set(name, await benchWatch(commandLine, etcd.endpoint, folder, NODE_COUNT));
    } finally {
      etcd.stop();
    }
  }

  const printField = (title, field, unit, limitsByBuild) =>
    printBesideRelease(title, results, (result) => result[field], unit, limitsByBuild);
  printField(`watch, ${NODE_COUNT} Nodes: lease to annotation`, 'median', 'ms', LATENCY_LIMITS);
  printField('  99th percentile', 'p99', 'ms');
  printField('  CPU time', 'cpuTime', 'ms');
  printMemory('  memory', results.get('npm command').megabytes, 150);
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
  printRatio(`doctor --bigip, ${POOL_COUNT} pools`, ratio, description, 10);
}

async function printNodeListCost() {
  const release = await prepareRelease(BASELINE_RELEASE);
  const size = { nodeCount: DOCTOR_NODE_COUNT, poolCount: POOL_COUNT };
  const { cpuTimes, baselineCpuTimes } = await benchNodeList(npmBuild, release, folder, size);

  const cpuTime = median(cpuTimes);
  printRatio(
    `doctor --node-list, ${POOL_COUNT} pools`,
    cpuTime / median(baselineCpuTimes),
    `that of ${BASELINE_RELEASE} (${cpuTime.toFixed(0)} ms of CPU)`,
    RELEASE_RATIO_LIMIT.limit,
  );
}

/** Prints what a publication for each pool adds to `doctor`. On a busy machine, only the CPU time is reliable. */
async function printPublicationCost() {
  const size = { nodeCount: DOCTOR_NODE_COUNT, poolCount: POOL_COUNT };
  const release = await prepareRelease(BASELINE_RELEASE);
  const { runs, baselineRuns, releaseRuns } = await benchPublications(
    npmBuild,
    release,
    folder,
    size,
  );
  const [cpuTime, releaseCpuTime] = [runs, releaseRuns].map((series) =>
    median(series.map((run) => run.cpuTime)),
  );
  printRatio(
    `doctor --bigip, CPU time with ${POOL_COUNT} pools`,
    cpuTime / releaseCpuTime,
    `that of ${BASELINE_RELEASE} (${cpuTime.toFixed(0)} ms)`,
    RELEASE_RATIO_LIMIT.limit,
  );

  const getMedians = (field) =>
    [runs, baselineRuns].map((series) => median(series.map((run) => run[field])));
  const printTime = (title, field, limit) => {
    const [time, baseline] = getMedians(field);
    printRatio(title, time / baseline, `that without (${time.toFixed(0)} ms)`, limit);
  };
  const printAmount = (title, field, unit, getLimit) => {
    const [amount, baseline] = getMedians(field);
    const measured = `${amount.toFixed(0)} ${unit} (without: ${baseline.toFixed(0)})`;
    report.printResult(title, measured, { figure: amount, limit: getLimit(baseline), unit });
  };
  const publicationPages = Math.ceil(POOL_COUNT / KUBERNETES_PAGE_SIZE);

  printTime(`doctor --bigip, ${POOL_COUNT} publications`, 'duration', 1.3);
  printTime('  CPU time', 'cpuTime', 1.3);
  printAmount('  peak memory', 'megabytes', 'MB', () => 256);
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
    printRatio(`watch, ${POOL_COUNT} pools: ${unit}`, ratio, `that of ${CLUSTER_POOL_COUNT} pools`);
  }
}

function printStartupBenchmarks() {
  printDurationRatio('executable: --version', [executable, '--version'], {
    reference: ['etcdctl', 'version'],
    limit: 3,
  });
  printDurationRatio('executable: --help', [executable, '--help'], {
    reference: ['etcdctl', '--help'],
  });
  printDurationRatio('executable: validate', [executable, 'validate', EXAMPLE_SITE_FILE], {
    reference: EMPTY_NODE_PROGRAM,
    limit: 1,
  });
  printDurationRatio('npm build: --help', [...npmBuild, '--help'], {
    reference: EMPTY_NODE_PROGRAM,
    limit: 4,
  });
  printDurationRatio('npm build: validate', [...npmBuild, 'validate', EXAMPLE_SITE_FILE], {
    reference: EMPTY_NODE_PROGRAM,
    limit: 3,
  });
}

/** Compares `list` on a cluster of typical size with etcdctl, which reads the same keys. */
function printSmallListBenchmarks(endpoint) {
  const list = ['list', '--etcd-api', 'v3', '--endpoints', endpoint];
  const etcdctl = {
    reference: ['etcdctl', '--endpoints', endpoint, 'get', '--prefix', KEY_PREFIX],
    referenceName: 'etcdctl get --prefix',
  };
  const title = `list, ${SMALL_LEASE_COUNT} leases`;
  printDurationRatio(`executable: ${title}`, [executable, ...list], etcdctl);
  printDurationRatio(`npm build: ${title}`, [...npmBuild, ...list], etcdctl);
}

async function printEtcdBenchmarks(endpoint) {
  await writeLeases(endpoint, 0, SMALL_LEASE_COUNT);
  printSmallListBenchmarks(endpoint);

  await writeLeases(endpoint, SMALL_LEASE_COUNT, NODE_COUNT);
  const baseline = timeRoutePlanning(endpoint);
  await writeLeases(endpoint, NODE_COUNT, LEASE_COUNT);
  const duration = timeRoutePlanning(endpoint);
  const description = `that of ${NODE_COUNT} (${duration.toFixed(0)} ms)`;
  printRatio(`npm build: diff, ${LEASE_COUNT} subnets`, duration / baseline, description, 5);

  const list = [...npmBuild, 'list', '--etcd-api', 'v3', '--endpoints', endpoint];
  printDurationRatio(`npm build: list, ${LEASE_COUNT} leases`, list, {
    reference: EMPTY_NODE_PROGRAM,
    limit: 16,
  });
  printPeakMemory(`npm build: list, ${LEASE_COUNT} leases: memory`, list);
}

/** Prints what `--live` costs `validate`: without that flag against an earlier release, and with it against `list`. */
async function printValidationCost() {
  const subnet = ['--bigip-subnet', '10.244.100.0/24'];
  const offline = ['validate', path.join(root, 'examples/net-conf.json'), ...subnet];
  printDurationRatio('npm build: validate, network config', [...npmBuild, ...offline], {
    reference: [...(await prepareRelease(OFFLINE_VALIDATE_RELEASE)), ...offline],
    referenceName: `that of ${OFFLINE_VALIDATE_RELEASE}`,
    limit: 1.1,
    runs: 31,
  });

  const etcd = await startEtcd(mkdtempSync(path.join(folder, 'validate-')));
  try {
    await writeLeases(etcd.endpoint, 0, LEASE_COUNT);
    // The range includes the BIG-IP's subnet and excludes half of the nodes, so each run has to find a new one.
    const config = { Network: '10.0.0.0/8', SubnetMin: '10.55.0.0', Backend: { Type: 'vxlan' } };
    writeFileSync(path.join(folder, 'net-conf.json'), JSON.stringify(config));
    const connection = ['--etcd-api', 'v3', '--endpoints', etcd.endpoint];
    const live = [...npmBuild, 'validate', '--live', 'net-conf.json', ...subnet, ...connection];
    const list = [...npmBuild, 'list', ...connection];

    const title = `npm build: validate --live, ${LEASE_COUNT} leases`;
    const comparison = { reference: list, referenceName: 'list', limit: 1.25, exitCodes: [0, 3] };
    printDurationRatio(title, live, comparison);
    printDurationRatio('  with --fix --dry-run', [...live, '--fix', '--dry-run'], comparison);
    const megabytes = measurePeakMegabytes(live);
    const description = `list (${megabytes.toFixed(0)} MB)`;
    printRatio('  peak memory', megabytes / measurePeakMegabytes(list), description, 1.25);
  } finally {
    etcd.stop();
  }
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
    printDurationRatio(`npm build: list, ${NODE_COUNT} Nodes`, list, {
      reference: ['kubectl', '--kubeconfig', kubeconfig, 'get', 'nodes'],
      referenceName: 'kubectl get nodes',
      limit: 2,
      runs: 5,
    });
    // Unlike kubectl's table, which the server renders, this transfers the same objects as `list`.
    printDurationRatio(`npm build: list, ${NODE_COUNT} Nodes`, list, {
      reference: ['kubectl', '--kubeconfig', kubeconfig, 'get', 'nodes', '-o', 'json'],
      referenceName: 'kubectl get nodes -o json',
      runs: 3,
    });

    const diff = [...npmBuild, 'diff', '--tmsh', '-f'];
    const diffWithPods = [...diff, siteFiles.withPodAccess];
    printDurationRatio(`npm build: diff, ${POD_COUNT} pods`, diffWithPods, {
      reference: [...diff, siteFiles.withoutPodAccess],
      referenceName: 'without pods',
      limit: 1.5,
      runs: 5,
    });
    printPeakMemory(`npm build: diff, ${POD_COUNT} pods: memory`, diffWithPods);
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
  printStartupBenchmarks();
  await printValidationCost();
  const etcd = await startEtcd(folder);
  try {
    await printEtcdBenchmarks(etcd.endpoint);
    await runIfApiServerIsInstalled(() => printKubernetesBenchmarks(etcd.endpoint));
  } finally {
    etcd.stop();
  }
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
  ['validate', printValidationCost],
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
