import { describe, expect, it } from 'vitest';
import type { StoreApi } from '../../../../src/core/flannel/snapshot.ts';
import { createLeaseLookupByAddress } from '../../../../src/core/leases/pod-placement.ts';
import { formatSubnet } from '../../../../src/util/net/address.ts';
import {
  buildSnapshot,
  DUAL_NETWORK,
  NETWORK,
  node,
  RESERVATION,
  reservation,
  stored,
} from '../../snapshots.ts';

function namesIn(api: StoreApi, name: string) {
  const [lease] = buildSnapshot({ api, leases: [reservation(name, RESERVATION)] }).leases;
  return [lease?.name, ...(lease?.subnets ?? []).map(formatSubnet)];
}

describe('a decoded snapshot', () => {
  it('retains the raw keys next to their decoded values', () => {
    const lease = reservation('10.244.100.0-24', RESERVATION);
    expect(buildSnapshot({ leases: [lease] }).leases).toEqual([
      {
        stored: lease,
        name: '10.244.100.0-24',
        object: lease.key,
        holder: 'reservation',
        addresses: [{ family: 4, value: 0x0a010af5n }],
        subnets: [{ family: 4, base: 0x0af46400n, length: 24 }],
        value: {
          publicIPs: [{ family: 4, value: 0x0a010af5n }],
          backendType: 'vxlan',
          vtepMAC: '00:0c:29:2e:db:2e',
          vtepMACv6: null,
          vni: null,
        },
      },
    ]);
  });

  it('retains unreadable keys', () => {
    const [lease] = buildSnapshot({ leases: [stored('subnets/a/b', '')] }).leases;
    expect({ name: lease?.name, subnets: lease?.subnets, value: lease?.value }).toEqual({
      name: 'a/b',
      subnets: [],
      value: 'the value is empty',
    });
  });

  it.each([
    ['v2', '10.244.1.0-24&fd00::-64', ['10.244.1.0/24', 'fd00::/64']],
    ['v3', '10.244.1.0-24&fd00::-64', ['10.244.1.0/24', 'fd00::/64']],
    ['v2', '10.244.1.0-24&fd00::1::-64', ['10.244.1.0/24']],
    ['v3', '10.244.1.0-24&fd00::1::-64', []],
    ['file', '10.244.1.0-24x', []],
    ['v2', '10.244.1.0-24x', ['10.244.1.0/24']],
    ['v3', '10.244.1.7-24', ['10.244.1.0/24']],
  ] as const)('reads keys as the flannel of %s does: %s', (api, name, subnets) => {
    expect(namesIn(api, name)).toEqual([name, ...subnets]);
  });

  it('finds the smallest subnet around an address, since a node may have a block inside another', () => {
    const names = ['10.244.0.0-18', '10.244.1.64-26', '10.244.1.0-24', '10.244.2.7-24'];
    const leaseOf = createLeaseLookupByAddress(
      buildSnapshot({ leases: names.map((name) => node(1, {}, name)) }).leases,
    );
    expect(
      ['10.244.1.70', '10.244.1.7', '10.244.2.1%3', '10.244.9.1', '10.245.0.1'].map(
        (address) => leaseOf(address)?.name,
      ),
    ).toEqual(['10.244.1.64-26', '10.244.1.0-24', '10.244.2.7-24', '10.244.0.0-18', undefined]);
  });

  it.each([
    ['v3', '{}', null],
    ['v2', '{}', '0.0.0.0/0'],
    ['v2', 'no JSON', null],
    ['v3', JSON.stringify(NETWORK), '10.244.0.0/16'],
    ['v2', JSON.stringify(DUAL_NETWORK), '10.244.0.0/16'],
  ] as const)('reads the config as the flannel of %s does: %.20s', (api, config, network) => {
    const read = buildSnapshot({ api, config }).config?.ipv4?.network;
    expect(read ? formatSubnet(read) : null).toBe(network);
  });
});
