import {
  type Attributes,
  applyAttributes,
  isSameAttributeValue,
} from '../../../core/model/bigip/attributes.ts';
import { getObjectName, getParentFolder } from '../../../core/model/bigip/full-paths.ts';
import type { DeviceChange } from '../../../core/model/change.ts';
import type { RouteReplacement } from './route-replacements.ts';

/** The plan omits these from a route's list of changed attributes, because it already shows the destination and next hop. */
const IMPLIED_ATTRIBUTES = new Set([
  'network',
  'description',
  'gateway',
  'interface',
  'pool',
  'blackhole',
]);

/** Describes where a route is created or moved, for the title of its group. An example is `from /Common to /LOCAL_ONLY`. */
export function describeRouteLocation(
  { object }: DeviceChange,
  replacement?: RouteReplacement,
): string {
  const newFolder = getParentFolder(object);
  if (replacement === undefined) return `in ${newFolder}`;

  const { deletion, usesTemporaryRoutes } = replacement;
  if (deletion === null) return `in ${newFolder} (replacement started by an interrupted run)`;
  const oldFolder = getParentFolder(deletion.object);
  const location =
    oldFolder === newFolder ? `in ${newFolder}` : `from ${oldFolder} to ${newFolder}`;
  return usesTemporaryRoutes ? location : `${location}, without temporary routes`;
}

/** Describes a route's next hop and its changed attributes. Returns null if the route only moves to another folder. */
export function describeRoute(change: DeviceChange, replacement?: RouteReplacement): string | null {
  if (replacement !== undefined) return describeReplacement(change, replacement);

  const { before, after } = change;
  if (before === null || after === null) return `via ${formatNextHop(after ?? before)}`;
  // An update lists only the attributes that it sets.
  const updated = applyAttributes(before, after);
  return [
    describeNextHops([before], updated),
    ...describeChangedAttributes(
      before,
      updated,
      (name) => name === 'description' || isPrintedAsNamedAttribute(name),
    ),
  ].join(', ');
}

function describeReplacement(
  { object, after }: DeviceChange,
  { kind, deletion, leftovers }: RouteReplacement,
): string | null {
  const oldRoutes = [...(deletion ? [deletion] : []), ...leftovers].map(({ before }) => before);
  const nextHops = describeNextHops(oldRoutes, after);
  if (deletion === null) return nextHops;

  const attributes = describeChangedAttributes(deletion.before, after, isPrintedAsNamedAttribute);
  const keepsNextHop = oldRoutes.every((route) => formatNextHop(route) === formatNextHop(after));
  if (kind === 'move' && keepsNextHop && attributes.length === 0) return null;

  const [oldName, newName] = [getObjectName(deletion.object), getObjectName(object)];
  const names = oldName === newName ? [] : [`${oldName} -> ${newName}`];
  return [nextHops, ...attributes, ...names].join(', ');
}

function describeNextHops(
  oldRoutes: readonly (Attributes | null)[],
  newRoute: Attributes | null,
): string {
  const oldHops = [...new Set(oldRoutes.map(formatNextHop))].join(' and ');
  const newHop = formatNextHop(newRoute);
  return oldHops === newHop ? `via ${newHop}` : `via ${oldHops} -> ${newHop}`;
}

function formatNextHop(route: Attributes | null): string {
  if (route?.['blackhole']) return 'blackhole';
  return String(route?.['gateway'] ?? route?.['interface'] ?? route?.['pool'] ?? '(no gateway)');
}

function isPrintedAsNamedAttribute(attribute: string): boolean {
  return !IMPLIED_ATTRIBUTES.has(attribute);
}

/** Describes each selected attribute that changes, for example `mtu 1400 -> (not set)`. */
function describeChangedAttributes(
  before: Attributes | null,
  after: Attributes | null,
  isSelected: (attribute: string) => boolean,
): string[] {
  return Object.keys({ ...before, ...after })
    .filter(isSelected)
    .flatMap((name) => {
      const [oldValue, newValue] = [before, after].map((route) => route?.[name] ?? '(not set)');
      return isSameAttributeValue(oldValue, newValue) ? [] : [`${name} ${oldValue} -> ${newValue}`];
    });
}
