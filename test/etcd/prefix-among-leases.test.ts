/** A prefix that was copied from a lease's key puts the network config among the leases of the running network. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { BIGIP_FLAGS, clusterKeys, NODE_LEASES, PEER_FLAGS, WIDE_CONFIG } from '../add/keys.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { findAdvice } from '../support/cli/usable-advice.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_ROOT_USER,
  enableV2Auth,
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
import { DEFAULT_SITE_YAML, ETCD_PREFIX, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const WRONG_PREFIX = `${ETCD_PREFIX}/subnets`;
const ADD = ['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--network', '10.244.0.0/16'];
const RIGHT_PREFIX_ADVICE = /^\s+--prefix \/coreos\.com\/network$/m;
const APIS = ['v2', 'v3'] as const;

const etcd = useEtcd({ v2: true });
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

let folder: string;
beforeEach(async () => {
  folder = temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML });
  await emptyBothStores(etcd);
});

const runAsPrinted = (...args: string[]) => runCliFast(args, { cwd: folder });
const run = (...args: string[]) => runAsPrinted(...args, '--endpoints', etcd.endpoints.join());
const readBothStores = () => Promise.all(APIS.map((api) => createEtcdTestClient(etcd, api).keys()));
const joinLines = ({ stdout, stderr }: { stdout: string; stderr: string }) =>
  `${stdout} ${stderr}`.replace(/\s+/g, ' ');

/** Returns the arguments of the only command with this name that an output recommends. */
function findAdvisedCommand(name: string, output: string): string[] {
  const commands = [...new Set(findAdvice(output).commandLines)]
    .map((line) => line.replace(/^flannel-bigip /, '').split(' '))
    .filter(([word]) => word === name);
  expect(commands).toHaveLength(1);
  return commands.flat();
}

describe.each(APIS)('etcd %s', skipWithoutV2Store(), (api) => {
  const store = createEtcdTestClient(etcd, api);
  const otherApi = api === 'v2' ? 'v3' : 'v2';
  const WRONG = ['--etcd-api', api, '--prefix', WRONG_PREFIX];

  async function putKeys(keys: Keyspace) {
    for (const [key, { value, expires }] of Object.entries(keys))
      await store.put(key, value, expires ? 3600 : undefined);
  }

  async function expectRefusal(...args: string[]) {
    const keysBefore = await readBothStores();
    const result = await run(...args);
    expect(await readBothStores()).toEqual(keysBefore);
    expect(result).toEndWith(1);
    expect(result.stdout + result.stderr).toMatch(RIGHT_PREFIX_ADVICE);
  }

  /** Leaves the keys and the backups of a release that did not refuse the prefix, by writing before the network exists. */
  async function addWithWrongPrefix(...commands: string[][]): Promise<string[][]> {
    const rollbacks = [];
    for (const command of commands)
      rollbacks.push(extractRollbackArgs(await run(...command, ...WRONG, '--yes')));
    await putKeys(clusterKeys());
    return rollbacks;
  }

  describe('a prefix among the leases of a network', () => {
    it.each([
      ['a config and leases', clusterKeys()],
      ['only a config', { [`${ETCD_PREFIX}/config`]: { value: WIDE_CONFIG, expires: false } }],
      ['only an invalid config', { [`${ETCD_PREFIX}/config`]: { value: '', expires: false } }],
      ['only leases', NODE_LEASES],
    ])('is refused by add if the network has %s', async (_, keys) => {
      await putKeys(keys);
      await expectRefusal(...ADD, ...WRONG, '--yes');
    });

    it.each([`${WRONG_PREFIX}/`, `${WRONG_PREFIX}/bigip`, `${WRONG_PREFIX}/subnets`])(
      'is refused with any approval: %s',
      async (prefix) => {
        await putKeys(clusterKeys());
        const confirmation = prefix.replace(/\/$/, '');
        await expectRefusal(
          ...ADD,
          '--etcd-api',
          api,
          '--prefix',
          prefix,
          '--confirm',
          confirmation,
        );
      },
    );

    it('is refused before add asks for a value', async () => {
      await putKeys(clusterKeys());
      const args = ['add', '--network', '10.244.0.0/16', ...WRONG];
      const endpoints = ['--endpoints', etcd.endpoints.join()];
      const { code, screen } = await runWithPromptsInProcess([...args, ...endpoints], folder, []);
      expect(code).toBe(1);
      expect(screen).toContain('[prefix-among-leases]');
      expect(screen).not.toMatch(/kube-subnet-mgr|allocation range/);
    });

    it('keeps apply from writing to the BIG-IP too, and is an error in diff', async () => {
      await putKeys(clusterKeys());
      const site = await createSite({ etcd, api });
      const keysBefore = await readBothStores();
      const [tunnelsBefore, selfIpsBefore] = [
        site.device.list('net/tunnels/tunnel'),
        site.device.list('net/self'),
      ];

      const result = await site.run('apply', '--prefix', WRONG_PREFIX, '--confirm', 'site-a');
      expect(result).toEndWith(1);
      expect(result.stdout + result.stderr).toMatch(RIGHT_PREFIX_ADVICE);
      expect(await readBothStores()).toEqual(keysBefore);
      expect(site.device.list('net/tunnels/tunnel')).toEqual(tunnelsBefore);
      expect(site.device.list('net/self')).toEqual(selfIpsBefore);

      const diff = await site.run('diff', '--prefix', WRONG_PREFIX, '-o', 'json');
      expect(diff).toEndWith(2, { stdout: ['"prefix-among-leases"'] });
    });

    it('is refused by restore --other-cluster', async () => {
      await putKeys(clusterKeys());
      expect(await run('backup', 'keys.json', '--etcd-api', api)).toEndWith(0);
      await expectRefusal('restore', 'keys.json', '--other-cluster', ...WRONG, '--yes');
    });

    it('is refused by a plan that was saved for that prefix', async () => {
      const diff = ['diff', '--file', 'site.yaml', '--only', 'etcd', '--save', 'plan.json'];
      expect(await run(...diff, ...WRONG)).toEndWith(2);
      await putKeys(clusterKeys());
      await expectRefusal('apply', '--plan', 'plan.json', ...WRONG, '--yes');
    });

    it('is refused by migrate, although the target store is empty', async () => {
      await addWithWrongPrefix(ADD);
      const migrate = ['migrate', '--from', api, '--to', otherApi];
      await expectRefusal(...migrate, '--prefix', WRONG_PREFIX, '--yes');
    });

    it.each(['before', 'after'])(
      'keeps watch from restoring a lease if the network appeared %s its start',
      async (time) => {
        const site = await createSite({ etcd, api, cis: false });
        expect(await site.run('apply', '--prefix', WRONG_PREFIX, '--yes')).toEndWith(0);
        if (time === 'before') await putKeys(clusterKeys());
        const watch = await startWatch(site.site, '--prefix', WRONG_PREFIX);
        await watch.untilMetric('ready 1');
        if (time === 'after') await putKeys(clusterKeys());

        const leaseKey = `${WRONG_PREFIX}/subnets/10.244.100.0-24`;
        await store.remove(leaseKey);
        await watch.untilLogged('can cut nodes off');
        expect(await store.all()).not.toHaveProperty([leaseKey]);
      },
    );
  });

  describe('keys that were written with such a prefix', () => {
    const COPIED_NODE_KEY = `${WRONG_PREFIX}/subnets/10.244.23.0-24`;
    const ADD_PEER = ['add', '10.244.50.0/24', ...PEER_FLAGS];

    async function removeAsAdvised(output: string) {
      const remove = findAdvisedCommand('remove', output);
      const result = await runAsPrinted(...remove, '--confirm', ETCD_PREFIX);
      expect(result).toEndWith(0, { stdout: ['restart flanneld on every node'] });
      expect(await store.all()).toEqual(clusterKeys());
    }

    it('can be listed, and cannot be changed', async () => {
      await addWithWrongPrefix(ADD);
      expect(await run('list', ...WRONG)).toEndWith(0, { stdout: ['10.244.100.0/24'] });
      await expectRefusal(...ADD_PEER, ...WRONG, '--yes');
    });

    it('are deleted by the rollback, and by the command that it names', async () => {
      const [rollback = []] = await addWithWrongPrefix(ADD);
      const result = await runAsPrinted(...rollback, '--yes');
      expect(result).toEndWith(0);
      expect(joinLines(result)).toContain('restart flanneld on every node');
      expect(joinLines(result)).not.toMatch(/etcdctl|cannot start without/);
      expect(result.stdout).toMatch(/A warning above says how to delete the config\.\n$/);
      expect(findAdvisedCommand('remove', result.stdout).slice(0, 2)).toEqual(['remove', 'config']);

      const repeated = await runAsPrinted(...rollback, '--yes');
      await removeAsAdvised(repeated.stdout);
    });

    it('are deleted by the rollback of a run that has changed the config', async () => {
      const [first = [], second = []] = await addWithWrongPrefix(ADD, ADD_PEER);
      const result = await runAsPrinted(...second, '--yes');
      expect(result).toEndWith(1, { stdout: ['- subnets/10.244.50.0-24', 'is incomplete'] });
      expect(result.stdout).not.toContain('[flanneld-restart]');
      await removeAsAdvised((await runAsPrinted(...first, '--yes')).stdout);
    });

    it('are all deleted by the command that a refusal names', async () => {
      await addWithWrongPrefix(ADD);
      const refusal = await run(...ADD_PEER, ...WRONG, '--yes');
      await removeAsAdvised(refusal.stderr);
    });

    it("are all deleted by that command if they include copies of the nodes' leases", async () => {
      await addWithWrongPrefix(ADD);
      await store.put(COPIED_NODE_KEY, nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), 3600);
      await removeAsAdvised((await run(...ADD_PEER, ...WRONG, '--yes')).stderr);
    });

    it.each([
      ['a lease of the BIG-IP', `${WRONG_PREFIX}/subnets/10.244.100.0-24`, undefined],
      ["a copy of a node's lease", COPIED_NODE_KEY, 3600],
    ])('are named with the right prefix once the config is gone: %s', async (_, key, ttl) => {
      await putKeys(clusterKeys());
      await store.put(key, nodeLease('10.1.10.245', '00:0c:29:2e:db:2e'), ttl);
      const list = await run('list');
      expect(list).toEndWith(0, { stdout: ['[prefix-among-leases]'] });
      const doctor = await run('doctor', '--only', 'etcd', '-o', 'json');
      const { checks } = JSON.parse(doctor.stdout);
      expect(checks).toContainEqual(
        expect.objectContaining({ rule: 'prefix-among-leases', status: 'warn' }),
      );
      expect(doctor.stdout).toContain('may drop their routes');
      await removeAsAdvised(list.stdout);
    });

    it('are deleted with the advice to restart flanneld, even if the config is gone', async () => {
      const [rollback = []] = await addWithWrongPrefix(ADD);
      await store.remove(`${WRONG_PREFIX}/config`);
      const result = await runAsPrinted(...rollback, '--yes');
      expect(result).toEndWith(0, { stdout: ['- subnets/10.244.100.0-24'] });
      expect(joinLines(result).match(/restart flanneld on every node/g)).toHaveLength(1);
    });

    it('get a warning, and keep the status, if they match the site file', async () => {
      const site = ['--file', 'site.yaml', '--only', 'etcd', ...WRONG];
      expect(await run('apply', ...site, '--yes')).toEndWith(0);
      await putKeys(clusterKeys());
      expect(await run('diff', ...site)).toEndWith(0, { stdout: [RIGHT_PREFIX_ADVICE] });
    });

    it('are deleted by remove, without a rewrite of a lease with the same MAC', async () => {
      await addWithWrongPrefix(ADD);
      const twinKey = `${WRONG_PREFIX}/subnets/10.244.101.0-24`;
      await store.put(twinKey, nodeLease('10.1.10.245', '00:0c:29:2e:db:2e'));
      const { [`${WRONG_PREFIX}/subnets/10.244.100.0-24`]: _, ...otherKeys } = await store.keys();

      expect(await run('remove', '10.244.100.0/24', ...WRONG, '--yes')).toEndWith(0);
      expect(await store.keys()).toEqual(otherKeys);
    });
  });

  describe('a prefix that ends in /subnets, with no network above it', () => {
    const OWN = ['--etcd-api', api, '--prefix', '/kube/subnets'];

    it('lets apply create the network, with the hint that add gives', async () => {
      const result = await run('apply', '--file', 'site.yaml', '--only', 'etcd', ...OWN, '--yes');
      expect(result).toEndWith(0, { stdout: ['flannel appends /subnets', /--prefix \/kube$/m] });
      expect(result.stdout).not.toContain('restore BACKUP');
      expect(await store.all()).toHaveProperty(['/kube/subnets/config']);
    });

    it('is not taken for misplaced keys by a command that has the prefix above it', async () => {
      const lease = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
      await store.put('/kube/subnets/subnets/10.244.23.0-24', lease, 3600);
      const { stdout } = await run('list', '--etcd-api', api, '--prefix', '/kube');
      expect(stdout).toContain('10.244.23.0/24');
      expect(stdout).not.toContain('--force');
    });

    it.each([
      ['beside a network under another prefix', clusterKeys()],
      ['below a config of another program', { '/kube/config': { value: 'a: 1', expires: false } }],
    ])('works without a remark %s', async (_, keys) => {
      await putKeys(keys);
      await store.put('/kube/subnets/config', WIDE_CONFIG);
      const lease = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
      await store.put('/kube/subnets/subnets/10.244.23.0-24', lease, 3600);

      const result = await run(...ADD, ...OWN, '--yes');
      expect(result).toEndWith(0, { stdout: ['Applied and verified'] });
      expect(joinLines(result)).not.toMatch(/appends|among-leases/);
    });
  });

  it.each([
    [`${WRONG_PREFIX}-old`, api === 'v3'],
    [`${ETCD_PREFIX}-old`, false],
  ])('warns of flanneld reading a new network under %s: %s', async (prefix, isWarned) => {
    const result = await run(...ADD, '--etcd-api', api, '--prefix', prefix, '--dry-run');
    expect(result).toEndWith(0);
    expect(joinLines(result).includes('can cut its nodes off')).toBe(isWarned);
  });

  describe('an account that cannot read above its prefix', () => {
    const guarded = useEtcd({ v2: api === 'v2', args: [FAST_BCRYPT_FLAG] });
    const root = `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`;
    const rootClient = createEtcdTestClient(guarded, api, root);
    beforeAll(() => {
      (api === 'v2' ? enableV2Auth : enableV3Auth)(guarded);
      if (api === 'v2')
        guarded.etcdctl(
          2,
          '-u',
          root,
          'role',
          'grant',
          'flannel',
          '--path',
          '/kube/subnets*',
          '--rw',
        );
      else {
        const grant = ['role', 'grant-permission', 'flannel', 'readwrite', '/kube/subnets/'];
        guarded.etcdctl(3, '--user', root, ...grant, '--prefix');
      }
    });
    const env = { ETCDCTL_USER: `${ETCD_FLANNEL_USER.user}:${ETCD_FLANNEL_USER.password}` };
    const add = () => {
      const target = ['--endpoints', guarded.endpoints.join(), '--prefix', '/kube/subnets'];
      return runCliFast([...ADD, ...target, '--etcd-api', api, '--yes'], { env });
    };

    it('still creates a network', async () => {
      await rootClient.fill({});
      expect(await add()).toEndWith(0, { stdout: ['Applied and verified'] });
    });

    it('is refused if it can see the leases beside its keys', async () => {
      const lease = { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires: true };
      await rootClient.fill({ '/kube/subnets/10.244.23.0-24': lease });
      expect(await add()).toEndWith(1, { stderr: [/--prefix \/kube$/m] });
      expect(await rootClient.all()).toEqual({ '/kube/subnets/10.244.23.0-24': lease });
    });
  });

  describe('a rollback of a run that created the config', () => {
    const APPLY = ['apply', '--file', 'site.yaml', '--only', 'etcd', '--etcd-api', api, '--yes'];

    it("names migrate --retire if the other store has the nodes' leases", async () => {
      await createEtcdTestClient(etcd, otherApi).fill(clusterKeys());
      const rollback = await runAsPrinted(...extractRollbackArgs(await run(...APPLY)), '--yes');
      expect(rollback).toEndWith(0);
      expect(joinLines(rollback)).not.toMatch(/etcdctl|cannot start without/);
      expect(Object.keys(await store.all())).toEqual([`${ETCD_PREFIX}/config`]);
      expect(joinLines(await run('list'))).toContain(`Only the ${otherApi} store has node leases.`);

      const retire = findAdvisedCommand('migrate', rollback.stdout);
      expect(await runAsPrinted(...retire, '--yes')).toEndWith(0);
      expect(await store.all()).toEqual({});
      expect(await run('list')).toEndWith(0, { stdout: ['10.244.23.0/24'] });
    });

    it.each([
      ['no node has a lease yet', {}, {}],
      ['nodes have leases in both stores', NODE_LEASES, clusterKeys()],
    ])('advises no deletion if %s', async (_, laterKeys, otherKeys) => {
      await createEtcdTestClient(etcd, otherApi).fill(otherKeys);
      const rollbackArgs = extractRollbackArgs(await run(...APPLY));
      await putKeys(laterKeys);
      const rollback = await runAsPrinted(...rollbackArgs, '--yes');
      expect(joinLines(rollback)).toContain('flanneld cannot start without it');
      expect(joinLines(rollback)).not.toMatch(/--retire|remove config|how to delete/);
    });
  });
});

it.each([
  ['a config', `${ETCD_PREFIX}/config`],
  ['a lease', `${WRONG_PREFIX}/10.244.23.0-24`],
])('refuses such a prefix in a file that replaces etcd, and has %s', async (_, key) => {
  const stored = { value: WIDE_CONFIG, revision: 1 };
  const keys = { [key]: stored, [`${WRONG_PREFIX}/config`]: stored };
  const store = JSON.stringify({ flannelBigipStore: 1, revision: 1, keys });
  writeFileSync(path.join(folder, 'store.json'), store);
  const target = ['--endpoints', 'file:store.json', '--prefix', WRONG_PREFIX];
  expect(await runAsPrinted(...ADD, ...target, '--yes')).toEndWith(1, {
    stderr: [
      RIGHT_PREFIX_ADVICE,
      `remove config --prefix ${ETCD_PREFIX} --endpoints file:store.json\n`,
    ],
  });
});
