/** Runs `watch` on a site with static routes, whose Nodes are on a fake API server. */
import { afterEach, expect } from 'vitest';
import type { BigIpSimulator } from '../bigip/device.ts';
import { BigIpSite } from '../bigip/site.ts';
import { useWatch } from '../cli/watch.ts';
import { freePorts } from '../network/ports.ts';
import { siteFileHeader } from '../sites.ts';
import { type ApiServer, startApiServer } from './api-server.ts';
import type { NodeObject } from './node-store.ts';
import { leaseNode } from './nodes.ts';

/** One line of the JSON log of `watch`. */
type LogRecord = Readonly<Record<string, string | undefined>> & { readonly msg: string };

const createDefaultNodes = () => [leaseNode(151, 23), leaseNode(152, 61), leaseNode(153, 77)];

/** Returns functions that create a site and start `watch` on it. `watch` and the API server are stopped after each test. */
export function useWatchedSites() {
  const servers: ApiServer[] = [];
  afterEach(async () => {
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });
  const startInProcess = useWatch();

  /** Creates a site without changing its BIG-IPs. By default, the Nodes 151 to 153 have the subnets 23, 61 and 77. */
  async function createSite(
    devices: readonly BigIpSimulator[],
    nodes: readonly NodeObject[] = createDefaultNodes(),
  ) {
    const server = await startApiServer(nodes);
    servers.push(server);
    const site = new BigIpSite(devices, { 'flannel-bigip.yaml': renderSiteFile(devices, server) });
    return { site, server };
  }

  /** Creates a site in which the BIG-IPs have routes to the Nodes. */
  async function createRoutedSite(...args: Parameters<typeof createSite>) {
    const created = await createSite(...args);
    expect(await created.site.run(['apply', '--yes'])).toEndWith(0);
    return created;
  }

  async function startWatch(site: BigIpSite, ...flags: string[]) {
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const args = ['watch', '--listen', address, '--log-format', 'json', ...flags];
    const watch = startInProcess(args, { cwd: site.folder, env: site.env });

    const listRecords = (text: string): LogRecord[] =>
      watch
        .stderr()
        .split('\n')
        .filter((line) => line.includes(text))
        .map((line) => JSON.parse(line));
    const until: typeof watch.clock.advanceUntil = (description, condition) =>
      watch.clock.advanceUntil(description, condition).catch((cause: unknown) => {
        throw new Error(`watch logged:\n${watch.stderr()}`, { cause });
      });
    const fetchMetrics = async () => (await fetch(`http://${address}/metrics`)).text();
    return {
      ...watch,
      until,
      fetchMetrics,
      /** Lists the log records that contain a text. */
      listRecords,
      /** Returns the first log record that contains a text, as soon as there is one. */
      untilLogged: (text: string) => until(text, () => listRecords(text)[0]),
      untilMetric: (line: string) =>
        until(line, async () => (await fetchMetrics()).includes(`flannel_bigip_${line}\n`)),
      fetchReadiness: () => fetch(`http://${address}/readyz`),
      fetchPage: async () => (await fetch(`http://${address}/`)).text(),
    };
  }

  return { createSite, createRoutedSite, startWatch };
}

function renderSiteFile(devices: readonly BigIpSimulator[], server: ApiServer): string {
  const bigips = devices.map(
    ({ url, ca }, i) =>
      `  - { name: bigip-${i + 1}, mode: static-routes, publicIP: 10.1.10.${245 + i}, management: { url: "${url}", ca: "${ca}" } }`,
  );
  return `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${server.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
${bigips.join('\n')}
`;
}

/** Replaces all Nodes without a watch event, as a restored snapshot does. Clients must list the Nodes again. */
export async function replaceNodes(server: ApiServer, nodes: readonly NodeObject[]): Promise<void> {
  await server.goOffline();
  for (const { metadata } of server.store.all()) server.store.remove(metadata.name);
  for (const node of nodes) server.store.create(node);
  server.store.compact();
  await server.listen();
}

function findRoute(device: BigIpSimulator, subnet: number) {
  return device.list('net/route').find(({ network }) => network === `10.244.${subnet}.0/24`);
}

/** Deletes the route to 10.244.N.0/24, as another client would. */
export function deleteRoute(device: BigIpSimulator, subnet: number): void {
  const route = findRoute(device, subnet);
  if (route === undefined) throw new Error(`The BIG-IP has no route to the subnet ${subnet}.`);
  device.drop(`net/route/${String(route['fullPath']).replaceAll('/', '~')}`);
}

/** Returns the gateway of the route to 10.244.N.0/24, or undefined if there is no such route. */
export function findGateway(device: BigIpSimulator, subnet: number): unknown {
  return findRoute(device, subnet)?.['gw'];
}

/** Creates or replaces the pool `pool-N`, which has one member in 10.244.N.0/24. An `unchecked` member has no monitor. */
export function setMemberState(
  device: BigIpSimulator,
  subnet: number,
  state: 'up' | 'down' | 'unchecked',
): void {
  const address = `10.244.${subnet}.5`;
  const members = [{ name: `${address}:80`, address, state }];
  device.put('ltm/pool', { name: `pool-${subnet}`, members });
}
