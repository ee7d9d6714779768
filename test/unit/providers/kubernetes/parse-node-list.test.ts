import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { explainFailedReading, getReadValue } from '../../../../src/core/model/reading.ts';
import { getNodesWithCniSubnets } from '../../../../src/providers/kubernetes/evidence.ts';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';

const node = (n: number) => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: `node-${n}`, resourceVersion: '7' },
  spec: { podCIDR: `10.244.${n}.0/24`, podCIDRs: [`10.244.${n}.0/24`, `fd00:${n}::/64`] },
  status: { addresses: [{ address: `10.1.10.${n}`, type: 'InternalIP' }] },
});
const ITEMS = [node(11), node(12)];
const LIST = { apiVersion: 'v1', items: ITEMS, kind: 'List', metadata: { resourceVersion: '' } };
const JSON_TEXT = JSON.stringify(LIST, null, 4);
/** As kubectl prints it, which does not indent the items of a list. */
const YAML_TEXT = stringify(LIST, { indentSeq: false });

const named = (kind: string) => ({ kind, metadata: { name: 'node-11' } });
const formatList = (parts: object) => JSON.stringify({ ...LIST, ...parts });

it.each([
  ['JSON', JSON_TEXT],
  ['YAML', YAML_TEXT],
  ['YAML with indented items', stringify(LIST)],
  ['YAML with CRLF line ends', YAML_TEXT.replaceAll('\n', '\r\n')],
  ['JSON without the kind of the list', JSON.stringify({ items: ITEMS })],
  ['the array that jq .items prints', JSON.stringify(ITEMS, null, 2)],
  ['a copy from a terminal', `$ kubectl get nodes -o json\n${JSON_TEXT}`],
  [
    'a copy with a prompt in brackets',
    `[root@m1 ~]# kubectl get nodes -o json | jq .items\n${JSON.stringify(ITEMS)}\n`,
  ],
  ['YAML below a command with an alias', `$ k get nodes -o yaml\n${YAML_TEXT}`],
  ['JSON below a shell function', `ops@host:~$ all-nodes\n${JSON_TEXT}`],
  ['JSON below an alias at a custom prompt', `➜  ~ k get no -ojson\n${JSON_TEXT}`],
  ['JSON below a // comment', `// nodes of site-a\n${JSON_TEXT}`],
  ['YAML inside <pre>', `<pre>${YAML_TEXT}</pre>\n`],
  [
    'escaped JSON in an HTML page',
    `<p>Nodes:</p>\n<pre class="json"><code>${JSON_TEXT.replaceAll('"', '&quot;')}</code></pre>`,
  ],
  ['JSON with <pre> in a value', formatList({ metadata: { note: '<pre>text</pre>' } })],
  [
    'a one-line array that mentions kubectl',
    `${JSON.stringify(ITEMS.map((item) => ({ ...item, note: 'kubectl' })))}\n`,
  ],
  ['YAML below its command', `PS C:\\> kubectl get nodes -o yaml\n${YAML_TEXT}`],
  [
    'a NodeList of the API server',
    formatList({ kind: 'NodeList', items: ITEMS.map(({ kind: _, ...rest }) => rest) }),
  ],
  [
    'a list with the objects of CNI plugins and EndpointSlices',
    formatList({
      items: [...ITEMS, ...['CiliumNode', 'BlockAffinity', 'EndpointSlice'].map(named)],
    }),
  ],
])('Nodes are read from %s', (_, text) => {
  const { nodes } = parseNodeList(text, 'nodes.json');
  expect(nodes.map(({ name, internalIPs, podCIDRs }) => [name, internalIPs, podCIDRs])).toEqual([
    ['node-11', ['10.1.10.11'], ['10.244.11.0/24', 'fd00:11::/64']],
    ['node-12', ['10.1.10.12'], ['10.244.12.0/24', 'fd00:12::/64']],
  ]);
});

it.each([
  [
    'without Nodes',
    JSON.stringify({ kind: 'List', items: [{ kind: 'BlockAffinity' }] }),
    'contains no Nodes',
  ],
  ['in two parts', '{}\n{}\n', 'is not valid JSON at line 2'],
  ['without blocks', JSON_TEXT, 'contains no BlockAffinity objects'],
])(
  'a Calico list %s is rejected, with the command that creates a complete list',
  (_, text, message) => {
    expect(() =>
      getNodesWithCniSubnets(parseNodeList(text, 'nodes.json', 'calico'), 'calico'),
    ).toThrow(
      expect.objectContaining({
        message: `nodes.json ${message}.`,
        fix: expect.stringContaining(
          'kubectl get nodes,blockaffinities.projectcalico.org,endpointslices -A -o json > nodes.json\nIf kubectl reports an unknown resource type, replace blockaffinities.projectcalico.org with blockaffinities.crd.projectcalico.org.\n',
        ),
      }),
    );
  },
);

it.each([
  ['JSON', JSON.stringify(node(11))],
  ['YAML', stringify(node(11), { indentSeq: false })],
])('a single Node is read from %s', (_, text) => {
  expect(parseNodeList(text, 'node').nodes.map(({ name }) => name)).toEqual(['node-11']);
});

it('a list without EndpointSlices says how to get them', () => {
  const items = [...ITEMS, named('CiliumNode')];
  expect(explainFailedReading(parseNodeList(formatList({ items }), 'nodes.json').pods)).toMatch(
    /^nodes\.json contains no EndpointSlices\. .*kubectl get nodes,ciliumnodes\S*,endpointslices -A /,
  );
});

const configMap = (config: string) => ({ kind: 'ConfigMap', data: { 'net-conf.json': config } });

it("reads flannel's ConfigMap and CIS Deployments, and ignores unrelated kinds", () => {
  const cis = {
    ...named('Deployment'),
    spec: { template: { spec: { containers: [{ image: 'f5networks/k8s-bigip-ctlr:2.18.1' }] } } },
  };
  const items = [...ITEMS, named('Service'), named('ConfigMap'), configMap('{}'), cis];
  expect(parseNodeList(formatList({ items }), 'nodes.json')).toMatchObject({
    nodes: { length: ITEMS.length },
    flannelConfig: '{}',
    cisDeployments: [{ version: '2.18.1' }],
  });
});

it('uses no network config if several ConfigMaps differ', () => {
  const items = [...ITEMS, configMap('{}'), configMap('{"Network":"10.244.0.0/16"}')];
  expect(parseNodeList(formatList({ items }), 'nodes.json').flannelConfig).toBeUndefined();
});

it('an empty Node list is accepted', () => {
  expect(parseNodeList(formatList({ items: [] }), 'nodes.json').nodes).toEqual([]);
});

const TABLE =
  'NAME      STATUS   ROLES    AGE   VERSION\nnode-11   Ready    <none>   5d    v1.30.1\n';
const REFUSED = 'The connection to the server 10.1.10.5:6443 was refused';
const FORBIDDEN = 'Error from server (Forbidden): nodes is forbidden';
const ONLY_NAMES = 'contains only a table or names instead of complete Node objects';

it.each([
  ['a table', TABLE, ONLY_NAMES],
  ['a table below an alias', `$ k get nodes\n${TABLE}`, ONLY_NAMES],
  [
    'a list below prose',
    `Here it is.\n${JSON_TEXT}`,
    'contains other text before the JSON or YAML',
  ],
  ['names', 'node/node-11\nnode/node-12\n', ONLY_NAMES],
  ['an unreachable server', `${REFUSED}\n`, `starts with a message from kubectl: ${REFUSED}`],
  ['a refusal', `${FORBIDDEN}\r\n`, `starts with a message from kubectl: ${FORBIDDEN}`],
  ['nothing', '\r\n', 'is empty'],
  ['half of the JSON', JSON_TEXT.slice(0, JSON_TEXT.length / 2), 'is truncated'],
  ['JSON that ends in a text', JSON_TEXT.slice(0, JSON_TEXT.indexOf('node-12')), 'is truncated'],
  ['half of the YAML', YAML_TEXT.slice(0, YAML_TEXT.indexOf('kind: List')), 'is truncated'],
  ['two lists', '{}\n{}\n', 'is not valid JSON at line 2'],
  ['a missing comma', '{\n"kind": "List"\n"items": []}', 'is not valid JSON at line 3'],
  ['a missing quote', '{\n"kind": "List,\n"items": []}', 'is not valid JSON at line 2'],
  ['bad JSON below a command', '$ kubectl get nodes -o json\n{\n,}', 'is not valid JSON at line 3'],
  [
    'bad JSON in an email',
    'Hi\n> {\n> ,}',
    'is not valid JSON at line 2, counted from the start of the JSON',
  ],
  ['broken YAML', 'items: "', 'is not valid YAML. A closing quote (") is missing'],
  [
    'Pods',
    formatList({ kind: 'PodList', items: [{ status: {} }] }),
    'contains unexpected objects of kind Pod',
  ],
  ['a List of Pods', formatList({ items: [{ kind: 'Pod', status: {} }] }), 'contains no Nodes'],
  [
    'a list of pods by Service',
    formatList({ items: [named('EndpointSlice')] }),
    'contains no Nodes',
  ],
  ['a list of nothing', '{"items":[]}', 'contains no Nodes'],
  ['other JSON', '{"Network": "10.244.0.0/16"}', 'contains no Nodes'],
  [
    'Nodes without status',
    formatList({ items: [{ kind: 'Node', metadata: { name: 'node-11' } }] }),
    'contains Nodes without a status, so their IP addresses are unknown',
  ],
  [
    'a Node without a name',
    formatList({ items: [{ ...node(11), metadata: {} }] }),
    'contains a Node without a name',
  ],
  [
    'a refusal below its command',
    `$ kubectl get nodes\n${FORBIDDEN}`,
    `starts with a message from kubectl: ${FORBIDDEN}`,
  ],
  [
    'one page',
    formatList({ metadata: { continue: 'eyJ2' } }),
    'contains only one page of a paginated Node list',
  ],
  [
    'a Node with a wrong type',
    formatList({ items: [{ ...node(11), status: { addresses: 'none' } }] }),
    'is corrupt',
  ],
])('%s is rejected', (_, text, message) => {
  expect(() => parseNodeList(text, 'nodes.json')).toThrow(
    expect.objectContaining({
      message: `nodes.json ${message}.`,
      exit: 3,
      fix: 'Create the Node list with this command:\n  kubectl get nodes,endpointslices -A -o json > nodes.json',
    }),
  );
});

/** A Node of OpenShift, as one with that release of Kubernetes describes it. */
const ofOvn = (kubeletVersion: string) => {
  const annotations = { 'k8s.ovn.org/node-subnets': '{"default":"10.128.2.0/23"}' };
  const { metadata, status, ...rest } = node(11);
  const nodeInfo = { kubeletVersion };
  return { ...rest, metadata: { ...metadata, annotations }, status: { ...status, nodeInfo } };
};
const policyFor = (namespaceSelector: object) => ({
  ...{ kind: 'AdminPolicyBasedExternalRoute', metadata: { name: 'f5' } },
  spec: { from: { namespaceSelector }, nextHops: { static: [{ ip: '10.1.10.240' }] } },
});
const space = (name: string, metadata: object = {}) => ({
  ...{ kind: 'Namespace', metadata: { name, ...metadata } },
});
const SPACES = [space('shop', { labels: { tier: 'front' } }), space('web')];
const byName = { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } };
const F5 = { policy: 'f5', hops: ['10.1.10.240'] };
const GATEWAYS = { annotations: { 'k8s.ovn.org/routing-external-gws': '10.1.10.1, 10.1.10.2' } };

it.each<[what: string, kubelet: string, items: readonly object[], found: unknown]>([
  [
    'an object that names its namespaces',
    'v1.27.3',
    [policyFor(byName)],
    { knowsPolicies: true, all: [{ ...F5, namespaces: ['shop'] }] },
  ],
  [
    'one that selects them by labels',
    'v1.27.3',
    [
      policyFor({ matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['front'] }] }),
      ...SPACES,
    ],
    { knowsPolicies: true, all: [{ ...F5, namespaces: ['web'] }] },
  ],
  [
    'one that selects all',
    'v1.27.3',
    [policyFor({}), ...SPACES],
    { knowsPolicies: true, all: [{ ...F5, namespaces: ['shop', 'web'] }] },
  ],
  [
    'labels without Namespaces',
    'v1.27.3',
    [policyFor({ matchLabels: { tier: 'front' } })],
    expect.stringMatching(/^nodes\.json contains no Namespaces\. .*,namespaces,/),
  ],
  [
    'an annotation in an old release',
    'v1.26.9',
    [space('shop', GATEWAYS), space('web')],
    {
      knowsPolicies: false,
      all: [{ policy: null, namespaces: ['shop'], hops: ['10.1.10.1', '10.1.10.2'] }],
    },
  ],
  ['no object in a newer release', 'v1.27.3', SPACES, { knowsPolicies: true, all: [] }],
  [
    'nothing about it',
    'v1.27.3',
    [],
    expect.stringContaining(
      'kubectl get nodes,adminpolicybasedexternalroutes,namespaces,endpointslices -A -o json > nodes.json`. If kubectl reports an unknown resource type, omit adminpolicybasedexternalroutes',
    ),
  ],
])('external gateways are read from a list with %s', (_, kubelet, items, found) => {
  const text = formatList({ items: [ofOvn(kubelet), ...items] });
  const { waysOut } = parseNodeList(text, 'nodes.json');
  expect(getReadValue(waysOut) ?? explainFailedReading(waysOut)).toEqual(found);
});

it.each(['node', 'NODE', 'Nodes', 'Node ', 'Nod', '', 'NodeList', 'List', 'endpointslice', 7])(
  'rejects a list in which one item has the kind %j',
  (kind) => {
    const text = formatList({ items: [node(11), { ...node(12), kind }] });
    expect(() => parseNodeList(text, 'nodes.json')).toThrow(
      `nodes.json contains an item of the unexpected kind ${JSON.stringify(kind)}.`,
    );
  },
);

it('rejects a lower-case kind of another object, which would be ignored too', () => {
  const text = formatList({ items: [...ITEMS, named('service')] });
  expect(() => parseNodeList(text, 'nodes.json')).toThrow('unexpected kind "service"');
});

it('ignores kinds that only resemble a Node', () => {
  const machine = {
    ...named('Machine'),
    apiVersion: 'cluster.x-k8s.io/v1beta1',
    status: { nodeInfo: {} },
  };
  const text = formatList({ items: [...ITEMS, machine, named('CSINode'), named('NodePool')] });
  expect(parseNodeList(text, 'nodes.json').nodes).toHaveLength(ITEMS.length);
});

const withoutStatus = (backendData: object, labels = {}) => ({
  kind: 'Node',
  metadata: {
    name: 'lb-east',
    labels,
    annotations: {
      'flannel.alpha.coreos.com/backend-data': JSON.stringify(backendData),
      'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
      'flannel.alpha.coreos.com/public-ip': '10.1.10.245',
    },
  },
  spec: { podCIDR: '10.244.30.0/24' },
});
const MAC_ONLY = { VtepMAC: '00:0c:29:2e:db:2e' };

it('reads the manually written Node of a BIG-IP, which has no status', () => {
  const text = formatList({ items: [...ITEMS, withoutStatus(MAC_ONLY)] });
  expect(parseNodeList(text, 'nodes.json').nodes.map(({ name }) => name)).toContain('lb-east');
});

it.each([
  ["flanneld's annotations", [...ITEMS, withoutStatus({ VNI: 1, ...MAC_ONLY })]],
  ["a kubelet's label", [...ITEMS, withoutStatus(MAC_ONLY, { 'kubernetes.io/hostname': 'a' })]],
  ['no annotations', [...ITEMS, named('Node')]],
  ['no other Node beside it', [withoutStatus(MAC_ONLY)]],
])('rejects a Node without a status that has %s', (_, items) => {
  expect(() => parseNodeList(formatList({ items }), 'nodes.json')).toThrow('without a status');
});
