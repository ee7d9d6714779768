/** Tests how `watch` reconciles a BIG-IP's Node, with a real API server. The BIG-IP is polled only when a test skips ahead. */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { BACKEND_DATA, BACKEND_TYPE, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { holdNextRequest } from '../support/bigip/held-requests.ts';
import { BigIpSite, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const [MAC = '', NEW_MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const IP = '10.1.10.245';
const PEER_IP = '10.1.10.246';
const NEW_IP = '10.1.10.247';
const TYPO = '10.1.10.254';
const NAT_IP = '192.0.2.45';
const MOVED_ANNOTATIONS = {
  [PUBLIC_IP]: NEW_IP,
  [BACKEND_DATA]: JSON.stringify({ VtepMAC: NEW_MAC }),
};
const NODES = '/api/v1/nodes';
const POLL_INTERVAL_MS = 3_600_000;

const WITHHELD = 'Failed to reconcile the Node of bigip-1';
const UNREADABLE = 'Failed to read from bigip-1';
const WAITING = 'Waiting for bigip-1';
const MAY_LOSE_PODS = 'may no longer reach any pod';
const NODE_WRITE = '"place":"nodes","action"';

describe("watch and a BIG-IP's Node", requirePrograms('kube-apiserver'), () => {
  const etcd = useEtcd();
  const startDevice = useBigipSimulators();
  const { startWatch } = useWatchedSites();
  let cluster: LabCluster;
  let device: BigIpSimulator;
  let site: BigIpSite;
  let watch: Awaited<ReturnType<typeof startWatch>>;

  const manage = ({ url, ca }: BigIpSimulator) => ({ management: { url, ca } });

  /** Each entry overrides the keys of one BIG-IP. */
  function writeSite(entries: readonly object[], file = 'flannel-bigip.yaml'): void {
    const bigips = entries.map((entry, index) => ({
      name: `bigip-${index + 1}`,
      subnet: `10.244.${100 + index}.0/24`,
      selfIP: `10.244.${100 + index}.1`,
      publicIP: IP,
      ...manage(device),
      ...entry,
    }));
    const text = `${siteFileHeader('prod')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${cluster.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: ${JSON.stringify(bigips)}
`;
    writeFileSync(path.join(site.folder, file), text);
  }

  /** Applies a site file that `watch` does not read. */
  function runApply(entries: readonly object[], ...flags: string[]) {
    writeSite(entries, 'new.yaml');
    return site.run(['apply', '-f', 'new.yaml', '--replace', '--confirm', 'prod', ...flags]);
  }

  const applyCopy = async (entries: readonly object[]) =>
    expect(await runApply(entries)).toEndWith(0);
  const applyToDeviceOnly = async (entries: readonly object[]) =>
    expect(await runApply(entries, '--only', 'bigip-1')).toEndWith(2, {
      stderr: ['nodes still send to the old one'],
    });

  async function start(...flags: string[]): Promise<void> {
    watch = await startWatch(site, '--interval', '60m', ...flags);
    await watch.untilLogged('Connected to bigip-1');
    await watch.untilLogged('Connected to kubernetes');
  }

  const readAnnotations = async (name = 'bigip-1') =>
    (await cluster.node(name))?.metadata.annotations ?? {};

  async function readEndpoint(name?: string) {
    const annotations = await readAnnotations(name);
    return [annotations[PUBLIC_IP], JSON.parse(annotations[BACKEND_DATA] ?? '{}').VtepMAC];
  }

  const untilEndpoint = (ip: string, mac: string) =>
    watch.until(`${ip} and ${mac}`, async () => `${await readEndpoint()}` === `${ip},${mac}`);
  const untilReady = () => watch.until('readiness', async () => (await watch.fetchReadiness()).ok);
  const annotate = (annotations: object) =>
    cluster.must('admin', 'PATCH', `${NODES}/bigip-1`, { metadata: { annotations } });
  const annotateMac = (VtepMAC: string) =>
    annotate({ [BACKEND_DATA]: JSON.stringify({ VtepMAC }) });
  const countTunnelReads = () => device.shellCommands.length;
  const poll = () => watch.clock.advance(POLL_INTERVAL_MS);

  /** Has `watch` repair another annotation, which shows that it has handled all earlier changes of the Node. */
  async function awaitRepair(): Promise<void> {
    await annotate({ [BACKEND_TYPE]: null });
    await watch.until('the repair', async () => (await readAnnotations())[BACKEND_TYPE]);
  }

  async function makeUnreadable(): Promise<void> {
    await device.stop();
    poll();
    await watch.untilLogged(UNREADABLE);
  }

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
  });
  afterAll(() => cluster.stop());

  beforeEach(async () => {
    await cluster.must('admin', 'DELETE', NODES);
    await cluster.must('admin', 'POST', NODES, leaseNode(152, 61));
    device = await startDevice({ macDelay: 0 });
    device.put('net/self', { name: 'new', address: `${NEW_IP}/24`, vlan: '/Common/internal' });
    site = new BigIpSite([device]);
    writeSite([{}]);
    await applyCopy([{}]);
  });

  describe('with a publicIP that differs from the tunnel', () => {
    it.each(['reload', 'restart'])(
      'withholds a typo after a %s, until it is fixed',
      async (how) => {
        if (how === 'reload') await start();
        writeSite([{ publicIP: TYPO }]);
        if (how === 'restart') await start();

        expect((await watch.untilLogged(WITHHELD))['reason']).toContain(
          `The tunnel's local address is ${IP}, but the site file specifies ${TYPO}.`,
        );
        await watch.untilMetric('leases_left 1');
        expect((await watch.fetchReadiness()).status).toBe(503);

        writeSite([{}]);
        await untilReady();
        await watch.untilMetric('leases_left 0');
        expect(watch.listRecords(NODE_WRITE)).toEqual([]);
      },
    );

    it('withholds the swapped IPs of a pair', async () => {
      const peer = manage(await startDevice({ underlay: `${PEER_IP}/24`, macs: [OTHER_MAC] }));
      await applyCopy([{}, { ...peer, publicIP: PEER_IP }]);
      writeSite([{ publicIP: PEER_IP }, { ...peer, publicIP: IP }]);
      await start();

      await watch.untilMetric('leases_left 2');
      expect(await readEndpoint()).toEqual([IP, MAC]);
      expect(await readEndpoint('bigip-2')).toEqual([PEER_IP, OTHER_MAC]);
    });

    it('still repairs the MAC, and reports the IP once', async () => {
      writeSite([{ publicIP: TYPO }]);
      await start();
      await watch.untilLogged(WITHHELD);
      await annotateMac(OTHER_MAC);

      await untilEndpoint(IP, MAC);
      expect(watch.listRecords(WITHHELD)).toHaveLength(1);
    });

    it('keeps withholding while the BIG-IP is unreadable, also after a reload', async () => {
      writeSite([{ publicIP: TYPO }]);
      await start();
      await makeUnreadable();
      await awaitRepair();
      watch.sendSignal('SIGHUP');

      await watch.until('the second report', () => watch.listRecords(WITHHELD)[1]);
      expect(await readEndpoint()).toEqual([IP, MAC]);
    });

    it('sends the BIG-IP no request for the withheld IP, also when a node joins', async () => {
      const requestCountAtStart = device.requests.length;
      writeSite([{ publicIP: TYPO }]);
      await start();
      await watch.untilLogged(WITHHELD);
      await watch.until("the read of the account's partitions, which ends the first poll", () =>
        device.requests.slice(requestCountAtStart).some(({ url }) => url.includes('auth/user')),
      );
      const requestCount = device.requests.length;

      await cluster.must('admin', 'POST', NODES, leaseNode(153, 77));
      await watch.untilMetric('nodes 3');
      watch.clock.advance(120_000);
      await awaitRepair();
      expect(device.requests.slice(requestCount)).toEqual([]);
    });

    it('keeps repairing a Node behind NAT, and stays ready', async () => {
      await annotate({ [PUBLIC_IP]: NAT_IP });
      writeSite([{ publicIP: NAT_IP }]);
      await start();

      await annotateMac(OTHER_MAC);
      await untilEndpoint(NAT_IP, MAC);
      for (const publicIP of [TYPO, null]) {
        await annotate({ [PUBLIC_IP]: publicIP });
        await untilEndpoint(NAT_IP, MAC);
      }
      await untilReady();
      expect(watch.listRecords(WITHHELD)).toEqual([]);
    });

    it("follows the tunnel's new MAC behind NAT", async () => {
      await annotate({ [PUBLIC_IP]: NAT_IP });
      writeSite([{ publicIP: NAT_IP }]);
      await start();
      await awaitRepair();
      await applyToDeviceOnly([{ publicIP: NEW_IP }]);
      poll();

      await untilEndpoint(NAT_IP, NEW_MAC);
      await untilReady();
    });

    it('recreates a deleted Node, and logs both addresses', async () => {
      await cluster.deleteNode('bigip-1');
      writeSite([{ publicIP: NAT_IP }]);
      await start();

      await untilEndpoint(NAT_IP, MAC);
      const bothAddresses = `local address is ${IP}, but the site file specifies ${NAT_IP}`;
      expect(watch.listRecords(bothAddresses)).toMatchObject([{ level: 'warn' }]);
      expect(watch.listRecords(MAY_LOSE_PODS)).toEqual([]);
    });
  });

  describe('when the tunnel moves', () => {
    const MOVED = [{ publicIP: NEW_IP }];

    it('does not undo the move while it has the old site file', async () => {
      await start();
      await applyCopy(MOVED);
      await watch.untilLogged(`local address is ${NEW_IP}, but the site file specifies ${IP}`);

      writeSite(MOVED);
      await untilReady();
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
      expect(watch.listRecords(NODE_WRITE)).toEqual([]);
    });

    it('does not write back the old MAC if it got the new site file first', async () => {
      await start();
      writeSite(MOVED);
      await watch.untilLogged(WITHHELD);
      await applyCopy(MOVED);

      await untilReady();
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
      expect(watch.listRecords(NODE_WRITE)).toEqual([]);
    });

    it('does not write the old vtepMAC if the account cannot read the new MAC', async () => {
      device.fail({ path: 'util/bash', answer: 'role', times: Number.POSITIVE_INFINITY });
      writeSite([{ vtepMAC: MAC }]);
      await start();
      await runApply([{ publicIP: NEW_IP, vtepMAC: MAC }], '--only', 'bigip');
      expect(device.macOf('/Common/fl-tunnel')).toBe(NEW_MAC);
      await applyCopy([{ publicIP: NEW_IP, vtepMAC: NEW_MAC }]);

      await watch.untilLogged(WITHHELD);
      await awaitRepair();
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
    });

    it('does not make apply fail by writing the new MAC first', async () => {
      await start();
      device.before(async ({ path: url }) => {
        if (!url.endsWith('sys/config')) return;
        poll();
        await untilEndpoint(IP, NEW_MAC);
      });
      await applyCopy(MOVED);

      await watch.untilLogged(WITHHELD);
      expect(watch.listRecords(NODE_WRITE)).toHaveLength(1);
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
    });

    it('follows by itself, with one write whose log line has the new values', async () => {
      writeSite(MOVED);
      await start();
      await watch.untilLogged(WITHHELD);
      await applyToDeviceOnly(MOVED);
      poll();

      await untilEndpoint(NEW_IP, NEW_MAC);
      await awaitRepair();
      await untilReady();
      expect(watch.listRecords(NEW_MAC)).toMatchObject([
        { action: 'update', after: expect.stringContaining(NEW_IP) },
      ]);
    });

    it('leaves a successor device with another IP to apply, even once it has a tunnel', async () => {
      const successor = await startDevice({ underlay: `${PEER_IP}/24`, macs: [OTHER_MAC] });
      const entries = [{ ...manage(successor), publicIP: PEER_IP, vtepMAC: OTHER_MAC }];
      await start();
      writeSite(entries);

      const { reason } = await watch.untilLogged(WITHHELD);
      for (const text of ['has no VXLAN tunnel', IP, PEER_IP]) expect(reason).toContain(text);
      await awaitRepair();
      expect(await readEndpoint()).toEqual([IP, MAC]);

      await applyToDeviceOnly(entries);
      poll();
      await watch.untilLogged("has the lease's current IP or MAC");
      expect(await readEndpoint()).toEqual([IP, MAC]);

      await applyCopy(entries);
      await untilReady();
    });

    it('keeps the MAC that apply wrote while watch could not read the BIG-IP', async () => {
      await start();
      await makeUnreadable();
      await annotateMac(NEW_MAC);

      await awaitRepair();
      expect(await readEndpoint()).toEqual([IP, NEW_MAC]);
    });

    it('needs the new site file and a second apply after it has undone a move that it could not see', async () => {
      await start();
      await makeUnreadable();
      await annotate(MOVED_ANNOTATIONS);
      await untilEndpoint(IP, NEW_MAC);
      expect(watch.listRecords(MAY_LOSE_PODS)).toHaveLength(1);

      writeSite(MOVED);
      expect((await watch.untilLogged(WITHHELD))['fix']).toContain('apply --confirm prod');
      await applyCopy([{ publicIP: NEW_IP, vtepMAC: NEW_MAC, management: undefined }]);
      await awaitRepair();
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
    });
  });

  describe('without a read of the BIG-IP', () => {
    it.each([
      ['has no management URL', { publicIP: TYPO, vtepMAC: MAC }],
      ['has no management URL', { publicIP: IP, vtepMAC: NEW_MAC }],
      ['is unreachable', { publicIP: TYPO, vtepMAC: MAC }],
      ['is unreachable', { publicIP: IP, vtepMAC: NEW_MAC }],
    ])(
      'if it %s, withholds %j, also while it repairs another annotation',
      async (reason, entry) => {
        await device.stop();
        writeSite([reason === 'is unreachable' ? entry : { ...entry, management: undefined }]);
        watch = await startWatch(site);

        expect((await watch.untilLogged(WITHHELD))['risk']).toBe('address-unconfirmed');
        await awaitRepair();
        expect(await readEndpoint()).toEqual([IP, MAC]);
        expect((await watch.fetchReadiness()).ok).toBe(false);
      },
    );

    it.each([{ publicIP: TYPO, vtepMAC: MAC }, { vtepMAC: NEW_MAC }])(
      'reports %j in a dry run',
      async (entry) => {
        writeSite([{ ...entry, management: undefined }]);
        watch = await startWatch(site, '--dry-run');

        await watch.untilLogged(MAY_LOSE_PODS);
        await watch.untilMetric('leases_left 1');
      },
    );

    it('withholds the values of a successor device', async () => {
      const successor = await startDevice();
      await start();
      await successor.stop();
      writeSite([{ ...manage(successor), publicIP: PEER_IP, vtepMAC: OTHER_MAC }]);

      await watch.untilLogged(WITHHELD);
      expect(await readEndpoint()).toEqual([IP, MAC]);
    });
  });

  describe('while the list of ARP entries hangs', () => {
    async function startAndHoldList() {
      await start();
      await untilReady();
      watch.clock.skipTimersToo();
      return holdNextRequest(device, 'net/arp');
    }

    it('warns once, stays ready, and repairs the Node after the read', async () => {
      const list = await startAndHoldList();
      await annotateMac(OTHER_MAC);
      await list.untilArrived();

      await watch.untilLogged(WAITING);
      watch.clock.advance(30_000);
      expect((await watch.fetchReadiness()).ok).toBe(true);
      expect(await readEndpoint()).toEqual([IP, OTHER_MAC]);

      list.release();
      await untilEndpoint(IP, MAC);
      expect(watch.listRecords(WAITING)).toMatchObject([
        { level: 'warn', reason: expect.stringContaining('net/arp') },
      ]);
    });

    it('warns if a repair waits for the first read', async () => {
      const list = holdNextRequest(device, 'net/arp');
      writeSite([{ vtepMAC: MAC }]);
      watch = await startWatch(site);
      watch.clock.skipTimersToo();
      await list.untilArrived();
      await watch.untilMetric('nodes 2');
      watch.clock.advance(8_000);
      await cluster.must('admin', 'POST', NODES, leaseNode(153, 77));
      await watch.untilMetric('nodes 3');
      expect(watch.listRecords(WAITING)).toEqual([]);

      await annotateMac(OTHER_MAC);
      await watch.untilLogged(WAITING);
      list.release();
      await untilEndpoint(IP, MAC);
    });

    it('does not undo a move, although the read takes 30 seconds', async () => {
      const moved = [{ publicIP: NEW_IP }];
      await start();
      watch.clock.skipTimersToo();
      // `apply` reads the list too, so the test itself makes the move's last write.
      await applyToDeviceOnly(moved);
      const list = holdNextRequest(device, 'net/arp');
      await annotate(MOVED_ANNOTATIONS);
      await list.untilArrived();
      watch.clock.advance(30_000);
      await watch.untilLogged(WAITING);

      list.release();
      await watch.untilLogged(`local address is ${NEW_IP}, but the site file specifies ${IP}`);
      writeSite(moved);
      await untilReady();
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
      expect(watch.listRecords(NODE_WRITE)).toEqual([]);
    });

    it('reads the BIG-IP again if the Node has changed during the read', async () => {
      const list = await startAndHoldList();
      // The pending read shows the old tunnel, so the new IP looks like a typo.
      await annotate({ [PUBLIC_IP]: NEW_IP });
      await list.untilArrived();
      await applyCopy([{ publicIP: NEW_IP }]);
      await watch.until('the event of the move', async () =>
        (await watch.fetchPage()).includes(NEW_MAC),
      );

      list.release();
      await watch.untilLogged(`local address is ${NEW_IP}, but the site file specifies ${IP}`);
      expect(await readEndpoint()).toEqual([NEW_IP, NEW_MAC]);
      expect(watch.listRecords(NODE_WRITE)).toEqual([]);
    });
  });

  describe('before a repair', () => {
    it('reads the BIG-IP again to replace a value, but not to fill one', async () => {
      await start();
      const readCount = countTunnelReads();
      await annotate({ [PUBLIC_IP]: null, [BACKEND_DATA]: null });
      await untilEndpoint(IP, MAC);
      await cluster.deleteNode('bigip-1');
      await untilEndpoint(IP, MAC);
      expect(countTunnelReads()).toBe(readCount);

      await annotate({ [PUBLIC_IP]: TYPO });
      await untilEndpoint(IP, MAC);
      expect(countTunnelReads()).toBe(readCount + 1);
      expect(watch.listRecords(MAY_LOSE_PODS)).toEqual([]);
    });

    it('uses the last successful read if that read fails, and warns', async () => {
      await start();
      await device.stop();
      await annotateMac(OTHER_MAC);

      await untilEndpoint(IP, MAC);
      expect(watch.listRecords(MAY_LOSE_PODS)).toHaveLength(1);
    });

    it("prefers the device's MAC to a stale vtepMAC, also while it is unreadable", async () => {
      await annotateMac(OTHER_MAC);
      writeSite([{ vtepMAC: OTHER_MAC }]);
      await start();
      await untilEndpoint(IP, MAC);

      await makeUnreadable();
      await awaitRepair();
      await watch.untilLogged(`from the MAC ${MAC} to ${OTHER_MAC}`);
      expect(await readEndpoint()).toEqual([IP, MAC]);
    });

    it('does not read the BIG-IP in a dry run', async () => {
      await start('--dry-run');
      const readCount = countTunnelReads();
      await annotateMac(OTHER_MAC);

      await watch.untilLogged('Would restore the Node');
      expect(countTunnelReads()).toBe(readCount);
    });

    it('reads the BIG-IP only after a pause has ended', async () => {
      const pauseFile = path.join(site.folder, 'paused');
      writeFileSync(pauseFile, '');
      await start('--pause', pauseFile);
      const readCount = countTunnelReads();
      await annotateMac(OTHER_MAC);
      await cluster.must('admin', 'POST', NODES, leaseNode(153, 77));
      await watch.untilMetric('nodes 3');

      rmSync(pauseFile);
      await untilEndpoint(IP, MAC);
      expect(countTunnelReads()).toBe(readCount + 1);
    });

    it('waits before it repeats a rejected write, and the read for it', async () => {
      const rule = { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list', 'watch'] };
      await cluster.allow('reader', [rule]);
      await waitUntil('the role', () => cluster.must('reader', 'GET', NODES));
      await start('--kubeconfig', cluster.kubeconfig('reader'));
      const readCount = countTunnelReads();

      const unfreeze = watch.clock.freeze();
      await annotateMac(OTHER_MAC);
      await watch.untilLogged(WITHHELD);
      await cluster.must('admin', 'POST', NODES, leaseNode(153, 77));
      await watch.untilMetric('nodes 3');
      expect(countTunnelReads()).toBe(readCount + 1);
      expect((await watch.fetchReadiness()).status).toBe(503);

      unfreeze();
      await watch.until('the retry', () => countTunnelReads() > readCount + 1);
    });
  });
});
