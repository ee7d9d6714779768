import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { discoverCluster } from '../../src/commands/doctor/discover-cluster.ts';
import { rejectEtcdFlagsWithoutEtcd } from '../../src/commands/doctor/mistaken-flags.ts';
import { WIZARD_PROVIDERS } from '../../src/commands/init/connect.ts';
import type { InitOptions } from '../../src/commands/init/pure/options.ts';
import { systemClock } from '../../src/system-clock.ts';
import { createTestRuntime } from '../support/cli/in-process.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { reservePort } from '../support/network/ports.ts';

const etcd = useEtcd({ args: [FAST_BCRYPT_FLAG] });
const PASSWORD_REQUEST = 'The password for auditor is required';

/** Finds the cluster as `doctor --bigip URL --user auditor` does, but with another default endpoint for etcd. */
async function discoverAsAuditor(defaultEndpoint: string, flags: Partial<InitOptions> = {}) {
  const cwd = temporaryFolder();
  const streams = {
    stdin: new PassThrough(),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
  };
  const runtime = createTestRuntime({ ...streams, cwd, env: { HOME: cwd }, clock: systemClock });
  const options = { user: 'auditor', ...flags } as InitOptions;
  const providers: typeof WIZARD_PROVIDERS = {
    ...WIZARD_PROVIDERS,
    resolveEtcd: (etcdFlags, ...otherArguments) =>
      WIZARD_PROVIDERS.resolveEtcd({ ...etcdFlags, endpoints: defaultEndpoint }, ...otherArguments),
  };
  await rejectEtcdFlagsWithoutEtcd(options, runtime, providers);
  return discoverCluster(options, runtime, providers);
}

it('explains BIGIP_USERNAME if --user is the only sign of etcd', async () => {
  await expect(discoverAsAuditor(`http://127.0.0.1:${await reservePort()}`)).rejects.toMatchObject({
    exit: 64,
    fix: expect.stringContaining('BIGIP_USERNAME'),
  });
});

it("asks for etcd's password if a flag selects etcd", async () => {
  const endpoints = `http://127.0.0.1:${await reservePort()}`;
  await expect(discoverAsAuditor(endpoints, { endpoints })).rejects.toThrow(PASSWORD_REQUEST);
});

it("asks for etcd's password if an etcd at the default endpoint requires a login", async () => {
  enableV3Auth(etcd);
  await expect(discoverAsAuditor(etcd.endpoints.join())).rejects.toThrow(PASSWORD_REQUEST);
});
