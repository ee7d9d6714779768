import { formatSubnet, parseIpv4, parseSubnet, type Subnet } from '../../util/net/address.ts';
import {
  type ObjectEntry,
  objectNode,
  type SourceNode,
  scalarNode,
} from '../../util/syntax/ast.ts';

/**
 * Parses a subnet that a user typed. Accepts CIDR notation, a netmask, or a dash as in flannel's lease keys.
 * flannel itself accepts only CIDR notation.
 */
export function parseLenientSubnet(text: string): Subnet | null {
  const [, base = '', length = ''] =
    /^([^\s/-]+)(?:\s*[/-]\s*|\s+)([\d.]+)$/.exec(text.trim()) ?? [];
  const mask = base.includes(':') ? null : parseIpv4(length);
  return parseSubnet(`${base}/${mask === null ? length : netmaskToPrefixLength(mask)}`);
}

/** Returns the prefix length as text, or an empty string if the value is not a valid netmask. */
function netmaskToPrefixLength(mask: bigint): string {
  const [, ones] = /^(1*)0*$/.exec(mask.toString(2).padStart(32, '0')) ?? [];
  return ones === undefined ? '' : String(ones.length);
}

/** Rewrites `Network` and `IPv6Network` in a network config to CIDR notation, if they use a netmask or a dash. */
export function normalizeConfigNetworks(config: SourceNode): SourceNode {
  if (config.kind !== 'object') return config;
  return objectNode(config.entries.map(normalizeNetworkEntry), config.span);
}

function normalizeNetworkEntry(entry: ObjectEntry): ObjectEntry {
  const { key, value } = entry;
  if (value.kind !== 'string' || !/^(ipv6)?network$/i.test(key)) return entry;
  const text = String(value.value);
  const subnet = parseSubnet(text) === null ? parseLenientSubnet(text) : null;
  return subnet === null
    ? entry
    : { ...entry, value: scalarNode(formatSubnet(subnet), value.span) };
}
