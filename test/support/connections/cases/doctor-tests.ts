import { describe, expect, it } from 'vitest';
import { runCli, temporaryFolder } from '../../cli/process.ts';
import { DEFAULT_SITE_YAML } from '../../sites.ts';
import { requireOldEtcd } from '../../vitest/required-programs.ts';
import { formatTlsFlags } from './table.ts';
import { type Form, type Hosts, resolveEndpoints, useServers } from './world.ts';

export function defineDoctorTests(form: Form): void {
  describe('doctor', requireOldEtcd(), () => {
    const hosts = useServers();
    describe.each(['v2', 'v3', 'auto'])('with --etcd-api %s', (api) =>
      defineFailoverTests(form, hosts, api),
    );
  });
}

function defineFailoverTests({ command }: Form, hosts: Hosts, api: string): void {
  // In its own PID namespace, doctor cannot see the flanneld of another test.
  const isolated = ['unshare', '--pid', '--fork', '--mount-proc', ...command] as const;
  async function checkAccess(args: readonly string[], cwd: string) {
    const { stdout } = await runCli(['doctor', ...args, '-o', 'json'], { command: isolated, cwd });
    const { checks } = JSON.parse(stdout) as { checks: { id: string }[] };
    return checks.filter(({ id }) => id === 'etcd-reachable');
  }
  const selectEtcd = (endpoints: string) => [
    ...['--only', 'etcd', '--etcd-api', api, '--endpoints', resolveEndpoints(endpoints, hosts)],
    ...formatTlsFlags('an EC certificate'),
  ];
  const createSiteFolder = () => temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  const warning = (host: string, cause: string) => ({
    status: 'warn',
    message: expect.stringMatching(`${host}.*${cause}`),
  });

  it('warns of each member that it passed over because of a TLS fault', async () => {
    const args = selectEtcd('https://expired,https://closed,http://tls12,https://tls13');
    expect(await checkAccess(args, createSiteFolder())).toMatchObject([
      warning(hosts.expired, 'its certificate has expired'),
      warning(hosts.tls12, 'requires TLS'),
    ]);
  });

  it.each(['https://tls13,https://tls12', 'https://closed,https://tls13'])(
    'finds no TLS fault at %s',
    async (endpoints) => {
      const checks = await checkAccess(selectEtcd(endpoints), createSiteFolder());
      expect(checks).toMatchObject([{ status: 'pass' }]);
    },
  );

  it('warns without a site file', async () => {
    const checks = await checkAccess(
      selectEtcd('https://expired,https://tls13'),
      temporaryFolder(),
    );
    expect(checks).toContainEqual(
      expect.objectContaining(warning(hosts.expired, 'its certificate has expired')),
    );
  });

  it('keeps the warning in a support bundle', async () => {
    const cwd = createSiteFolder();
    const args = [
      'doctor',
      'bundle',
      'case.tar.gz',
      ...selectEtcd('https://expired,https://tls13'),
    ];
    await runCli(args, { command: isolated, cwd });
    expect(await checkAccess(['--from', 'case.tar.gz'], cwd)).toMatchObject([
      warning(hosts.expired, 'its certificate has expired'),
    ]);
  });
}
