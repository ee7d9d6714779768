// A saved plan stores each value that it depends on under an id, `KIND` or `KIND/NAME`. NAME is the name of a BIG-IP or of a
// lease. The ids must not change, because saved plans contain them. The descriptions appear only in messages.

/** The values of a plan's `targets` or `inputs`, by id. */
export type ValuesById = Record<string, string>;

const DESCRIPTIONS = {
  'bigip-hostname': (name: string) => `the hostname of ${name}`,
  'bigip-chassis-id': (name: string) => `the chassis ID of ${name}`,
  'bigip-base-mac': (name: string) => `the base MAC address of ${name}`,
  'bigip-failover-state': (name: string) => `the failover state of ${name}`,
  'bigip-peers': (name: string) => `the HA peer of ${name}`,
  'bigip-self-ips': (name: string) => `the self IPs of ${name}`,
  'bigip-tunnel': (name: string) => `the tunnel of ${name}`,
  'etcd-cluster-id': () => 'the etcd cluster ID',
  'etcd-api': () => 'the etcd store',
  'etcd-prefix': () => 'the etcd prefix',
  'kubernetes-api-server': () => 'the Kubernetes API server',
  'network-config': () => 'the network config',
  'node-addresses': (name: string) => `the subnets or addresses of ${name}`,
} as const;

type ValueKind = keyof typeof DESCRIPTIONS;

/** The BIG-IP identifiers that a saved plan may omit. Release 0.5 did not save them, and some BIG-IPs do not report them. */
const OPTIONAL_KINDS: readonly ValueKind[] = ['bigip-chassis-id', 'bigip-base-mac'];

/** Maps the keys of `targets` and `inputs` in plans of release 0.5 to today's ids. A key that ends with a space is followed by a name. */
const LEGACY_KEYS: readonly (readonly [key: string, kind: ValueKind])[] = [
  ['hostname of ', 'bigip-hostname'],
  ['failover state of ', 'bigip-failover-state'],
  ['HA peer of ', 'bigip-peers'],
  ['the self IPs of ', 'bigip-self-ips'],
  ['the tunnel of ', 'bigip-tunnel'],
  ['etcd cluster ID', 'etcd-cluster-id'],
  ['etcd store', 'etcd-api'],
  ['etcd prefix', 'etcd-prefix'],
  ['Kubernetes API server', 'kubernetes-api-server'],
  ['the network config', 'network-config'],
  ['the subnets or addresses of ', 'node-addresses'],
];

export function formatValueId(kind: ValueKind, name = ''): string {
  return name === '' ? kind : `${kind}/${name}`;
}

/** Splits an id of the form `KIND/NAME`. Returns null for an unrecognised kind, as in a plan of a later release. */
function parseValueId(id: string): { readonly kind: ValueKind; readonly name: string } | null {
  const [kind = ''] = id.split('/');
  if (!Object.hasOwn(DESCRIPTIONS, kind)) return null;
  return { kind: kind as ValueKind, name: id.slice(kind.length + 1) };
}

/** Returns the values that do not come from a BIG-IP. */
export function omitBigipValues(values: ValuesById): ValuesById {
  return Object.fromEntries(Object.entries(values).filter(([id]) => !id.startsWith('bigip-')));
}

/** Lists the BIG-IPs whose identity is among a plan's `targets`. */
export function listRecordedBigips(targets: ValuesById): string[] {
  return Object.keys(targets).flatMap((id) => {
    const parsed = parseValueId(id);
    return parsed?.kind === 'bigip-hostname' ? parsed.name : [];
  });
}

/** Describes a value for a message, such as "the self IPs of bigip-1". */
export function describePlanDependency(id: string): string {
  const parsed = parseValueId(id);
  return parsed ? DESCRIPTIONS[parsed.kind](parsed.name) : id;
}

/**
 * Lists the ids of the values that were added, removed or changed since a plan was saved. A BIG-IP's chassis ID and base MAC are
 * compared only if both `saved` and `current` have them.
 */
export function listModifiedValues(saved: ValuesById, current: ValuesById): string[] {
  const isOptional = (id: string) => OPTIONAL_KINDS.some((kind) => kind === parseValueId(id)?.kind);
  const isComparable = (id: string) => (id in saved && id in current) || !isOptional(id);
  const ids = new Set([...Object.keys(saved), ...Object.keys(current)]);
  return [...ids].filter((id) => saved[id] !== current[id] && isComparable(id));
}

/** Converts the `targets` or `inputs` of a plan that release 0.5 saved, whose keys are descriptions instead of ids. */
export function upgradeLegacyKeys(values: ValuesById): ValuesById {
  const entries = Object.entries(values).map(([key, value]) => {
    const match = LEGACY_KEYS.find(([legacyKey]) => key.startsWith(legacyKey));
    if (match === undefined) return [key, value];
    const [legacyKey, kind] = match;
    return [formatValueId(kind, key.slice(legacyKey.length)), value];
  });
  return Object.fromEntries(entries);
}
