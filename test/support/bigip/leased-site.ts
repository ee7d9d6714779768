/** A site with one node and BIG-IPs in VXLAN mode, whose leases are in a real etcd or on a fake API server. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, expect, onTestFinished } from 'vitest';
import { BACKEND_DATA, PUBLIC_IP } from '../../../src/core/flannel/annotations.ts';
import { BIGIP_LEASE_KEY, buildFlannelKeys } from '../etcd/etcd-site.ts';
import { createEtcdTestClient } from '../etcd/test-client.ts';
import { useEtcd } from '../etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../kubernetes/api-server.ts';
import { leaseNode } from '../kubernetes/nodes.ts';
import { useWatchedSites } from '../kubernetes/watched-site.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader } from '../sites.ts';
import type { BigIpSimulator } from './device.ts';
import { BigIpSite, TUNNEL_MACS } from './site.ts';
import { useBigipSimulators } from './use-simulators.ts';

export const [MAC = '', OLD_MAC = '', PEER_MAC = ''] = TUNNEL_MACS;
export const IP = '10.1.10.245';
export const PEER_IP = '10.1.10.246';
export const TYPO = '10.1.10.254';
export const SUCCESSOR = { publicIP: PEER_IP, vtepMAC: PEER_MAC };
export const WITHHELD = '"risk":"address-unconfirmed"';
export const WRITE = '"action":';
export const LEASE_STORES = ['etcd', 'kubernetes'] as const;

type LeaseStore = (typeof LEASE_STORES)[number];
type Watch = Awaited<ReturnType<ReturnType<typeof useWatchedSites>['startWatch']>>;

interface DoctorCheck {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly advice?: string;
  readonly fix: readonly string[];
}

/** Returns the keys that give an entry an account on a BIG-IP. */
export const manage = ({ url, ca }: BigIpSimulator) => ({
  management: { url, ca },
  vtepMAC: 'device',
});

/** Gives the tunnel the simulator's next MAC. */
export function recreateTunnel(device: BigIpSimulator): void {
  const [tunnel = {}] = device
    .list('net/tunnels/tunnel')
    .filter(({ name }) => name === 'fl-tunnel');
  device.drop('net/tunnels/tunnel/~Common~fl-tunnel');
  device.put('net/tunnels/tunnel', tunnel);
}

/** Starts etcd for a test file. `useSite` creates a new site before each test of a `describe` block. */
export function useLeasedSites() {
  const etcd = useEtcd();
  const etcdClient = createEtcdTestClient(etcd, 'v3');
  const startDevice = useBigipSimulators();
  const { startWatch } = useWatchedSites();
  const startPeer = () => startDevice({ underlay: `${PEER_IP}/24`, macs: [PEER_MAC], macDelay: 0 });

  function useSite(store: LeaseStore) {
    const state = {} as { api: ApiServer; device: BigIpSimulator; site: BigIpSite; watch: Watch };
    let kubeconfig: string;

    beforeEach(async () => {
      await etcdClient.fill(buildFlannelKeys({ 23: 151 }));
      const api = await startApiServer([leaseNode(151, 23)]);
      onTestFinished(() => api.stop());
      kubeconfig = api.kubeconfig('admin');
      const device = await startDevice({ macDelay: 0 });
      Object.assign(state, { api, device, site: new BigIpSite([device]) });
    });

    /** Each entry overrides the keys of one BIG-IP without an account. */
    function writeSite(entries: readonly object[], file = 'flannel-bigip.yaml'): void {
      const bigips = entries.map((entry, index) => ({
        name: `bigip-${index + 1}`,
        subnet: `10.244.${100 + index}.0/24`,
        selfIP: `10.244.${100 + index}.1`,
        publicIP: IP,
        vtepMAC: MAC,
        ...entry,
      }));
      const leaseStore =
        store === 'etcd'
          ? `etcd: ${JSON.stringify({ endpoints: etcd.endpoints, api: 'v3' })}\nnetwork: ${CONFIG_VALUE}`
          : `subnetManager: kubernetes\nkubernetes: { kubeconfig: "${kubeconfig}" }\nnetwork: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }`;
      const text = `${siteFileHeader('prod')}${leaseStore}\nbigips: ${JSON.stringify(bigips)}\n`;
      writeFileSync(path.join(state.site.folder, file), text);
    }

    /** Applies and confirms the entries from `new.yaml`, so that the default site file stays as it is. */
    async function apply(entries: readonly object[], ...flags: string[]) {
      writeSite(entries, 'new.yaml');
      const args = ['apply', '-f', 'new.yaml', '--confirm', 'prod', ...flags];
      const result = await state.site.run(args);
      expect(result).toEndWith(0);
      return result;
    }

    async function setUp(entries: readonly object[]): Promise<void> {
      await apply(entries);
      writeSite(entries);
    }

    async function startWatchOnSite(...flags: string[]): Promise<void> {
      state.watch = await startWatch(state.site, ...flags);
    }

    async function start(...flags: string[]): Promise<void> {
      await startWatchOnSite(...flags);
      await state.watch.untilLogged(`Connected to ${store}`);
    }

    async function readLease(): Promise<string> {
      if (store === 'etcd') return (await etcdClient.all())[BIGIP_LEASE_KEY]?.value ?? '';
      const node = state.api.store.all().find(({ metadata }) => metadata.name === 'bigip-1');
      return JSON.stringify(node) ?? '';
    }

    /** Returns the IP and MAC to which the nodes send, or null if the lease is missing. */
    async function readAddresses(): Promise<[ip: string, mac: string] | null> {
      const text = await readLease();
      if (text === '') return null;
      const lease = JSON.parse(text);
      if (store === 'etcd') return [lease.PublicIP, lease.BackendData.VtepMAC];
      const { annotations } = lease.metadata;
      return [annotations[PUBLIC_IP], JSON.parse(annotations[BACKEND_DATA]).VtepMAC];
    }

    async function readList(): Promise<unknown> {
      const lease = JSON.parse(await readLease());
      if (store === 'etcd') return lease.Replaced;
      const annotation = lease.metadata.annotations['flannel-bigip/replaced'];
      return annotation && JSON.parse(annotation);
    }

    /** Changes the lease as another client would. */
    async function writeLease(ip: string, VtepMAC: string): Promise<void> {
      if (store === 'etcd') {
        await etcdClient.put(BIGIP_LEASE_KEY, nodeLease(ip, VtepMAC));
        return;
      }
      const { metadata, ...node } = state.api.store.get('bigip-1');
      const address = { [PUBLIC_IP]: ip, [BACKEND_DATA]: JSON.stringify({ VtepMAC }) };
      const annotations = { ...metadata.annotations, ...address };
      state.api.store.update({ ...node, metadata: { ...metadata, annotations } });
    }

    async function deleteLease(): Promise<void> {
      if (store === 'etcd') await etcdClient.remove(BIGIP_LEASE_KEY);
      else state.api.store.remove('bigip-1');
    }

    /** Gives the tunnel the node's FDB record, without which the diagnosis fails. */
    function writeCisRecord(): void {
      const record = { name: '5a:7d:2e:91:00:97', endpoint: '10.1.10.151' };
      state.device.put('net/fdb/tunnel/~Common~fl-tunnel/records', record);
    }

    /** Runs the checks of `doctor` that do not concern this host. */
    async function runDoctor() {
      const parts = `${leaseTarget},bigip`;
      const { code, stdout } = await state.site.run(['doctor', '--only', parts, '-o', 'json']);
      const checks: DoctorCheck[] = JSON.parse(stdout).checks;
      const leaseCheckId = store === 'etcd' ? 'etcd-bigip-lease' : 'nodes-annotations';
      return { code, checks, leaseCheck: checks.find(({ id }) => id === leaseCheckId) };
    }

    const untilLease = (ip: string, mac: string) =>
      state.watch.until(`${ip} and ${mac}`, async () => {
        const addresses = await readAddresses();
        return addresses?.[0] === ip && addresses[1] === mac;
      });
    const untilReady = () =>
      state.watch.until('readiness', async () => (await state.watch.fetchReadiness()).ok);

    async function expectWithheld(count = 1): Promise<void> {
      const { watch } = state;
      await watch.untilMetric(`leases_left ${count}`);
      await watch.untilLogged('Failed to reconcile');
      expect((await watch.fetchReadiness()).status).toBe(503);
      expect(watch.listRecords(WRITE)).toEqual([]);
    }

    /** The value of `--only` that selects the store of the leases. */
    const leaseTarget = store === 'etcd' ? 'etcd' : 'nodes';

    return Object.assign(state, {
      apply,
      deleteLease,
      expectWithheld,
      leaseTarget,
      readAddresses,
      readLease,
      readList,
      runDoctor,
      setUp,
      start,
      startWatch: startWatchOnSite,
      untilLease,
      untilReady,
      writeCisRecord,
      writeLease,
      writeSite,
    });
  }

  return { etcdClient, startDevice, startPeer, useSite };
}
