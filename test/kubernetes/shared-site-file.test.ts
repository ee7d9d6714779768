import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { resolveEtcdConnection } from '../../src/engine/connect/etcd-connection.ts';
import type { Runtime } from '../../src/io/output/runtime.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipStoreJson, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { type RunningWatch, useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { startPod } from '../support/kubernetes/pod.ts';
import { waitUntil } from '../support/wait.ts';

const FLANNEL_CONFIG = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';
const SITE_SUBNET = '10.244.23.0/24';
const OTHER_SUBNET = '10.244.99.0/24';

const startDevice = useBigipSimulators();
const startWatch = useWatch();
let api: ApiServer;
let otherApi: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23)]);
  otherApi = await startApiServer([leaseNode(159, 99)]);
  api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', {
    'net-conf.json': FLANNEL_CONFIG,
  });
  bigip = await startDevice();
  site = new BigIpSite([bigip]);
});
afterEach(() => Promise.all([api.stop(), otherApi.stop()]));

/** Creates a home folder with a kubeconfig, in which the first context is the current one. */
function createHome(serversByContext: Readonly<Record<string, ApiServer>>) {
  const entries = Object.entries(serversByContext).map(([name, server]) => {
    const { clusters, users } = JSON.parse(readFileSync(server.kubeconfig('reader'), 'utf8'));
    return { name, cluster: clusters[0].cluster, user: users[0].user };
  });
  const document = {
    'current-context': entries[0]?.name,
    clusters: entries.map(({ name, cluster }) => ({ name, cluster })),
    users: entries.map(({ name, user }) => ({ name, user })),
    contexts: entries.map(({ name }) => ({ name, context: { cluster: name, user: name } })),
  };
  const HOME = temporaryFolder();
  const kubeconfig = path.join(HOME, '.kube/config');
  mkdirSync(path.dirname(kubeconfig));
  writeFileSync(kubeconfig, JSON.stringify(document));
  return { HOME, kubeconfig };
}

const siteFile = () => path.join(site.folder, 'flannel-bigip.yaml');
const readSiteText = () => readFileSync(siteFile(), 'utf8');
const listRoutes = () => bigip.list('net/route').map(({ network }) => network);

async function init(HOME = createHome({ prod: api }).HOME, ...flags: readonly string[]) {
  const bigipFlag = ['--bigip', `${bigip.url},fingerprint=${bigip.fingerprint}`];
  const args = ['init', '--yes', '--force', ...bigipFlag, ...flags];
  const result = await site.run(args, { env: { HOME } });
  expect(result).toEndWith(0);
  return result;
}

function diff(env: Readonly<Record<string, string>>, ...flags: readonly string[]) {
  return site.run(['diff', ...flags], { env: { HOME: temporaryFolder(), ...env } });
}

describe('init', () => {
  it('records only the context of the default kubeconfig, even if a flag names that file', async () => {
    const { HOME } = createHome({ prod: api });
    for (const flags of [[], ['--kubeconfig=~/.kube/config']]) {
      expect((await init(HOME, ...flags)).stderr).not.toContain('only on this host');
      expect(parse(readSiteText()).kubernetes).toEqual({ context: 'prod' });
      expect(readSiteText()).not.toContain(HOME);
    }
  });

  it('records the path of any other kubeconfig', async () => {
    const { kubeconfig } = createHome({ prod: api });
    const { stderr } = await init(createHome({ prod: otherApi }).HOME, '--kubeconfig', kubeconfig);
    expect(stderr).toContain('only on this host');
    expect(parse(readSiteText()).kubernetes).toEqual({ kubeconfig, context: 'prod' });
  });
});

describe('a site file with only a context', () => {
  beforeEach(async () => {
    await init();
  });

  it("uses that context of a colleague's kubeconfig, not the current one", async () => {
    const { HOME } = createHome({ staging: otherApi, prod: api });
    expect(await diff({ HOME })).toEndWith(2, { stdout: [SITE_SUBNET] });
    expect(await site.run(['apply', '--yes'], { env: { HOME } })).toEndWith(0);
    expect(await site.run(['doctor'], { env: { HOME } })).toEndWith(0);
    expect(otherApi.requests).toEqual([]);
  });

  it('prefers the files in KUBECONFIG to the one in the home folder', async () => {
    const { HOME } = createHome({ prod: otherApi });
    const files = [createHome({ staging: otherApi }), createHome({ prod: api })];
    const KUBECONFIG = ['/nowhere', ...files.map(({ kubeconfig }) => kubeconfig)].join(':');
    expect(await diff({ HOME, KUBECONFIG })).toEndWith(2, { stdout: [SITE_SUBNET] });
    expect(await diff({ HOME, KUBECONFIG: '/nowhere' })).toEndWith(64, {
      stderr: ['kubernetes.context', '/nowhere does not exist', 'Set KUBECONFIG'],
    });
    expect(otherApi.requests).toEqual([]);
  });

  it('rejects a default kubeconfig without that context, until --context selects one', async () => {
    const { HOME, kubeconfig } = createHome({ mine: otherApi });
    const stderr = [
      'requires the context "prod" (kubernetes.context)',
      'kubectl config rename-context NAME prod',
    ];
    expect(await diff({ HOME })).toEndWith(64, { stderr });
    const twoContexts = createHome({ mine: otherApi, yours: otherApi }).kubeconfig;
    for (const [command, env] of [
      ['list', { KUBECONFIG: kubeconfig }],
      ['apply', { KUBECONFIG: kubeconfig }],
      ['watch', { KUBECONFIG: twoContexts }],
      ['watch', { HOME }],
    ] as const) {
      expect(await site.run([command], { env })).toEndWith(64, { stderr });
    }
    expect(otherApi.requests).toEqual([]);
    expect(await diff({ HOME }, '--context', 'mine')).toEndWith(2, { stdout: [OTHER_SUBNET] });
  });

  it('applies the context to --kubeconfig only if that file has several', async () => {
    const diffWith = (servers: Readonly<Record<string, ApiServer>>) =>
      diff({}, '--kubeconfig', createHome(servers).kubeconfig);
    expect(await diffWith({ ci: api })).toEndWith(2, { stdout: [SITE_SUBNET] });
    expect(await diffWith({ staging: otherApi, prod: api })).toEndWith(2, {
      stdout: [SITE_SUBNET],
    });
    expect(await diffWith({ staging: otherApi, ci: api })).toEndWith(64);
    expect(otherApi.requests).toEqual([]);
  });

  it('keeps watch on that context after a reload', async () => {
    const { kubeconfig } = createHome({ prod: api, staging: otherApi });
    const env = { ...site.env, KUBECONFIG: kubeconfig };
    const watch = startWatch(['watch'], { cwd: site.folder, env });
    await waitUntil('the first route', () => listRoutes().length === 1);

    copyFileSync(createHome({ staging: otherApi, prod: api }).kubeconfig, kubeconfig);
    const countWatches = () => api.requests.filter(({ verb }) => verb === 'watch').length;
    await waitUntil('the first watch request', () => countWatches() === 1);
    watch.sendSignal('SIGHUP');
    await waitUntil('a watch request after the reload', () => countWatches() > 1);
    api.store.create(leaseNode(152, 61));
    await waitUntil('the second route', () => listRoutes().length === 2);
    expect(listRoutes()).toEqual([SITE_SUBNET, '10.244.61.0/24']);
    expect(otherApi.requests).toEqual([]);
  });

  it("uses the service account in a pod's watch", async () => {
    const pod = startPod({
      files: { '/etc/site/flannel-bigip.yaml': readSiteText() },
      emptyDirs: ['/var/state'],
      user: 65_532,
      args: ['watch', '--file', '/etc/site/flannel-bigip.yaml'],
      env: { ...site.env, XDG_STATE_HOME: '/var/state' },
      kubeconfig: api.kubeconfig('reader'),
    });
    try {
      await waitUntil('the route', () => listRoutes().includes(SITE_SUBNET));
    } finally {
      pod.child.kill('SIGTERM');
    }
    expect(await pod.result).toEndWith(0);
  });
});

describe('watch with a KUBECONFIG whose only context has another name', () => {
  const NOT_WRITING = 'Not writing, because the Nodes may belong to another cluster';
  const applyThroughSiteContext = async () =>
    expect(
      await site.run(['apply', '--yes'], { env: { HOME: createHome({ prod: api }).HOME } }),
    ).toEndWith(0);
  const watchThrough = (server: ApiServer, ...flags: readonly string[]) =>
    startWatch(['watch', ...flags], {
      cwd: site.folder,
      env: { ...site.env, KUBECONFIG: server.kubeconfig('admin') },
    });

  /** Expects that `watch` reports the mismatch, and makes no write during the next 12 seconds. */
  async function expectNoWrites(watch: RunningWatch): Promise<void> {
    const earlierWrites = listWriteRequests(bigip);
    await waitUntil('the error', () => watch.stderr().includes(NOT_WRITING));
    const endsAt = watch.clock.monotonicMs() + 12_000;
    await watch.clock.advanceUntil('12 seconds', () => watch.clock.monotonicMs() > endsAt);
    await watch.stop();
    expect(listWriteRequests(bigip)).toEqual(earlierWrites);
  }

  it('warns and writes if a Node matches a route, also after that Node has left', async () => {
    await init();
    await applyThroughSiteContext();
    api.store.create(leaseNode(152, 61));
    const watch = watchThrough(api);
    await waitUntil('the second route', () => listRoutes().length === 2);
    expect(watch.stderr()).toMatch(/warn +Using .*the only context.*kubernetes\.context/);

    api.store.remove('node-151');
    api.store.remove('node-152');
    api.store.create(leaseNode(153, 62));
    await watch.clock.advanceUntil('the third route', () => listRoutes().length === 3);
    expect(watch.stderr()).not.toContain(NOT_WRITING);
  });

  it('writes nothing to a BIG-IP without routes', async () => {
    await init();
    await expectNoWrites(watchThrough(otherApi));
  });

  it("does not follow another cluster, even if that cluster's pool members are down", async () => {
    await init();
    await applyThroughSiteContext();
    const members = ['10.244.23.5', '10.244.99.5'].map((address) => ({
      name: `${address}:80`,
      address,
      state: 'down',
    }));
    bigip.put('ltm/pool', { name: 'web', partition: 'Common', monitor: '/Common/tcp', members });
    await expectNoWrites(watchThrough(otherApi, '--prune-after', '2s'));

    // The guards that count routes would not have held, as a kubeconfig that the user has chosen shows.
    const watch = watchThrough(otherApi, '--kubeconfig', otherApi.kubeconfig('admin'));
    await watch.clock.advanceUntil('the route', () => listRoutes().includes(OTHER_SUBNET));
  });

  it("does not count another cluster's route on the same BIG-IP as a match", async () => {
    await init();
    await applyThroughSiteContext();
    bigip.put('net/route', { name: 'staging', network: OTHER_SUBNET, gw: '10.1.10.159' });
    await expectNoWrites(watchThrough(otherApi));
  });

  it("restores the BIG-IP's Node in VXLAN mode only in the cluster that the tunnel serves", async () => {
    const text = readSiteText().replace(/etcd: .*/, 'subnetManager: kubernetes');
    const withoutRange = text.replace(/ {2}Subnet.*\n/g, '');
    writeFileSync(siteFile(), `${withoutRange}    cis: false\nkubernetes: { context: prod }\n`);
    const flags = ['--kubeconfig', api.kubeconfig('admin')];
    expect(await site.run(['apply', '--yes', ...flags])).toEndWith(0);
    await expectNoWrites(watchThrough(otherApi));
    expect(otherApi.requests.filter(({ verb }) => verb === 'create')).toEqual([]);

    api.store.remove('bigip-1');
    const watch = watchThrough(api);
    await waitUntil('the Node', () => watch.stderr().includes('action=create object=bigip-1 '));
  });
});

describe('other site files', () => {
  it('ignore the default kubeconfig if they have no context', async () => {
    await init();
    writeFileSync(siteFile(), readSiteText().replace('context: prod', 'cisVersion: 2.16.1'));
    const { HOME, kubeconfig } = createHome({ prod: api });
    expect(await diff({ HOME, KUBECONFIG: kubeconfig })).toEndWith(64, {
      stderr: ['no kubeconfig is set'],
    });
  });

  it('use the current context of --kubeconfig if they name a kubeconfig', async () => {
    await init(temporaryFolder(), '--kubeconfig', createHome({ prod: api }).kubeconfig);
    const { kubeconfig } = createHome({ staging: otherApi, prod: api });
    expect(await diff({}, '--kubeconfig', kubeconfig)).toEndWith(2, { stdout: [OTHER_SUBNET] });
  });
});

describe('a site with leases in etcd and only a context', () => {
  beforeEach(() => {
    api.store.remove('node-151');
    api.store.create(nodeObject(151));
    writeFileSync(siteFile(), `${readSiteText()}kubernetes: { context: prod }\n`);
  });

  it('plans the Node annotations', async () => {
    const { HOME } = createHome({ staging: otherApi, prod: api });
    expect(await diff({ HOME })).toEndWith(2, { stdout: ['node-151'] });
  });

  it.each([
    ['is missing', () => temporaryFolder(), '.kube/config does not exist'],
    ['has another context', () => createHome({ mine: otherApi }).HOME, 'has no context with'],
  ])('skips the Nodes and fails if the kubeconfig %s', async (_, createFolder, cause) => {
    const env = { HOME: createFolder() };
    const stderr = ['Failed to read the Kubernetes Nodes', cause, 'kubernetes.context'];
    expect(await site.run(['apply', '--yes'], { env })).toEndWith(1, { stderr });
    expect(await diff(env)).toEndWith(1, { stderr });
    expect((await site.run(['doctor'], { env })).stdout).toContain('kubernetes.context');
    expect(otherApi.requests).toEqual([]);
  });

  it('names the missing kubeconfig and the context with --only nodes', async () => {
    expect(await diff({}, '--only', 'nodes')).toEndWith(64, {
      stderr: ['kubernetes.context', '.kube/config does not exist', 'with the context "prod"'],
    });
  });

  const isAnnotated = (server: ApiServer, name: string) =>
    JSON.stringify(server.store.get(name).metadata).includes('VtepMAC');
  const hasLease = () =>
    readFileSync(path.join(site.folder, 'store.json'), 'utf8').includes('10.244.100.0');

  it('lets watch restore the lease without a kubeconfig, and annotate once there is one', async () => {
    expect(await site.run(['apply', '--only', 'bigip', '--yes'])).toEndWith(0);
    const KUBECONFIG = path.join(temporaryFolder(), 'config');
    const watch = startWatch(['watch'], { cwd: site.folder, env: { ...site.env, KUBECONFIG } });
    await watch.clock.advanceUntil('the lease', hasLease);
    expect(watch.stderr()).toMatch(
      /error +Continuing without the Kubernetes Nodes.*kubernetes\.context/,
    );

    copyFileSync(api.kubeconfig('admin'), KUBECONFIG);
    await watch.clock.advanceUntil('the annotations', () => isAnnotated(api, 'node-151'));
  });

  it('keeps watch running if --kubeconfig has only other contexts', async () => {
    const { kubeconfig } = createHome({ mine: otherApi, yours: otherApi });
    expect(await diff({}, '--kubeconfig', kubeconfig)).toEndWith(64);
    const args = ['watch', '--kubeconfig', kubeconfig];
    const watch = startWatch(args, { cwd: site.folder, env: site.env });
    await waitUntil('the error', () => watch.stderr().includes('without the Kubernetes Nodes'));
    expect(otherApi.requests).toEqual([]);
  });

  it('lets watch annotate only the Nodes with a lease through another context', async () => {
    api.store.create(nodeObject(159));
    const env = { ...site.env, KUBECONFIG: api.kubeconfig('admin') };
    const watch = startWatch(['watch'], { cwd: site.folder, env });
    await waitUntil('the annotations', () => isAnnotated(api, 'node-151'));
    expect(watch.stderr()).toMatch(/warn +Using .*the only context.*kubernetes\.context/);
    expect(isAnnotated(api, 'node-159')).toBe(false);
  });
});

describe('~', () => {
  it('expands in the paths of a site file and of flags', async () => {
    const { HOME } = createHome({ prod: api });
    api.store.remove('node-151');
    api.store.create(nodeObject(151));
    copyFileSync(bigip.ca, path.join(HOME, 'ca.pem'));
    writeFileSync(path.join(HOME, 'store.json'), bigipStoreJson());
    writeFileSync(path.join(HOME, 'password'), bigip.password);
    const text = readSiteText().replace('file:', 'file:~/').replace(bigip.ca, '~/ca.pem');
    const kubernetes = 'kubernetes: { kubeconfig: "/nowhere:~/.kube/config" }\n';
    writeFileSync(path.join(HOME, 'site.yaml'), `${text}${kubernetes}`);

    const flags = ['--file=~/site.yaml', '--bigip-password-file=~/password'];
    expect(await diff({ HOME, BIGIP_PASSWORD: '' }, ...flags)).toEndWith(2, {
      stdout: ['node-151', 'bigip-1'],
    });
  });

  it('expands in the path of a node list', async () => {
    await init();
    const nodeList = JSON.stringify({ kind: 'List', items: [leaseNode(159, 99)] });
    const HOME = temporaryFolder({ 'nodes.json': nodeList });
    writeFileSync(siteFile(), readSiteText().replace('context: prod', 'nodeList: ~/nodes.json'));
    expect(await diff({ HOME })).toEndWith(2, { stdout: [OTHER_SUBNET] });
  });

  it("expands in the paths of etcd's certificates and password", async () => {
    const HOME = temporaryFolder({ password: 'secret' });
    const etcd = {
      ca: '~/ca',
      cert: '~/cert',
      key: '~/key',
      user: 'u',
      passwordFile: '~/password',
    };
    const runtime = { cwd: site.folder, env: { HOME } } as unknown as Runtime;
    const { connection } = await resolveEtcdConnection({}, runtime, { etcd, folder: site.folder });
    expect(connection).toMatchObject({
      tls: { ca: `${HOME}/ca`, cert: `${HOME}/cert`, key: `${HOME}/key` },
      passwordFile: `${HOME}/password`,
      credentials: { password: 'secret' },
    });
  });

  it('stays in a path that init writes', async () => {
    const { HOME } = createHome({ prod: api });
    copyFileSync(bigip.ca, path.join(HOME, 'ca.pem'));
    const args = ['init', '--yes', '--force', '--bigip', `${bigip.url},ca=~/ca.pem`];
    expect(await site.run(args, { env: { HOME } })).toEndWith(0);
    expect(parse(readSiteText()).bigips[0].management.ca).toBe('~/ca.pem');
  });
});

describe('a printed kubectl command', () => {
  beforeEach(() => init());

  /** Starts a cluster with a Node that has no pod subnet, for which a plan recommends `kubectl describe`. */
  async function startClusterWithBareNode(): Promise<ApiServer> {
    const server = await startApiServer([leaseNode(151, 23), nodeObject(152)]);
    onTestFinished(() => server.stop());
    return server;
  }

  function declareCluster(kubernetes: object): void {
    const { clusterId: _, ...declared } = parse(readSiteText());
    writeFileSync(siteFile(), JSON.stringify({ ...declared, kubernetes }));
  }

  async function expectKubectl(expected: string, env: Record<string, string>, ...flags: string[]) {
    for (const output of ['diff', 'diff -o json', 'doctor']) {
      const options = { env: { HOME: temporaryFolder(), ...env } };
      const { stdout, stderr } = await site.run([...output.split(' '), ...flags], options);
      expect(stdout, stderr).toContain(`\`${expected} describe node node-152\``);
    }
  }

  it("repeats the site file's kubeconfig, whose path is relative to the site file", async () => {
    const { kubeconfig } = createHome({
      staging: otherApi,
      prod: await startClusterWithBareNode(),
    });
    const folder = temporaryFolder();
    declareCluster({ kubeconfig: 'prod conf', context: 'prod' });
    copyFileSync(kubeconfig, path.join(folder, 'prod conf'));
    copyFileSync(siteFile(), path.join(folder, 'site.yaml'));

    const expected = `kubectl --kubeconfig '${folder}/prod conf' --context prod`;
    await expectKubectl(expected, {}, '--file', path.join(folder, 'site.yaml'));
  });

  it('repeats --kubeconfig, with the context that the run uses in that file', async () => {
    const { kubeconfig } = createHome({ mine: await startClusterWithBareNode() });
    const flags = ['--kubeconfig', kubeconfig];
    declareCluster({ context: 'prod' });
    await expectKubectl(`kubectl --kubeconfig ${kubeconfig} --context mine`, {}, ...flags);

    declareCluster({ kubeconfig: 'other.conf', context: 'prod' });
    await expectKubectl(`kubectl --kubeconfig ${kubeconfig}`, {}, ...flags);
  });

  it('does not repeat KUBECONFIG, which kubectl reads itself', async () => {
    const { kubeconfig } = createHome({ prod: await startClusterWithBareNode() });
    declareCluster({ context: 'prod' });
    await expectKubectl('kubectl --context prod', { KUBECONFIG: kubeconfig });
  });
});
