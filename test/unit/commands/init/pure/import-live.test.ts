import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  generateBigipName,
  importNetworkConfig,
  importReservations,
} from '../../../../../src/commands/init/pure/existing/import-live.ts';
import { renderSiteFile } from '../../../../../src/commands/init/pure/render-site.ts';
import type { SiteDraft } from '../../../../../src/commands/init/pure/site-draft.ts';
import { isEquivalentConfig } from '../../../../../src/core/flannel/compare-config.ts';
import { isInSync } from '../../../../../src/core/model/change.ts';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import {
  buildObservedEtcd,
  buildSnapshot,
  DUAL_NETWORK,
  NETWORK,
  node,
  planKeys,
  RESERVATION,
  reservation,
} from '../../../snapshots.ts';

const { configs } = JSON.parse(readFileSync('test/data/flannel-config-cases.json', 'utf8')) as {
  readonly configs: readonly { readonly config: string }[];
};

const NO_NOTES = { network: [], bigips: [] };

function draftWith(network: SiteDraft['network']): SiteDraft {
  return { name: 'site-a', etcd: { api: 'v3' }, network, bigips: [] };
}

describe('importing the network config from etcd', () => {
  it('preserves the meaning of every valid config', () => {
    let compared = 0;
    for (const { config } of configs) {
      const snapshot = buildSnapshot({ config });
      const imported = importNetworkConfig(snapshot);
      expect({ config, found: imported !== null }).toEqual({
        config,
        found: snapshot.config !== null,
      });
      if (imported === null) continue;
      const text = renderSiteFile(draftWith(imported.network), NO_NOTES);
      const { site } = checkDocument(text, 'site.yaml', { isGenerated: true });
      if (site === null) continue;
      compared += 1;
      const same = isEquivalentConfig({ text: config, config: snapshot.config }, site.network);
      expect({
        config,
        same,
        isInSync: isInSync(planKeys(site, buildObservedEtcd(snapshot), {})),
      }).toEqual({
        config,
        same: true,
        isInSync: true,
      });
    }
    expect(compared).toBeGreaterThan(60);
  });

  it.each<[string, string, object, string[]]>([
    ['as it is', JSON.stringify(NETWORK), NETWORK, []],
    [
      "with flannel's spelling",
      '{"NETWORK":"10.0.0.0/8","backend":{"TYPE":"VXLAN","vni":2}}',
      { Network: '10.0.0.0/8', Backend: { Type: 'VXLAN', VNI: 2 } },
      [],
    ],
    [
      'with the last of equal keys',
      '{"Network":"10.0.0.0/8","SubnetLen":22,"subnetlen":24}',
      { Network: '10.0.0.0/8', SubnetLen: 24 },
      [],
    ],
    [
      'without a null, which changes nothing',
      '{"Network":"10.0.0.0/8","SubnetLen":24,"SubnetLen":null}',
      { Network: '10.0.0.0/8', SubnetLen: 24 },
      [],
    ],
    [
      'without host bits',
      '{"Network":"10.1.0.0/8","EnableIPv6":true,"IPv6Network":"fd00::1/48"}',
      { Network: '10.0.0.0/8', EnableIPv6: true, IPv6Network: 'fd00::/48' },
      [
        'The config in etcd has Network 10.1.0.0/8, which flannel reads as 10.0.0.0/8.',
        'The config in etcd has IPv6Network fd00::1/48, which flannel reads as fd00::/48.',
      ],
    ],
    [
      'without keys that flannel ignores',
      '{"Network":"10.0.0.0/8","Note":1,"Backend":{"Type":"vxlan","Vin":2}}',
      { Network: '10.0.0.0/8', Backend: { Type: 'vxlan' } },
      [
        'Omitted "Note" from the config in etcd, because flannel ignores that key.',
        'Omitted "Backend.Vin" from the config in etcd, because flannel ignores that key.',
      ],
    ],
  ])('imports the config %s', (_, config, network, notes) => {
    expect(importNetworkConfig(buildSnapshot({ config }))).toEqual({ network, notes });
    expect(Object.keys(importNetworkConfig(buildSnapshot({ config }))?.network ?? {})).toEqual(
      Object.keys(network),
    );
  });

  it('returns null if the config is missing or flannel rejects it', () => {
    expect(importNetworkConfig(buildSnapshot({ config: null }))).toBe(null);
    expect(importNetworkConfig(buildSnapshot({ config: '{"Network":"10.0.0.0/29"}' }))).toBe(null);
    expect(importNetworkConfig(buildSnapshot({ config: '{' }))).toBe(null);
  });
});

describe('reservations imported from etcd', () => {
  const lease = (publicIP: string, mac: string, otherFields: object = {}) =>
    JSON.stringify({
      PublicIP: publicIP,
      BackendType: 'vxlan',
      BackendData: { VtepMAC: mac },
      ...otherFields,
    });

  it('become BIG-IP entries, sorted by subnet, excluding node leases', () => {
    const snapshot = buildSnapshot({
      leases: [
        reservation('10.244.102.0-24', lease('10.1.10.3', '00:0c:29:00:00:03')),
        node(20),
        reservation('10.244.101.0-24', lease('10.1.10.2', '00-0C-29-00-00-02')),
        reservation('10.244.100.0-24', RESERVATION),
      ],
    });
    const { offered, refused } = importReservations(draftWith(NETWORK), snapshot);

    expect(offered).toEqual([
      {
        name: 'bigip-1',
        subnet: '10.244.100.0/24',
        publicIP: '10.1.10.245',
        vtepMAC: '00:0c:29:2e:db:2e',
      },
      {
        name: 'bigip-2',
        subnet: '10.244.101.0/24',
        publicIP: '10.1.10.2',
        vtepMAC: '00:0c:29:00:00:02',
      },
      {
        name: 'bigip-3',
        subnet: '10.244.102.0/24',
        publicIP: '10.1.10.3',
        vtepMAC: '00:0c:29:00:00:03',
      },
    ]);
    expect(refused).toEqual([]);
  });

  it.each<[string, string, string, string]>([
    ['a key that names no subnet', 'bigip', RESERVATION, 'bigip is not a valid subnet lease'],
    ['a value that is not JSON', '10.244.100.0-24', '{', 'the value is not valid JSON'],
    [
      'another backend',
      '10.244.100.0-24',
      RESERVATION.replace('vxlan', 'udp'),
      'its backend is udp',
    ],
    [
      'no public IP',
      '10.244.100.0-24',
      '{"BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:00:00:01"}}',
      'has no PublicIP',
    ],
    [
      'no MAC',
      '10.244.100.0-24',
      '{"PublicIP":"10.1.10.1","BackendType":"vxlan"}',
      'has no valid VtepMAC',
    ],
    ['host bits', '10.244.100.7-24', RESERVATION, 'has host bits'],
    [
      'text before the subnet',
      'x10.244.100.0-24',
      RESERVATION,
      "not in flannel's format, which would be 10.244.100.0-24",
    ],
    ['a subnet outside the network', '10.9.0.0-24', RESERVATION, 'is outside the pod network'],
    [
      'a public IP in the network',
      '10.244.100.0-24',
      RESERVATION.replace('10.1.10.245', '10.244.3.1'),
      'is inside the pod network',
    ],
    [
      'an IPv6 value without an IPv6 subnet',
      '10.244.100.0-24',
      lease('10.1.10.1', '00:0c:29:00:00:01', { PublicIPv6: 'fd00::1' }),
      'The lease has IPv6 values but no IPv6 subnet',
    ],
    [
      'two families in a network of one',
      '10.244.100.0-24&fd00:10:244:64::-64',
      lease('10.1.10.1', '00:0c:29:00:00:01', {
        PublicIPv6: 'fd01::1',
        BackendV6Data: { VtepMAC: '00:0c:29:00:00:02' },
      }),
      'the pod network is IPv4-only',
    ],
  ])('are rejected with %s', (_, name, value, reason) => {
    const snapshot = buildSnapshot({ leases: [reservation(name, value)] });
    const { offered, refused } = importReservations(draftWith(NETWORK), snapshot);

    expect(offered).toEqual([]);
    expect(refused).toEqual([{ name, reason: expect.stringContaining(reason) }]);
  });

  it('are rejected if they are IPv4-only in a dual-stack network', () => {
    const snapshot = buildSnapshot({
      config: DUAL_NETWORK,
      leases: [reservation('10.244.100.0-24', RESERVATION)],
    });

    expect(importReservations(draftWith(DUAL_NETWORK), snapshot).refused).toEqual([
      {
        name: '10.244.100.0-24',
        reason: expect.stringContaining('bigip-1 is missing ipv6Subnet, publicIPv6, vtepMACv6'),
      },
    ]);
  });

  it('are rejected if they repeat the MAC of an earlier one', () => {
    const snapshot = buildSnapshot({
      leases: [
        reservation('10.244.100.0-24', lease('10.1.10.1', '00:0c:29:00:00:01')),
        reservation('10.244.101.0-24', lease('10.1.10.2', '00:0c:29:00:00:01')),
      ],
    });
    const { offered, refused } = importReservations(draftWith(NETWORK), snapshot);

    expect(offered.map(({ subnet }) => subnet)).toEqual(['10.244.100.0/24']);
    expect(refused.map(({ name }) => name)).toEqual(['10.244.101.0-24']);
  });
});

describe('the default name of a new BIG-IP', () => {
  it.each<[string[], string]>([
    [[], 'bigip-1'],
    [['bigip-1'], 'bigip-2'],
    [['f5-a'], 'bigip-2'],
    [['bigip-2'], 'bigip-3'],
  ])('after %j is %s', (names, expected) => {
    expect(generateBigipName(names.map((name) => ({ name })))).toBe(expected);
  });
});
