/**
 * Parses the plain-text output of `ip route`, `ip neigh` and `bridge fdb`. Unknown words are ignored, because each release adds some.
 * A line of unknown shape makes the whole table unreadable, because its entry would otherwise count as missing.
 */

import type { FdbEntry, KernelRoute, Neighbour } from '../../core/model/host.ts';
import { parseAddress } from '../../util/net/address.ts';
import { findWordAfter } from './link-text.ts';

const ROUTE_TYPE =
  /^(unicast|local|broadcast|anycast|multicast|blackhole|unreachable|prohibit|throw|nat)$/;

/** Parses `ip route show` and `ip route get`. Returns null if the format is unknown. */
export function parseRoutesText(text: string): KernelRoute[] | null {
  return parseLines(text, (allWords) => {
    const [firstWord = ''] = allWords;
    const hasType = ROUTE_TYPE.test(firstWord);
    const [dst = '', ...words] = hasType ? allWords.slice(1) : allWords;
    if (dst !== 'default' && !isAddress(dst.replace(/\/\d+$/, ''))) return null;

    // `via inet6 ADDRESS` is a next hop of the other address family, which flanneld never writes.
    const nextHop = findWordAfter(words, 'via');
    return {
      type: hasType ? firstWord : 'unicast',
      dst,
      gateway: nextHop !== null && isAddress(nextHop) ? nextHop : null,
      dev: findWordAfter(words, 'dev'),
      metric: Number(findWordAfter(words, 'metric') ?? 0),
    };
  });
}

/** Parses `ip neigh show`. Returns null if the format is unknown. */
export function parseNeighboursText(text: string): Neighbour[] | null {
  return parseLines(text, ([dst = '', ...words]) => {
    const dev = findWordAfter(words, 'dev');
    if (dev === null || !isAddress(dst)) return null;
    const mac = findWordAfter(words, 'lladdr');
    return { dst, dev, mac, isPermanent: words.includes('PERMANENT') };
  });
}

/** Parses `bridge fdb show`. Returns null if the format is unknown. */
export function parseFdbText(text: string): FdbEntry[] | null {
  return parseLines(text, ([mac = '', ...words]) => {
    const dev = findWordAfter(words, 'dev');
    const dst = findWordAfter(words, 'dst');
    // Other kinds of interface, such as InfiniBand, have longer hardware addresses.
    const isHardwareAddress = /^[\da-f:.]+$/.test(mac);
    if (dev === null || !isHardwareAddress) return null;
    return { mac, dev, dst, isPermanent: words.includes('permanent') };
  });
}

/** Parses each line from its words. Indented lines are skipped: they list the next hops of a multipath route, or cache details. */
function parseLines<T>(text: string, parseWords: (words: string[]) => T | null): T[] | null {
  const lines = text.split('\n').filter((line) => /^\S/.test(line));
  const entries = lines.map((line) => parseWords(line.trim().split(/\s+/)));
  return entries.every((entry) => entry !== null) ? entries : null;
}

function isAddress(text: string): boolean {
  return parseAddress(text) !== null;
}
