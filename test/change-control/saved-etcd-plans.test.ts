import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const startDevice = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const SAVE = ['diff', '--only', 'etcd,bigip', '--save', 'plan.json'];
const APPLY = ['apply', '--plan', 'plan.json'];
const NOT_CHECKED = 'Not checking bigip-1 for changes since the plan was saved';

const readStore = (folder: string) => readFileSync(path.join(folder, 'store.json'), 'utf8');

/** Saves a plan that creates only the lease of a BIG-IP, with the MAC that its tunnel reports. */
async function saveLeasePlan() {
  const device = await startDevice();
  configureVxlanManually(device);
  const site = new BigIpSite([device]);
  expect(await site.run(SAVE)).toEndWith(2);
  const applyWithoutCredentials = (...flags: readonly string[]) =>
    runCliFast([...APPLY, ...flags], { cwd: site.folder });
  return { device, site, applyWithoutCredentials };
}

describe('a plan from --only etcd,bigip that changes only etcd', () => {
  it('is applied without BIG-IP credentials, with a warning, and can be repeated', async () => {
    const { device, site, applyWithoutCredentials } = await saveLeasePlan();
    const requestCount = device.requests.length;
    expect(await applyWithoutCredentials()).toEndWith(0, {
      stdout: ['Applied and verified'],
      stderr: [`${NOT_CHECKED}, because no BIG-IP credentials are set`],
    });
    expect(readStore(site.folder)).toContain(MAC);
    expect(await applyWithoutCredentials()).toEndWith(0, { stdout: ['No changes.'] });
    expect(device.requests).toHaveLength(requestCount);
  });

  it('is applied without a site file', async () => {
    const { site, applyWithoutCredentials } = await saveLeasePlan();
    rmSync(path.join(site.folder, 'flannel-bigip.yaml'));
    expect(await applyWithoutCredentials('--endpoints', 'file:store.json')).toEndWith(0, {
      stderr: [`${NOT_CHECKED}, because there is no site file`],
    });
    expect(readStore(site.folder)).toContain(MAC);
  });

  it('is checked against the BIG-IP if credentials are set', async () => {
    const { device, site } = await saveLeasePlan();
    const requestCount = device.requests.length;
    expect(await site.run(APPLY)).toEndWith(0, {
      stderr: [expect.not.stringContaining(NOT_CHECKED)],
    });
    expect(device.requests.length).toBeGreaterThan(requestCount);
  });

  it('does not need the BIG-IP if it changes only the network config', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const store = bigipStoreJson({ '10.244.100.0': MAC }).replace('244.99', '244.89');
    const site = new BigIpSite([device], { 'store.json': store });
    expect(await site.run(SAVE)).toEndWith(2);

    const requestCount = device.requests.length;
    expect(await site.run(APPLY)).toEndWith(0, {
      stderr: [expect.not.stringContaining(NOT_CHECKED)],
    });
    expect(readStore(site.folder)).toContain('10.244.99.0');
    expect(device.requests).toHaveLength(requestCount);
  });

  const newNode = { number: 153, subnet: '10.244.70.0', mac: '86:a8:e1:95:5e:01' };
  it.each([
    ['its lease was written', bigipStoreJson({ '10.244.100.0': OTHER_MAC }), '10.244.100.0-24'],
    ['a node has joined', bigipStoreJson({}, [...DEFAULT_TEST_NODES, newNode]), '10.244.70.0-24'],
    ['a node has left', bigipStoreJson({}, DEFAULT_TEST_NODES.slice(1)), '10.244.23.0-24'],
    ['the config has changed', bigipStoreJson().replace('244.99', '244.199'), 'the network config'],
  ])('is rejected without credentials if %s', async (_, store, cause) => {
    const { site, applyWithoutCredentials } = await saveLeasePlan();
    writeFileSync(path.join(site.folder, 'store.json'), store);
    expect(await applyWithoutCredentials()).toEndWith(1, { stderr: ['stale', cause] });

    rmSync(path.join(site.folder, 'flannel-bigip.yaml'));
    expect(await applyWithoutCredentials('--endpoints', 'file:store.json')).toEndWith(1, {
      stderr: ['stale', cause],
    });
    expect(readStore(site.folder)).toBe(store);
  });

  it('is saved despite a blocking error on the BIG-IP, which then holds back the lease', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const siteFile = bigipSiteYaml([device], { vtepMAC: OTHER_MAC });
    const site = new BigIpSite([device], { 'flannel-bigip.yaml': siteFile });
    expect(await site.run(SAVE)).toEndWith(2);
    expect(await runCliFast(APPLY, { cwd: site.folder })).toEndWith(1);
    expect(readStore(site.folder)).not.toContain('10.244.100.0');
  });

  it.each(['0.5', '0.6'])("is applied with etcd's access alone if %s saved it", async (release) => {
    const plan = readFileSync(`test/data/lease-plans/${release}.json`, 'utf8');
    const cwd = temporaryFolder({ 'plan.json': plan, 'store.json': bigipStoreJson() });
    expect(await runCliFast([...APPLY, '--endpoints', 'file:store.json'], { cwd })).toEndWith(0);
    expect(readStore(cwd)).toContain(MAC);
  });
});
