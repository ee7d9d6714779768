/** Generates the setups that `doctor` has to diagnose: a site, whoever wrote its routes, and what happened to it afterwards. */
import * as fc from 'fast-check';
import { sampleUnbiased } from '../../support/sample.ts';
import { makeConsistent } from '../histories/generate.ts';
import type { NodeEvent, SiteOptions, UnitEvent } from '../histories/history.ts';

export interface Setup {
  readonly site: SiteOptions;
  /** True if CIS, and not a person, wrote the routes with which a `manual` site starts. */
  readonly hasCisRoutes: boolean;
  /** False if the BIG-IP account has a read-only role. */
  readonly mayPing: boolean;
  /** Nothing repairs the damage of these events. */
  readonly events: readonly (NodeEvent | UnitEvent)[];
}

const anyIndex = fc.nat({ max: 3 });

const anyRouteEdit = fc.record({
  type: fc.constant('route-is-edited' as const),
  unit: anyIndex,
  subnet: anyIndex,
  edit: fc.constantFrom(
    'deleted',
    'redirected',
    'blackholed',
    'pointed-at-node',
    'pointed-at-unused-node-address',
    'untagged',
    'made-manual',
    'made-manual-and-wrong',
  ),
});

/** No node stops for good, because its pods would stay in the pool. */
const anyOtherEvent = fc.oneof(
  fc.record({ type: fc.constantFrom('node-joins', 'pair-fails-over') }),
  fc.record({
    type: fc.constantFrom('node-changes-address', 'node-is-replaced', 'node-reboots'),
    node: anyIndex,
  }),
);

/** A peer that the site does not declare is left out, because the world has no routes for it. */
const anySite: fc.Arbitrary<SiteOptions> = fc.record({
  leases: fc.constantFrom('kubernetes', 'etcd', 'calico'),
  mode: fc.constantFrom('static-routes', 'vxlan'),
  units: fc.constantFrom('standalone', 'pair'),
  nodeCount: fc.integer({ min: 2, max: 4 }),
  members: fc.constantFrom(
    'monitored',
    'monitored',
    'monitored',
    'unmonitored',
    'unmonitored',
    'none',
  ),
  widerRoute: fc.constantFrom('none', 'none', 'default', 'default', 'working', 'bgp'),
  start: fc.constantFrom('applied', 'applied', 'applied', 'manual', 'manual', 'empty'),
  hasNeighbour: fc.constant(false),
  hasIcmpMonitors: fc.boolean(),
  hasClients: fc.boolean(),
});

/** Most combinations of options require static routes, so sites with a tunnel would otherwise be rare. */
const anyTunnelSite = anySite.map(makeConsistent).filter(({ mode }) => mode === 'vxlan');

const anySetup: fc.Arbitrary<Setup> = fc.record({
  site: fc.oneof(
    { weight: 3, arbitrary: anySite.map(makeConsistent) },
    { weight: 1, arbitrary: anyTunnelSite },
  ),
  hasCisRoutes: fc.boolean(),
  mayPing: fc.constantFrom(true, true, false),
  events: fc.array(fc.oneof(anyRouteEdit, anyRouteEdit, anyOtherEvent), { maxLength: 2 }),
});

export async function generateSetup(seed: number): Promise<Setup> {
  const [setup] = await sampleUnbiased(anySetup, seed);
  if (setup === undefined) throw new Error(`Seed ${seed} generated no setup.`);
  // CIS routes to the subnets in Kubernetes, so it cannot maintain a cluster whose leases are in etcd.
  const { start, leases, members, hasIcmpMonitors, hasClients } = setup.site;
  const hasIdleResets = seed % 3 === 0;
  const site: SiteOptions = {
    ...setup.site,
    hasIdleResets,
    hasIcmpMonitors: hasIcmpMonitors === true && members === 'monitored',
    hasInbandMonitor: seed % 2 === 0 && members === 'unmonitored',
    // Without pings, nothing tells the old status of a monitor with a receive string from a current one.
    ...(members === 'monitored' &&
      !hasIcmpMonitors && {
        oldStatusFrom: setup.mayPing && seed % 2 === 0 ? 'strict-monitor' : 'lenient-monitor',
      }),
    poolSelection: hasClients || hasIdleResets ? 'default-pool' : undefined,
  };
  return {
    ...setup,
    site,
    hasCisRoutes: setup.hasCisRoutes && start === 'manual' && leases !== 'etcd',
  };
}
