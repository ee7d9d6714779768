import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import {
  clusterStoreJson,
  expectedNodeAnnotations,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, siteFileHeader } from '../support/sites.ts';

type Edit = readonly [from: string, to: string];

const BIGIP_MAC = '00:0c:29:2e:db:2e';
const OTHER_IP: Edit = ['10.1.10.245', '10.1.10.254'];
const OTHER_MAC: Edit = ['db:2e', 'db:3e'];
const OTHER_SUBNET: Edit = ['10.244.100.', '10.244.101.'];
const LOSS = 'may no longer reach any pod';
const CONFIRM = ['--confirm', 'site-a'];
const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';

const startDevice = useBigipSimulators();
const countLosses = (text: string) => text.split(LOSS).length - 1;

/** Creates a folder with a site file, and a dump of etcd that has the leases of the nodes and of bigip-1. */
async function createSite(nodes = [21, 22]) {
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'store.json': clusterStoreJson(nodes),
  });
  const read = (name: string) => readFileSync(path.join(cwd, name), 'utf8');
  const write = (name: string, text: string) => writeFileSync(path.join(cwd, name), text);
  const withStore = (args: string[]) => [...args, '--endpoints', 'file:store.json'];
  const run = (...args: string[]) => runCliFast(withStore(args), { cwd });
  const edit = (...edits: Edit[]) => {
    for (const [from, to] of edits)
      write('flannel-bigip.yaml', read('flannel-bigip.yaml').replaceAll(from, to));
  };
  expect(await run('apply', ...CONFIRM)).toEndWith(0);
  return { cwd, read, write, withStore, run, edit };
}

describe('a plan that redirects a lease', () => {
  it('writes only with --confirm, and shows the warning once', async () => {
    const { run, read, edit } = await createSite();
    const store = read('store.json');
    edit(OTHER_IP);

    const refused = await run('apply', '--yes');
    expect(refused).toEndWith(64, {
      stdout: [/to 10\.1\.10\.254\. Requires --confirm site-a\. \[lease-redirected\]/],
      stderr: ['--confirm site-a'],
    });
    expect(countLosses(refused.stdout)).toBe(1);
    const report = JSON.parse((await run('apply', '--yes', '-o', 'json')).stdout);
    expect(report.problems[0].rule).toBe('lease-redirected');
    expect(report.dangers).toEqual([report.problems[0].message]);
    expect(read('store.json')).toBe(store);

    const confirmed = await run('apply', ...CONFIRM);
    expect(confirmed).toEndWith(0, { stdout: [expect.not.stringContaining('Requires')] });
    expect(read('store.json')).toContain('10.1.10.254');
  });

  it('repeats the warning once at the prompt for the name', async () => {
    const { cwd, withStore, edit } = await createSite();
    edit(OTHER_IP);
    const { screen } = await runWithPromptsInProcess(withStore(['apply']), cwd, [
      ['Type site-a to continue', 'no\r'],
    ]);
    const prompt = screen.slice(screen.indexOf('Plan: '), screen.indexOf('Type site-a'));
    expect(countLosses(prompt)).toBe(1);
  });

  it('prints a rollback command that asks again, because the old MAC may be dead by then', async () => {
    const { cwd, run, read, edit } = await createSite();
    edit(OTHER_MAC);
    const args = extractRollbackArgs(await run('apply', ...CONFIRM));
    expect(await runCliFast([...args, '--yes'], { cwd })).toEndWith(64, {
      stderr: [CONFIRM.join(' ')],
    });
    expect(await runCliFast([...args, ...CONFIRM], { cwd })).toEndWith(0);
    expect(read('store.json')).toContain(BIGIP_MAC);
  });

  it.each([
    ['this release', {}],
    ['0.16.3', { dangers: [] }],
    ['a release without the warning', { dangers: [], problems: [] }],
  ])('needs --confirm if %s saved it', async (_, fields) => {
    const { run, read, write, edit } = await createSite();
    edit(OTHER_IP);
    await run('diff', '--only', 'etcd', '--save', 'plan.json');
    write('plan.json', JSON.stringify({ ...JSON.parse(read('plan.json')), ...fields }));

    const refused = await run('apply', '--plan', 'plan.json');
    expect(refused).toEndWith(64, { stdout: ['[lease-redirected]'] });
    expect(countLosses(refused.stdout)).toBe(1);
    expect(await run('apply', '--plan', 'plan.json', ...CONFIRM)).toEndWith(0);
  });

  it.each([
    [OTHER_IP, 'flannel-bigip apply --confirm site-a'],
    [['10.244.99.0', '10.244.98.0'], 'flannel-bigip apply --endpoints'],
  ] as const)("is confirmed by doctor's fix only if it has a loss: %j", async (change, command) => {
    const { run, edit } = await createSite();
    edit(change);
    expect((await run('doctor', '--only', 'etcd', '-o', 'json')).stdout).toContain(command);
  });

  it('is announced once by add', async () => {
    const { run, cwd } = await createSite();
    const args = ['10.244.100.0/24', '--public-ip=10.1.10.245', '--vtep-mac=00:0c:29:2e:db:3e'];
    const store = `--endpoints=file:${cwd}/store.json`;
    const refused = await runCliFast(['add', ...args, store, '--yes'], { cwd: temporaryFolder() });
    expect(refused).toEndWith(64, {
      stdout: [`Requires --confirm ${ETCD_PREFIX}.`, expect.not.stringContaining('x disruptive')],
    });
    expect(await run('diff')).toEndWith(0);
  });
});

it.each([
  [[21], 64],
  [[], 0],
])('a change of GBP with the nodes %j exits with %i after --yes', async (nodes, status) => {
  const { run, edit } = await createSite(nodes);
  edit(['Type: vxlan', 'Type: vxlan, GBP: true']);
  expect(await run('apply', '--yes')).toEndWith(status);
});

describe('a deletion by name', () => {
  const nodeMac = JSON.parse(expectedNodeAnnotations(21)[BACKEND_DATA]).VtepMAC;

  it("needs --confirm if the lease has a node's MAC, and so does restoring that lease", async () => {
    const { run, read, write } = await createSite();
    write('store.json', read('store.json').replace(BIGIP_MAC, nodeMac));
    expect(await run('remove', 'bigip-1', '--yes')).toEndWith(64, {
      stdout: [/A node may no longer.*Requires --confirm/, 'restart flanneld'],
    });

    const removal = JSON.parse((await run('remove', 'bigip-1', ...CONFIRM, '-o', 'json')).stdout);
    expect(removal.dangers).toHaveLength(1);
    expect(await run('restore', removal.run, '--yes')).toEndWith(64);
  });

  it("does not cover another host's lease in the BIG-IP's subnet", async () => {
    const { run, edit } = await createSite();
    edit(OTHER_IP);
    expect(await run('remove', 'bigip-1', '--yes', '--dry-run')).toEndWith(0);
    edit(OTHER_MAC);
    expect(await run('remove', 'bigip-1', '--yes')).toEndWith(64);
    expect(await run('remove', '10.244.100.0/24', '--yes')).toEndWith(0);
  });

  it('is not what --prune asks for', async () => {
    const { run, edit } = await createSite();
    edit(OTHER_SUBNET);
    expect(await run('apply', '--yes')).toEndWith(0, { stdout: ['--prune --confirm site-a'] });
    expect(await run('apply', '--prune', '--yes')).toEndWith(64);
  });
});

describe('restoring the annotations of a Node', () => {
  const current = expectedNodeAnnotations(21);

  async function annotateAndRestoreFile(annotations: Record<string, string>) {
    const cluster = await startCluster([nodeObject(21, { annotations })], [21]);
    onTestFinished(() => cluster.api.stop());
    const cwd = temporaryFolder({ 'store.json': clusterStoreJson([21]) });
    const kubeconfig = ['--kubeconfig', cluster.api.kubeconfig('annotator')];
    const apply = ['apply', '--only', 'nodes', '--endpoints', 'file:store.json', '--yes'];
    const { stdout } = await runCliFast([...apply, ...kubeconfig, '-o', 'json'], { cwd });
    const [file] = JSON.parse(stdout).backups;
    return (...flags: string[]) => runCliFast(['restore', file, ...kubeconfig, ...flags], { cwd });
  }

  it.each([
    ['an old MAC', expectedNodeAnnotations(21, '5a:7d:2e:91:0c:ff'), 'rollback-mac-differs'],
    ['no annotations', {}, 'annotations-removed'],
  ])('needs --confirm for a file with %s', async (_, annotations, rule) => {
    const restore = await annotateAndRestoreFile(annotations);
    expect(await restore('--yes')).toEndWith(64, { stdout: [`--confirm yes. [${rule}]`] });
    expect(await restore('--confirm', 'yes')).toEndWith(0);
  });

  it('needs only --yes for the same MAC in another format', async () => {
    const backendData = current[BACKEND_DATA].replace('{', '{"VNI":1,');
    const restore = await annotateAndRestoreFile({ ...current, [BACKEND_DATA]: backendData });
    expect(await restore('--yes')).toEndWith(0);
  });
});

describe('with an account', () => {
  async function createTunnelSite(revise = (text: string) => text) {
    const device = await startDevice();
    const site = new BigIpSite([device], { 'flannel-bigip.yaml': revise(bigipSiteYaml([device])) });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const read = (name: string) => readFileSync(path.join(site.folder, name), 'utf8');
    const edit = (...edits: Edit[]) => {
      const text = edits.reduce(
        (old, [from, to]) => old.replaceAll(from, to),
        read('flannel-bigip.yaml'),
      );
      writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
    };
    return { device, site, read, edit };
  }

  it('needs --confirm to replace the tunnel until its new address is a self IP', async () => {
    const { device, site, edit } = await createTunnelSite();
    edit(OTHER_IP);
    expect(await site.run(['apply', '--replace', '--yes'])).toEndWith(64, {
      stdout: ['Requires --confirm site-a. [local-address-no-self-ip]'],
    });

    device.put('net/self', { name: 'new', address: '10.1.10.254/24', vlan: '/Common/internal' });
    expect(await site.run(['apply', '--replace', '--yes'])).toEndWith(0);
  });

  it('needs --confirm to move the routes to a subnet without a lease, although the old self IP stays', async () => {
    const { site, edit } = await createTunnelSite((text) =>
      text.replace('    management:', '    cis: false\n$&'),
    );
    edit(OTHER_SUBNET);
    expect(await site.run(['apply', '--only', 'bigip', '--yes'])).toEndWith(64, {
      stdout: ['Requires --confirm site-a. [self-ip-without-lease]'],
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
  });

  it("gives the lease the old device's MAC again when a replacement is rolled back", async () => {
    const { device, site, read, edit } = await createTunnelSite();
    const findMac = () => read('store.json').match(/00:0c:29[:\w]+/)?.[0];
    const oldMac = findMac();
    const successor = await startDevice({ macs: ['00:0c:29:2e:db:4e'] });
    edit([device.url, successor.url], [device.ca, successor.ca]);
    const rollback = extractRollbackArgs(await site.run(['apply', '--yes']));
    expect(findMac()).not.toBe(oldMac);

    expect(await site.run([...rollback, ...CONFIRM])).toEndWith(0);
    expect(findMac()).toBe(oldMac);
  });

  it('advises --confirm for the old lease if the credentials are missing', async () => {
    const { site, edit } = await createTunnelSite();
    edit(OTHER_SUBNET);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(await runCliFast(['diff'], { cwd: site.folder })).toEndWith(1, {
      stdout: ['--prune --confirm site-a'],
    });
  });
});

describe('with leases in Kubernetes', () => {
  async function createNodeSite() {
    const api = await startApiServer([leaseNode(151, 23)]);
    onTestFinished(() => api.stop());
    const device = await startDevice();
    const render = (fields: string) => `${siteFileHeader('site-a')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: [{ name: bigip-1, ${fields} }]
`;
    const management = `management: { url: "${device.url}", ca: "${device.ca}" }`;
    const site = new BigIpSite([device], {
      'flannel-bigip.yaml': render(
        `publicIP: 10.1.10.245, subnet: 10.244.100.0/24, selfIP: 10.244.100.10, ${management}`,
      ),
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const declare = (fields: string) =>
      writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), render(fields));
    return { api, site, management, declare };
  }

  it('needs --confirm to roll back a move to another subnet', async () => {
    const { site, management, declare } = await createNodeSite();
    declare(`publicIP: 10.1.10.245, subnet: 10.244.101.0/24, selfIP: 10.244.101.10, ${management}`);
    const move = JSON.parse((await site.run(['apply', ...CONFIRM, '-o', 'json'])).stdout);
    expect(move.outcome).toBe('applied');
    expect(JSON.stringify(move)).not.toContain('self-ip-without-lease');

    expect(await site.run(['restore', move.run, '--yes'])).toEndWith(64, {
      stdout: ['Requires --confirm site-a. [self-ip-without-lease]'],
    });
  });

  it("needs --confirm to remove a BIG-IP's Node that has a machine's MAC", async () => {
    const { api, site } = await createNodeSite();
    expect(await site.run(['remove', 'bigip-1', '--yes', '--dry-run'])).toEndWith(0);

    const mac = api.store.get('bigip-1')?.metadata.annotations?.[BACKEND_DATA] ?? '';
    const machine = leaseNode(151, 23);
    const annotations = { ...machine.metadata.annotations, [BACKEND_DATA]: mac };
    api.store.update({ ...machine, metadata: { ...machine.metadata, annotations } });
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(64, {
      stdout: ['A node may no longer'],
    });
  });

  it('shows the warning once in diff --tmsh', async () => {
    const { site, declare } = await createNodeSite();
    declare('publicIP: 10.1.10.245, subnet: 10.244.100.0/24, vtepMAC: "00:0c:29:2e:db:99"');
    const { stdout } = await site.run(['diff', '--tmsh']);
    expect(countLosses(stdout)).toBe(1);
    expect(stdout).toMatch(/Disruptive change:.*requires --confirm site-a/);
  });
});
