// If etcd serves only the v3 store, a prefix without keys is no error of the connection, so each command has to explain it.
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { permanent, WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { ETCD_FLANNEL_USER, enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, storeWith } from '../support/sites.ts';

const PREFIX = '/quay/network';
const ADVISED_PREFIX = /^ +--prefix \/quay\/network$/m;
const NETWORK = { [`${PREFIX}/config`]: permanent(WIDE_CONFIG) };

const etcd = useEtcd({ v2: false });
const client = createEtcdTestClient(etcd, 'v3');
beforeEach(() => client.fill(NETWORK));

const run = (line: string, columns = 0) =>
  runBuiltCli([...line.split(' '), '--endpoints', etcd.endpoints.join()], {
    input: DEFAULT_SITE_YAML,
    columns,
  });

describe('list', () => {
  it.each([
    ['table', 0],
    ['table', 80],
    ['json', 0],
  ])('names the other prefix on stderr only (-o %s, %i columns)', async (output, columns) => {
    const result = await run(`list -o ${output}`, columns);
    await client.fill({});
    const { stdout, stderr } = await run(`list -o ${output}`, columns);

    expect(stderr).toBe('');
    expect(result).toEndWith(0, { stdout, stderr: [ADVISED_PREFIX] });
  });

  it('names each prefix once if the given one ends in /config', async () => {
    await client.put('/other/config', WIDE_CONFIG);
    const { stderr } = await run(`list --prefix ${PREFIX}/config`);
    expect(stderr.match(/--prefix .*/g)).toEqual([`--prefix ${PREFIX}`, '--prefix /other']);
  });

  it('names no other prefix for a new network without nodes', async () => {
    await client.put(`${ETCD_PREFIX}/config`, WIDE_CONFIG);
    expect(await run('list')).toEndWith(0, { stderr: '' });
  });

  it('does not mention a search that etcd has denied', async () => {
    const guarded = await startEtcd({ v2: false, args: [FAST_BCRYPT_FLAG] });
    onTestFinished(() => guarded.stop());
    await createEtcdTestClient(guarded, 'v3').fill(NETWORK);
    enableV3Auth(guarded);

    const env = { ETCDCTL_USER: `${ETCD_FLANNEL_USER.user}:${ETCD_FLANNEL_USER.password}` };
    const args = ['list', '--endpoints', guarded.endpoints.join(), '--prefix', '/site'];
    expect(await runBuiltCli(args, { env })).toEndWith(0, { stdout: ['No leases'], stderr: '' });
  });
});

describe.each(['/config', '/subnets'])('doctor with a prefix that ends in %s', (ending) => {
  const advice = `flannel appends ${ending} to the prefix itself`;

  it.each(['--only etcd', '--only etcd -f -'])('names the right prefix with %s', async (args) => {
    const result = await run(`doctor ${args} --prefix ${PREFIX}${ending}`);
    expect(result).toEndWith(2, { stdout: [advice, ADVISED_PREFIX, "flanneld's --etcd-prefix"] });
    expect(result.stdout).not.toContain('To create a new flannel network');
  });

  it.each([
    ['--only host', 2],
    ['ping 10.244.100.10', 1],
  ])('names the right prefix with %s', async (args, status) => {
    const host = await startHost({ 'etcd.json': storeWith({ config: WIDE_CONFIG }) });
    host.addFlannelInterface('5a:7d:2e:91:0c:44');
    const line = `doctor ${args} --endpoints file:etcd.json --prefix ${ETCD_PREFIX}${ending}`;
    const result = await host.run(...line.split(' '));
    expect(result).toEndWith(status);
    expect(result.stdout + result.stderr).toContain(advice);
  });

  it.each([WIDE_CONFIG, '{'])('accepts that prefix if it has the config %s', async (config) => {
    await client.fill({ [`${PREFIX}${ending}/config`]: permanent(config) });
    const { stdout } = await run(`doctor --only etcd --prefix ${PREFIX}${ending}`);
    expect(stdout).toContain('etcd-config');
    expect(stdout).not.toContain(advice);
  });
});
