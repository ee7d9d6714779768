import type { NetworkConfig } from '../../../core/flannel/network-config.ts';
import { stripDefaultRouteDomain } from '../../../core/model/bigip/addresses.ts';
import { CliError, EXIT, usageError } from '../../../core/model/errors.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { findRouteDomainProblem } from '../../init/pure/self-ip-problems.ts';

/** The file of `--network-config`, which holds one valid network config in JSON. */
export interface ConfigFile {
  readonly name: string;
  readonly text: string;
  readonly config: NetworkConfig;
}

/** The values that the user passed to `add`, or entered at its prompts. They are not validated yet. */
export interface AddRequest {
  /** The BIG-IP's name in messages. */
  readonly name: string | undefined;
  /** Undefined if `add` chooses the subnet. */
  readonly subnet: string | undefined;
  readonly publicIP: string;
  readonly vtepMAC: string;
  /** The self IP on the tunnel, with or without its mask. */
  readonly selfIP: string | undefined;
  /** The cluster CIDR, from `--network` or from `configFile`. It is needed only if etcd has no network config. */
  readonly network: string | undefined;
  readonly configFile: ConfigFile | undefined;
  readonly subnetMin: string | undefined;
  readonly subnetMax: string | undefined;
  /** True if the allocation range, in etcd or in `configFile`, stays as it is, even if it includes the subnet. */
  readonly keepRange: boolean;
}

/** A request in which the BIG-IP's values may still be missing. */
export type PartialAddRequest = Omit<AddRequest, keyof typeof BIGIP_VALUES> & {
  readonly [Field in keyof typeof BIGIP_VALUES]: string | undefined;
};

/** The values that only the BIG-IP knows. */
export const BIGIP_VALUES = {
  publicIP: {
    flag: '--public-ip',
    prompt: "The BIG-IP's public IP:",
    whereToFind:
      "The public IP is the local address of the BIG-IP's VXLAN tunnel. To see it, run on the BIG-IP:\n  tmsh list net tunnels tunnel local-address",
  },
  vtepMAC: {
    flag: '--vtep-mac',
    prompt: "The tunnel's MAC address:",
    whereToFind:
      "To see the tunnel's MAC address, run on the BIG-IP:\n  tmsh show net tunnels tunnel NAME all-properties",
  },
} as const;

/**
 * Removes what comes with values that are pasted from tmsh or read from a file: spaces, line ends, and the default route domain `%0`.
 *
 * @throws CliError (exit 3) if an address is in another route domain
 */
export function cleanRequest(given: PartialAddRequest): PartialAddRequest {
  const cleanAddress = (text: string | undefined) => {
    const problem = findRouteDomainProblem(text ?? '');
    if (problem !== null) throw new CliError(problem, { exit: EXIT.invalid });
    return text && stripDefaultRouteDomain(text.trim());
  };
  const fileRange = given.configFile?.config.ipv4;
  return {
    ...given,
    name: given.name?.trim(),
    subnet: cleanAddress(given.subnet),
    publicIP: cleanAddress(given.publicIP),
    vtepMAC: given.vtepMAC?.trim(),
    selfIP: cleanAddress(given.selfIP) || undefined,
    network: fileRange ? formatSubnet(fileRange.network) : cleanAddress(given.network),
    subnetMin: cleanAddress(given.subnetMin),
    subnetMax: cleanAddress(given.subnetMax),
  };
}

/**
 * Returns the request if it has all of the BIG-IP's values.
 *
 * @throws CliError (exit 64) with the missing flags
 */
export function requireCompleteRequest(request: PartialAddRequest, command = 'add'): AddRequest {
  const { publicIP, vtepMAC } = request;
  if (publicIP !== undefined && vtepMAC !== undefined) return { ...request, publicIP, vtepMAC };

  const missingValues = (['publicIP', 'vtepMAC'] as const)
    .filter((field) => request[field] === undefined)
    .map((field) => BIGIP_VALUES[field]);
  throw usageError(
    `${command} requires ${missingValues.map(({ flag }) => flag).join(' and ')}.`,
    missingValues.map(({ whereToFind }) => whereToFind).join('\n'),
  );
}
