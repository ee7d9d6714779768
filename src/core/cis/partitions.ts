import { parseAddress, sameAddress } from '../../util/net/address.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { isFloating } from '../model/bigip/objects.ts';
import type { CisDeployment } from '../model/cis.ts';
import type { BigIp } from '../site/site.ts';

const HTTPS_PORT = 443;

/** Collects the BIG-IP partitions in which these CIS Deployments create pools. */
export function collectCisPartitions(deployments: readonly CisDeployment[]): ReadonlySet<string> {
  return new Set(
    deployments.flatMap(({ partition }) => (partition ? listPartitionNames(partition) : [])),
  );
}

/** Lists the partitions that a value of `--bigip-partition` stands for. With AS3, CIS 1.x adds `_AS3` to the name. */
export function listPartitionNames(partition: string): string[] {
  return [partition, `${partition}_AS3`];
}

/**
 * Returns whether the `--bigip-url` of CIS names a BIG-IP or its HA peer, to which ConfigSync copies the pools. The addresses that the
 * device reports count too, because flannel-bigip may reach it under another address, as through an SSH tunnel.
 */
export function doesCisTarget(
  { bigipHost }: CisDeployment,
  { management }: BigIp,
  { hostname, managementAddress, selfIps, peers }: DeviceState,
): boolean {
  if (bigipHost === undefined) return false;
  const hosts = [
    management && parseManagementUrl(management.url).host,
    hostname,
    managementAddress,
    ...selfIps.map(({ address }) => stripRouteDomainAndMask(address)),
    ...peers.flatMap((peer) => [peer.hostname, peer.address]),
  ];
  return includesHost(hosts, bigipHost);
}

/**
 * Keeps the Deployments whose `--bigip-url` is known to lead to this unit of an HA pair. A floating address leads to whichever unit is
 * active, and both units may share one host name on different ports. A BIG-IP without a peer keeps all Deployments.
 */
export function filterCisOfUnit(
  deployments: readonly CisDeployment[],
  { management }: BigIp,
  { hostname, managementAddress, selfIps, peers }: DeviceState,
): readonly CisDeployment[] {
  if (peers.length === 0) return deployments;

  const url = management ? parseManagementUrl(management.url) : null;
  const addresses = selfIps.map(({ address }) => stripRouteDomainAndMask(address));
  const floatingAddresses = selfIps
    .filter(isFloating)
    .map(({ address }) => stripRouteDomainAndMask(address));
  const peerHosts = peers.flatMap((peer) => [peer.hostname, peer.address]);

  return deployments.filter(({ bigipHost, bigipPort = HTTPS_PORT }) => {
    if (bigipHost === undefined || includesHost(floatingAddresses, bigipHost)) return false;
    if (bigipPort === url?.port && url.host === bigipHost) return true;

    const isOwnHost =
      includesHost([hostname, managementAddress, ...addresses], bigipHost) &&
      !includesHost(peerHosts, bigipHost);
    return isOwnHost && (bigipPort === HTTPS_PORT || bigipPort === url?.port);
  });
}

function parseManagementUrl(url: string): { host: string; port: number } {
  const { hostname, port } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || HTTPS_PORT) };
}

function includesHost(hosts: readonly (string | null | undefined)[], cisHost: string): boolean {
  return hosts.some((host) => host && isSameHost(host.toLowerCase(), cisHost));
}

/** A short host name equals a qualified name that starts with it. */
function isSameHost(first: string, second: string): boolean {
  const isShortNameOf = (short: string, qualified: string) =>
    !short.includes('.') && qualified.startsWith(`${short}.`);
  const [firstAddress, secondAddress] = [first, second].map((host) =>
    parseAddress(stripRouteDomainAndMask(host)),
  );
  if (firstAddress && secondAddress) return sameAddress(firstAddress, secondAddress);
  return first === second || isShortNameOf(first, second) || isShortNameOf(second, first);
}
