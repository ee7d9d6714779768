import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  NO_CREDENTIALS,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const SITE_FILE = 'flannel-bigip.yaml';
const NO_LEASE = "Nodes cannot reply without a lease that matches the BIG-IP's tunnel.";

/** Creates a site in VXLAN mode without CIS. The BIG-IP has no tunnel and no lease, and the Nodes have no annotations. */
async function createSite(nodes = DEFAULT_TEST_NODES.map(({ number }) => nodeObject(number))) {
  const device = await startDevice();
  const cluster = await startApiServer(nodes);
  allocatePodCidrs(cluster.store, '10.244.99.0/24');
  onTestFinished(() => cluster.stop());
  const siteText = bigipSiteYaml([device]).replace('    management:', '    cis: false\n$&');
  const kubernetes = `kubernetes: { kubeconfig: ${cluster.kubeconfig('admin')} }\n`;
  const site = new BigIpSite([device], { [SITE_FILE]: `${siteText}${kubernetes}` });

  const locate = (file: string) => path.join(site.folder, file);
  const write = (file: string, text: string) => writeFileSync(locate(file), text);
  const run = (line: string, env = {}) => site.run(line.split(' '), { env });
  const editSiteFile = (pattern: RegExp, replacement: string) =>
    write(SITE_FILE, readFileSync(locate(SITE_FILE), 'utf8').replace(pattern, replacement));
  const readLastLine = async (line: string, exitCode: number, env = {}) => {
    const result = await run(line, env);
    expect(result).toEndWith(exitCode);
    expect(result.stdout).not.toMatch(/live state matches|has no objects/);
    return result.stdout.trimEnd().split('\n').at(-1);
  };
  return { device, kubernetes, locate, write, run, editSiteFile, readLastLine };
}

describe('if only etcd is in sync', () => {
  async function createSiteWithLease() {
    const site = await createSite();
    site.write('store.json', bigipStoreJson({ '10.244.100.0': MAC }));
    return site;
  }

  it('diff --save includes the other targets, unless --only excludes them', async () => {
    const { readLastLine, run } = await createSiteWithLease();
    expect(await readLastLine('diff --save plan.json --only etcd', 0)).toBe(
      'Compared only etcd. --only excludes bigip-1 and the Kubernetes Nodes.',
    );
    expect(await readLastLine('apply --plan plan.json', 0)).toContain(
      'The saved plan has nothing left to apply.',
    );

    await run('apply --only bigip --yes');
    expect(await run('diff --save plan.json')).toEndWith(2);
    expect(await run('apply --plan plan.json')).toEndWith(0);
    expect(await run('diff')).toEndWith(0, {
      stdout: [
        'The live state matches the site file.',
        expect.not.stringContaining('Compared only'),
      ],
    });
  });

  it.each(['diff', 'apply --yes'])('%s names what --only excludes', async (command) => {
    const { readLastLine } = await createSiteWithLease();
    expect(await readLastLine(`${command} --only etcd`, 0)).toBe(
      'Compared only etcd. --only excludes bigip-1 and the Kubernetes Nodes.',
    );
  });

  it.each(['diff', 'apply --yes'])('%s makes no claim without credentials', async (command) => {
    const { readLastLine, editSiteFile } = await createSiteWithLease();
    editSiteFile(/kubernetes: .*/, '');
    expect(await readLastLine(command, 1, NO_CREDENTIALS)).toBe('2 node leases are unchanged.');
  });
});

it('diff names a BIG-IP with static routes that has no management URL', async () => {
  const { readLastLine, editSiteFile } = await createSite();
  editSiteFile(/ {4}subnet: .*/s, '    mode: static-routes\n    publicIP: 10.1.10.245\n');
  expect(await readLastLine('diff', 0)).toBe(
    'Compared only etcd. Skipped bigip-1, because management.url is not set in the site file.',
  );
});

it('remove and restore make no claim about a BIG-IP that they skipped', async () => {
  const { readLastLine, run } = await createSite();
  const { backups } = JSON.parse((await run('apply --only bigip --yes -o json')).stdout);
  expect(await readLastLine('remove bigip-1 --yes', 1, NO_CREDENTIALS)).toBe(
    '2 node leases are unchanged.',
  );
  expect(await readLastLine(`restore ${backups.join(' ')} --yes`, 1, NO_CREDENTIALS)).toContain(
    'The run changed bigip-1, which this command cannot read: no BIG-IP credentials are set',
  );
});

it('remove --only nodes speaks only of the named Node', async () => {
  const { readLastLine } = await createSite();
  const { name } = nodeObject(151).metadata;
  expect(await readLastLine(`remove ${name} --only nodes --yes`, 0)).toBe(
    `No changes. There are no flannel annotations on ${name}.`,
  );
});

it('diff --only nodes does not mention a site file if there is none', async () => {
  const { readLastLine, run, locate, kubernetes } = await createSite();
  await run('apply --only nodes --yes');
  rmSync(locate(SITE_FILE));
  const [, kubeconfig] = kubernetes.match(/kubeconfig: (\S+)/) ?? [];
  const command = `diff --only nodes --endpoints file:store.json --kubeconfig ${kubeconfig}`;
  expect(await readLastLine(command, 0)).toContain('The annotations of the Nodes');
});

describe('the count of reachable nodes', () => {
  it.each([
    ['is missing', {}],
    ['has another MAC', { '10.244.100.0': OTHER_MAC }],
  ])("is 0 while the BIG-IP's lease %s", async (_, leases) => {
    const { readLastLine, run, write } = await createSite();
    await run('apply --yes');
    write('store.json', bigipStoreJson(leases));

    expect(await readLastLine('diff', 2)).toBe(
      `bigip-1: 0/2 nodes routed now, 2/2 after apply. ${NO_LEASE}`,
    );
    expect(JSON.parse((await run('diff -o json')).stdout).reach).toEqual([
      { bigip: 'bigip-1', nodes: 2, now: 0, afterwards: 2, failoverState: 'active' },
    ]);
  });

  it('stays 0 if the plan does not write the lease', async () => {
    const { run } = await createSite();
    expect(await run('apply --only bigip --yes')).toEndWith(0, {
      stdout: [`bigip-1: 0/2 nodes routed. ${NO_LEASE}`],
    });
  });

  it("is 0 while the BIG-IP's placeholder Node is missing", async () => {
    const { device, kubernetes, write, run, readLastLine } = await createSite([
      leaseNode(151, 23),
      leaseNode(152, 61),
    ]);
    write(
      SITE_FILE,
      `${siteFileHeader('site-a')}${kubernetes}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    publicIP: 10.1.10.245
    cis: false
    management: { url: "${device.url}", ca: "${device.ca}" }
`,
    );
    expect(await run('apply --yes')).toEndWith(0);
    expect(await run('remove bigip-1 --only nodes --confirm site-a')).toEndWith(0);
    expect(await readLastLine('diff', 2)).toContain('0/2 nodes routed now, 2/2 after apply.');
    await run('apply --yes');
    expect(await run('diff')).toEndWith(0, { stdout: ['2/2 nodes routed.\n'] });
  });

  it('includes the nodes that static routes still reach before a switch to VXLAN mode', async () => {
    const { run, editSiteFile } = await createSite();
    editSiteFile(/ {4}subnet: .*cis: false/s, '    publicIP: 10.1.10.245\n    mode: static-routes');
    expect(await run('apply --yes')).toEndWith(0);
    editSiteFile(/mode: static-routes/, 'subnet: 10.244.100.0/24\n    vtepMAC: device');
    const { reach } = JSON.parse((await run('diff -o json')).stdout);
    expect(reach).toMatchObject([{ now: 2 }]);
  });
});

it("diff --save saves no plan without the tunnel's MAC, and its advice leads to a plan that applies", async () => {
  const { run, locate } = await createSite();
  expect(await run('diff --save plan.json --only etcd')).toEndWith(1, {
    stderr: ['Cannot save the plan', 'Add bigip-1 to --only'],
  });
  expect(existsSync(locate('plan.json'))).toBe(false);

  const save = 'diff --save plan.json --only etcd,bigip-1';
  expect(await run(save)).toEndWith(1, { stderr: ['diff --only bigip-1 --save FILE'] });
  expect(await run('diff --only bigip-1 --save plan.json')).toEndWith(2);
  expect(await run('apply --plan plan.json')).toEndWith(0);
  expect(await run(save)).toEndWith(2);
  expect(await run('apply --plan plan.json')).toEndWith(0);
  expect(readFileSync(locate('store.json'), 'utf8')).toContain(MAC);
});
