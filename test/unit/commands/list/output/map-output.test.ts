import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import {
  explainMissingMap,
  formatAddressMaps,
} from '../../../../../src/commands/list/output/address-map.ts';
import type { DecodedSnapshot } from '../../../../../src/core/flannel/snapshot.ts';
import { detectStyle, type Style } from '../../../../../src/io/output/terminal/style.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import {
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const UTF8 = { LANG: 'en_US.UTF-8' };
const wide = (columns: number, env: Record<string, string> = UTF8): Style =>
  detectStyle({ isTTY: true, columns }, { NO_COLOR: '1', ...env });
const linesOf = (snapshot: DecodedSnapshot, style: Style, site = buildSite()) =>
  formatAddressMaps(buildEtcdOnlyState(snapshot), site, style)?.split('\n');

/** Rows of a map in which nothing is special: an address, the column behind it, and the blocks. */
const rowsOf = (count: number, row: (i: number) => [string, number, string]) =>
  Array.from({ length: count }, (_, i) => {
    const [address, column, blocks] = row(i);
    return `${address.padEnd(column)}${blocks}`;
  });

const full = buildSnapshot({
  leases: [
    ...[10, 11, 12, 23, 24].map((n) => node(n)),
    node(1, {}, '10.244.150.0-24'),
    node(2, {}, '10.244.23.0-25'),
    reservation(BIGIP_KEY, RESERVATION),
    reservation('10.244.120.0-22', RESERVATION),
    reservation('10.245.0.0-24', RESERVATION),
  ],
});

const FULL = [
  '10.244.0.0/16: 256 subnets of /24, each block is 1 subnet',
  '',
  '10.244.0.0    ··········███░░░░░░░░░░X█░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░',
  '10.244.64.0   ░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░B···················RRRR····',
  '10.244.128.0  ······················X·········································',
  '10.244.192.0  ································································',
  '',
  '█ node subnets: 7',
  'B BIG-IPs: 1',
  '    bigip-1 10.244.100.0/24',
  'R reservations: 2',
  '    10.244.120.0/22',
  '    10.245.0.0/24',
  'X conflicts',
  '    10.244.23.0/25 overlaps 10.244.23.0/24',
  '    the node subnet 10.244.23.0/25 is not valid in the pod network',
  '    the node subnet 10.244.150.0/24 is not valid in the pod network',
  '░ free: 85 of 90 subnets left in the allocation range 10.244.10.0 .. 10.244.99.0',
  '· outside the allocation range',
  '    10.245.0.0/24 is outside the pod network',
];

describe('the map of a network', () => {
  it('has a block for each subnet, and a legend that names BIG-IPs, reservations and conflicts', () => {
    expect(linesOf(full, wide(80))).toEqual(FULL);
  });

  it('uses ASCII symbols in a non-UTF-8 locale', () => {
    const ascii = { '█': '#', '░': '-', '·': '.' };
    const letters = (line: string) => line.replace(/[█░·]/g, (symbol) => ascii[symbol as '·']);
    expect(linesOf(full, PLAIN)).toEqual(FULL.map(letters));
  });

  it.each([
    [
      40,
      [
        '10.244.0.0/16: 256 subnets of /24, each',
        '  block is 1 subnet',
        '',
        '10.244.0.0    ··········░░░░░░',
        '10.244.16.0   ░░░░█░░░░░░░░░░░',
        ...rowsOf(4, (i) => [`10.244.${16 * (i + 2)}.0`, 14, '░'.repeat(16)]),
        '10.244.96.0   ░░░░B···········',
        ...rowsOf(9, (i) => [`10.244.${16 * (i + 7)}.0`, 14, '·'.repeat(16)]),
      ],
    ],
    [
      120,
      [
        '10.244.0.0/16: 256 subnets of /24, each block is 1 subnet',
        '',
        '10.244.0.0    ··········░░░░░░░░░░█░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░',
        '10.244.64.0   ░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░B···························',
        '10.244.128.0  ································································',
        '10.244.192.0  ································································',
      ],
    ],
    [
      160,
      [
        '10.244.0.0/16: 256 subnets of /24, each block is 1 subnet',
        '',
        '10.244.0.0    ··········░░░░░░░░░░█░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░B···························',
        '10.244.128.0  ································································································································',
      ],
    ],
  ])('fits a terminal of %i columns', (columns, rows) => {
    const lines = linesOf(buildSnapshot({ leases: [node(20)] }), wide(columns)) ?? [];
    expect(lines.slice(0, lines.indexOf('', 3))).toEqual(rows);
  });

  it('assumes 80 columns if the terminal reports no width', () => {
    const snapshot = buildSnapshot({ leases: [node(20)] });
    expect(linesOf(snapshot, wide(0))).toEqual(linesOf(snapshot, wide(80)));
  });

  it('is never narrower than four blocks', () => {
    const lines = linesOf(buildSnapshot({ leases: [node(20)] }), wide(12)) ?? [];
    expect(lines[lines.indexOf('') + 1]).toBe('10.244.0.0    ··░░');
  });

  it('combines several subnets into one block in a large network', () => {
    const config = { Network: '10.0.0.0/8', SubnetLen: 24, Backend: { Type: 'vxlan' } };
    const snapshot = buildSnapshot({ config, leases: [node(20, {}, '10.0.20.0-24')] });
    expect(linesOf(snapshot, wide(80), buildSite({ bigips: [] }))).toEqual([
      '10.0.0.0/8: 65536 subnets of /24, each block is 64 subnets',
      '',
      '10.0.0.0    ▒░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░',
      ...rowsOf(15, (i) => [`10.${16 * (i + 1)}.0.0`, 12, '░'.repeat(64)]),
      '',
      '█ node subnets: 1',
      '▒ partly used by nodes, partly free',
      '░ free: 65534 of 65535 subnets left in the allocation range 10.0.1.0 ..',
      '  10.255.255.0',
    ]);
  });

  it('is one short row for a tiny network', () => {
    const config = { Network: '10.0.0.0/28', SubnetLen: 30, Backend: { Type: 'vxlan' } };
    const snapshot = buildSnapshot({ config, leases: [node(20, {}, '10.0.0.4-30')] });
    expect(linesOf(snapshot, wide(80), buildSite({ bigips: [] }))).toEqual([
      '10.0.0.0/28: 4 subnets of /30, each block is 1 subnet',
      '',
      '10.0.0.0  ·█░░',
      '',
      '█ node subnets: 1',
      '░ free: 2 of 3 subnets left in the allocation range 10.0.0.4 .. 10.0.0.12',
      '· outside the allocation range',
    ]);
  });

  it('has a grid for each address family of a dual-stack network', () => {
    const snapshot = buildSnapshot({ config: DUAL_NETWORK });
    const site = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] });
    expect(linesOf(snapshot, wide(80), site)).toEqual([
      '10.244.0.0/16: 256 subnets of /24, each block is 1 subnet',
      '',
      '10.244.0.0    ··········░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░',
      '10.244.64.0   ░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░B···························',
      '10.244.128.0  ································································',
      '10.244.192.0  ································································',
      '',
      '█ node subnets: 0',
      'B BIG-IPs: 1',
      '    bigip-1 10.244.100.0/24 (no lease yet)',
      '░ free: 90 of 90 subnets left in the allocation range 10.244.10.0 .. 10.244.99.0',
      '· outside the allocation range',
      '',
      'fd00:10:244::/48: 65536 subnets of /64, each block is 128 subnets',
      '',
      'fd00:10:244::       B·······························',
      ...rowsOf(15, (i) => [`fd00:10:244:${(i + 1).toString(16)}000::`, 20, '·'.repeat(32)]),
      '',
      '█ node subnets: 0',
      'B BIG-IPs: 1',
      '    bigip-1 fd00:10:244:64::/64 (no lease yet)',
      '░ free: 84 of 84 subnets left in the allocation range fd00:10:244:10:: ..',
      '  fd00:10:244:63::',
      '· outside the allocation range',
    ]);
  });

  it('prints very large counts as powers of two', () => {
    const config = {
      ...NETWORK,
      EnableIPv4: false,
      EnableIPv6: true,
      IPv6Network: 'fd00::/16',
      IPv6SubnetLen: 64,
    };
    const [head] = linesOf(buildSnapshot({ config }), wide(80)) ?? [];
    expect(head).toBe('fd00::/16: 2^48 subnets of /64, each block is 2^38 subnets');
  });

  it('names the first eight reservations and counts the rest', () => {
    const leases = Array.from({ length: 10 }, (_, i) =>
      reservation(`10.244.${200 + i}.0-24`, RESERVATION),
    );
    const lines = linesOf(buildSnapshot({ leases }), wide(80)) ?? [];
    const at = lines.indexOf('R reservations: 10');
    expect(lines.slice(at + 1, at + 10)).toEqual([
      ...Array.from({ length: 8 }, (_, i) => `    10.244.${200 + i}.0/24`),
      '    and 2 more',
    ]);
  });

  it('says the same without colour as with it', () => {
    const coloured = formatAddressMaps(
      buildEtcdOnlyState(full),
      buildSite(),
      detectStyle({}, { FORCE_COLOR: '1' }),
    );
    expect(coloured).toContain('\u001b[31mX\u001b[39m');
    expect(stripVTControlCharacters(coloured ?? '')).toBe(
      formatAddressMaps(buildEtcdOnlyState(full), buildSite(), PLAIN),
    );
  });
});

describe('the map of pod subnets that are stored in Nodes', () => {
  const IPV4 = { Network: '10.244.0.0/22', Backend: { Type: 'vxlan' } };
  const mapOf = (podCIDRs: readonly string[], network: object, bigips: readonly object[] = []) => {
    const nodes = read([kubeNode(245, { podCIDRs })]);
    const observed = { ...buildEtcdOnlyState(buildSnapshot()), etcd: NOT_READ, nodes };
    const site = buildSite({ subnetManager: 'kubernetes', network, bigips });
    return formatAddressMaps(observed, site, PLAIN)?.split('\n');
  };

  it('has a grid for each address family, with the prefix length of the Nodes', () => {
    const dual = { ...IPV4, EnableIPv6: true, IPv6Network: 'fd00:10:244::/62' };
    expect(mapOf(['10.244.1.0/25', 'fd00:10:244:3::/64'], dual)).toEqual([
      '10.244.0.0/22: 8 subnets of /25, each block is 1 subnet',
      '',
      '10.244.0.0  --#-----',
      '',
      '# node subnets: 1',
      '- free: 7 of 8 subnets left in the allocation range 10.244.0.0 .. 10.244.3.128',
      '',
      'fd00:10:244::/62: 4 subnets of /64, each block is 1 subnet',
      '',
      'fd00:10:244::  ---#',
      '',
      '# node subnets: 1',
      '- free: 3 of 4 subnets left in the allocation range fd00:10:244:: .. fd00:10:244:3::',
    ]);
  });

  it.each([
    ['has a BIG-IP where Kubernetes has chosen its subnet', ['10.244.1.0/24'], '-B--'],
    ['omits a BIG-IP that has no subnet yet', [], '----'],
  ])('%s', (_, podCIDRs, blocks) => {
    const unit = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: '00:0c:29:2e:db:2e' };
    const lines = mapOf(podCIDRs, IPV4, [unit]);
    expect(lines?.[2]).toBe(`10.244.0.0  ${blocks}`);
    expect(lines?.join().includes('192.0.2.0')).toBe(false);
  });
});

describe('without a network to map', () => {
  it.each([
    [null, 'Cannot draw the address map for a store. There is no network config.'],
    ['{', 'Cannot draw the address map for a store. The network config is invalid.'],
    [
      { EnableIPv4: false, Backend: { Type: 'vxlan' } },
      'Cannot draw the address map for a store. The network config disables both IPv4 and IPv6.',
    ],
  ])('explains why the config %j has no map', (config, text) => {
    const snapshot = buildSnapshot({ config });
    expect(formatAddressMaps(buildEtcdOnlyState(snapshot), null, PLAIN)).toBeNull();
    expect(explainMissingMap(snapshot, 'a store')).toBe(text);
  });
});
