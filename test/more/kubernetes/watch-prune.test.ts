import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import type { BigIpSimulator } from '../../support/bigip/device.ts';
import { configureVxlanManually } from '../../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
} from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { useWatch } from '../../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../../support/kubernetes/api-server.ts';
import { leaseNode } from '../../support/kubernetes/nodes.ts';
import { freePorts } from '../../support/network/ports.ts';
import { siteFileHeader } from '../../support/sites.ts';

const startDevice = useBigipSimulators();
const STALE_NETWORK = '10.244.77.0/24';
let api: ApiServer | undefined;
afterEach(async () => {
  await api?.stop();
  api = undefined;
});

const startInProcess = useWatch();

const hasStaleRoute = (device: BigIpSimulator) =>
  device.list('net/route').some(({ network }) => network === STALE_NETWORK);

async function startWatch(site: BigIpSite, ...flags: string[]) {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const watch = startInProcess(['watch', '--listen', address, '--log-format', 'json', ...flags], {
    cwd: site.folder,
    env: site.env,
  });
  const { clock } = watch;
  const untilLogged = (text: string) =>
    clock.advanceUntil(text, () => watch.stderr().includes(text));
  const untilMetric = (line: string) =>
    clock.advanceUntil(line, async () =>
      (await (await fetch(`http://${address}/metrics`)).text()).includes(`flannel_bigip_${line}\n`),
    );
  const listDeletions = () =>
    watch
      .stderr()
      .split('\n')
      .filter((line) => line.includes('"msg":"Deleted '))
      .map((line) => JSON.parse(line) as { place: string; backup: string });
  return { clock, untilLogged, untilMetric, listDeletions };
}

/** Creates a site in which the BIG-IPs have routes to three Nodes. `node-153` has the subnet `STALE_NETWORK`. */
async function createRoutedSite(devices: readonly BigIpSimulator[]) {
  const server = await startApiServer([leaseNode(151, 23), leaseNode(152, 61), leaseNode(153, 77)]);
  api = server;
  const bigips = devices.map(
    ({ url, ca }, i) =>
      `  - { name: bigip-${i + 1}, mode: static-routes, publicIP: 10.1.10.${245 + i}, management: { url: "${url}", ca: "${ca}" } }`,
  );
  const site = new BigIpSite(devices, {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${server.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
${bigips.join('\n')}
`,
  });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  return { site, server };
}

it('prunes an HA pair, standby first, once the pool members are down and without any event', async () => {
  const active = await startDevice({ hostname: 'a', peer: 'b', failoverState: 'active' });
  const standby = await startDevice({
    hostname: 'b',
    peer: 'a',
    failoverState: 'standby',
    underlay: '10.1.10.246/24',
  });
  const { site, server } = await createRoutedSite([active, standby]);
  const setMemberState = (state: string) =>
    active.put('ltm/pool', {
      name: 'web',
      members: [{ name: '10.244.77.5:80', address: '10.244.77.5', state }],
    });
  setMemberState('up');
  server.store.remove('node-153');

  const watch = await startWatch(site, '--prune-after', '300ms');
  await watch.untilLogged('Postponed pruning stale routes on bigip-2');
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
  await watch.untilMetric('ready 1');
  expect([active, standby].map(hasStaleRoute)).toEqual([true, true]);

  setMemberState('down');
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 0');
  expect([active, standby].map(hasStaleRoute)).toEqual([false, false]);
  const deletions = watch.listDeletions();
  expect(deletions.map(({ place }) => place)).toEqual(['bigip-2', 'bigip-1']);
  for (const { backup } of deletions) expect(readFileSync(backup, 'utf8')).toContain(STALE_NETWORK);
  await watch.clock.advanceUntil('the configuration to be saved', () => active.saves > 1);
});

it('does not prune on the basis of its watch if the Nodes cannot be listed', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const watch = await startWatch(site, '--prune-after', '50ms');
  await watch.untilLogged('In sync with the site file');

  server.fail({ verb: 'list', times: 1000, answer: 403 });
  server.store.remove('node-153');

  await watch.untilLogged('Failed to read from Kubernetes');
  expect(hasStaleRoute(device)).toBe(true);
});

it('keeps the route of a Node that exists although the watch has not reported it', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.create(leaseNode(154, 88));
  const watch = await startWatch(site, '--prune-after', '50ms');
  await watch.untilMetric('nodes 4');
  await watch.untilLogged('In sync with the site file');

  // Lists now include node-153, while the open watch reports that it is gone.
  server.lists.set('/api/v1/nodes', [leaseNode(151, 23), leaseNode(152, 61), leaseNode(153, 77)]);
  server.store.remove('node-153');
  server.store.remove('node-154');

  await watch.untilLogged('Deleted /Common/flannel-site-b-10.244.88.0-24');
  expect(hasStaleRoute(device)).toBe(true);
});

it.each([
  [[], 'has stale routes'],
  [['--prune-after', '50ms', '--dry-run'], 'Would delete /Common/flannel-site-b-10.244.77.0-24'],
])('counts a stale route and keeps it with the flags %j', async (flags, message) => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.remove('node-153');

  const watch = await startWatch(site, ...flags);
  await watch.untilLogged(message);
  await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
  expect(hasStaleRoute(device)).toBe(true);
});

it('prunes the tunnel entries of a lease that was deleted from etcd', async () => {
  const device = await startDevice();
  configureVxlanManually(device);
  const site = new BigIpSite([device], {
    'flannel-bigip.yaml': bigipSiteYaml([device]).replace('    management:', '    cis: false\n$&'),
  });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  writeFileSync(`${site.folder}/store.json`, bigipStoreJson({}, DEFAULT_TEST_NODES.slice(0, 1)));

  const watch = await startWatch(site, '--only', 'bigip', '--prune-after', '50ms');
  await watch.clock.advanceUntil('three deletions', () => watch.listDeletions().length === 3);

  const collections = ['net/route', 'net/arp', 'net/fdb/tunnel/~Common~fl-tunnel/records'];
  expect(collections.map((collection) => device.list(collection).length)).toEqual([1, 1, 1]);
});

it.each(['0', 'soon'])('rejects --prune-after %s', async (duration) => {
  expect(await new BigIpSite([]).run(['watch', '--prune-after', duration])).toEndWith(64);
});
