/** Tests that `watch` undoes a change of a BIG-IP's lease, but follows a change of the site file only on evidence. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { BACKEND_DATA, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { BIGIP_LEASE_KEY, buildFlannelKeys, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { holdScrapedSamples, testAlerts } from '../support/promtool.ts';
import { removeReplacedListFromSavedPlan } from '../support/saved-plans.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader } from '../support/sites.ts';

const [MAC = '', OLD_MAC = '', PEER_MAC = ''] = TUNNEL_MACS;
const IP = '10.1.10.245';
const PEER_IP = '10.1.10.246';
const TYPO = '10.1.10.254';
const WITHHELD = '"risk":"address-unconfirmed"';
const WRITE = '"action":';

const etcd = useEtcd();
const etcdClient = createEtcdTestClient(etcd, 'v3');
const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();

describe.each(['etcd', 'kubernetes'])('with leases in %s', (store) => {
  let api: ApiServer;
  let kubeconfig: string;
  let device: BigIpSimulator;
  let site: BigIpSite;
  let watch: Awaited<ReturnType<typeof startWatch>>;

  const manage = ({ url, ca }: BigIpSimulator) => ({ management: { url, ca }, vtepMAC: 'device' });
  const startPeer = () => startDevice({ underlay: `${PEER_IP}/24`, macs: [PEER_MAC], macDelay: 0 });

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
    writeFileSync(path.join(site.folder, file), text);
  }

  async function apply(entries: readonly object[], ...flags: string[]) {
    writeSite(entries, 'new.yaml');
    const result = await site.run(['apply', '-f', 'new.yaml', '--confirm', 'prod', ...flags]);
    expect(result).toEndWith(0);
    return result;
  }

  async function setUp(entries: readonly object[]): Promise<void> {
    await apply(entries);
    writeSite(entries);
  }

  async function start(...flags: string[]): Promise<void> {
    watch = await startWatch(site, ...flags);
    await watch.untilLogged(`Connected to ${store}`);
  }

  async function readLease(): Promise<string> {
    if (store === 'etcd') return (await etcdClient.all())[BIGIP_LEASE_KEY]?.value ?? '';
    return (
      JSON.stringify(api.store.all().find(({ metadata }) => metadata.name === 'bigip-1')) ?? ''
    );
  }

  async function writeLease(ip: string, VtepMAC: string): Promise<void> {
    if (store === 'etcd') {
      await etcdClient.put(BIGIP_LEASE_KEY, nodeLease(ip, VtepMAC));
      return;
    }
    const { metadata, ...node } = api.store.get('bigip-1');
    const address = { [PUBLIC_IP]: ip, [BACKEND_DATA]: JSON.stringify({ VtepMAC }) };
    const annotations = { ...metadata.annotations, ...address };
    api.store.update({ ...node, metadata: { ...metadata, annotations } });
  }

  const untilLease = (ip: string, mac: string) =>
    watch.until(`${ip} and ${mac}`, async () => {
      const lease = await readLease();
      return lease.includes(ip) && lease.includes(mac);
    });
  const untilReady = () => watch.until('readiness', async () => (await watch.fetchReadiness()).ok);

  async function expectWithheld(count = 1): Promise<void> {
    await watch.untilMetric(`leases_left ${count}`);
    await watch.untilLogged('Failed to reconcile');
    expect((await watch.fetchReadiness()).status).toBe(503);
    expect(watch.listRecords(WRITE)).toEqual([]);
  }

  beforeEach(async () => {
    await etcdClient.fill(buildFlannelKeys({ 23: 151 }));
    api = await startApiServer([leaseNode(151, 23)]);
    onTestFinished(() => api.stop());
    kubeconfig = api.kubeconfig('admin');
    device = await startDevice({ macDelay: 0 });
    site = new BigIpSite([device]);
  });

  describe.each(['reload', 'restart'])('after a %s', (how) => {
    async function giveSiteFile(entries: readonly object[]): Promise<void> {
      if (how === 'reload') await start().then(untilReady);
      writeSite(entries);
      if (how === 'restart') await start();
    }

    it.each([{ publicIP: TYPO }, { vtepMAC: OLD_MAC }])(
      'withholds %j until the named apply confirms it',
      async (entry) => {
        await setUp([{}]);
        await giveSiteFile([entry]);

        const { fix } = await watch.untilLogged(WITHHELD);
        expect(fix).toContain('`flannel-bigip apply --confirm prod`');
        await expectWithheld();

        await apply([entry]);
        await untilReady();
        expect(watch.listRecords(WRITE)).toEqual([]);
      },
    );

    it('withholds swapped units', async () => {
      const units = [manage(device), { ...manage(await startPeer()), publicIP: PEER_IP }];
      await setUp(units);
      await giveSiteFile(units.toReversed());
      await expectWithheld(2);
    });

    it.each(['device', MAC])('withholds the URL of another BIG-IP (vtepMAC: %s)', async (mac) => {
      const other = manage(await startPeer());
      await setUp([{ ...manage(device), vtepMAC: mac }]);
      // The other BIG-IP has a self IP in the same subnet, as in a second cluster.
      await apply([{ ...other, publicIP: PEER_IP }]);
      await writeLease(IP, MAC);
      await giveSiteFile([{ ...other, vtepMAC: mac }]);

      await watch.untilLogged('Connected to bigip-1');
      if (store === 'etcd' && mac === MAC) {
        // The lease in etcd matches this entry, so there is nothing to withhold.
        expect(await readLease()).toContain(MAC);
        return;
      }
      await watch.untilLogged(WITHHELD);
      await expectWithheld();
    });
  });

  it.each([
    [IP, OLD_MAC],
    [TYPO, MAC],
  ])('undoes the change to %s and %s without an account, also after a reload', async (ip, mac) => {
    await setUp([{}]);
    await start().then(untilReady);
    writeSite([{ vtepMAC: PEER_MAC }]);
    await watch.untilLogged(WITHHELD);
    await writeLease(ip, mac);
    writeSite([{}]);

    await untilLease(IP, MAC);
    await untilReady();
  });

  it('withholds the repair of a MAC that changed before it started, unless the tunnel confirms it', async () => {
    await setUp([manage(device)]);
    await writeLease(IP, OLD_MAC);
    writeSite([{}]);
    await start();
    await expectWithheld();

    writeSite([manage(device)]);
    await untilLease(IP, MAC);
  });

  describe('a replacement by apply', () => {
    const SUCCESSOR = { publicIP: PEER_IP, vtepMAC: PEER_MAC };
    const startSuccessor = (ip: string, mac: string) =>
      startDevice({ underlay: `${ip}/24`, macs: [mac], macDelay: 0 });

    async function readList(): Promise<unknown> {
      const lease = JSON.parse(await readLease());
      if (store === 'etcd') return lease.Replaced;
      const annotation = lease.metadata.annotations['flannel-bigip/replaced'];
      return annotation && JSON.parse(annotation);
    }

    async function expectNoUndo(): Promise<void> {
      const { reason, fix } = await watch.untilLogged(WITHHELD);
      expect(reason).toContain('undo a replacement');
      expect(fix).toMatch(/give watch the new site file.*apply --confirm prod/);
      await expectWithheld();
    }

    function recreateTunnel(target: BigIpSimulator): void {
      const [tunnel = {}] = target
        .list('net/tunnels/tunnel')
        .filter(({ name }) => name === 'fl-tunnel');
      target.drop('net/tunnels/tunnel/~Common~fl-tunnel');
      target.put('net/tunnels/tunnel', tunnel);
    }

    it('lists the old addresses, which are no drift', async () => {
      await setUp([{}]);
      expect(await readList()).toBeUndefined();

      const { stdout } = await apply([SUCCESSOR]);
      expect(stdout).not.toContain('can undo the change');
      expect(await readList()).toEqual([IP, MAC]);
      expect(await site.run(['diff', '-f', 'new.yaml'])).toEndWith(0);
    });

    it('lists the last eight addresses, but no current one', async () => {
      const macs = [...'0123456789'].map((digit) => `00:0c:29:00:00:0${digit}`);
      for (const vtepMAC of macs) await apply([{ vtepMAC }]);
      expect(await readList()).toEqual(macs.slice(1, 9));

      await apply([{ vtepMAC: macs[5] }]);
      expect(await readList()).toEqual(macs.slice(1).filter((mac) => mac !== macs[5]));
    });

    it('does not list a MAC that the new tunnel turns out to have', async () => {
      await setUp([manage(device)]);
      await apply([{ ...manage(await startSuccessor(PEER_IP, MAC)), publicIP: PEER_IP }]);
      expect(await readList()).toEqual([IP]);
    });

    it('is rolled back to the exact earlier value, although only the list has changed since', async () => {
      await setUp([{}]);
      const rollback = extractRollbackArgs(await apply([SUCCESSOR]));
      await apply([{ publicIP: TYPO, vtepMAC: OLD_MAC }]);
      await apply([SUCCESSOR]);

      const result = await site.run([...rollback, '--confirm', 'prod']);
      expect(result).toEndWith(0, { stdout: ['can undo the change'] });
      expect(await readList()).toBeUndefined();
      expect(await site.run(['diff'])).toEndWith(0);
    });

    it('needs no rollback if a later apply has brought back the old addresses', async () => {
      await setUp([{}]);
      const rollback = extractRollbackArgs(await apply([SUCCESSOR]));
      await apply([{}]);
      expect(await site.run([...rollback, '--yes'])).toEndWith(0, { stdout: ['No changes.'] });
    });

    it('lists the old addresses through a saved plan too', async () => {
      await setUp([{}]);
      writeSite([SUCCESSOR]);
      expect(await site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      expect(await site.run(['apply', '--plan', 'plan.json', '--confirm', 'prod'])).toEndWith(0);
      expect(await readList()).toEqual([IP, MAC]);
    });

    it('is applied from a plan of release 0.17, which has no list', async () => {
      await setUp([manage(device)]);
      await writeLease(IP, OLD_MAC);
      expect(await site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      removeReplacedListFromSavedPlan(path.join(site.folder, 'plan.json'));

      expect(await site.run(['apply', '--plan', 'plan.json'])).toEndWith(0);
      expect(await readLease()).toContain(MAC);
      expect(await readList()).toBeUndefined();
    });

    describe.each(['while watch runs', 'before watch starts'])('%s', (when) => {
      async function replace(oldEntry: object, ...newEntries: object[]): Promise<void> {
        await setUp([oldEntry]);
        if (when === 'while watch runs') await start().then(untilReady);
        for (const entry of newEntries) await apply([entry]);
        if (when === 'before watch starts') await start();
      }

      it.each([
        ['another IP and MAC', PEER_IP, PEER_MAC],
        ['the old IP', IP, PEER_MAC],
        ['the old MAC', PEER_IP, MAC],
      ])('is not undone if the new device has %s', async (_, publicIP, mac) => {
        const entry = { ...manage(await startSuccessor(publicIP, mac)), publicIP };
        await replace(manage(device), entry);
        await expectNoUndo();

        writeSite([entry]);
        await untilReady();
        expect(watch.listRecords(WRITE)).toEqual([]);
      });

      it('is not undone after a second change, and ends with a move back', async () => {
        await replace({}, SUCCESSOR, { publicIP: TYPO, vtepMAC: OLD_MAC });
        await expectNoUndo();

        await apply([{}]);
        await untilReady();
        expect(watch.listRecords(WRITE)).toEqual([]);
      });
    });

    describe('in another subnet', () => {
      const NEW_SUBNET = { subnet: '10.244.101.0/24', selfIP: '10.244.101.1' };
      // In etcd, the BIG-IP has no lease during this delay, which watch must outwait.
      const SLOW_WRITES = '--settle=2s';

      it.each(['while watch runs', 'before watch starts'])(
        'is not undone if the BIG-IP keeps its MAC (%s)',
        async (when) => {
          const entry = { ...NEW_SUBNET, publicIP: PEER_IP };
          await setUp([{}]);
          if (when === 'while watch runs') await start(SLOW_WRITES).then(untilReady);
          await apply([entry], '--prune', ...(when === 'while watch runs' ? [SLOW_WRITES] : []));
          if (when === 'before watch starts') await start();

          const { fix } = await watch.untilLogged(WITHHELD);
          expect(fix).toMatch(/give watch the new site file.*apply --confirm prod/);
          await expectWithheld();

          writeSite([entry]);
          await untilReady();
          expect(watch.listRecords(WRITE)).toEqual([]);
        },
      );

      if (store === 'kubernetes') {
        it('is not taken for a fault of the Node if only the subnet has changed', async () => {
          await setUp([{}]);
          await apply([NEW_SUBNET], '--prune');
          await start();
          const { fix } = await watch.untilLogged('needs a different pod subnet');
          expect(fix).toContain('if the site file that watch reads is right');
        });
      }
    });

    it('is not half undone by a watch without credentials', async () => {
      await setUp([manage(device)]);
      watch = await startWatch(site, '--only', store === 'etcd' ? 'etcd' : 'nodes');
      await untilReady();
      await apply([{ ...manage(await startPeer()), publicIP: PEER_IP }]);
      await expectNoUndo();
    });

    it("is not mixed with a new MAC of the old device's tunnel", async () => {
      await setUp([manage(device)]);
      await start().then(untilReady);
      recreateTunnel(device);
      await apply([{ ...manage(await startSuccessor(PEER_IP, MAC)), publicIP: PEER_IP }]);
      await expectNoUndo();
    });

    it("leaves watch to repair the other unit's lease", async () => {
      const peer = { publicIP: '10.1.10.247', vtepMAC: OLD_MAC };
      await setUp([{}, peer]);
      await start().then(untilReady);
      await apply([{}, SUCCESSOR]);
      await expectNoUndo();

      await writeLease(TYPO, MAC);
      await untilLease(IP, MAC);
    });

    it('is followed at once if the tunnel of the same entry has the new MAC', async () => {
      await setUp([manage(device)]);
      watch = await startWatch(site, '--interval=1000m');
      await watch.untilLogged('Connected to bigip-1');
      await untilReady();
      recreateTunnel(device);
      await apply([manage(device)]);

      await untilReady();
      expect(watch.listRecords(WITHHELD)).toEqual([]);
    });

    it('does not keep watch from following a tunnel that returns to an earlier MAC', async () => {
      const returning = await startDevice({ macs: [MAC, OLD_MAC, MAC], macDelay: 0 });
      await setUp([manage(returning)]);
      recreateTunnel(returning);
      await apply([manage(returning)]);
      expect(await readList()).toEqual([MAC]);
      watch = await startWatch(site, '--interval=5s');
      await watch.untilLogged('Connected to bigip-1');
      await untilReady();

      recreateTunnel(returning);
      await watch.untilLogged(WRITE);
      expect(await readLease()).toContain(MAC);
      // The MAC is current again, and watch lists nothing itself.
      expect(await readList()).toBeUndefined();
    });
  });

  describe("the tunnel's MAC on a unit of an HA pair", () => {
    const FLOATING = '/Common/traffic-group-1';
    const NON_FLOATING = '/Common/traffic-group-local-only';

    function setFailoverState(failoverState: string): void {
      device.put('cm/device', { ...device.list('cm/device')[0], failoverState });
    }

    /** Sets up an active unit, whose tunnel's address is a self IP in the given traffic group. */
    async function setUpUnit(trafficGroup: string): Promise<void> {
      await setUp([manage(device)]);
      const underlay = device.list('net/self').find(({ name }) => name === 'underlay');
      const own = { name: 'own', address: '10.1.10.243/24', vlan: '/Common/internal' };
      device.put('net/self', own);
      device.put('net/self', { ...underlay, trafficGroup });
    }

    async function findFailedLeaseCheck() {
      const parts = store === 'etcd' ? 'etcd,bigip' : 'nodes,bigip';
      const { stdout } = await site.run(['doctor', '--only', parts, '-o', 'json']);
      const checks: { id: string; status: string; fix: string[] }[] = JSON.parse(stdout).checks;
      const checkId = store === 'etcd' ? 'etcd-bigip-lease' : 'nodes-annotations';
      return checks.find(({ id, status }) => id === checkId && status === 'fail');
    }

    it.each(['standby', 'offline', 'forced-offline'])(
      'needs --confirm if the address floats, and the unit is %s',
      async (state) => {
        await setUpUnit(FLOATING);
        setFailoverState(state);
        await writeLease(IP, PEER_MAC);

        const result = await site.run(['apply', '--yes', '-o', 'json']);
        expect(result).toEndWith(64, { stdout: [`bigip-1 is ${state}`, 'management.url'] });
        expect(await readLease()).not.toContain(MAC);

        await apply([manage(device)]);
        expect(await readLease()).toContain(MAC);
      },
    );

    it('needs --confirm if a standby unit gets a new tunnel at a floating address', async () => {
      await setUpUnit(FLOATING);
      setFailoverState('standby');
      device.drop('net/self/~Common~10.244.100.1');
      device.drop('net/tunnels/tunnel/~Common~fl-tunnel');

      expect(await site.run(['apply', '--yes'])).toEndWith(64, { stdout: ['vtep-mac-unverified'] });
    });

    it.each([
      ['active', FLOATING],
      ['standby', NON_FLOATING],
      ['offline', NON_FLOATING],
    ])('is written by apply --yes and watch if the unit is %s, in %s', async (state, group) => {
      await setUpUnit(group);
      setFailoverState(state);
      await writeLease(IP, PEER_MAC);
      expect(await site.run(['apply', '--yes'])).toEndWith(0);
      expect(await readLease()).toContain(MAC);

      await writeLease(IP, PEER_MAC);
      await start();
      await untilLease(IP, MAC);
    });

    it('does not keep apply --yes from repairing the IP in a lease that has this MAC', async () => {
      await setUpUnit(FLOATING);
      setFailoverState('standby');
      await writeLease(TYPO, MAC);
      expect(await site.run(['apply', '--yes'])).toEndWith(0);
    });

    it.each(['before watch starts', 'while watch runs'])(
      'is withheld after a failover %s, until the unit is active again',
      async (when) => {
        await setUpUnit(FLOATING);
        if (when === 'while watch runs') {
          await start('--interval=5s');
          await watch.untilLogged('Connected to bigip-1');
          await untilReady();
        }
        setFailoverState('standby');
        await writeLease(IP, PEER_MAC);
        if (when === 'before watch starts') await start('--interval=5s');

        const { reason, fix } = await watch.untilLogged(WITHHELD);
        expect(reason).toContain('bigip-1 is standby');
        expect(fix).toContain('management.url');
        await expectWithheld();

        setFailoverState('active');
        await untilLease(IP, MAC);
      },
    );

    describe.each(
      store === 'etcd' ? ['deleted', 'taken by a node'] : ['deleted', 'left without a MAC'],
    )('if the lease is %s while the unit is standby', (mishap) => {
      async function loseLease(): Promise<void> {
        if (mishap === 'taken by a node') {
          await etcdClient.put(BIGIP_LEASE_KEY, nodeLease('10.1.10.157', OLD_MAC), 3_600);
        } else if (mishap === 'left without a MAC') {
          const { metadata, ...node } = api.store.get('bigip-1');
          const { [BACKEND_DATA]: _, ...annotations } = metadata.annotations ?? {};
          api.store.update({ ...node, metadata: { ...metadata, annotations } });
        } else if (store === 'etcd') await etcdClient.remove(BIGIP_LEASE_KEY);
        else api.store.remove('bigip-1');
      }

      it('is withheld if the lease had another MAC, until the URL leads to the active unit', async () => {
        const active = await startDevice({ macs: [PEER_MAC], macDelay: 0 });
        await setUp([manage(active)]);
        await setUpUnit(FLOATING);
        setFailoverState('standby');
        await writeLease(IP, PEER_MAC);
        await start();
        await watch.untilLogged(WITHHELD);
        await loseLease();

        const { reason, fix, risk } = await watch.untilLogged(`last had the MAC ${PEER_MAC}`);
        expect(risk).toBe('address-unconfirmed');
        expect(reason).toContain('bigip-1 is standby');
        expect(fix).toContain('management.url');
        await expectWithheld();

        writeSite([manage(active)]);
        await untilLease(IP, PEER_MAC);
      });

      if (store === 'kubernetes') {
        it('is withheld if the unit fails the read before the repair', async () => {
          await setUpUnit(FLOATING);
          setFailoverState('standby');
          await writeLease(IP, PEER_MAC);
          await start('--interval=1000m');
          await watch.untilLogged(WITHHELD);
          await device.stop();
          await loseLease();

          await watch.untilLogged(`last had the MAC ${PEER_MAC}`);
          expect(watch.listRecords(WRITE)).toEqual([]);
        });
      }

      it('is written if the lease had this MAC', async () => {
        await setUpUnit(FLOATING);
        setFailoverState('standby');
        await start();
        await watch.untilLogged('Connected to bigip-1');
        await untilReady();
        await loseLease();
        await untilLease(IP, MAC);
      });
    });

    it('stays withheld from a deleted lease after the standby unit has become unreadable', async () => {
      await setUpUnit(FLOATING);
      writeSite([{ ...manage(device), vtepMAC: MAC }]);
      setFailoverState('standby');
      await writeLease(IP, PEER_MAC);
      await start('--interval=5s');
      await watch.untilLogged(WITHHELD);
      await device.stop();
      await watch.untilLogged('Failed to read from bigip-1');
      if (store === 'etcd') await etcdClient.remove(BIGIP_LEASE_KEY);
      else api.store.remove('bigip-1');

      await watch.untilLogged(`last had the MAC ${PEER_MAC}`);
      expect(watch.listRecords(WRITE)).toEqual([]);
    });

    it('is not advised by doctor for a deleted lease while the unit is standby', async () => {
      await setUpUnit(FLOATING);
      setFailoverState('standby');
      if (store === 'etcd') await etcdClient.remove(BIGIP_LEASE_KEY);
      else api.store.remove('bigip-1');

      expect(await findFailedLeaseCheck()).toMatchObject({
        advice: expect.stringMatching(/bigip-1 is standby.*management\.url.*apply/s),
        fix: [],
      });
    });

    it('is not advised by doctor if the address floats, and the unit is standby', async () => {
      await setUpUnit(FLOATING);
      setFailoverState('standby');
      await writeLease(IP, PEER_MAC);

      const check = await findFailedLeaseCheck();
      expect(check).toMatchObject({
        message: expect.stringMatching(`${PEER_MAC}.*${MAC}.*bigip-1 is standby`),
        advice: expect.stringMatching(/management\.url.*is right.*Only if/s),
        fix: [],
      });
      expect(JSON.stringify(check)).not.toContain('--confirm');
    });

    it.each([
      ['active', FLOATING, IP, PEER_MAC],
      ['standby', NON_FLOATING, IP, PEER_MAC],
      ['standby', FLOATING, TYPO, MAC],
    ])(
      'is advised by doctor if the unit is %s, in %s, and the lease has %s and %s',
      async (state, group, ip, mac) => {
        await setUpUnit(group);
        setFailoverState(state);
        await writeLease(ip, mac);
        expect((await findFailedLeaseCheck())?.fix).toEqual(['flannel-bigip apply']);
      },
    );
  });

  describe('the alerts', () => {
    const LEASE_ALERT = '{alertname="FlannelBigipLeaseNotRestored",severity="warning"}';
    const NOT_READY_ALERT = '{alertname="FlannelBigipNotReady",severity="warning"}';
    const AT_RISK_ALERT = '{alertname="FlannelBigipTrafficAtRisk",severity="warning"}';
    const LOST_ALERT = '{alertname="FlannelBigipTrafficLost",severity="critical"}';

    async function expectAlerts(firing: Record<string, string[]>): Promise<void> {
      const series = holdScrapedSamples(await watch.fetchMetrics());
      const scenario = { name: store, series, firing };
      const { status, output } = testAlerts([scenario], ['alertname', 'severity']);
      expect(status, output).toBe(0);
    }

    it.each([
      ['an old MAC in the lease', () => writeLease(IP, OLD_MAC)],
      ['a typo in vtepMAC', async () => writeSite([{ vtepMAC: PEER_MAC }])],
    ])('warn after two minutes about %s', async (_, makeMistake) => {
      await setUp([{}]);
      await makeMistake();
      await start();
      await expectWithheld();
      await watch.until('a failed check', async () =>
        (await watch.fetchMetrics()).includes('flannel_bigip_check_failed{'),
      );

      // With leases in Kubernetes, the failed check of the BIG-IP's Node counts as lost traffic.
      const checkAlert = store === 'etcd' ? AT_RISK_ALERT : LOST_ALERT;
      const laterAlerts = [LEASE_ALERT, NOT_READY_ALERT, checkAlert];
      await expectAlerts({ '1m': [], '2m': [LEASE_ALERT], '30m': laterAlerts });
    });

    it('are silent while the lease is correct', async () => {
      await setUp([{}]);
      await start().then(untilReady);
      await watch.untilLogged('In sync');
      await expectAlerts({ '30m': [] });
    });
  });

  it('puts back a lease that was deleted before it started', async () => {
    await setUp([{}]);
    if (store === 'etcd') await etcdClient.remove(BIGIP_LEASE_KEY);
    else api.store.remove('bigip-1');
    await start();
    await untilLease(IP, MAC);
  });

  if (store === 'etcd') {
    it.each([
      ['another IP and MAC', nodeLease(PEER_IP, PEER_MAC)],
      ['the same IP and MAC', nodeLease(IP, MAC)],
    ])('puts back a deleted lease next to a reservation with %s', async (_, value) => {
      await setUp([{}]);
      await start().then(untilReady);
      await etcdClient.put(formatLeaseKey(50), value);
      await etcdClient.remove(BIGIP_LEASE_KEY);
      await untilLease(IP, MAC);
    });
  }

  it('does not undo a move that the tunnel has confirmed, once the BIG-IP is unreadable', async () => {
    device.put('net/self', { name: 'new', address: `${PEER_IP}/24`, vlan: '/Common/internal' });
    await setUp([manage(device)]);
    const pauseFile = path.join(site.folder, 'paused');
    watch = await startWatch(site, '--pause', pauseFile, '--interval=5s');
    await watch.untilLogged('Connected to bigip-1');
    await untilReady();
    writeFileSync(pauseFile, '');
    await apply([{ ...manage(device), publicIP: PEER_IP }], '--replace');
    await watch.untilLogged(`local address is ${PEER_IP}, but the site file specifies ${IP}`);

    await device.stop();
    const { risk } = await watch.untilLogged('has not been read');
    expect(risk).toBe('address-unconfirmed');
  });
});
