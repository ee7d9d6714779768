import { usageError } from '../../../core/model/errors.ts';

/** The values that the user passed to `add`, or entered at its prompts. They are not validated yet. */
export interface AddRequest {
  /** The BIG-IP's name in messages. */
  readonly name: string;
  /** Undefined if `add` chooses the subnet. */
  readonly subnet: string | undefined;
  readonly publicIP: string;
  readonly vtepMAC: string;
  readonly selfIP: string | undefined;
  /** The cluster CIDR. It is needed only if etcd has no network config. */
  readonly network: string | undefined;
  readonly subnetMin: string | undefined;
  readonly subnetMax: string | undefined;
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
 * Returns the request if it has all of the BIG-IP's values.
 *
 * @throws CliError (exit 64) with the missing flags
 */
export function requireCompleteRequest(request: PartialAddRequest): AddRequest {
  const { publicIP, vtepMAC } = request;
  if (publicIP !== undefined && vtepMAC !== undefined) return { ...request, publicIP, vtepMAC };

  const missingValues = (['publicIP', 'vtepMAC'] as const)
    .filter((field) => request[field] === undefined)
    .map((field) => BIGIP_VALUES[field]);
  throw usageError(
    `add requires ${missingValues.map(({ flag }) => flag).join(' and ')}.`,
    missingValues.map(({ whereToFind }) => whereToFind).join('\n'),
  );
}
