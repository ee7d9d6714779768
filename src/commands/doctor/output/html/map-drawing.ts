import type { AllocationRange } from '../../../../core/flannel/network-config.ts';
import {
  type AddressMap,
  type BlockKind,
  buildAddressMap,
} from '../../../../core/leases/address-map.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { listMappedNetworks } from '../../../../core/leases/mapped-network.ts';
import { formatAddress, formatSubnet } from '../../../../util/net/address.ts';
import type { Diagnosis } from '../../pure/diagnose.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';

/** The maximum number of squares in the subnet allocation grid. 256 fill complete rows on a desktop (64 columns) and a phone (32 columns). */
const MAX_BLOCKS = 256;

const LEGEND: readonly { readonly kind: BlockKind; readonly label: string }[] = [
  { kind: 'node', label: 'Node' },
  { kind: 'bigip', label: 'BIG-IP' },
  { kind: 'reservation', label: 'Other reservation' },
  { kind: 'conflict', label: 'Conflict' },
  { kind: 'free', label: 'Free' },
  { kind: 'outside', label: 'Outside the allocation range' },
];

/**
 * Draws the pod network as a grid of coloured squares that shows which subnets are in use. Returns nothing unless flannel stores its leases in
 * etcd, because only then does flannel allocate the subnets.
 */
export function drawAddressMaps({ observed, site }: Diagnosis): readonly Markup[] {
  if (site.cni !== 'flannel' || storesSubnetsInKubernetes(site)) return [];

  const networks = listMappedNetworks(observed, site) ?? [];
  return networks.map((network) =>
    drawAddressMap(network.range, buildAddressMap(network, site, MAX_BLOCKS)),
  );
}

function drawAddressMap(range: AllocationRange, map: AddressMap): Markup {
  const { blocks, capacity, subnetsPerBlock } = map;
  const blockSize = subnetsPerBlock === 1n ? 'one subnet' : `${subnetsPerBlock} subnets`;
  const allocationRange = `${formatAddress(range.family, range.subnetMin)} to ${formatAddress(range.family, range.subnetMax)}`;
  const usage = `${formatSubnet(range.network)}: the allocation range is ${allocationRange}, with ${capacity.free} of ${capacity.total} subnets free.`;
  const legendItems = LEGEND.map(({ kind, label }) =>
    plainElement('li', drawBlock(kind), ` ${label}`),
  );

  return plainElement(
    'div',
    plainElement('p', `${usage} Each block is ${blockSize}.`),
    htmlElement('div', { class: 'map' }, blocks.map(drawBlock)),
    htmlElement('ul', { class: 'legend' }, legendItems),
  );
}

function drawBlock(kind: BlockKind): Markup {
  return htmlElement('i', { class: kind });
}
