import {
  type Attributes,
  matchesAttributes,
} from '../../../../../src/core/model/bigip/attributes.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import {
  isFloating,
  type Named,
  type SelfIp,
} from '../../../../../src/core/model/bigip/objects.ts';
import type { DeviceChange } from '../../../../../src/core/model/change.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import {
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseIpv4,
  parseSubnet,
} from '../../../../../src/util/net/address.ts';

/** What a BIG-IP looks up for a packet: a route, or the network of a self IP. */
interface Entry {
  readonly network: string;
  readonly gateway: string | null;
  readonly link: string | null;
}

function isIn(address: string, network: string): boolean {
  const [subnet, value] = [parseSubnet(network), parseIpv4(address)];
  return subnet !== null && value !== null && containsAddress(subnet, value);
}

function networkOf({ address }: SelfIp): string {
  const subnet = parseSubnet(address);
  return subnet ? formatSubnet(clearHostBits(subnet)) : address;
}

/** The one with the longest prefix. */
function entryFor({ routes, selfIps }: DeviceState, address: string): Entry | undefined {
  const entries: Entry[] = [
    ...routes.map(({ network, gateway }) => ({ network, gateway, link: null })),
    ...selfIps.map(({ address: network, vlan: link }) => ({ network, gateway: null, link })),
  ];
  const lengthOf = ({ network }: Entry) => Number(network.split('/')[1]);
  return entries
    .filter(({ network }) => isIn(address, network))
    .toSorted((a, b) => lengthOf(b) - lengthOf(a))[0];
}

/** The node that a packet to a pod is sent to, and the MAC that it has in a tunnel; null if it gets nowhere. */
export function findDestination(
  device: DeviceState,
  pod: string,
): { readonly node: string; readonly mac: string | null } | null {
  const { arp, fdb, tunnel } = device;
  const entry = entryFor(device, pod);
  const hop = entry?.gateway ?? pod;
  const link = entry?.link ?? entryFor(device, hop)?.link;
  const mac = arp.find(({ ipAddress }) => ipAddress === hop)?.macAddress ?? null;
  if (link && link === tunnel?.path) {
    const record = fdb.find((record) => record.mac === mac);
    return record ? { node: record.endpoint, mac } : null;
  }
  // Outside a tunnel, ARP requests for a pod get no reply, and no node accepts frames for its VTEP MAC.
  return link && hop !== pod && mac === null ? { node: hop, mac } : null;
}

/** All objects by their full paths. */
function objectsOf({ profile, tunnel, selfIps, routes, arp, folders, fdb }: DeviceState) {
  const named: (Named<object> | null)[] = [profile, tunnel, ...selfIps, ...routes, ...arp];
  return new Map<string, object>([
    ...[...named, ...folders].flatMap((object): [string, object][] =>
      object ? [[object.path, object]] : [],
    ),
    ...fdb.map((record): [string, object] => [`${tunnel?.path} ${record.mac}`, record]),
  ]);
}

function twice(values: readonly string[]): string | undefined {
  return values.find((value, i) => values.indexOf(value) < i);
}

/** What is wrong with a state that no BIG-IP can be in. */
export function findInvalidState({
  routes,
  selfIps,
  arp,
  tunnel,
  profile,
}: DeviceState): string | undefined {
  const links = ['/Common/internal', tunnel?.path];
  const addresses = [
    ...selfIps.map(({ address }) => address.replace(/\/.*/, '')),
    ...arp.map(({ ipAddress }) => ipAddress),
  ];
  const isConnected = (address: string) => selfIps.some((selfIp) => isIn(address, selfIp.address));
  const near = new Set(selfIps.map((selfIp) => `${networkOf(selfIp)} ${selfIp.vlan}`));
  const networks = [...routes.map(({ network }) => network), ...near].map((entry) =>
    entry.replace(/ .*/, ''),
  );
  const hasFixed = (selfIp: SelfIp) =>
    selfIps.some(
      (candidate) =>
        !isFloating(candidate) && candidate.vlan === selfIp.vlan && isInSubnetOf(selfIp, candidate),
    );
  const isInSubnetOf = (selfIp: SelfIp, other: SelfIp) =>
    isIn(selfIp.address.split('/')[0] ?? '', other.address);
  const wrong: [string | undefined, string][] = [
    [twice(networks), 'has two routes'],
    [routes.find(({ gateway }) => !isConnected(gateway ?? ''))?.path, 'has no way to its gateway'],
    [selfIps.find(({ vlan }) => !links.includes(vlan))?.path, 'is on nothing'],
    [twice(addresses), 'is in use'],
    [selfIps.find((selfIp) => isFloating(selfIp) && !hasFixed(selfIp))?.path, 'floats alone'],
    [tunnel?.profile === profile?.path ? undefined : tunnel?.path, 'has no profile'],
  ];
  return wrong.flatMap(([what, reason]) => (what ? `${what} ${reason}` : []))[0];
}

/** The BIG-IP after a change; a text says why it refuses it. */
export function applyDeviceChange(device: DeviceState, change: DeviceChange): DeviceState | string {
  const { target, object, action, before } = change;
  if (target === 'saved-config') return device;
  const current = target === 'fdb' ? { records: device.fdb } : objectsOf(device).get(object);
  if (action === 'create' && current) return `${object} exists`;
  if (action !== 'create' && !(current && matchesAttributes(before ?? {}, current as Attributes))) {
    return `${object} is not as planned`;
  }
  const next = simulateChanges(device, [change]);
  return findInvalidState(next) ?? next;
}
