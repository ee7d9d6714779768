import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import type {
  V1ClusterRole,
  V1ClusterRoleBinding,
  V1ConfigMap,
  V1Deployment,
  V1Namespace,
  V1Probe,
  V1Secret,
  V1ServiceAccount,
} from '@kubernetes/client-node';
import { globSync } from 'tinyglobby';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { cleanEnvironment } from '../support/etcd/server.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { startPod } from '../support/kubernetes/pod.ts';
import { findInvalidManifestFields } from '../support/kubernetes/schema.ts';
import { ROLES } from '../support/kubernetes/users.ts';
import { freePorts } from '../support/network/ports.ts';
import { waitUntil } from '../support/wait.ts';

interface Kinds {
  readonly ClusterRole: V1ClusterRole;
  readonly ClusterRoleBinding: V1ClusterRoleBinding;
  readonly ConfigMap: V1ConfigMap;
  readonly Deployment: V1Deployment;
  readonly Namespace: V1Namespace;
  readonly Secret: V1Secret;
  readonly ServiceAccount: V1ServiceAccount;
}

const FOLDER = 'deploy/kubernetes/leases-in-kubernetes';
const parse = (text: string) => parseAllDocuments(text).map((document) => document.toJS());
const read = (file: string) => readFileSync(file, 'utf8');
/** The only document of a kind. */
const findSingle = <K extends keyof Kinds>(
  documents: readonly { kind: string }[],
  kind: K,
): Kinds[K] => {
  const matches = documents.filter((document) => document.kind === kind);
  expect(matches).toHaveLength(1);
  return matches[0] as Kinds[K];
};

const built = parse(execFileSync('kubectl', ['kustomize', FOLDER], { encoding: 'utf8' }));
const reader = parse(read('deploy/kubernetes/reader.yaml'));

const device = useBigipSimulators();
let api: ApiServer;
beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
});
afterEach(() => api.stop());

it('no manifest has a field that Kubernetes does not have', () => {
  const files = globSync('deploy/kubernetes/*.yaml').flatMap((file) => parse(read(file)));
  expect([...files, ...built].flatMap(findInvalidManifestFields)).toEqual([]);
  expect(
    findInvalidManifestFields({ kind: 'Pod', spec: { containers: [{ nam: 'x', args: 'y' }] } }),
  ).toEqual(['Pod.spec.containers[0].nam', 'Pod.spec.containers[0].args']);
});

/** These resources show the pods, their Services, their return path, and the settings of CIS. */
const LISTED_RESOURCES = [
  'endpointslices',
  'services',
  'adminpolicybasedexternalroutes',
  'namespaces',
  'deployments',
];

const SUBNETS = ['nodes', 'ciliumnodes', 'blockaffinities'].map((resource) => [
  resource,
  ROLES['reader'],
]);

const CIS_PERMISSIONS = [
  'virtualservers',
  'transportservers',
  'ingresslinks',
  'ingresses',
  'ingressclasses',
].map((resource) => [resource, ['list']]);

const COMMON_PERMISSIONS = [
  ...SUBNETS,
  ...LISTED_RESOURCES.map((resource) => [resource, ['list']]),
];
const FLANNEL_PERMISSIONS = [
  ['daemonsets', ['list']],
  ['configmaps', ['get']],
];

it.each([
  ['watch', built, [...COMMON_PERMISSIONS, ...FLANNEL_PERMISSIONS]],
  [
    'the network team',
    reader,
    [
      ...COMMON_PERMISSIONS.toSpliced(SUBNETS.length + 1, 0, ['endpoints', ['list']]),
      ...CIS_PERMISSIONS,
      ['gateways', ['list']],
      ['httproutes', ['list']],
      ['networkpolicies', ['list']],
    ],
  ],
])(
  'the service account for %s can read only what its commands need',
  (_, documents, expectedPermissions) => {
    const { name, namespace } = findSingle(documents, 'ServiceAccount').metadata ?? {};
    const role = findSingle(documents, 'ClusterRole');
    const binding = findSingle(documents, 'ClusterRoleBinding');
    const permissions = role.rules?.flatMap(({ resources = [], verbs }) =>
      resources.map((resource) => [resource, verbs]),
    );
    expect(permissions).toEqual(expectedPermissions);
    expect(binding.roleRef).toMatchObject({ kind: 'ClusterRole', name: role.metadata?.name });
    expect(binding.subjects).toEqual([{ kind: 'ServiceAccount', name, namespace }]);
  },
);

describe('watch in the cluster', () => {
  const { metadata, spec } = findSingle(built, 'Deployment');
  const pod = spec?.template.spec;
  const [container] = pod?.containers ?? [];
  const { args = [], env = [], volumeMounts = [] } = container ?? {};
  const login: Record<string, string> = { username: 'x', password: 'x' };

  /** The mount path of the volume that has this source. */
  const findMount = (source: object) => {
    const volume = pod?.volumes?.find((candidate) =>
      expect.objectContaining(source).asymmetricMatch(candidate),
    );
    return volumeMounts.find(({ name }) => name === volume?.name)?.mountPath ?? 'not mounted';
  };

  it('meets the restricted Pod Security Standard, and uses the image of this version', () => {
    const namespace = findSingle(built, 'Namespace').metadata;
    expect(namespace?.labels).toEqual({ 'pod-security.kubernetes.io/enforce': 'restricted' });
    expect(metadata?.namespace).toBe(namespace?.name);
    expect(pod?.serviceAccountName).toBe(findSingle(built, 'ServiceAccount').metadata?.name);
    expect(pod?.securityContext).toMatchObject({
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
    });
    expect(container?.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    });
    const { version } = JSON.parse(read('package.json'));
    expect(container?.image).toMatch(new RegExp(`/flannel-bigip:${version}$`));
  });

  it('names the password file only in the variable, which watch and kubectl exec both read', () => {
    expect(env.map(({ name }) => name)).toContain('BIGIP_PASSWORD_FILE');
    expect(args.join(' ')).not.toContain('password');
  });

  it('reconciles the routes of the BIG-IP, and writes only to its state volume', async () => {
    const bigip = await device();
    // `watch` warns if a Ready Node waits long for its route, which depends on the speed of this machine.
    const asJoiningNode = (node: NodeObject) => ({
      ...node,
      status: { ...(node['status'] as object), conditions: [{ type: 'Ready', status: 'False' }] },
    });
    for (const node of api.store.all()) api.store.update(asJoiningNode(node));
    const { data = {}, metadata: site } = findSingle(built, 'ConfigMap');
    const text = (data['flannel-bigip.yaml'] ?? '')
      .replace('https://10.1.1.245', bigip.url)
      .replace(/(00:){31}00/, bigip.fingerprint);
    Object.assign(login, { username: bigip.user, password: `${bigip.password}\n` });
    const [port = 0] = await freePorts(1);
    const running = startPod({
      files: {
        [`${findMount({ configMap: { name: site?.name } })}/flannel-bigip.yaml`]: text,
        [`${findMount({ secret: { secretName: 'bigip-login', defaultMode: 0o444 } })}/password`]:
          login['password'] ?? '',
      },
      emptyDirs: [findMount({ emptyDir: {} })],
      // As OpenShift chooses one.
      user: 1_000_680_000,
      args: args.map((arg) => arg.replace('=:9100', `=127.0.0.1:${port}`)),
      env: Object.fromEntries(
        env.map(({ name, value, valueFrom }) => [
          name,
          value ?? login[valueFrom?.secretKeyRef?.key ?? ''] ?? '',
        ]),
      ),
      kubeconfig: api.kubeconfig('reader'),
    });
    const routes = () => bigip.list('net/route').map(({ network, gw }) => `${network} ${gw}`);
    const ask = (probe: V1Probe | undefined) =>
      fetch(`http://127.0.0.1:${port}${probe?.httpGet?.path}`);
    try {
      await waitUntil('the first routes', () => routes().length === 2);
      api.store.create(asJoiningNode(leaseNode(153, 77)));
      await waitUntil('the route of a new Node', () =>
        routes().includes('10.244.77.0/24 10.1.10.153'),
      );
      await waitUntil('it to be ready', async () => (await ask(container?.readinessProbe)).ok);
      expect((await ask(container?.livenessProbe)).ok).toBe(true);
    } finally {
      running.child.kill('SIGTERM');
    }
    const result = await running.result;
    const levels = result.stderr
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).level);

    expect(result).toEndWith(0);
    expect(new Set(levels)).toEqual(new Set(['info']));
    expect(new Set(api.requests.map(({ verb }) => verb))).toEqual(new Set(['list', 'watch']));
  });
});

it("the documented commands create a kubeconfig for the network team's service account", async () => {
  const lines = /```sh\n *(kubectl apply -f reader.yaml\n[^`]*)```/.exec(
    read('docs/reference/permissions.md'),
  )?.[1];
  const { metadata, type } = findSingle(reader, 'Secret');
  expect({ type, annotations: metadata?.annotations }).toEqual({
    type: 'kubernetes.io/service-account-token',
    annotations: {
      'kubernetes.io/service-account.name': findSingle(reader, 'ServiceAccount').metadata?.name,
    },
  });
  const { clusters, users } = JSON.parse(read(api.kubeconfig('reader')));
  const folder = temporaryFolder({ token: users[0].user.token });
  cpSync('deploy/kubernetes', folder, { recursive: true });
  cpSync(clusters[0].cluster['certificate-authority'], path.join(folder, 'ca.crt'));
  // The API server of the tests knows Nodes only: kubectl makes the Secret itself, as Kubernetes fills it.
  const kubectl = `kubectl() {
  case "$*" in
    "apply -f reader.yaml") ;;
    "-n ${metadata?.namespace} get secret ${metadata?.name} -o "*)
      command kubectl create secret generic x --from-file=token --from-file=ca.crt --dry-run=client -o "$7" ;;
    *) command kubectl "$@" ;;
  esac
}
`;
  const home = temporaryFolder();
  const { stdout } = await promisify(execFile)('sh', ['-ec', `${kubectl}${lines}`], {
    cwd: folder,
    env: { ...cleanEnvironment(), HOME: home, KUBECONFIG: api.kubeconfig('admin') },
  });

  expect(stdout).toMatch(/^node-151 .*\nnode-152 /m);
  expect(api.requests.map(({ user, verb }) => `${user} ${verb}`)).toEqual(['reader list']);
  expect(statSync(path.join(home, 'reader.conf')).mode & 0o077).toBe(0);
  expect(existsSync(path.join(folder, 'reader.conf'))).toBe(false);
});
