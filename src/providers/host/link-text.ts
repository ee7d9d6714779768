/**
 * Parses the plain-text output of `ip link` and `ip addr`. That format has hardly changed in ten years, whereas the
 * JSON output is missing or broken before iproute2 5.0 and has changed since.
 */

import type { Link, LinkAddress } from '../../core/model/host.ts';
import type { ExistingVxlanDevice } from '../../core/plan/host/pinned-device.ts';
import { parseMac } from '../../util/net/mac.ts';

/** Returns the word that follows a keyword, such as `eth0` after `dev`. Returns null if the keyword is missing. */
export function findWordAfter(words: readonly string[], keyword: string): string | null {
  const index = words.indexOf(keyword);
  return index === -1 ? null : (words[index + 1] ?? null);
}

/** Parses `ip -d link show`. Returns null unless it shows a VXLAN device with `local` and `dev` set. */
export function parseVxlanLink(
  text: string,
): (ExistingVxlanDevice & { readonly mtu: number }) | null {
  const words = listVxlanWords(text);
  const { vni, port, local, underlay } = parseVxlanSettings(words);
  const mac = parseLinkMac(text);
  if (local === null || underlay === null || mac === '') return null;

  return {
    mac,
    vni,
    port,
    interface: underlay,
    local,
    learning: !words.includes('nolearning'),
    gbp: words.includes('gbp'),
    mtu: parseLinkMtu(text),
  };
}

function listVxlanWords(text: string): string[] {
  return /^ +vxlan (.*)/m.exec(text)?.[1]?.split(' ') ?? [];
}

/** The port is null for iproute2 3.10, which does not print it. */
function parseVxlanSettings(words: readonly string[]) {
  const port = findWordAfter(words, 'dstport');
  return {
    vni: Number(findWordAfter(words, 'id') ?? 0),
    port: port === null ? null : Number(port),
    local: findWordAfter(words, 'local'),
    underlay: findWordAfter(words, 'dev'),
  };
}

/** Parses `ip -d addr show`. Returns null if the format is unknown, or if it does not show the settings of a flannel device. */
export function parseLinksText(text: string): Link[] | null {
  // Each interface has one line that starts with its index, and indented lines below it.
  const links = text.split(/\n(?=\S)/).map(parseLinkText);
  return links.every((link) => link !== null) ? links : null;
}

/** Matches the line with the type of a virtual interface. It directly follows the line with the MAC, where a physical one has other lines. */
const KIND_LINE = /^ +link\/.*\n +(?!(?:inet6?|alias|altname|vf|\w+_slave) )(\w+)/m;

function parseLinkText(text: string): Link | null {
  const [, name, flags = ''] = /^\d+: ([^\s@]+)(?:@\S+)?: <(.*?)> mtu \d/.exec(text) ?? [];
  if (name === undefined) return null;

  const kind = KIND_LINE.exec(text)?.[1] ?? null;
  const vxlan = kind === 'vxlan' ? parseVxlanSettings(listVxlanWords(text)) : null;
  const hasNoDetails = kind === null || vxlan?.port === null;
  if (hasNoDetails && /^flannel(-v6)?\.\d+$/.test(name)) return null;

  const master = /^.* master (\S+)/.exec(text)?.[1];
  return {
    name,
    isUp: flags.split(',').includes('UP'),
    mtu: parseLinkMtu(text),
    mac: parseLinkMac(text),
    kind,
    ...(master === undefined ? {} : { master }),
    addresses: parseAddressesWithLength(text),
    vxlan: vxlan && { ...vxlan, port: vxlan.port ?? 0 },
  };
}

function parseLinkMac(text: string): string {
  return parseMac(/^ +link\/\S+ (\S+)/m.exec(text)?.[1] ?? '') ?? '';
}

/** Extracts the VNIs from the names of flannel's IPv4 devices, such as `flannel.1`, in the output of `ip link show`. */
export function parseFlannelVnis(text: string): number[] {
  return [...text.matchAll(/^\d+: flannel\.(\d+)[:@]/gm)].map(([, vni]) => Number(vni));
}

/** Extracts the MTU from the output of `ip link show`. Returns 0 if there is none. */
export function parseLinkMtu(text: string): number {
  return Number(/ mtu (\d+)/.exec(text)?.[1] ?? 0);
}

/** Extracts the IP addresses from the output of `ip addr show`. */
export function parseLinkAddresses(text: string): string[] {
  return parseAddressesWithLength(text).map(({ address }) => address);
}

function parseAddressesWithLength(text: string): LinkAddress[] {
  // On a point-to-point link, the prefix length follows the peer's address.
  const matches = text.matchAll(/^ +inet6? ([\da-f.:]+)(?: peer [\da-f.:]+)?\/(\d+)/gm);
  return [...matches].map(([, address = '', length]) => ({ address, length: Number(length) }));
}
