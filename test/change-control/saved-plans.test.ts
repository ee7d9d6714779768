import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DeviceChange } from '../../src/core/model/change.ts';
import { fingerprintValue } from '../../src/engine/saved-plans/fingerprint.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  isWriteRequest,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const SAVE = ['diff', '--save', 'plan.json'];
const APPLY = ['apply', '--plan', 'plan.json'];
const CALICO_ROUTES = ['10.48.151.0/26 10.1.10.151', '10.48.152.0/26 10.1.10.152'];

const listRoutes = (device: BigIpSimulator) =>
  device
    .list('net/route')
    .map(({ network, gw }) => `${network} ${gw}`)
    .toSorted();
const readFile = (site: BigIpSite, name: string) =>
  readFileSync(path.join(site.folder, name), 'utf8');
const writeFile = (site: BigIpSite, name: string, content: string | Buffer) =>
  writeFileSync(path.join(site.folder, name), content);
const editFile = (site: BigIpSite, name: string, from: string | RegExp, to: string) =>
  writeFile(site, name, readFile(site, name).replace(from, to));

function calicoNodeList(nodeNumbers: readonly number[]): string {
  const items = nodeNumbers.flatMap((number) => [
    nodeObject(number, {
      annotations: { 'projectcalico.org/IPv4Address': `10.1.10.${number}/24` },
    }),
    {
      apiVersion: 'crd.projectcalico.org/v1',
      kind: 'BlockAffinity',
      metadata: { name: `block-${number}` },
      spec: { cidr: `10.48.${number}.0/26`, node: `node-${number}`, state: 'confirmed' },
    },
  ]);
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

function renderRoutedBigips(devices: readonly BigIpSimulator[]): string {
  const entries = devices.map(
    ({ url, ca }, index) =>
      `  - { name: bigip-${index + 1}, mode: static-routes, publicIP: 10.1.10.${245 + index}, management: { url: "${url}", ca: "${ca}" } }\n`,
  );
  return `bigips:\n${entries.join('')}`;
}

function createCalicoSite(devices: readonly BigIpSimulator[]): BigIpSite {
  return new BigIpSite(devices, {
    'nodes.json': calicoNodeList([151, 152]),
    'flannel-bigip.yaml': `${siteFileHeader('site-a')}cni: calico
network: { Network: 10.48.0.0/16 }
kubernetes: { nodeList: nodes.json }
${renderRoutedBigips(devices)}`,
  });
}

async function saveCalicoPlan() {
  const device = await startDevice();
  const site = createCalicoSite([device]);
  expect(await site.run(SAVE)).toEndWith(2);
  return { device, site };
}

/** Replaces a simulator with another one at the same URL. */
async function replaceDevice(device: BigIpSimulator, options: BigIpOptions) {
  await device.stop();
  return startDevice({ ...options, port: Number(new URL(device.url).port) });
}

/** Changes what a standalone BIG-IP reports about itself. An undefined value removes the field. */
function editIdentity(device: BigIpSimulator, fields: Record<string, string | undefined>): void {
  device.put('cm/device', { ...device.list('cm/device')[0], ...fields });
}

/** Applies only the first change of the saved plan. */
async function startSavedPlan(site: BigIpSite, ...flags: readonly string[]): Promise<void> {
  allowOneWrite(site.devices);
  const { stdout } = await site.run([...APPLY, ...flags, '-o', 'json']);
  expect(JSON.parse(stdout).outcome).toBe('partial');
  for (const device of site.devices) device.before(null);
}

/** Expects that the saved plan is rejected without a write, even if its risks are confirmed. */
async function expectStalePlan(site: BigIpSite, cause: string): Promise<void> {
  const earlierWrites = site.devices.map(listWriteRequests);
  const result = await site.run([...APPLY, '--confirm', 'site-a']);
  expect(site.devices.map(listWriteRequests)).toEqual(earlierWrites);
  expect(result).toEndWith(1, { stderr: ['stale', cause] });
}

/** Lets the BIG-IPs accept one more change to an object between them, and reject all later writes. */
function allowOneWrite(devices: readonly BigIpSimulator[]): void {
  let isWritten = false;
  for (const device of devices) {
    device.before(async ({ method, path: url }) => {
      if (!isWriteRequest({ method, path: url })) return;
      if (isWritten) device.fail({ method, path: url, answer: 'role' });
      isWritten ||= !url.endsWith('/sys/config');
    });
  }
}

/** Applies the saved plan with an interruption after every write. Each run must write a change that no earlier run wrote. */
async function applyOneWriteAtATime(site: BigIpSite, ...flags: readonly string[]): Promise<void> {
  const { changes } = JSON.parse(readFile(site, 'plan.json')) as { changes: DeviceChange[] };
  const writes = changes.filter(
    ({ kind, target }) => kind === 'device' && target !== 'saved-config',
  );
  for (const { object } of writes) {
    allowOneWrite(site.devices);
    const { stdout } = await site.run([...APPLY, ...flags, '-o', 'json']);
    expect(JSON.parse(stdout).outcome, object).toBe('partial');
  }

  allowOneWrite(site.devices);
  expect(await site.run([...APPLY, ...flags])).toEndWith(0);
  for (const device of site.devices) device.before(null);
}

describe('a saved plan for static routes', () => {
  it('is applied without a prompt despite unrelated changes, and only once', async () => {
    const { device, site } = await saveCalicoPlan();
    expect(readFile(site, 'plan.json')).not.toContain(device.password);
    device.put('net/route', { name: 'other', network: '192.0.2.0/24', gw: '10.1.10.1' });
    editFile(site, 'flannel-bigip.yaml', /$/, '# A comment\n');

    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['To roll back'], stderr: '' });
    expect(listRoutes(device)).toEqual([...CALICO_ROUTES, '192.0.2.0/24 10.1.10.1']);
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['No changes.'] });
    expect(device.saves).toBe(1);
  });

  it('leaves the route of a node that has joined to the next plan', async () => {
    const { device, site } = await saveCalicoPlan();
    writeFile(site, 'nodes.json', calicoNodeList([151, 152, 153]));
    await applyOneWriteAtATime(site);
    expect(listRoutes(device)).toEqual(CALICO_ROUTES);
    expect(await site.run(APPLY)).toEndWith(0);
    expect(await site.run(['diff'])).toEndWith(2);
  });

  it('that repairs the routes of most nodes is applied although another node has joined', async () => {
    const device = await startDevice();
    const site = createCalicoSite([device]);
    writeFile(site, 'nodes.json', calicoNodeList([151, 152, 153]));
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const renumberTwoNodes = (list: string) => list.replace(/10\.1\.10\.15([23])/g, '10.1.10.16$1');

    writeFile(site, 'nodes.json', renumberTwoNodes(calicoNodeList([151, 152, 153])));
    expect(await site.run(SAVE)).toEndWith(2);
    writeFile(site, 'nodes.json', renumberTwoNodes(calicoNodeList([151, 152, 153, 154])));
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listRoutes(device)).toContain('10.48.153.0/26 10.1.10.163');
  });

  it.each([
    ['the subnet', '10.48.152.0/26'],
    ['a part of the subnet', '10.48.152.0/27'],
  ] as const)(
    'is rejected if a node has joined with %s of a route that it deletes',
    async (_, subnet) => {
      const { device, site } = await saveCalicoPlan();
      expect(await site.run(APPLY)).toEndWith(0);
      writeFile(site, 'nodes.json', calicoNodeList([151]));
      expect(await site.run([...SAVE, '--prune'])).toEndWith(2);
      writeFile(site, 'nodes.json', calicoNodeList([151, 152]).replace('10.48.152.0/26', subnet));
      expect(await site.run([...APPLY, '--confirm', 'site-a'])).toEndWith(1, { stderr: ['stale'] });
      expect(listRoutes(device)).toEqual(CALICO_ROUTES);
    },
  );

  it.each([
    ['a node has replaced another', calicoNodeList([151, 153]), 'node-152'],
    ['a node has left', calicoNodeList([151]), 'node-152'],
    [
      'a node has another address',
      calicoNodeList([151, 152]).replaceAll('10.1.10.152', '10.1.10.9'),
      'node-152',
    ],
  ])('is rejected if %s', async (_, nodeList, nodeName) => {
    const { device, site } = await saveCalicoPlan();
    writeFile(site, 'nodes.json', nodeList);
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['stale', nodeName] });
    expect(listWriteRequests(device)).toEqual([]);
  });

  it.each([
    ['failover state', { failoverState: 'standby' }],
    ['hostname', { hostname: 'other.example.com' }],
  ] as const)("is rejected if the BIG-IP's %s has changed", async (value, options) => {
    const { device, site } = await saveCalicoPlan();
    const replacement = await replaceDevice(device, options);
    expect(await site.run(APPLY)).toEndWith(1, { stderr: [`the ${value} of bigip-1 changed`] });
    expect(listWriteRequests(replacement)).toEqual([]);
  });

  it.each([
    ['chassis ID', { chassisId: 'f5-abcd-efgh' }],
    ['base MAC address', { baseMac: '00:50:56:00:00:99' }],
  ])(
    'is rejected by a device with the same URL and hostname, but another %s',
    async (value, fields) => {
      const { device, site } = await saveCalicoPlan();
      editIdentity(device, fields);
      await expectStalePlan(site, `the ${value} of bigip-1 changed`);
    },
  );

  it('is applied to a BIG-IP that does not report a chassis ID or a base MAC address', async () => {
    const { device, site } = await saveCalicoPlan();
    editIdentity(device, { chassisId: undefined, baseMac: undefined });
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listRoutes(device)).toEqual(CALICO_ROUTES);
  });

  it('is rejected before connecting if the site file names another URL', async () => {
    const { device, site } = await saveCalicoPlan();
    const otherDevice = await startDevice();
    editFile(site, 'flannel-bigip.yaml', device.url, otherDevice.url);
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['the site file changed'] });
    expect(otherDevice.requests).toEqual([]);
  });

  it('writes to no BIG-IP if one cannot be read', async () => {
    const [first, second] = [
      await startDevice(),
      await startDevice({ underlay: '10.1.10.246/24' }),
    ];
    const site = createCalicoSite([first, second]);
    expect(await site.run(SAVE)).toEndWith(2);
    second.fail({ method: 'GET', answer: 'role', times: 100 });
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['bigip-2', 'Nothing was written.'] });
    expect(listWriteRequests(first)).toEqual([]);
  });

  it('is not resumed if an object or a node has changed since the interruption', async () => {
    const { device, site } = await saveCalicoPlan();
    allowOneWrite([device]);
    expect(await site.run(APPLY)).toEndWith(1);
    device.before(null);

    writeFile(site, 'nodes.json', calicoNodeList([151]));
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['stale', 'node-152'] });

    writeFile(site, 'nodes.json', calicoNodeList([151, 152]));
    const name = path.basename(JSON.parse(readFile(site, 'plan.json')).changes[1].object);
    device.put('net/route', { name, network: '10.48.152.0/26', gw: '10.1.10.9' });
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['stale', `${name} on bigip-1`] });
  });

  it('needs --confirm for a risk that arose after it was saved', async () => {
    const { device, site } = await saveCalicoPlan();
    expect(await site.run(APPLY)).toEndWith(0);
    writeFile(site, 'nodes.json', calicoNodeList([151]));
    expect(await site.run([...SAVE, '--prune'])).toEndWith(2);
    expect(JSON.parse(readFile(site, 'plan.json')).dangers).toEqual([]);

    const members = [{ address: '10.48.152.5', state: 'unchecked' }];
    device.put('ltm/pool', { name: 'web', members });
    expect(await site.run([...APPLY, '--yes'])).toEndWith(64, { stderr: ['--confirm site-a'] });
    expect(await site.run([...APPLY, '--confirm', 'site-a'])).toEndWith(0);
    expect(listRoutes(device)).toEqual(CALICO_ROUTES.slice(0, 1));
  });

  it('is not resumed if it would delete a route to a pool member that has come up', async () => {
    const { device, site } = await saveCalicoPlan();
    expect(await site.run(APPLY)).toEndWith(0);
    writeFile(site, 'nodes.json', calicoNodeList([153]));
    expect(await site.run([...SAVE, '--prune'])).toEndWith(2);
    const confirmedApply = [...APPLY, '--confirm', 'site-a'];
    allowOneWrite([device]);
    expect(await site.run(confirmedApply)).toEndWith(1);
    device.before(null);

    device.put('ltm/pool', { name: 'web', members: [{ address: '10.48.152.5', state: 'up' }] });
    expect(await site.run(confirmedApply)).toEndWith(1, { stderr: ['stale', 'are now up'] });
    expect(listRoutes(device)).toEqual(CALICO_ROUTES.slice(1));
  });

  it('resumes an adoption on an HA pair after every write', async () => {
    const pair = [
      await startDevice({ peer: 'bigip-2.example.com' }),
      await startDevice({
        hostname: 'bigip-2.example.com',
        peer: 'bigip-1.example.com',
        failoverState: 'standby',
        underlay: '10.1.10.246/24',
      }),
    ];
    for (const device of pair) {
      device.put('net/route', { name: 'manual', network: '10.48.151.0/26', gw: '10.1.10.151' });
    }
    const site = createCalicoSite(pair);
    expect(await site.run([...SAVE, '--adopt'])).toEndWith(2);
    await applyOneWriteAtATime(site);

    for (const device of pair) device.reboot();
    expect(pair.map(listRoutes)).toEqual([CALICO_ROUTES, CALICO_ROUTES]);
    expect(await site.run(['diff'])).toEndWith(0);
  });
});

describe('a started plan', () => {
  it.each([
    ['another gateway', '10.1.10.9', []],
    ['the same gateway', '10.1.10.153', []],
    ['the same gateway, even with --adopt', '10.1.10.153', ['--adopt']],
  ])('writes nothing if a manual route to one of its subnets has %s', async (_, gw, flags) => {
    const device = await startDevice();
    const site = createCalicoSite([device]);
    writeFile(site, 'nodes.json', calicoNodeList([151, 152, 153]));
    expect(await site.run([...SAVE, ...flags])).toEndWith(2);
    await startSavedPlan(site);

    device.put('net/route', { name: 'manual', network: '10.48.153.0/26', gw });
    await expectStalePlan(site, 'bigip-1 now has another route to 10.48.153.0/26 (/Common/manual)');

    device.drop('net/route/~Common~manual');
    expect(await site.run(APPLY)).toEndWith(0);
  });

  it('writes nothing if a manual route has the network of one of its temporary routes', async () => {
    const device = await startDevice();
    device.put('net/route', { name: 'manual', network: '10.48.152.0/26', gw: '10.1.10.152' });
    const site = createCalicoSite([device]);
    expect(await site.run([...SAVE, '--adopt'])).toEndWith(2);
    await startSavedPlan(site);

    device.put('net/route', { name: 'half', network: '10.48.152.32/27', gw: '10.1.10.9' });
    await expectStalePlan(site, 'another route to 10.48.152.32/27');
  });

  it('does not override a manual route that has replaced a route of CIS', async () => {
    const device = await startDevice();
    for (const node of [151, 152]) {
      const gw = `10.1.10.${node}`;
      device.put('net/route', {
        name: `k8s-node-${node}-${gw}`,
        network: `10.48.${node}.0/26`,
        gw,
      });
    }
    const site = createCalicoSite([device]);
    expect(await site.run(SAVE)).toEndWith(2);
    await startSavedPlan(site);

    device.drop('net/route/~Common~k8s-node-152-10.1.10.152');
    device.put('net/route', { name: 'manual', network: '10.48.152.0/26', gw: '10.1.10.9' });
    await expectStalePlan(site, 'a new plan would have different changes');
  });

  it('is resumed after every write if it creates a tunnel with its entries', async () => {
    const site = new BigIpSite([await startDevice()]);
    editFile(site, 'flannel-bigip.yaml', '    management:', '    cis: false\n    management:');
    expect(await site.run([...SAVE, '--only', 'bigip'])).toEndWith(2);
    await applyOneWriteAtATime(site);
    expect(await site.run(['diff', '--only', 'bigip'])).toEndWith(0);
  });
});

describe('a saved plan for an HA pair with auto-sync', () => {
  it('moves routes out of /Common, and resumes after an interruption at any write', async () => {
    const [a, b] = [
      await startDevice({ hostname: 'a', peer: 'b' }),
      await startDevice({
        hostname: 'b',
        peer: 'a',
        failoverState: 'standby',
        underlay: '10.1.10.246/24',
      }),
    ];
    const pair = [a, b];
    a.syncTo(b);
    b.syncTo(a);
    for (const device of pair) {
      device.put('net/route', { name: 'manual', network: '10.48.151.0/26', gw: '10.1.10.151' });
    }
    const site = createCalicoSite(pair);
    expect(await site.run([...SAVE, '--adopt'])).toEndWith(2);

    for (let outcome = 'partial'; outcome === 'partial';) {
      allowOneWrite(pair);
      const { stdout, stderr } = await site.run([...APPLY, '-o', 'json']);
      outcome = JSON.parse(stdout).outcome;
      expect(['partial', 'applied'], stderr).toContain(outcome);
    }
    expect(pair.map(listRoutes)).toEqual([CALICO_ROUTES, CALICO_ROUTES]);
    expect(await site.run(['diff'])).toEndWith(0);
  });
});

describe('a plan file', () => {
  it('stores the values that it depends on by id', async () => {
    const { site } = await saveCalicoPlan();
    const { targets, inputs } = JSON.parse(readFile(site, 'plan.json'));
    expect(Object.keys({ ...targets, ...inputs })).toEqual([
      'bigip-hostname/bigip-1',
      'bigip-chassis-id/bigip-1',
      'bigip-base-mac/bigip-1',
      'bigip-failover-state/bigip-1',
      'bigip-peers/bigip-1',
      'node-addresses/node-151',
      'node-addresses/node-152',
      'bigip-self-ips/bigip-1',
    ]);
  });

  it('is checked and resumed if it has the keys of release 0.5', async () => {
    const { device, site } = await saveCalicoPlan();
    const { checksum: _, inputs, ...plan } = JSON.parse(readFile(site, 'plan.json'));
    const content = {
      ...plan,
      targets: {
        'hostname of bigip-1': 'bigip-1.example.com',
        'failover state of bigip-1': 'active',
        'HA peer of bigip-1': 'none',
      },
      inputs: {
        'the subnets or addresses of node-151': inputs['node-addresses/node-151'],
        'the subnets or addresses of node-152': inputs['node-addresses/node-152'],
        'the self IPs of bigip-1': inputs['bigip-self-ips/bigip-1'],
      },
    };
    writeFile(
      site,
      'plan.json',
      JSON.stringify({ ...content, checksum: fingerprintValue(content) }),
    );
    await startSavedPlan(site);

    writeFile(site, 'nodes.json', calicoNodeList([151]));
    await expectStalePlan(site, 'because the subnets or addresses of node-152 changed');

    writeFile(site, 'nodes.json', calicoNodeList([151, 152, 153]));
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listRoutes(device)).toEqual(CALICO_ROUTES);
  });

  it('is rejected if a self IP changed, although a new plan would have the same changes', async () => {
    const { device, site } = await saveCalicoPlan();
    const [selfIp] = device.list('net/self');
    device.put('net/self', { ...selfIp, address: '10.1.10.9/24' });
    await expectStalePlan(site, 'because the self IPs of bigip-1 changed');
  });

  it.each(['0.5', '0.6'])(
    'still closes the ports of a self IP if release %s planned that',
    async (release) => {
      const device = await startDevice();
      configureVxlanManually(device, { allowService: 'all' });
      const site = new BigIpSite([device]);
      expect(await site.run([...SAVE, '--only', 'bigip'])).toEndWith(0);
      const { checksum: _, ...plan } = JSON.parse(readFile(site, 'plan.json'));
      const releasedText = readFileSync(`test/data/released/${release}/site-plan.json`, 'utf8');
      const { changes, inputs } = JSON.parse(
        releasedText.replaceAll('/Common/10.244.100.10', '/Common/overlay'),
      );
      const content = { ...plan, changes, inputs };
      writeFile(
        site,
        'plan.json',
        JSON.stringify({ ...content, checksum: fingerprintValue(content) }),
      );

      expect(await site.run(APPLY)).toEndWith(0, { stdout: ['all -> none'] });
      expect(listWriteRequests(device)).toEqual([
        'PATCH net/self/~Common~overlay',
        'POST sys/config',
      ]);
    },
  );

  it('is rejected if it was edited or truncated, but not if it was reformatted', async () => {
    const { device, site } = await saveCalicoPlan();
    const text = readFile(site, 'plan.json');
    for (const invalidText of [text.replaceAll('10.1.10.152', '10.1.10.9'), text.slice(0, -20)]) {
      writeFile(site, 'plan.json', invalidText);
      expect(await site.run(APPLY)).toEndWith(3);
    }

    const reordered = Object.fromEntries(Object.entries(JSON.parse(text)).toReversed());
    const windowsText = `\ufeff${JSON.stringify(reordered, null, 4).replaceAll('\n', '\r\n')}`;
    writeFile(site, 'plan.json', Buffer.from(windowsText, 'utf16le'));
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listRoutes(device)).toEqual(CALICO_ROUTES);
    expect(await site.run(SAVE)).toEndWith(0);
  });
});

describe('a saved plan for a site with etcd', () => {
  it('has the kind Plan with --only etcd', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device], {
      'flannel-bigip.yaml': bigipSiteYaml([device], { vtepMAC: '00:0c:29:2e:db:2e' }),
    });
    expect(await site.run([...SAVE, '--only', 'etcd'])).toEndWith(2);
    expect(JSON.parse(readFile(site, 'plan.json'))).toMatchObject({
      kind: 'Plan',
      changes: [{ place: 'etcd' }],
    });
  });

  it('creates a tunnel, and later prunes it with its lease, resuming after every write', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    expect(await site.run([...SAVE, '--only', 'bigip'])).toEndWith(2);
    await applyOneWriteAtATime(site);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);

    editFile(site, 'flannel-bigip.yaml', /bigips:.*/s, renderRoutedBigips([device]));
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(await site.run([...SAVE, '--only', 'etcd,bigip', '--prune'])).toEndWith(2);
    await applyOneWriteAtATime(site, '--confirm', 'site-a');

    device.reboot();
    expect(device.macOf('/Common/fl-tunnel')).toBe(null);
    expect(readFile(site, 'store.json')).not.toContain('10.244.100.0');
    expect(await site.run(['diff', '--prune'])).toEndWith(0);
  });

  it('does not write a lease with the MAC of a device that was replaced', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    expect(await site.run(['apply', '--only', 'bigip', '--yes'])).toEndWith(0);
    expect(await site.run([...SAVE, '--only', 'etcd,bigip'])).toEndWith(2);
    expect(JSON.parse(readFile(site, 'plan.json')).changes).toMatchObject([{ kind: 'lease' }]);

    editIdentity(device, { chassisId: 'f5-abcd-efgh' });
    await expectStalePlan(site, 'the chassis ID of bigip-1 changed');
    expect(readFile(site, 'store.json')).not.toContain('10.244.100.0');
  });

  it('does not depend on lease renewals', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    editFile(site, 'flannel-bigip.yaml', /bigips:.*/s, renderRoutedBigips([device]));
    expect(await site.run([...SAVE, '--only', 'bigip'])).toEndWith(2);
    writeFile(site, 'store.json', bigipStoreJson().replaceAll('"revision":', '"revision":1'));
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listRoutes(device)).toHaveLength(2);
  });
});

describe('a saved plan for a VXLAN site with leases in Kubernetes', () => {
  async function createSite(bigipSettings: string) {
    const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
    onTestFinished(() => api.stop());
    const device = await startDevice();
    const site = new BigIpSite([device], {
      'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - { name: bigip-1, publicIP: 10.1.10.245, ${bigipSettings}, management: { url: "${device.url}", ca: "${device.ca}" } }
`,
    });
    return { api, site };
  }

  it('cannot be saved while it waits for a MAC or a podCIDR', async () => {
    const { site } = await createSite('cis: false');
    expect(await site.run(SAVE)).toEndWith(1, { stderr: ['Cannot save the plan', 'MAC address'] });
    await site.run(['apply', '--only', 'bigip-1', '--yes']);
    expect(await site.run(SAVE)).toEndWith(1, { stderr: ['Cannot save the plan', 'podCIDR'] });
    expect(existsSync(path.join(site.folder, 'plan.json'))).toBe(false);
  });

  it("creates, updates and recreates the BIG-IP's Node, whatever its resourceVersion", async () => {
    const { api, site } = await createSite('subnet: 10.244.100.0/24');
    const annotateNode = (name: string, value: string) => {
      const node = api.store.get('bigip-1');
      const annotations = { ...node.metadata.annotations, [name]: value };
      api.store.update({ ...node, metadata: { ...node.metadata, annotations } });
    };
    const publicIp = 'flannel.alpha.coreos.com/public-ip';

    expect(await site.run(['apply', '--only', 'bigip-1', '--yes'])).toEndWith(0);
    expect(await site.run(SAVE)).toEndWith(2);
    expect(await site.run(APPLY)).toEndWith(0);

    annotateNode(publicIp, '10.1.10.9');
    expect(await site.run(SAVE)).toEndWith(2);
    annotateNode(publicIp, '10.1.10.8');
    expect(await site.run(APPLY)).toEndWith(1, { stderr: ['stale', 'Node bigip-1'] });
    annotateNode(publicIp, '10.1.10.9');
    expect(await site.run(APPLY)).toEndWith(0);

    editFile(site, 'flannel-bigip.yaml', '10.244.100.0', '10.244.101.0');
    expect(await site.run(SAVE)).toEndWith(2);
    annotateNode('example.com/heartbeat', '1');
    expect(await site.run([...APPLY, '--confirm', 'site-b'])).toEndWith(0);
    expect(api.store.get('bigip-1')).toMatchObject({ spec: { podCIDR: '10.244.101.0/24' } });
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['No changes.'] });
  });
});

describe('a run that continues although the BIG-IP lacks the declared self IP', () => {
  const LAST_LINE = 'The run continued despite 1 error in the plan (local-address-no-self-ip).';
  const getLastLine = (text: string) => text.trimEnd().split('\n').at(-1);

  it('says so in its last line, with or without a saved plan, changes or JSON output', async () => {
    const device = await startDevice({ underlay: '10.1.10.9/24' });
    const site = createCalicoSite([device]);
    await site.run(SAVE);

    for (const args of [['apply', '--dry-run'], APPLY, ['apply', '--yes']]) {
      const result = await site.run(args);
      expect(result).toEndWith(0, { stderr: '' });
      expect(getLastLine(result.stdout)).toBe(LAST_LINE);
    }
    expect(listRoutes(device)).toEqual(CALICO_ROUTES);

    const { stdout, stderr } = await site.run(['apply', '--yes', '-o', 'json']);
    expect(JSON.parse(stdout).problems).toMatchObject([{ severity: 'error' }]);
    expect(getLastLine(stderr)).toBe(LAST_LINE);
  });
});
