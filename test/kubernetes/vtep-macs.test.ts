import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { BACKEND_DATA, buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { setMemberState } from '../support/kubernetes/watched-site.ts';
import { freePorts } from '../support/network/ports.ts';
import { CONFIG_VALUE, ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const NODE_NUMBERS = [21, 22, 23];
const workingMac = (n: number) => `5a:7d:2e:91:0c:${n}`;
const oldMac = (n: number) => `5a:7d:2e:91:00:${n}`;

let api: ApiServer;
const etcd = useEtcd({ v2: true });
const startDevice = useBigipSimulators();
afterEach(() => api.stop());
const startWatch = useWatch();

/** Starts three annotated Nodes with their leases, and a BIG-IP with a tunnel and a member that is up on each Node. */
async function startSite(store: 'v2' | 'v3', { cis }: { cis: boolean }) {
  const client = createEtcdTestClient(etcd, store);
  const putLease = (n: number, mac: string) =>
    client.put(`${ETCD_PREFIX}/subnets/10.244.${n}.0-24`, nodeLease(`10.1.10.${n}`, mac), 3600);
  await emptyBothStores(etcd);
  await client.fill({
    [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
    [`${ETCD_PREFIX}/subnets/10.244.100.0-24`]: { value: LEASE_VALUE, expires: false },
  });
  for (const n of NODE_NUMBERS) await putLease(n, workingMac(n));
  api = await startApiServer(NODE_NUMBERS.map((n) => buildAnnotatedNode(n, workingMac(n))));

  const device = await startDevice();
  const cisEntries = {
    records: Object.fromEntries(NODE_NUMBERS.map((n) => [workingMac(n), `10.1.10.${n}`])),
    arp: Object.fromEntries(NODE_NUMBERS.map((n) => [`10.244.${n}.5`, workingMac(n)])),
  };
  configureVxlanManually(device, cis ? cisEntries : {});
  for (const n of NODE_NUMBERS) setMemberState(device, n, 'up');

  const siteText = bigipSiteYaml([device])
    .replace('file:store.json', etcd.endpoints[0] ?? '')
    .replace('    management:', `    cis: ${cis}\n    management:`);
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': siteText });
  const flags = ['--etcd-api', store, '--kubeconfig', api.kubeconfig('annotator')];
  return {
    device,
    putLease,
    apply: (...args: string[]) => site.run(['apply', '--yes', ...flags, ...args]),
    watch: (...args: string[]) =>
      startWatch(['watch', ...flags, ...args], { cwd: site.folder, env: site.env }),
  };
}

const buildAnnotatedNode = (n: number, mac: string) =>
  nodeObject(n, { annotations: buildFlannelAnnotations(`10.1.10.${n}`, mac) });
const isAnnotatedWith = (n: number, mac: string) =>
  api.store.get(`node-${n}`).metadata.annotations?.[BACKEND_DATA]?.includes(mac) ?? false;
const getEndpoint = (device: BigIpSimulator, mac: string) =>
  device.list('net/fdb/tunnel/~Common~fl-tunnel/records').find(({ name }) => name === mac)?.[
    'endpoint'
  ];

describe.each(['v2', 'v3'] as const)('a pinned MAC with two leases in etcd %s', (store) => {
  it('follows the newer lease once the old members are down, despite restarts and renewals', async () => {
    const { device, putLease, apply, watch } = await startSite(store, { cis: false });
    const mac = workingMac(22);
    expect(await apply('--only', 'bigip')).toEndWith(0);

    const first = watch('--only', 'bigip');
    await putLease(12, mac);
    await first.clock.advanceUntil('the warning', () => first.stderr().includes('same VTEP MAC'));
    await first.stop();
    expect(device.list('net/route').map(({ network }) => network)).toContain('10.244.12.0/24');
    expect(getEndpoint(device, mac)).toBe('10.1.10.22');

    await putLease(22, mac);
    const second = watch('--only', 'bigip');
    await second.clock.advanceUntil('the warning', () => second.stderr().includes('same VTEP MAC'));
    setMemberState(device, 22, 'down');
    await second.clock.advanceUntil('the move', () => getEndpoint(device, mac) === '10.1.10.12');
    await second.stop();

    await putLease(22, mac);
    expect(await apply('--only', 'bigip')).toEndWith(0);
    expect(getEndpoint(device, mac)).toBe('10.1.10.12');
  });
});

describe('with CIS, leases that were restored with old MACs', () => {
  async function startRestoredSite() {
    const site = await startSite('v3', { cis: true });
    for (const n of NODE_NUMBERS) await site.putLease(n, oldMac(n));
    return site;
  }

  it('need a confirmation for apply while members are up', async () => {
    const { device, apply } = await startRestoredSite();
    const refused = await apply();
    expect(refused.code).not.toBe(0);
    expect(refused.stdout + refused.stderr).toContain('would get another VTEP MAC');
    expect(isAnnotatedWith(21, workingMac(21))).toBe(true);

    for (const n of NODE_NUMBERS) setMemberState(device, n, 'down');
    expect(await apply()).toEndWith(0);
    expect(isAnnotatedWith(21, oldMac(21))).toBe(true);
  });

  it('are withheld by watch for each Node until its members are down or its lease changes', async () => {
    const { device, putLease, watch } = await startRestoredSite();
    const [port] = await freePorts(1);
    const fetchText = async (page: string) =>
      (await fetch(`http://127.0.0.1:${port}${page}`)).text();
    const running = watch('--listen', `127.0.0.1:${port}`);
    const warning = 'Withholding Node annotations that would move live traffic';
    await waitUntil('the warning', () => running.stderr().includes(warning));
    expect(running.stderr()).toContain('risk=members-redirected place=nodes');
    expect(await fetchText('/metrics')).toContain('withheld_changes{bigip="bigip-1"} 3');
    expect(await fetchText('/')).toContain(warning);

    setMemberState(device, 21, 'down');
    const downAt = running.clock.monotonicMs();
    running.clock.advance(4_000);
    await waitUntil('the annotation', () => isAnnotatedWith(21, oldMac(21)));
    expect(running.clock.monotonicMs() - downAt).toBeLessThan(10_000);

    await putLease(22, oldMac(99));
    await waitUntil('the annotation', () => isAnnotatedWith(22, oldMac(99)));
    expect(isAnnotatedWith(23, workingMac(23))).toBe(true);
  });

  it.each(['role', 'hang'] as const)(
    'are copied by watch if a read of the pools fails with %s',
    async (answer) => {
      const { device, watch } = await startRestoredSite();
      device.fail({ path: 'ltm/pool', answer, times: 100 });
      watch('--timeout', '10m');
      await waitUntil('the annotation', () => isAnnotatedWith(21, oldMac(21)));
    },
  );
});

it('with CIS, watch takes the entries for the MAC that a Node keeps after a restore as right', async () => {
  const { putLease, watch } = await startSite('v3', { cis: true });
  await putLease(21, oldMac(21));
  api.store.update(buildAnnotatedNode(21, oldMac(21)));
  const snapshot = path.join(temporaryFolder(), 'snapshot.db');
  etcd.etcdctl(3, 'snapshot', 'save', snapshot);
  const [port] = await freePorts(1);
  const running = watch('--listen', `127.0.0.1:${port}`);
  await waitUntil('the first read', () => running.stderr().includes('Connected to etcd'));
  await putLease(21, workingMac(21));
  await waitUntil('the new MAC', () => isAnnotatedWith(21, workingMac(21)));
  await running.clock.advanceUntil('the first reads', () => running.stderr().includes('In sync'));

  await etcd.restore(snapshot);
  const page = await running.clock.advanceUntil('the warning', async () => {
    const html = await (await fetch(`http://127.0.0.1:${port}/`)).text();
    return html.includes('Restart flanneld on node-21') && html;
  });
  // The only problems are the fallen revision and the kept MAC.
  expect(page).toContain('Results: 1 failure, 1 warning,');
  expect(isAnnotatedWith(21, workingMac(21))).toBe(true);

  // CIS writes no ARP entries for any node while a Node has no MAC.
  api.store.update(nodeObject(21));
  await waitUntil('the annotation', () => isAnnotatedWith(21, oldMac(21)));
});

it('with CIS, watch follows a lease event and reverts an edited annotation while members are up', async () => {
  const { putLease, watch } = await startSite('v3', { cis: true });
  const running = watch();
  await waitUntil('the first reads', () => running.stderr().includes('In sync'));

  await putLease(21, oldMac(21));
  await waitUntil('the annotation', () => isAnnotatedWith(21, oldMac(21)));
  // The BIG-IP still uses this MAC.
  api.store.update(buildAnnotatedNode(21, workingMac(21)));
  await waitUntil('the reverted annotation', () => isAnnotatedWith(21, oldMac(21)));
  expect(running.stderr()).not.toContain('Withholding');
});
