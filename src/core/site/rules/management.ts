import { asSiteEdit } from '../../model/advice.ts';
import { type FileFinding, fileError } from '../../model/finding.ts';
import type { LocatedTunnelBigip, TunnelBigIp } from '../site.ts';

/** Checks that a BIG-IP's VTEP MAC is in the site file or can be read from the device, and that CIS would not delete its tunnel. */
export function checkMacSourceAndTunnelName({ bigip, path }: LocatedTunnelBigip): FileFinding[] {
  return [...checkMacIsAvailable(bigip, path), ...checkTunnelName(bigip, path)];
}

function checkMacIsAvailable({ management, name, ipv4 }: TunnelBigIp, path: string): FileFinding[] {
  if (management !== null || ipv4.vtepMAC !== null) return [];
  const message = `Cannot read the VTEP MAC from ${name}, because the site file has no management URL for this BIG-IP.`;
  const fix = 'Add management: { url: https://... }, or set vtepMAC to the MAC address.';
  return [fileError('device-without-management', `${path}/vtepMAC`, message, fix)];
}

/** Container Ingress Services (CIS) tries to delete every FDB object whose name starts with `k8s` (CIS issue 1508; CIS 2.4.0 release notes). */
export function isReservedTunnelName(name: string | undefined): boolean {
  return name?.startsWith('k8s') ?? false;
}

/** The key that a site file needs in order to use an existing tunnel with a reserved name, as one line of YAML. */
export const RESERVED_NAME_IGNORE_YAML =
  'ignore: [{ rule: tunnel-name-reserved, reason: The tunnel already exists }]';

function checkTunnelName({ names: { tunnel } }: TunnelBigIp, path: string): FileFinding[] {
  if (!isReservedTunnelName(tunnel)) return [];
  const message = `The tunnel name ${tunnel} starts with "k8s". CIS deletes objects with such names.`;
  const tunnelPath = `${path}/management/tunnel`;
  const fix = asSiteEdit(
    `Choose another tunnel name. To keep an existing tunnel, add ${RESERVED_NAME_IGNORE_YAML} to the site file.`,
  );
  return [fileError('tunnel-name-reserved', tunnelPath, message, fix)];
}
