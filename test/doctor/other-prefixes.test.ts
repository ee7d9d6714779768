// Under a wrong prefix, `doctor` finds neither the network config nor this node's lease.
import { beforeEach, describe, expect, it } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { TUNED_CLI_COMMAND, temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { requireNamespaces, startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE, storeWith } from '../support/sites.ts';

const APIS = ['v2', 'v3'] as const;
const PREFIX = '/real/network';
const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const ADVISED_PREFIX = /^ +--prefix \/real\/network$/m;
const GENERAL_FIX = 'Select the keys that flanneld uses with --endpoints, --prefix and --etcd-api.';

/** In its own PID namespace, `doctor` does not see the flanneld of another test. */
const ISOLATION = ['unshare', '--map-root-user', '--pid', '--fork', '--mount-proc'] as const;

const etcd = useEtcd({ v2: true });
const startBigip = useBigipSimulators();
beforeEach(async () => {
  for (const api of APIS) await createEtcdTestClient(etcd, api).fill({});
});

const runDoctor = (args: string, env = {}) =>
  runCliFast(['doctor', ...args.split(' '), '--endpoints', etcd.endpoints.join()], {
    command: [...ISOLATION, ...TUNED_CLI_COMMAND],
    cwd: temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML }),
    env,
  });

describe.each(APIS)('with a network under another prefix in the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);
  beforeEach(() => client.put(`${PREFIX}/config`, CONFIG));

  describe('doctor', requireNamespaces(), () => {
    it.each([
      '--only host',
      '--only host --prefix /typo',
      '--only host --prefix /typo/config',
      '--only host --file site.yaml',
      '--only etcd',
    ])('names that prefix with %s', async (args) => {
      expect(await runDoctor(args)).toEndWith(2, { stdout: [ADVISED_PREFIX] });
    });

    it("names that prefix although the selected one has a BIG-IP's lease", async () => {
      await client.put(`${ETCD_PREFIX}/subnets/10.244.100.0-24`, LEASE_VALUE);
      expect(await runDoctor('--only host')).toEndWith(2, { stdout: [ADVISED_PREFIX] });
    });

    it('names that prefix instead of sending a ping', async () => {
      expect(await runDoctor('ping 10.244.100.10')).toEndWith(1, { stderr: [ADVISED_PREFIX] });
    });

    it('names that prefix with --bigip', async () => {
      const { url, ca, user, password } = await startBigip();
      const env = { BIGIP_USERNAME: user, BIGIP_PASSWORD: password };
      expect(await runDoctor(`--bigip ${url},ca=${ca}`, env)).toEndWith(1, {
        stderr: [ADVISED_PREFIX],
      });
    });

    it('prints a prefix with control characters as text', async () => {
      await client.put('/a\u001b[2J\nb\u202e/config', CONFIG);
      const { stdout } = await runDoctor('--only host');
      expect(stdout).toContain('2 other prefixes have a network config.');
      expect(stdout).not.toContain('\u001b');
      expect(stdout).not.toContain('\u202e');
    });

    it('still suggests a command with --only etcd and a site file', async () => {
      expect(await runDoctor('--only etcd --file site.yaml')).toEndWith(2, {
        stdout: [`but it has a network config in the ${api} store under ${PREFIX}`],
      });
    });

    it('names no other prefix if nodes use the selected one, whose config is lost', async () => {
      await client.put(`${ETCD_PREFIX}/subnets/10.244.1.0-24`, LEASE_VALUE, 3600);
      const result = await runDoctor('--only host');
      expect(result).toEndWith(2, { stdout: [GENERAL_FIX] });
      expect(result.stdout).not.toContain(PREFIX);
    });
  });
});

describe('doctor with a site file, on a node without a lease', requireNamespaces(), () => {
  const RESTART = 'systemctl restart flanneld';

  async function runOnNode(prefix: string) {
    const host = await startHost({
      'site.yaml': DEFAULT_SITE_YAML,
      'etcd.json': storeWith({ config: CONFIG }),
    });
    host.addFlannelInterface('5a:7d:2e:91:0c:44');
    const line = `doctor --only host --file site.yaml --endpoints file:etcd.json --prefix ${prefix}`;
    return runCliFast(line.split(' '), {
      command: [...host.commandPrefix, ...ISOLATION, ...TUNED_CLI_COMMAND],
      cwd: host.folder,
    });
  }

  it('names the other prefix instead of advising a restart', async () => {
    const result = await runOnNode('/typo');
    expect(result).toEndWith(2, { stdout: [`--prefix ${ETCD_PREFIX}\n`] });
    expect(result.stdout).not.toContain(RESTART);
    expect(result.stdout).not.toContain('cannot reach its pods');
  });

  it('advises a restart if the prefix is right', async () => {
    expect(await runOnNode(ETCD_PREFIX)).toEndWith(2, { stdout: [RESTART] });
  });
});

it('advises checking the flags if etcd is empty', requireNamespaces(), async () => {
  expect(await runDoctor('--only host')).toEndWith(2, { stdout: [GENERAL_FIX] });
});
