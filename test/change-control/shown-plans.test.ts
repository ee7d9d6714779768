/** A saved plan holds what `diff` has shown, and `apply --plan` writes only what it shows and the site file still wants. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  NO_CREDENTIALS,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { removeOnlyFromSavedPlan } from '../support/saved-plans.ts';

const startDevice = useBigipSimulators();
const [MAC = '', NEW_MAC = ''] = TUNNEL_MACS;
const SITE_FILE = 'flannel-bigip.yaml';
const SAVE = ['diff', '--save', 'plan.json'];
const APPLY = ['apply', '--plan', 'plan.json'];
const CONFIRM = ['--confirm', 'site-a'];
const STORE_WITH_LEASE = bigipStoreJson({ '10.244.100.0': MAC });

const locate = (site: BigIpSite, name: string) => path.join(site.folder, name);
const readFile = (site: BigIpSite, name: string) => readFileSync(locate(site, name), 'utf8');

function editFile(site: BigIpSite, name: string, from: string | RegExp, to: string): void {
  const edited = readFile(site, name).replace(from, to);
  expect(edited).not.toBe(readFile(site, name));
  writeFileSync(locate(site, name), edited);
}

function readLease(site: BigIpSite): unknown {
  const { keys } = JSON.parse(readFile(site, 'store.json'));
  return JSON.parse(keys['/coreos.com/network/subnets/10.244.100.0-24'].value);
}

async function startCluster(): Promise<string[]> {
  const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => cluster.stop());
  return ['--kubeconfig', cluster.kubeconfig('admin')];
}

describe('after the site file has named a new device with another IP', () => {
  async function createSite(vtepMAC = 'device') {
    const device = await startDevice({ underlay: '10.1.10.246/24', macs: [NEW_MAC] });
    const site = new BigIpSite([device], {
      [SITE_FILE]: bigipSiteYaml([device], { publicIP: '10.1.10.246', vtepMAC }),
      'store.json': STORE_WITH_LEASE,
    });
    return { device, site };
  }
  const NEW_LEASE = { PublicIP: '10.1.10.246', BackendData: { VtepMAC: NEW_MAC } };

  it('diff --save saves nothing, and its advice completes the replacement', async () => {
    const { site } = await createSite();
    expect(await site.run(SAVE)).toEndWith(1, {
      stderr: ['Cannot save the plan', 'flannel-bigip diff --only bigip-1 --save FILE'],
    });
    expect(existsSync(locate(site, 'plan.json'))).toBe(false);

    expect(await site.run([...SAVE, '--only', 'bigip-1'])).toEndWith(2);
    expect(await site.run(APPLY)).toEndWith(2, { stderr: ['nodes still send to the old one'] });
    expect(await site.run(SAVE)).toEndWith(2);
    expect(await site.run([...APPLY, ...CONFIRM])).toEndWith(0);
    expect(readLease(site)).toMatchObject(NEW_LEASE);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('diff --save without credentials does not pair the new IP with the old MAC', async () => {
    const { site } = await createSite();
    expect(await site.run(SAVE, { env: NO_CREDENTIALS })).toEndWith(1, {
      stderr: ['Failed to read bigip-1', 'BIGIP_USERNAME'],
    });
    expect(existsSync(locate(site, 'plan.json'))).toBe(false);
  });

  it('diff --save without credentials saves the MAC of the site file with --only etcd', async () => {
    const { site } = await createSite(NEW_MAC);
    expect(await site.run([...SAVE, '--only', 'etcd'], { env: NO_CREDENTIALS })).toEndWith(2);
    expect(await site.run([...APPLY, ...CONFIRM], { env: NO_CREDENTIALS })).toEndWith(0);
    expect(readLease(site)).toMatchObject(NEW_LEASE);
  });

  it('diff --only etcd --save changes only the IP of the lease', async () => {
    const { device, site } = await createSite();
    expect(await site.run([...SAVE, '--only', 'etcd'])).toEndWith(2);
    expect(await site.run([...APPLY, ...CONFIRM])).toEndWith(0);
    expect(readLease(site)).toMatchObject({ ...NEW_LEASE, BackendData: { VtepMAC: MAC } });
    expect(device.requests).toEqual([]);
  });
});

describe('a plan without --only', () => {
  /** The lease is in sync, and the self IP of the tunnel is too narrow. */
  async function createSite(store = STORE_WITH_LEASE) {
    const device = await startDevice();
    configureVxlanManually(device, { address: '10.244.100.10/24' });
    return { device, site: new BigIpSite([device], { 'store.json': store }) };
  }

  it('has the changes that diff shows, for every target', async () => {
    const { site } = await createSite(bigipStoreJson());
    const kubeconfig = await startCluster();
    const { stdout } = await site.run(['diff', ...kubeconfig]);
    expect(await site.run([...SAVE, ...kubeconfig])).toEndWith(2, { stdout });

    expect(await site.run([...APPLY, ...kubeconfig])).toEndWith(0);
    expect(await site.run(['diff', ...kubeconfig])).toEndWith(0);
  });

  it('needs --only etcd without credentials, and then keeps the MAC of the BIG-IP', async () => {
    const { site } = await createSite(STORE_WITH_LEASE.replace('244.99', '244.89'));
    expect(await site.run(SAVE, { env: NO_CREDENTIALS })).toEndWith(1);
    expect(await site.run([...SAVE, '--only', 'etcd'], { env: NO_CREDENTIALS })).toEndWith(2);
    expect(await site.run(APPLY)).toEndWith(0);
    expect(readFile(site, 'store.json')).toContain('10.244.99.0');
  });

  it('leaves out a BIG-IP that release 0.17 skipped, although apply has credentials', async () => {
    const { device, site } = await createSite();
    const kubeconfig = await startCluster();
    expect(await site.run([...SAVE, ...kubeconfig, '--only', 'etcd,nodes'])).toEndWith(2);
    removeOnlyFromSavedPlan(locate(site, 'plan.json'));
    expect(await site.run([...APPLY, ...kubeconfig])).toEndWith(0, {
      stdout: ['Applied and verified: 2 changes.'],
    });
    expect(device.requests).toEqual([]);
  });

  it('leaves out the Nodes that diff skipped, although apply has a kubeconfig', async () => {
    const { site } = await createSite();
    expect(await site.run(SAVE)).toEndWith(2);
    const result = await site.run([...APPLY, ...(await startCluster())]);
    expect(result).toEndWith(0, { stdout: ['Applied and verified'] });
    expect(result.stdout).not.toContain('~ node-151');
  });

  it('names the access that apply is missing, and is not stale', async () => {
    const { site } = await createSite();
    const kubeconfig = await startCluster();
    expect(await site.run([...SAVE, ...kubeconfig])).toEndWith(2);
    expect(await site.run([...APPLY, ...kubeconfig], { env: NO_CREDENTIALS })).toEndWith(1, {
      stderr: ['The saved plan needs access to bigip-1', expect.not.stringContaining('stale')],
    });
    expect(await site.run(APPLY)).toEndWith(1, {
      stderr: ['The saved plan needs access to the Kubernetes Nodes', '--kubeconfig'],
    });
    expect(await site.run([...APPLY, ...kubeconfig])).toEndWith(0);
  });
});

describe('a plan that changes only etcd', () => {
  /** Saves a plan that widens the range and creates the lease, for a site without an account. */
  async function savePlan() {
    const siteText = bigipSiteYaml([await startDevice()], { vtepMAC: MAC });
    const site = new BigIpSite([], {
      [SITE_FILE]: siteText.replace(/ {4}management:.*/s, ''),
      'store.json': bigipStoreJson().replace('244.99', '244.89'),
    });
    expect(await site.run(SAVE)).toEndWith(2);
    return site;
  }

  it.each([
    ['publicIP', '10.1.10.245', '10.1.10.246'],
    ['vtepMAC', MAC, NEW_MAC],
    ['subnet', /10\.244\.100\./g, '10.244.101.'],
    ['SubnetMax', '10.244.99.0', '10.244.98.0'],
  ])('is stale once %s was corrected in the site file', async (_, from, to) => {
    const site = await savePlan();
    const store = readFile(site, 'store.json');
    editFile(site, SITE_FILE, from, to);
    expect(await site.run([...APPLY, ...CONFIRM])).toEndWith(1, {
      stderr: ['stale because the site file changed'],
    });
    expect(readFile(site, 'store.json')).toBe(store);
  });

  it('is applied after an edit of ignore and of a comment', async () => {
    const site = await savePlan();
    editFile(
      site,
      SITE_FILE,
      'bigips:',
      '# Reviewed.\nignore: [{ rule: vxlan-port, reason: Checked }]\nbigips:',
    );
    expect(await site.run(APPLY)).toEndWith(0);
    expect(readLease(site)).toMatchObject({ PublicIP: '10.1.10.245' });
  });

  it('is applied without a site file', async () => {
    const site = await savePlan();
    rmSync(locate(site, SITE_FILE));
    expect(await site.run([...APPLY, '--endpoints', 'file:store.json'])).toEndWith(0);
    expect(readLease(site)).toMatchObject({ PublicIP: '10.1.10.245' });
  });

  it.each([
    ['lease', '10.1.10.245', '10.1.10.254'],
    ['network config', '10.244.99.0', '10.244.98.0'],
  ])('shows the edited value of the %s that it writes', async (_, from, to) => {
    const site = await savePlan();
    editFile(site, 'plan.json', new RegExp(`("value": ".*)${from}`), `$1${to}`);

    const { stdout } = await site.run([...APPLY, '--dry-run', '-o', 'json']);
    expect(JSON.stringify(JSON.parse(stdout).changes)).toContain(to);
    expect(await site.run([...APPLY, ...CONFIRM])).toEndWith(0, {
      stdout: [to, expect.not.stringContaining(from)],
    });
    expect(readFile(site, 'store.json')).toContain(to);
  });

  it('shows a deletion if the value was edited to null', async () => {
    const site = await savePlan();
    editFile(site, 'plan.json', /"value": ".*SubnetMax.*"/, '"value": null');
    expect(await site.run([...APPLY, '--dry-run'])).toEndWith(0, { stdout: ['- config'] });
  });
});
