/** Generates working networks, and the edits, mistaken or harmless, that a user makes to the values of their BIG-IPs. */
import * as fc from 'fast-check';
import { sampleUnbiased } from '../../support/sample.ts';
import type { Store } from './lease-events.ts';

const IPV4_FIELDS = ['subnet', 'publicIP', 'vtepMAC'] as const;
const IPV6_FIELDS = ['ipv6Subnet', 'publicIPv6', 'vtepMACv6'] as const;
type Field = (typeof IPV4_FIELDS | typeof IPV6_FIELDS)[number];

/** The values of a lease, named as in a site file. A single-stack network ignores the IPv6 values. */
export type Host = Readonly<Record<Field | 'name', string>>;

/** Creates a host whose values all derive from one number. The allocation range ends at 99. */
function createHost(name: string, number: number): Host {
  const hex = number.toString(16);
  return {
    name,
    subnet: `10.244.${number}.0/24`,
    publicIP: `10.1.10.${number + 100}`,
    vtepMAC: `00:0c:29:2e:db:${hex}`,
    ipv6Subnet: `fd00:10:244:${hex}::/64`,
    publicIPv6: `2001:db8:1::${hex}`,
    vtepMACv6: `00:0c:29:2e:dc:${hex}`,
  };
}

const moveSubnets = (host: Host, { subnet, ipv6Subnet }: Host): Host => ({
  ...host,
  subnet,
  ipv6Subnet,
});

const BIGIP_1 = createHost('bigip-1', 110);
const BIGIP_2 = createHost('bigip-2', 111);
export const NODE = createHost('worker-1', 55);
const NODE_WITHOUT_TTL = createHost('worker-2', 66);
const SECOND_SUBNET = moveSubnets(BIGIP_1, createHost('', 120));

/** Writes the same public IPv6 address and MACs in another way that flanneld accepts. */
export function respell(host: Host): Host {
  return {
    ...host,
    vtepMAC: host.vtepMAC.toUpperCase(),
    vtepMACv6: host.vtepMACv6.replaceAll(':', '-'),
    publicIPv6: host.publicIPv6.toUpperCase().replace('::', ':0:0:0:0:'),
  };
}

interface EditInput {
  readonly host: Host;
  readonly field: Field;
  /** Another host of the network. */
  readonly neighbour: Host;
  /** Values that no lease has. */
  readonly unused: Host;
}

const EDITS = {
  typo: ({ host, field, unused }) => ({ ...host, [field]: unused[field] }),
  valueOfNeighbour: ({ host, field, neighbour }) => ({ ...host, [field]: neighbour[field] }),
  newUnitWithOldValue: ({ host, field, unused }) => ({ ...unused, [field]: host[field] }),
  newUnit: ({ unused }) => unused,
  otherSubnets: ({ host, unused }) => moveSubnets(host, unused),
  otherSpelling: ({ host }) => respell(host),
  widerSubnet: ({ host }) => ({ ...host, subnet: '10.244.110.0/23' }),
  halfOfNeighbourSubnet: ({ host, neighbour }) => ({
    ...host,
    subnet: neighbour.subnet.replace('.0/24', '.128/25'),
  }),
  swappedMacs: ({ host }) => ({ ...host, vtepMAC: host.vtepMACv6, vtepMACv6: host.vtepMAC }),
} satisfies Record<string, (input: EditInput) => Host>;

type EditKind = keyof typeof EDITS;

/** These edits have a variant for each field, so they get more cases. */
const COMMON_EDITS: readonly EditKind[] = ['typo', 'newUnitWithOldValue'];

export interface Scenario {
  /** The store that flanneld reads. */
  readonly store: Store;
  readonly isDualStack: boolean;
  readonly isRespelledInStore: boolean;
  readonly bigips: readonly Host[];
  /** The leases without TTL that no site file lists. */
  readonly otherHosts: readonly Host[];
  readonly editedBigips: readonly Host[];
  /** The edited BIG-IP whose values go on a command line. */
  readonly editedBigip: Host;
}

function generateScenario(
  isDualStack: boolean,
  bigips: readonly Host[],
  otherHosts: readonly Host[],
): fc.Arbitrary<Scenario> {
  const edit = fc.record({
    kind: fc.oneof(
      fc.constantFrom(...COMMON_EDITS),
      fc.constantFrom(...(Object.keys(EDITS) as EditKind[])),
    ),
    position: fc.nat(bigips.length - 1),
    field: fc.constantFrom(...IPV4_FIELDS, ...(isDualStack ? IPV6_FIELDS : [])),
    neighbour: fc.constantFrom(NODE, ...bigips, ...otherHosts),
    // Keys sort by subnet, so the unused subnets lie on both sides of the BIG-IPs' subnets.
    unused: fc.constantFrom(
      ...[101, 102, 131, 132].map((number) => createHost(`bigip-${number}`, number)),
    ),
  });
  return fc
    .record({
      store: fc.constantFrom<Store>('v2', 'v3'),
      isRespelledInStore: fc.boolean(),
      edits: fc.array(edit, { minLength: 1, maxLength: 2 }),
    })
    .map(({ edits, ...settings }) => {
      const editedBigips = [...bigips];
      let editedBigip = BIGIP_1;
      for (const { kind, position, ...input } of edits) {
        editedBigip = EDITS[kind]({ ...input, host: editedBigips[position] as Host });
        editedBigips[position] = editedBigip;
      }
      return { ...settings, isDualStack, bigips, otherHosts, editedBigips, editedBigip };
    });
}

const SCENARIOS = fc
  .tuple(
    fc.boolean(),
    fc.constantFrom([BIGIP_1], [BIGIP_1, BIGIP_2]),
    fc.subarray([SECOND_SUBNET, NODE_WITHOUT_TTL]),
  )
  .chain((network) => generateScenario(...network));

export function sampleScenarios(seed: number, count: number): Promise<Scenario[]> {
  return sampleUnbiased(SCENARIOS, seed, count);
}
