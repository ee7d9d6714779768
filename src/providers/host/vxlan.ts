import { CliError } from '../../core/model/errors.ts';
import type {
  ExistingVxlanDevice,
  FamilyName,
  VxlanDevice,
} from '../../core/plan/host/pinned-device.ts';
import { runIp, runIprouteCommand } from './ip.ts';
import { parseFlannelVnis, parseLinkAddresses, parseLinkMtu, parseVxlanLink } from './link-text.ts';

/** By default, a VXLAN device's MTU is this much lower than that of its underlay interface. */
const VXLAN_OVERHEAD_BYTES = { ipv4: 50, ipv6: 70 };

/** The result of a query whose output cannot be parsed. It is a symbol, because any word can be the name of an interface. */
export const UNREADABLE = Symbol('unreadable');

/** Matches the index and the name with which `ip` starts each interface. */
const INTERFACE_LINE = /^\d+: (\S+)/m;

/**
 * Reads the properties of a VXLAN device on this host. The `mtu` in the result is null if the
 * device has the kernel's default MTU.
 *
 * @returns null if the device does not exist
 * @throws CliError (exit 1) if the name belongs to another kind of device, or if the output of `ip` cannot be parsed
 */
export async function readVxlanDevice(name: string): Promise<ExistingVxlanDevice | null> {
  const text = await runIp('-d', 'link', 'show', 'dev', name);
  if (text === null) return null;
  const device = parseVxlanLink(text);
  if (device === null) {
    const message = INTERFACE_LINE.test(text)
      ? `${name} is not a VXLAN device with an underlay interface and a local address.`
      : `Cannot parse the output of \`ip\` for ${name}.`;
    throw new CliError(message, {
      fix: `Inspect the device with \`ip -d link show dev ${name}\`.`,
    });
  }

  const underlayMtu = parseLinkMtu((await runIp('link', 'show', 'dev', device.interface)) ?? '');
  const overhead = device.local.includes(':')
    ? VXLAN_OVERHEAD_BYTES.ipv6
    : VXLAN_OVERHEAD_BYTES.ipv4;
  return { ...device, mtu: device.mtu === underlayMtu - overhead ? null : device.mtu };
}

/** Returns the VNI of this host's flannel device. Returns null if the host has no such device, or several. */
export async function readSoleFlannelVni(): Promise<number | null> {
  const [vni = null, ...otherVnis] = parseFlannelVnis((await runIp('link', 'show')) ?? '');
  return otherVnis.length === 0 ? vni : null;
}

/**
 * Creates a VXLAN device as flanneld does, but with an explicit MAC, so that udev does not replace
 * the MAC.
 */
export async function createVxlanDevice(name: string, device: VxlanDevice): Promise<void> {
  const { mac, vni, local, port, learning, gbp, mtu } = device;
  const words = [
    `ip link add ${name} address ${mac}`,
    // The kernel lowers the MTU if the underlay interface cannot carry it.
    ...(mtu === null ? [] : [`mtu ${mtu}`]),
    `type vxlan id ${vni} local ${local} dev ${device.interface} dstport ${port}`,
    learning ? 'learning' : 'nolearning',
    ...(gbp ? ['gbp'] : []),
  ];
  await runIprouteCommand(words.join(' '));
}

export async function setLinkMac(name: string, mac: string): Promise<void> {
  await runIprouteCommand(`ip link set dev ${name} address ${mac}`);
}

/** Reads an interface's global addresses in the kernel's order. Returns null if it does not exist. */
export async function readInterfaceAddresses(
  name: string,
  family: FamilyName,
): Promise<string[] | null | typeof UNREADABLE> {
  const familyFlag = family === 'ipv4' ? '-4' : '-6';
  const text = await runIp(familyFlag, 'addr', 'show', 'dev', name, 'scope', 'global');
  if (text === null) return null;
  return hasUnknownFormat(text) ? UNREADABLE : parseLinkAddresses(text);
}

/** Returns the name of the interface that has an address, or null if no interface has it. */
export async function findInterfaceWithAddress(
  address: string,
): Promise<string | null | typeof UNREADABLE> {
  const text = (await runIp('-oneline', 'address', 'show', 'to', address)) ?? '';
  return hasUnknownFormat(text) ? UNREADABLE : (INTERFACE_LINE.exec(text)?.[1] ?? null);
}

/** Returns null if the output of `ip` cannot be parsed. Every node has some address. */
export async function readHostAddresses(): Promise<string[] | null> {
  const addresses = parseLinkAddresses((await runIp('address', 'show')) ?? '');
  return addresses.length > 0 ? addresses : null;
}

/** Empty output is valid, because `ip address show` prints nothing if no address passes its filter. */
function hasUnknownFormat(text: string): boolean {
  return text.trim() !== '' && !INTERFACE_LINE.test(text);
}
