/** Abbreviations for writing named histories. */
import type {
  History,
  RouteEdit,
  SimulationEvent,
  SiteOptions,
  Step,
  Trigger,
} from '../history.ts';

const PLAIN_SITE: SiteOptions = {
  leases: 'kubernetes',
  mode: 'static-routes',
  units: 'standalone',
  nodeCount: 3,
  members: 'none',
  widerRoute: 'none',
  start: 'applied',
  hasNeighbour: false,
};

/** @param steps pairs of a trigger and an event. A number stands for a delay in seconds. */
export function history(
  site: Partial<SiteOptions>,
  ...steps: [Trigger | number, SimulationEvent][]
): History {
  const toStep = ([after, event]: (typeof steps)[number]): Step => ({
    after: typeof after === 'number' ? { seconds: after } : after,
    event,
  });
  return { site: { ...PLAIN_SITE, ...site }, steps: steps.map(toStep) };
}

export const watch = { type: 'watch', prunes: false } as const;
export const pruningWatch = { type: 'watch', prunes: true } as const;
export const apply = { type: 'apply', approval: '--yes' } as const;
export const nodeJoins = { type: 'node-joins' } as const;
export const nodeLeaves = (node: number) => ({ type: 'node-leaves', node }) as const;
export const nodeReturns = (node: number) => ({ type: 'node-returns', node }) as const;
export const nodeIsDeleted = (node: number) => ({ type: 'node-is-deleted', node }) as const;
export const nodeChangesAddress = (node: number) =>
  ({ type: 'node-changes-address', node }) as const;
export const editRoute = (subnet: number, edit: RouteEdit, unit = 0) =>
  ({ type: 'route-is-edited', unit, subnet, edit }) as const;
export const slowUnit = { type: 'unit-is-slow', unit: 0, latencyMs: 3000, seconds: 200 } as const;
export const rejectRequests = (requests: 'pools' | 'writes', unit = 0) =>
  ({ type: 'requests-fail', unit, requests, failure: 'rejected', count: 50 }) as const;
