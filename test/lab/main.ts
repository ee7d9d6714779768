/** The entry point of `npm run lab`. scripts/test/lab.mjs runs it in new namespaces. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import '../support/network/fast-key-exchange.ts';
import { addAndRollBack } from './add.ts';
import type { Flows, LabBase } from './base.ts';
import { runCisHistories } from './cis-histories.ts';
import { followGuideOnDockerNode } from './docker-node.ts';
import { ETCD_EVENTS, type LabEvent, observeEvent } from './events.ts';
import type { LabFault } from './faults/fault.ts';
import { FAULTS } from './faults/index.ts';
import { testStockFirewalls } from './firewalls.ts';
import { KUBERNETES_EVENTS, TUNNEL_EVENTS } from './kubernetes/events.ts';
import { KubernetesLab } from './kubernetes/lab.ts';
import { EtcdLab } from './lab.ts';
import { observeOutages } from './outages.ts';
import { isKubernetesMode, LAB_MODES, type LabMode } from './site.ts';

/** A check in the JSON output of `doctor`. */
interface ReportedCheck {
  readonly id: string;
  readonly status: 'pass' | 'warn' | 'fail' | 'skip';
  readonly message: string;
  readonly fix: readonly string[];
}

/** The result of one run of `doctor`. */
interface DoctorResult {
  readonly code: number;
  readonly checks: readonly ReportedCheck[];
  readonly stderr: string;
}

const HELP = `Usage: npm run lab -- [OPTIONS]

Builds a site in network namespaces and runs doctor on it. Requires root.

  --fault NAME     Inject a fault or event first. With --all, a comma-separated list,
                   in which "none" is the healthy site
  --mode MODE      How the BIG-IP reaches pods. Every mode except vxlan also has events
                     vxlan              VXLAN tunnel with CIS (default)
                     without-cis        VXLAN tunnel without CIS
                     pod-routes         VXLAN tunnel with CIS and routes to the pod subnets
                     dual-stack         IPv4 and IPv6
                     static-routes      Static routes
                     kubernetes         Static routes, with flannel's leases in a real Kubernetes API server
                     kubernetes-tunnel  Like kubernetes, but with a tunnel and a Node for the BIG-IP
                   The Kubernetes modes need kube-apiserver and kube-controller-manager on PATH
  --release R      The flanneld release to run on the nodes, as flanneld-R on PATH (default: v0.28).
                   flanneld is simulated for faults, and if the default release is not installed
  --cure           Run the fix that doctor suggests, then run doctor again
  --shell COMMAND  Run a command on a node. With --all, run it after each event. Can be repeated
  --all            Run every fault or event in turn, and print one line of JSON for each
  --outages        Stop forwarding on one node and then on both, and print what watch reports as JSON
  --add STORE      Run add, doctor ping and the rollback on etcd's v2 or v3 store, with client certificates, and print JSON
  --docker         Follow the guide on a node with Docker's firewall and CentOS 7's programs, and print JSON
  --cis VERSION    Run add, start CIS 1.14.0 or 2.16.1 and publish a Service in every order, and print JSON
  --firewalls      Run doctor ping behind stock firewalls, follow its advice or the manual's, and print JSON
  --list           List the faults and events`;

const options = readOptions();

/** Parses the command line. Exits with status 64 if it is invalid. */
function readOptions() {
  try {
    return parseArgs({
      options: {
        fault: { type: 'string' },
        mode: { type: 'string', default: 'vxlan' },
        release: { type: 'string' },
        cure: { type: 'boolean' },
        all: { type: 'boolean' },
        outages: { type: 'boolean' },
        add: { type: 'string' },
        docker: { type: 'boolean' },
        cis: { type: 'string' },
        firewalls: { type: 'boolean' },
        list: { type: 'boolean' },
        help: { type: 'boolean' },
        shell: { type: 'string', multiple: true, default: [] },
        root: { type: 'string', default: process.cwd() },
      },
    }).values;
  } catch (error) {
    console.error(
      `${(error as Error).message.split('. ')[0]}. Run \`npm run lab -- --help\` for usage.`,
    );
    return process.exit(64);
  }
}

function findOnPath(name: string): string | null {
  const folders = (process.env['PATH'] ?? '').split(path.delimiter);
  return folders.map((folder) => path.join(folder, name)).find((file) => existsSync(file)) ?? null;
}

/** Returns the path of a program. Exits with status 64 if the program is not on PATH. */
function requireProgram(name: string): string {
  const found = findOnPath(name);
  if (found) return found;
  console.error(`${name} was not found on PATH.`);
  return process.exit(64);
}

function startLab(): Promise<LabBase> {
  if (options.add) return EtcdLab.start(options.root, null, parseEtcdApi(options.add));
  if (options.docker || options.cis || options.firewalls) return EtcdLab.start(options.root, null);

  const flanneld = `flanneld-${options.release ?? 'v0.28'}`;
  const realFlanneld =
    options.release === undefined ? findOnPath(flanneld) : requireProgram(flanneld);
  if (isKubernetesMode(mode)) {
    for (const program of ['kube-apiserver', 'kube-controller-manager']) requireProgram(program);
    return KubernetesLab.start(options.root, realFlanneld, mode);
  }

  // Faults need the simulated flanneld. Events and a healthy site use the real one if it is available.
  const isHealthy = options.all ? hasEvents : fault === null || 'happen' in fault;
  return EtcdLab.start(options.root, isHealthy ? realFlanneld : null);
}

async function runDoctorAsJson(lab: LabBase): Promise<DoctorResult> {
  const { code, stdout, stderr } = await lab.runDoctor('-o json');
  try {
    const { checks } = JSON.parse(stdout) as { checks: ReportedCheck[] };
    return { code, checks, stderr };
  } catch {
    return { code, checks: [], stderr: `${stderr}${stdout}` };
  }
}

/** Returns the first failed check, or the first warning if no check failed. */
function mostUrgentCheck(checks: readonly ReportedCheck[]): ReportedCheck | undefined {
  return (
    checks.find(({ status }) => status === 'fail') ?? checks.find(({ status }) => status === 'warn')
  );
}

/**
 * Injects a fault, runs `doctor`, applies its remediation and runs `doctor` again. The result is
 * printed as one line of JSON.
 */
async function runFaultScenario(lab: EtcdLab, fault: LabFault | null): Promise<object> {
  await fault?.inject(lab);
  const [flows, doctor] = [await lab.testFlows(), await runDoctorAsJson(lab)];
  const fixes = [];
  for (const command of fault ? (mostUrgentCheck(doctor.checks)?.fix ?? []) : []) {
    const { code, stderr } = await lab.runRemediation(command);
    fixes.push({ command, code, stderr });
  }
  if (fault === null) return { fault: null, flows, doctor, fixes };
  await fault.followAdvice?.(lab);
  const [flowsAfterFix, doctorAfterFix] = [await lab.testFlows(), await runDoctorAsJson(lab)];
  return { fault: fault.name, flows, doctor, fixes, flowsAfterFix, doctorAfterFix };
}

function findScenario<T extends LabFault | LabEvent>(name: string, scenarios: readonly T[]): T {
  const found = scenarios.find((scenario) => scenario.name === name);
  if (found) return found;
  console.error(
    `Unknown fault ${name} for --mode ${mode}. The available faults and events are:\n${formatScenarioList()}`,
  );
  return process.exit(64);
}

function parseMode(name: string): LabMode {
  const found = LAB_MODES.find((mode) => mode === name);
  if (found) return found;
  console.error(`Unknown mode ${name}. Use one of: ${LAB_MODES.join(', ')}.`);
  return process.exit(64);
}

function parseEtcdApi(name: string): 'v2' | 'v3' {
  if (name === 'v2' || name === 'v3') return name;
  console.error(`Unknown store ${name}. Use v2 or v3.`);
  return process.exit(64);
}

function formatScenarioList(): string {
  const width = Math.max(...FAULTS.map(({ name }) => name.length));
  const formatLines = (scenarios: readonly (LabFault | LabEvent)[]) =>
    scenarios.map(({ name, what }) => `  ${name.padEnd(width)}  ${what}`);
  return [
    ...formatLines(FAULTS),
    '\nEvents for --mode without-cis, pod-routes or static-routes:\n',
    ...formatLines(ETCD_EVENTS),
    '\nEvents for --mode kubernetes:\n',
    ...formatLines(KUBERNETES_EVENTS),
    '\nEvents for --mode kubernetes-tunnel:\n',
    ...formatLines(TUNNEL_EVENTS),
  ].join('\n');
}

function formatFlows(flows: Flows): string {
  const lines = Object.entries(flows).map(([name, works]) => {
    const label = name
      .replace(/[A-Z][a-z]/g, (wordStart) => ` ${wordStart.toLowerCase()}`)
      .replace('big ip', 'BIG-IP');
    return `  ${works ? 'yes' : 'NO '}  ${label}`;
  });
  return ['Connectivity:', ...lines].join('\n');
}

/** Returns whether `--all` includes a fault or event. */
function isSelected({ name }: { readonly name: string }): boolean {
  return !options.fault || options.fault.split(',').includes(name);
}

/** Prints one line of JSON for each selected fault. The name `none` selects the healthy site. */
async function showAllFaults(lab: EtcdLab): Promise<void> {
  if (isSelected({ name: 'none' })) console.log(JSON.stringify(await runFaultScenario(lab, null)));

  const selectedFaults = FAULTS.filter(isSelected);
  for (const fault of selectedFaults) {
    console.log(JSON.stringify(await runFaultScenario(lab, fault)));
    if (fault !== selectedFaults.at(-1)) await lab.reset();
  }
}

/** Prints one line of JSON for each selected event. */
async function showAllEvents(lab: LabBase): Promise<void> {
  const selectedEvents = events.filter(isSelected);
  for (const event of selectedEvents) {
    await lab.switchToMode(mode);
    const outcome = await observeEvent(lab, event);
    const doctor = await runDoctorAsJson(lab);
    const shell = [];
    for (const command of options.shell) shell.push(await lab.runOnNode(lab.node, command));
    console.log(JSON.stringify({ event: event.name, ...outcome, doctor, shell }));
    if (event !== selectedEvents.at(-1)) await lab.reset();
  }
}

async function showOutages(lab: LabBase): Promise<void> {
  if (hasEvents) await lab.switchToMode(mode);
  console.log(JSON.stringify(await observeOutages(lab)));
}

async function showEvent(lab: LabBase, event: LabEvent): Promise<void> {
  const { traffic } = await observeEvent(lab, event);
  console.log(`\nEvent: ${event.what}. No manual action was taken.\n`);
  for (const { path: trafficPath, sent, received } of traffic) {
    console.log(`  ${String(received).padStart(3)} of ${sent} packets  ${trafficPath}`);
  }
}

/**
 * Prints a readable report for one fault or event. Returns the exit code of the last `doctor` run.
 */
async function showScenario(lab: LabBase, fault: LabFault | LabEvent | null): Promise<number> {
  const [first, second] = lab.nodes;
  console.log(`The lab is up: nodes ${first.spec.publicIP} (${first.leaseKey}) and ${second.spec.publicIP} (${second.leaseKey}),
a BIG-IP at 10.1.10.245, ${lab.leaseStoreDescription}, all in network namespaces.
flanneld is ${lab.flanneld ?? 'simulated'}.`);

  if (hasEvents) await lab.switchToMode(mode);
  if (fault && 'happen' in fault) await showEvent(lab, fault);
  else if (fault && lab instanceof EtcdLab) {
    await fault.inject(lab);
    console.log(`\nInjected fault: ${fault.what}.`);
  }
  console.log(`\n${formatFlows(await lab.testFlows())}`);
  const doctorBefore = await lab.runDoctor('');
  console.log(`\n$ flannel-bigip doctor\n\n${doctorBefore.stdout}${doctorBefore.stderr}`);
  for (const command of options.shell) {
    const { stdout, stderr, code } = await lab.runOnNode(lab.node, command);
    console.log(`$ ${command}\n${stdout}${stderr}(exit code ${code})`);
  }

  if (!options.cure) return doctorBefore.code;
  for (const command of mostUrgentCheck((await runDoctorAsJson(lab)).checks)?.fix ?? []) {
    const { code, stdout, stderr } = await lab.runRemediation(command);
    console.log(`$ ${command}\n${stdout}${stderr}(exit code ${code})\n`);
  }
  console.log(formatFlows(await lab.testFlows()));
  const doctorAfter = await lab.runDoctor('');
  console.log(`\n$ flannel-bigip doctor\n\n${doctorAfter.stdout}${doctorAfter.stderr}`);
  return doctorAfter.code;
}

if (options.list || options.help) {
  console.log(options.help ? HELP : formatScenarioList());
  process.exit(0);
}

const mode = parseMode(options.mode);
const hasEvents = mode !== 'vxlan';
const kubernetesEvents = mode === 'kubernetes' ? KUBERNETES_EVENTS : TUNNEL_EVENTS;
const events: readonly LabEvent[] = isKubernetesMode(mode) ? kubernetesEvents : ETCD_EVENTS;
const faults = isKubernetesMode(mode) ? events : hasEvents ? [...events, ...FAULTS] : FAULTS;
const fault = options.fault && !options.all ? findScenario(options.fault, faults) : null;

// The first process of a PID namespace ignores signals for which it has no handler.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
const lab = await startLab();
let code = 0;
try {
  if (options.add && lab instanceof EtcdLab) console.log(JSON.stringify(await addAndRollBack(lab)));
  else if (options.docker && lab instanceof EtcdLab)
    console.log(JSON.stringify(await followGuideOnDockerNode(lab)));
  else if (options.cis && lab instanceof EtcdLab)
    console.log(JSON.stringify(await runCisHistories(lab, options.cis)));
  else if (options.firewalls && lab instanceof EtcdLab)
    console.log(JSON.stringify(await testStockFirewalls(lab)));
  else if (options.outages) await showOutages(lab);
  else if (options.all)
    await (hasEvents || !(lab instanceof EtcdLab) ? showAllEvents(lab) : showAllFaults(lab));
  else code = await showScenario(lab, fault);
} finally {
  await lab.stop();
}
process.exit(code);
