import { expect, it } from 'vitest';
import { EMPTY_PLAN } from '../../../../src/core/model/change.ts';
import {
  buildCreateStep,
  buildDeleteSteps,
  buildDeviceStep,
  type DeviceStep,
  stepToChange,
} from '../../../../src/core/plan/bigip/step.ts';
import { computeNetChanges } from '../../../../src/io/output/plan/net-changes.ts';
import { formatPlan } from '../../../../src/io/output/plan/plan-text.ts';
import { buildEtcdOnlyState, buildSnapshot } from '../../snapshots.ts';
import { PLAIN } from './plain.ts';

const NOTE = expect.stringContaining('Temporary more-specific routes');
const GATEWAY = '10.1.10.1';

function route(path: string, site: string | null, network = '10.244.1.0/24', gateway = GATEWAY) {
  return { path, network, gateway, description: site && `flannel-bigip ${site}` };
}
type Route = ReturnType<typeof route>;

const MANUAL = route('/Common/manual', null);
const OWNED = route('/Common/owned', 'a');
const LOW = route('/Common/low', 'a', '10.244.1.0/25');
const HIGH = route('/Common/high', 'a', '10.244.1.128/25');

const create = (...routes: Route[]) => routes.map((values) => buildCreateStep('route', values));
const remove = (...routes: Route[]) => buildDeleteSteps('route', routes);
const replace = (oldRoute: Route, newRoute: Route, temporaryRoutes = [LOW, HIGH]) => [
  ...create(...temporaryRoutes),
  ...remove(oldRoute),
  ...create(newRoute),
  ...remove(...temporaryRoutes),
];

/** The lines of the plan without headings and padding. */
function render(steps: readonly DeviceStep[], units = ['bigip-1']): string[] {
  const changes = steps.flatMap((step) => units.map((unit) => stepToChange(unit, step)));
  const head = { site: 'a', confirmation: 'a' };
  return formatPlan({ ...EMPTY_PLAN, changes }, buildEtcdOnlyState(buildSnapshot()), head, PLAIN)
    .split('\n')
    .slice(1)
    .filter((line) => line !== '' && !units.includes(line))
    .map((line) => line.trim().replace(/ +/g, ' '));
}

it.each([
  ['adopt', MANUAL, OWNED, 'manual -> owned'],
  ['rename', route('/Common/former', 'b'), OWNED, 'former -> owned'],
  ['restore', OWNED, MANUAL, 'owned -> manual'],
])('shows "%s" as one change', (kind, oldRoute, newRoute, names) => {
  expect(render(replace(oldRoute, newRoute))).toEqual([
    `~ ${kind} 1 static route in /Common`,
    `10.244.1.0/24 via ${GATEWAY}, ${names}`,
    NOTE,
    `Plan: 0 to add, 0 to change, 0 to remove, 1 to ${kind}.`,
  ]);
});

it('counts both units of an HA pair, and prints the note once', () => {
  const lines = render(replace(MANUAL, { ...OWNED, path: '/LOCAL_ONLY/owned' }), ['b1', 'b2']);
  const unitLines = ['~ adopt 1 static route from /Common to /LOCAL_ONLY', expect.any(String)];

  expect(lines).toEqual([
    ...unitLines,
    ...unitLines,
    NOTE,
    'Plan: 0 to add, 0 to change, 0 to remove, 2 to adopt.',
  ]);
});

it('shows a changed gateway and changed attributes', () => {
  const oldRoute = { ...MANUAL, gateway: '10.1.10.9', mtu: 1400 };

  expect(render(replace(oldRoute, OWNED))[1]).toBe(
    `10.244.1.0/24 via 10.1.10.9 -> ${GATEWAY}, mtu 1400 -> (not set), manual -> owned`,
  );
});

it.each([
  [1, 'adopt'],
  [2, 'adopt'],
  [3, 'finish'],
])('shows one change when resuming after %i writes', (written, kind) => {
  const lines = render(replace(MANUAL, OWNED).slice(written));

  expect(lines.at(-1)).toBe(`Plan: 0 to add, 0 to change, 0 to remove, 1 to ${kind}.`);
});

it('shows the gateway that leftover temporary routes had before the plan', () => {
  const updates = [LOW, HIGH].map(({ path }) =>
    buildDeviceStep('route', path, { gateway: '10.1.10.9' }, { gateway: GATEWAY }),
  );

  expect(render([...updates, ...replace(MANUAL, OWNED).slice(3)]).slice(0, 3)).toEqual([
    '~ finish 1 static route in /Common (replacement started by an interrupted run)',
    `10.244.1.0/24 via 10.1.10.9 -> ${GATEWAY}`,
    NOTE,
  ]);
});

it('does not hide the removal of a manually created more-specific route', () => {
  const lines = render([...remove(MANUAL, { ...LOW, description: null }), ...create(OWNED)]);

  expect(lines).toContain('~ adopt 1 static route in /Common, without temporary routes');
  expect(lines).not.toContainEqual(NOTE);
  expect(lines.at(-1)).toBe('Plan: 0 to add, 0 to change, 1 to remove, 1 to adopt.');
});

it('keeps the gateway of a route whose description alone changes', () => {
  const step = buildDeviceStep(
    'route',
    OWNED.path,
    { gateway: GATEWAY, description: 'x' },
    { description: 'y' },
  );

  expect(render([step])[1]).toBe(`owned via ${GATEWAY}, description x -> y`);
});

it('reduces the adoption of 5,000 IPv6 routes in a route domain to 5,000 changes', () => {
  const steps = Array.from({ length: 5000 }, (_, index) => {
    const prefix = `fd00:1:1:${(index + 1).toString(16)}`;
    const temporaryRoutes = [`${prefix}::%2/65`, `${prefix}:8000::%2/65`].map((network) =>
      route(`/Common/${network}`, 'a', network),
    );
    const oldRoute = route(`/Common/manual-${index}`, null, `${prefix}::%2/64`);
    const newRoute = route(`/Common/owned-${index}`, 'a', `${prefix}::%2/64`);
    return replace(oldRoute, newRoute, temporaryRoutes).slice(1);
  }).flat();

  const changes = computeNetChanges(steps.map((step) => stepToChange('bigip-1', step)));

  expect(changes.map(({ replacement }) => replacement?.kind)).toEqual(Array(5000).fill('adopt'));
});
