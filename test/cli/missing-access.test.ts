// A site with leases in etcd can be partly compared and repaired without BIG-IP credentials or a kubeconfig. Such a run does that work,
// but does not succeed.
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
  NO_CREDENTIALS,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { removeOnlyFromSavedPlan } from '../support/saved-plans.ts';

const [TUNNEL_MAC = ''] = TUNNEL_MACS;
const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';
const CREDENTIALS_FIX = 'Set BIGIP_USERNAME';

const startDevice = useBigipSimulators();
let api: ApiServer;
let device: BigIpSimulator;
let site: BigIpSite;
/** The environment of a run that has all access. */
let fullAccess: Record<string, string>;

beforeEach(async () => {
  api = await startApiServer([nodeObject(151), nodeObject(152)]);
  device = await startDevice();
  site = new BigIpSite([device]);
  const KUBECONFIG = api.kubeconfig('admin');
  fullAccess = { ...site.env, HOME: temporaryFolder(), KUBECONFIG };
  const context = JSON.parse(readFileSync(KUBECONFIG, 'utf8'))['current-context'];
  const siteYaml = bigipSiteYaml([device], { vtepMAC: `"${TUNNEL_MAC}"` });
  writeFileSync(inFolder('flannel-bigip.yaml'), `${siteYaml}kubernetes: { context: ${context} }\n`);

  expect(await run('apply --yes')).toEndWith(0);
  for (const { mac, number } of DEFAULT_TEST_NODES) {
    const record = { name: mac, endpoint: `10.1.10.${number}` };
    device.put(FDB_RECORDS, record);
  }
});
afterEach(() => api.stop());
const startWatch = useWatch();

const inFolder = (name: string) => path.join(site.folder, name);
const run = (line: string, env: Record<string, string> = {}) =>
  site.run(line.split(' '), { env: { ...fullAccess, ...env } });
const hasLease = () => readFileSync(inFolder('store.json'), 'utf8').includes('10.244.100.0');
const deleteLease = () => writeFileSync(inFolder('store.json'), bigipStoreJson());
const findPrintedOnly = (text: string) => /pass\s+(--only\s+[\w,-]+)/.exec(text)?.[1] ?? 'none';

function editSiteFile(edit: (text: string) => string): void {
  const file = inFolder('flannel-bigip.yaml');
  writeFileSync(file, edit(readFileSync(file, 'utf8')));
}

const removeManagement = () =>
  editSiteFile((text) => text.replace(/ {4}management:\n(?: {6}.*\n)*/, ''));
const removeCluster = () => editSiteFile((text) => text.replace(/kubernetes: .*\n/, ''));

async function stopUsingCis(): Promise<void> {
  for (const { mac } of DEFAULT_TEST_NODES) device.drop(`${FDB_RECORDS}/${mac}`);
  editSiteFile((text) => text.replace('    management:', '    cis: false\n    management:'));
  expect(await run('apply --replace --confirm site-a')).toEndWith(0);
}

async function runDoctor(flags: string, env: Record<string, string>) {
  const result = await run(`doctor -o json ${flags}`.trim(), env);
  const checks: { id: string; status: string; advice?: string }[] = JSON.parse(
    result.stdout,
  ).checks;
  return { code: result.code, failures: checks.filter(({ status }) => status === 'fail') };
}

async function watchWith(env: Record<string, string>, ...flags: string[]) {
  const [port] = await freePorts(1);
  const watch = startWatch(['watch', '--listen', `127.0.0.1:${port}`, ...flags], {
    cwd: site.folder,
    env: { ...fullAccess, ...env },
  });
  const untilReadiness = (status: number, text = '') =>
    watch.clock.advanceUntil(`/readyz to return ${status} with "${text}"`, async () => {
      const response = await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => null);
      return response?.status === status && (await response.text()).includes(text);
    });
  return { ...watch, untilReadiness };
}

describe('without BIG-IP credentials', () => {
  it('diff fails, and the --only that it prints succeeds', async () => {
    const result = await run('diff', NO_CREDENTIALS);
    expect(result).toEndWith(1, { stderr: ['bigip-1', CREDENTIALS_FIX, '--only etcd,nodes.'] });
    expect(result.stderr).not.toContain('warning');
    expect(await run(`diff ${findPrintedOnly(result.stderr)}`, NO_CREDENTIALS)).toEndWith(0);
  });

  it('diff still shows the drift of the other targets', async () => {
    deleteLease();
    expect(await run('diff', NO_CREDENTIALS)).toEndWith(1, { stdout: ['10.244.100.0-24'] });
  });

  it('the printed --only omits the Nodes if the site file names no cluster', async () => {
    removeCluster();
    expect(await run('diff', NO_CREDENTIALS)).toEndWith(1, { stderr: ['--only etcd.'] });
    expect(await run('diff --only etcd', NO_CREDENTIALS)).toEndWith(0);
  });

  it.each(['diff --tmsh', 'diff --tmsh -o json'])(
    '%s fails, and suggests no etcd',
    async (line) => {
      const result = await run(line, NO_CREDENTIALS);
      expect(result).toEndWith(1, { stderr: [CREDENTIALS_FIX] });
      expect(result.stderr).not.toContain('--only');
    },
  );

  it('diff --tmsh prints the commands for a BIG-IP that needs no account, and suggests it for --only', async () => {
    const entry = `  - { name: bigip-2, subnet: 10.244.101.0/24, publicIP: 10.1.10.246, vtepMAC: "${TUNNEL_MACS[1]}" }\n`;
    editSiteFile((text) => text.replace('kubernetes:', `${entry}kubernetes:`));
    expect(await run('diff --tmsh', NO_CREDENTIALS)).toEndWith(1, {
      stdout: ['create net tunnels tunnel'],
      stderr: [CREDENTIALS_FIX, '--only bigip-2.'],
    });
  });

  it.each([
    ['is missing', deleteLease],
    ['gets a new IP', () => editSiteFile((text) => text.replace('10.1.10.245', '10.1.10.246'))],
  ])("diff suggests no --only if the lease %s, and needs the tunnel's MAC", async (_, change) => {
    editSiteFile((text) => text.replace(`"${TUNNEL_MAC}"`, 'device'));
    change();
    const result = await run('diff', NO_CREDENTIALS);
    expect(result).toEndWith(1, { stderr: [CREDENTIALS_FIX] });
    expect(result.stderr).not.toContain('--only');
  });

  it('diff --save saves nothing, and reports the outcome of an unreachable target', async () => {
    const result = await run('diff --save plan.json -o json', NO_CREDENTIALS);
    expect(result).toEndWith(1);
    expect(existsSync(inFolder('plan.json'))).toBe(false);
    const { outcome, places } = JSON.parse(result.stdout);
    expect(outcome).toBe('failed');
    expect(places).toContainEqual({
      name: 'bigip-1',
      at: device.url,
      error: expect.stringContaining(CREDENTIALS_FIX),
    });

    expect(await run('diff --only etcd,nodes --save plan.json', NO_CREDENTIALS)).toEndWith(0);
    expect(existsSync(inFolder('plan.json'))).toBe(true);
  });

  it('apply puts back a deleted lease, fails, and prints a rollback that works', async () => {
    deleteLease();
    const result = await run('apply --yes', NO_CREDENTIALS);
    expect(result).toEndWith(1, { stderr: [CREDENTIALS_FIX, '--only etcd,nodes.'] });
    expect(hasLease()).toBe(true);

    const [rollback = ''] = /restore \S+/.exec(result.stdout) ?? [];
    expect(await run(`${rollback} --confirm site-a`, NO_CREDENTIALS)).toEndWith(0);
    expect(hasLease()).toBe(false);
    const only = findPrintedOnly(result.stderr);
    expect(await run(`apply ${only} --yes`, NO_CREDENTIALS)).toEndWith(0);
    expect(hasLease()).toBe(true);
  });

  it.each(['apply --yes', 'apply --dry-run'])('%s fails even without changes', async (line) => {
    const result = await run(`${line} -o json`, NO_CREDENTIALS);
    expect(result).toEndWith(1);
    expect(JSON.parse(result.stdout).outcome).toBe('failed');
  });

  it('apply --plan applies a plan that release 0.17 saved without credentials', async () => {
    api.store.remove('node-152');
    api.store.create(nodeObject(152));
    expect(await run('diff --only etcd,nodes --save plan.json', NO_CREDENTIALS)).toEndWith(2);
    removeOnlyFromSavedPlan(inFolder('plan.json'));

    expect(await run('apply --plan plan.json', NO_CREDENTIALS)).toEndWith(0);
    expect(JSON.stringify(api.store.get('node-152'))).toContain('VtepMAC');
  });

  it('remove NAME writes nothing, until --only selects the lease', async () => {
    const earlierWrites = listWriteRequests(device);
    expect(await run('remove bigip-1 --yes', NO_CREDENTIALS)).toEndWith(1, {
      stderr: [CREDENTIALS_FIX, '--only etcd.'],
    });
    expect(hasLease()).toBe(true);
    expect(listWriteRequests(device)).toEqual(earlierWrites);

    expect(await run('remove bigip-1 --only etcd --yes', NO_CREDENTIALS)).toEndWith(0);
    expect(hasLease()).toBe(false);
  });

  it.each(['', '--only bigip', '--only bigip-1', '--only bigip-tunnel', '--wait 10m'])(
    'doctor %s fails at once',
    async (flags) => {
      const { code, failures } = await runDoctor(flags, NO_CREDENTIALS);
      expect(code).toBe(2);
      expect(failures).toMatchObject([{ id: 'bigip-reachable' }]);
      expect(failures[0]?.advice).toContain(CREDENTIALS_FIX);
      const only = findPrintedOnly(failures[0]?.advice ?? '');
      expect(await runDoctor(only, NO_CREDENTIALS)).toEqual({ code: 0, failures: [] });
    },
  );

  it('doctor --bigip fails', async () => {
    const flags = `--bigip ${device.url},ca=${device.ca} --endpoints file:store.json`;
    const { code, failures } = await runDoctor(`${flags} --wait 10m`, NO_CREDENTIALS);
    expect(code).toBe(2);
    expect(failures).toMatchObject([{ id: 'bigip-reachable' }]);
  });

  it('doctor explains a fault that it has found before the missing credentials', async () => {
    api.store.remove('node-152');
    api.store.create(nodeObject(152));
    expect(await run('doctor', NO_CREDENTIALS)).toEndWith(2, {
      stdout: ['First failure: nodes-annotations'],
    });
  });

  it.each([
    'list',
    'diff --only etcd',
    'doctor --only etcd,nodes',
    'doctor --only cis',
    'doctor --only nodes-annotations',
  ])('%s succeeds', async (line) => {
    expect(await run(line, NO_CREDENTIALS)).toEndWith(0);
  });

  it('a support bundle is created, and passes', async () => {
    expect(await run('doctor bundle case.tar.gz', NO_CREDENTIALS)).toEndWith(0);
    expect(await run('doctor --from case.tar.gz', NO_CREDENTIALS)).toEndWith(0);
  });

  it.each(['diff', 'apply --yes', 'doctor'])(
    '%s succeeds if the BIG-IP has no management',
    async (line) => {
      removeManagement();
      expect(await run(line, NO_CREDENTIALS)).toEndWith(0);
    },
  );

  it('watch puts back a lease that was missing at its start, and is not ready', async () => {
    deleteLease();
    const watch = await watchWith(NO_CREDENTIALS);
    await watch.clock.advanceUntil('the lease', hasLease);
    await watch.untilReadiness(503, '--only etcd,nodes.');
    expect(watch.stderr()).toMatch(/error +Continuing without bigip-1.*Set BIGIP_USERNAME/);
    expect(watch.stderr()).not.toContain('In sync');
  });

  it('watch does not suggest a BIG-IP with static routes for --only', async () => {
    const entry = `  - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.246, management: { url: "https://127.0.0.1:1" } }\n`;
    editSiteFile((text) => text.replace('kubernetes:', `${entry}kubernetes:`));
    await (await watchWith(NO_CREDENTIALS)).untilReadiness(503, '--only etcd,nodes.');
  });

  it('watch is ready with the --only that it prints', async () => {
    await (await watchWith(NO_CREDENTIALS, '--only', 'etcd,nodes')).untilReadiness(200);
  });

  it('watch is ready if the BIG-IP has no management', async () => {
    removeManagement();
    await (await watchWith(NO_CREDENTIALS)).untilReadiness(200);
  });
});

describe("without a kubeconfig that has the site's context", () => {
  const NO_KUBECONFIG = { KUBECONFIG: '' };
  const KUBECONFIG_FIX = '--kubeconfig';

  function createOtherKubeconfig(content?: string) {
    const kubeconfig = JSON.parse(readFileSync(api.kubeconfig('admin'), 'utf8'));
    const contexts = ['mine', 'yours'].map((name) => ({ ...kubeconfig.contexts[0], name }));
    const config = content ?? JSON.stringify({ ...kubeconfig, contexts });
    return { KUBECONFIG: path.join(temporaryFolder({ config }), 'config') };
  }

  it.each([
    ['is missing', () => NO_KUBECONFIG],
    ['has other contexts', () => createOtherKubeconfig()],
    ['is invalid', () => createOtherKubeconfig('clusters: [')],
  ])('diff fails if the kubeconfig %s, and the printed --only succeeds', async (_, getEnv) => {
    const result = await run('diff', getEnv());
    expect(result).toEndWith(1, { stderr: [KUBECONFIG_FIX, '--only etcd,bigip-1.'] });
    expect(await run(`diff ${findPrintedOnly(result.stderr)}`, getEnv())).toEndWith(0);
  });

  it('apply puts back a deleted lease, and fails', async () => {
    deleteLease();
    expect(await run('apply --yes', NO_KUBECONFIG)).toEndWith(1, { stderr: [KUBECONFIG_FIX] });
    expect(hasLease()).toBe(true);
  });

  it('diff names both fixes if the credentials are missing too', async () => {
    expect(await run('diff', { ...NO_KUBECONFIG, ...NO_CREDENTIALS })).toEndWith(1, {
      stderr: [CREDENTIALS_FIX, KUBECONFIG_FIX, '--only etcd.'],
    });
  });

  it('doctor fails, and the printed --only succeeds', async () => {
    const { code, failures } = await runDoctor('', NO_KUBECONFIG);
    expect(code).toBe(2);
    expect(failures).toMatchObject([{ id: 'nodes-reachable' }]);
    const only = findPrintedOnly(failures[0]?.advice ?? '');
    expect(await runDoctor(only, NO_KUBECONFIG)).toEqual({ code: 0, failures: [] });
  });

  it('diff fails for a site without BIG-IPs', async () => {
    editSiteFile((text) => text.replace(/bigips:\n(?: .*\n)*/, 'bigips: []\n'));
    deleteLease();
    expect(await run('diff', NO_KUBECONFIG)).toEndWith(1, { stderr: ['--only etcd.'] });
  });

  it.each([
    'apply --only etcd --yes',
    'diff --tmsh',
    'doctor --only bigip',
    'doctor --only bigip-fdb',
    'list',
  ])('%s succeeds', async (line) => {
    expect(await run(line, NO_KUBECONFIG)).toEndWith(0);
  });

  it('a site without CIS needs no Nodes', async () => {
    await stopUsingCis();
    const stderr = ['warning: Skipping the Node annotations'];
    expect(await run('diff', NO_KUBECONFIG)).toEndWith(0, { stderr });
    expect(await run('apply --yes', NO_KUBECONFIG)).toEndWith(0, { stderr });
    expect(await run('doctor', NO_KUBECONFIG)).toEndWith(0);
    await (await watchWith(NO_KUBECONFIG)).untilReadiness(200);
  });

  it.each(['diff', 'apply --yes', 'doctor'])(
    '%s succeeds if the site file names no cluster',
    async (line) => {
      removeCluster();
      expect(await run(line, NO_KUBECONFIG)).toEndWith(0);
    },
  );

  it('watch puts back a deleted lease, and is ready only once the kubeconfig appears', async () => {
    deleteLease();
    const KUBECONFIG = path.join(temporaryFolder(), 'config');
    const watch = await watchWith({ KUBECONFIG });
    await watch.clock.advanceUntil('the lease', hasLease);
    await watch.untilReadiness(503, '--only etcd,bigip-1.');

    copyFileSync(api.kubeconfig('admin'), KUBECONFIG);
    await watch.untilReadiness(200);
  });

  it('watch is ready with the only context in KUBECONFIG', async () => {
    editSiteFile((text) => text.replace(/context: .*/, 'context: renamed }'));
    await (await watchWith({})).untilReadiness(200, 'the only context');
  });
});
