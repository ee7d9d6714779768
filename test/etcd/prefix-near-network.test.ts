/** A prefix can harm a network without lying among its leases: beside its `subnets` folder, or above its own prefix. */
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { BIGIP_FLAGS, clusterKeys, NODE_LEASES, PEER_FLAGS, WIDE_CONFIG } from '../add/keys.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_ROOT_USER,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { useEtcdSites } from '../support/etcd/etcd-site.ts';
import {
  createEtcdTestClient,
  emptyBothStores,
  type Keyspace,
} from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import {
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  HA_PAIR_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const RULE = 'prefix-among-leases';
const SITE = ['--file', 'site.yaml', '--only', 'etcd'];
const ADD_LEASE = ['add', '10.244.100.0/24', ...BIGIP_FLAGS];
const ADD = [...ADD_LEASE, '--network', '10.244.0.0/16'];

const etcd = useEtcd({ v2: true });
const stores = { v2: createEtcdTestClient(etcd, 'v2'), v3: createEtcdTestClient(etcd, 'v3') };
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

let folder: string;
beforeEach(async () => {
  folder = temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML, 'pair.yaml': HA_PAIR_SITE_YAML });
  await emptyBothStores(etcd);
});

const run = (...args: string[]) =>
  runCliFast([...args, '--endpoints', etcd.endpoints.join()], { cwd: folder });
const joinLines = ({ stdout, stderr }: { stdout: string; stderr: string }) =>
  `${stdout} ${stderr}`.replace(/\s+/g, ' ');

/** Stores keys of the default prefix under the given one. */
async function putNetwork(api: 'v2' | 'v3', prefix: string, keys: Keyspace = clusterKeys()) {
  for (const [key, { value, expires }] of Object.entries(keys))
    await stores[api].put(key.replace(ETCD_PREFIX, prefix), value, expires ? 3600 : undefined);
}

describe('a prefix that starts like the subnets folder of a network', skipWithoutV2Store(), () => {
  const PREFIX = `${ETCD_PREFIX}/subnets-old`;
  const TARGET = ['--etcd-api', 'v3', '--prefix', PREFIX];
  const MIGRATE = ['migrate', '--from', 'v2', '--to', 'v3', '--prefix', PREFIX, '--yes'];
  const RESTART = /restart flanneld on every node of the network under \/coreos\.com\/network\./g;

  async function expectRefusal(...args: string[]) {
    const keysBefore = await stores.v3.keys();
    const result = await run(...args);
    expect(await stores.v3.keys()).toEqual(keysBefore);
    expect(result).toEndWith(1);
    expect(joinLines(result)).toContain(`[${RULE}]`);
    expect(joinLines(result)).toContain(`does not start with ${ETCD_PREFIX}/subnets.`);
  }

  async function expectUnremarkedWrite(...args: string[]) {
    const result = await run(...args);
    expect(result).toEndWith(0, { stdout: ['and verified'] });
    expect(joinLines(result)).not.toContain(RULE);
  }

  describe('without keys', () => {
    it.each([
      ['subnets-old', 'a config and leases', clusterKeys()],
      ['subnets2', 'only leases', NODE_LEASES],
      [
        'subnets2/a',
        'only a config',
        { [`${ETCD_PREFIX}/config`]: { value: WIDE_CONFIG, expires: false } },
      ],
    ])('is refused with any approval: %s, beside %s', async (name, _, keys) => {
      await putNetwork('v3', ETCD_PREFIX, keys);
      const prefix = `${ETCD_PREFIX}/${name}`;
      await expectRefusal(...ADD, '--etcd-api', 'v3', '--prefix', prefix, '--confirm', prefix);
    });

    it('is refused by apply and by an earlier saved plan, and is an error in diff', async () => {
      expect(await run('diff', ...SITE, ...TARGET, '--save', 'plan.json')).toEndWith(2);
      await putNetwork('v3', ETCD_PREFIX);
      await expectRefusal('apply', ...SITE, ...TARGET, '--yes');
      await expectRefusal('apply', '--plan', 'plan.json', ...TARGET, '--yes');
      expect(await run('diff', ...SITE, ...TARGET)).toEndWith(2, { stdout: [RULE] });
    });

    it('is refused before add asks for a value', async () => {
      await putNetwork('v3', ETCD_PREFIX);
      const args = ['add', ...TARGET, '--endpoints', etcd.endpoints.join()];
      const { code, screen } = await runWithPromptsInProcess(args, folder, []);
      expect(code).toBe(1);
      expect(screen).toContain(`[${RULE}]`);
    });

    it('is refused by restore', async () => {
      await putNetwork('v3', ETCD_PREFIX);
      expect(await run('backup', 'keys.json')).toEndWith(0);
      await expectRefusal(
        'restore',
        'keys.json',
        '--other-cluster',
        '--include-nodes',
        ...TARGET,
        '--yes',
      );
    });

    it('is refused as the target of migrate', async () => {
      await putNetwork('v3', ETCD_PREFIX);
      await putNetwork('v2', PREFIX);
      await expectRefusal(...MIGRATE);
    });

    it("is migrated with its nodes beside another program's config", async () => {
      await stores.v3.put(`${ETCD_PREFIX}/config`, 'a: 1');
      await putNetwork('v2', PREFIX);
      await expectUnremarkedWrite(...MIGRATE);
    });

    it('is migrated while the other network is only in the v2 store', async () => {
      await putNetwork('v2', ETCD_PREFIX);
      await putNetwork('v2', PREFIX);
      await expectUnremarkedWrite(...MIGRATE);
    });

    it.each([
      ['v2', PREFIX],
      ['v3', `${ETCD_PREFIX}/subnet-old`],
      ['v3', '/kube/subnets-old'],
    ])('is written where no flanneld watches: %s, %s', async (api, prefix) => {
      await putNetwork('v2', ETCD_PREFIX);
      await putNetwork('v3', ETCD_PREFIX);
      await expectUnremarkedWrite(...ADD, '--etcd-api', api, '--prefix', prefix, '--yes');
    });
  });

  describe('with keys', () => {
    let rollback: string[];
    beforeEach(async () => {
      rollback = extractRollbackArgs(await run(...ADD, ...TARGET, '--yes'));
      await putNetwork('v3', ETCD_PREFIX);
    });

    async function expectGatedWrite(runWith: (...approval: string[]) => ReturnType<typeof run>) {
      const keysBefore = await stores.v3.all();
      expect(await runWith('--yes')).toEndWith(64);
      expect(await stores.v3.all()).toEqual(keysBefore);

      const dryRun = await runWith('--dry-run');
      const confirmation = /--confirm (\S+?)\.?(?: |$)/.exec(joinLines(dryRun))?.[1] ?? '';
      const result = await runWith('--confirm', confirmation);
      expect(result).toEndWith(0, { stdout: [RULE, 'and verified'] });
      expect(joinLines(result).match(RESTART)).toHaveLength(1);
    }

    it.each([
      ['add', '10.244.50.0/24', ...PEER_FLAGS],
      ['apply', ...SITE, '--rewrite'],
      ['remove', '10.244.100.0/24'],
    ])('is changed by %s only with --confirm, which names the restart', async (...args) => {
      await expectGatedWrite((...approval) => run(...args, ...TARGET, ...approval));
    });

    it('is changed by a rollback only with --confirm, which names the restart', async () => {
      await expectGatedWrite((...approval) =>
        runCliFast([...rollback, ...approval], { cwd: folder }),
      );
    });

    it('gets the warning of a saved plan once', async () => {
      await stores.v3.remove(`${PREFIX}/subnets/10.244.100.0-24`);
      expect(await run('diff', ...SITE, ...TARGET, '--save', 'plan.json')).toEndWith(2);
      await expectGatedWrite((...approval) =>
        run('apply', '--plan', 'plan.json', ...TARGET, ...approval),
      );
    });

    it('can be migrated to the v2 store, and retired with --confirm', async () => {
      const migrate = ['migrate', '--prefix', PREFIX];
      await expectUnremarkedWrite(...migrate, '--from', 'v3', '--to', 'v2', '--yes');
      await expectGatedWrite((...approval) => run(...migrate, '--retire', 'v3', ...approval));
    });

    it("has the loss in the impact of doctor's fix", async () => {
      const { stdout } = await run(
        'doctor',
        '--file',
        'pair.yaml',
        '--only',
        'etcd',
        ...TARGET,
        '-o',
        'json',
      );
      expect(stdout).toMatch(/"interrupts": ".*can stop all pod traffic of that network/);
    });

    it('gets no warning from a plan without changes', async () => {
      const result = await run(...ADD, ...TARGET, '--yes');
      expect(result).toEndWith(0);
      expect(joinLines(result)).not.toContain(RULE);
    });
  });

  it('makes watch withhold a lease, and name the other network', async () => {
    const site = await createSite({ etcd, api: 'v3', cis: false });
    expect(await site.run('apply', '--prefix', PREFIX, '--yes')).toEndWith(0);
    await putNetwork('v3', ETCD_PREFIX);
    const watch = await startWatch(site.site, '--prefix', PREFIX);
    await watch.untilMetric('ready 1');

    const leaseKey = `${PREFIX}/subnets/10.244.100.0-24`;
    await stores.v3.remove(leaseKey);
    const record = await watch.untilLogged('Failed to reconcile the lease of bigip-1');
    expect(record['reason']).toContain(`network under ${ETCD_PREFIX}`);
    expect(record['fix']).toContain('flannel-bigip apply');
    expect(await stores.v3.all()).not.toHaveProperty([leaseKey]);
  });

  describe('for an account that cannot read the other network', () => {
    const guarded = useEtcd({ args: [FAST_BCRYPT_FLAG] });
    beforeAll(() => {
      guarded.etcdctl(3, 'put', '/kube/config', WIDE_CONFIG);
      enableV3Auth(guarded);
      const root = `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`;
      const grant = ['role', 'grant-permission', 'flannel', 'readwrite', '/kube/subnets2/'];
      guarded.etcdctl(3, '--user', root, ...grant, '--prefix');
    });

    it('is written with a conditional warning', async () => {
      const env = { ETCDCTL_USER: `${ETCD_FLANNEL_USER.user}:${ETCD_FLANNEL_USER.password}` };
      const target = ['--endpoints', guarded.endpoints.join(), '--prefix', '/kube/subnets2'];
      const result = await runCliFast([...ADD, ...target, '--etcd-api', 'v3', '--yes'], { env });
      expect(result).toEndWith(0);
      expect(joinLines(result)).toContain('If /kube has a flannel network, choose another prefix.');
    });
  });
});

describe.each(['v2', 'v3'] as const)(
  'the prefix /kube, above a network under /kube/subnets in etcd %s',
  skipWithoutV2Store(),
  (api) => {
    const TARGET = ['--prefix', '/kube'];
    const REMOVE_CONFIG = ['remove', 'config', ...TARGET];
    const DELETION_ADVICE = /remove config|invalid keys first/;
    beforeEach(() => putNetwork(api, '/kube/subnets'));

    it.each([
      ['list', 0, ['list']],
      ['list as JSON', 0, ['list', '-o', 'json']],
      ['diff', 2, ['diff', ...SITE]],
      ['apply', 1, ['apply', ...SITE, '--yes']],
      ['add', 1, [...ADD_LEASE, '--yes']],
      ['apply --confirm', 1, ['apply', ...SITE, '--confirm', 'site-a']],
      ['add --network', 1, [...ADD, '--yes']],
      ['doctor', 2, ['doctor', ...SITE]],
      ['doctor without a site file', 2, ['doctor', '--only', 'etcd']],
      ['init --from-live', 1, ['init', '--from-live', '--file', 'new.yaml', '--yes']],
      ['migrate', 0, ['migrate', '--from', api, '--to', api === 'v2' ? 'v3' : 'v2', '--yes']],
    ])('makes %s name the right prefix, and advise no deletion', async (_, status, args) => {
      const keysBefore = await stores[api].all();
      const result = await run(...args, ...TARGET);
      expect(await stores[api].all()).toEqual(keysBefore);
      expect(result).toEndWith(status);
      expect(joinLines(result)).not.toMatch(DELETION_ADVICE);
      expect(joinLines(result)).toContain('--prefix /kube/subnets');
    });

    it('does not keep apply from writing under the right prefix', async () => {
      expect(await run('apply', ...SITE, '--prefix', '/kube/subnets', '--yes')).toEndWith(0);
      expect(await stores[api].all()).toHaveProperty(['/kube/subnets/subnets/10.244.100.0-24']);
    });

    it("is also recognized beside another program's config", async () => {
      await stores[api].put('/kube/config', 'a: 1');
      expect(joinLines(await run('list', ...TARGET))).not.toMatch(DELETION_ADVICE);
    });

    it('gets only conditional advice to delete the config if /kube has a config too', async () => {
      await stores[api].put('/kube/config', WIDE_CONFIG);
      expect(joinLines(await run('list', ...TARGET))).toContain(
        'Unless a flanneld uses the prefix /kube/subnets, run `flannel-bigip remove config',
      );
      const diagnosis = await run(
        'doctor',
        ...SITE,
        '--prefix',
        '/kube',
        '--etcd-api',
        api,
        '-o',
        'json',
      );
      expect(diagnosis.stdout).toContain('Unless a flanneld uses the prefix /kube/subnets, run');
    });

    it("advises no prune of that network's BIG-IP, and refuses a prune", async () => {
      await stores[api].put('/kube/subnets/subnets/10.244.100.0-24', LEASE_VALUE);
      expect(joinLines(await run('diff', ...SITE, ...TARGET))).not.toMatch(/--prune|reach any pod/);
      expect(await run('apply', ...SITE, ...TARGET, '--prune', '--confirm', 'site-a')).toEndWith(1);
      expect(await stores[api].all()).toHaveProperty(['/kube/subnets/subnets/10.244.100.0-24']);
    });

    it('does not fail a run that only checks the range', async () => {
      expect(
        await run('doctor', '--file', 'site.yaml', '--only', 'etcd-range', ...TARGET),
      ).toEndWith(0);
    });

    it('lets remove delete the config, and say what that breaks', async () => {
      expect(await run(...REMOVE_CONFIG, '--yes')).toEndWith(64);
      const result = await run(...REMOVE_CONFIG, '--confirm', '/kube');
      expect(result).toEndWith(0, { stdout: ['--prefix /kube/subnets'] });
      expect(joinLines(result)).toContain('flanneld cannot start');
      expect(joinLines(result)).not.toMatch(/restart flanneld|deletes all its routes/);
      expect(await stores[api].all()).not.toHaveProperty(['/kube/subnets/config']);
    });

    const LEASE = nodeLease('10.1.10.160', '5a:7d:2e:91:0c:60');
    async function removeNodeLeases() {
      for (const key of Object.keys(NODE_LEASES))
        await stores[api].remove(key.replace(ETCD_PREFIX, '/kube/subnets'));
    }

    it.each([
      ['/kube has a network config', () => stores[api].put('/kube/config', WIDE_CONFIG)],
      ['/kube has a lease', () => stores[api].put('/kube/subnets/10.244.60.0-24', LEASE, 3600)],
      ['no node uses /kube/subnets', removeNodeLeases],
    ])('still cleans up misplaced keys if %s', async (_, prepare) => {
      const misplacedLease = 'subnets/10.244.100.0-24';
      await stores[api].put(
        `/kube/subnets/${misplacedLease}`,
        nodeLease('10.1.10.245', '00:0c:29:2e:db:2e'),
      );
      await prepare();
      expect(joinLines(await run('list', ...TARGET))).toContain('remove config');

      const result = await run('remove', 'config', misplacedLease, ...TARGET, '--confirm', '/kube');
      expect(result).toEndWith(0, { stdout: ['restart flanneld on every node'] });
      expect(joinLines(result)).not.toMatch(/cannot start|--prefix \/kube\/subnets/);
    });
  },
);
