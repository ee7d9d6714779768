import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const KUBERNETES_SITE_YAML = `apiVersion: flannel-bigip/v1
kind: Site
name: site-a
subnetManager: kubernetes
network:
  Network: 10.244.0.0/16
  Backend: { Type: vxlan }
`;

describe.each([
  ['etcd', DEFAULT_SITE_YAML, ['--endpoints', 'file:store.json']],
  ['Kubernetes', KUBERNETES_SITE_YAML, []],
])('beside a site file with leases in %s', (_, siteYaml, storeFlags) => {
  const runDoctor = (only: string, ...flags: string[]) =>
    runCliFast(['doctor', '--only', only, '-o', 'json', ...storeFlags, ...flags], {
      cwd: temporaryFolder({ 'flannel-bigip.yaml': siteYaml }),
    });

  it.each(['cis', 'cis-running', 'cis-publications'])(
    'doctor --only %s fails with the cause if the cluster is unreachable',
    async (only) => {
      const api = await startApiServer();
      const kubeconfig = api.kubeconfig('admin');
      await api.stop();

      const result = await runDoctor(only, '--kubeconfig', kubeconfig);
      expect(result).toEndWith(2);
      const { ok, checks } = JSON.parse(result.stdout);
      expect(ok).toBe(false);
      expect(checks).toContainEqual(
        expect.objectContaining({
          id: 'nodes-reachable',
          status: 'fail',
          message: expect.stringContaining('refused'),
        }),
      );
    },
  );

  it('doctor --only cis fails if there is no kubeconfig', async () => {
    expect(await runDoctor('cis')).toEndWith(64, { stderr: ['--kubeconfig'] });
  });

  it('doctor --only cis passes on a readable cluster without CIS', async () => {
    const api = await startApiServer();
    onTestFinished(() => api.stop());
    expect(await runDoctor('cis', '--kubeconfig', api.kubeconfig('admin'))).toEndWith(0);
  });
});
