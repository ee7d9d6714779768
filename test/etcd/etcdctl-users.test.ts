import { expect, it } from 'vitest';
import { parseCommandLine } from '../../src/cli/main.ts';
import type { Runtime } from '../../src/io/output/runtime.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { CONFIG_VALUE } from '../support/sites.ts';

const V2_FLAGS = ['--ca-file', 'ca.pem', '--cert-file=client.pem', '--key-file', 'key.pem'];

it.each(['list', 'init', 'apply', 'doctor ping', 'node service print'])(
  '%s accepts the TLS flags of etcdctl v2',
  async (command) => {
    const world = { cwd: '/', env: {}, stdout: process.stdout } as unknown as Runtime;
    expect(await parseCommandLine([...command.split(' '), ...V2_FLAGS], world)).toMatchObject({
      flags: { cacert: 'ca.pem', cert: 'client.pem', key: 'key.pem' },
    });
  },
);

it('rejects a flag that is given together with its alias', async () => {
  expect(await runBuiltCli(['list', '--cacert', 'a.pem', '--ca-file', 'b.pem'])).toEndWith(64);
});

it('reads the TLS variables of etcdctl v2 with the lowest precedence', async () => {
  const env = {
    ETCDCTL_CA_FILE: 'ca.pem',
    ETCDCTL_CERT_FILE: 'client.pem',
    ETCDCTL_KEY_FILE: 'key.pem',
  };
  const args = ['list', '--endpoints', 'file:store.json', '--verbose'];
  const { stderr } = await runBuiltCli(args, { env });
  for (const variable of Object.keys(env)) expect(stderr).toContain(variable);

  const overridden = await runBuiltCli(args, {
    env: { ...env, FLANNELD_ETCD_CAFILE: 'other.pem' },
  });
  expect(overridden.stderr).not.toContain('ETCDCTL_CA_FILE');
});

it('apply refers to init when it is given a network config instead of a site file', async () => {
  const cwd = temporaryFolder({ 'net-conf.json': CONFIG_VALUE });
  const result = await runBuiltCli(
    ['apply', '-f', 'net-conf.json', '--endpoints', 'file:store.json'],
    {
      cwd,
    },
  );
  expect(result).toEndWith(3, { stderr: ['flannel-bigip init'] });
});
