/** Helpers for addresses in the BIG-IP's notation, which may include a route domain: `10.0.0.1%2/24`. */

import { isInSubnet, parseAddress, parseSubnet, type Subnet } from '../../../util/net/address.ts';
import { addressToRange, type FamilyRange } from '../../../util/net/overlap.ts';

/** Strips the route domain and the prefix length from an address: `10.0.0.1%2/24` becomes `10.0.0.1`. */
export function stripRouteDomainAndMask(address: string): string {
  const hasSuffix = address.includes('%') || address.includes('/');
  return hasSuffix ? address.replace(/[%/].*$/, '') : address;
}

/** Strips the route domain from a network, so that it is the same on every BIG-IP: `10.0.0.0%2/24` becomes `10.0.0.0/24`. */
export function stripRouteDomain(network: string): string {
  return network.includes('%') ? network.replace(/%\d+/, '') : network;
}

/** Removes `%0` from an address or network, and keeps any other route domain. */
export function stripDefaultRouteDomain(address: string): string {
  return address.replace(/%0(?=\/|$)/, '');
}

/** Parses the network of a route or self IP, ignoring its route domain. Returns null for the default route. */
export function parseBigipSubnet(network: string): Subnet | null {
  return parseSubnet(stripRouteDomain(network));
}

/** Parses an address as a range of one address, ignoring its route domain. Returns null for a host name. */
export function parseAddressAsRange(address: string): FamilyRange | null {
  const parsed = parseAddress(stripRouteDomainAndMask(address));
  return parsed && addressToRange(parsed);
}

/** Parses the destination of a route. Unlike `parseBigipSubnet`, it also accepts the BIG-IP's names for the default route. */
export function parseRouteDestination(network: string): Subnet | null {
  const name = stripRouteDomainAndMask(network);
  if (name === 'default' || name === 'any') return parseSubnet('0.0.0.0/0');
  if (name === 'default-inet6' || name === 'any6') return parseSubnet('::/0');
  return parseBigipSubnet(network);
}

/** Returns whether the destination of a route matches every address of its family. */
export function isDefaultRoute(network: string): boolean {
  return parseRouteDestination(network)?.length === 0;
}

/** Returns the route domain of an address: 2 for `10.0.0.1%2`, and 0 if the address has no `%N` suffix. */
export function parseRouteDomain(address: string): number {
  if (!address.includes('%')) return 0;
  return Number(/%(\d+)/.exec(address)?.[1] ?? 0);
}

/** Returns whether a subnet contains an address. The address's route domain and prefix length are ignored. */
export function isAddressInSubnet(address: string, network: Subnet | null): boolean {
  const parsed = parseAddress(stripRouteDomainAndMask(address));
  return network !== null && isInSubnet(parsed, network);
}

/** Returns whether an address lies in the network and the route domain of a self IP, such as `10.0.0.1%2/24`. */
export function isInSelfIpNetwork(address: string, selfIpAddress: string): boolean {
  return (
    parseRouteDomain(address) === parseRouteDomain(selfIpAddress) &&
    isAddressInSubnet(address, parseBigipSubnet(selfIpAddress))
  );
}

/** Appends the route domain to an address as `%N`, unless it is 0. */
export function appendRouteDomain(address: string, routeDomain: number): string {
  return routeDomain === 0 ? address : `${address}%${routeDomain}`;
}

/** Removes the prefix length from an address and keeps the route domain: `10.0.0.1%2/24` becomes `10.0.0.1%2`. */
export function stripMask(address: string): string {
  return address.replace(/\/.*$/, '');
}

/** Appends a port, if there is one, in the BIG-IP's notation: `10.2.1.5:443` or `fd00::5.443`. */
export function appendPort(address: string, port: number | string | null): string {
  if (port === null) return address;
  const separator = address.includes(':') ? '.' : ':';
  return `${address}${separator}${port}`;
}
