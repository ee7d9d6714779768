// A reservation (a lease without TTL) is doubtful if it looks more like a node's than a BIG-IP's. If `init` imported a node's
// reservation as a BIG-IP, `apply` would exclude that node's subnet from the allocation range.

import { overlapsAllocationRange } from '../../../../core/flannel/allocation.ts';
import { type CliError, usageError } from '../../../../core/model/errors.ts';
import type { BigipDocument } from '../../../../generated/documents.ts';
import { parseSubnet } from '../../../../util/net/address.ts';
import { isLocallyAdministeredMac } from '../../../../util/net/mac.ts';
import { BIGIP_FIELDS, type InitFacts } from '../answers.ts';

/** KVM and OpenStack give these locally administered MACs to virtual machines, such as a BIG-IP VE. */
const HYPERVISOR_MAC_PREFIXES = ['52:54:00', 'fa:16:3e'];

/** flanneld keeps only a subnet inside the allocation range, and Linux gives its VXLAN device a locally administered MAC. */
export function isDoubtfulReservation(
  { subnet = '', vtepMAC = '' }: BigipDocument,
  { etcdState, areNodeLeasesKnown }: InitFacts,
): boolean {
  const range = etcdState?.config?.ipv4;
  const reservedSubnet = parseSubnet(subnet);
  if (areNodeLeasesKnown || !range || reservedSubnet === null) return false;

  return (
    overlapsAllocationRange(reservedSubnet, range) &&
    isLocallyAdministeredMac(vtepMAC) &&
    !HYPERVISOR_MAC_PREFIXES.some((prefix) => vtepMAC.startsWith(prefix))
  );
}

/** Says why the wizard does not preselect a reservation. */
export function explainNotPreselected({ subnet }: BigipDocument): string {
  return `${subnet} is not preselected, because it lies inside the allocation range and has a MAC like a node's.`;
}

/**
 * Creates the error of a non-interactive run that would import a doubtful reservation.
 *
 * @param reservations all reservations that the run would import
 */
export function createDoubtfulImportError(
  reservations: readonly BigipDocument[],
  facts: InitFacts,
): CliError {
  const doubtfulLeases = reservations
    .filter((reservation) => isDoubtfulReservation(reservation, facts))
    .map(({ subnet, publicIP, vtepMAC }) => `${subnet} (IP ${publicIP}, MAC ${vtepMAC})`);
  const message = `Cannot tell whether a BIG-IP or a node has reserved ${doubtfulLeases.join(', ')}. Such a lease has no TTL, but lies inside the allocation range and has a MAC like a node's. A node that is imported as a BIG-IP would lose its subnet. Nothing was written.`;

  const waysOn = [
    ...(facts.annotatedCluster ? [] : ['Pass --kubeconfig, so that init recognizes the nodes.']),
    'To select the BIG-IPs yourself, run init in a terminal without --yes.',
    "If no lease is a BIG-IP's, pass --without-bigip. Otherwise, a script can omit --from-live, and pass only those of these flags whose publicIP is a self IP of a BIG-IP:",
    ...reservations.map((reservation) => `  ${formatBigipFlag(reservation)}`),
    'To name a BIG-IP, append ,name=NAME to its flag, instead of passing --bigip-name.',
  ];
  return usageError(message, waysOn.join('\n'));
}

function formatBigipFlag(reservation: BigipDocument): string {
  const fields = BIGIP_FIELDS.filter((field) => field !== 'name' && reservation[field]);
  return `--bigip ${fields.map((field) => `${field}=${reservation[field]}`).join(',')}`;
}
