/**
 * Parses the plain-text output of `ip`. That format has hardly changed in ten years, whereas the
 * JSON output is missing or broken before iproute2 5.0 and has changed since.
 */

import type { VxlanDevice } from '../../core/plan/host/pinned-device.ts';
import { parseMac } from '../../util/net/mac.ts';

/** Parses `ip -d link show`. Returns null unless it shows a VXLAN device with `local` and `dev` set. */
export function parseVxlanLink(text: string): (VxlanDevice & { readonly mtu: number }) | null {
  const words = /^ +vxlan (.*)/m.exec(text)?.[1]?.split(' ') ?? [];
  if (!words.includes('local') || !words.includes('dev')) return null;

  const getOption = (name: string) => words[words.indexOf(name) + 1] ?? '';
  return {
    mac: parseMac(/^ +link\/ether (\S+)/m.exec(text)?.[1] ?? '') ?? '',
    vni: Number(getOption('id')),
    port: Number(getOption('dstport')),
    interface: getOption('dev'),
    local: getOption('local'),
    learning: !words.includes('nolearning'),
    gbp: words.includes('gbp'),
    mtu: parseLinkMtu(text),
  };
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
  return [...text.matchAll(/^ +inet6? ([\da-f.:]+)/gm)].map(([, address = '']) => address);
}
