import { parseAddress, sameAddress } from '../../util/net/address.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { CisDeployment } from '../model/cis.ts';
import type { BigIp } from '../site/site.ts';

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

/** Returns whether the `--bigip-url` of CIS names a BIG-IP or its HA peer, to which ConfigSync copies the pools. */
export function doesCisTarget(
  { bigipHost }: CisDeployment,
  { management }: BigIp,
  { hostname, managementAddress, selfIps, peers }: DeviceState,
): boolean {
  if (bigipHost === undefined) return false;
  const hosts = [
    management && new URL(management.url).hostname.replace(/^\[|\]$/g, ''),
    hostname,
    managementAddress,
    ...selfIps.map(({ address }) => stripRouteDomainAndMask(address)),
    ...peers.flatMap((peer) => [peer.hostname, peer.address]),
  ];
  return hosts.some((host) => host && isSameHost(host.toLowerCase(), bigipHost));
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
