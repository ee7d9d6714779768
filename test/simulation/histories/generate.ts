/** Generates random histories: a site, the outline of a mishap, and unrelated events before, inside and after it. */
import * as fc from 'fast-check';
import type { ForeignServerOptions, History, SiteOptions, Step } from './history.ts';
import { MISHAPS, type Mishap } from './mishaps.ts';
import { NODE_MISHAPS } from './node-mishaps.ts';
import { anyCommand, anyDelay, anyEvent, anyTrigger, anyWatch } from './random-events.ts';
import { SHARED_BIGIP_MISHAPS } from './shared-bigip-mishaps.ts';
import { SITUATIONS } from './situations.ts';

const anyForeignServer: fc.Arbitrary<ForeignServerOptions> = fc.record({
  kind: fc.constantFrom('virtual-machine', 'virtual-machine', 'pod-of-other-cluster'),
  subnetIndex: fc.nat(5),
  isMonitored: fc.constantFrom(false, false, true),
  isRetired: fc.constantFrom(false, false, true),
});

const anySite: fc.Arbitrary<SiteOptions> = fc.record({
  leases: fc.constantFrom('kubernetes', 'etcd', 'calico'),
  mode: fc.constantFrom('static-routes', 'static-routes', 'vxlan'),
  units: fc.constantFrom(
    'standalone',
    'standalone',
    'standalone',
    'pair',
    'pair',
    'undeclared-peer',
  ),
  nodeCount: fc.integer({ min: 1, max: 5 }),
  members: fc.constantFrom('none', 'monitored', 'monitored', 'unmonitored'),
  pooledPods: fc.constantFrom('all', 'all', 'all', 'ipv4', 'one'),
  poolFollowsPods: fc.constantFrom(false, false, true),
  widerRoute: fc.constantFrom(
    'none',
    'none',
    'none',
    'none',
    'default',
    'default',
    'summary',
    'working',
    'bgp',
    'unlisted-bgp',
  ),
  start: fc.constantFrom('applied', 'applied', 'applied', 'empty', 'manual'),
  hasNeighbour: fc.constantFrom(false, false, false, false, false, true),
  isDualStack: fc.constantFrom(false, false, false, false, true),
  routeDomain: fc.constantFrom(0, 0, 0, 2),
  hasOtherRouteDomain: fc.constantFrom(false, false, false, true),
  denied: fc.constantFrom(undefined, undefined, undefined, 'services', 'services-and-slices'),
  poolSelection: fc.constantFrom(undefined, 'default-pool', 'policy'),
  nodePorts: fc.constantFrom(undefined, undefined, undefined, 'monitored', 'unmonitored'),
  hasNodeArpEntries: fc.constantFrom(false, false, false, true),
  // `init` writes the ID into every new site file.
  hasClusterId: fc.constantFrom(true, true, true, false),
  foreignServer: fc.oneof(
    { weight: 4, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary: anyForeignServer },
  ),
});

const anyStep: fc.Arbitrary<Step> = fc.record({ after: anyTrigger, event: anyEvent });

/** Replaces the options that cannot be combined. Only flannel has a tunnel, which carries only IPv4, and whose self IP covers the cluster CIDR. */
export function makeConsistent(site: SiteOptions): SiteOptions {
  const needsStaticRoutes =
    site.leases === 'calico' ||
    site.start === 'manual' ||
    site.isDualStack ||
    !['none', 'default'].includes(site.widerRoute);
  return placeForeignServer(needsStaticRoutes ? { ...site, mode: 'static-routes' } : site);
}

/**
 * Gives a foreign server the path and the virtual servers that it needs. A virtual machine needs the default route, and a wider
 * route to the cluster CIDR would cut it off. The route of another cluster would make the first `apply` fail, unless it is for the
 * subnet of a node that joins later.
 */
function placeForeignServer(site: SiteOptions): SiteOptions {
  const { foreignServer, nodeCount, widerRoute, poolSelection = 'default-pool' } = site;
  if (foreignServer === undefined) return site;
  if (foreignServer.kind === 'pod-of-other-cluster') {
    const subnetIndex = Math.max(foreignServer.subnetIndex, nodeCount);
    return { ...site, poolSelection, foreignServer: { ...foreignServer, subnetIndex } };
  }
  return ['none', 'default'].includes(widerRoute)
    ? { ...site, poolSelection, widerRoute: 'default' }
    : { ...site, foreignServer: undefined };
}

function toArbitrary<T>(value: T | fc.Arbitrary<T>): fc.Arbitrary<T> {
  return value instanceof fc.Arbitrary ? value : fc.constant(value);
}

function generateMishap(
  { site: requiredOptions = {}, steps: outline }: Mishap,
  anyUnrelatedStep: fc.Arbitrary<Step>,
): fc.Arbitrary<History> {
  const noSteps = fc.constant<Step[]>([]);
  const unrelatedSteps = fc.oneof(
    { weight: 4, arbitrary: noSteps },
    { weight: 1, arbitrary: fc.array(anyUnrelatedStep, { maxLength: 3 }) },
  );
  const parts = outline.flatMap(([after, event]) => {
    const step = fc.record({ after: toArbitrary(after), event: toArbitrary(event) });
    return [
      unrelatedSteps,
      fc.oneof({ weight: 1, arbitrary: noSteps }, { weight: 9, arbitrary: fc.tuple(step) }),
    ];
  });
  return fc.record({
    site: fc
      .tuple(anySite, toArbitrary(requiredOptions))
      .map(([site, required]) => makeConsistent({ ...site, ...required })),
    steps: fc.tuple(...parts, unrelatedSteps).map((steps) => steps.flat()),
  });
}

const anyUnguidedHistory: fc.Arbitrary<History> = fc.record({
  site: anySite.map(makeConsistent),
  steps: fc
    .tuple(
      fc.record({ after: anyDelay, event: fc.oneof(anyWatch, anyCommand) }),
      fc.array(anyStep, { maxLength: 14, size: 'max' }),
    )
    .map(([firstActor, steps]) => [firstActor, ...steps]),
});

function generateAnyMishap(
  mishaps: readonly Mishap[],
  anyUnrelatedStep: fc.Arbitrary<Step> = anyStep,
): fc.Arbitrary<History> {
  return fc.oneof(...mishaps.map((mishap) => generateMishap(mishap, anyUnrelatedStep)));
}

const anyBasicHistory: fc.Arbitrary<History> = fc.oneof(
  { weight: 1, arbitrary: anyUnguidedHistory },
  { weight: 2, arbitrary: generateAnyMishap(Object.values(MISHAPS)) },
  { weight: 2, arbitrary: generateAnyMishap(Object.values(NODE_MISHAPS)) },
  { weight: 1, arbitrary: generateAnyMishap(Object.values(SHARED_BIGIP_MISHAPS)) },
);

const anySituationEvent = fc.oneof(
  ...Object.values(SITUATIONS).map(({ typicalEvent }) => typicalEvent),
);

const anyStepInSituation: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: anyStep },
  { weight: 1, arbitrary: fc.record({ after: anyTrigger, event: anySituationEvent }) },
);

export const anyHistory: fc.Arbitrary<History> = fc.oneof(
  { weight: 2, arbitrary: anyBasicHistory },
  { weight: 1, arbitrary: generateAnyMishap(Object.values(SITUATIONS), anyStepInSituation) },
);
