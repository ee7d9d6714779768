import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatLeaseKey, parseLeaseKey } from '../../../../src/core/flannel/lease-key.ts';
import { subnetOf } from '../../addresses.ts';

const ipv4 = subnetOf(4, { min: 0, max: 31 });
const ipv6 = subnetOf(6, { min: 0, max: 127 });
const dualKey = fc.tuple(ipv4, ipv6);

describe('a lease key', () => {
  it('round-trips under both flannel versions if it is IPv4-only', async () => {
    await fc.assert(
      fc.property(ipv4, (subnet) => {
        const key = [subnet];
        const text = formatLeaseKey(key);
        expect(parseLeaseKey(text, 'v0.12.0')).toEqual(key);
        expect(parseLeaseKey(text, 'v0.20.0')).toEqual(key);
      }),
    );
  });

  it('round-trips under v0.20 if it is dual-stack, while v0.12 reads only its IPv4 part', async () => {
    await fc.assert(
      fc.property(dualKey, (key) => {
        const text = formatLeaseKey(key);
        expect(parseLeaseKey(text, 'v0.20.0')).toEqual(key);
        expect(parseLeaseKey(text, 'v0.12.0')).toEqual([key[0]]);
      }),
    );
  });

  it('can follow any path', async () => {
    await fc.assert(
      fc.property(dualKey, fc.stringMatching(/^[/a-z]*\/$/), (key, path) => {
        expect(parseLeaseKey(path + formatLeaseKey(key), 'v0.20.0')).toEqual(key);
      }),
    );
  });

  it.each([
    'bigip',
    '10.244.110.0_24',
    '10.244.300.0-24',
    '10.244.1.0-32',
    '10.244.1.0',
    '10.244.1-24',
  ])('is not %s', (text) => {
    expect(parseLeaseKey(text, 'v0.12.0')).toBe(null);
    expect(parseLeaseKey(text, 'v0.20.0')).toBe(null);
  });

  it('is invalid for v0.20 if its IPv6 part is invalid', () => {
    const text = '10.244.100.0-24&fd00::1::-64';
    expect(parseLeaseKey(text, 'v0.20.0')).toBeNull();
    expect(parseLeaseKey(text, 'v0.12.0')).not.toBeNull();
  });
});
