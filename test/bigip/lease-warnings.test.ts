import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const SUBNET = '10.244.100.0/24';
const MAY_LOSE_PODS = 'bigip-1 may no longer reach any pod';

/** Creates a site whose lease has the MAC `leaseMac`, and whose tunnel and site file have `MAC`. */
async function createSite({ leaseMac = MAC, hasRestAccess = true } = {}) {
  const device = await startDevice();
  configureVxlanManually(device);
  const text = bigipSiteYaml([device], { vtepMAC: MAC });
  return new BigIpSite([device], {
    'flannel-bigip.yaml': hasRestAccess ? text : text.replace(/ {4}management:.*/s, ''),
    'store.json': bigipStoreJson({ '10.244.100.0': leaseMac }),
  });
}

const readStore = ({ folder }: BigIpSite) => readFileSync(path.join(folder, 'store.json'), 'utf8');

/** Declines a command's prompt, and returns the text between the plan's summary and the question. */
async function readPrompt(
  args: readonly string[],
  { folder }: BigIpSite,
  question = 'Apply these changes?',
): Promise<string> {
  const { screen } = await runWithPromptsInProcess(args, folder, [[question, 'n\r']]);
  return screen.slice(screen.indexOf('Plan: '), screen.indexOf(question));
}

describe("removing a BIG-IP's lease", () => {
  it.each([[[SUBNET]], [['bigip-1', '--only', 'etcd']]])(
    'warns in the plan and at the prompt of remove %j, and needs only --yes',
    async (args) => {
      const site = await createSite();
      expect(await readPrompt(['remove', ...args], site)).toContain(MAY_LOSE_PODS);
      expect(await site.run(['remove', ...args, '--yes'])).toEndWith(0, {
        stdout: [MAY_LOSE_PODS],
      });
      expect(readStore(site)).not.toContain('10.244.100.0');
    },
  );

  it('warns about a reservation without a site file', async () => {
    const cwd = temporaryFolder({ 'store.json': bigipStoreJson({ '10.244.100.0': MAC }) });
    const args = ['remove', SUBNET, '--endpoints', 'file:store.json', '--yes'];
    expect(await runCliFast(args, { cwd })).toEndWith(0, {
      stdout: ['A BIG-IP or node may no longer reach any pod if its current lease 10.244.100.0/24'],
    });
  });

  it('does not warn if the BIG-IP shows that its tunnel is unused', async () => {
    const site = await createSite();
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0, {
      stdout: [expect.not.stringContaining('bigip-lease-removed')],
    });
  });
});

describe('changing vtepMAC', () => {
  it('warns in the plan and at the prompt without REST access, and needs --confirm', async () => {
    const site = await createSite({ leaseMac: OTHER_MAC, hasRestAccess: false });
    expect(await readPrompt(['apply'], site, 'Type site-a')).toContain(MAY_LOSE_PODS);
    expect(await site.run(['apply', '--yes'])).toEndWith(64);
    expect(await site.run(['apply', '--confirm', 'site-a'])).toEndWith(0, {
      stdout: [MAY_LOSE_PODS, `from the MAC ${OTHER_MAC} to ${MAC}`],
    });
    expect(readStore(site)).toContain(MAC);
  });

  it('does not warn if the tunnel has that MAC', async () => {
    const site = await createSite({ leaseMac: OTHER_MAC });
    expect(await site.run(['apply', '--yes'])).toEndWith(0, {
      stdout: [expect.not.stringContaining('vtep-mac-unverified')],
    });
  });
});

function renderNodeSite(
  kubeconfig: string,
  mac: string,
  publicIP = '10.1.10.245',
  subnet = SUBNET,
) {
  return `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${kubeconfig}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: [{ name: bigip-1, publicIP: ${publicIP}, subnet: ${subnet}, vtepMAC: "${mac}" }]
`;
}

it("gives each warning for a BIG-IP's Node", async () => {
  const api = await startApiServer([leaseNode(151, 23)]);
  onTestFinished(() => api.stop());
  let subnet = SUBNET;
  let publicIP = '10.1.10.245';
  const run = (mac: string, ...args: readonly string[]) => {
    const text = renderNodeSite(api.kubeconfig('admin'), mac, publicIP, subnet);
    return runCliFast([...args, '--yes'], { cwd: temporaryFolder({ 'flannel-bigip.yaml': text }) });
  };

  expect(await run(MAC, 'apply')).toEndWith(0, {
    stdout: [expect.not.stringContaining('vtep-mac-unverified')],
  });
  expect(await run(OTHER_MAC, 'apply')).toEndWith(64, { stdout: [MAY_LOSE_PODS] });
  expect(await run(OTHER_MAC, 'apply', '--confirm', 'site-b')).toEndWith(0);
  publicIP = '10.1.10.254';
  expect(await run(OTHER_MAC, 'apply')).toEndWith(64);
  const moved = JSON.parse(
    (await run(OTHER_MAC, 'apply', '--confirm', 'site-b', '-o', 'json')).stdout,
  );
  expect(moved.problems).toContainEqual(
    expect.objectContaining({ rule: 'lease-redirected', place: 'nodes', object: 'bigip-1' }),
  );
  const restore = [
    'restore',
    moved.backups[0],
    '--dry-run',
    '--kubeconfig',
    api.kubeconfig('admin'),
  ];
  expect(await runCliFast(restore, { cwd: temporaryFolder() })).toEndWith(0, {
    stdout: ['(public IP 10.1.10.254)', '[lease-redirected]'],
  });
  subnet = '10.244.105.0/24';
  expect(await run(OTHER_MAC, 'apply', '--confirm', 'site-b')).toEndWith(0, {
    stdout: [`${MAY_LOSE_PODS} if its current lease ${SUBNET}`],
  });
  expect(await run(OTHER_MAC, 'remove', 'bigip-1')).toEndWith(0, { stdout: [MAY_LOSE_PODS] });
});

it("makes watch log an unverified MAC for a BIG-IP's Node", async () => {
  const api = await startApiServer([leaseNode(151, 23)]);
  onTestFinished(() => api.stop());
  const createNodeSite = (mac: string) =>
    new BigIpSite([], { 'flannel-bigip.yaml': renderNodeSite(api.kubeconfig('admin'), mac) });
  expect(await createNodeSite(MAC).run(['apply', '--yes'])).toEndWith(0);

  const watch = await startWatch(createNodeSite(OTHER_MAC));
  await watch.untilLogged(MAY_LOSE_PODS);
});

it("makes watch withhold the leases of a pair that have each other's URL and IP", async () => {
  const devices = [
    await startDevice(),
    await startDevice({ underlay: '10.1.10.246/24', macs: [OTHER_MAC] }),
  ];
  const site = new BigIpSite(devices);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const swapped = bigipSiteYaml(devices.toReversed()).replace(/10\.1\.10\.24[56]/g, (ip) =>
    ip === '10.1.10.245' ? '10.1.10.246' : '10.1.10.245',
  );
  writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), swapped);

  const watch = await startWatch(site);
  await watch.untilMetric('leases_left 2');
  for (const subnet of [SUBNET, '10.244.101.0/24'])
    await watch.untilLogged(`if its current lease ${subnet}`);
  expect(watch.listRecords('Updated the lease')).toEqual([]);
});

it.each([
  ['was deleted', []],
  ['a node took', [{ number: 153, subnet: '10.244.100.0', mac: '9e:11:42:7b:30:d5' }]],
])('does not make watch warn before it puts back a lease that %s', async (_, newNodes) => {
  const site = await createSite();
  const store = bigipStoreJson({}, [...DEFAULT_TEST_NODES, ...newNodes]);
  writeFileSync(path.join(site.folder, 'store.json'), store);

  const watch = await startWatch(site);
  await watch.untilLogged('"place":"etcd","action"');
  expect(watch.listRecords('may no longer reach')).toEqual([]);
});

it('makes watch wait for a slow BIG-IP before it replaces the MAC in a lease', async () => {
  const device = await startDevice();
  configureVxlanManually(device);
  // The second BIG-IP has no lease, so that a write shows when `watch` has decided about both.
  const otherBigip = `  - { name: bigip-2, subnet: 10.244.101.0/24, publicIP: 10.1.10.246, vtepMAC: "${TUNNEL_MACS[2]}" }\n`;
  const site = new BigIpSite([device], {
    'flannel-bigip.yaml': bigipSiteYaml([device], { vtepMAC: OTHER_MAC }) + otherBigip,
    'store.json': bigipStoreJson({ '10.244.100.0': MAC }),
  });
  const readStore = () => readFileSync(path.join(site.folder, 'store.json'), 'utf8');
  device.before(async () => {
    await waitUntil('the other lease', () => readStore().includes('10.1.10.246'));
  });

  const watch = await startWatch(site);
  await watch.untilLogged(`The tunnel's MAC is ${MAC}, but the site file specifies ${OTHER_MAC}.`);
  expect(readStore()).not.toContain(OTHER_MAC);
});

it.each([
  ['is recreated', { publicIP: '10.1.10.246' }, ['--replace'], true],
  ['gets another port', { backend: '{ Type: vxlan, Port: 4789 }' }, [], true],
  ['needs no replacement', {}, ['--replace'], false],
  ['may not be replaced', { publicIP: '10.1.10.246' }, [], false],
])(
  'says whether traffic is interrupted if the tunnel %s',
  async (_, edit, flags, isInterrupted) => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    expect((await site.run(['apply', '--yes'])).stdout).not.toContain('[tunnel-interrupted]');
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), bigipSiteYaml([device], edit));

    const { stdout } = await site.run(['apply', '--confirm', 'site-a', ...flags]);
    expect(stdout.includes('[tunnel-interrupted]')).toBe(isInterrupted);
  },
);
