import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { CLI_COMMAND, runCli as tool } from '../support/cli/process.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { requireNamespaces, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;

/** The keys that flannel has written before flannel-bigip first runs. */
const FLANNEL = {
  [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
  ...Object.fromEntries(
    DEFAULT_TEST_NODES.map(({ number, subnet, mac }) => [
      `${ETCD_PREFIX}/subnets/${subnet}-24`,
      { value: nodeLease(`10.1.10.${number}`, mac), expires: true },
    ]),
  ),
};

let device: BigIpSimulator;
let cluster: ApiServer;
let site: BigIpSite;

/** Runs the CLI in the site's folder, with access to its etcd, cluster and BIG-IP. */
const run = (line: string) =>
  site.run(line.split(' '), {
    command: CLI_COMMAND,
    env: { ETCDCTL_ENDPOINTS: etcd.endpoints.join(',') },
  });

async function setUpSite(): Promise<void> {
  const [endpoint = ''] = etcd.endpoints;
  await createEtcdTestClient(etcd, 'v3').fill(FLANNEL);
  device = await startBigIp({ macs: TUNNEL_MACS });
  cluster = await startApiServer(DEFAULT_TEST_NODES.map(({ number }) => nodeObject(number)));
  const text = bigipSiteYaml([device])
    .replace('file:store.json', endpoint)
    .replace('    management:', '    cis: false\n    management:');
  const kubernetes = `kubernetes: { kubeconfig: ${cluster.kubeconfig('admin')} }\n`;
  site = new BigIpSite([device], { 'flannel-bigip.yaml': `${text}${kubernetes}` });
  expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
}
const stopSite = () => Promise.all([device.stop(), cluster.stop()]);

const etcd = useEtcd();

describe('on a site that was set up by apply', () => {
  beforeAll(setUpSite);
  afterAll(stopSite);

  it.each([
    ['validate', '1 file checked, all valid'],
    ['diff', 'No changes. The live state matches the site file.'],
    ['diff --tmsh', 'No changes.'],
    ['list', 'bigip-1'],
    ['doctor', '0 failures'],
    ['doctor bundle case.tar.gz', 'Wrote case.tar.gz'],
    ['backup kept.json', '1 reservation, 2 node leases'],
    ['init --from-live --yes --file other.yaml', 'other.yaml'],
    ['completion bash', 'complete '],
    ['node service print', 'ExecStart='],
  ])('%s prints %s', async (line, text) => {
    expect(await run(line)).toEndWith(0, { stdout: [text ?? ''] });
  });
});

describe('commands that change a site', () => {
  beforeEach(async () => {
    await setUpSite();
    return stopSite;
  });
  const keys = async () => Object.keys(await createEtcdTestClient(etcd, 'v3').all());

  it('remove deletes the tunnel and the lease, and restore recreates the lease', async () => {
    await run('backup kept.json');
    expect(await run('remove bigip-1 --yes')).toEndWith(0);
    expect(await keys()).toEqual(expect.not.arrayContaining([LEASE]));
    const tunnels = device.list('net/tunnels/tunnel').map(({ name }) => name);
    expect(tunnels).not.toContain('fl-tunnel');
    expect(await run('restore kept.json --yes')).toEndWith(0);
    expect(await keys()).toEqual(expect.arrayContaining([LEASE]));
  });

  it('watch recreates a deleted lease', async () => {
    const watch = site.start(['watch']);
    await waitUntil('it to watch', () => watch.stderr().includes('etcd'));
    await createEtcdTestClient(etcd, 'v3').remove(LEASE);
    await waitUntil('the lease to be back', async () => (await keys()).includes(LEASE));
    watch.child.kill('SIGTERM');
    expect(await watch.result).toEndWith(0);
  });
});

describe('on an etcd with both stores', () => {
  it('migrate copies all keys to the other store', async () => {
    const dualApiEtcd = await startEtcd({ v2: true });
    onTestFinished(() => dualApiEtcd.stop());
    const keys = { ...FLANNEL, [LEASE]: { value: LEASE_VALUE, expires: false } };
    await createEtcdTestClient(dualApiEtcd, 'v3').fill(keys);
    const line = `migrate --from v3 --to v2 --yes --endpoints ${dualApiEtcd.endpoints[0]}`;
    expect(await tool(line.split(' '))).toEndWith(0);
    expect(await createEtcdTestClient(dualApiEtcd, 'v2').all()).toEqual(keys);
  });
});

it(
  "node pin-mac creates flannel's VXLAN device, and node repair adds its routes",
  requireNamespaces(),
  async () => {
    const host = await startHost({
      'flannel-bigip.yaml': DEFAULT_SITE_YAML,
      'store.json': bigipStoreJson(),
    });
    expect(
      await host.run(
        ...`node pin-mac --interface eth0 --mac ${DEFAULT_TEST_NODES[0].mac} --state-dir .`.split(
          ' ',
        ),
      ),
    ).toEndWith(0);
    // flanneld takes the device over.
    host.ip('link', 'set', 'flannel.1', 'up');
    expect(await host.run('node', 'repair', '--yes', '--endpoints', 'file:store.json')).toEndWith(
      0,
      {
        stderr: '',
      },
    );
    expect(host.ip('route')).toContain('10.244.61.0/24 via 10.244.61.0 dev flannel.1 onlink');
  },
);
