// A restart of flanneld cuts off the pods of a node that the network config excludes, so no command may advise it.
// The nodes of these tests still run with an earlier VNI, so that a new range is followed by a restart.
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { BIGIP_FLAGS, CONFIG_KEY, leaseKey, PEER_LEASE, withOutdatedVni } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { LEASE_VALUE } from '../support/sites.ts';
import { configOf, leaseOfNode, type Range } from '../validate-live/cluster.ts';

const etcd = useEtcd({ v2: true });
beforeEach(() => emptyBothStores(etcd));

const ADD = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')}`;
const DOCTOR = 'doctor --only etcd -o json';
const WARNING =
  /excludes 1 node: 10\.244\.48\.0\/24 \(10\.1\.11\.48\)\. Do not restart flanneld .* until .* includes .* drained/;
const EVERY_NODE = /restart flanneld on (every|each) node/;

const siteWith = (range: Range) => `apiVersion: flannel-bigip/v1
kind: Site
name: prod
network: ${configOf(range)}
bigips:
  - { name: bigip-1, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }
`;

describe.each(['v2', 'v3'] as const)('with the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);

  async function startCluster(nodes: number[], siteRange?: Range, range: Range = [50, 255]) {
    await client.put(CONFIG_KEY, configOf(range));
    await client.put(leaseKey(100), LEASE_VALUE);
    for (const node of nodes)
      await client.put(leaseKey(node), withOutdatedVni(leaseOfNode(node)), 3600);
    const cwd = temporaryFolder(siteRange && { 'flannel-bigip.yaml': siteWith(siteRange) });
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join(), NO_COLOR: '1' };
    return async (line: string) => {
      const { stdout } = await runBuiltCli(line.split(' '), { cwd, env, columns: 80 });
      return stdout.replace(/\s+/g, ' ');
    };
  }

  describe.each<[string, Range | undefined]>([
    [`${ADD} --yes`, undefined],
    ['apply --yes', [50, 99]],
  ])('%s', (line, siteRange) => {
    it('exempts an excluded node from the restart', async () => {
      const screen = await (await startCluster([48, 61], siteRange))(line);
      const [, steps] = screen.split('and verified');
      expect(steps).toMatch(WARNING);
      expect(steps).toContain('restart flanneld on all other nodes, one node at a time');
      expect(screen).not.toMatch(EVERY_NODE);
      expect(screen).not.toContain("each node's flanneld");
    });

    it('restarts every node if the range has them all', async () => {
      const screen = await (await startCluster([50, 61], siteRange))(line);
      expect(screen).toMatch(EVERY_NODE);
      expect(screen).not.toContain('Do not restart');
    });
  });

  it('restarts a node that only the old config excludes', async () => {
    const screen = await (await startCluster([48, 61]))(`${ADD} --subnet-min 10.244.48.0 --yes`);
    expect(screen).toMatch(EVERY_NODE);
    expect(screen).not.toContain('Do not restart');
  });

  it('exempts a node that only the new config excludes', async () => {
    const run = await startCluster([48, 61], [50, 99], [1, 99]);
    expect((await run('apply --confirm prod')).split('and verified')[1]).toMatch(WARNING);
  });

  it('exempts a lease without TTL only if a Node has it', async () => {
    const apiServer = await startApiServer([nodeObject(151)]);
    onTestFinished(() => apiServer.stop());
    const run = await startCluster([61]);
    await client.put(leaseKey(47), PEER_LEASE);
    await client.put(leaseKey(48), leaseOfNode(48).replace('10.1.11.48', '10.1.10.151'));
    const screen = await run(`${ADD} --yes --kubeconfig ${apiServer.kubeconfig('admin')}`);
    expect(screen).toContain('excludes 1 node: 10.244.48.0/24 (10.1.10.151). Do not restart');
  });

  it("does not take the BIG-IP's lease with a TTL for a node", async () => {
    const run = await startCluster([61], [50, 99]);
    await client.put(leaseKey(100), LEASE_VALUE, 3600);
    const screen = (await run(DOCTOR)) + (await run('apply --yes'));
    expect(screen).toMatch(EVERY_NODE);
    expect(screen).not.toContain('Do not restart');
  });

  it('keeps the restart of the other nodes urgent after an invalid key', async () => {
    const run = await startCluster([48, 61], [50, 99]);
    await client.put('/coreos.com/network/subnets/bigip', 'x');
    const [, steps] = (await run('remove bigip --confirm prod')).split('and verified');
    expect(steps).toMatch(WARNING);
    expect(steps).toContain('restart flanneld on all other nodes.');
  });

  it("exempts excluded nodes whichever of the site file's and etcd's config is kept", async () => {
    const run = await startCluster([48, 61], [50, 99]);
    expect(await run('doctor --only etcd')).toMatch(
      /Whichever config you keep, restart .*\. Skip any node that the kept config excludes\./,
    );
  });

  describe.each<[string, Range | undefined, Range]>([
    ['etcd-range', undefined, [50, 255]],
    ['etcd-range', undefined, [61, 61]],
    ['etcd-config', [50, 99], [50, 255]],
    ['site-file', [50, 200], [50, 200]],
    ['site-file', [50, 200], [50, 255]],
  ])("doctor's fix for %s, with the ranges %j and %j", (id, siteRange, range) => {
    async function diagnose(nodes: number[]) {
      const { checks } = JSON.parse(await (await startCluster(nodes, siteRange, range))(DOCTOR));
      return JSON.stringify(checks.filter((check: { id: string }) => check.id === id));
    }

    it('names an excluded node once', async () => {
      const check = await diagnose([48, 61]);
      expect(check).toMatch(WARNING);
      expect(check).not.toMatch(/Do not restart[^"]*Do not restart|"interrupts":"nothing"/);
      expect(check).not.toMatch(EVERY_NODE);
    });

    it('has no warning if the range has every node', async () => {
      const check = await diagnose([61]);
      expect(check).toMatch(siteRange ? /"interrupts":"nothing"/ : /the network config in etcd/);
      expect(check).not.toContain('Do not restart');
    });
  });
});
