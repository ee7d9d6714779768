import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { NODES, PODS, putPool, serveCluster } from '../support/existing-setup.ts';

const startBigip = useBigipSimulators();

const TUNNEL_FLAG = '--flannel-name=flannel_vxlan';
const LEFTOVER = 'still runs with --flannel-name';

/** Serves a flannel cluster whose CIS has published a pool on a BIG-IP that reaches no pod. */
async function startSite(
  cisFlags: readonly string[],
  configure?: (bigip: BigIpSimulator) => void,
  bigipCount = 1,
) {
  const bigip = await startBigip({ isAnswering: () => false });
  const bigips =
    bigipCount === 1 ? [bigip] : [bigip, await startBigip({ isAnswering: () => false })];
  for (const device of bigips) {
    putPool(device, 'web', Object.keys(PODS), 'down');
    configure?.(device);
  }

  const { api, setup } = await serveCluster(bigips);
  const args = ['--pool-member-type=cluster', ...cisFlags];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args }];
  api.deployments.push({
    metadata: { name: 'cis' },
    spec: { selector: {}, template: { spec: { containers } } },
  });
  return { bigip, api, setup };
}

describe('doctor --bigip on a BIG-IP with neither a tunnel nor routes to pods', () => {
  it('fails for the tunnel that CIS expects, and does not call the flag a leftover', async () => {
    const { setup } = await startSite([TUNNEL_FLAG]);

    const { code, failures, find } = await setup.diagnose();
    expect(code).toBe(2);
    expect(failures[0]).toMatchObject({
      id: 'bigip-routes',
      message: expect.stringContaining(
        'The tunnel /Common/flannel_vxlan, which CIS expects, is missing',
      ),
    });
    expect(find('nodes-cis')).toMatchObject({
      status: 'warn',
      message: expect.stringContaining('that tunnel is missing on bigip-1'),
    });

    const { stdout } = await setup.doctor();
    expect(stdout).toContain('mode=vxlan');
    expect(stdout).not.toMatch(/still runs with|missing routes/);
    // A second `init` without mode=vxlan could lead to static routes.
    expect(stdout.match(/flannel-bigip init/g)).toHaveLength(1);
  });

  it.each([
    ['flannel_vxlan', '/Common/flannel_vxlan'],
    ['/k8s/overlay', '/k8s/overlay'],
  ])('names the values with which init and apply create the tunnel %s', async (name, path) => {
    const { bigip, setup } = await startSite([`--flannel-name=${name}`], (device) =>
      device.put('auth/partition', { name: 'k8s' }),
    );
    const [values] = /,mode=vxlan[^"]*/.exec((await setup.doctor()).stdout) ?? [];

    const [flag = '', address = '', ...clusterFlags] = setup.flags;
    const init = ['init', '--yes', flag, `${address}${values}`, ...clusterFlags];
    expect(await setup.run(init)).toEndWith(0);
    await setup.run(['apply', '--yes', ...clusterFlags]);
    expect(bigip.list('net/tunnels/tunnel').map(({ fullPath }) => fullPath)).toContain(path);
  });

  it('says the same from a support bundle', async () => {
    const { setup } = await startSite([TUNNEL_FLAG]);
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    expect(await setup.run(['doctor', '--from', 'case.tar.gz'])).toEndWith(2, {
      stdout: ['which CIS expects, is missing', 'mode=vxlan'],
    });
  });

  it('says the same if the nodes are behind a router', async () => {
    const { api, setup } = await startSite([TUNNEL_FLAG]);
    for (const node of NODES)
      api.store.update(JSON.parse(JSON.stringify(node).replaceAll('10.1.10.', '10.1.77.')));

    const { failures } = await setup.diagnose();
    expect(failures[0]?.message).toContain('which CIS expects, is missing');
  });

  it('reports missing routes if CIS runs without --flannel-name', async () => {
    const { setup } = await startSite([]);
    const { failures, find } = await setup.diagnose();
    expect(failures[0]?.message).toContain('it is missing routes to these subnets');
    expect(find('nodes-cis')?.status).toBe('pass');
  });

  it('reports missing routes if the site file has chosen static routes', async () => {
    const { setup } = await startSite([TUNNEL_FLAG]);
    const [flag = '', address = '', ...clusterFlags] = setup.flags;
    const init = ['init', '--yes', flag, `${address},mode=static-routes`, ...clusterFlags];
    expect(await setup.run(init)).toEndWith(0);

    expect(await setup.run(['doctor', ...clusterFlags])).toEndWith(2, {
      stdout: ['it is missing routes to these subnets', LEFTOVER],
    });
  });

  it("reports missing routes if flannel's backend allows no tunnel", async () => {
    const { api, setup } = await startSite([TUNNEL_FLAG]);
    const config = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "host-gw" } }';
    api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': config });

    const { stdout } = await setup.doctor();
    expect(stdout).toContain('it is missing routes to these subnets');
    expect(stdout).not.toContain('mode=vxlan');
  });

  it.each(['host-gw', 'udp'])('reports missing routes if the Nodes run %s', async (backend) => {
    const { api, setup } = await startSite([TUNNEL_FLAG]);
    for (const node of NODES)
      api.store.update(JSON.parse(JSON.stringify(node).replaceAll('"vxlan"', `"${backend}"`)));

    const { stdout } = await setup.doctor();
    expect(stdout).toContain('it is missing routes to these subnets');
    expect(stdout).not.toContain('mode=vxlan');
  });

  it('first advises stating vxlan if the network config has no Backend', async () => {
    const { api, setup } = await startSite([TUNNEL_FLAG]);
    const config = '{ "Network": "10.244.0.0/16" }';
    api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': config });

    expect((await setup.doctor()).stdout).toMatch(/"Backend": \{"Type": "vxlan"\}.*mode=vxlan/s);
  });

  it('advises no tunnel if CIS and the pools use only nodes', async () => {
    const { setup } = await startSite([TUNNEL_FLAG, '--pool-member-type=nodeport'], (bigip) => {
      bigip.drop('/Common/web');
      putPool(bigip, 'web', ['10.1.10.151', '10.1.10.152'], 'up');
    });

    const { code, stdout } = await setup.doctor();
    expect(stdout).toContain(LEFTOVER);
    expect(stdout).not.toContain('mode=vxlan');
    expect(code).toBe(0);
  });

  it('reports one failure for two BIG-IPs, and advises the tunnel for both', async () => {
    const { setup } = await startSite([TUNNEL_FLAG], undefined, 2);

    const { stdout } = await setup.doctor();
    expect(stdout.match(/✗ bigip-routes/g)).toHaveLength(1);
    expect(stdout).toContain('to the --bigip values of bigip-1, bigip-2');
  });
});

it.each([
  ['every node', { '10.244.23.0/24': '10.1.10.151', '10.244.61.0/24': '10.1.10.152' }],
  ['one node', { '10.244.23.0/24': '10.1.10.151' }],
  ['a wrong gateway', { '10.244.23.0/24': '10.1.10.99' }],
])('doctor --bigip calls --flannel-name a leftover if pod routes lead to %s', async (_, routes) => {
  const { setup } = await startSite([TUNNEL_FLAG], (bigip) => {
    for (const [network, gw] of Object.entries(routes))
      bigip.put('net/route', { name: `pods-${gw}`, network, gw });
  });

  const { stdout } = await setup.doctor();
  expect(stdout).toContain(LEFTOVER);
  expect(stdout).not.toMatch(/mode=vxlan|which CIS expects/);
});
