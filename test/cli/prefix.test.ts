import { execFileSync } from 'node:child_process';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ETCD_FLANNEL_USER,
  ETCD_ROOT_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';

const PREFIX_WITHOUT_SLASH = ETCD_PREFIX.slice(1);
const PREFIX_WITH_HINT = `${PREFIX_WITHOUT_SLASH} (${ETCD_PREFIX}, with a leading slash, is a different prefix)`;
const LEASE = 'subnets/10.244.100.0-24';

const etcd = useEtcd({ v2: true });
beforeEach(async () => {
  for (const api of ['v2', 'v3'] as const) await createEtcdTestClient(etcd, api).fill({});
});

const list = (...args: string[]) =>
  runBuiltCli([
    'list',
    '--endpoints',
    etcd.endpoints.join(),
    '--prefix',
    PREFIX_WITHOUT_SLASH,
    ...args,
  ]);

describe('a prefix without a leading slash', () => {
  it('names the same keys in etcd v2, as it does for flanneld', async () => {
    await createEtcdTestClient(etcd, 'v2').put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE);
    const { stdout, stderr } = await list('--etcd-api', 'v2', '-o', 'json');
    expect({ stdout: JSON.parse(stdout), stderr }).toEqual({
      stdout: [expect.objectContaining({ key: `${ETCD_PREFIX}/${LEASE}` })],
      stderr: '',
    });
  });

  it('names different keys in etcd v3, as it does for flanneld', async () => {
    const client = createEtcdTestClient(etcd, 'v3');
    await client.put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE);
    expect(await list('--etcd-api', 'v3')).toEqual({
      code: 0,
      stdout: `No leases or network config found in etcd v3 at ${etcd.endpoints[0]}, prefix ${PREFIX_WITH_HINT}\n`,
      stderr: '',
    });
    await client.put(`${PREFIX_WITHOUT_SLASH}/${LEASE}`, LEASE_VALUE);
    const { stdout } = await list('--etcd-api', 'v3', '-o', 'json');
    expect(JSON.parse(stdout)).toEqual([
      expect.objectContaining({ key: `${PREFIX_WITHOUT_SLASH}/${LEASE}` }),
    ]);
  });

  it('is pointed out if both stores are empty', async () => {
    expect(await list()).toEqual({
      code: 1,
      stdout: '',
      stderr: `error: etcd at ${etcd.endpoints.join(', ')} has no flannel keys under ${PREFIX_WITH_HINT}, in either its v2 or its v3 store. flannel may keep its leases in Kubernetes (--kube-subnet-mgr), as it does in most clusters. To list those, first create a site file with \`flannel-bigip init\`.\nTo start a new network, pass --etcd-api v3, or --etcd-api v2 for flannel up to v0.17. In a site file, set etcd.api.\nIf the network exists already, check --prefix.\nIf etcd has lost its keys, run \`flannel-bigip restore BACKUP --other-cluster --endpoints ${etcd.endpoints.join()} --prefix ${PREFIX_WITHOUT_SLASH}\` with the file of its newest backup from before the loss, which \`flannel-bigip backup list\` shows. Do that before you restart any flanneld. Without a backup, let \`flannel-bigip add --endpoints ${etcd.endpoints.join()} --prefix ${PREFIX_WITHOUT_SLASH}\` write the network config again.\n`,
    });
  });
});

describe('a forgotten --prefix, where etcd offers both stores', () => {
  const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
  const NOTHING_FOUND = [
    /^error: etcd at \S+ has no flannel keys under /,
    'If the network exists already, check --prefix.',
  ];
  const ADD = ['add', '--public-ip', '10.1.1.4', '--vtep-mac', '00:50:56:00:00:01', '--dry-run'];

  const run = (...args: string[]) =>
    runBuiltCli([...args, '--endpoints', etcd.endpoints.join()], {
      cwd: temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML }),
    });
  const putConfig = (api: 'v2' | 'v3', prefix: string) =>
    createEtcdTestClient(etcd, api).put(`${prefix}/config`, CONFIG);
  const listAdvisedOptions = ({ stderr }: { stderr: string }) =>
    stderr.match(/(?<=^ {2})--prefix.*/gm) ?? [];

  describe.each(['v2', 'v3'] as const)('with a network in the %s store', (api) => {
    it.each([[ADD], [['list']], [['backup', 'out.json']], [['diff', '--file', 'site.yaml']]])(
      'is named by %j',
      async (command) => {
        await putConfig(api, '/atomic.io/network');
        expect(await run(...command)).toEndWith(1, {
          stderr: [
            'Another prefix has a network config. To use that network, pass:\n  --prefix /atomic.io/network\n',
          ],
        });
      },
    );

    it('is not mentioned once it is given, although there is another network', async () => {
      await putConfig(api, '/atomic.io/network');
      await putConfig(api, '/other');
      const result = await run(...ADD, '--prefix', '/atomic.io/network');
      expect(result).toEndWith(0, { stdout: ['prefix /atomic.io/network', '+ subnets/'] });
      expect(result.stdout + result.stderr).not.toContain('/other');
    });

    it.each(["/it's a $(net)", '/a\u001b[2J\nb', '/a\u202eb'])(
      'is printed as text, and works when pasted into a shell: %j',
      async (prefix) => {
        await putConfig(api, prefix);
        const result = await run('list');
        expect(result.stderr).toMatch(/^[\n -~]*$/);

        const script = `printf '%s\\0' ${listAdvisedOptions(result).join(' ')}`;
        const words = execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\0');
        expect(words).toEqual(['--prefix', prefix, '']);
      },
    );

    it("is found without listing Kubernetes' objects", async () => {
      for (const folder of ['/kubernetes.io', '/openshift.io', '/registry']) {
        await putConfig(api, `${folder}/configmaps/kubernetes-object`);
      }
      const prefixes = ['/kube', '/openshift.com/network', '/p', '/registry2'];
      for (const prefix of prefixes) await putConfig(api, prefix);
      let replies = '';
      const proxy = await startProxy(etcd.endpoints[0] ?? '', {
        pass: ({ data }) => {
          replies += data;
          return undefined;
        },
      });
      onTestFinished(() => proxy.stop());

      const result = await runBuiltCli(['list', '--endpoints', proxy.endpoint]);
      expect(listAdvisedOptions(result).toSorted()).toEqual(
        prefixes.map((prefix) => `--prefix ${prefix}`),
      );
      expect(replies).toContain('/registry2/config');
      expect(replies).not.toContain('kubernetes-object');
    });
  });

  describe.each(['config', 'subnets', 'subnets/'])('and the prefix ends in /%s', (ending) => {
    const WRONG_PREFIX = ['--prefix', `/plant/${ending}`];
    const OFFER_TO_WRITE = /new (flannel )?network|--network|restore|flannel-bigip add/;
    const runInTerminal = (...args: string[]) =>
      runWithPromptsInProcess(
        [...args, '--endpoints', etcd.endpoints.join()],
        temporaryFolder(),
        [],
        { columns: 200 },
      );

    it.each([[ADD], [[...ADD, '--etcd-api', 'v2']], [[...ADD, '--etcd-api', 'v3']], [['list']]])(
      '%j names the right prefix first, and does not offer to write',
      async (command) => {
        await putConfig('v2', '/other');
        await putConfig('v3', '/other');
        const result = await run(...command, ...WRONG_PREFIX);
        expect(result).toEndWith(1);
        expect(listAdvisedOptions(result)).toEqual(['--prefix /plant', '--prefix /other']);
        expect(result.stderr).not.toMatch(OFFER_TO_WRITE);
      },
    );

    it('names the right prefix only once', async () => {
      await putConfig('v3', '/plant');
      expect(listAdvisedOptions(await run('list', ...WRONG_PREFIX))).toEqual(['--prefix /plant']);
    });

    it.each([
      [['add', '--network', '10.244.0.0/16'], 1],
      [['add', '--etcd-api', 'v3'], 1],
      [['list', '--etcd-api', 'v3'], 0],
    ])('%j asks nothing in a terminal, and does not offer to write', async (command, status) => {
      const { code, screen } = await runInTerminal(...command, ...WRONG_PREFIX);
      expect(code).toBe(status);
      expect(screen).toMatch(/^ {2}--prefix \/plant$/m);
      expect(screen).not.toMatch(OFFER_TO_WRITE);
    });

    it('still uses a network that really has that prefix', async () => {
      await putConfig('v3', `/plant/${ending.replace('/', '')}`);
      const result = await run(...ADD, ...WRONG_PREFIX);
      expect(result).toEndWith(0, { stdout: ['+ subnets/'] });
      expect(result.stdout + result.stderr).not.toContain('--prefix /plant\n');
    });

    it('still starts a network there on request, but names the right prefix', async () => {
      const request = ['--network', '10.244.0.0/16', '--etcd-api', 'v3'];
      const result = await run(...ADD, ...WRONG_PREFIX, ...request);
      expect(result).toEndWith(0, { stdout: [/--prefix \/plant$/m] });
      expect(result.stdout).not.toContain('restore');
    });
  });

  it('names each prefix once, and at most five', async () => {
    await putConfig('v2', '/a');
    for (const name of 'abcdefg') await putConfig('v3', `/${name}`);
    const result = await run('list');
    expect(result).toEndWith(1, { stderr: ['7 other prefixes have a network config.'] });
    expect(listAdvisedOptions(result)).toEqual([...'abcde'].map((name) => `--prefix /${name}`));
  });

  it('names no prefix if etcd is empty', async () => {
    expect(await run(...ADD)).toEndWith(1, { stderr: NOTHING_FOUND });
  });

  it('names no prefix for keys that flanneld cannot use as its network config', async () => {
    const client = createEtcdTestClient(etcd, 'v3');
    await client.put('/another-application/config', '{"port":80}');
    await client.put('/mistyped/config.json', CONFIG);
    await putConfig('v3', '/trailing-slash/');
    expect(await run('list')).toEndWith(1, { stderr: NOTHING_FOUND });
  });

  describe('with users', () => {
    const guarded = useEtcd({ v2: true, args: [FAST_BCRYPT_FLAG] });
    beforeAll(async () => {
      for (const api of ['v2', 'v3'] as const) {
        await createEtcdTestClient(guarded, api).put(`/hidden-${api}/config`, CONFIG);
      }
      enableV2Auth(guarded);
      enableV3Auth(guarded);
    });
    const listAs = ({ user, password }: typeof ETCD_ROOT_USER) =>
      runBuiltCli(['list', '--endpoints', guarded.endpoints.join(), '--prefix', '/site'], {
        env: { ETCDCTL_USER: `${user}:${password}` },
      });

    it('names the prefixes of both stores to root', async () => {
      expect(listAdvisedOptions(await listAs(ETCD_ROOT_USER))).toEqual([
        '--prefix /hidden-v2',
        '--prefix /hidden-v3',
      ]);
    });

    it('reports no permission error to a user who may read only the given prefix', async () => {
      expect(await listAs(ETCD_FLANNEL_USER)).toEndWith(1, { stderr: NOTHING_FOUND });
    });
  });
});

describe('list without leases', () => {
  const CONFIG_KEY = `${ETCD_PREFIX}/config`;
  const listWithConfig = async (value: string, ...args: string[]) => {
    await createEtcdTestClient(etcd, 'v2').put(CONFIG_KEY, value);
    return list(...args);
  };

  it.each([
    ['', 'is empty'],
    ['{"Network":', 'is invalid'],
    ['{"Network":"10.244.0.0"}', 'is invalid'],
  ])('names the config %j on standard error', async (value, problem) => {
    const stderr = [`warning: The network config in ${CONFIG_KEY} ${problem}`];
    expect(await listWithConfig(value)).toEndWith(0, { stdout: [/^No leases found/], stderr });
    expect(await listWithConfig(value, '-o', 'json')).toEndWith(0, {
      stdout: [/^\[\]\n$/],
      stderr,
    });
  });

  it('does not mention a valid config, for which no node has started yet', async () => {
    expect(await listWithConfig('{"Network":"10.244.0.0/16"}')).toMatchObject({
      code: 0,
      stderr: '',
    });
  });
});
