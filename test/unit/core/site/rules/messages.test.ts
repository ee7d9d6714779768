import { describe, expect, it } from 'vitest';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import { DUAL, type Edit, edited, SITE, STANDALONE_CONFIG } from './sites.ts';

function listMessages(base: string, edits: readonly Edit[]) {
  const text = edited(base, edits);
  const { findings } = checkDocument(text, base === STANDALONE_CONFIG ? 'net.json' : 'site.yaml');
  return findings.map(({ rule, message, fix }) => `${rule}: ${message}${fix ? ` ${fix}` : ''}`);
}

const extractRuleIds = (messages: readonly string[]) =>
  messages.map((message) => message.split(':')[0]);

describe('the message of a finding', () => {
  it.each([
    ['SubnetMaks', 'Did you mean SubnetMax?'],
    ['SubnetMxa', 'Did you mean SubnetMax?'],
    ['SubMax', 'Did you mean SubnetMax?'],
    ['IPV6Subnetmax', undefined],
    [
      'Wholly',
      'Use one of these keys: Network, SubnetLen, SubnetMin, SubnetMax, Backend, EnableIPv4, EnableIPv6, IPv6Network, IPv6SubnetLen, IPv6SubnetMin, IPv6SubnetMax, EnableNFTables.',
    ],
  ])('for the config key %s suggests: %s', (key, fix) => {
    const messages = listMessages(STANDALONE_CONFIG, [['"Backend"', `"${key}": null, "Backend"`]]);
    expect(messages.filter((message) => message.startsWith('unknown-key'))).toEqual(
      fix === undefined
        ? []
        : [`unknown-key: Unknown key "${key}". flannel silently ignores it. ${fix}`],
    );
  });

  it('for a misspelt backend suggests the spelling, and not static routes', () => {
    expect(listMessages(SITE, [['{ Type: vxlan }', '{ Type: vxlna }']])).toEqual([
      expect.stringMatching(/^flannel-rejects: .* Did you mean vxlan\?$/),
    ]);
  });

  it.each(['host-gw', 'udp', 'wireguard', 'ipip'])(
    'for a tunnel with the backend %s suggests static routes, which are valid',
    (type) => {
      const backend: Edit = ['{ Type: vxlan }', `{ Type: ${type} }`];
      expect(listMessages(SITE, [backend])).toEqual([
        expect.stringMatching(
          /^backend-not-vxlan: .*\. Change the entry for bigip-1 to \{ name: bigip-1, mode: static-routes/,
        ),
      ]);
      const routed: Edit[] = [
        ['subnet: 10.244.100.0/24', 'mode: static-routes'],
        ['    vtepMAC: 00:0c:29:2e:db:2e\n    selfIP: 10.244.100.10\n', ''],
      ];
      expect(listMessages(SITE, [backend, ...routed])).toEqual([]);
    },
  );

  it.each([
    ['selfIP:', 'selfIp:', 'Unknown key "selfIp" in bigip-1', 'Did you mean selfIP?'],
    ['publicIP:', 'pubilcIP:', 'Unknown key "pubilcIP" in bigip-1', 'Did you mean publicIP?'],
    ['name: site-a', 'nmae: site-a', 'Unknown key "nmae" in the site file', 'Did you mean name?'],
    // Elsewhere these are keys.
    [
      'bigips:',
      'url: https://10.1.1.245\nbigips:',
      'Unknown key "url" in the site file',
      'Use one of these keys: apiVersion, kind, name, clusterId, subnetManager, cni, etcd, network, bigips, kubernetes, ignorePools, ignore.',
    ],
    [
      'api: v3',
      'api: v3\n  Type: v3',
      'Unknown key "Type" in etcd',
      'Use one of these keys: endpoints, api, prefix, manageConfig, ca, cert, key, user, passwordFile.',
    ],
    [
      'name: bigip-1',
      'name: bigip-1\n    management: { url: https://10.1.1.245, ulr: x }',
      'Unknown key "ulr" in bigip-1.management',
      'Did you mean url?',
    ],
    [
      'name: bigip-1',
      'name: bigip-1\n    management: { url: https://10.1.1.245, insecue: true }',
      'Unknown key "insecue" in bigip-1.management',
      "Set fingerprint to the SHA-256 fingerprint of the BIG-IP's certificate, or pass --insecure.",
    ],
  ])('for a site file with %j changed to %j is: %s', (right, wrong, message, fix) => {
    expect(listMessages(SITE, [[right, wrong]])).toEqual([`unknown-key: ${message}. ${fix}`]);
  });

  it.each([
    ['kind: Site', 'kind: Stie', 'kind must be Site', 'Did you mean Site?'],
    ['kind: Site', 'kind: Pod', 'kind must be Site', undefined],
    ['api: v3', 'api: atuo', 'etcd.api must be one of auto, v2, v3', 'Did you mean auto?'],
    ['api: v3', 'api: v4', 'etcd.api must be one of auto, v2, v3', undefined],
    ['api: v3', 'api: 3', 'etcd.api must be one of auto, v2, v3', undefined],
  ])('for a site file with %j changed to %j is: %s', (right, wrong, message, fix) => {
    expect(listMessages(SITE, [[right, wrong]])).toEqual([
      `wrong-value: ${message}.${fix ? ` ${fix}` : ''}`,
    ]);
  });

  it.each([
    ['vxlna', 'Did you mean vxlan?'],
    ['hostgw', 'Did you mean host-gw?'],
    [
      'geneve',
      'Set Type to one of vxlan, host-gw, udp, ipip, ipsec, extension, alloc, wireguard, tencent-vpc, ali-vpc, aws-vpc, gce.',
    ],
  ])('for the backend %s suggests: %s', (type, fix) => {
    const messages = listMessages(STANDALONE_CONFIG, [['"vxlan"', `"${type}"`]]);
    expect(messages.filter((message) => message.startsWith('flannel-rejects'))).toEqual([
      `flannel-rejects: flannel has no backend type "${type}". All versions of flanneld exit with "unknown backend type". ${fix}`,
    ]);
  });

  it('for a rejected config names the failed check and each flannel version', () => {
    expect(listMessages(STANDALONE_CONFIG, [['10.244.10.0', '10.244.10.1']])).toEqual([
      'flannel-rejects: flannel rejects this config. SubnetMin 10.244.10.1 is not on a subnet boundary. The nearest lower boundary is 10.244.10.0.',
    ]);
  });

  it('names only the flannel version that rejects the config', () => {
    expect(
      listMessages(STANDALONE_CONFIG, [['"Backend"', '"EnableIPv6": true, "Backend"']]),
    ).toEqual([
      'flannel-rejects: flannel v0.20 and later reject this config. IPv6Network is required when EnableIPv6 is true.',
    ]);
  });

  it('names the first flannel release that rejects a newer key', () => {
    expect(
      listMessages(STANDALONE_CONFIG, [['"Backend"', '"EnableNFTables": "true", "Backend"']]),
    ).toEqual([
      'flannel-rejects: flannel v0.25 and later reject this config. EnableNFTables must be true or false, not "true".',
    ]);
    expect(listMessages(STANDALONE_CONFIG, [['"vxlan"', '"vxlan", "MTU": "1400"']])).toEqual([
      'flannel-rejects: MTU must be an integer in plain digits, not "1400". flannel\'s vxlan backend would fail to start (v0.21.3 and later).',
    ]);
  });

  it('does not quote a secret of the wrong type', () => {
    const backend = '{ "Type": "ipsec", "PSK": 20210917, "UDPEncap": 1 }';
    const messages = listMessages(STANDALONE_CONFIG, [['{ "Type": "vxlan" }', backend]]);
    expect(messages.filter((message) => message.startsWith('flannel-rejects'))).toEqual([
      "flannel-rejects: PSK must be a string. flannel's ipsec backend would fail to start (all versions).",
      "flannel-rejects: UDPEncap must be true or false, not 1. flannel's ipsec backend would fail to start (all versions).",
    ]);
  });

  it('omits URL credentials from a suggested BIG-IP entry', () => {
    const url = '    management: { url: "https://admin:hunter2@10.1.1.245" }\n    selfIP';
    const messages = listMessages(SITE, [
      ['{ Type: vxlan }', '{ Type: udp }'],
      ['    selfIP', url],
    ]);
    expect(extractRuleIds(messages)).toContain('backend-not-vxlan');
    expect(messages.join()).not.toContain('hunter2');
  });

  it('suggests an allocation range that excludes the BIG-IP', () => {
    expect(listMessages(SITE, [['10.244.99.0', '10.244.255.0']])).toEqual([
      `range-includes-bigip: flannel could allocate 10.244.100.0/24 to a node, but that subnet is reserved for bigip-1. The allocation range is SubnetMin 10.244.10.0 to SubnetMax 10.244.255.0. Set SubnetMin: 10.244.10.0 and SubnetMax: 10.244.99.0. This range may exclude existing nodes, and cut off their pods. In a running cluster, check it first with \`flannel-bigip doctor\`.`,
    ]);
  });

  it('suggests the range above the BIG-IP if the range below is small', () => {
    const messages = listMessages(SITE, [
      ['10.244.100.0/24', '10.244.12.0/24'],
      ['10.244.100.10', '10.244.12.10'],
    ]);
    expect(messages).toEqual([
      expect.stringMatching(
        /\. Set SubnetMin: 10.244.13.0 and SubnetMax: 10.244.99.0\. This range may exclude/,
      ),
    ]);
  });

  it('for a reversed range does not also report the BIG-IP', () => {
    const messages = listMessages(SITE, [['10.244.10.0', '10.244.110.0']]);
    expect(extractRuleIds(messages)).toEqual(['range-reversed']);
  });

  it('does not report unknown keys that differ in case as duplicates', () => {
    const messages = listMessages(STANDALONE_CONFIG, [
      ['"Backend"', '"note": 1, "NOTE": 2, "Backend"'],
    ]);
    expect(extractRuleIds(messages)).toEqual(['unknown-key', 'unknown-key']);
  });

  it('says that no subnet is left if the BIG-IP covers the whole range', () => {
    const messages = listMessages(SITE, [
      ['10.244.10.0', '10.244.100.0'],
      ['10.244.99.0', '10.244.100.0'],
    ]);
    expect(messages).toEqual([
      'range-includes-bigip: flannel could allocate 10.244.100.0/24 to a node, but that subnet is reserved for bigip-1. The allocation range is SubnetMin 10.244.100.0 to SubnetMax 10.244.100.0. Choose other subnets for the BIG-IPs. The current ones leave no room for node subnets.',
      "range-empty: The BIG-IPs' subnets cover flannel's whole allocation range, so no subnet is left for nodes.",
      'range-small: The allocation range from SubnetMin 10.244.100.0 to SubnetMax 10.244.100.0 contains only 1 subnet. Widen the range, so that you can add and replace nodes.',
    ]);
  });

  it('lists the missing IPv6 keys of a BIG-IP', () => {
    const messages = listMessages(DUAL, [
      ['    vtepMACv6: 00:0c:29:2e:db:2f\n', ''],
      ['    publicIPv6: fd00:10:1::245\n', ''],
    ]);
    expect(messages).toEqual([
      'family-mismatch: The pod network is dual-stack, but bigip-1 is missing publicIPv6, vtepMACv6. Its subnet lease would be IPv4-only, which crashes flanneld on any node that needs a new subnet. Add publicIPv6, vtepMACv6.',
    ]);
  });

  it('is sorted by severity, then by position', () => {
    const messages = listMessages(SITE, [
      ['Backend: { Type: vxlan }', 'Backend: { Type: vxlan, GBP: true, Port: 4789 }'],
      ['publicIP: 10.1.10.245', 'publicIP: 127.0.0.1'],
      ['Network: 10.244.0.0/16', 'Network: 10.244.0.1/16'],
    ]);
    expect(extractRuleIds(messages)).toEqual([
      'host-bits',
      'public-ip-unusable',
      'vxlan-gbp',
      'vxlan-port',
    ]);
    expect(messages[2]).toContain('can interrupt traffic');
  });
});
