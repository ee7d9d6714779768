/** Builds a setup in the simulation's world, waits until it has settled, and runs `doctor` on it. */
import { CommandRunner } from '../actors/commands.ts';
import { createTransport, type Stage } from '../actors/network.ts';
import { createProcessRuntime, ProcessClock } from '../actors/process.ts';
import { runCommand } from '../actors/run-command.ts';
import { FINGERPRINT, SiteFolder } from '../actors/site-folder.ts';
import { Actor } from '../oracle/actor.ts';
import { Oracle } from '../oracle/oracle.ts';
import { Schedule } from '../schedule.ts';
import { listPodAddresses } from '../world/addresses.ts';
import { applyWorldEvent } from '../world/events.ts';
import { findNextHop, POD_ROUTER, reachesPod } from '../world/forwarding.ts';
import { KubernetesApi } from '../world/kubernetes-api.ts';
import { SITE_NAME, World } from '../world/world.ts';
import type { Setup } from './setups.ts';
import { publishWorkloads } from './workloads.ts';

/** In this time, a node reboots, and the monitors notice the result. */
const SETTLING_TIME_MS = 60_000;

/** No command takes this long, unless it hangs. */
const MAX_DURATION_MS = 600_000;

interface DoctorRun {
  readonly argv: readonly string[];
  readonly exitCode: number;
  readonly output: string;
}

export interface SetupDiagnosis {
  /** The pods that some unit truly does not reach. A standby unit counts, because it takes over in a failover. */
  readonly lostPods: readonly string[];
  readonly doesActiveUnitLosePods: boolean;
  /** True if some unit reaches a pod only through a router, whose routes no BIG-IP shows. */
  readonly dependsOnRouter: boolean;
  /** The runs with the site file and with `--bigip`. */
  readonly runs: readonly DoctorRun[];
}

export async function diagnoseSetup(setup: Setup): Promise<SetupDiagnosis> {
  const world = new World(setup.site);
  const schedule = new Schedule(
    world.clock,
    () => undefined,
    () => false,
  );
  const stage = { world, oracle: new Oracle(world), schedule };
  const folder = new SiteFolder(world);
  try {
    await buildSetup(setup, stage, folder);
    const runs = [
      await runDoctor(['--file', `${SITE_NAME}.yaml`], stage, folder),
      await runDoctor(listDiscoveryFlags(world), stage, folder),
    ];
    return { ...traceForwarding(world), runs };
  } finally {
    folder.delete();
  }
}

async function buildSetup(setup: Setup, stage: Stage, folder: SiteFolder): Promise<void> {
  const { world } = stage;
  if (setup.hasCisRoutes) renameRoutesAsCis(world);
  if (setup.site.start === 'applied') {
    const commands = new CommandRunner(stage, folder);
    commands.start({ type: 'apply', approval: '--confirm' });
    await advanceUntil(world, () => !commands.isRunning);
  }

  for (const event of setup.events) applyWorldEvent(world, event);
  await world.clock.advance(SETTLING_TIME_MS);
  for (const unit of world.units) {
    unit.save();
    unit.allowsUtilities = setup.mayPing;
  }
  if (world.store instanceof KubernetesApi) publishWorkloads(world.store, setup);
}

function renameRoutesAsCis({ units, cluster }: World): void {
  for (const { name, address, subnets } of cluster.records) {
    const route = { name: `k8s-${name}-${address}`, gw: address };
    for (const unit of units) for (const subnet of subnets) unit.setRoute(subnet, route);
  }
}

function traceForwarding({ units, cluster }: World): Omit<SetupDiagnosis, 'runs'> {
  const pods = cluster.subnets.flatMap(listPodAddresses);
  return {
    lostPods: pods.filter((pod) => units.some(({ entries }) => !reachesPod(entries, pod, cluster))),
    doesActiveUnitLosePods: units.some(
      ({ role, entries }) =>
        role === 'active' && pods.some((pod) => !reachesPod(entries, pod, cluster)),
    ),
    dependsOnRouter: units.some(({ entries }) =>
      pods.some((pod) => findNextHop(entries, pod)?.address === POD_ROUTER),
    ),
  };
}

function listDiscoveryFlags({ units, options }: World): string[] {
  const clusterFlags =
    options.leases === 'etcd'
      ? ['--endpoints', 'http://etcd.invalid:2379', '--etcd-api', 'v3']
      : ['--kubeconfig', `${SITE_NAME}.conf`];
  const bigipFlags = units.flatMap(({ host }) => [
    '--bigip',
    `https://${host},fingerprint=${FINGERPRINT}`,
  ]);
  return [...bigipFlags, ...clusterFlags];
}

async function runDoctor(
  flags: readonly string[],
  stage: Stage,
  folder: SiteFolder,
): Promise<DoctorRun> {
  const { world } = stage;
  // The checks of this host are left out, because they would examine the machine on which the test runs.
  const store = world.options.leases === 'etcd' ? 'etcd' : 'nodes';
  const argv = ['doctor', '--only', `site-file,${store},bigip`, ...flags];
  const actor = new Actor(argv, SITE_NAME, world.clock);
  const clock = new ProcessClock(world.clock, actor);
  const transport = createTransport(stage, actor, clock);
  const runtime = createProcessRuntime({ actor, clock, transport, folder, user: null });

  const exit = runCommand(argv, runtime).finally(() => {
    actor.isRunning = false;
  });
  await advanceUntil(world, () => !actor.isRunning);
  return { argv, exitCode: await exit, output: actor.output };
}

async function advanceUntil(world: World, isDone: () => boolean): Promise<void> {
  while (!isDone()) {
    if (world.now > MAX_DURATION_MS) throw new Error('A command never ended.');
    await world.clock.advance(1_000);
  }
}
