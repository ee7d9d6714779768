// flanneld reads the allocation range again whenever it acquires a lease, so no command may advise a restart for a new range.
import { beforeEach, describe, expect, it } from 'vitest';
import { BIGIP_FLAGS, CONFIG_KEY, leaseKey } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE } from '../support/sites.ts';
import { configOf, leaseOfNode } from '../validate-live/cluster.ts';

const etcd = useEtcd({ v2: true });
beforeEach(() => emptyBothStores(etcd));

const ADD = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')}`;
const RESTART = /restart flanneld|flanneld-restart|needs a (flanneld )?restart|restart each/i;
const RESTART_STEP = 'restart flanneld on every node, one node at a time';
const WAITING_NODE = 'only a node that still has no subnet may need its flanneld started';

const withSettings = (config: string, settings: object) =>
  JSON.stringify({ ...JSON.parse(config), ...settings });
const withVni = (lease: string, vni: number) => lease.replace('"VtepMAC"', `"VNI":${vni},$&`);

const siteWith = (config: string) => `apiVersion: flannel-bigip/v1
kind: Site
name: prod
network: ${config}
bigips:
  - { name: bigip-1, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }
`;

interface Cluster {
  readonly nodes?: readonly number[];
  readonly config?: string | null;
  readonly siteConfig?: string | undefined;
  readonly hasLease?: boolean;
}

describe.each(['v2', 'v3'] as const)('with the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);

  async function startCluster(cluster: Cluster = {}) {
    const { nodes = [12, 47], config = configOf(), siteConfig, hasLease } = cluster;
    if (config !== null) await client.put(CONFIG_KEY, config);
    if (hasLease) await client.put(leaseKey(100), LEASE_VALUE);
    for (const node of nodes) await client.put(leaseKey(node), leaseOfNode(node), 3600);
    const cwd = temporaryFolder(siteConfig ? { 'flannel-bigip.yaml': siteWith(siteConfig) } : {});
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join(), NO_COLOR: '1' };
    return async (line: string) => {
      const { stdout, stderr } = await runBuiltCli(line.split(' '), { cwd, env, columns: 80 });
      return (stdout + stderr).replace(/\s+/g, ' ');
    };
  }

  describe('a change of only the range', () => {
    it.each([
      [`${ADD} --yes`, undefined],
      [`${ADD} --yes -o json`, undefined],
      [ADD.replace('add', 'diff'), undefined],
      ['init --from-live --yes --name prod', undefined],
      ['doctor --only etcd', undefined],
      ['apply --yes', configOf([1, 99])],
      ['diff -o json', configOf([1, 99])],
      ['doctor --only etcd', configOf([1, 99])],
    ])('gets no restart from %s', async (line, siteConfig) => {
      const screen = await (await startCluster({ siteConfig, hasLease: true }))(line);
      expect(screen).toContain('10.244.99.0');
      expect(screen).not.toMatch(RESTART);
    });

    it.each(['run', 'file'])('gets no restart from the restore of a %s', async (source) => {
      const run = await startCluster();
      await run('backup before.json');
      const runId = /restore ([0-9a-f]{8})/.exec(await run(`${ADD} --yes`))?.[1];
      const screen = await run(`restore ${source === 'run' ? runId : 'before.json'} --yes`);
      expect(screen).toMatch(/SubnetMax .* and verified/);
      expect(screen).not.toMatch(RESTART);
    });

    it('gets no restart if the config also loses a key that flannel ignores', async () => {
      const config = withSettings(configOf(), { Comment: 'prod' });
      const run = await startCluster({ config, siteConfig: configOf([1, 99]) });
      expect(await run('apply --yes')).not.toMatch(RESTART);
    });

    it("gets no restart if every lease has the config's VNI", async () => {
      const run = await startCluster();
      await client.put(leaseKey(12), withVni(leaseOfNode(12), 1), 3600);
      expect(await run(`${ADD} --yes`)).not.toMatch(RESTART);
    });
  });

  describe('the restart stays', () => {
    it.each([
      { Network: '10.244.0.0/15' },
      { Backend: { Type: 'vxlan', VNI: 7 } },
      { Backend: { Type: 'vxlan', DirectRouting: true } },
      { EnableNFTables: true },
    ])('if the plan also sets %j', async (settings) => {
      const run = await startCluster({ siteConfig: withSettings(configOf([1, 99]), settings) });
      const [plan, result] = (await run('apply --confirm prod')).split('and verified');
      expect(plan).toContain('[flanneld-restart]');
      expect(result).toContain(RESTART_STEP);
    });

    it.each([
      ['a missing', null],
      ['an invalid', configOf([1, 99]).replace('99.0', '99.7')],
    ])('after %s config', async (_, config) => {
      const run = await startCluster({ config, siteConfig: configOf([1, 99]) });
      expect((await run('apply --yes')).split('and verified')[1]).toContain(RESTART_STEP);
    });

    it('beside an invalid key, which has to be deleted first', async () => {
      const run = await startCluster();
      await client.put('/coreos.com/network/subnets/bigip', 'x');
      expect((await run(`${ADD} --yes`)).split('and verified')[1]).toContain(
        'Delete the remaining invalid keys first: bigip. Then restart flanneld on every node.',
      );
    });

    it.each([
      [`${ADD} --yes`, false],
      ['apply --yes', true],
    ])("for %s if a node's lease has another VNI than the config", async (line, hasSiteFile) => {
      const Backend = { Type: 'vxlan', VNI: 7 };
      const run = await startCluster({
        config: withSettings(configOf(), { Backend }),
        siteConfig: hasSiteFile ? withSettings(configOf([1, 99]), { Backend }) : undefined,
      });
      await client.put(leaseKey(12), withVni(leaseOfNode(12), 1), 3600);
      const [plan, result] = (await run(line)).split('and verified');
      expect(plan).toMatch(/lease has another backend or VNI .*\[flanneld-restart\]/);
      expect(plan).not.toContain('interrupts no traffic');
      expect(result).toContain(RESTART_STEP);
    });

    it("if a node's lease has another backend than the config", async () => {
      const run = await startCluster();
      await client.put(leaseKey(12), '{"PublicIP":"10.1.11.12","BackendType":"host-gw"}', 3600);
      expect((await run(`${ADD} --yes`)).split('and verified')[1]).toContain(RESTART_STEP);
    });

    it("only for the node that must give up the BIG-IP's subnet", async () => {
      const run = await startCluster({ nodes: [12, 100], siteConfig: configOf([1, 99]) });
      expect(await run('doctor --only etcd')).toMatch(/restart.* 10\.1\.11\.100/);
      const screen = await run('apply --confirm prod');
      expect(screen).toContain('drain the node, and restart its flanneld');
      expect(screen).not.toMatch(/restart flanneld on (every|all)/);
    });

    it("in doctor's fix for a config that differs in another setting", async () => {
      const siteConfig = withSettings(configOf([1, 99]), { EnableNFTables: true });
      const run = await startCluster({ siteConfig, hasLease: true });
      expect(await run('doctor --only etcd')).toContain('restart each flanneld that started with');
    });
  });

  describe('an excluded node', () => {
    it.each([
      [`${ADD} --yes`, undefined],
      ['apply --yes', configOf([50, 99])],
    ])('is named after the write of %s', async (line, siteConfig) => {
      const run = await startCluster({ nodes: [48, 61], config: configOf([50, 255]), siteConfig });
      const screen = await run(line);
      expect(screen.split('and verified')[1]).toMatch(
        /excludes 1 node: 10\.244\.48\.0\/24 \(10\.1\.11\.48\)\. .*loses its subnet at its next reboot or flanneld restart/,
      );
      expect(screen).not.toMatch(RESTART);
      expect(screen).not.toContain('To see all');
    });

    it('is one of at most ten that are named, and list shows the others', async () => {
      const nodes = Array.from({ length: 12 }, (_, index) => 11 + index);
      const run = await startCluster({ nodes: [...nodes, 61], config: configOf([50, 255]) });
      const [, result = ''] = (await run(`${ADD} --yes`)).split('and verified');
      expect(result).toMatch(
        /excludes 12 nodes: .* and 2 more\. .* To see all .*flannel-bigip list/,
      );
      expect(result.match(/\(10\.1\.11\.\d+\)/g)).toHaveLength(10);
      expect((await run('list')).match(/ 10\.1\.11\.\d+ [^/]* no\b/g)).toHaveLength(12);
    });

    it('is not named if the new range includes it', async () => {
      const run = await startCluster({ nodes: [48, 61], config: configOf([50, 255]) });
      expect(await run(`${ADD} --subnet-min 10.244.48.0 --yes`)).not.toContain('excludes');
    });
  });

  describe('a full range', () => {
    const FULL = { nodes: [1, 2], config: configOf([1, 2]), hasLease: true };

    it.each(['doctor --only etcd', `${ADD} --dry-run`])(
      'is reported by %s with the one node that may need a start',
      async (line) => {
        expect(await (await startCluster(FULL))(line)).toContain(WAITING_NODE);
      },
    );

    it("keeps the restart in doctor's fix only for a larger Network", async () => {
      const screen = await (await startCluster(FULL))('doctor --only etcd');
      expect(screen.match(/[^.]*restart flanneld/gi)).toEqual([
        ' After enlarging the network, restart flanneld',
      ]);
    });

    it('gets no restart when add widens it', async () => {
      const screen = await (await startCluster(FULL))(`${ADD} --subnet-max 10.244.99.0 --yes`);
      expect(screen).toContain('and verified');
      expect(screen).not.toMatch(RESTART);
    });

    it('needs a restart if only a larger Network has room', async () => {
      const config = '{"Network":"10.244.0.0/22","Backend":{"Type":"vxlan"}}';
      const screen = await (await startCluster({ nodes: [1, 2, 3], config }))('doctor --only etcd');
      expect(screen).toMatch(/Enlarge Network.*restart flanneld on each node/);
      expect(screen).not.toContain(WAITING_NODE);
    });
  });
});
