// Every flanneld has moved to `--kube-subnet-mgr`, the old leases are still in etcd, and one node has rebooted since. The tests play the
// DaemonSet controller and flanneld on a real API server.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { BIGIP_FLAGS } from '../add/keys.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { BACKEND_DATA, renderLeaseAnnotations } from '../lab/kubernetes/node-lease.ts';
import { startBigIp } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  DEFAULT_TEST_NODES,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { expectedNodeAnnotations, startCluster } from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const RULE = 'leases-in-kubernetes';
const NODES = '/api/v1/nodes';
const DAEMON_SETS = '/apis/apps/v1/namespaces/kube-system/daemonsets';
const FLAG = '--kube-subnet-mgr';
const [{ mac: OLD_MAC }] = DEFAULT_TEST_NODES;
const NEW_MAC = '5a:7d:2e:91:0c:99';
const LOST_POD = '10.244.23.5';

interface DaemonSet {
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly object[];
  readonly readyPods?: number;
}

describe('leases that a move has left in etcd', requirePrograms('kube-apiserver'), () => {
  const etcd = useEtcd();
  const { startWatch } = useWatchedSites();
  let cluster: LabCluster;

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
    const rule = {
      apiGroups: [''],
      resources: ['nodes'],
      verbs: ['get', 'list', 'watch', 'patch'],
    };
    await cluster.allow('annotator', [rule]);
    const isReadable = async (user: string, url: string) =>
      (await cluster.request(user, 'GET', url)).status === 200;
    await waitUntil('the role', () => isReadable('annotator', NODES));
    await waitUntil('kube-system', () => isReadable('admin', '/api/v1/namespaces/kube-system'));
  });
  afterAll(() => cluster.stop());

  async function deployFlannel({
    command = [],
    args = [FLAG],
    env = [],
    readyPods = 2,
  }: DaemonSet) {
    const labels = { app: 'flannel' };
    const containers = [{ name: 'flannel', image: 'flannel', command, args, env }];
    await cluster.must('admin', 'POST', DAEMON_SETS, {
      metadata: { name: 'flannel' },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers } },
      },
    });
    const status = {
      observedGeneration: 1,
      currentNumberScheduled: 2,
      updatedNumberScheduled: 2,
      numberReady: readyPods,
    };
    await cluster.must('admin', 'PATCH', `${DAEMON_SETS}/flannel/status`, { status });
  }

  function annotateAsFlanneld(number: number, mac: string) {
    const lease = {
      PublicIP: `10.1.10.${number}`,
      BackendType: 'vxlan',
      BackendData: { VNI: 1, VtepMAC: mac },
    };
    const metadata = { annotations: renderLeaseAnnotations(lease) };
    return cluster.must('admin', 'PATCH', `${NODES}/node-${number}`, { metadata });
  }

  const readAnnotatedMac = async () =>
    JSON.parse((await cluster.node('node-151'))?.metadata.annotations?.[BACKEND_DATA] ?? '{}')
      .VtepMAC;

  /** Sets up a site without CIS on etcd. Then it deploys the DaemonSet, and gives the first Node a MAC that its lease does not have. */
  async function moveCluster(daemonSet: DaemonSet | null = {}, mac = NEW_MAC) {
    await cluster.must('admin', 'DELETE', NODES);
    await cluster.must('admin', 'DELETE', DAEMON_SETS);
    const device = await startBigIp({
      macDelay: 0,
      isAnswering: (address) => address !== LOST_POD,
    });
    onTestFinished(() => device.stop());
    const site = new BigIpSite([device], {
      'flannel-bigip.yaml': `${bigipSiteYaml([device])}    cis: false\n`,
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);

    for (const node of DEFAULT_TEST_NODES) {
      const spec = { podCIDR: `${node.subnet}/24` };
      await cluster.must('admin', 'POST', NODES, { ...nodeObject(node.number), spec });
      await annotateAsFlanneld(node.number, node.number === 151 ? mac : node.mac);
    }
    if (daemonSet) await deployFlannel(daemonSet);

    const storeFile = path.join(site.folder, 'store.json');
    const run = (line: string, user = 'admin') =>
      site.run([...line.split(' '), '--kubeconfig', cluster.kubeconfig(user)]);
    const runWithoutSite = (line: string, user = 'admin') =>
      runCliFast([
        ...line.split(' '),
        ...['--endpoints', `file:${storeFile}`, '--kubeconfig', cluster.kubeconfig(user)],
      ]);
    const readState = async () => ({
      store: readFileSync(storeFile, 'utf8'),
      bigipWrites: listWriteRequests(device),
      mac: await readAnnotatedMac(),
    });
    const siteFile = path.join(site.folder, 'flannel-bigip.yaml');
    const editSite = (from: string | RegExp, to: string) =>
      writeFileSync(siteFile, readFileSync(siteFile, 'utf8').replace(from, to));
    return { device, site, editSite, run, runWithoutSite, readState };
  }

  it('are not written to a Node without a site file', async () => {
    const { runWithoutSite } = await moveCluster();
    const expected = { stdout: [RULE, 'kube-system/flannel', 'flannel-bigip init --kubeconfig'] };
    expect(await runWithoutSite('diff --only nodes')).toEndWith(2, expected);
    expect(await runWithoutSite('apply --only nodes --yes')).toEndWith(1, expected);
    expect(await readAnnotatedMac()).toBe(NEW_MAC);
  });

  it.each(['apply --yes', 'apply --confirm site-a --prune --rewrite', 'apply --only nodes --yes'])(
    'are not written to etcd, a Node or the BIG-IP by %s',
    async (line) => {
      const { device, run, readState } = await moveCluster();
      // An operator has already given the BIG-IP the node's new MAC.
      const entry = device.list('net/arp').find(({ macAddress }) => macAddress === OLD_MAC);
      device.put('net/arp', { ...entry, macAddress: NEW_MAC });
      const before = await readState();

      const result = await run(line);
      expect(result).toEndWith(1, { stdout: [RULE, 'subnetManager: kubernetes'] });
      expect(result.stdout).not.toContain(OLD_MAC);
      expect(await readState()).toEqual(before);
    },
  );

  it('are unknown to diff, and not absent', async () => {
    const { run } = await moveCluster();
    const result = await run('diff --prune -o json');
    expect(result).toEndWith(2);
    const { changes, problems } = JSON.parse(result.stdout);
    expect(changes).toEqual([]);
    expect(problems).toMatchObject([{ rule: RULE, severity: 'error' }]);
  });

  it('are not written by a plan that was saved before the DaemonSet was ready', async () => {
    const { run, readState } = await moveCluster(null);
    expect(await run('diff --only etcd,bigip,nodes --save plan.json')).toEndWith(2);
    await deployFlannel({});
    const before = await readState();

    const { code, stdout, stderr } = await run('apply --plan plan.json');
    expect(code).toBe(1);
    expect(stdout + stderr).toContain('look like leftovers');
    expect(await readState()).toEqual(before);
  });

  it.each([
    ['runWithoutSite', 'doctor --only etcd,nodes', 'flannel-bigip init'],
    ['runWithoutSite', 'doctor --only nodes', 'flannel-bigip init'],
    ['run', 'doctor --only etcd,nodes,bigip', 'subnetManager: kubernetes'],
  ] as const)('get no fix from %s(%s)', async (runner, line, fix) => {
    const result = await (await moveCluster())[runner](`${line} -o json`);
    expect(result).toEndWith(2, { stdout: [fix] });
    const checks: { status: string }[] = JSON.parse(result.stdout).checks;
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'etcd-leases', rule: RULE },
    ]);
    expect(result.stdout).not.toMatch(/flannel-bigip apply|node annotate/);
    expect(result.stdout).not.toContain(OLD_MAC);
  });

  it('get no fix from doctor ping, which reads the Nodes after a lost ping', async () => {
    const { editSite, run } = await moveCluster();
    editSite('cis: false', 'cis: true');
    const result = await run(`doctor ping ${LOST_POD}`);
    expect(result).toEndWith(2, { stdout: ['look like leftovers'] });
    expect(result.stdout).not.toContain('flannel-bigip apply');
  });

  it("do not make doctor's diagram claim that the BIG-IP has no lease", async () => {
    const { run } = await moveCluster();
    const { stdout } = await run('doctor --only etcd,nodes,bigip -o html');
    expect(stdout).toContain('VTEP IP 10.1.10.245');
    expect(stdout).not.toContain('lease missing');
  });

  it('are leftovers in a support bundle too', async () => {
    const { site, run } = await moveCluster();
    await run('doctor bundle bundle.tar.gz --only etcd,nodes');
    rmSync(path.join(site.folder, 'store.json'));
    expect(await site.run(['doctor', '--from', 'bundle.tar.gz'])).toEndWith(2, {
      stdout: ['look like leftovers'],
    });
  });

  it('are not written to a Node or the BIG-IP by watch, which is not ready', async () => {
    const { device, site, readState } = await moveCluster();
    const entry = device.list('net/arp').find(({ macAddress }) => macAddress === OLD_MAC);
    device.put('net/arp', { ...entry, macAddress: NEW_MAC });
    const before = await readState();

    const watch = await startWatch(site, '--kubeconfig', cluster.kubeconfig('admin'));
    const { fix } = await watch.untilLogged('Not copying the leases in etcd');
    expect(fix).toContain('subnetManager: kubernetes');
    await watch.untilLogged('Connected to bigip-1');
    expect((await watch.fetchReadiness()).status).toBe(503);

    // While a node reboots, the DaemonSet has fewer ready pods.
    const status = { numberReady: 1 };
    await cluster.must('admin', 'PATCH', `${DAEMON_SETS}/flannel/status`, { status });
    await cluster.must('admin', 'POST', NODES, nodeObject(153));
    await watch.untilMetric('nodes 3');
    await watch.stop();
    expect(await readState()).toEqual(before);
  });

  it('stop being leftovers for watch once no MAC differs', async () => {
    const { site } = await moveCluster();
    const watch = await startWatch(site, '--kubeconfig', cluster.kubeconfig('admin'));
    await watch.untilLogged('Not copying the leases in etcd');
    await annotateAsFlanneld(151, OLD_MAC);
    await watch.until('readiness', async () => (await watch.fetchReadiness()).ok);
  });

  it.each<[string, DaemonSet | null, string]>([
    ['a node on etcd has rebooted', null, 'admin'],
    ['the move is halfway', { readyPods: 1 }, 'admin'],
    ['listing DaemonSets is forbidden', {}, 'annotator'],
  ])('are copied by watch if %s', async (_, daemonSet, user) => {
    const { site } = await moveCluster(daemonSet);
    const watch = await startWatch(site, '--kubeconfig', cluster.kubeconfig(user));
    await watch.until('the annotation', async () => (await readAnnotatedMac()) === OLD_MAC);
  });

  it('are still written by node annotate', async () => {
    const { run } = await moveCluster();
    expect(await run('node annotate --node node-151 --yes')).toEndWith(0);
    expect(await readAnnotatedMac()).toBe(OLD_MAC);
  });

  it('cause no error while every Node has the MAC of its lease', async () => {
    const { run } = await moveCluster({}, OLD_MAC);
    expect((await run('diff')).stdout).not.toContain(RULE);
    expect(await run('apply --yes')).toEndWith(0);
  });

  it('cause no error for static routes, which need no MAC', async () => {
    const { editSite, run } = await moveCluster();
    editSite(/subnet:.*/, 'mode: static-routes');
    editSite(/ +(vtepMAC|selfIP|cis):.*\n/g, '');

    expect(await run('apply --confirm site-a')).toEndWith(0);
    expect(await run('diff')).toEndWith(0, { stdout: ['2/2 nodes routed'] });
    expect(await readAnnotatedMac()).toBe(NEW_MAC);
  });

  it('keep --replace from recreating a tunnel, whose new MAC no node would learn', async () => {
    const { editSite, run, readState } = await moveCluster();
    editSite('10.1.10.245', '10.1.10.246');
    const before = await readState();
    expect(await run('apply --replace --confirm site-a')).toEndWith(1, {
      stdout: ['must be recreated'],
    });
    expect(await readState()).toEqual(before);
  });

  it("do not show whether a change to the BIG-IP's tunnel is safe", async () => {
    const { device, run } = await moveCluster();
    const selfIp = device.list('net/self').find(({ name }) => name === '10.244.100.10');
    device.put('net/self', { ...selfIp, address: '10.244.100.10/25' });
    const { dangers } = JSON.parse((await run('diff -o json')).stdout);
    expect(JSON.stringify(dangers)).toContain('unknown whether bigip-1 would still reach all pods');
  });

  it("do not show that a node has the BIG-IP's new address", async () => {
    const { editSite, run } = await moveCluster();
    editSite('10.1.10.245', '10.1.10.152');
    const { stdout } = await run('diff');
    expect(stdout).toContain('must be recreated');
    expect(stdout).not.toContain('10.244.61.0-24');
  });

  const PREFIX_FLAG = '--kube-annotation-prefix';
  const DEFAULT_PREFIX = 'flannel.alpha.coreos.com';
  const PREFIX_VARIABLE = 'FLANNELD_KUBE_ANNOTATION_PREFIX';
  const valueFrom = { configMapKeyRef: { name: 'flannel', key: 'prefix' } };
  const withPrefixVariable = (value: string): DaemonSet => ({
    args: [FLAG, `${PREFIX_FLAG}=$(PREFIX)`],
    env: [{ name: 'PREFIX', value }],
  });

  it.each([
    { args: [FLAG, `${PREFIX_FLAG}=${DEFAULT_PREFIX}`] },
    { args: [FLAG, PREFIX_FLAG, `${DEFAULT_PREFIX}/`] },
    withPrefixVariable(DEFAULT_PREFIX),
    { args: [`flanneld ${FLAG} ${PREFIX_FLAG}=\${PREFIX:-${DEFAULT_PREFIX}}`] },
    {
      args: [FLAG, `${PREFIX_FLAG}=$(${PREFIX_VARIABLE})`, '--ip-masq'],
      env: [{ name: PREFIX_VARIABLE, valueFrom }],
    },
  ])('are leftovers if the DaemonSet shows no other prefix: %j', async (daemonSet) => {
    const { runWithoutSite } = await moveCluster(daemonSet);
    expect(await runWithoutSite('apply --only nodes --yes')).toEndWith(1, { stdout: [RULE] });
  });

  const SHELL = ['sh', '-c'];
  const COMMENT = `# was: flanneld ${FLAG}`;
  const FLANNELD_ON_ETCD = 'exec flanneld --etcd-endpoints=http://127.0.0.1:2379';

  it.each<DaemonSet>([
    { command: ['flanneld', FLAG], args: [] },
    { command: SHELL, args: [`# Leases are on the Nodes.\nexec flanneld ${FLAG}`] },
    { command: SHELL, args: [`exec flanneld ${FLAG} # Leases are on the Nodes.`] },
    { command: SHELL, args: [`flanneld ${FLAG}\n# was: ${FLAG}=false ${PREFIX_FLAG}=example.com`] },
    { command: [...SHELL, '# The flags are arguments.\nexec flanneld "$@" # all', 'sh'] },
    { args: [], env: [{ name: 'OPTIONS', value: FLAG }] },
    { args: [], env: [{ name: 'OPTIONS', value: `--ip-masq\n${COMMENT}` }] },
  ])('are leftovers if the flag is outside the comments of a script: %j', async (daemonSet) => {
    const { runWithoutSite } = await moveCluster(daemonSet);
    expect(await runWithoutSite('apply --only nodes --yes')).toEndWith(1, { stdout: [RULE] });
  });

  describe.each<[string, DaemonSet | null, string?]>([
    [
      "the flag is only in a comment of the DaemonSet's command",
      { command: [...SHELL, `${COMMENT}\n${FLANNELD_ON_ETCD}`], args: [] },
    ],
    [
      "the flag is only in an indented comment of the DaemonSet's argument",
      { command: SHELL, args: [`set -e\n \t${COMMENT}\n${FLANNELD_ON_ETCD}`] },
    ],
    ['there is no DaemonSet, and a boot script has copied the VNI', null],
    ['the DaemonSet has no ready pod', { readyPods: 0 }],
    ['the DaemonSet has one ready pod for two Nodes', { readyPods: 1 }],
    ['the DaemonSet serves a second network', { args: [FLAG, `${PREFIX_FLAG}=net2.example.com`] }],
    [
      'the prefix of a second network starts with the default',
      { args: [FLAG, PREFIX_FLAG, `${DEFAULT_PREFIX}/net2-`] },
    ],
    [
      'the prefix of a second network ends with the default',
      withPrefixVariable(`net2.${DEFAULT_PREFIX}`),
    ],
    [
      'a later flag overrides the default prefix',
      { args: [FLAG, `${PREFIX_FLAG}=${DEFAULT_PREFIX}`, `${PREFIX_FLAG}=net2.example.com`] },
    ],
    [
      'a variable has the prefix of a second network',
      { env: [{ name: PREFIX_VARIABLE, value: 'net2.example.com' }] },
    ],
    ['listing DaemonSets is forbidden', {}, 'annotator'],
  ])('look like leases in use if %s', (_, daemonSet, user) => {
    it('doctor advises the repair, which works', async () => {
      const { runWithoutSite } = await moveCluster(daemonSet);
      expect(await runWithoutSite('doctor --only etcd,nodes', user)).toEndWith(2, {
        stdout: ['apply --only nodes'],
      });
      expect(await runWithoutSite('apply --only nodes --yes', user)).toEndWith(0);
      expect(await readAnnotatedMac()).toBe(OLD_MAC);
    });

    it('add repairs the Node', async () => {
      const { runWithoutSite } = await moveCluster(daemonSet);
      const add = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')} --confirm /coreos.com/network`;
      expect(await runWithoutSite(add, user)).toEndWith(0);
      expect(await readAnnotatedMac()).toBe(OLD_MAC);
    });
  });

  it.each([
    [{}, 1],
    [{ args: [FLAG, `${PREFIX_FLAG}=${DEFAULT_PREFIX}`] }, 1],
    [withPrefixVariable(DEFAULT_PREFIX), 1],
    [{ env: [{ name: PREFIX_VARIABLE, value: DEFAULT_PREFIX }] }, 1],
    [{ env: [{ name: PREFIX_VARIABLE, valueFrom }] }, 1],
    [{ env: [{ name: PREFIX_VARIABLE, value: 'net2.example.com' }] }, 0],
    [
      {
        args: [FLAG, `${PREFIX_FLAG}=${DEFAULT_PREFIX}`],
        env: [{ name: PREFIX_VARIABLE, value: 'net2.example.com' }],
      },
      1,
    ],
    [{ args: [FLAG, PREFIX_FLAG, 'net2.example.com'] }, 0],
    [{ args: [FLAG, `${PREFIX_FLAG}=net2.example.com`] }, 0],
  ])("in Kubernetes's own etcd, %j makes add exit with %i", async (daemonSet, code) => {
    await moveCluster(daemonSet);
    const network = ['--network', '10.244.0.0/16', '--etcd-api', 'v3', '--dry-run'];
    const endpoints = ['--endpoints', etcd.endpoints.join()];
    expect(await runCliFast(['add', ...BIGIP_FLAGS, ...network, ...endpoints])).toEndWith(code);
  });
});

describe.each(['apply --yes', 'diff', 'doctor --only etcd,nodes'])('%s', (line) => {
  const annotatedNode = (mac?: string) =>
    nodeObject(21, { annotations: expectedNodeAnnotations(21, mac) });
  const ignoringSite = `${DEFAULT_SITE_YAML}kubernetes: { ignoreNodes: kubernetes.io/os=linux }\n`;
  const routedSite = DEFAULT_SITE_YAML.replace(
    /subnet:.*/s,
    'mode: static-routes\n    publicIP: 10.1.10.245\n',
  );

  it.each([
    ['a MAC would be replaced', annotatedNode(NEW_MAC), DEFAULT_SITE_YAML, true],
    ['the Node is in sync', annotatedNode(), DEFAULT_SITE_YAML, false],
    ['the Node has no annotations', nodeObject(21), DEFAULT_SITE_YAML, false],
    ['the Node with another MAC is ignored', annotatedNode(NEW_MAC), ignoringSite, false],
    ['static routes need no MAC', annotatedNode(NEW_MAC), routedSite, false],
  ])('lists DaemonSets only to protect a MAC: %s', async (_, node, site, isListed) => {
    const { api, runAs } = await startCluster([node], [21], site);
    onTestFinished(() => api.stop());
    await runAs('admin', line.split(' '));
    expect(api.requestedUrls).not.toEqual([]);
    expect(api.requestedUrls.some((url) => url.includes('daemonsets'))).toBe(isListed);
  });
});
