import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatListChangesAsJsonLines } from '../../src/commands/list/output/lease-events.ts';
import { diffLeaseListings } from '../../src/commands/list/pure/list-changes.ts';
import { cutoverToJson } from '../../src/commands/migrate/output/cutover.ts';
import { pinResultsToJson } from '../../src/commands/node/output/pin.ts';
import { createWatchMetrics } from '../../src/commands/watch/status/metrics.ts';
import { BACKEND_DATA, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, bigipStoreJson, TUNNEL_MACS } from '../support/bigip/site.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { buildSnapshot, listEtcdLeases, node, PREFIX } from '../unit/snapshots.ts';

/** The fields that programs read from the last release. For each document, it maps the path of an object to the names of its fields. */
const RELEASED: Record<string, Record<string, string>> = JSON.parse(
  readFileSync('test/released/json-fields.json', 'utf8'),
);

let device: BigIpSimulator;
let cluster: ApiServer;
let site: BigIpSite;

beforeAll(async () => {
  device = await startBigIp({ macs: TUNNEL_MACS });
  cluster = await startApiServer([151, 152, 153].map((number) => nodeObject(number)));
  site = new BigIpSite([device], {
    'flannel-bigip.yaml': `${bigipSiteYaml([device])}kubernetes: { kubeconfig: ${cluster.kubeconfig('admin')} }\n`,
    'store.json': bigipStoreJson({ '10.244.100.0': '00:0c:29:2e:db:99' }),
    'bad.json': '{"Network":"10.244.0.0/16","SubnetMn":"10.244.0.0"}',
  });
  expect(await site.run(['backup'])).toEndWith(0);
});
afterAll(() => Promise.all([device.stop(), cluster.stop()]));

async function written(line: string) {
  const { stdout } = await site.run(line.split(' '));
  return JSON.parse(stdout);
}

/** Every field of a document, as `changes[] action`. */
function listFields(value: unknown, parentPath = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listFields(item, `${parentPath}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, member]) => [
    `${parentPath} ${name}`,
    ...listFields(member, parentPath === '' ? name : `${parentPath}.${name}`),
  ]);
}

function expectReleased(name: string, document: unknown): void {
  const fields = new Set(listFields(document));
  const released = Object.entries(RELEASED[name] ?? {}).flatMap(([parentPath, names]) =>
    names.split(' ').map((field) => `${parentPath} ${field}`),
  );
  expect(released).not.toEqual([]);
  expect(released.filter((field) => !fields.has(field))).toEqual([]);
}

it.each([
  ['apply', 'diff -o json'],
  ['apply', 'apply --dry-run -o json'],
  ['remove', 'remove 10.244.100.0/24 --dry-run -o json'],
  ['list', 'list -o json'],
  ['doctor', 'doctor --only etcd,nodes,bigip -o json'],
  ['backup', 'backup kept.json -o json'],
  ['show', 'show kept.json -o json'],
  ['backup list', 'backup list -o json'],
  ['backup list', 'backup prune --keep 0 --dry-run -o json'],
  ['validate', 'validate bad.json -o json'],
  ['sarif', 'validate bad.json -o sarif'],
  ['service status', 'node service status -o json'],
])('keeps the JSON fields that %s has in the last release: %s', async (name, line) => {
  expectReleased(name, await written(line));
});

const DEVICE = {
  ...{ mac: '5a:7d:2e:91:0c:44', vni: 1, port: 8472, interface: 'eth0', local: '10.1.10.151' },
  ...{ learning: false, gbp: false, mtu: null },
};
const PINNED = [
  { do: 'create', device: DEVICE, movedFrom: null },
  { do: 'set-mac', device: DEVICE, from: '5a:7d:2e:91:0c:45' },
] as const;

const NODE = {
  subnet: '10.244.23.0/24',
  publicIP: '10.1.10.151',
  state: 'copied',
  ttl: 9,
} as const;
const CUTOVER = { from: 'v2', to: 'v3', prefix: PREFIX, isPrepared: true, shortest: 9 } as const;

const LISTED = listEtcdLeases(buildSnapshot({ leases: [node(1)] }));

it.each([
  [
    'pin-mac',
    pinResultsToJson(
      PINNED.map((step) => ({ name: 'flannel.1', family: 'ipv4', step })),
      '/x',
      true,
    ),
  ],
  ['migrate --cutover', cutoverToJson({ ...CUTOVER, nodes: [NODE], excluded: [] })],
  [
    'list --watch',
    formatListChangesAsJsonLines(diffLeaseListings(null, LISTED), String)
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ],
  [
    'metrics',
    Object.fromEntries(createWatchMetrics().registry.getMetricsAsArray().map(formatMetric)),
  ],
])('keeps the fields that %s has in the last release', (name, document) => {
  expectReleased(name, document);
});

/** The name of a metric with its labels. */
function formatMetric(metric: { readonly name: string; readonly labelNames?: readonly string[] }) {
  return [`${metric.name}{${metric.labelNames?.join(',')}}`, null];
}

it('reports what apply has written to each system, and the backups', async () => {
  const applied = await written('apply --yes -o json');

  const done = { status: 'done', error: null };
  expect(applied).toMatchObject({
    outcome: 'applied',
    places: [
      { name: 'etcd', at: `file ${site.folder}/store.json, prefix ${PREFIX}` },
      { name: 'bigip-1', at: device.url },
      { name: 'nodes', at: `Kubernetes at ${cluster.url}` },
    ],
    changes: [
      { ...done, place: 'bigip-1', target: 'profile', object: '/Common/fl-vxlan' },
      { ...done, place: 'bigip-1', target: 'tunnel', before: null, after: { key: 1 } },
      { ...done, place: 'bigip-1', target: 'self-ip', action: 'create' },
      { ...done, place: 'bigip-1', target: 'saved-config' },
      {
        ...done,
        place: 'etcd',
        object: `${PREFIX}/subnets/10.244.100.0-24`,
        about: 'bigip-1',
        before: { BackendData: { VtepMAC: '00:0c:29:2e:db:99' } },
        after: { BackendData: { VtepMAC: '00:0c:29:2e:db:2e' } },
      },
      {
        ...done,
        place: 'nodes',
        object: 'node-151',
        before: null,
        after: { [BACKEND_DATA]: '{"VtepMAC":"5a:7d:2e:91:0c:44"}', [PUBLIC_IP]: '10.1.10.151' },
      },
      { ...done, place: 'nodes', object: 'node-152' },
    ],
    problems: [{ rule: 'node-without-lease', place: 'nodes', object: 'node-153' }],
    backups: [/Z-bigip-1\.json$/, /Z-\d+\.json$/, /Z-nodes\.json$/].map((name) =>
      expect.stringMatching(name),
    ),
  });
  for (const file of applied.backups) expect(file).toContain(path.join(site.folder, 'state'));
  expect((await written('diff -o json')).changes).toEqual([]);
});
