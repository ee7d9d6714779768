// A host that once started with an address in another network leaves a lease in etcd, to which the BIG-IP can have no route.

import { rmSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { CliResult } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, siteFileHeader } from '../support/sites.ts';

const CONFIG = JSON.stringify({ Network: '10.244.0.0/16', Backend: { Type: 'host-gw' } });
const LEFTOVER = { 23: '10.1.10.151', 9: '192.168.9.109' };
const DOCTOR = ['doctor', '--only', 'bigip'];

const device = useBigipSimulators();
const leaseKey = (octet: number | string) => `${ETCD_PREFIX}/subnets/10.244.${octet}.0-24`;
const listRemovals = ({ stdout, stderr }: CliResult) => [
  ...new Set(`${stdout}${stderr}`.match(/(?<=`flannel-bigip )remove [^`]*/g)),
];

describe.each(['v2', 'v3'] as const)('gateway-unreachable on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);

  /** @param publicIPs the public IP of each lease, by the third octet of its subnet */
  async function startSite(publicIPs: Record<number, string>, bigipFields = '') {
    const leases = Object.entries(publicIPs).map(([octet, PublicIP]) => [
      leaseKey(octet),
      { value: JSON.stringify({ PublicIP, BackendType: 'host-gw' }), expires: true },
    ]);
    const config = { [`${ETCD_PREFIX}/config`]: { value: CONFIG, expires: false } };
    await client.fill({ ...config, ...Object.fromEntries(leases) });

    const bigip = await device({
      isAnswering: (address) => !/^(10\.244\.[89]|192\.168)\./.test(address),
    });
    const management = `management: { url: "${bigip.url}", ca: "${bigip.ca}" }`;
    const text = `${siteFileHeader('site-a')}network: ${CONFIG}
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245, ${management}${bigipFields} }]
`;
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    const flags = ['--endpoints', etcd.endpoints.join(','), '--etcd-api', api];
    return { bigip, site, run: (...args: string[]) => site.run([...args, ...flags]) };
  }

  it.each([
    [['apply', '--yes'], 1],
    [DOCTOR, 2],
  ])('%j advises a removal of the lease that works as printed', async (args, status) => {
    const { site, run } = await startSite(LEFTOVER);
    await run('apply', '--yes');

    const result = await run(...args);
    expect(result).toEndWith(status);
    expect(`${result.stdout}${result.stderr}`.replace(/\s+/g, ' ')).toMatch(
      /self IP in 192\.168\.9\.0\/24.* \(192\.168\.9\.109\) may be left over.* cuts off /,
    );

    const [command = ''] = listRemovals(result);
    // At a terminal, the command asks for the site's name instead.
    expect(await site.run([...command.split(' '), '--confirm', 'site-a'])).toEndWith(0);
    expect(Object.keys(await client.all()).sort()).toEqual([`${ETCD_PREFIX}/config`, leaseKey(23)]);
    expect(await run('apply', '--yes')).toEndWith(0);
  });

  it('advises the removal if doctor has no site file', async () => {
    const { bigip, site, run } = await startSite(LEFTOVER);
    await run('apply', '--yes');
    rmSync(path.join(site.folder, 'flannel-bigip.yaml'));

    const result = await run('doctor', '--bigip', bigip.url, '--insecure');
    expect(listRemovals(result)).toEqual([
      expect.stringMatching(/^remove 10\.244\.9\.0-24 --force --endpoints /),
    ]);
  });

  it('advises removing one lease at a time', async () => {
    const { run } = await startSite({ ...LEFTOVER, 8: '192.168.9.108' });

    expect(listRemovals(await run('apply', '--yes'))).toEqual([
      expect.stringMatching(/^remove 10\.244\.[89]\.0-24 --force /),
    ]);
  });

  it.each([
    [
      'the gateway is from the site file',
      { 23: '10.1.10.151', 9: '10.1.10.152' },
      ', gateways: { 10.244.9.0/24: 192.168.9.109 }',
    ],
  ])('advises no removal if %s', async (_, publicIPs, bigipFields) => {
    const result = await (await startSite(publicIPs, bigipFields)).run('apply', '--yes');

    expect(`${result.stdout}${result.stderr}`).toContain('has no self IP in the network');
    expect(listRemovals(result)).toEqual([]);
  });

  it("advises no removal if a Ready Node has the lease's IP", async () => {
    const { run } = await startSite(LEFTOVER);
    await run('apply', '--yes');
    const addresses = [{ type: 'InternalIP', address: '192.168.9.109' }];
    const cluster = await startApiServer([
      nodeObject(151),
      {
        ...nodeObject(109),
        status: { addresses, conditions: [{ type: 'Ready', status: 'True' }] },
      },
    ]);
    onTestFinished(() => cluster.stop());

    const result = await run(
      'doctor',
      '--only',
      'bigip,nodes',
      '--kubeconfig',
      cluster.kubeconfig('annotator'),
    );

    expect(result).toEndWith(2, { stdout: ['has no self IP in the network'] });
    expect(listRemovals(result)).toEqual([]);
  });
});
