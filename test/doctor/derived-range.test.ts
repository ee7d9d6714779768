import { appendFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { DEFAULT_TEST_NODES, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ExistingSetup, putPool } from '../support/existing-setup.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { nodeLease } from '../support/sites.ts';

const PREFIX = '/coreos.com/network';
const CONFIG = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };
const [BIGIP_MAC = ''] = TUNNEL_MACS;
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;

const etcd = useEtcd();
const startBigip = useBigipSimulators();

function buildLease(thirdOctet: number, ip: string, mac: string, expires: boolean) {
  const key = `${PREFIX}/subnets/10.244.${thirdOctet}.0-24`;
  return { [key]: { value: nodeLease(ip, mac), expires } };
}

/** Connects a BIG-IP with 10.244.100.0/24 to two nodes, whose subnets have the given third octets. */
async function createSetup(
  firstOctet: number,
  secondOctet: number,
  { hasBigipLease = true, doNodeLeasesExpire = true } = {},
) {
  const bigip = await startBigip();
  const arp = { [`10.244.${firstOctet}.5`]: NODE_1.mac, [`10.244.${secondOctet}.5`]: NODE_2.mac };
  const records = { [NODE_1.mac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' };
  configureVxlanManually(bigip, { records, arp });
  putPool(bigip, 'web', Object.keys(arp), 'up');

  const store = createEtcdTestClient(etcd, 'v3');
  await store.fill({
    [`${PREFIX}/config`]: { value: JSON.stringify(CONFIG), expires: false },
    ...buildLease(firstOctet, '10.1.10.151', NODE_1.mac, doNodeLeasesExpire),
    ...buildLease(secondOctet, '10.1.10.152', NODE_2.mac, doNodeLeasesExpire),
    ...(hasBigipLease && buildLease(100, '10.1.10.245', BIGIP_MAC, false)),
  });

  const setup = new ExistingSetup([bigip], ['--endpoints', etcd.endpoints.join(',')]);
  const readConfig = async () => JSON.parse((await store.keys())[`${PREFIX}/config`]?.value ?? '');
  return { setup, readConfig };
}

describe("doctor --bigip, if the default allocation range includes the BIG-IP's subnet", () => {
  it('only warns if nodes have subnets on both sides, before and after init and apply', async () => {
    const { setup, readConfig } = await createSetup(40, 103);
    const report = await setup.diagnose();
    expect(report).toMatchObject({ code: 0, failures: [] });
    expect(report.find('site-file')).toMatchObject({
      status: 'warn',
      rule: 'range-includes-bigip',
      advice: expect.stringContaining('Keep the range'),
      fix: [],
    });

    expect(await setup.run(['init', '--yes', ...setup.flags])).toEndWith(0);
    expect(await setup.run(['apply', '--yes', ...setup.clusterFlags])).toEndWith(0);
    expect(await readConfig()).toEqual(CONFIG);
    expect(await setup.diagnose()).toMatchObject({ code: 0, failures: [] });
  });

  it('only warns if the Nodes on both sides have leases without TTL', async () => {
    const { setup } = await createSetup(40, 103, { doNodeLeasesExpire: false });
    const api = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => api.stop());

    const report = await setup.diagnose(['--kubeconfig', api.kubeconfig('admin')]);
    expect(report.find('site-file')).toMatchObject({ status: 'warn', fix: [] });
  });

  it.each([
    ['below', 40, 61, '10.244.1.0', '10.244.99.0'],
    ['above', 103, 140, '10.244.101.0', '10.244.255.0'],
  ])(
    'advises the range that init writes if all nodes are %s the BIG-IP',
    async (_, firstOctet, secondOctet, SubnetMin, SubnetMax) => {
      const { setup, readConfig } = await createSetup(firstOctet, secondOctet);
      const { failures } = await setup.diagnose();
      expect(failures).toMatchObject([
        { advice: `Set SubnetMin: ${SubnetMin} and SubnetMax: ${SubnetMax}.` },
      ]);

      for (const command of failures[0]?.fix ?? []) {
        expect(await setup.run([...command.split(' ').slice(1), '--yes'])).toEndWith(0);
      }
      expect(await readConfig()).toMatchObject({ SubnetMin, SubnetMax });
      expect((await setup.diagnose()).failures).toEqual([]);
    },
  );

  it.each([
    ['has no lease', 103, 'Restore the missing BIG-IP lease'],
    ['is leased to a node', 100, 'A node already holds'],
  ])(
    "fails without advising to exclude a node if the BIG-IP's subnet %s",
    async (_, secondOctet, advice) => {
      const { setup } = await createSetup(40, secondOctet, { hasBigipLease: false });
      expect((await setup.diagnose()).find('site-file')).toMatchObject({
        status: 'fail',
        advice: expect.stringContaining(advice),
        fix: [],
      });
    },
  );
});

describe("doctor, if the site file's range includes the BIG-IP's subnet", () => {
  async function diagnoseSiteFile(firstOctet: number, secondOctet: number) {
    await createSetup(firstOctet, secondOctet);
    const bigip = {
      name: 'bigip-1',
      subnet: '10.244.100.0/24',
      publicIP: '10.1.10.245',
      vtepMAC: BIGIP_MAC,
    };
    const site = {
      apiVersion: 'flannel-bigip/v1',
      kind: 'Site',
      name: 'lab',
      etcd: { endpoints: etcd.endpoints },
      network: CONFIG,
      bigips: [bigip],
    };
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': stringify(site) });
    const result = await runCliFast(['doctor', '-o', 'json'], { cwd });
    expect(result).toEndWith(2);
    const check = JSON.parse(result.stdout).checks.find(
      ({ id }: { id: string }) => id === 'site-file',
    );
    return { cwd, check, output: result.stdout };
  }

  it('advises validate --fix if that keeps the nodes in the range', async () => {
    const { check } = await diagnoseSiteFile(40, 61);
    expect(check.fix).toEqual(['flannel-bigip validate --fix', 'flannel-bigip apply']);
  });

  it('advises the range above the BIG-IP if all nodes are there, and not validate --fix', async () => {
    const { check, output } = await diagnoseSiteFile(103, 140);
    expect(check.advice).toContain('Set SubnetMin: 10.244.101.0 and SubnetMax: 10.244.255.0.');
    expect(output).not.toContain('validate --fix');
  });

  it('advises an entry for ignore that makes the file valid if nodes are on both sides', async () => {
    const { cwd, check, output } = await diagnoseSiteFile(40, 103);
    expect(output).not.toContain('validate --fix');

    const lines = check.advice
      .split('\n')
      .slice(1)
      .map((line: string) => line.slice(2));
    appendFileSync(`${cwd}/flannel-bigip.yaml`, `ignore:\n${lines.join('\n')}\n`);
    expect(await runCliFast(['diff'], { cwd })).toEndWith(0);
  });
});

describe('init, if nodes have subnets on both sides of a BIG-IP without a lease', () => {
  it('keeps the range if the tunnel already uses the subnet, so that apply restores the lease', async () => {
    const { setup, readConfig } = await createSetup(40, 103, { hasBigipLease: false });
    expect(await setup.run(['init', '--yes', ...setup.flags])).toEndWith(0, {
      stderr: ['The lease of 10.244.100.0/24 is missing'],
    });
    expect(await setup.run(['apply', '--yes', ...setup.clusterFlags])).toEndWith(0);

    expect(await readConfig()).toEqual(CONFIG);
    expect(await setup.diagnose()).toMatchObject({ code: 0, failures: [] });
  });

  it('advises another subnet for a new BIG-IP, instead of a range that excludes a node', async () => {
    const { setup } = await createSetup(40, 103, { hasBigipLease: false });
    const bigip = `name=bigip-1,subnet=10.244.100.0/24,publicIP=10.1.10.245,vtepMAC=${BIGIP_MAC}`;
    const result = await setup.run(['init', '--yes', '--bigip', bigip, ...setup.clusterFlags]);

    expect(result).toEndWith(3, {
      stderr: ['a subnet above or below the subnets of all nodes', 'interrupts its traffic'],
    });
    expect(result.stderr).not.toContain('Set SubnetMin');
  });
});
