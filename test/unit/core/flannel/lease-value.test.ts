import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type LeaseValue,
  parseBackendData,
  parseLeaseDocument,
  parseLeaseValue,
} from '../../../../src/core/flannel/lease.ts';
import { buildReservation, matchesReservation } from '../../../../src/core/leases/bigip-lease.ts';
import type { TunnelBigIp } from '../../../../src/core/site/site.ts';
import { formatAddress } from '../../../../src/util/net/address.ts';
import { ipv4Value, ipv6Value, macText } from '../../addresses.ts';
import { buildSite, DUAL_BIGIP, DUAL_NETWORK, RESERVATION } from '../../snapshots.ts';

const [bigip] = buildSite().bigips as [TunnelBigIp];
const [dualBigip] = buildSite({ network: DUAL_NETWORK, bigips: [DUAL_BIGIP] }).bigips as [
  TunnelBigIp,
];

function read(text: string): LeaseValue {
  const value = parseLeaseValue(text);
  if (typeof value === 'string') throw new Error(`${text}: ${value}`);
  return value;
}

describe('the value of a reservation', () => {
  it('has exactly these bytes', () => {
    expect(JSON.stringify(buildReservation(bigip, null))).toBe(
      '{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}}',
    );
  });

  it('of a dual-stack BIG-IP has both families', () => {
    expect(JSON.stringify(buildReservation(dualBigip, null))).toBe(
      '{"PublicIP":"10.1.10.245","PublicIPv6":"fd00:10:1::245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"},"BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}',
    );
  });

  it('round-trips through the parser', async () => {
    const side = { ip: ipv4Value, ipv6: ipv6Value, mac: macText, macv6: macText };
    await fc.assert(
      fc.property(fc.record(side), fc.boolean(), ({ ip, ipv6, mac, macv6 }, dual) => {
        const changedBigip: TunnelBigIp = {
          ...bigip,
          ipv4: { ...bigip.ipv4, publicIP: { family: 4, value: ip }, vtepMAC: mac },
          ipv6: dual
            ? {
                subnet: { family: 6, base: 0n, length: 64 },
                publicIP: { family: 6, value: ipv6 },
                vtepMAC: macv6,
                selfIP: null,
              }
            : null,
        };
        const document = buildReservation(changedBigip, null);
        const value = read(JSON.stringify(document));
        expect(value).toEqual({
          publicIPs: [{ family: 4, value: ip }, ...(dual ? [{ family: 6, value: ipv6 }] : [])],
          backendType: 'vxlan',
          vtepMAC: mac,
          vtepMACv6: dual ? macv6 : null,
          vni: null,
        });
        expect(parseLeaseDocument(JSON.stringify(document))).toEqual(document);
        expect(matchesReservation(value, changedBigip)).toBe(true);
      }),
    );
  });
});

describe('a lease value in etcd', () => {
  it.each([
    ['the very text', RESERVATION],
    [
      'another order of keys',
      '{"BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"},"BackendType":"vxlan","PublicIP":"10.1.10.245"}',
    ],
    ['white space', JSON.stringify(JSON.parse(RESERVATION), null, '\t')],
    ['a MAC in upper case', RESERVATION.replace('00:0c:29:2e:db:2e', '00:0C:29:2E:DB:2E')],
    ['a MAC with dashes', RESERVATION.replace('00:0c:29:2e:db:2e', '00-0c-29-2e-db-2e')],
    ['a VNI', RESERVATION.replace('{"VtepMAC"', '{"VNI":1,"VtepMAC"')],
    [
      'IPv6 fields that are null',
      RESERVATION.replace('}}', '},"PublicIPv6":null,"BackendV6Data":null}'),
    ],
    [
      'keys in another case',
      RESERVATION.replace('PublicIP', 'publicip').replace('VtepMAC', 'vtepmac'),
    ],
    ['an unknown key', RESERVATION.replace('{"PublicIP"', '{"Note":"ours","PublicIP"')],
  ])('matches the reservation with %s', (_, text) => {
    expect(matchesReservation(read(text), bigip)).toBe(true);
  });

  it.each([
    ['another public IP', RESERVATION.replace('10.245', '10.246')],
    ['no public IP', RESERVATION.replace('"PublicIP":"10.1.10.245",', '')],
    ['another MAC', RESERVATION.replace('db:2e', 'db:2f')],
    ['no MAC', RESERVATION.replace('"VtepMAC":"00:0c:29:2e:db:2e"', '')],
    ['another backend', RESERVATION.replace('vxlan', 'host-gw')],
    ['a public IPv6', RESERVATION.replace('}}', '},"PublicIPv6":"fd00::1"}')],
    ['IPv6 data', RESERVATION.replace('}}', '},"BackendV6Data":{"VtepMAC":"00:0c:29:2e:db:2f"}}')],
  ])('does not match the reservation with %s', (_, text) => {
    expect(matchesReservation(read(text), bigip)).toBe(false);
  });

  it('does not match a dual-stack reservation if it is IPv4-only', () => {
    expect(matchesReservation(read(RESERVATION), dualBigip)).toBe(false);
  });

  it('is parsed with its VNI, and the last duplicate key wins', () => {
    const text =
      '{"PublicIP":"10.1.10.1","publicip":"10.1.10.2","PublicIP":"10.1.10.3","BackendType":"vxlan","BackendData":{"VNI":7,"VtepMAC":"0A-00-00-00-00-01"}}';
    expect(read(text)).toEqual({
      publicIPs: [{ family: 4, value: 0x0a010a03n }],
      backendType: 'vxlan',
      vtepMAC: '0a:00:00:00:00:01',
      vtepMACv6: null,
      vni: 7,
    });
    expect(parseLeaseDocument(text)).toEqual({
      PublicIP: '10.1.10.3',
      publicip: '10.1.10.2',
      BackendType: 'vxlan',
      BackendData: { VNI: 7, VtepMAC: '0A-00-00-00-00-01' },
    });
  });

  it("is parsed identically by the fast path for flanneld's format and by the full parser", async () => {
    const parts = fc.record({
      PublicIP: fc.oneof(
        ipv4Value.map((value) => formatAddress(4, value)),
        fc.constantFrom('010.1.10.1', '10.1.10.256', '10.1.10', ''),
      ),
      PublicIPv6: fc.option(fc.constant(null), { nil: undefined }),
      BackendType: fc.constantFrom('vxlan', 'host-gw', 'udp', ''),
      BackendData: fc.record(
        {
          VNI: fc.oneof(fc.nat(2 ** 25), fc.constantFrom(99_999_999, 1e20, -1, 1.5)),
          VtepMAC: fc.oneof(macText, fc.constantFrom('00:0c:29', '00-0c-29-2e-db-2e', '')),
        },
        { requiredKeys: ['VtepMAC'] },
      ),
      BackendV6Data: fc.option(fc.constant(null), { nil: undefined }),
    });
    await fc.assert(
      fc.property(parts, (value) => {
        const text = JSON.stringify(value);
        expect(parseLeaseValue(text)).toEqual(parseLeaseValue(` ${text}`));
      }),
    );
  });

  it.each([
    ['', 'the value is empty'],
    [' ', 'the value is not valid JSON'],
    ['{“PublicIP”:1}', 'the value is not valid JSON'],
    [`${RESERVATION},`, 'the value is not valid JSON'],
    ['[]', 'the value is not a JSON object'],
    ['null', 'the value is not a JSON object'],
    ['"x"', 'the value is not a JSON object'],
    ['{"PublicIP":"10.1.10"}', 'PublicIP must be an IP address, not "10.1.10"'],
    ['{"PublicIP":"fd00::1"}', 'PublicIP must be an IPv4 address, not the IPv6 address "fd00::1"'],
    ['{"PublicIPv6":"x"}', 'PublicIPv6 must be an IP address, not "x"'],
    ['{"BackendType":1}', 'BackendType must be a string, not 1'],
    [
      `{"Note":${'['.repeat(10_000)}${']'.repeat(10_000)}}`,
      'the value is nested more than 64 levels deep',
    ],
  ])('%.40s cannot be read: %s', (text, reason) => {
    expect(parseLeaseValue(text)).toBe(reason);
  });

  it.each([
    ['no BackendData', '{"PublicIP":"10.1.10.1","BackendType":"vxlan"}'],
    ['BackendData null', '{"PublicIP":"10.1.10.1","BackendType":"vxlan","BackendData":null}'],
    ['a list', '{"PublicIP":"10.1.10.1","BackendType":"vxlan","BackendData":[1]}'],
    [
      'a MAC that is too short',
      '{"PublicIP":"10.1.10.1","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29"}}',
    ],
  ])('has no MAC with %s', (_, text) => {
    expect(read(text)).toEqual({
      publicIPs: [{ family: 4, value: 0x0a010a01n }],
      backendType: 'vxlan',
      vtepMAC: null,
      vtepMACv6: null,
      vni: null,
    });
  });

  it('keeps a key like __proto__ as an ordinary one', () => {
    const document = parseLeaseDocument('{"__proto__":{"polluted":true},"BackendType":"vxlan"}');
    expect(Object.keys(document as object)).toEqual(['__proto__', 'BackendType']);
    expect('polluted' in {}).toBe(false);
  });
});

describe("a Node's backend-data annotation", () => {
  const nestField = (depth: number) =>
    `{"VNI":7,"Note":${'['.repeat(depth)}${']'.repeat(depth)},"VtepMAC":"0A:58:0A:F4:01:01"}`;

  it('keeps its MAC and VNI if an unrelated field exceeds the nesting limit', () => {
    expect(parseBackendData(nestField(70))).toEqual({ vtepMAC: '0a:58:0a:f4:01:01', vni: 7 });
  });

  it.each([
    ['is invalid JSON', nestField(70).slice(0, -1)],
    ['is larger than Kubernetes allows', nestField(140_000)],
  ])('has no MAC or VNI if it %s', (_, text) => {
    expect(parseBackendData(text)).toEqual({ vtepMAC: null, vni: null });
  });
});
