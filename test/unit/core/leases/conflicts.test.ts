import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatLeaseKey } from '../../../../src/core/flannel/lease-key.ts';
import { checkLeasesForConflicts } from '../../../../src/core/leases/conflicts.ts';
import { clearHostBits, formatSubnet, subnetsOverlap } from '../../../../src/util/net/address.ts';
import { buildSnapshot, node } from '../../snapshots.ts';

interface Named {
  readonly name: string;
  readonly value?: object;
}

function listConflicts(leases: readonly Named[]) {
  const stored = leases.map(({ name, value }, i) => node(i + 1, value ?? {}, name));
  return checkLeasesForConflicts(buildSnapshot({ leases: stored }).leases).map(
    ([lease, { rule, message }]) => `${lease.name} ${rule}: ${message}`,
  );
}

const dual = (n: number, v6: string) => `10.244.${n}.0-24&fd00:10:244:${v6}::-64`;
const OVERLAP = 'Nodes have two routes to the same addresses, and only one of them is correct.';

describe('checkLeasesForConflicts', () => {
  it('reports leases that overlap only in IPv6', () => {
    expect(listConflicts([{ name: dual(20, '20') }, { name: dual(21, '20') }])).toEqual([
      `${dual(21, '20')} subnets-overlap: Lease ${dual(21, '20')} overlaps lease ${dual(20, '20')}. ${OVERLAP}`,
    ]);
  });

  it('reports an overlap in both address families once', () => {
    const second = '10.244.20.128-25&fd00:10:244:20:8000::-65';
    expect(listConflicts([{ name: dual(20, '20') }, { name: second }])).toEqual([
      `${second} subnets-overlap: Lease ${second} overlaps lease ${dual(20, '20')}. ${OVERLAP}`,
    ]);
  });

  it('reports a shared IPv6 address and a shared IPv6 VTEP MAC', () => {
    const value = { PublicIPv6: 'fd00::1', BackendV6Data: { VtepMAC: '0a:00:00:00:01:01' } };
    const [first, second] = [dual(20, '20'), dual(21, '21')];
    expect(
      listConflicts([
        { name: first, value },
        { name: second, value },
      ]),
    ).toEqual([
      `${second} public-ip-shared: Leases ${second} and ${first} have the same public IPv6 address.`,
      `${second} vtep-mac-shared: Leases ${second} and ${first} have the same IPv6 VTEP MAC.`,
    ]);
  });

  it('ignores a key that is not a subnet', () => {
    const value = { PublicIP: '10.1.10.9' };
    expect(
      listConflicts([
        { name: 'bigip', value },
        { name: '10.244.20.0-24', value },
      ]),
    ).toEqual([]);
  });
});

describe('overlap detection', () => {
  const subnets = fc.uniqueArray(
    fc
      .record({ base: fc.integer({ min: 0, max: 255 }), length: fc.integer({ min: 20, max: 26 }) })
      .map(({ base, length }) =>
        clearHostBits({ family: 4, base: (10n << 24n) + BigInt(base * 64), length }),
      ),
    { maxLength: 10, selector: formatSubnet },
  );

  it('reports exactly the leases that lie inside a larger lease', async () => {
    await fc.assert(
      fc.property(subnets, (list) => {
        const inside = list.filter((lease) =>
          list.some((other) => other.length < lease.length && subnetsOverlap(lease, other)),
        );
        const leases = list.map((subnet) => ({ name: formatLeaseKey([subnet]) }));
        const conflicts = listConflicts(leases).filter((text) => text.includes('subnets-overlap'));
        expect(conflicts.map((text) => text.split(' ')[0]).sort()).toEqual(
          inside.map((subnet) => formatLeaseKey([subnet])).sort(),
        );
      }),
    );
  });
});
