// If etcd has lost its network config, only the nodes' leases show the backend and the VNI with which flanneld runs.

import { describe, expect, it } from 'vitest';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  configWithRange,
  leaseKey,
  NODE_LEASES,
  PEER_LEASE,
  permanent,
  withOutdatedVni,
} from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

const ADD = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')}`;
const nodeWith = (value: string): Keyspace => ({ [leaseKey(23)]: { value, expires: true } });
const HOST_GW_NODE = nodeWith('{"PublicIP":"10.1.10.151","BackendType":"host-gw"}');
const nodeWithBackendData = (fields: object) =>
  nodeWith(
    JSON.stringify({
      PublicIP: '10.1.10.151',
      BackendType: 'vxlan',
      BackendData: { ...fields, VtepMAC: '5a:7d:2e:91:0c:44' },
    }),
  );

function run(line: string, files: Readonly<Record<string, string>> = {}) {
  const connection = ['--endpoints', etcd.endpoints.join(), '--etcd-api', 'v3', '--settle', '1ms'];
  return runCliFast([...line.split(' '), ...connection], { cwd: temporaryFolder(files) });
}

describe.each([
  {
    command: 'add --network-config',
    confirmation: ETCD_PREFIX,
    write: (vni: number, approval: string) =>
      run(`${ADD} --network-config net.json ${approval}`, {
        'net.json': configWithRange(1, 99).replace('"vxlan"', `$&,"VNI":${vni}`),
      }),
  },
  {
    command: 'apply',
    confirmation: 'site-a',
    write: (vni: number, approval: string) =>
      run(`apply ${approval}`, {
        'flannel-bigip.yaml': DEFAULT_SITE_YAML.replace('Type: vxlan', `$&, VNI: ${vni}`),
      }),
  },
])('a new config from $command', ({ confirmation, write }) => {
  it.each([
    ['another VNI', NODE_LEASES, 2],
    ['another backend', HOST_GW_NODE, 1],
  ])("needs confirmation if a node's lease has %s", async (_, keys, vni) => {
    await client.fill(keys);
    expect(await write(vni, '--yes')).toEndWith(64, {
      stderr: ['another backend or VNI', '10.244.23.0-24', 'BIG-IP'],
    });
    expect(await client.all()).toEqual(keys);

    expect(await write(vni, `--confirm ${confirmation}`)).toEndWith(0);
    expect(await client.all()).toHaveProperty([CONFIG_KEY]);
  });

  it.each([
    ['the VNI is the same', NODE_LEASES, 1],
    ['the leases have no VNI', nodeWithBackendData({}), 2],
    ['flanneld has published only 16 bits of the VNI', nodeWithBackendData({ VNI: 1 }), 65_537],
    ['no node has a lease', {}, 2],
    [
      "only another BIG-IP's lease differs",
      { ...NODE_LEASES, [leaseKey(90)]: permanent(withOutdatedVni(PEER_LEASE)) },
      1,
    ],
  ])('needs only --yes if %s', async (_, keys, vni) => {
    await client.fill(keys);
    expect(await write(vni, '--yes')).toEndWith(0);
  });
});

it('needs confirmation for vxlan from add --network if the leases have host-gw', async () => {
  await client.fill(HOST_GW_NODE);
  expect(await run(`${ADD} --network 10.244.0.0/16 --yes`)).toEndWith(64);
  expect(await client.all()).toEqual(HOST_GW_NODE);
});

it('needs confirmation to replace an invalid config with one that has another backend', async () => {
  await client.fill({ ...HOST_GW_NODE, [CONFIG_KEY]: permanent('{') });
  expect(await run('apply --yes', { 'flannel-bigip.yaml': DEFAULT_SITE_YAML })).toEndWith(64);
});
