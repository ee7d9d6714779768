import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { bigipStoreJson } from '../support/bigip/site.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { freePorts } from '../support/network/ports.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { TimeLimitRecorder } from '../support/time-limit-recorder.ts';

function createFolder(leases: Readonly<Record<string, string>> = {}): string {
  return temporaryFolder({
    'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}etcd: { endpoints: ["file:store.json"] }\n`,
    'store.json': bigipStoreJson(leases),
  });
}

async function doctor(cwd: string, ...args: readonly string[]) {
  const { code, stdout } = await runBuiltCli(['doctor', '-o', 'json', ...args], { cwd });
  type Check = { readonly id: string; readonly status: string; readonly because?: string };
  const { checks } = JSON.parse(stdout) as { checks: readonly Check[] };
  return { code, failed: checks.filter(({ status }) => status === 'fail'), checks };
}

describe('doctor', () => {
  it('fails if the Kubernetes API is unreachable, unless --only selects etcd', async () => {
    const [port] = await freePorts(1);
    const cwd = createFolder({ '10.244.100.0': '00:0c:29:2e:db:2e' });
    writeFileSync(
      `${cwd}/kubeconfig`,
      `apiVersion: v1\nkind: Config\nclusters: [{ name: a, cluster: { server: "http://127.0.0.1:${port}" } }]\ncontexts: [{ name: a, context: { cluster: a, user: a } }]\ncurrent-context: a\nusers: [{ name: a, user: {} }]\n`,
    );
    const connectionArgs = ['--kubeconfig', 'kubeconfig', '--timeout', '1s'];
    const { code, failed } = await doctor(cwd, ...connectionArgs);
    expect({ code, failed: failed.map(({ id }) => id) }).toEqual({
      code: 2,
      failed: ['nodes-reachable'],
    });
    expect(await doctor(cwd, ...connectionArgs, '--only', 'etcd')).toEndWith(0);
  });

  it('waits until nothing fails', async () => {
    const cwd = createFolder();
    const waiting = runBuiltCli(['doctor', '--wait', '60s'], { cwd });
    expect(await runBuiltCli(['apply', '--yes'], { cwd })).toEndWith(0);
    expect(await waiting).toEndWith(0);
  });

  it('writes well-formed JUnit XML', async () => {
    const { stdout } = await runBuiltCli(['doctor', '-o', 'junit'], { cwd: createFolder() });
    const { status } = spawnSync('xmllint', ['--noout', '-'], { input: stdout });
    expect(status).toBe(0);
    expect(stdout).toContain(
      '<testsuite name="etcd" tests="6" failures="1" errors="0" skipped="0">',
    );
    expect(stdout).toContain('fix: flannel-bigip apply');
  });

  it('fails within the timeout if etcd is unreachable, even if --only selects another check', async () => {
    const [port] = await freePorts(1);
    const clock = new TimeLimitRecorder();
    const connectionArgs = ['--endpoints', `http://127.0.0.1:${port}`, '--timeout', '1s'];
    const args = ['doctor', '-o', 'json', ...connectionArgs, '--only', 'etcd-range'];
    const { code, stdout } = await runBuiltCli(args, { cwd: createFolder(), clock });
    expect({ code, checks: JSON.parse(stdout).checks }).toEqual({
      code: 2,
      checks: [
        expect.objectContaining({ id: 'etcd-reachable', status: 'fail' }),
        expect.objectContaining({ id: 'etcd-range', because: 'etcd-reachable' }),
      ],
    });
    expect(clock.sleptMs + Math.max(...clock.limitsMs)).toBeLessThan(2_000);
    expect(clock.limitsMs).toContain(1_000);
  });
});

describe('doctor bundle', () => {
  it('redacts secrets wherever they occur', async () => {
    const cwd = createFolder();
    const store = JSON.parse(readFileSync(`${cwd}/store.json`, 'utf8'));
    store.keys['/coreos.com/network/config'].value = JSON.stringify({
      Network: '10.244.0.0/16',
      Backend: { Type: 'wireguard', PSK: 'Planted-psk' },
    });
    store.keys['/coreos.com/network/subnets/note'] = {
      revision: 2,
      value: 'password = Planted-in-a-lease, see Planted-bigip-password',
    };
    writeFileSync(`${cwd}/store.json`, JSON.stringify(store));
    const site = readFileSync(`${cwd}/flannel-bigip.yaml`, 'utf8');
    writeFileSync(`${cwd}/flannel-bigip.yaml`, `# token: Planted-in-a-comment\n${site}`);
    writeFileSync(`${cwd}/password`, 'Planted-in-a-file\n');

    const args = ['--only', 'etcd,host', '--bigip-password-file', 'password'];
    const env = {
      BIGIP_USERNAME: 'admin',
      BIGIP_PASSWORD: 'Planted-bigip-password',
      ETCDCTL_PASSWORD: 'Planted-etcd-password',
    };
    expect(await runBuiltCli(['doctor', 'bundle', 'case.tar.gz', ...args], { cwd, env })).toEndWith(
      0,
    );

    const text = gunzipSync(readFileSync(`${cwd}/case.tar.gz`)).toString('utf8');
    expect(text).toContain('10.244.0.0/16');
    expect(text).not.toContain('Planted');
  });

  it('gives the same output with --from as the live site', async () => {
    const cwd = createFolder();
    const live = await runBuiltCli(['doctor', '-o', 'json'], { cwd });
    await runBuiltCli(['doctor', 'bundle', 'case.tar.gz'], { cwd });
    const recorded = await runBuiltCli(['doctor', '-o', 'json', '--from', `${cwd}/case.tar.gz`]);
    expect(recorded).toEqual({ ...live, stderr: '' });
  });
});
