// Besides the leases of two Ready nodes, etcd has a third one, whose subnet the BIG-IP cannot reach.
import { describe, expect, it } from 'vitest';
import { putPool } from '../support/bigip/applications.ts';
import type { AccountRestrictions } from '../support/bigip/restrictions.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { FDB_RECORDS } from '../support/node-events/bigip-tables.ts';
import type { Setup, SimulatedCluster } from '../support/node-events/cluster.ts';
import { createMachine, type Machine } from '../support/node-events/machine.ts';
import {
  listCriticalAlerts,
  readPoolsTwice,
  runDoctor,
  useSimulatedClusters,
} from '../support/node-events/use-clusters.ts';

const { startCluster, startWatch } = useSimulatedClusters();

const UNREACHABLE_ALERT = 'FlannelBigipNodesUnreachable';
const SECOND_NIC = { internalIP: '10.2.20.153' };

async function startWithThirdLease(mode: Setup['mode'] = 'a tunnel with CIS') {
  const restrictions: AccountRestrictions = {};
  const cluster = await startCluster({ mode, leases: 'etcd' }, { restrictions });
  const host = createMachine(153, 77);
  await cluster.startFlanneld(host);
  return { cluster, host, restrictions };
}

type Scene = Awaited<ReturnType<typeof startWithThirdLease>>;

/** `watch` starts only now, so it has seen no deletion. */
async function collectAlarms(cluster: SimulatedCluster, parts?: string) {
  const watch = await startWatch(cluster, '--dry-run');
  await readPoolsTwice(watch);
  return { ...(await runDoctor(cluster, parts)), alerts: await listCriticalAlerts(watch), watch };
}

function dropFdbRecord({ device }: SimulatedCluster, { mac }: Machine): void {
  device.drop(`${FDB_RECORDS}/${mac}`);
}

const QUIET = { code: 0, failures: [], alerts: [] };

describe('a lease without a Ready Node and without a pool member', () => {
  it.each<[string, (scene: Scene) => unknown]>([
    ['its host is retired', ({ host }) => Object.assign(host, { isRunning: false })],
    ['its host is a bastion that keeps running', () => undefined],
    [
      'its subnet is reserved',
      ({ cluster, host }) => cluster.startFlanneld(host, { isReserved: true }),
    ],
    [
      'only an annotation matches it with a NotReady Node',
      ({ cluster, host }) =>
        cluster.putNode(host, { ...SECOND_NIC, isReady: false, isAnnotated: true }),
    ],
    [
      'the site file ignores a Ready Node that has no lease',
      ({ cluster }) => {
        cluster.server.store.create(nodeObject(10, { labels: { master: 'yes' } }));
        cluster.writeSiteFile({
          kubeconfig: cluster.server.kubeconfig('admin'),
          ignoreNodes: 'master',
        });
      },
    ],
    [
      'another cluster has a pod in the same subnet, in another route domain',
      ({ cluster }) =>
        putPool(cluster.device, '/other/web', [{ address: '10.244.77.5%7', state: 'up' }]),
    ],
  ])('raises no alarm if %s', async (_, arrange) => {
    const scene = await startWithThirdLease();
    await arrange(scene);
    expect(await collectAlarms(scene.cluster)).toMatchObject(QUIET);
  });

  it.each([
    ['a tunnel without CIS', 'has'],
    ['a tunnel without CIS', 'lacks'],
    ['static routes', 'has'],
    ['static routes', 'lacks'],
  ] as const)(
    'gets no ping with %s, if the BIG-IP %s the route to its dead host',
    async (mode, route) => {
      const { cluster, host } = await startWithThirdLease(mode);
      if (route === 'has') await cluster.run('apply', '--yes');
      host.isRunning = false;

      expect(await collectAlarms(cluster)).toMatchObject(QUIET);
      expect(cluster.pingedAddresses).toEqual([]);
    },
  );

  it('keeps its warning, and is called NotReady by no report', async () => {
    const { cluster } = await startWithThirdLease();
    const { checks, watch } = await collectAlarms(cluster);
    const html = await cluster.site.run(['doctor', '--only', 'etcd,nodes,bigip', '-o', 'html']);

    expect(checks).toContainEqual(
      expect.objectContaining({ status: 'warn', rule: 'lease-without-node' }),
    );
    expect(checks.map(({ message }) => message)).toContain(
      'bigip-1 needs no path to 10.244.77.0-24, which has no Ready Node and no pool member',
    );
    expect(JSON.stringify(checks)).not.toContain('NotReady');
    for (const page of [html.stdout, await watch.fetchPage()]) {
      expect(page).toContain('No Ready Node, needs no path');
      expect(page).not.toContain('NotReady');
    }
  });

  it.each(['a tunnel without CIS', 'static routes'] as const)(
    'gets its route from apply and keeps it with %s',
    async (mode) => {
      const { cluster } = await startWithThirdLease(mode);
      await cluster.run('apply', '--yes');
      await cluster.run('apply', '--yes', '--prune');
      expect(cluster.repliesToBigip('10.244.77.0')).toBe(true);
    },
  );

  it.each([
    [
      'a tunnel with CIS',
      /10\.244\.77\.5.*(FDB record|ARP entry)|(FDB record|ARP entry).*10\.244\.77\.5/,
    ],
    ['static routes', /cannot reach 10\.244\.77\.5.*flannel-bigip apply/],
  ] as const)('fails doctor ping with %s, which names the cause', async (mode, cause) => {
    const { cluster } = await startWithThirdLease(mode);
    const result = await cluster.site.run(['doctor', 'ping', '10.244.77.5']);
    expect(result).toEndWith(2);
    expect(result.stdout.replace(/\s+/g, ' ')).toMatch(cause);
  });
});

describe('a lease that may have clients', () => {
  it.each<[string, (scene: Scene) => unknown]>([
    [
      'a Ready Node has its IP, and no FDB record',
      ({ cluster, host }) => {
        cluster.putNode(host, { isAnnotated: true });
        dropFdbRecord(cluster, host);
      },
    ],
    [
      "a Ready Node's annotation has its IP, and that Node has no FDB record",
      ({ cluster, host }) => {
        cluster.putNode(host, { ...SECOND_NIC, isAnnotated: true });
        dropFdbRecord(cluster, host);
      },
    ],
    [
      'kubernetes.nodes gives its IP to a Ready Node',
      ({ cluster, host }) => {
        cluster.putNode(host, SECOND_NIC);
        const kubeconfig = cluster.server.kubeconfig('admin');
        cluster.writeSiteFile({ kubeconfig, nodes: { [host.name]: host.ip } });
      },
    ],
    [
      'a Ready Node has another IP, no annotation, and therefore no lease',
      ({ cluster, host }) => cluster.putNode(host, SECOND_NIC),
    ],
    [
      'its Node was deleted by mistake, and has a ready member',
      ({ cluster, host }) => {
        host.pods = ['10.244.77.5'];
        cluster.settle();
      },
    ],
    [
      'its Node was deleted by mistake, and has a stale member',
      ({ cluster }) => {
        const members = ['10.244.23.5', '10.244.61.5', '10.244.77.5'].map((address) => ({
          address,
          port: 8080,
          state: address === '10.244.77.5' ? ('down' as const) : ('up' as const),
        }));
        putPool(cluster.device, '/Common/web', members);
      },
    ],
    [
      'a pool that belongs to no Service has a member in its subnet',
      ({ cluster }) => {
        const members = ['192.0.2.7', '192.0.2.8', '10.244.77.5'].map((address) => ({
          address,
          state: 'down' as const,
        }));
        putPool(cluster.device, '/Common/other', members);
      },
    ],
    [
      "the kubeconfig is another cluster's",
      ({ cluster }) => {
        const { store } = cluster.server;
        for (const name of ['node-151', 'node-152']) store.remove(name);
        store.create(nodeObject(70));
      },
    ],
    [
      'the cluster of the kubeconfig has no Node',
      ({ cluster }) => {
        for (const name of ['node-151', 'node-152']) cluster.server.store.remove(name);
      },
    ],
  ])('fails doctor and pages if %s', async (_, arrange) => {
    const scene = await startWithThirdLease();
    await arrange(scene);
    const { code, alerts } = await collectAlarms(scene.cluster);
    expect(code).toBe(2);
    expect(alerts).toContain(UNREACHABLE_ALERT);
  });

  it('fails doctor and pages without a kubeconfig', async () => {
    const { cluster } = await startWithThirdLease();
    cluster.writeSiteFile(null);
    const { code, failures, alerts } = await collectAlarms(cluster, 'etcd,bigip');
    expect(code).toBe(2);
    expect(failures).toEqual([expect.stringMatching(/^bigip-fdb: .*10\.244\.77\.0/)]);
    expect(alerts).toContain(UNREACHABLE_ALERT);
  });

  it('fails doctor and pages if the pools are unreadable', async () => {
    const { cluster, restrictions } = await startWithThirdLease();
    restrictions.deniedPaths = ['ltm/pool'];
    const watch = await startWatch(cluster, '--dry-run');
    await watch.untilLogged('pools');
    await watch.untilMetric('ready_nodes_unreachable{bigip="bigip-1"} 1');

    const { code, failures } = await runDoctor(cluster);
    expect(code).toBe(2);
    expect(failures).toContainEqual(expect.stringMatching(/^bigip-fdb: .*10\.244\.77\.0/));
    expect(await listCriticalAlerts(watch)).toContain(UNREACHABLE_ALERT);
  });

  it('fails doctor if the account sees only some partitions, because another may have a member', async () => {
    const { cluster, restrictions } = await startWithThirdLease();
    restrictions.partitions = ['LOCAL_ONLY'];

    expect(await runDoctor(cluster)).toMatchObject({ code: 2 });
  });

  it('is pinged if the account cannot see the partition of CIS', async () => {
    const { cluster, host, restrictions } = await startWithThirdLease('static routes');
    await cluster.run('apply', '--yes');
    host.isRunning = false;
    cluster.deployCis('--bigip-partition=k8s');
    restrictions.partitions = ['LOCAL_ONLY'];

    await runDoctor(cluster);
    expect(cluster.pingedAddresses).toContain('10.244.77.0');
  });
});
