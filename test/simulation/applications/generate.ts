/** Generates a healthy production-like site from a seed, and then injects its faults. */

import * as fc from 'fast-check';
import { sampleUnbiased } from '../../support/sample.ts';
import { ADDITIONS, type Addition } from './additions.ts';
import { FAULTS, type Fault, injectFault } from './faults.ts';
import {
  formatNodeIP,
  formatPodIP,
  type Setup,
  TARGET_PORT,
  usesCustomResources,
  type World,
  type WorldApplication,
} from './world.ts';

/** The plain data from which a world is built. A failing test prints it. */
export interface Recipe {
  readonly setup: Setup;
  readonly nodeCount: number;
  readonly unitCount: number;
  readonly applications: readonly ApplicationRecipe[];
  readonly faults: readonly Fault[];
  /** `buildWorld` leaves these out, because they must not change the verdict. */
  readonly additions: readonly Addition[];
  /** The access of a second BIG-IP account, with which the site is diagnosed again. */
  readonly restrictedAccess: Setup['bigipAccess'] | null;
}

interface ApplicationRecipe
  extends Pick<
    WorldApplication,
    | 'isManagedByCis'
    | 'exposure'
    | 'hasMonitor'
    | 'hasInbandMonitor'
    | 'hasSnat'
    | 'isSelectedByIrule'
    | 'sharedWith'
  > {
  readonly hasNetworkPolicy: boolean;
  readonly prefersIcmpMonitor: boolean;
  /** The index of each pod's node. */
  readonly placement: readonly number[];
}

const SERVICE_NAMES = ['web', 'api', 'cart', 'search'];
const FIRST_NODE = 11;
const HEALTHY_SITES_PER_ROUND = 3;

const mostly = fc.constantFrom(true, true, true, true, false);
const rarely = mostly.map((value) => !value);

const anySetup = fc
  .record<Omit<Setup, 'hasIdleResets' | 'hasFewClients' | 'areHungPodsSilent'>>({
    paths: fc.constantFrom(
      'site-routes',
      'cis-routes',
      'manual-routes',
      'bgp',
      'site-tunnel',
      'cis-tunnel',
    ),
    leases: fc.constantFrom('kubernetes', 'kubernetes', 'etcd'),
    hasSiteFile: fc.boolean(),
    hasDefaultRoute: fc.boolean(),
    publishing: fc.constantFrom('config-map', 'as3-labels', 'virtual-servers', 'transport-servers'),
    hasBigipAlias: rarely,
    bigipAccess: fc.constant('everything'),
    canReadResources: mostly,
    canReadSlices: mostly,
    canReadServices: mostly,
    canReadCis: mostly,
    canPing: mostly,
    hasClients: fc.boolean(),
  })
  .map(
    (setup): Setup => ({
      ...setup,
      hasIdleResets: false,
      hasFewClients: false,
      areHungPodsSilent: false,
      // CIS routes to the subnets in Kubernetes, so it cannot maintain a cluster whose leases are in etcd.
      leases: setup.paths === 'cis-routes' ? 'kubernetes' : setup.leases,
      hasSiteFile:
        setup.paths === 'cis-tunnel' ? setup.hasSiteFile : setup.paths.startsWith('site-'),
    }),
  );

const anyApplication = fc.record<Omit<ApplicationRecipe, 'hasInbandMonitor'>>({
  isManagedByCis: mostly,
  exposure: fc.constantFrom('pods', 'pods', 'pods', 'pods', 'node-ports', 'local-node-ports'),
  hasMonitor: fc.boolean(),
  hasSnat: mostly,
  hasNetworkPolicy: rarely,
  prefersIcmpMonitor: fc.boolean(),
  isSelectedByIrule: rarely,
  sharedWith: fc.oneof(
    fc.constant('nothing'),
    fc.constantFrom('second-virtual-server', 'second-service', 'canary-service', 'other-cluster'),
  ),
  placement: fc.array(fc.nat(59), { minLength: 1, maxLength: 4 }),
});

const anyFault = fc.record<Fault>({
  kind: fc.constantFrom(...FAULTS),
  application: fc.nat(11),
  target: fc.nat(59),
});

const anyRecipe = fc.record<Recipe>({
  setup: anySetup,
  nodeCount: fc.integer({ min: 2, max: 5 }),
  unitCount: fc.integer({ min: 1, max: 2 }),
  applications: fc.array(
    anyApplication.map((recipe) => ({ ...recipe, hasInbandMonitor: false })),
    { minLength: 1, maxLength: SERVICE_NAMES.length },
  ),
  faults: fc
    .constantFrom(1, 1, 1, 1, 2, 2, 3)
    .chain((length) => fc.array(anyFault, { minLength: length, maxLength: length })),
  additions: fc.subarray([...ADDITIONS], { minLength: 1 }),
  restrictedAccess: fc.constantFrom(
    'only-common',
    'no-pools',
    'no-virtual-servers',
    null,
    null,
    null,
  ),
});

/** Half of the sites use inband monitors, in the pools with these indexes. */
const anyInbandUse = fc.option(
  fc.record({ pools: fc.subarray([0, 1, 2, 3], { minLength: 2 }), hasFewClients: fc.boolean() }),
  { freq: 2 },
);

export async function generateRecipe(seed: number): Promise<Recipe> {
  const [recipe] = await sampleUnbiased(anyRecipe, seed);
  if (recipe === undefined) throw new Error(`Seed ${seed} generated no site.`);

  // The seeds take turns at the kinds of fault, so that a short run meets them all.
  const kind = FAULTS[seed % (FAULTS.length + HEALTHY_SITES_PER_ROUND)];
  const [firstFault, ...otherFaults] = recipe.faults;
  const [inband] = await sampleUnbiased(anyInbandUse, -seed);
  return {
    ...recipe,
    setup: {
      ...recipe.setup,
      hasIdleResets: seed % 3 === 0,
      areHungPodsSilent: seed % 11 < 6,
      hasFewClients: inband?.hasFewClients === true,
    },
    applications: recipe.applications.map((application, index) => ({
      ...application,
      hasInbandMonitor: inband?.pools.includes(index) === true,
    })),
    faults: firstFault && kind ? [{ ...firstFault, kind }, ...otherFaults] : [],
  };
}

export function buildWorld({ setup, nodeCount, unitCount, applications, faults }: Recipe): World {
  const nodeIds = Array.from({ length: nodeCount }, (_, index) => FIRST_NODE + index);
  const world: World = {
    setup,
    nodes: nodeIds.map((id) => ({ id, isRunning: true, isReady: true })),
    units: Array.from({ length: unitCount }, (_, index) => ({
      name: `bigip-${index + 1}`,
      pathFaults: new Map(),
      leftoverPaths: [],
    })),
    applications: applications.map((recipe, index) =>
      buildApplication(recipe, index, nodeIds, setup),
    ),
    bystanders: [],
    isCisRunning: true,
  };
  for (const fault of faults) injectFault(world, fault);
  return world;
}

function buildApplication(
  { placement, hasNetworkPolicy, prefersIcmpMonitor, ...options }: ApplicationRecipe,
  index: number,
  nodeIds: readonly number[],
  setup: Setup,
): WorldApplication {
  const name = SERVICE_NAMES[index];
  const nodePort = 30080 + index;
  const pods = placement.map((position, replica) => {
    const node = FIRST_NODE + (position % nodeIds.length);
    return { ip: formatPodIP(node, 10 * (index + 1) + replica), node, state: 'ready' as const };
  });
  const targets =
    options.exposure === 'pods'
      ? pods.map(({ ip }) => ({ address: ip, port: TARGET_PORT }))
      : nodeIds.map((id) => ({ address: formatNodeIP(id), port: nodePort }));

  // `externalTrafficPolicy: Local` works only with a monitor. The fault `monitor-removed` covers the opposite.
  const hasMonitor = options.hasMonitor || options.exposure === 'local-node-ports';
  const cisPool =
    setup.publishing === 'as3-labels'
      ? `/store/app-${index + 1}/backend`
      : `/k8s/Shared/${name}_80_shop`;
  const hasCustomResource = options.isManagedByCis && usesCustomResources(setup);
  // CIS fills a pool from one Service, and a node port belongs to one Service.
  const canHaveCanary = !options.isManagedByCis && options.exposure === 'pods';
  return {
    ...options,
    service: `shop/${name}`,
    pool: options.isManagedByCis ? cisPool : `/Common/pool-${index + 1}`,
    virtualAddress: `10.2.1.${index + 1}`,
    isSelectedByIrule: options.isSelectedByIrule && !hasCustomResource,
    sharedWith:
      options.sharedWith === 'canary-service' && !canHaveCanary ? 'nothing' : options.sharedWith,
    isDeployed: true,
    nodePort,
    hasMonitor,
    hasIcmpMonitor: prefersIcmpMonitor && !hasMonitor,
    dropsClients: false,
    // Without a monitor, nothing tells a pod that drops pings from one that is cut off.
    dropsPings: hasNetworkPolicy && hasMonitor,
    hasReturnRoute: !options.hasSnat,
    isEnabled: true,
    pods,
    members: targets.map((target) => ({ ...target, session: 'enabled' })),
  };
}
