import { describe, expect, it } from 'vitest';
import { applyAutomaticFixes, checkDocument } from '../../../../src/core/validate/document.ts';
import { marked } from '../../marked.ts';

/** A config with a misspelt key, which every case marks where it stands. */
const CONFIG =
  '{ "Network": "10.88.0.0/16", «"SubnetMaks": "10.88.9.0", "Backend": { "Type": "vxlan" } }';
const ESCAPED = CONFIG.replaceAll('"', '\\"');

const json = (text: string) => text.replace('CONFIG', () => ESCAPED);
const yaml = (text: string) => text.replace('CONFIG', () => CONFIG);

describe('a network config is found, with its position in the file,', () => {
  it.each([
    [
      "in a patch of Kustomize's own kind",
      'patch.yaml',
      yaml(
        'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: kube-flannel-cfg }\ndata:\n  net-conf.json: |\n    CONFIG\n',
      ),
    ],
    [
      'in a patch of JSON',
      'patch.yaml',
      yaml('- op: replace\n  path: /data/net-conf.json\n  value: >-\n    CONFIG\n'),
    ],
    [
      'in a patch inside of a kustomization',
      'kustomization.yaml',
      yaml(
        'resources: [flannel.yml]\npatches:\n  - target: { name: kube-flannel-cfg }\n    patch: |-\n      - op: replace\n        path: /data/net-conf.json\n        value: |\n          CONFIG\n',
      ),
    ],
    [
      'as a literal of a generator',
      'kustomization.yaml',
      yaml(
        "configMapGenerator:\n  - name: flannel\n    literals:\n      - 'net-conf.json=CONFIG'\n",
      ),
    ],
    [
      'in the JSON of Terraform',
      'flannel.tf.json',
      json(
        '{ "resource": { "kubernetes_config_map": { "flannel": { "data": { "net-conf.json": "CONFIG" } } } } }',
      ),
    ],
    [
      'in a file of Terraform',
      'flannel.tf',
      yaml('resource "local_file" "flannel" {\n  content = <<-EOT\n    CONFIG\n  EOT\n}\n'),
    ],
    [
      'in a file that cloud-init writes',
      'user-data',
      yaml(
        '#cloud-config\nwrite_files:\n  - path: /etc/kube-flannel/net-conf.json\n    content: |\n      CONFIG\n',
      ),
    ],
    [
      'in a command of cloud-init',
      'user-data.yaml',
      yaml("#cloud-config\nruncmd:\n  - [etcdctl, put, /coreos.com/network/config, 'CONFIG']\n"),
    ],
    [
      'in a file that Ansible writes',
      'main.yml',
      yaml(
        '- name: Write it\n  ansible.builtin.copy:\n    dest: /etc/kube-flannel/net-conf.json\n    content: |\n      CONFIG\n',
      ),
    ],
    [
      'in a command of Ansible',
      'main.yml',
      yaml("- command: >-\n    etcdctl set\n    /coreos.com/network/config 'CONFIG'\n"),
    ],
    ["in a variable, as text or with flannel's keys", 'all.yml', yaml("flannel: 'CONFIG'\n")],
    [
      'in a variable with its own keys',
      'all.yml',
      'flannel:\n  Network: 10.88.0.0/16\n  «SubnetMaks: 10.88.9.0\n  Backend: { Type: vxlan }\n',
    ],
    [
      'in a script',
      'setup.sh',
      yaml(
        "#!/bin/sh\nset -e\netcdctl --endpoints http://10.1.10.5:2379 \\\n  put /coreos.com/network/config 'CONFIG'\n",
      ),
    ],
    [
      'in a unit file',
      'flannel.service',
      json(
        '[Service]\nExecStartPre=/usr/bin/etcdctl set /coreos.com/network/config "CONFIG"\nExecStart=/opt/bin/flanneld\n',
      ),
    ],
    [
      'in a script of a ConfigMap',
      'job.yaml',
      yaml(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: setup }\ndata:\n  setup.sh: |\n    etcdctl put /kube/network/config 'CONFIG'\n",
      ),
    ],
    ['in a fence of Markdown', 'notes.md', yaml('# Plant 7\n\n```json\nCONFIG\n```\n')],
  ])('%s', (_, name, text) => {
    const { text: plain, line, column } = marked(text);
    const { findings, lines } = checkDocument(plain, name);
    const places = findings.map(({ rule, span }) => [rule, span && lines.at(span.start)]);
    expect(places).toEqual([['unknown-key', { line, column }]]);
  });
});

describe("values of flannel's chart", () => {
  const validateMarked = (text: string) => {
    const { text: plain, line, column } = marked(text);
    const { findings, lines, inKubernetes } = checkDocument(plain, 'values.yaml');
    expect(inKubernetes).toBe(true);
    return {
      found: findings.map(({ span }) => span && lines.at(span.start)),
      at: { line, column },
    };
  };

  it.each([
    ['a network', 'podCidr: «10.88.4.0/33\n'],
    ['a network of the other family', 'podCidr: ""\npodCidrv6: «fd00:10:88::/129\n'],
    ['a backend', 'podCidr: 10.88.0.0/16\nflannel:\n  backend: «vxlann\n'],
    ['a number', 'flannel:\n  backend: vxlan\n  mtu: «high\n'],
    [
      'text that the chart does not put in quotes',
      'flannel:\n  backend: wireguard\n  tunnelMode: «separate\n',
    ],
    [
      'values of a subchart',
      'kube-flannel:\n  podCidr: «10.88.4.1/16\n  flannel: { backend: vxlan }\n',
    ],
  ])('are checked as the ConfigMap that they become: %s', (_, text) => {
    const { found, at } = validateMarked(text);
    expect(found).toEqual([at]);
  });

  it.each([
    'podCidr: 10.88.0.0/16\n',
    'flannel: { backend: host-gw, image: { tag: v0.28.9 } }\n',
    'podCidr: ""\npodCidrv6: fd00:10:88::/48\nflannel: { backend: vxlan, vni: 1, directRouting: true }\n',
  ])('are valid: %j', (text) => {
    expect(validateMarked(`«${text}`).found).toEqual([]);
  });
});

describe('a file of another tool', () => {
  it.each([
    ['a switch', 'reset_restart_network: true\n'],
    ["kubespray's variables", 'flannel_backend_type: vxlan\nflannel_vxlan_vni: 1\n'],
    ['an office network', 'network: 10.41.7.21/24\n'],
    ['netplan', 'network:\n  version: 2\n  ethernets: { ens192: { dhcp4: false } }\n'],
    [
      'a cluster of RKE',
      'network: { plugin: canal, options: { canal_flannel_backend_type: vxlan } }\n',
    ],
    ['a state file of Terraform', 'terraform: { backend: { type: s3 } }\nnetwork: prod\n'],
    [
      'a list of BIG-IPs',
      'bigips: [{ name: lb-1, address: 10.41.7.245 }]\nnetwork: { vlan: 417 }\n',
    ],
    [
      "another product's site",
      'apiVersion: skupper.io/v2alpha1\nkind: Site\nmetadata: { name: a }\n',
    ],
    ['a network of Docker', '[{ "Name": "a", "EnableIPv4": true, "EnableIPv6": false }]'],
  ])('is not recognised as a config: %s', (_, text) => {
    const { isRecognised, findings } = checkDocument(text, 'x.yaml');
    expect([isRecognised, findings.map(({ rule }) => rule)]).toEqual([
      false,
      ['no-network-config'],
    ]);
  });
});

describe('a config with placeholders', () => {
  const of = (network: string, type: string) =>
    `flannel: '{"Network":"${network}","Backend":{"Type":"${type}"}}'\n`;

  it.each(['{{ pod_cidr }}', '$(POD_CIDR)', '$POD_CIDR', '<pod network>'])(
    'is a template despite %s, unless it has an unrelated error',
    (network) => {
      expect(checkDocument(of(network, 'vxlan'), 'x.yml').isUnchecked).toBe(true);
      const { isUnchecked, findings } = checkDocument(of(network, 'vxlann'), 'x.yml');
      expect([isUnchecked, findings.map(({ path }) => path)]).toEqual([false, ['/Backend/Type']]);
    },
  );
});

describe('--fix changes only the value of an embedded config', () => {
  it.each([
    ['in single quotes', 'all.yml', `a: 'x' # network\nflannel: 'CONFIG'\n`, '"'],
    ['with escapes', 'a.tfvars.json', '{"network":"10.41.7.21/24","flannel":"CONFIG"}', '\\"'],
    ['in a folded block', 'all.yml', 'network: 10.41.7.21/24\nflannel: >\n   CONFIG\n', '"'],
    ['in a script', 'a.sh', 'network=10.41.7.21/24\netcdctl set /a/config "CONFIG"\n', '\\"'],
    [
      'in values of the chart',
      'values.yaml',
      "podCidr: '10.88.4.1/16' # plant\nflannel: { backend: vxlan }\n",
      '"',
    ],
  ])('%s', (_, name, text, quote) => {
    const file = (network: string) =>
      text
        .replace(
          'CONFIG',
          `{"Network": "${network}", "Backend": {"Type": "vxlan"}}`.replaceAll('"', quote),
        )
        .replace('10.88.4.1/16', network);
    expect(applyAutomaticFixes(file('10.88.4.1/16'), name, {}).text).toBe(file('10.88.0.0/16'));
  });
});
