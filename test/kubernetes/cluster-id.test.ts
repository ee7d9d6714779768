import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';
import { requirePrograms, skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const WARNING = 'but the site file has clusterId abc123';

const etcd = useEtcd({ v2: true });
const startWatch = useWatch();
const startDevice = useBigipSimulators();
const watchedSites = useWatchedSites();

/** Runs `init`, and returns the ID that it wrote. */
async function createSite(flags: readonly string[], cwd = temporaryFolder()) {
  const run = (...args: string[]) => runCliFast(args, { cwd });
  expect(
    await run('init', '--yes', '--without-bigip', '--network=10.244.0.0/16', ...flags),
  ).toEndWith(0);
  const file = path.join(cwd, 'flannel-bigip.yaml');
  const text = readFileSync(file, 'utf8');
  const clusterId: string = parse(text).clusterId;
  return {
    cwd,
    clusterId,
    run,
    declareId: (yamlValue: string) =>
      writeFileSync(file, text.replace(/^clusterId: .*/m, `clusterId: ${yamlValue}`)),
    declareOtherId: () => writeFileSync(file, text.replace(clusterId, 'abc123')),
    async readOutput(...args: string[]) {
      const { stdout, stderr } = await run(...args);
      return `${stdout}${stderr}`.replace(/\s+/g, ' ');
    },
  };
}

async function expectWarningsOnlyAfterMismatch(site: Awaited<ReturnType<typeof createSite>>) {
  const edit = new RegExp(`Set clusterId: \\W*${site.clusterId}\\W* in the site file`);
  expect(await site.readOutput('diff', '--save', 'plan.json')).not.toContain('clusterId');

  site.declareOtherId();
  const confirmation = ['--confirm', path.basename(site.cwd)];
  expect(await site.run('apply', '--plan', 'plan.json', ...confirmation)).toEndWith(0);
  for (const args of [['apply', '--yes'], ['diff']]) {
    expect(await site.readOutput(...args)).toMatch(edit);
    expect(await site.run(...args)).toEndWith(0);
  }

  await site.run('doctor', 'bundle', 'bundle.tar.gz');
  for (const source of [[], ['--from', 'bundle.tar.gz']]) {
    const { stdout } = await site.run('doctor', '-o', 'json', ...source);
    const { checks, verdict } = JSON.parse(stdout);
    expect(checks[0]).toMatchObject({ status: 'warn', rule: 'cluster-id-differs' });
    expect(JSON.stringify(checks.slice(1))).not.toContain(WARNING);
    expect(verdict.message).toMatch(/^This may be the wrong cluster/);
  }

  const watch = startWatch(['watch', '--dry-run'], { cwd: site.cwd });
  await waitUntil('the warning', () => edit.test(`${watch.stdoutLines()}${watch.stderr()}`));
}

for (const [api, options] of [
  ['v2', skipWithoutV2Store()],
  ['v3', {}],
] as const) {
  it(
    `init records the ID of a real etcd (${api}), and the commands warn about another`,
    options,
    async () => {
      const site = await createSite([
        `--endpoints=${etcd.endpoints[0]}`,
        `--etcd-api=${api}`,
        `--prefix=/${api}`,
      ]);
      const status = etcd.etcdctl(3, 'endpoint', 'status', '-w', 'fields');
      expect(status).toContain(`"ClusterID" : ${BigInt(`0x${site.clusterId}`)}`);
      await expectWarningsOnlyAfterMismatch(site);
    },
  );
}

describe('a manually entered ID of etcd', () => {
  const createEtcdSite = () =>
    createSite([`--endpoints=${etcd.endpoints[0]}`, '--etcd-api=v3', '--prefix=/manual']);

  it('may be decimal, as etcdctl prints it, or have leading zeros or 0x', async () => {
    const site = await createEtcdSite();
    const decimalId = BigInt(`0x${site.clusterId}`);
    for (const spelling of [decimalId, `00${site.clusterId}`, `0x${site.clusterId}`]) {
      site.declareId(`"${spelling}"`);
      expect(await site.readOutput('diff')).not.toContain('clusterId');
    }

    site.declareId(`"${decimalId + 1n}"`);
    expect(await site.readOutput('diff')).toContain('cluster-id-differs');
  });

  it.each(['14841639068965178418', '1e5', '0123'])('needs quotes if it is %s', async (id) => {
    const site = await createEtcdSite();
    site.declareId(id);
    expect(await site.readOutput('validate')).toContain('Put the value in quotes.');
  });

  it('makes remove warn about another cluster', async () => {
    const site = await createEtcdSite();
    etcd.etcdctl(3, 'put', '/manual/subnets/10.244.7.0-24', '{"PublicIP":"10.1.10.7"}');
    site.declareOtherId();
    expect(await site.readOutput('remove', '10.244.7.0/24', '--dry-run')).toContain(WARNING);
  });
});

it('init and diff find the ID in a node list', async () => {
  const service = {
    kind: 'Service',
    metadata: { namespace: 'default', name: 'kubernetes', uid: 'f00d' },
  };
  const nodeList = JSON.stringify({ kind: 'List', items: [leaseNode(151, 1), service] });
  const site = await createSite(
    ['--node-list=nodes.json'],
    temporaryFolder({ 'nodes.json': nodeList }),
  );
  expect(site.clusterId).toBe('f00d');
  site.declareOtherId();
  expect(await site.readOutput('diff')).toContain(WARNING);
});

describe('a real API server', requirePrograms('kube-apiserver'), () => {
  const API_SERVICE = '/api/v1/namespaces/default/services/kubernetes';
  let cluster: LabCluster;

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
    await cluster.must('admin', 'POST', '/api/v1/nodes', leaseNode(151, 1));
    const readNodes = { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list', 'watch'] };
    await cluster.allow('node-reader', [readNodes]);
    await cluster.allow('lister', [
      readNodes,
      { apiGroups: [''], resources: ['services'], verbs: ['list'] },
    ]);

    const canRead = async (user: string, url: string) =>
      (await cluster.request(user, 'GET', url)).status === 200;
    await waitUntil('the role', () => canRead('lister', '/api/v1/services'));
    await waitUntil('the Service', () => canRead('admin', API_SERVICE));
  });
  afterAll(() => cluster.stop());

  it('reveals its ID to an account that may list Services, but not get them', async () => {
    const site = await createSite(['--kubeconfig', cluster.kubeconfig('lister')]);
    const service = await cluster.request('admin', 'GET', API_SERVICE);
    expect(JSON.stringify(service)).toContain(site.clusterId);
    await expectWarningsOnlyAfterMismatch(site);
  });

  it('is not compared with clusterId if the account may not list Services', async () => {
    const deniedFlags = ['--kubeconfig', cluster.kubeconfig('node-reader')];
    expect((await createSite(deniedFlags)).clusterId).toBeUndefined();

    const site = await createSite(['--kubeconfig', cluster.kubeconfig('lister')]);
    site.declareOtherId();
    expect(await site.run('diff', ...deniedFlags)).toEndWith(0);
    expect(await site.readOutput('diff', ...deniedFlags)).not.toContain(WARNING);
  });

  describe('and a BIG-IP whose route leads to the only Node', () => {
    const NODES = '/api/v1/nodes';
    const deleteNode = (host: number) =>
      cluster.request('admin', 'DELETE', `${NODES}/${leaseNode(host, 1).metadata.name}`);
    afterEach(async () => {
      for (const host of [151, 152, 201]) await deleteNode(host);
      await cluster.must('admin', 'POST', NODES, leaseNode(151, 1));
    });

    /** Routes the Node, and then gives the site file an ID that the cluster does not have. */
    async function createSiteWithOtherId() {
      const device = await startDevice();
      const bigip = {
        name: 'bigip-1',
        mode: 'static-routes',
        publicIP: '10.1.10.245',
        management: { url: device.url, ca: device.ca },
      };
      const siteFile = `${siteFileHeader('site-b')}subnetManager: kubernetes
clusterId: abc123
kubernetes: { kubeconfig: "${cluster.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16 }
bigips: [${JSON.stringify(bigip)}]
`;
      const site = new BigIpSite([device], { 'flannel-bigip.yaml': siteFile });
      const applied = await site.run(['apply', '--confirm', 'site-b', '-o', 'json']);
      expect(applied).toEndWith(0);
      return { site, device, runId: JSON.parse(applied.stdout).run };
    }

    it('lets watch route a new Node, and restore roll back, despite another ID', async () => {
      const { site, device, runId } = await createSiteWithOtherId();
      await cluster.must('admin', 'POST', NODES, leaseNode(152, 2));
      const watch = await watchedSites.startWatch(site);
      await watch.until('the route', () => findGateway(device, 2));
      await watch.stop();

      const restored = await site.run(['restore', runId, '--dry-run', '-o', 'json']);
      expect(JSON.parse(restored.stdout).dangers.join()).not.toContain('clusterId');
    });

    it('withholds every write of watch, apply and restore if the Nodes are other machines', async () => {
      const { site, device, runId } = await createSiteWithOtherId();
      await deleteNode(151);
      await cluster.must('admin', 'POST', NODES, leaseNode(201, 21));
      const writes = listWriteRequests(device);

      const watch = await watchedSites.startWatch(site);
      await watch.untilLogged('"risk":"cluster-id-differs"');
      await watch.stop();
      for (const command of [['apply'], ['restore', runId]]) {
        const refused = await site.run([...command, '--yes']);
        expect(refused).toEndWith(64);
        expect(refused.stderr).toContain('Set clusterId:');
      }
      expect(listWriteRequests(device)).toEqual(writes);
    });
  });
});
