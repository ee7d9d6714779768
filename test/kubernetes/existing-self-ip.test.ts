// With leases in Kubernetes and no BIG-IP account, only `selfIP` shows in which subnet the tunnel already is.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { DECLINE_APPLY, DOWN, ENTER } from '../support/cli/prompts.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const FILE = 'flannel-bigip.yaml';
const MAC = '00:0c:29:2e:db:2e';
const FREE_SUBNET = '10.244.99.0/24';
const BIGIP = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: MAC };
const PEER = { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: '00:0c:29:2e:db:3e' };

const startDevice = useBigipSimulators();
let api: ApiServer;
afterEach(() => api.stop());

async function startCluster() {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  allocatePodCidrs(api.store, FREE_SUBNET);
}

async function createSite(...bigips: object[]): Promise<BigIpSite> {
  await startCluster();
  return new BigIpSite([], {
    [FILE]: `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: ${JSON.stringify(bigips)}
`,
  });
}

function listTunnel(...selfIps: string[]): string {
  const objects = selfIps.map(
    (address, index) =>
      `net self overlay-${index} {\n address ${address}/16\n traffic-group traffic-group-local-only\n vlan fl-tunnel\n}\n`,
  );
  return `net tunnels vxlan fl-vxlan {\n flooding-type none\n port 8472\n}
net tunnels tunnel fl-tunnel {\n key 1\n local-address 10.1.10.245\n profile fl-vxlan\n}
net self internal {\n address 10.1.10.245/24\n vlan internal\n}
${objects.join('')}`;
}

function getPodCidr(name = 'bigip-1') {
  const spec = api.store.all().find(({ metadata }) => metadata.name === name)?.['spec'];
  return (spec as { podCIDR?: string } | undefined)?.podCIDR;
}
const readEntry = ({ folder }: BigIpSite) =>
  parse(readFileSync(path.join(folder, FILE), 'utf8')).bigips[0];

describe('init without a BIG-IP account', () => {
  it.each([
    ['10.244.254.254/16', { selfIP: '10.244.254.254' }, '10.244.254.0/24'],
    ['', {}, FREE_SUBNET],
  ])('takes %j as the self IP on the tunnel', async (input, keys, podCIDR) => {
    await startCluster();
    const config = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';
    api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': config });
    const site = new BigIpSite([]);
    rmSync(path.join(site.folder, FILE));
    const args = ['init', '--kubeconfig', api.kubeconfig('admin'), '--name', 'a'];
    const result = await runWithPromptsInProcess(args, site.folder, [
      ['management address', ENTER],
      ['BIG-IP 1: mode:', `${DOWN}${ENTER}`],
      ['BIG-IP 1: name:', ENTER],
      ['underlay self IP', `10.1.10.245${ENTER}`],
      ['VTEP MAC', `${MAC}${ENTER}`],
      ['overlay self IP on the tunnel (Enter: none yet)', `10.1.10.245${ENTER}`],
      ["is outside flannel's network", `\u0015${input}${ENTER}`],
      ['run in the cluster?', ENTER],
      ['Add another BIG-IP?', ENTER],
      [`Write ${FILE}?`, ENTER],
      DECLINE_APPLY,
    ]);

    expect(result).toEndWith(0);
    expect(readEntry(site)).toEqual({ ...BIGIP, ...keys });
    expect(await site.run(['validate', '--strict'])).toEndWith(0);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(getPodCidr()).toBe(podCIDR);
  });

  it.each([
    [['10.244.254.254'], { selfIP: '10.244.254.254' }],
    [['10.244.254.254', '10.244.7.1'], {}],
    [[], {}],
  ])('fills selfIP from a listing with the self IPs %j', async (selfIps, keys) => {
    const site = await createSite(BIGIP);
    const input = listTunnel(...selfIps);
    expect(await site.run(['init', 'fill', '--tmsh-output', '-'], { input })).toEndWith(0);
    expect(readEntry(site)).toEqual({ ...BIGIP, ...keys });
  });
});

describe('apply with selfIP and no subnet', () => {
  it('leaves nothing to paste into tmsh', async () => {
    const site = await createSite({ ...BIGIP, selfIP: '10.244.254.254' });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const input = listTunnel('10.244.254.254');
    expect(await site.run(['diff', '--tmsh'], { input })).toEndWith(0);
  });

  it.each(['10.244.23.9', '10.9.0.1'])('lets Kubernetes allocate for %s', async (selfIP) => {
    const site = await createSite({ ...BIGIP, selfIP });
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['needs a new self IP'] });
    expect(getPodCidr()).toBe(FREE_SUBNET);
  });

  it('creates the Node that needs the next free subnet before the one that Kubernetes allocates', async () => {
    const site = await createSite(BIGIP, { ...PEER, selfIP: '10.244.99.5' });
    const { changes } = JSON.parse((await site.run(['diff', '-o', 'json'])).stdout);
    expect(changes).toMatchObject([
      { object: 'bigip-2', podCIDR: FREE_SUBNET },
      { object: 'bigip-1', podCIDR: null },
    ]);
  });

  it.each([
    ['10.244.254.254', 2],
    ['10.244.99.7', 0],
  ])('keeps the podCIDR of an existing Node, and with %s exits with %i', async (selfIP, status) => {
    const site = await createSite(BIGIP);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const file = path.join(site.folder, FILE);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace('"name"', `"selfIP":"${selfIP}","name"`),
    );

    const result = await site.run(['diff']);
    expect(result).toEndWith(status);
    expect(result.stdout.includes('is outside the podCIDR')).toBe(status !== 0);
    const { stdout } = await site.run(['diff', '--tmsh'], { input: listTunnel(selfIP) });
    expect(stdout).not.toContain('is not in the site file');
  });

  it.each(['10.244.254.0', '10.244.254.255'])(
    'creates no Node for the reserved %s',
    async (selfIP) => {
      const site = await createSite({ ...BIGIP, selfIP });
      expect(await site.run(['apply', '--yes'])).toEndWith(1, { stdout: ['[self-ip-reserved]'] });
      expect(getPodCidr()).toBeUndefined();
    },
  );

  it.each([
    [{ selfIP: '10.244.254.253' }, ['10.244.254.0/24', FREE_SUBNET]],
    [{ selfIP: '10.244.253.1' }, ['10.244.254.0/24', '10.244.253.0/24']],
    [{ subnet: '10.244.254.0/24' }, [FREE_SUBNET, '10.244.254.0/24']],
  ])('gives each BIG-IP its own subnet if the second has %j', async (keys, podCIDRs) => {
    const site = await createSite({ ...BIGIP, selfIP: '10.244.254.254' }, { ...PEER, ...keys });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect([getPodCidr(), getPodCidr('bigip-2')]).toEqual(podCIDRs);
  });
});

describe('diff --tmsh before the Node has a podCIDR', () => {
  it.each([true, false])('prints no address of the future subnet (cis: %s)', async (cis) => {
    const site = await createSite({ ...BIGIP, cis });
    const before = await site.run(['diff', '--tmsh']);
    expect(before).toEndWith(2, {
      stdout: ['create net tunnels tunnel', 'Run `flannel-bigip apply` first'],
    });
    expect(before.stdout).not.toMatch(/podCIDR\+|0\.255\.255\.|net self/);

    await site.run(['apply', '--yes']);
    const after = await site.run(['diff', '--tmsh'], { input: listTunnel() });
    expect(after).toEndWith(2, { stdout: ['create net self 10.244.99.1 '] });
    expect(after.stdout).not.toContain('apply` first');
  });

  it('does not advise apply with a node list', async () => {
    const site = await createSite(BIGIP);
    const list = { apiVersion: 'v1', kind: 'List', items: api.store.all() };
    writeFileSync(path.join(site.folder, 'nodes.json'), JSON.stringify(list));
    expect(await site.run(['diff', '--tmsh', '--node-list', 'nodes.json'])).toEndWith(2, {
      stdout: ['Run `flannel-bigip apply` first'],
    });
  });

  it('prints no commands and reports drift if only the self IP is missing', async () => {
    const site = await createSite(BIGIP);
    const result = await site.run(['diff', '--tmsh'], { input: listTunnel() });
    expect(result).toEndWith(2, { stdout: ['Run `flannel-bigip apply` first'] });
    expect(result.stdout).not.toMatch(/No changes|roll back|^[^#\n]/m);
  });

  it('prints no correction of a route to a next hop in the future subnet', async () => {
    const site = await createSite({ ...BIGIP, cis: false });
    const input = `${listTunnel()}net route old {\n gw 10.1.10.151\n network 10.244.23.0/24\n}\n`;
    const { stdout } = await site.run(['diff', '--tmsh'], { input });
    expect(stdout).toContain('The existing route to 10.244.23.0/24');
    expect(stdout).not.toMatch(/podCIDR\+|0\.255\.255\./);
  });

  it.each([
    [{}, true],
    [{ selfIP: '10.244.254.254' }, false],
  ])('with the keys %j asks for the listed self IP: %s', async (keys, isAsked) => {
    const site = await createSite({ ...BIGIP, ...keys });
    const { stdout } = await site.run(['diff', '--tmsh'], { input: listTunnel('10.244.254.254') });
    expect(stdout.includes('selfIP: 10.244.254.254')).toBe(isAsked);
  });
});

describe('a subnet that only the Node records', () => {
  const ADVICE = [
    'Set selfIP: 10.244.99.1 for bigip-1 in the site file.',
    'If the tunnel already has another self IP in 10.244.99.0/24',
  ];

  it('survives the Node with the selfIP that apply and diff print', async () => {
    const site = await createSite(BIGIP);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ADVICE });
    const warned = await site.run(['diff']);
    expect(warned).toEndWith(0, { stdout: [...ADVICE, '[self-ip-undeclared]'] });
    expect((await site.run(['apply', '--yes'])).stdout).not.toContain('Set selfIP');

    const [line] = /selfIP: \S+/.exec(warned.stdout) ?? [];
    const file = path.join(site.folder, FILE);
    writeFileSync(file, readFileSync(file, 'utf8').replace('"name"', `${line}, "name"`));
    expect((await site.run(['diff'])).stdout).not.toContain('[self-ip-undeclared]');

    api.store.remove('bigip-1');
    const { changes } = JSON.parse((await site.run(['diff', '-o', 'json'])).stdout);
    expect(changes).toMatchObject([{ object: 'bigip-1', podCIDR: FREE_SUBNET }]);
  });

  it.each(['subnet', 'selfIP', 'management'] as const)(
    'needs no advice if the entry has %s',
    async (key) => {
      const device = await startDevice();
      const management = { url: device.url, ca: device.ca };
      const values = { subnet: FREE_SUBNET, selfIP: '10.244.99.7', management };
      const site = await createSite({ ...BIGIP, [key]: values[key] });
      const env = { BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password };
      for (const args of [['apply', '--yes'], ['diff']]) {
        const result = await site.run(args, { env });
        expect(result).toEndWith(0);
        expect(result.stdout).not.toContain('Set selfIP');
      }
    },
  );
});
