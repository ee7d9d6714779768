import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readManagementSection } from '../../../../../src/core/site/read-management.ts';
import { DEFAULT_DEVICE_NAMES } from '../../../../../src/core/site/site.ts';
import { readDevice } from '../../../../../src/providers/bigip/read-device.ts';
import { createListingClient } from '../../../../../src/providers/bigip/tmsh/as-rest.ts';
import { InvalidListingError } from '../../../../../src/providers/bigip/tmsh/object.ts';
import { parseTmshListing } from '../../../../../src/providers/bigip/tmsh/parse.ts';

describe('the tmsh output of a BIG-IP', () => {
  const read = (text: string) =>
    readDevice(createListingClient(parseTmshListing(text), 0), DEFAULT_DEVICE_NAMES, {
      needsMac: false,
    });

  it('is read with prompts and other lines between', async () => {
    const state = await read(`admin@(bigip)(Active)(/Common)(tmos)# list net tunnels vxlan\r
net tunnels vxlan fl-vxlan {
    flooding-type none
    port otv
}
net tunnels tunnel fl-tunnel {
    key 1
    local-address 10.1.10.245
    profile fl-vxlan
}
net self overlay {
    address 10.244.100.10/16
    allow-service {
        default
        tcp:https
    }
    vlan fl-tunnel
}
net fdb tunnel fl-tunnel {
    records {
        5A:7D:2E:91:0C:44 {
            endpoint 10.1.10.151
        }
    }
}
net fdb tunnel http-tunnel { }
sys db iptunnel.configsync {
    value "enable"
}
Net::Tunnel: fl-tunnel
MAC Address   00:0C:29:2E:DB:2E
`);
    const tunnel = '/Common/fl-tunnel';
    expect(state).toMatchObject({
      configsync: true,
      profile: { path: '/Common/fl-vxlan', port: 8472, flooding: 'none' },
      tunnel: { path: tunnel, key: 1, localAddress: '10.1.10.245', profile: '/Common/fl-vxlan' },
      selfIps: [{ path: '/Common/overlay', vlan: tunnel, allowService: 'default tcp:https' }],
      fdb: [{ mac: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151', description: null }],
      mac: '00:0c:29:2e:db:2e',
    });
  });

  it('is rejected if it is arbitrary text', async () => {
    await fc.assert(
      fc.property(fc.string({ minLength: 1 }), (text) => {
        expect(() => parseTmshListing(text)).toThrow(InvalidListingError);
      }),
    );
  });
});

describe('management', () => {
  const URL_RULE = /is not a valid BIG-IP management URL/;

  it.each([
    ['https://10.1.1.245', 'https://10.1.1.245'],
    ['https://10.1.1.245/', 'https://10.1.1.245'],
    ['HTTPS://Bigip.Example.com:443', 'https://bigip.example.com'],
    ['https://[fd00::1]:8443', 'https://[fd00::1]:8443'],
    ['fd00::1', 'https://[fd00::1]'],
    ['10.1.1.245:8443', 'https://10.1.1.245:8443'],
    ['https://10.1.1.245/tmui/login.jsp', 'https://10.1.1.245'],
    ['10.1.1.245/tmui/login.jsp?msgcode=1&', 'https://10.1.1.245'],
    ['https://10.1.1.245/xui/', 'https://10.1.1.245'],
  ])('accepts the URL %s', (url, taken) => {
    const { management, findings } = readManagementSection({ url }, '/m');
    expect({ url: management?.url, findings }).toEqual({ url: taken, findings: [] });
  });

  it.each([
    'http://10.1.1.245',
    'https://',
    'https://10.1.1.245/mgmt',
    'https://10.1.1.245?x=1',
    '',
  ])('rejects the URL %j', (url) => {
    const { management, findings } = readManagementSection({ url }, '/m');
    expect({ management, findings }).toEqual({
      management: null,
      findings: [expect.objectContaining({ rule: 'wrong-value', path: '/m/url' })],
    });
    expect(findings[0]?.message).toMatch(URL_RULE);
  });

  it.each(['https://user:pw@10.1.1.245', 'user:pw@10.1.1.245'])(
    'rejects the credentials in %j without printing them',
    (url) => {
      const { management, findings } = readManagementSection({ url }, '/m');
      expect(management).toBeNull();
      expect(findings).toMatchObject([
        {
          rule: 'wrong-value',
          path: '/m/url',
          message: 'A BIG-IP management URL must not contain credentials.',
        },
      ]);
    },
  );

  it('accepts object names without a URL', () => {
    const names = { tunnel: 'flannel_vxlan', routeDomain: 2 };
    expect(readManagementSection(names, '/m')).toEqual({ management: null, names, findings: [] });
  });

  it('accepts SHA-256 fingerprints in the formats of openssl, browsers and Windows, and no other digest', () => {
    const octets = Array.from({ length: 32 }, (_, i) => i.toString(16).padStart(2, '0'));
    const digest = octets.join(':');
    const read = (fingerprint: string, overrides = {}) =>
      readManagementSection({ url: 'https://h', fingerprint, ...overrides }, '/m');
    const typed = [
      digest,
      `sha256 Fingerprint=${digest.toUpperCase()}`,
      `SHA256:${digest}`,
      `SHA256 Fingerprint = ${digest}`,
      octets.join(''),
      `\u200e${octets.join(' ')} `,
    ];
    for (const text of typed) {
      expect(read(text).management?.fingerprint).toBe(digest.toUpperCase());
    }
    const sha1 = octets.slice(0, 20).join(':');
    for (const text of [sha1, `sha1 Fingerprint=${sha1}`, `${digest}:00`]) {
      expect(read(text).findings.map(({ path }) => path)).toEqual(['/m/fingerprint']);
    }
    expect(read(digest, { ca: 'ca.pem' }).findings.map(({ path }) => path)).toEqual(['/m/ca']);
  });
});
