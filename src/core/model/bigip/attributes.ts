import { ALL_RESOURCE_KINDS, getAttributeDefinitions } from './kinds.ts';
import type { FdbRecord } from './objects.ts';

/** The value of one attribute of a BIG-IP object. */
type DeviceValue = string | number | boolean | null | readonly FdbRecord[];

export type Attributes = Readonly<Record<string, DeviceValue>>;

/**
 * Returns whether the current attributes include all of the expected values. A description also matches without the text that
 * iControl REST may have refused to write.
 */
export function matchesAttributes(expected: Attributes, current: Attributes): boolean {
  return Object.entries(expected).every(
    ([name, value]) =>
      isSameAttributeValue(value, current[name]) ||
      (name === 'description' &&
        typeof value === 'string' &&
        omitTagLikeText(value) === current[name]),
  );
}

/** Removes text such as `<bob@example.test>`, which tmsh accepts but iControl REST may take for an HTML tag. Returns null if nothing is left. */
export function omitTagLikeText(description: string): string | null {
  const remainder = description.replace(/ ?<[^>]*>/g, '');
  return remainder === description ? description : remainder.trim() || null;
}

/** The attributes that specify the next hop of a BIG-IP route. A route has exactly one of them. */
const NEXT_HOP_ATTRIBUTES: readonly string[] = ['gateway', 'interface', 'pool', 'blackhole'];

export function isNextHopAttribute(name: string): boolean {
  return NEXT_HOP_ATTRIBUTES.includes(name);
}

/** Returns whether the attributes set a route's gateway, interface, pool or blackhole flag. */
export function hasNextHop(attributes: Attributes): boolean {
  return NEXT_HOP_ATTRIBUTES.some((name) => Boolean(attributes[name]));
}

/**
 * Returns a copy of a BIG-IP object with the updated attributes. As on a real BIG-IP, a route's new next hop (gateway, interface,
 * pool or blackhole) removes the previous one.
 */
export function applyAttributes<T extends object>(current: T, update: Attributes): T {
  if (!hasNextHop(update)) return { ...current, ...update };
  const retained = Object.entries({ ...current, gateway: null }).filter(
    ([name]) => name === 'gateway' || !isNextHopAttribute(name),
  );
  return { ...Object.fromEntries(retained), ...update } as T;
}

export function isSameAttributeValue(
  a: DeviceValue | undefined,
  b: DeviceValue | undefined,
): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/**
 * The names of the BIG-IP attributes that hold an address. Without a `%N` suffix, such an address is in the default
 * route domain of the object's partition.
 */
const ADDRESS_ATTRIBUTES = ALL_RESOURCE_KINDS.flatMap((kind) =>
  Object.entries(getAttributeDefinitions(kind)),
)
  .filter(([, definition]) => definition.usesPartitionRouteDomain)
  .map(([name]) => name);

/**
 * Appends `%0` to addresses without a route domain if the partition's default route domain is not 0. Otherwise the
 * BIG-IP would put those addresses into the partition's default route domain.
 */
export function qualifyAddressesForPartition(
  values: Attributes,
  defaultDomain: number,
): Attributes {
  if (defaultDomain === 0) return values;
  const qualified = ADDRESS_ATTRIBUTES.flatMap((field) => {
    const value = values[field];
    const lacksRouteDomain = typeof value === 'string' && !value.includes('%');
    return lacksRouteDomain ? [[field, value.replace(/(?=\/|$)/, '%0')]] : [];
  });
  return { ...values, ...Object.fromEntries(qualified) };
}
