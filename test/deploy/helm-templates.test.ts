import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { V1ClusterRole, V1Container } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import {
  CHART,
  CHART_BIGIP,
  CHART_SITE,
  RELEASE,
  renderText,
  runHelm,
  siteWithCni,
  VALUES,
} from '../support/kubernetes/helm.ts';
import { copyReleasedFiles, listReleasesWith } from '../support/released.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';

const MONITORING = {
  podMonitor: { enabled: true, labels: { release: 'prometheus' } },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
};

const PASSWORD_FILE = { name: 'BIGIP_PASSWORD_FILE', value: '/vault/secrets/bigip' };

const VXLAN_SITE = { ...CHART_SITE, bigips: [{ ...CHART_BIGIP, mode: 'vxlan' }] };

const readChartFile = (name: string) => readFileSync(path.join(CHART, name), 'utf8');
/** Returns the values in the README's example that starts with this key. */
const readExample = (key: string) =>
  parse(new RegExp(`\`{3}yaml\\n(${key}:[^\`]*)`).exec(readChartFile('README.md'))?.[1] ?? '');
const parseObjects = (text: string) => parseAllDocuments(text).flatMap((doc) => doc.toJS() ?? []);

/** Renders the chart, and returns a function that finds the first object of a kind. */
async function render(overrides: object = {}, ...flags: string[]) {
  const objects = parseObjects(await renderText(overrides, ...flags));
  return (kind: string) => objects.find((object) => object.kind === kind);
}

function defineTemplateTests(): void {
  it('passes helm lint', async () => {
    expect(await runHelm(['lint', '--strict', CHART], MONITORING)).toEndWith(0);
  });

  it.each([
    ['no image repository', { image: {} }, /image.repository/],
    ['no Secret', { existingSecret: '' }, /existingSecret/],
    ['no site', { site: undefined }, /site/],
    ['an unknown value', { replicas: 2 }, /replicas/],
    ['a duration without a unit', { pruneAfter: '10' }, /pruneAfter/],
    ['a duration that watch rejects as too long', { pruneAfter: '99999w' }, /pruneAfter/],
    ['an interval that watch rejects as too short', { interval: '4s' }, /interval/],
    ['a file name instead of a CA', { bigipCA: 'ca.pem' }, /bigipCA/],
    ['a file name instead of a site', { site: 'site.yaml' }, /--set-file site=/],
    ['leases in etcd', { site: { ...CHART_SITE, subnetManager: undefined } }, /leases in etcd/],
    ['a tag instead of a digest', { image: { ...VALUES.image, digest: 'v1' } }, /digest/],
    ['an unnamed existing account', { serviceAccount: { create: false } }, /serviceAccount.name/],
    ['a variable that the chart sets', { extraEnv: [{ name: 'XDG_STATE_HOME' }] }, /already sets/],
    ['a password in a variable', { extraEnv: [{ name: 'BIGIP_PASSWORD' }] }, /only as a file/],
    ['two sources of credentials', { extraEnv: [PASSWORD_FILE] }, /from existingSecret/],
    ['only a password file', { existingSecret: '', extraEnv: [PASSWORD_FILE] }, /set both/],
    ['a name that Kubernetes rejects', { fullnameOverride: 'My_Name' }, /fullnameOverride/],
    [
      'a name that is too long for the Job',
      { fullnameOverride: 'a'.repeat(55) },
      /fullnameOverride/,
    ],
    ['a label that is not a string', { commonLabels: { team: 1 } }, /commonLabels/],
    [
      'a peer without a selector',
      { networkPolicy: { from: [{ matchLabels: {} }] } },
      /networkPolicy/,
    ],
    ['a variable that is not a string', { extraEnv: [{ name: 'A', value: 1 }] }, /extraEnv/],
    ['a volume that the chart has', { extraVolumes: [{ name: 'state' }] }, /already has a volume/],
    ['a mount without a path', { extraVolumeMounts: [{ name: 'a' }] }, /mountPath/],
    ['two pause files', { paused: true, extraArgs: ['--pause=/a'] }, /Remove --pause/],
    [
      'a runbook URL with a fragment',
      { prometheusRule: { runbookUrl: 'https://a/b#c' } },
      /runbookUrl/,
    ],
    [
      'a missing CA',
      { site: { ...CHART_SITE, bigips: [{ ...CHART_BIGIP, management: { ca: 'bigip-ca.pem' } }] } },
      /--set-file bigipCA=/,
    ],
  ])('rejects values with %s', async (_, overrides, message) => {
    const result = await runHelm(['template', RELEASE, CHART], overrides);
    expect(result).toEndWith(1);
    expect(result.stderr).toMatch(message);
  });

  it('renders the same site file from YAML and from text, with large integers intact', async () => {
    const site = {
      ...CHART_SITE,
      network: { ...CHART_SITE.network, Backend: { VNI: 16_000_000 } },
    };
    for (const value of [site, `# A comment\n---\n${stringify(site)}`]) {
      const find = await render({ site: value }, '--no-hooks');
      const text = find('ConfigMap').data['flannel-bigip.yaml'];
      expect(text).toContain('VNI: 16000000\n');
      expect(parse(text)).toEqual(site);
    }
  });

  it('replaces the paths of another machine in the site file', async () => {
    const siteWith = (kubernetes: object, ca: string) => ({
      ...CHART_SITE,
      kubernetes: { ...kubernetes, ignoreNodes: 'role=edge' },
      bigips: [{ ...CHART_BIGIP, management: { url: 'https://10.1.1.245', ca } }],
    });
    const site = siteWith(
      { kubeconfig: '/home/ana/admin.conf', nodeList: 'nodes.json' },
      '../ca.pem',
    );
    const bigipCA = '-----BEGIN CERTIFICATE-----\n';

    const { data } = (await render({ site: stringify(site), bigipCA }, '--no-hooks'))('ConfigMap');

    expect(parse(data['flannel-bigip.yaml'])).toEqual(siteWith({}, 'bigip-ca.pem'));
    expect(data['bigip-ca.pem']).toBe(bigipCA);
  });

  const DIGEST = `sha256:${'a'.repeat(64)}`;
  it.each([
    [{ repository: 'example.com:5000/app:1' }, 'example.com:5000/app:1'],
    [{ repository: 'example.com:5000/app:1', tag: '2' }, 'example.com:5000/app:2'],
    [{ repository: 'example.com:5000/app', tag: '2' }, 'example.com:5000/app:2'],
    [{ repository: `example.com/app@${DIGEST}` }, `example.com/app@${DIGEST}`],
    [{ repository: 'example.com/app:1', digest: DIGEST }, `example.com/app:1@${DIGEST}`],
  ])('renders a valid image reference for %j', async (image, expected) => {
    const { spec } = (await render({ image }))('Deployment');
    expect(spec.template.spec.containers[0].image).toBe(expected);
  });

  it('runs one pod of this version, and replaces it when the site file changes', async () => {
    const { spec } = (await render({ pruneAfter: '4w' }))('Deployment');
    const changed = (await render({ site: { ...CHART_SITE, name: 'site-c' } }))('Deployment');
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

    expect(spec).toMatchObject({ replicas: 1, strategy: { type: 'Recreate' } });
    expect(spec.template.spec.containers[0].image).toBe(`${VALUES.image.repository}:${version}`);
    expect(spec.template.spec.containers[0].args).toContain('--prune-after=4w');
    expect(changed.spec.template.spec.containers[0].args.join()).not.toContain('--prune-after');
    expect(changed.spec.template.metadata).not.toEqual(spec.template.metadata);
  });

  it('runs as a monitor without permission to write, with dryRun', async () => {
    const findObject = await render({ site: VXLAN_SITE, dryRun: true, interval: '30s' });

    const { args } = findObject('Deployment').spec.template.spec.containers[0];
    expect(args).toEqual(expect.arrayContaining(['--dry-run', '--interval=30s']));
    expect(JSON.stringify(findObject('ClusterRole'))).not.toMatch(/"(create|patch|delete)"/);
  });

  it("sets no user, group or SELinux context, as OpenShift's restricted-v2 requires", async () => {
    expect(await renderText()).not.toMatch(
      /(runAsUser|runAsGroup|fsGroup|supplementalGroups|seLinuxOptions):/,
    );
  });

  it('monitors only the pod of watch, with the shipped alert rules', async () => {
    const find = await render(MONITORING);
    const { selector, template } = find('Deployment').spec;
    const alerts = parse(readFileSync(`${CHART}/files/alerts.yaml`, 'utf8'));

    expect(find('PrometheusRule').spec).toEqual(alerts);
    expect(find('PrometheusRule').metadata.labels.release).toBe('prometheus');
    expect(find('PodMonitor').metadata.labels.release).toBe('prometheus');
    expect(find('PodMonitor').spec).toMatchObject({
      selector,
      podMetricsEndpoints: [{ port: template.spec.containers[0].ports[0].name }],
    });
    expect(find('Job').spec.template.metadata.labels).not.toMatchObject(selector.matchLabels);
  });

  it('links each alert to its section of the runbook', async () => {
    const runbookUrl = 'https://docs.example.com/troubleshooting';
    const find = await render({ prometheusRule: { enabled: true, runbookUrl } });

    const expected = parse(readChartFile('files/alerts.yaml'));
    for (const { rules } of expected.groups) {
      for (const { alert, annotations } of rules) {
        if (alert) annotations.runbook_url = `${runbookUrl}#${alert.toLowerCase()}`;
      }
    }
    expect(find('PrometheusRule').spec).toEqual(expected);
  });

  it('leaves the pause file to extraArgs if they name one', async () => {
    const find = await render({ extraArgs: ['--pause', '/var/lib/state/pause'] });
    const args: string[] = find('Deployment').spec.template.spec.containers[0].args;
    expect(args.filter((arg) => arg.startsWith('--pause'))).toEqual(['--pause']);
  });

  it('leaves the listen address to extraArgs if they name one', async () => {
    const find = await render({ extraArgs: ['--listen=0.0.0.0:9756'] });
    const args: string[] = find('Deployment').spec.template.spec.containers[0].args;
    expect(args.filter((arg) => arg.startsWith('--listen'))).toEqual(['--listen=0.0.0.0:9756']);
  });

  const FLANNEL_RULES = ['configmaps get', 'daemonsets list'];
  it.each([
    ['pod-cidr', siteWithCni('pod-cidr'), []],
    ['calico', siteWithCni('calico'), ['blockaffinities list,watch']],
    ['cilium', siteWithCni('cilium'), ['ciliumnodes list,watch']],
    [
      'ovn-kubernetes',
      siteWithCni('ovn-kubernetes'),
      ['adminpolicybasedexternalroutes list', 'namespaces list'],
    ],
    ['flannel with static routes', CHART_SITE, FLANNEL_RULES],
    [
      'flannel in the default VXLAN mode',
      { ...CHART_SITE, bigips: [CHART_BIGIP, { name: 'bigip-2', publicIP: '10.1.10.246' }] },
      [...FLANNEL_RULES, 'nodes create', 'nodes patch,delete bigip-2'],
    ],
  ])('grants only the permissions that %s needs', async (_, site, extraRules) => {
    const { rules = [] }: V1ClusterRole = (await render({ site }))('ClusterRole');
    const summaries = rules.map(({ resources, verbs, resourceNames = '' }) =>
      `${resources} ${verbs} ${verbs.includes('patch') ? resourceNames : ''}`.trim(),
    );
    const commonRules = [
      'nodes get,list,watch',
      'endpointslices list',
      'services list',
      'deployments list',
    ];
    expect(summaries).toEqual([...commonRules, ...extraRules]);
  });
}

function definePodValueTests(): void {
  it("adds labels and annotations, but does not replace the chart's own", async () => {
    const find = await render({
      podLabels: {
        team: 'network',
        'app.kubernetes.io/name': 'x',
        'app.kubernetes.io/component': 'watch',
      },
      podAnnotations: { 'linkerd.io/inject': 'enabled', 'checksum/site': 'fixed' },
    });
    const { selector, template } = find('Deployment').spec;
    const hookMetadata = find('Job').spec.template.metadata;

    // A Deployment's selector is immutable, so any other selector would break upgrades.
    expect(selector.matchLabels).toEqual({
      'app.kubernetes.io/name': 'flannel-bigip',
      'app.kubernetes.io/instance': RELEASE,
      'app.kubernetes.io/component': 'watch',
    });
    expect(template.metadata).toEqual({
      labels: { ...selector.matchLabels, team: 'network' },
      annotations: {
        'linkerd.io/inject': 'enabled',
        'checksum/site': expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    });
    expect(hookMetadata).toEqual({
      labels: expect.objectContaining({
        team: 'network',
        'app.kubernetes.io/component': 'validate',
      }),
    });
  });

  it('gives the hook the image and node affinity, but nothing that an install creates later', async () => {
    const digest = `sha256:${'ab'.repeat(32)}`;
    const requireTerms = (terms: object) => ({
      requiredDuringSchedulingIgnoredDuringExecution: terms,
    });
    const matchExpressions = [{ key: 'edge', operator: 'Exists' }];
    const nodeAffinity = requireTerms({ nodeSelectorTerms: [{ matchExpressions }] });
    const affinity = { nodeAffinity, podAffinity: requireTerms([{ topologyKey: 'zone' }]) };
    const extraEnv = [
      { name: 'NO_PROXY', value: '*' },
      { name: 'TZ', valueFrom: { configMapKeyRef: { name: 'parent', key: 'zone' } } },
    ];

    const find = await render({
      image: { ...VALUES.image, tag: 'v1', digest },
      affinity,
      extraEnv,
    });

    const image = `${VALUES.image.repository}@${digest}`;
    expect(find('Deployment').spec.template.spec).toMatchObject({
      affinity,
      containers: [{ image, env: expect.arrayContaining(extraEnv) }],
    });
    const hookPod = find('Job').spec.template.spec;
    expect(hookPod.affinity).toEqual({ nodeAffinity });
    expect(hookPod.containers[0].image).toBe(image);
    expect(hookPod.containers[0]).not.toHaveProperty('env');
    expect(hookPod).not.toHaveProperty('serviceAccountName');
  });

  it.each([
    [{}],
    [{ runAsUser: 1_000_680_000, fsGroup: 65_532 }],
    [{ runAsNonRoot: false, seccompProfile: { type: 'Localhost', localhostProfile: 'a.json' } }],
  ])('gives both pods the podSecurityContext %j on top of the defaults', async (fields) => {
    const find = await render({ podSecurityContext: fields });

    const expected = { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' }, ...fields };
    expect(find('Deployment').spec.template.spec.securityContext).toEqual(expected);
    expect(find('Job').spec.template.spec.securityContext).toEqual(expected);
  });

  it("adds the README's persistent volume to the pod of watch, but not to the hook", async () => {
    const values = readExample('extraVolumes');

    const find = await render(values);

    const { volumes, containers } = find('Deployment').spec.template.spec;
    expect(volumes.slice(3)).toEqual(values.extraVolumes);
    expect(containers[0].volumeMounts.slice(3)).toEqual(values.extraVolumeMounts);
    expect(find('Job').spec.template.spec.volumes).toHaveLength(1);
  });

  it.each([true, false])(
    'binds the roles to a named service account (create: %s)',
    async (create) => {
      const metadata = { name: 'network', annotations: { owner: 'network-team' } };
      const find = await render({ site: VXLAN_SITE, serviceAccount: { create, ...metadata } });

      expect(find('ServiceAccount')?.metadata).toEqual(
        create ? expect.objectContaining(metadata) : undefined,
      );
      expect(find('Deployment').spec.template.spec.serviceAccountName).toBe('network');
      expect(find('ClusterRoleBinding').subjects).toMatchObject([{ name: 'network' }]);
      expect(find('RoleBinding').subjects).toMatchObject([{ name: 'network' }]);
    },
  );

  it.each(listReleasesWith('chart-values.yaml'))(
    'renders the same objects with the default values of %s, as after --reuse-values',
    async (release) => {
      const releasedDefaults = readFileSync(
        path.join(copyReleasedFiles(release), 'chart-values.yaml'),
        'utf8',
      );
      const chart = temporaryFolder({ 'values.yaml': releasedDefaults });
      cpSync(CHART, chart, { recursive: true, force: false });

      const values = { site: VXLAN_SITE, ...MONITORING };
      const result = await runHelm(['template', RELEASE, chart], values);

      expect(result).toEndWith(0);
      expect(result.stdout).toBe(await renderText(values));
    },
  );
}

function defineCredentialTests(): void {
  it('gives the pod the password of the Secret only as a file', async () => {
    const { containers } = (await render())('Deployment').spec.template.spec;
    const { env = [] }: V1Container = containers[0];
    expect(env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.key ?? [])).toEqual([
      'username',
    ]);
  });

  it('names the password file only in the variable, which watch and kubectl exec both read', async () => {
    const { containers } = (await render())('Deployment').spec.template.spec;
    const { args = [], env }: V1Container = containers[0];
    expect(env).toContainEqual({
      name: 'BIGIP_PASSWORD_FILE',
      value: '/etc/flannel-bigip/login/password',
    });
    expect(args.join(' ')).not.toContain('password');
  });

  it("omits the Secret with the README's values for Vault", async () => {
    const values = readExample('extraEnv');
    const find = await render({ ...values, existingSecret: undefined });

    const { metadata, spec } = find('Deployment').spec.template;
    expect(metadata.annotations).toMatchObject(values.podAnnotations);
    expect(spec.containers[0].env).toEqual(expect.arrayContaining(values.extraEnv));
    expect(JSON.stringify(spec)).not.toMatch(/login|secretKeyRef/);
    expect(JSON.stringify(find('Job'))).not.toMatch(/vault/);
  });
}

function defineObjectValueTests(): void {
  const ALL_OBJECTS = { site: VXLAN_SITE, ...MONITORING, networkPolicy: { enabled: true } };
  const renderAll = async (values: object) =>
    parseObjects(await renderText({ ...ALL_OBJECTS, ...values }));

  it('adds commonLabels to every object and pod, but to no selector', async () => {
    const commonLabels = { team: 'network', tier: 'common', 'app.kubernetes.io/name': 'x' };
    const objects = await renderAll({ commonLabels, podLabels: { tier: 'pod' } });

    const labels = { team: 'network', 'app.kubernetes.io/name': 'flannel-bigip' };
    for (const { metadata } of objects) expect(metadata.labels).toMatchObject(labels);
    const pods = objects.flatMap(({ spec }) => spec?.template?.metadata.labels ?? []);
    expect(pods).toMatchObject(Array(2).fill({ ...labels, tier: 'pod' }));
    const selectors = objects.flatMap(({ spec }) => spec?.selector ?? spec?.podSelector ?? []);
    expect(selectors).toEqual(Array(3).fill((await render())('Deployment').spec.selector));
  });

  it('names every object after fullnameOverride, even if YAML would read it as a number', async () => {
    const objects = await renderAll({ fullnameOverride: '42' });

    const names = new Set(objects.map(({ metadata }) => metadata.name));
    expect(names).toEqual(new Set(['42', '42:default', '42-validate']));
    expect(objects.find(({ kind }) => kind === 'Deployment').spec.template.spec).toMatchObject({
      serviceAccountName: '42',
      volumes: expect.arrayContaining([{ name: 'site', configMap: { name: '42' } }]),
    });
  });

  it.each([
    [
      'sync',
      [{ action: 'replace', targetLabel: 'job', replacement: 'default/sync-flannel-bigip' }],
    ],
    ['my-flannel-bigip', undefined],
  ])('gives the Prometheus job of %s a name that the alerts match', async (name, relabelings) => {
    const find = await render({ ...MONITORING, fullnameOverride: name });
    expect(find('PodMonitor').spec.podMetricsEndpoints[0].relabelings).toEqual(relabelings);
  });

  it('omits only the roles and bindings if rbac.create is false', async () => {
    const objects = await renderAll({});
    const otherObjects = objects.filter(({ apiVersion }) => !apiVersion.startsWith('rbac.'));

    expect(objects.length - otherObjects.length).toBe(4);
    expect(await renderAll({ rbac: { create: false } })).toEqual(otherObjects);
  });

  it('gives both containers the securityContext on top of the defaults', async () => {
    const fields = { runAsUser: 1_000_680_000, readOnlyRootFilesystem: false };
    const find = await render({
      securityContext: { ...fields, capabilities: { add: ['NET_RAW'] } },
    });

    for (const kind of ['Deployment', 'Job']) {
      expect(find(kind).spec.template.spec.containers[0].securityContext).toEqual({
        ...fields,
        allowPrivilegeEscalation: false,
        capabilities: { add: ['NET_RAW'], drop: ['ALL'] },
      });
    }
  });

  it('creates no NetworkPolicy by default', async () => {
    expect((await render())('NetworkPolicy')).toBeUndefined();
  });

  it("opens only the status port to the README's peers", async () => {
    const values = readExample('networkPolicy');
    const find = await render(values);

    const { selector, template } = find('Deployment').spec;
    const ports = [{ protocol: 'TCP', port: template.spec.containers[0].ports[0].containerPort }];
    expect(find('NetworkPolicy').spec).toEqual({
      podSelector: selector,
      policyTypes: ['Ingress'],
      ingress: [{ ports, from: values.networkPolicy.from }],
    });
  });

  it('admits no peer if the NetworkPolicy lists none', async () => {
    const { spec } = (await render({ networkPolicy: { enabled: true } }))('NetworkPolicy');
    expect(spec).toEqual({ podSelector: expect.anything(), policyTypes: ['Ingress'] });
  });
}

function defineSubchartTests(): void {
  const CONDITION = { condition: 'flannel-bigip.enabled' };

  async function renderParent(dependency: object, values: object) {
    const dependencies = [{ name: 'flannel-bigip', version: '*', ...dependency }];
    const parent = temporaryFolder({
      'Chart.yaml': stringify({
        apiVersion: 'v2',
        name: 'platform',
        version: '1.0.0',
        dependencies,
      }),
      'values.yaml': stringify({ global: { region: 'west' }, 'flannel-bigip': values }),
    });
    cpSync(CHART, path.join(parent, 'charts/flannel-bigip'), { recursive: true });

    const options = { command: ['helm'] as const, env: { HOME: parent } };
    const result = await startCli(['template', RELEASE, parent], options).result;
    expect(result).toEndWith(0);
    return parseObjects(result.stdout);
  }

  it('renders the same objects as on its own', async () => {
    const objects = await renderParent(CONDITION, { ...VALUES, ...MONITORING, enabled: true });
    expect(objects).toEqual(parseObjects(await renderText(MONITORING)));
  });

  it.each([
    ['with', CONDITION],
    ['without', {}],
  ])(
    'creates nothing and requires no values if disabled, %s a condition',
    async (_, dependency) => {
      expect(await renderParent(dependency, { ...MONITORING, enabled: false })).toEqual([]);
    },
  );
}

it('the chart has the version of the package', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const chart = parse(readFileSync(`${CHART}/Chart.yaml`, 'utf8'));
  expect(chart).toMatchObject({ version, appVersion: version });
});

it("the chart's README lists every value with its default", () => {
  const rows = [
    ...readChartFile('README.md').matchAll(/^\| `([\w.]+)` \| (?:Required|`(.+?)`) \|/gm),
  ];
  const documented = rows.map(([, name, value = '""']) => [name, parse(value)]);

  // values.yaml cannot give the site a default, because the site is either text or a mapping.
  const values: Record<string, unknown> = { site: '', ...parse(readChartFile('values.yaml')) };
  const defaults = Object.entries(values).flatMap(([name, value]) => {
    const fields = typeof value === 'object' ? Object.entries(value ?? {}) : [];
    return fields.length === 0
      ? [[name, value]]
      : fields.map(([key, field]) => [`${name}.${key}`, field]);
  });
  const { properties } = JSON.parse(readChartFile('values.schema.json'));

  expect(Object.fromEntries(documented)).toEqual(Object.fromEntries(defaults));
  expect(Object.keys(properties).toSorted()).toEqual([...Object.keys(values), 'global'].toSorted());
});

describe('the templates of the Helm chart', requirePrograms('helm'), defineTemplateTests);
describe('the pod values of the Helm chart', requirePrograms('helm'), definePodValueTests);
describe('the credentials in the Helm chart', requirePrograms('helm'), defineCredentialTests);
describe('the object values of the Helm chart', requirePrograms('helm'), defineObjectValueTests);
describe('the Helm chart as a subchart', requirePrograms('helm'), defineSubchartTests);
