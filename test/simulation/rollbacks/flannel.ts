/** flannel's keys, and what nodes and a colleague write to them. Nothing here comes from src/. */
import { ETCD_PREFIX, nodeLease } from '../../support/sites.ts';
import type { Bigip, Bounds, Event } from './history.ts';

export interface Entry {
  readonly value: string;
  readonly expires: boolean;
}

export type Keys = Readonly<Record<string, Entry>>;

/** A write to one key. Without an entry, the key is deleted. */
export type Write = readonly [key: string, entry: Entry | undefined];

export interface Lease extends Entry {
  readonly key: string;
  readonly subnet: number;
  readonly publicIP: string;
  readonly mac: string;
}

export const NETWORK = '10.244.0.0/20';
export const CONFIG_KEY = `${ETCD_PREFIX}/config`;
const SUBNETS = Array.from({ length: 16 }, (_, subnet) => subnet);
const NODE_IP_PREFIX = '10.1.20.';

export const formatSubnet = (subnet: number) => `10.244.${subnet}.0`;
export const formatBigipIP = ({ number }: Bigip) => `10.1.10.${245 + number}`;
export const formatBigipMac = (mac: number) => `00:0c:29:2e:db:0${mac}`;
export const belongsToNode = ({ publicIP }: Lease) => publicIP.startsWith(NODE_IP_PREFIX);
const formatLeaseKey = (subnet: number) => `${ETCD_PREFIX}/subnets/${formatSubnet(subnet)}-24`;
const parseSubnet = (text: string) => Number(/10\.244\.(\d+)\./.exec(text)?.[1]);

export function pickFrom<T>(candidates: readonly T[], pick: number): T | undefined {
  return candidates[pick % candidates.length];
}

export function renderConfig({ min, max }: Bounds, Backend: object = { Type: 'vxlan' }): string {
  const [SubnetMin, SubnetMax] = [min, max].map((bound) => bound && formatSubnet(bound));
  return JSON.stringify({ Network: NETWORK, SubnetLen: 24, SubnetMin, SubnetMax, Backend });
}

export function listLeases(keys: Keys): Lease[] {
  return Object.entries(keys)
    .filter(([key]) => key !== CONFIG_KEY)
    .map(([key, entry]) => {
      const { PublicIP: publicIP, BackendData } = JSON.parse(entry.value);
      return { ...entry, key, subnet: parseSubnet(key), publicIP, mac: BackendData.VtepMAC };
    })
    .sort((a, b) => a.subnet - b.subnet);
}

/** By default, flannel allocates from the second to the last subnet of the network. */
export function isInRange(subnet: number, keys: Keys): boolean {
  const config = keys[CONFIG_KEY];
  if (config === undefined) return false;
  const { SubnetMin = formatSubnet(1), SubnetMax = formatSubnet(15) } = JSON.parse(config.value);
  return parseSubnet(SubnetMin) <= subnet && subnet <= parseSubnet(SubnetMax);
}

export function listWritesOfEvent(event: Event, keys: Keys): Write[] {
  switch (event.type) {
    case 'node-starts':
      return startFlanneld(event.node, event.pick, keys);
    case 'edit-range':
    case 'toggle-direct-routing':
      return [[CONFIG_KEY, { value: editConfig(event, keys), expires: false }]];
    case 'write-lease': {
      const { bigip, hasTtl } = event;
      const value = JSON.stringify({
        PublicIP: formatBigipIP(bigip),
        BackendType: 'vxlan',
        BackendData: { VtepMAC: formatBigipMac(bigip.mac) },
      });
      return [[formatLeaseKey(bigip.subnet), { value, expires: hasTtl }]];
    }
    default: {
      const lease = pickFrom(listLeases(keys), event.pick);
      if (lease === undefined) return [];
      const { key, value, expires, mac } = lease;
      if (event.type === 'delete-lease') return [[key, undefined]];
      if (event.type === 'remove-ttl') return [[key, { value, expires: false }]];
      return [[key, { value: value.replace(mac, `02${mac.slice(2)}`), expires }]];
    }
  }
}

function editConfig(event: Event, keys: Keys): string {
  const config = JSON.parse(keys[CONFIG_KEY]?.value ?? renderConfig({}));
  if (event.type === 'edit-range') return renderConfig(event.bounds, config.Backend);
  const DirectRouting = config.Backend.DirectRouting ? undefined : true;
  return JSON.stringify({ ...config, Backend: { ...config.Backend, DirectRouting } });
}

/** flanneld reuses the lease with its public IP if that lease is inside the range. Otherwise it deletes the lease, and takes a free subnet. */
function startFlanneld(node: number, pick: number, keys: Keys): Write[] {
  if (keys[CONFIG_KEY] === undefined) return [];
  const publicIP = `${NODE_IP_PREFIX}${10 + node}`;
  const entry = { value: nodeLease(publicIP, `5a:7d:2e:91:fe:0${node}`), expires: true };
  const previous = listLeases(keys).find((lease) => lease.publicIP === publicIP);
  if (previous && isInRange(previous.subnet, keys)) return [[previous.key, entry]];

  const freeKeys = SUBNETS.filter((subnet) => isInRange(subnet, keys))
    .map(formatLeaseKey)
    .filter((key) => keys[key] === undefined);
  const key = pickFrom(freeKeys, pick);
  const writes: Write[] = previous ? [[previous.key, undefined]] : [];
  return key === undefined ? writes : [...writes, [key, entry]];
}
