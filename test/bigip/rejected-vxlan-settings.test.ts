import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readVxlanObjects } from '../support/bigip/vxlan-site.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, siteFileHeader } from '../support/sites.ts';

type Store = 'Kubernetes' | 'etcd';

const CONFIG_MAP = 'kube-flannel/configmaps/kube-flannel-cfg';
const PORT = { Port: 4789 };
const VNI = { VNI: 2 };
const REJECTION = { stdout: ['network-differs'] };

const startBigip = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

const run = (commandLine: string) => site.run(commandLine.split(' '));
const readTunnel = () => ({ ...readVxlanObjects(bigip), mac: bigip.macOf('/Common/fl-tunnel') });

function formatConfig(store: Store, backend: object, Network = '10.244.0.0/16'): string {
  const range = store === 'etcd' ? { SubnetMax: '10.244.99.0' } : {};
  return JSON.stringify({ Network, ...range, Backend: { Type: 'vxlan', ...backend } });
}

function writeSiteFile(
  store: Store,
  backend: object,
  { profile = 'fl-vxlan', manageConfig = false, isRouted = false } = {},
): void {
  const connection =
    store === 'etcd'
      ? `etcd: { endpoints: ["file:store.json"], manageConfig: ${manageConfig} }`
      : `subnetManager: kubernetes\nkubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }`;
  const management = { url: bigip.url, ca: bigip.ca };
  const tunnel = { subnet: '10.244.100.0/24', selfIP: '10.244.100.10', cis: false };
  const settings = isRouted
    ? { mode: 'static-routes', management }
    : { ...tunnel, management: { ...management, profile } };
  const text = `${siteFileHeader('prod')}${connection}
network: ${formatConfig(store, backend)}
bigips: [${JSON.stringify({ name: 'bigip-1', publicIP: '10.1.10.245', ...settings })}]
`;
  writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
}

function configureFlannel(store: Store, backend: object, network?: string): void {
  const config = formatConfig(store, backend, network);
  if (store === 'Kubernetes') {
    api.configMaps.set(CONFIG_MAP, { 'net-conf.json': config });
    return;
  }
  const file = path.join(site.folder, 'store.json');
  const contents = JSON.parse(readFileSync(file, 'utf8'));
  contents.keys[`${ETCD_PREFIX}/config`].value = config;
  writeFileSync(file, JSON.stringify(contents));
}

async function setUp(store: Store, isRouted = false): Promise<void> {
  configureFlannel(store, {});
  writeSiteFile(store, {}, { isRouted });
  expect(await run('apply --yes')).toEndWith(0);
}

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  bigip = await startBigip();
  site = new BigIpSite([bigip]);
});
afterEach(() => api.stop());

describe.each<Store>(['Kubernetes', 'etcd'])('with leases in %s', (store) => {
  describe.each([PORT, VNI])('a site file with %o, which flannel does not use,', (backend) => {
    it.each(['--yes', '--replace --confirm prod'])('keeps the tunnel with %s', async (flags) => {
      await setUp(store);
      const tunnel = readTunnel();
      writeSiteFile(store, backend);

      const result = await run(`apply ${flags}`);
      expect(result).toEndWith(1, REJECTION);
      expect(readTunnel()).toEqual(tunnel);
      expect(result.stdout).not.toMatch(/Applied|apply --replace/);
      expect(await run('diff')).toEndWith(2, REJECTION);
    });

    it('creates no tunnel', async () => {
      configureFlannel(store, {});
      writeSiteFile(store, backend);
      expect(await run('apply --yes')).toEndWith(1, REJECTION);
      expect(readVxlanObjects(bigip)).toEqual({});
    });
  });

  it('does not move the tunnel to a new profile with a rejected port', async () => {
    await setUp(store);
    const tunnel = readTunnel();
    writeSiteFile(store, PORT, { profile: 'vxlan-4789' });
    expect(await run('apply --replace --confirm prod')).toEndWith(1, REJECTION);
    expect(readTunnel()).toEqual(tunnel);
  });

  it('does not prune static routes in favour of a tunnel with a rejected port', async () => {
    await setUp(store, true);
    await setUp(store);
    const routes = structuredClone(bigip.list('net/route'));
    configureFlannel(store, PORT);
    expect(await run('apply --prune --confirm prod')).toEndWith(1, REJECTION);
    expect(bigip.list('net/route')).toEqual(routes);
  });

  it("follows a change of flannel's port", async () => {
    await setUp(store);
    configureFlannel(store, PORT);
    writeSiteFile(store, PORT);
    expect(await run('apply --yes')).toEndWith(0);
    expect(readTunnel().profile).toMatchObject({ port: 4789 });
  });
});

describe('with leases in Kubernetes', () => {
  beforeEach(() => setUp('Kubernetes'));

  it.each([PORT, VNI])('keeps the rejected %o out of --only bigip and --tmsh', async (backend) => {
    const tunnel = readTunnel();
    writeSiteFile('Kubernetes', backend);
    const script = await run('diff --tmsh');
    expect(script).toEndWith(2);
    expect(script.stdout).not.toMatch(/^[^#\n]/m);
    expect(await run('apply --only bigip --replace --confirm prod')).toEndWith(1, REJECTION);
    expect(readTunnel()).toEqual(tunnel);
  });

  it.each([
    ['when it is saved', {}],
    ['only after it was saved', PORT],
  ])('does not write the port of a plan that is rejected %s', async (_, backendWhenSaved) => {
    configureFlannel('Kubernetes', backendWhenSaved);
    writeSiteFile('Kubernetes', PORT);
    expect(await run('diff --save plan.json')).toEndWith(2);
    configureFlannel('Kubernetes', {});
    expect(await run('apply --plan plan.json')).toEndWith(1);
    expect(readTunnel().profile).toMatchObject({ port: 8472 });
  });

  it('adds the route to a new node while the port is rejected', async () => {
    writeSiteFile('Kubernetes', PORT);
    api.store.create(leaseNode(153, 77));
    expect(await run('apply --yes')).toEndWith(1, REJECTION);
    expect(bigip.list('net/route').map(({ network }) => network)).toContain('10.244.77.0/24');
    expect(readTunnel().profile).toMatchObject({ port: 8472 });
  });

  it.each([
    ['has another Network', () => configureFlannel('Kubernetes', PORT, '10.244.0.0/15')],
    ['is missing', () => api.configMaps.clear()],
    ['is unreadable', () => api.configMaps.set(CONFIG_MAP, { 'net-conf.json': '{' })],
  ])('changes the port if the ConfigMap %s', async (_, changeConfigMap) => {
    changeConfigMap();
    writeSiteFile('Kubernetes', PORT);
    expect(await run('apply --yes')).toEndWith(0);
    expect(readTunnel().profile).toMatchObject({ port: 4789 });
  });
});

describe('with leases in etcd', () => {
  beforeEach(() => setUp('etcd'));

  it('changes the port and the VNI together with a config that it manages', async () => {
    writeSiteFile('etcd', { ...PORT, ...VNI }, { manageConfig: true });
    expect(await run('apply --replace --confirm prod')).toEndWith(0);
    expect(readTunnel()).toMatchObject({ profile: { port: 4789 }, tunnel: { key: 2 } });
  });

  it('saves no plan for a BIG-IP whose port is rejected', async () => {
    writeSiteFile('etcd', PORT);
    expect(await run('diff --only etcd,bigip --save plan.json')).toEndWith(1, REJECTION);
  });

  it('changes the port with --only bigip, but only with --confirm', async () => {
    writeSiteFile('etcd', PORT);
    expect(await run('apply --only bigip --yes')).toEndWith(64);
    expect(await run('apply --only bigip --confirm prod')).toEndWith(0);
    expect(readTunnel().profile).toMatchObject({ port: 4789 });
  });
});
