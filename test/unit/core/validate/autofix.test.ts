import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { applyAutomaticFixes, checkDocument } from '../../../../src/core/validate/document.ts';
import type { Subnet } from '../../../../src/util/net/address.ts';
import { parseSubnet } from '../../../../src/util/net/address.ts';
import { DUAL, edited, ROUTED_PAIR, SITE } from '../site/rules/sites.ts';

const RESERVED = [parseSubnet('10.244.100.0/24')].filter(
  (subnet): subnet is Subnet => subnet !== null,
);
const RESERVED6 = [parseSubnet('fd00:10:244:64::/64')].filter(
  (subnet): subnet is Subnet => subnet !== null,
);

function lines(...texts: readonly string[]): string {
  return `${texts.join('\n')}\n`;
}

describe('--fix on a standalone network config with a reserved BIG-IP subnet', () => {
  it.each([
    [
      'adds the range to one line',
      '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
      '{"Network":"10.244.0.0/16", "SubnetMin": "10.244.1.0", "SubnetMax": "10.244.99.0","Backend":{"Type":"vxlan"}}',
    ],
    [
      'adds the range in lines of its own, indented alike',
      lines('{', '\t"Backend": { "Type": "vxlan" },', '\t"Network": "10.244.0.0/16"', '}'),
      lines(
        '{',
        '\t"Backend": { "Type": "vxlan" },',
        '\t"Network": "10.244.0.0/16",',
        '\t"SubnetMin": "10.244.1.0",',
        '\t"SubnetMax": "10.244.99.0"',
        '}',
      ),
    ],
    [
      'updates the existing range bound and adds the missing one',
      lines(
        '{',
        '  "Network": "10.244.0.0/16",',
        '  "SubnetMax": "10.244.200.0",',
        '  "Backend": {"Type":"vxlan"}',
        '}',
      ),
      lines(
        '{',
        '  "Network": "10.244.0.0/16",',
        '  "SubnetMin": "10.244.1.0",',
        '  "SubnetMax": "10.244.99.0",',
        '  "Backend": {"Type":"vxlan"}',
        '}',
      ),
    ],
    [
      'preserves CRLF line endings',
      '{\r\n  "Network": "10.244.0.0/16",\r\n  "Backend": {"Type":"vxlan"}\r\n}\r\n',
      '{\r\n  "Network": "10.244.0.0/16",\r\n  "SubnetMin": "10.244.1.0",\r\n  "SubnetMax": "10.244.99.0",\r\n  "Backend": {"Type":"vxlan"}\r\n}\r\n',
    ],
    [
      'corrects the case of keys at every depth',
      '{"network":"10.244.0.0/16","subnetmax":"10.244.9.0","BACKEND":{"type":"vxlan","directRouting":false}}',
      '{"Network":"10.244.0.0/16","SubnetMax":"10.244.9.0","Backend":{"Type":"vxlan","DirectRouting":false}}',
    ],
    [
      'clears host bits',
      '{"Network":"10.244.7.9/16","SubnetMax":"10.244.9.0","Backend":{"Type":"vxlan"}}',
      '{"Network":"10.244.0.0/16","SubnetMax":"10.244.9.0","Backend":{"Type":"vxlan"}}',
    ],
    [
      'corrects a range error that host bits concealed',
      '{"Network":"10.244.7.9/16","SubnetMax":"10.244.255.0","Backend":{"Type":"vxlan"}}',
      '{"Network":"10.244.0.0/16", "SubnetMin": "10.244.1.0","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}',
    ],
  ])('%s', (_, before, after) => {
    expect(applyAutomaticFixes(before, 'net-conf.json', { reserved: RESERVED }).text).toBe(after);
  });

  it.each([
    [
      'a misspelt key, whose meaning is a guess',
      '{"Network":"10.244.0.0/16","SubnetMaks":"10.244.9.0","Backend":{"Type":"vxlan"}}',
    ],
    [
      'a key that stands twice',
      '{"Network":"10.244.0.0/16","SubnetMax":"10.244.9.0","SubnetMax":"10.244.200.0","Backend":{"Type":"vxlan"}}',
    ],
    [
      'two spellings of a key',
      '{"Network":"10.244.0.0/16","subnetMax":"10.244.9.0","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}',
    ],
    [
      'escapes in a value',
      '{"Network":"10.244.7.9\\u002f16","SubnetMax":"10.244.9.0","Backend":{"Type":"vxlan"}}',
    ],
    ['a network without room', '{"Network":"10.244.100.0/24","Backend":{"Type":"vxlan"}}'],
    ['broken JSON', '{"network":'],
  ])('does not change %s', (_, text) => {
    expect(applyAutomaticFixes(text, 'net-conf.json', { reserved: RESERVED }).text).toBe(text);
  });
});

describe('--fix in ConfigMaps', () => {
  it('edits the block inside the manifest', () => {
    const head = ['apiVersion: v1', 'kind: ConfigMap', 'data:', '  net-conf.json: | # flannel'];
    const before = lines(
      ...head,
      '    {',
      '      "network": "10.244.0.0/16",',
      '      "Backend": {"Type":"vxlan"}',
      '    }',
    );
    const after = lines(
      ...head,
      '    {',
      '      "Network": "10.244.0.0/16",',
      '      "SubnetMin": "10.244.1.0",',
      '      "SubnetMax": "10.244.99.0",',
      '      "Backend": {"Type":"vxlan"}',
      '    }',
    );
    expect(applyAutomaticFixes(before, 'cm.yaml', { reserved: RESERVED }).text).toBe(after);
  });

  it('keeps the quotes and escapes of a string', () => {
    const config = '{"network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
    const fixed =
      '{"Network":"10.244.0.0/16", "SubnetMin": "10.244.1.0", "SubnetMax": "10.244.99.0","Backend":{"Type":"vxlan"}}';
    const manifest = (text: string) =>
      JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', data: { 'net-conf.json': text } });
    expect(applyAutomaticFixes(manifest(config), 'cm.json', { reserved: RESERVED }).text).toBe(
      manifest(fixed),
    );
  });
});

describe('--fix in site files', () => {
  it.each([
    [
      'keeps comments, order and style',
      edited(SITE, [
        ['  SubnetMin: 10.244.10.0\n  SubnetMax: 10.244.99.0\n', ''],
        ['Network: 10.244.0.0/16', 'Network: 10.244.0.0/16   # 全部 pods'],
      ]),
      edited(SITE, [
        ['Network: 10.244.0.0/16', 'Network: 10.244.0.0/16   # 全部 pods'],
        ['10.244.10.0', '10.244.1.0'],
      ]),
    ],
    [
      'writes into a flow mapping',
      'apiVersion: flannel-bigip/v1\nkind: Site\nname: a\nnetwork: { Network: 10.244.0.0/16, Backend: { type: vxlan } }\nbigips: [{ name: b, subnet: 10.244.100.0/24, publicIP: 10.1.1.1, vtepMAC: 00:0c:29:2e:db:2e }]\n',
      'apiVersion: flannel-bigip/v1\nkind: Site\nname: a\nnetwork: { Network: 10.244.0.0/16, SubnetMin: 10.244.1.0, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }\nbigips: [{ name: b, subnet: 10.244.100.0/24, publicIP: 10.1.1.1, vtepMAC: 00:0c:29:2e:db:2e }]\n',
    ],
    [
      "clears host bits of a BIG-IP's subnet",
      edited(SITE, [['subnet: 10.244.100.0/24', 'subnet: "10.244.100.7/24" # unit 1']]),
      edited(SITE, [['subnet: 10.244.100.0/24', 'subnet: "10.244.100.0/24" # unit 1']]),
    ],
    [
      'quotes IPv6 addresses that it adds',
      edited(DUAL, [
        ['  IPv6SubnetMin: "fd00:10:244:10::"\n  IPv6SubnetMax: "fd00:10:244:63::"\n', ''],
      ]),
      edited(DUAL, [
        ['fd00:10:244:10::', 'fd00:10:244:65::'],
        ['fd00:10:244:63::', 'fd00:10:244:ffff::'],
      ]),
    ],
    [
      'adds the range at the end of a file without a last line break',
      'apiVersion: flannel-bigip/v1\nkind: Site\nname: a\nbigips: [{ name: b, subnet: 10.244.100.0/24, publicIP: 10.1.1.1, vtepMAC: 00:0c:29:2e:db:2e }]\nnetwork:\n  Backend: { Type: vxlan }\n  Network: 10.244.0.0/16',
      'apiVersion: flannel-bigip/v1\nkind: Site\nname: a\nbigips: [{ name: b, subnet: 10.244.100.0/24, publicIP: 10.1.1.1, vtepMAC: 00:0c:29:2e:db:2e }]\nnetwork:\n  Backend: { Type: vxlan }\n  Network: 10.244.0.0/16\n  SubnetMin: 10.244.1.0\n  SubnetMax: 10.244.99.0',
    ],
  ])('%s', (_, before, after) => {
    expect(applyAutomaticFixes(before, 'site.yaml', {}).text).toBe(after);
    expect(checkDocument(after, 'site.yaml').site).not.toBeNull();
  });

  it('does not fix ignored findings', () => {
    const text = `${edited(SITE, [['SubnetMax', 'subnetMax']])}ignore: [{ rule: key-case, reason: old reader }]\n`;
    expect(applyAutomaticFixes(text, 'site.yaml', {}).text).toBe(text);
  });
});

describe('--fix in a repository with files of other tools', () => {
  const BACKEND = '"backend":{"type":"vxlan"}';
  const site = (head: string) =>
    `${head}network: { network: 10.244.7.1/16, Backend: { Type: vxlan } }\n`;

  it.each([
    ['a lone network', 'a.json', '{"network":"10.41.7.21/24"}'],
    ['a network with the keys of others', 'a.json', `{"network":"10.41.7.21/24",${BACKEND},"x":1}`],
    ['a backend of others', 'a.json', '{"network":"10.41.7.21/24","backend":{"type":"s3"}}'],
    ["Terraform's variables", 'a.tfvars.json', `{"network":"10.41.7.21/24",${BACKEND}}`],
    ["Ansible's variables", 'all.yml', 'network: 10.41.7.21/24\nbackend: { type: vxlan }\n'],
    ['a mapping like that of a site', 'all.yml', site('')],
  ])('leaves %s alone, which validate -r skips', (_, name, text) => {
    expect(applyAutomaticFixes(text, name, {}).text).toBe(text);
    expect(checkDocument(text, name).isRecognised).toBe(false);
  });

  it('does not edit a site file without the flannel-bigip apiVersion', () => {
    const text = site('apiVersion: v1\nkind: Site\n');
    expect(applyAutomaticFixes(text, 'all.yml', {}).text).toBe(text);
  });

  it.each([
    ['its name', 'k/net-conf.json', '{"network":"10.244.7.1/16","x":1}'],
    ['its backend', 'a.json', `{"network":"10.244.7.1/16",${BACKEND}}`],
    ['its other keys', 'a.json', '{"network":"10.244.7.1/16","subnetlen":25}'],
    ["flannel's spelling in YAML", 'a.yml', 'Network: 10.244.7.1/16\nSubnetLen: 25\n'],
    ['the apiVersion of a site', 'a.yml', site('apiVersion: flannel-bigip/v1\n')],
  ])('recognises flannel configuration by %s', (_, name, text) => {
    expect(applyAutomaticFixes(text, name, {}).text).toContain('10.244.0.0/16');
  });
});

describe('--fix on arbitrary configs', () => {
  const address = fc.tuple(fc.nat(255), fc.nat(255)).map(([a, b]) => `10.244.${a}.${b}`);
  const key = (name: string) => fc.constantFrom(name, name.toLowerCase(), name.toUpperCase());
  const config = fc
    .record({
      network: fc.tuple(
        key('Network'),
        address.map((ip) => `${ip}/16`),
      ),
      min: fc.option(fc.tuple(key('SubnetMin'), address)),
      max: fc.option(fc.tuple(key('SubnetMax'), address)),
      backend: fc.tuple(key('Backend'), fc.tuple(key('Type'), fc.constantFrom('vxlan', 'udp'))),
    })
    .map(({ network, min, max, backend: [name, [type, value]] }) =>
      Object.fromEntries([
        network,
        ...(min ? [min] : []),
        ...(max ? [max] : []),
        [name, { [type]: value }],
      ]),
    );
  const errorsOf = (text: string) =>
    checkDocument(text, 'n.json', { reserved: [...RESERVED, ...RESERVED6] }).findings.filter(
      ({ severity }) => severity === 'error',
    ).length;

  it('is idempotent, adds no errors, and adds only the range keys', async () => {
    await fc.assert(
      fc.property(config, fc.constantFrom(0, 2), (value, indent) => {
        const text = JSON.stringify(value, null, indent);
        const fixed = applyAutomaticFixes(text, 'n.json', { reserved: RESERVED }).text;
        expect(applyAutomaticFixes(fixed, 'n.json', { reserved: RESERVED }).text).toBe(fixed);
        expect(errorsOf(fixed)).toBeLessThanOrEqual(errorsOf(text));
        const added = Object.keys(JSON.parse(fixed)).filter(
          (name) => !Object.keys(value).some((old) => old.toLowerCase() === name.toLowerCase()),
        );
        expect(added.filter((name) => !['SubnetMin', 'SubnetMax'].includes(name))).toEqual([]);
      }),
      { numRuns: 500 },
    );
  });
});

describe("--fix on a BIG-IP's subnet with host bits", () => {
  it.each([
    ['10.244.100.0/24', '10.244.100.10/16'],
    ['10.244.100.0/24', '10.244.100.10/8'],
    ['fd00:10:244:64::/64', 'fd00:10:244:64::10/48'],
  ])('writes %s for the self IP %s', (subnet, selfIP) => {
    expect(applyAutomaticFixes(edited(DUAL, [[subnet, selfIP]]), 'site.yaml', {}).text).toBe(DUAL);
  });

  const findFix = (text: string) =>
    checkDocument(text, 'site.yaml').findings.find(({ rule }) => rule === 'host-bits')?.fix;

  it.each([
    ['10.244.200.10/17', '10.244.128.0/17'],
    ['10.244.100.10/23', '10.244.100.0/23'],
    ['10.244.100.130/25', '10.244.100.128/25'],
    ['10.1.10.245/16', '10.1.0.0/16'],
  ])('keeps the mask of %s', (input, subnet) => {
    expect(findFix(SITE.replace('10.244.100.0/24', input))).toBe(`Change it to ${subnet}.`);
  });

  it('keeps the mask of a key of gateways, which is no self IP', () => {
    const gateways = '10.1.10.245, gateways: { 10.244.100.10/16: 10.1.10.1 }';
    expect(findFix(ROUTED_PAIR.replace('10.1.10.245', gateways))).toBe(
      'Change it to 10.244.0.0/16.',
    );
  });
});
