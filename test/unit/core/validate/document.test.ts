import { describe, expect, it } from 'vitest';
import { applyFieldUpdates } from '../../../../src/commands/init/pure/fill.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { DUAL, edited, SITE, STANDALONE_CONFIG } from '../site/rules/sites.ts';

const asJson = (value: unknown) => JSON.stringify(value, null, 2);
const siteDocument = {
  apiVersion: 'flannel-bigip/v1',
  kind: 'Site',
  name: 'site-a',
  network: { Backend: { Type: 'vxlan' }, SubnetMax: '10.244.99.0', Network: '10.244.0.0/16' },
};

/** Its kind, the name of its site, and the rules that it breaks. */
function summary(text: string, fileName: string): string {
  const { kind, site, findings } = checkDocument(text, fileName);
  return [kind ?? 'unknown', site?.name ?? '-', ...findings.map(({ rule }) => rule)].join(' ');
}

it('alternative notations of a value produce the same site', () => {
  const digest = Array.from({ length: 32 }, (_, i) => `${i + 10}`);
  const site = (values: Record<'network' | 'subnet' | 'url' | 'fingerprint', string>) => `
apiVersion: flannel-bigip/v1
kind: Site
name: site-a
network: { Network: ${values.network}, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    subnet: ${values.subnet}
    publicIP: 10.1.10.245
    management: { url: "${values.url}", fingerprint: "${values.fingerprint}" }
`;
  const clean = checkDocument(
    site({
      network: '10.244.0.0/16',
      subnet: '10.244.100.0/24',
      url: 'https://10.1.1.245',
      fingerprint: digest.join(':'),
    }),
    'site.yaml',
  );
  const typed = checkDocument(
    site({
      network: '10.244.0.0/255.255.0.0',
      subnet: '10.244.100.0-24',
      url: '10.1.1.245/tmui/login.jsp',
      fingerprint: `sha256 Fingerprint=${digest.join('')}`,
    }),
    'site.yaml',
  );
  expect(clean.site?.name).toBe('site-a');
  const valuesOf = (site: Site | null) => ({
    ...site,
    bigips: site?.bigips.map(({ entry: _, ...values }) => values),
  });
  expect(typed.findings).toEqual([]);
  expect(valuesOf(typed.site)).toEqual(valuesOf(clean.site));
});

describe('a document', () => {
  it.each([
    ['a site in YAML', SITE, 'site.yaml', 'site site-a'],
    ['a site in JSON', asJson(siteDocument), 'site.json', 'site site-a'],
    ['a site in JSON under a name for YAML', asJson(siteDocument), 'site.yml', 'site site-a'],
    [
      'a site as a YAML flow mapping',
      asJson(siteDocument).replaceAll('"', ''),
      'site.yaml',
      'site site-a',
    ],
    ['a site from standard input', SITE, '-', 'site site-a'],
    ['a site with CRLF', SITE.replaceAll('\n', '\r\n'), 'site.yaml', 'site site-a'],
    ['a site with a byte-order mark in YAML', `\ufeff${SITE}`, 'site.yaml', 'site site-a'],
    [
      'a site with a byte-order mark in JSON',
      `\ufeff${asJson(siteDocument)}`,
      'site.json',
      'site site-a',
    ],
    ['a bare config', STANDALONE_CONFIG, 'net.json', 'network-config -'],
    ['a bare config of any name', STANDALONE_CONFIG, 'config', 'network-config -'],
    [
      'a bare config in lower case, which flannel reads all the same',
      '{"network":"10.244.0.0/16"}',
      '-',
      'network-config - backend-not-vxlan key-case',
    ],
    [
      'a bare config with a comment, which people have --ignore for',
      '{"Network":"10.244.0.0/16","Comment":"of the lab"}',
      'net.json',
      'network-config - backend-not-vxlan unknown-key',
    ],
    [
      'a bare config with a comment in YAML',
      'Network: 10.244.0.0/16\nComment: of the lab\n',
      'net.yaml',
      'network-config - backend-not-vxlan unknown-key',
    ],
    [
      'a bare config whose only key is misspelt',
      '{"Netwrok":"10.244.0.0/16"}',
      'net.json',
      'network-config - unknown-key',
    ],
    [
      'a site beside a ConfigMap',
      `${SITE}\n---\napiVersion: v1\nkind: ConfigMap\ndata: { net-conf.json: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}' }\n`,
      'all.yaml',
      'manifest -',
    ],
    [
      'a bare config in YAML',
      'Network: 10.244.0.0/16\nBackend:\n  Type: vxlan\n',
      'net.yaml',
      'network-config -',
    ],
    [
      'a bare config as a flow mapping, which flannel cannot read',
      '{Network: 10.244.0.0/16}',
      'net.yaml',
      'network-config - flannel-rejects',
    ],
    [
      'a bare config with a trailing comma under a name for YAML',
      STANDALONE_CONFIG.replace('" }', '" },'),
      'net.yaml',
      'network-config - flannel-rejects',
    ],
    [
      'a bare config in YAML under a name for JSON',
      'Network: 10.244.0.0/16',
      'net.json',
      'network-config - flannel-rejects',
    ],
    [
      'a bare config with a byte-order mark',
      `\ufeff${STANDALONE_CONFIG}`,
      'net.json',
      'network-config - flannel-rejects',
    ],
    [
      'a site in JSON with a trailing comma',
      asJson(siteDocument).replace(/\n}$/, ',\n}'),
      'site.json',
      'unknown - syntax',
    ],
    ['nothing in YAML', '', 'site.yaml', 'unknown - syntax'],
    ['nothing in JSON', '', 'net.json', 'network-config - flannel-rejects'],
    ['a list', '[]', 'net.json', 'network-config - flannel-rejects'],
    ['null', 'null', 'net.json', 'network-config - network-missing'],
    ['a text', '"x"', 'net.json', 'network-config - flannel-rejects'],
  ] as const)('is classified correctly: %s', (_, text, fileName, expected) => {
    expect(summary(text, fileName)).toEqual(expected);
  });

  it('with a syntax error is recognised as a config if it starts with Network', () => {
    const { isRecognised } = checkDocument('{"Network": "10.244.0.0/16",}', 'net.json');
    expect(isRecognised).toBe(true);
  });

  it('that is a site is read in full', () => {
    const { site } = checkDocument(SITE, 'site.yaml');
    expect(site).toEqual({
      name: 'site-a',
      subnetManager: 'etcd',
      cni: 'flannel',
      etcd: { api: 'v3' },
      kubernetes: {},
      network: {
        text: '{"Network":"10.244.0.0/16","SubnetMin":"10.244.10.0","SubnetMax":"10.244.99.0","SubnetLen":24,"Backend":{"Type":"vxlan"}}',
        config: {
          ipv4: {
            family: 4,
            network: { family: 4, base: 0x0af40000n, length: 16 },
            subnetLen: 24,
            subnetMin: 0x0af40a00n,
            subnetMax: 0x0af46300n,
          },
          ipv6: null,
          backendType: 'vxlan',
          vxlan: { vni: 1, port: 0, gbp: false, mtu: 0, directRouting: false },
        },
        pods: [{ family: 4, base: 0x0af40000n, length: 16 }],
      },
      bigips: [
        {
          mode: 'vxlan',
          name: 'bigip-1',
          cis: true,
          podRoutes: false,
          ipv4: {
            subnet: { family: 4, base: 0x0af46400n, length: 24 },
            publicIP: { family: 4, value: 0x0a010af5n },
            vtepMAC: '00:0c:29:2e:db:2e',
            selfIP: { family: 4, value: 0x0af4640an },
          },
          ipv6: null,
          names: {},
          management: null,
          entry: {
            name: 'bigip-1',
            subnet: '10.244.100.0/24',
            publicIP: '10.1.10.245',
            vtepMAC: '00:0c:29:2e:db:2e',
            selfIP: '10.244.100.10',
          },
        },
      ],
    });
  });

  it('prefixes a BIG-IP that has a reserved name with bigip/', () => {
    const { site } = checkDocument(
      edited(SITE, [['- name: bigip-1', '- name: etcd']]),
      'site.yaml',
    );
    expect(site?.bigips.map(({ name }) => name)).toEqual(['bigip/etcd']);
  });

  it('may share BIG-IP settings through a merge key, which init fill does not edit', () => {
    const pair = `${SITE.slice(0, SITE.indexOf('bigips:'))}bigips:
  - &lb
    name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
  - <<: *lb
    name: bigip-2
    publicIP: 10.1.10.246
`;
    const { site, findings } = checkDocument(pair, 'site.yaml');
    expect(findings).toEqual([]);
    expect(site?.bigips.map(({ mode, name }) => [mode, name])).toEqual([
      ['static-routes', 'bigip-1'],
      ['static-routes', 'bigip-2'],
    ]);
    const shared = pair.replace('    publicIP: 10.1.10.246\n', '');
    const fill = { key: 'publicIP', before: '10.1.10.245', after: '10.1.10.246' } as const;
    expect(applyFieldUpdates(shared, 'site.yaml', 1, [fill])).toBe(pair);
  });

  it("keeps the network's keys in the order of the file", () => {
    expect(checkDocument(asJson(siteDocument), 'site.json').site?.network.text).toBe(
      '{"Backend":{"Type":"vxlan"},"SubnetMax":"10.244.99.0","Network":"10.244.0.0/16"}',
    );
  });

  it("is validated for the site file's etcd API, unless an option overrides it", () => {
    const text = edited(SITE, [['SubnetLen: 24', 'EnableIPv6: true']]);
    const rulesFor = (site: string, api?: 'v2' | 'v3') =>
      checkDocument(site, 'site.yaml', { api }).findings.map(({ rule }) => rule);
    const v2 = edited(text, [['v3', 'v2']]);
    expect(rulesFor(text)).toEqual(['flannel-rejects']);
    expect(rulesFor(v2)).toEqual(['ipv6-unread']);
    expect(rulesFor(text, 'v2')).toEqual(['ipv6-unread']);
    expect(rulesFor(v2, 'v3')).toEqual(['flannel-rejects']);
  });

  it('that is a dual-stack site on the v2 store keeps both families', () => {
    const { site, findings } = checkDocument(DUAL, 'site.yaml', { api: 'v2' });
    expect(findings.map(({ rule }) => rule)).toEqual(['ipv6-unread']);
    expect(site?.network.config.ipv6?.network).toEqual({
      family: 6,
      base: 0xfd00_0010_0244n << 80n,
      length: 48,
    });
  });

  it('with an empty bigips key is a valid site without BIG-IPs', () => {
    const { site, findings } = checkDocument(SITE.replace(/(bigips:)[\s\S]*/, '$1\n'), 'site.yaml');
    expect(findings).toEqual([]);
    expect(site?.bigips).toEqual([]);
  });

  it('with keys like __proto__ is rejected without polluting prototypes', () => {
    const text = asJson(siteDocument).replace(
      '{',
      '{ "__proto__": { "polluted": 1 }, "constructor": 1,',
    );
    expect(summary(text, 'site.json')).toEqual('site - unknown-key unknown-key');
    expect('polluted' in {}).toBe(false);
  });

  it.each(['__proto__', 'constructor', 'toString', 'hasOwnProperty'])(
    'with the key %s in its network is rejected',
    (key) => {
      const text = STANDALONE_CONFIG.replace('{', `{ "${key}": 1,`);
      expect(summary(text, 'net.json')).toMatch(/ - unknown-key$/);
    },
  );
});

describe('the kubernetes section of a site file', () => {
  const withKubernetes = (text: string) =>
    checkDocument(`${SITE}kubernetes:\n${text}`, 'site.yaml');

  it('is read', () => {
    const { site } = withKubernetes(
      '  kubeconfig: admin.conf\n  context: a\n  ignoreNodes: "os in (windows), !flannel"\n  nodes: { node-1: 10.1.10.151 }\n',
    );
    expect(site?.kubernetes).toEqual({
      kubeconfig: 'admin.conf',
      context: 'a',
      ignoreNodes: 'os in (windows), !flannel',
      nodes: { 'node-1': '10.1.10.151' },
    });
  });

  it.each([
    ['  ignoreNodes: os in\n', 'wrong-value', '/kubernetes/ignoreNodes'],
    ['  nodes: { a/b: 10.1.10.300 }\n', 'wrong-value', '/kubernetes/nodes/a~1b'],
    ['  nodes: [a]\n', 'wrong-type', '/kubernetes/nodes'],
    ['  kubconfig: x\n', 'unknown-key', '/kubernetes/kubconfig'],
  ])('is rejected at the invalid value: %j', (text, rule, pointer) => {
    const { site, findings } = withKubernetes(text);
    expect(site).toBeNull();
    expect(findings.map((finding) => [finding.rule, finding.path])).toEqual([[rule, pointer]]);
  });
});
