import { expect, it } from 'vitest';
import { bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { connectThroughTunnel, ExistingSetup } from '../support/existing-setup.ts';

const startBigip = useBigipSimulators();

const REJECTION = 'VNI must be an integer in plain digits, not "1"';

/** Returns a store whose network config has a VNI in quotes, with which flanneld cannot start. */
function buildStoreWithQuotedVni(): string {
  const store = JSON.parse(bigipStoreJson());
  const config = store.keys['/coreos.com/network/config'];
  config.value = JSON.stringify({
    ...JSON.parse(config.value),
    Backend: { Type: 'vxlan', VNI: '1' },
  });
  return JSON.stringify(store);
}

it('init reports a quoted integer in the network config that it copies from etcd', async () => {
  const setup = new ExistingSetup([], undefined, buildStoreWithQuotedVni());
  const { stderr } = await setup.run(['init', '--from-live', '--yes', ...setup.clusterFlags]);

  expect(stderr).toContain(REJECTION);
});

it('doctor without a site file reports a quoted integer in etcd, also from its bundle', async () => {
  const { devices } = connectThroughTunnel(await startBigip());
  const setup = new ExistingSetup(devices, undefined, buildStoreWithQuotedVni());

  expect((await setup.diagnose()).find('site-file')?.message).toContain(REJECTION);
  expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
  const { stdout } = await setup.run(['doctor', '--from', 'case.tar.gz', '-o', 'json']);
  expect(stdout).toContain(JSON.stringify(REJECTION).slice(1, -1));
});
