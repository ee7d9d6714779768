import { describe, expect, it } from 'vitest';
import {
  formatLeaseList,
  leaseListToJson,
} from '../../../../../src/commands/list/output/leases.ts';
import { NASTY, PLAIN, SHOWN } from '../../../io/output/plain.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  DUAL_BIGIP,
  DUAL_NETWORK,
  listEtcdLeases,
  node,
  PREFIX,
  RESERVATION,
  reservation,
  type SnapshotParts,
} from '../../../snapshots.ts';

const site = buildSite();
const bigipReservation = reservation(BIGIP_KEY, RESERVATION);
const short = { wide: false, ttl: false, emptyMessage: 'No leases found in a store' };
const leasesOf = (parts: SnapshotParts, of = site) =>
  listEtcdLeases(buildSnapshot(parts), of).leases;

const DUAL_VALUE = `${RESERVATION.slice(0, -1)},"PublicIPv6":"fd00:10:1::245","BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}`;
const dual = leasesOf(
  {
    config: DUAL_NETWORK,
    leases: [reservation('10.244.100.0-24&fd00:10:244:64::-64', DUAL_VALUE)],
  },
  buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] }),
);

const rowsOf = (text: string) => text.split('\n').map((line) => line.split(/ {2,}/));

describe('the table of leases', () => {
  it('has a row for each lease, followed by the findings', () => {
    const leases = [
      bigipReservation,
      node(20, { BackendData: { VNI: 1, VtepMAC: '0a:00:00:00:00:14' } }),
      node(1, {}, 'bigip'),
    ];
    const text = formatLeaseList(leasesOf({ leases }), short, PLAIN);
    expect(text.split('\n')).toEqual([
      'SUBNET           PUBLIC IP    BACKEND  VTEP MAC           VNI  EXPIRES  KIND        NAME     IN RANGE  PROBLEMS',
      '10.244.20.0/24   10.1.10.20   vxlan    0a:00:00:00:00:14  1    yes      node        -        yes       -',
      '10.244.100.0/24  10.1.10.245  vxlan    00:0c:29:2e:db:2e  -    never    bigip       bigip-1  no        -',
      'bigip            -            -        -                  -    -        unreadable  -        -         key-unreadable',
      '',
      '  x error: The etcd key bigip is not a valid subnet lease. Because of this key, flannel v0.21.3 to v0.28.9 deletes all its routes on every node until flanneld is restarted. [key-unreadable]',
      '      Run `flannel-bigip remove bigip` to delete the key. Then restart flanneld on every node. Deleting the key can stop pod traffic until that restart.',
    ]);
  });

  it('has both families in one cell', () => {
    const [, row] = rowsOf(formatLeaseList(dual, short, PLAIN));
    expect(row).toEqual([
      '10.244.100.0/24 fd00:10:244:64::/64',
      '10.1.10.245 fd00:10:1::245',
      'vxlan',
      '00:0c:29:2e:db:2e 00:0c:29:2e:db:2f',
      '-',
      'never',
      'bigip',
      'bigip-1',
      'no',
      '-',
    ]);
  });

  it('has only IPv6 where a Node has nothing else', () => {
    const six = dual.map((row) => ({ ...row, subnet: null, publicIP: null, vtepMAC: null }));
    const [, row] = rowsOf(formatLeaseList(six, short, PLAIN));
    expect(row?.slice(0, 4)).toEqual([
      'fd00:10:244:64::/64',
      'fd00:10:1::245',
      'vxlan',
      '00:0c:29:2e:db:2f',
    ]);
  });

  describe('on a terminal', () => {
    const single = leasesOf({ leases: [node(20), bigipReservation] });
    const shown = (leases: typeof dual, width: number, wide = false) =>
      formatLeaseList(leases, { ...short, wide }, { ...PLAIN, width, unicode: true }).split('\n');

    const unnamed = listEtcdLeases(
      buildSnapshot({ leases: [node(20), bigipReservation] }),
      null,
    ).leases;

    it('keeps the MAC, EXPIRES, IN RANGE and a single name at 80 columns', () => {
      expect(shown(single, 80).slice(0, 3)).toEqual([
        'SUBNET           PUBLIC IP    VTEP MAC           EXPIRES    NAME     IN RANGE',
        '10.244.20.0/24   10.1.10.20   0a:00:00:00:00:14  after TTL  -        yes',
        '10.244.100.0/24  10.1.10.245  00:0c:29:2e:db:2e  never      bigip-1  no',
      ]);
    });

    it('omits NAME at 80 columns if no lease has a name', () => {
      expect(shown(unnamed, 80).slice(0, 3)).toEqual([
        'SUBNET           PUBLIC IP    VTEP MAC           EXPIRES    IN RANGE',
        '10.244.20.0/24   10.1.10.20   0a:00:00:00:00:14  after TTL  yes',
        '10.244.100.0/24  10.1.10.245  00:0c:29:2e:db:2e  never      no',
      ]);
    });

    it('keeps the empty columns in a wide terminal and in a pipe', () => {
      const header =
        /^SUBNET +PUBLIC IP +BACKEND +VTEP MAC +VNI +EXPIRES +KIND +NAME +IN RANGE +PROBLEMS\n/;
      expect(shown(unnamed, 160).join('\n')).toMatch(header);
      expect(formatLeaseList(unnamed, short, PLAIN)).toMatch(header);
    });

    it('never truncates a subnet or an IPv4 address', () => {
      expect(shown(single, 50)).toEqual([
        'SUBNET           PUBLIC IP    NAME     IN RANGE',
        '10.244.20.0/24   10.1.10.20   -        yes',
        '10.244.100.0/24  10.1.10.245  bigip-1  no',
        '',
        '2 leases: 1 node, 1 BIG-IP',
      ]);
      expect(shown(dual, 80)).toEqual([
        'SUBNET                               PUBLIC IP                 NAME     IN RANGE',
        '10.244.100.0/24 fd00:10:244:64::/64  10.1.10.245 fd00:10:1::…  bigip-1  no',
        '',
        '1 lease: 1 BIG-IP',
      ]);
    });

    it('prints rows vertically if the table is too wide, with all columns for -o wide', () => {
      expect(shown(single, 40).slice(0, 6)).toEqual([
        'SUBNET     10.244.20.0/24',
        'PUBLIC IP  10.1.10.20',
        'BACKEND    vxlan',
        'VTEP MAC   0a:00:00:00:00:14',
        'EXPIRES    after TTL',
        'KIND       node',
      ]);
      expect(shown([...single].slice(1), 80, true)).toEqual([
        'SUBNET     10.244.100.0/24',
        'PUBLIC IP  10.1.10.245',
        'BACKEND    vxlan',
        'VTEP MAC   00:0c:29:2e:db:2e',
        'VNI        -',
        'EXPIRES    never',
        'KIND       bigip',
        'NAME       bigip-1',
        'IN RANGE   no',
        'PROBLEMS   -',
        'TTL        -',
        `KEY        ${PREFIX}/subnets/${BIGIP_KEY}`,
        '',
        '1 lease: 1 BIG-IP',
      ]);
    });

    it('says when a lease expires, in place of the word that scripts get', () => {
      const rows = rowsOf(shown(single, 200).join('\n')).slice(0, 3);
      expect(rows.map((row) => row[5])).toEqual(['EXPIRES', 'after TTL', 'never']);
    });

    it('ends with the number of leases and of leases with problems', () => {
      const leases = [node(20), node(21), node(1, {}, 'bigip'), bigipReservation];
      expect(shown(leasesOf({ leases }), 200).at(-1)).toBe(
        '4 leases: 2 nodes, 1 BIG-IP, 1 unreadable lease (1 with problems)',
      );
    });
  });

  it.each([
    [{ wide: false, ttl: true, emptyMessage: 'No leases found in a store' }, ['TTL']],
    [{ wide: true, ttl: false, emptyMessage: 'No leases found in a store' }, ['TTL', 'KEY']],
    [{ wide: true, ttl: true, emptyMessage: 'No leases found in a store' }, ['TTL', 'KEY']],
    [short, []],
  ])('with the options %j, adds the columns %j', (options, columns) => {
    const [header] = rowsOf(
      formatLeaseList(leasesOf({ leases: [bigipReservation] }), options, PLAIN),
    );
    expect(header?.slice(10)).toEqual(columns);
  });

  it.each([
    [86_399, '23h59m'],
    [3600, '1h00m'],
    [3599, '59m59s'],
    [61, '1m01s'],
    [59, '59s'],
    [0, '0s'],
    [null, '-'],
  ])('shows %s seconds as %s', (ttl, shown) => {
    const leases = [{ ...node(20), ttl }];
    const [, row] = rowsOf(
      formatLeaseList(
        leasesOf({ leases }),
        { wide: true, ttl: true, emptyMessage: 'No leases found in a store' },
        PLAIN,
      ),
    );
    expect(row?.slice(10)).toEqual([shown, `${PREFIX}/subnets/10.244.20.0-24`]);
  });

  it('never prints control characters', () => {
    const leases = [node(20, { BackendType: NASTY }), node(1, {}, NASTY)];
    const text = formatLeaseList(
      leasesOf({ leases }),
      { wide: true, ttl: true, emptyMessage: 'No leases found in a store' },
      PLAIN,
    );
    expect(text).not.toContain('\u001b');
    expect(text).not.toContain('\u202e');
    expect(text.split(SHOWN).length).toBeGreaterThan(4);
  });

  it('prints a message instead of an empty table', () => {
    expect(formatLeaseList([], short, PLAIN)).toBe('No leases found in a store');
  });
});

describe('the JSON list of leases', () => {
  it('has every field, and null for the fix of a problem that has none', () => {
    const leases = [node(20, {}, '10.244.20.7-24')];
    const key = `${PREFIX}/subnets/10.244.20.7-24`;
    expect(leaseListToJson(leasesOf({ leases }))).toEqual([
      {
        subnet: '10.244.20.0/24',
        ipv6Subnet: null,
        publicIP: '10.1.10.20',
        publicIPv6: null,
        backendType: 'vxlan',
        vtepMAC: '0a:00:00:00:00:14',
        vtepMACv6: null,
        vni: null,
        expires: true,
        ttl: null,
        kind: 'node',
        name: null,
        node: null,
        inAllocationRange: true,
        key,
        problems: [
          {
            rule: 'lease-host-bits',
            severity: 'warning',
            message:
              "The subnet of lease 10.244.20.7-24 has host bits set, so the kernel rejects flannel's route to it.",
            key,
            fix: null,
          },
        ],
      },
    ]);
  });
});
