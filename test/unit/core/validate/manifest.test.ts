import { describe, expect, it } from 'vitest';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { parseSubnet, type Subnet } from '../../../../src/util/net/address.ts';
import { marked } from '../../marked.ts';

const NETWORK = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';

/** Like kube-flannel's own manifest, as far as it matters here. */
function manifest(config: string, entry = 'net-conf.json'): string {
  return `---
kind: Namespace
apiVersion: v1
metadata:
  name: kube-flannel
---
kind: ConfigMap
apiVersion: v1
metadata:
  name: kube-flannel-cfg
data:
  cni-conf.json: |
    {
      "name": "cbr0"
    }
  ${entry}: |
    ${config}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: kube-flannel-ds
`;
}

function listFindings(text: string, name = 'kube-flannel.yml') {
  const { kind, findings, lines } = checkDocument(text, name);
  const places = findings.map(({ rule, path, span }) => ({
    rule,
    path,
    ...(span && lines.at(span.start)),
  }));
  return { kind, places };
}

describe('a Kubernetes manifest', () => {
  it('is validated by the network config in its ConfigMap', () => {
    expect(listFindings(manifest(NETWORK))).toEqual({ kind: 'manifest', places: [] });
  });

  it('reports findings at their position in the manifest', () => {
    const { text, line, column } = marked(manifest('{"Network":"10.244.0.0/16",«"SubnetMaks":1}'));
    expect(listFindings(text)).toEqual({
      kind: 'manifest',
      places: [{ rule: 'unknown-key', path: '/SubnetMaks', line, column }],
    });
  });

  it('may be JSON, with findings positioned inside the string', () => {
    const config = '{"Network":"10.244.0.0/15","SubnetLen":"24"}';
    const data = { 'net-conf.json': config };
    const text = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', data });
    const { kind, places } = listFindings(text, 'cm.json');
    expect(kind).toBe('manifest');
    const column = text.indexOf('\\"24') + 1;
    expect(places[0]).toEqual({ rule: 'flannel-rejects', path: '/SubnetLen', line: 1, column });
  });

  it('may be a List', () => {
    const item = { apiVersion: 'v1', kind: 'ConfigMap', data: { 'net-conf.json': '{}' } };
    const list = { apiVersion: 'v1', kind: 'List', items: [{ kind: 'Secret' }, item] };
    expect(listFindings(JSON.stringify(list), 'list.json').places[0]?.rule).toBe('network-missing');
  });

  it('may be an API server list whose items have no kind', () => {
    const list = {
      kind: 'ConfigMapList',
      apiVersion: 'v1',
      items: [{ data: { 'net-conf.json': '{}' } }],
    };
    expect(listFindings(JSON.stringify(list), 'list.json').places[0]?.rule).toBe('network-missing');
  });

  it('has all of its network configs validated', () => {
    const two = manifest('{"Network":"10.0.0.0/30"}') + manifest('{"Network":"x"}');
    const rules = listFindings(two).places.filter(({ rule }) => rule === 'flannel-rejects');
    expect(rules).toHaveLength(2);
    expect(rules[1]?.line).toBeGreaterThan(rules[0]?.line ?? Number.POSITIVE_INFINITY);
  });

  it.each([
    ['without a network config', manifest(NETWORK, 'other.json'), 'no-network-config'],
    ['without any ConfigMap', 'apiVersion: v1\nkind: Pod\n', 'no-network-config'],
    ['with a ConfigMap that has no data', 'apiVersion: v1\nkind: ConfigMap\n', 'no-network-config'],
    [
      'with a network config that is no text',
      'apiVersion: v1\nkind: ConfigMap\ndata:\n  net-conf.json: 5\n',
      'wrong-type',
    ],
    ['with broken JSON', manifest('{"Network"}'), 'flannel-rejects'],
    ['that is no YAML', `${manifest(NETWORK)}---\na: [`, 'syntax'],
  ])('%s is invalid', (_, text, rule) => {
    expect(listFindings(text).places.map((place) => place.rule)).toEqual([rule]);
  });
});

describe('a manifest for flannel that keeps its leases in Kubernetes', () => {
  const RESERVED = [parseSubnet('10.244.100.0/24') as Subnet];
  const HOST_GW =
    '{"Network":"10.244.0.0/16","SubnetMax":"10.244.200.0","Backend":{"Type":"host-gw"}}';
  const TODAY = ['range-includes-bigip', 'backend-not-vxlan'];
  const listRuleIds = (text: string) => {
    const { findings, inKubernetes } = checkDocument(text, 'x.yaml', { reserved: RESERVED });
    return [inKubernetes, findings.map(({ rule }) => rule)];
  };
  const configMap = (name: string) => manifest(HOST_GW).replace('kube-flannel-cfg', name);
  const started = (container: object) =>
    `${configMap('mine')}spec: ${JSON.stringify({ template: { spec: { containers: [container] } } })}\n`;

  it.each([
    ['its ConfigMap', configMap('kube-flannel-cfg')],
    ["canal's ConfigMap", configMap('rke2-canal-config')],
    [
      "flanneld's arguments",
      started({ command: ['/opt/bin/flanneld'], args: ['--ip-masq', '--kube-subnet-mgr'] }),
    ],
    [
      "flanneld's arguments in a shell",
      started({ command: ['sh', '-c', 'exec flanneld --kube-subnet-mgr'] }),
    ],
    [
      'the arguments of its image',
      started({ image: 'ghcr.io/flannel-io/flannel:v0.28.9', args: ['--kube-subnet-mgr'] }),
    ],
    [
      'an argument whose value is a variable',
      started({ command: ['/opt/bin/flanneld'], args: ['--kube-subnet-mgr=$(USE_KUBERNETES)'] }),
    ],
  ])('is recognised by %s, and gets only the warning about SubnetMax', (_, text) => {
    expect(listRuleIds(text)).toEqual([true, ['key-unread']]);
  });

  const withKeys = (keys: object) =>
    manifest(JSON.stringify({ Network: '10.128.0.0/9', ...keys, Backend: { Type: 'vxlan' } }));
  const DUAL_STACK = { EnableIPv6: true, IPv6Network: 'fd00::/48' };

  it.each([
    [
      { SubnetMin: '10.130.0.0', SubnetMax: '10.200.0.0', SubnetLen: 20 },
      ['/SubnetMin', '/SubnetMax', '/SubnetLen'],
    ],
    [{ SubnetLen: 24 }, []],
    [{ SubnetLen: 0 }, []],
    [{ ...DUAL_STACK, IPv6SubnetLen: 64 }, []],
    [{ ...DUAL_STACK, IPv6SubnetLen: 80 }, ['/IPv6SubnetLen']],
  ])('with %j gets warnings about %j', (keys, paths) => {
    const { findings } = checkDocument(withKeys(keys), 'x.yaml');
    expect(findings).toMatchObject(
      paths.map((path) => ({ rule: 'key-unread', severity: 'warning', path })),
    );
  });

  it('accepts --ignore for the warning about an allocation key', () => {
    const { findings, ignored } = checkDocument(withKeys({ SubnetLen: 20 }), 'x.yaml', {
      ignore: ['key-unread'],
    });
    expect([findings.length, ignored.length]).toEqual([0, 1]);
  });

  it.each([
    ['a ConfigMap of another name', configMap('mine')],
    [
      'a flanneld that uses etcd, whatever its ConfigMap is called',
      started({
        command: ['/opt/bin/flanneld'],
        args: ['--etcd-endpoints=https://10.1.10.5:2379'],
      }).replace('name: mine', 'name: kube-flannel-cfg'),
    ],
    ...['0', 'F', 'False'].map((value) => [
      `a flanneld with --kube-subnet-mgr=${value}`,
      started({ command: ['/opt/bin/flanneld'], args: [`--kube-subnet-mgr=${value}`] }),
    ]),
  ])('is not %s', (_, text) => {
    expect(listRuleIds(text)).toEqual([false, TODAY]);
  });

  it("may be values of flannel's chart", () => {
    const values = 'podCidr: 10.244.0.0/16\nflannel:\n  backend: host-gw\n';
    expect(listRuleIds(values)).toEqual([true, []]);
  });

  it('still accepts --ignore for etcd-only findings', () => {
    const options = { reserved: RESERVED, ignore: ['backend-not-vxlan'] as const };
    const { ignored } = checkDocument(configMap('kube-flannel-cfg'), 'x.yaml', options);
    expect(ignored.map(({ finding }) => finding.rule)).toEqual(['backend-not-vxlan']);
  });
});

describe('a file that resembles a manifest', () => {
  it.each([
    ['a site of a misspelt kind', 'apiVersion: flannel-bigip/v1\nkind: Sit\nname: a\n'],
    ['a site of a misspelt version', 'apiVersion: flannel/v1\nkind: Site\nname: a\n'],
    ['a site of both', 'apiVersion: v1\nkind: site\nname: a\nnetwork: {}\n'],
  ])('%s is validated as a site', (_, text) => {
    expect(checkDocument(text, 'site.yaml').kind).toBe('site');
  });

  it('two sites in one file are rejected', () => {
    const { text, line } = marked(
      'apiVersion: flannel-bigip/v1\n---\n«apiVersion: flannel-bigip/v1\n',
    );
    expect(listFindings(text).places).toEqual([{ rule: 'syntax', path: '', line, column: 1 }]);
  });
});
