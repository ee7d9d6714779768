import { inspect } from 'node:util';
import type { History, SimulationEvent } from './history.ts';

/** Formats an event for a trace, such as `node-leaves node=2`. */
export function formatEvent({ type, ...fields }: SimulationEvent): string {
  return [type, ...Object.entries(fields).map(([name, value]) => `${name}=${value}`)].join(' ');
}

/** Formats a history as source code, so that it can be pasted into a file of examples/. */
export function formatHistory({ site, steps }: History): string {
  const format = (value: object) =>
    inspect(JSON.parse(JSON.stringify(value)), { breakLength: Number.POSITIVE_INFINITY });
  return [
    `site: ${format(site)},`,
    'steps: [',
    ...steps.map((step) => `  ${format(step)},`),
    '],',
  ].join('\n');
}
