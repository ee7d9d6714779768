import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliProcess, startCli, temporaryFolder } from '../support/cli/process.ts';
import { type RunningWatch, startWatch } from '../support/cli/watch.ts';
import {
  createEtcdTestClient,
  type EtcdTestClient,
  emptyBothStores,
} from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { startProxy } from '../support/network/proxy.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const nodeLeaseKey = (n: number) => `${ETCD_PREFIX}/subnets/10.244.${n}.0-24`;
const nodeMac = (n: number) => `5a:7d:2e:91:0c:${n}`;
const UNRELATED_ANNOTATIONS = { 'node.alpha.kubernetes.io/ttl': '0' };
const buildExpectedAnnotations = (n: number, mac = nodeMac(n)) => ({
  ...UNRELATED_ANNOTATIONS,
  ...buildFlannelAnnotations(`10.1.10.${n}`, mac),
});

/** A test would time out if `watch` waited for this request timeout. */
const LONG_TIMEOUT = ['--timeout', '10m'];

let api: ApiServer;
let etcdClient: EtcdTestClient;
let folder: string;
const processes: CliProcess[] = [];
const watches: RunningWatch[] = [];

const etcd = useEtcd({ v2: true });

async function tearDown() {
  for (const { child } of processes.splice(0)) child.kill('SIGKILL');
  await Promise.all(watches.splice(0).map((running) => running.stop()));
  await api.stop();
}

async function setUp(store: 'v2' | 'v3') {
  etcdClient = createEtcdTestClient(etcd, store);
  folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  const node = (n: number) => ({ value: nodeLease(`10.1.10.${n}`, nodeMac(n)), expires: true });
  await emptyBothStores(etcd);
  await etcdClient.fill({
    [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
    [LEASE]: { value: LEASE_VALUE, expires: false },
    [nodeLeaseKey(21)]: node(21),
    [nodeLeaseKey(22)]: node(22),
  });
  api = await startApiServer([nodeObject(21), nodeObject(22)]);
}

function buildInvocation(
  store: 'v2' | 'v3',
  args: readonly string[] = [],
  endpoint = etcd.endpoints[0] ?? '',
) {
  // A systemd unit may select the cluster with KUBECONFIG instead of the flag.
  const usesKubeconfigVariable = store === 'v3';
  const kubeconfig = api.kubeconfig('annotator');
  return [
    [
      ...['watch', '--endpoints', endpoint, '--etcd-api', store, '--settle', '100ms'],
      ...(args.includes('--timeout') ? [] : ['--timeout', '3s']),
      ...(usesKubeconfigVariable ? args : ['--kubeconfig', kubeconfig, ...args]),
      ...(args.includes('--log-format') ? [] : ['--log-format', 'json']),
    ],
    { cwd: folder, ...(usesKubeconfigVariable ? { env: { KUBECONFIG: kubeconfig } } : {}) },
  ] as const;
}

function watch(...settings: Parameters<typeof buildInvocation>): RunningWatch {
  const running = startWatch(...buildInvocation(...settings));
  watches.push(running);
  return running;
}

/** Starts `watch` as a child process, which runs in real time and receives real signals. */
function spawnWatch(...settings: Parameters<typeof buildInvocation>): CliProcess {
  const running = startCli(...buildInvocation(...settings));
  processes.push(running);
  return running;
}

interface LogEntry {
  readonly level: string;
  readonly msg: string;
  readonly reason?: string;
  readonly [field: string]: unknown;
}

const parseLog = (running: Pick<CliProcess, 'stderr'>): LogEntry[] =>
  running
    .stderr()
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as LogEntry);
const findLogEntries = (running: Pick<CliProcess, 'stderr'>, text: string | RegExp) =>
  parseLog(running).filter(({ msg, reason }) =>
    typeof text === 'string' ? msg.includes(text) || reason?.includes(text) : text.test(msg),
  );
const listWrites = (running: Pick<CliProcess, 'stderr'>, object?: string) =>
  parseLog(running).filter(
    (entry) => entry['action'] && entry['object'] === (object ?? entry['object']),
  );
const annotations = (name: string) => api.store.get(name).metadata.annotations;
const isAnnotated = (n: number, mac?: string) =>
  JSON.stringify(annotations(`node-${n}`)) === JSON.stringify(buildExpectedAnnotations(n, mac));
const areBothAnnotated = () => isAnnotated(21) && isAnnotated(22);
const untilBothAnnotated = () => waitUntil('both Nodes to be annotated', areBothAnnotated);
const isRestored = async () => (await etcdClient.all())[LEASE]?.value === LEASE_VALUE;

describe.each(['v2', 'v3'] as const)('watch on etcd %s', (store) => {
  let running: CliProcess;
  beforeAll(async () => {
    await setUp(store);
    running = spawnWatch(store, LONG_TIMEOUT);
    await untilBothAnnotated();
  });
  afterAll(tearDown);

  it('annotates a Node when its lease changes, and warns that CIS keeps the old MAC', async () => {
    await etcdClient.put(nodeLeaseKey(21), nodeLease('10.1.10.21', '5a:7d:2e:91:0c:99'), 3600);
    await waitUntil('the new MAC on the Node', () => isAnnotated(21, '5a:7d:2e:91:0c:99'));
    await waitUntil(
      'the log entry',
      () => findLogEntries(running, 'CIS will keep the old MAC').length > 0,
    );

    expect(findLogEntries(running, 'CIS will keep the old MAC')).toEqual([
      expect.objectContaining({
        level: 'warn',
        fix: expect.stringContaining('rollout restart deployment'),
        rule: 'stale-arp-entry',
      }),
    ]);
    expect(annotations('node-22')).toEqual(buildExpectedAnnotations(22));
    expect((await waitUntil('the write', () => listWrites(running, 'node-21')[1])).msg).toBe(
      `Updated the flannel annotations of node-21, because the node's VTEP MAC changed from ${nodeMac(21)}`,
    );
  });

  it('fixes broken annotations, and annotates new Nodes', async () => {
    api.store.update(nodeObject(22, { annotations: { ...UNRELATED_ANNOTATIONS, mine: 'x' } }));
    await etcdClient.put(nodeLeaseKey(23), nodeLease('10.1.10.23', nodeMac(23)), 3600);
    api.store.create(nodeObject(23));
    const fixed = { ...buildExpectedAnnotations(22), mine: 'x' };
    await waitUntil(
      'both Nodes to be annotated',
      () => isAnnotated(23) && isDeepStrictEqual(annotations('node-22'), fixed),
    );
    expect((await waitUntil('the write', () => listWrites(running, 'node-22')[1])).msg).toBe(
      'Restored the flannel annotations of node-22, which were changed in Kubernetes',
    );
    // The lease and the Node arrive through different connections, and the later one counts.
    const newNodeWrite = await waitUntil('the write', () => listWrites(running, 'node-23')[0]);
    expect(newNodeWrite['cause']).toMatch(/^new-(node|subnet)$/);
  });

  it("restores the BIG-IP's lease when it is deleted or taken, and says who has it", async () => {
    await etcdClient.remove(LEASE);
    await waitUntil('the lease to be restored', isRestored);
    await etcdClient.put(LEASE, nodeLease('10.1.10.22', nodeMac(22)), 3600);
    await waitUntil('the lease to be restored', isRestored);
    await waitUntil('the log entry', () => listWrites(running, LEASE).length === 2);

    expect((await etcdClient.all())[LEASE]).toEqual({ value: LEASE_VALUE, expires: false });
    expect(listWrites(running, LEASE)).toEqual([
      expect.objectContaining({
        msg: 'Restored the lease of bigip-1, which was deleted in etcd',
        place: 'etcd',
        action: 'create',
      }),
      expect.objectContaining({
        msg: 'Restored the lease of bigip-1, which was changed in etcd',
        action: 'update',
        before: expect.stringContaining('"PublicIP":"10.1.10.22"'),
      }),
    ]);
  });

  it('immediately reports an etcd key that flannel cannot parse', async () => {
    await etcdClient.put(`${ETCD_PREFIX}/subnets/10.244.130.0_24`, 'typo');
    await waitUntil(
      'the log entry',
      () => findLogEntries(running, /cannot parse 10.244.130.0_24/).length > 0,
    );
  });

  it('exits after SIGTERM without waiting for a request to time out', async () => {
    running.child.kill('SIGTERM');
    expect(await running.result).toEndWith(0);
    expect(parseLog(running).at(-1)?.msg).toBe('Stopped');
  });
});

describe.each(['v2', 'v3'] as const)('the shutdown of watch on etcd %s', (store) => {
  beforeEach(() => setUp(store));
  afterEach(tearDown);

  it('does not wait for any interval to pass', async () => {
    const running = watch(store, LONG_TIMEOUT);
    await running.clock.advanceUntil('both Nodes to be annotated', areBothAnnotated);

    running.clock.suspendSleeps();
    running.sendSignal('SIGTERM');

    expect(await running.result).toEndWith(0);
    expect(parseLog(running).at(-1)?.msg).toBe('Stopped');
  });
});

describe('watch', () => {
  beforeEach(() => setUp('v3'));
  afterEach(tearDown);

  /** Returns the flags for `--listen`, and a function that fetches the status and body of a path. */
  const prepareHealthEndpoint = async () => {
    const [port = 0] = await freePorts(1);
    const get = async (urlPath: string) => {
      const reply = await fetch(`http://127.0.0.1:${port}${urlPath}`);
      return [reply.status, await reply.text()] as const;
    };
    return { listen: ['--listen', `127.0.0.1:${port}`], get };
  };

  it('stops restoring a lease that is repeatedly taken, until SIGHUP', async () => {
    const { listen, get } = await prepareHealthEndpoint();
    const running = spawnWatch('v3', listen);
    await untilBothAnnotated();
    for (let times = 1; times <= 4; times++) {
      await etcdClient.put(LEASE, nodeLease('10.1.10.22', nodeMac(22)), 3600);
      await waitUntil(
        'a restore or an objection',
        () =>
          listWrites(running, LEASE).length +
            findLogEntries(running, /^Failed to reconcile/).length ===
          times,
      );
    }
    expect(await get('/readyz')).toEqual([
      503,
      expect.stringContaining(
        'The lease is held by the node with IP 10.1.10.22, and was already restored three times in ten minutes',
      ),
    ]);
    expect((await etcdClient.all())[LEASE]?.expires).toBe(true);
    const [, metrics] = await get('/metrics');
    expect(metrics).toContain('flannel_bigip_leases_restored_total{bigip="bigip-1"} 3');
    expect(metrics).toContain('flannel_bigip_leases_left 1');
    // The Nodes are still reconciled.
    await etcdClient.put(nodeLeaseKey(21), nodeLease('10.1.10.21', '5a:7d:2e:91:0c:98'), 3600);
    await waitUntil('the new MAC on the Node', () => isAnnotated(21, '5a:7d:2e:91:0c:98'));
    running.child.kill('SIGHUP');
    await waitUntil('the lease to be restored', isRestored);
  });

  it('does not write a lease that flannel would discard, and logs the reason', async () => {
    const prefix = '/coreos.com/netwrok';
    const running = watch('v3', ['--only', 'etcd', '--prefix', prefix]);
    const objections = () => findLogEntries(running, 'Failed to reconcile the lease of bigip-1');
    const keys = async () =>
      Object.keys(await etcdClient.all()).filter((key) => key.startsWith(prefix));
    await waitUntil('the objection to the missing config', () => objections().length === 1);
    const conflictingKey = `${prefix}/subnets/10.244.23.0-24`;
    await etcdClient.put(conflictingKey, nodeLease('10.1.10.245', nodeMac(23)), 3600);
    await etcdClient.put(`${prefix}/config`, CONFIG_VALUE);
    await waitUntil('the objection to the duplicate IP', () => objections().length === 2);
    expect((await keys()).sort()).toEqual([`${prefix}/config`, conflictingKey]);
    await etcdClient.remove(conflictingKey);
    const createdKey = `${prefix}/subnets/10.244.100.0-24`;
    await waitUntil('the lease to be created', async () => (await keys()).includes(createdKey));

    const objection = (reason: string) =>
      expect.objectContaining({ level: 'error', reason: expect.stringContaining(reason) });
    expect(objections()).toEqual([
      objection('There is no network config under /coreos.com/netwrok'),
      objection('bigip-1 has the same public IP as the node with lease 10.244.23.0-24'),
    ]);
    expect(objections()[0]).toMatchObject({
      fix: expect.stringMatching(/restore BACKUP.*Without a backup, let `flannel-bigip apply/),
    });
  });

  it('reloads the site file before writing, so that it does not revert apply or remove', async () => {
    const running = watch('v3', ['--only', 'etcd']);
    await waitUntil(
      'the connection to etcd',
      () => findLogEntries(running, 'Connected to etcd').length > 0,
    );
    const changed = DEFAULT_SITE_YAML.replace('2e:db:2e', '2e:db:77');
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), changed);
    const etcdFlags = ['--endpoints', etcd.endpoints[0] ?? '', '--etcd-api', 'v3'];
    const applied = await runCliFast(['apply', '--confirm', 'site-a', ...etcdFlags], {
      cwd: folder,
    });
    await running.clock.advanceUntil(
      'the first reload',
      () => findLogEntries(running, 'Connected to etcd').length > 1,
    );
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), changed.replace(/bigips:[\s\S]*/, ''));
    const removed = await runCliFast(['remove', '10.244.100.0/24', '--yes', ...etcdFlags], {
      cwd: folder,
    });
    await running.clock.advanceUntil(
      'the second reload',
      () => findLogEntries(running, 'Connected to etcd').length > 2,
    );
    writeFileSync(
      path.join(folder, 'flannel-bigip.yaml'),
      DEFAULT_SITE_YAML.replace('100', '101').replace('100', '101'),
    );
    running.sendSignal('SIGHUP');
    await waitUntil(
      'the lease of the new subnet',
      async () => (await etcdClient.all())[`${ETCD_PREFIX}/subnets/10.244.101.0-24`],
    );
    const newLease = `${ETCD_PREFIX}/subnets/10.244.101.0-24`;
    await waitUntil('the last write to be logged', () => listWrites(running, newLease).length > 0);

    expect(applied).toEndWith(0);
    expect(removed).toEndWith(0);
    expect((await etcdClient.all())[LEASE]).toBeUndefined();
    expect(listWrites(running)).toMatchObject([{ action: 'create', object: newLease }]);
  });

  it('waits for etcd, and resynchronizes after etcd and the API server have compacted their history', async () => {
    const proxy = await startProxy(etcd.endpoints[0] ?? '');
    proxy.block();
    const { listen, get } = await prepareHealthEndpoint();
    const running = watch('v3', listen, proxy.endpoint);
    const hasEtcdWarnings = (times: number) => () =>
      parseLog(running).filter(({ source, level }) => source === 'etcd' && level === 'warn')
        .length === times;
    await running.clock.advanceUntil('the first warning about etcd', hasEtcdWarnings(1));
    proxy.cut();
    await running.clock.advanceUntil('both Nodes to be annotated', areBothAnnotated);
    await running.clock.advanceUntil(
      '/readyz to return 200',
      async () => (await get('/readyz'))[0] === 200,
    );
    await api.goOffline();
    await running.clock.advanceUntil(
      'the connection error',
      () => findLogEntries(running, 'the connection was refused').length > 0,
    );
    expect(await get('/healthz')).toEqual([200, 'ok\n']);
    expect(await get('/readyz')).toEqual([
      503,
      expect.stringMatching(
        /^Failed to read from kubernetes\. Cannot connect to the API server at .* the connection was refused/,
      ),
    ]);
    expect((await get('/nowhere'))[0]).toBe(404);
    const [, metrics] = await get('/metrics');
    for (const line of [
      'flannel_bigip_nodes_annotated_total 2',
      'flannel_bigip_connected{source="etcd"} 1',
      'flannel_bigip_connected{source="kubernetes"} 0',
      'flannel_bigip_nodes 2',
    ]) {
      expect(metrics).toContain(`\n${line}\n`);
    }

    proxy.block();
    await etcdClient.put(nodeLeaseKey(21), nodeLease('10.1.10.21', '5a:7d:2e:91:0c:97'), 3600);
    await etcdClient.remove(LEASE);
    const { header } = JSON.parse(etcd.etcdctl(3, 'get', LEASE, '-w', 'json'));
    etcd.etcdctl(3, 'compact', String(header.revision));
    api.store.update(nodeObject(22));
    api.store.compact();
    await running.clock.advanceUntil('the second warning about etcd', hasEtcdWarnings(2));
    proxy.cut();
    await api.listen();
    await running.clock.advanceUntil(
      'the annotations and the lease to be restored',
      async () => isAnnotated(21, '5a:7d:2e:91:0c:97') && isAnnotated(22) && (await isRestored()),
    );
    await proxy.stop();
  });

  it('is in sync after annotating a Node, even if the event arrives after the reply to the write', async () => {
    let heldEvents: (() => void)[] | null = null;
    const watchStore = api.store.watch.bind(api.store);
    api.store.watch = (revision, send) =>
      watchStore(revision, (event) => heldEvents?.push(() => send(event)) ?? send(event));
    const running = watch('v3');
    const isInSync = () =>
      parseLog(running).at(-1)?.msg === 'In sync as far as checked. Not checked: bigip-1';
    await running.clock.advanceUntil('the first sync', isInSync);

    heldEvents = [];
    await etcdClient.put(nodeLeaseKey(21), nodeLease('10.1.10.21', '5a:7d:2e:91:0c:99'), 3600);
    await waitUntil('the write', () => listWrites(running, 'node-21')[1]);
    for (const send of heldEvents) send();
    await running.clock.advanceUntil('the second sync', isInSync);
  });

  it('waits for writes in progress before it exits', async () => {
    const held = { patches: 0, leases: 0 };
    const release = new AbortController();
    const released = once(release.signal, 'abort').then(() => undefined);
    const proxy = await startProxy(etcd.endpoints[0] ?? '', {
      pass: async ({ to, data }) => {
        if (to === 'client' || !data.includes('VtepMAC')) return undefined;
        held.leases += 1;
        return released;
      },
    });
    api.before(({ verb }) => {
      if (verb !== 'patch') return undefined;
      held.patches += 1;
      return released;
    });
    const { listen, get } = await prepareHealthEndpoint();
    const running = spawnWatch('v3', listen, proxy.endpoint);
    await waitUntil('both Nodes to be written', () => held.patches === 2);
    await etcdClient.remove(LEASE);
    await waitUntil('the lease to be written', () => held.leases === 1);
    running.child.kill('SIGTERM');
    const hasStoppedListening = () =>
      get('/healthz').then(
        () => false,
        () => true,
      );
    await waitUntil('the health server to close', hasStoppedListening);
    release.abort();
    const outcome = await running.result;
    await proxy.stop();

    expect(outcome).toEndWith(0);
    expect(isAnnotated(21)).toBe(true);
    expect(isAnnotated(22)).toBe(true);
    expect((await etcdClient.all())[LEASE]).toEqual({ value: LEASE_VALUE, expires: false });
    expect(listWrites(running)).toHaveLength(3);
    expect(parseLog(running).at(-1)?.msg).toBe('Stopped');
  });

  it('runs without errors beside a second instance', async () => {
    const instances = [watch('v3'), watch('v3')];
    await untilBothAnnotated();
    for (const n of [1, 2]) {
      await etcdClient.remove(LEASE);
      await waitUntil(`restore ${n} of the lease`, isRestored);
    }
    await etcdClient.put(nodeLeaseKey(21), nodeLease('10.1.10.21', '5a:7d:2e:91:0c:96'), 3600);
    await waitUntil('the new MAC on the Node', () => isAnnotated(21, '5a:7d:2e:91:0c:96'));

    expect(
      instances.flatMap((running) => parseLog(running)).filter(({ level }) => level === 'error'),
    ).toEqual([]);
  });

  it('writes nothing while the pause file exists, and reports that', async () => {
    const { listen, get } = await prepareHealthEndpoint();
    const file = path.join(folder, 'pause');
    writeFileSync(file, '');
    const running = watch('v3', ['--pause', file, '--log-format', 'text', ...listen]);
    await waitUntil('the pause to be logged', () =>
      running.stderr().includes(`while ${file} exists`),
    );
    expect(await get('/readyz')).toEqual([503, expect.stringContaining('paused')]);
    expect(annotations('node-21')).toEqual(UNRELATED_ANNOTATIONS);
    rmSync(file);
    await running.clock.advanceUntil('both Nodes to be annotated', areBothAnnotated);
    await waitUntil('the log entry', () => /object=node-22/.test(running.stderr()));
    expect(running.stderr()).toMatch(
      /^\d{4}-\d\d-\d\dT[\d:.]+Z info {2}Connecting to etcd site=site-a$/m,
    );
    expect(running.stderr()).toMatch(
      /Z info {2}Updated the flannel annotations of node-21, which were already missing when watch connected to Kubernetes place=nodes action=update object=node-21 node=node-21 cause=missing-at-startup\n/,
    );
  });

  it('suspends reconciliation while the site file is invalid', async () => {
    const file = path.join(folder, 'flannel-bigip.yaml');
    writeFileSync(file, DEFAULT_SITE_YAML.replace('vxlan }', 'vxlan, Port: 4789 }'));
    const running = watch('v3', ['--only', 'etcd']);
    await waitUntil(
      'the connection to etcd',
      () => findLogEntries(running, 'Connected to etcd').length > 0,
    );
    writeFileSync(file, 'kind: Site');
    await etcdClient.remove(LEASE);
    await running.clock.advanceUntil(
      'the log entry',
      () => findLogEntries(running, 'Reconciliation is suspended').length > 0,
    );
    expect((await etcdClient.all())[LEASE]).toBeUndefined();
    writeFileSync(file, DEFAULT_SITE_YAML);
    await running.clock.advanceUntil('the lease to be restored', isRestored);
    // Warnings about the site file are log entries too, and stderr contains nothing else.
    expect(findLogEntries(running, '[vxlan-port]').map(({ level }) => level)).toEqual(['warn']);
    expect(parseLog(running)).toHaveLength(running.stderr().trim().split('\n').length);
  });

  it('reloads a renewed kubeconfig', async () => {
    const file = path.join(folder, 'kubeconfig');
    const validKubeconfig = readFileSync(api.kubeconfig('annotator'), 'utf8');
    writeFileSync(file, validKubeconfig.replace(/token-[^"]+/, 'expired'));
    const running = watch('v3', ['--kubeconfig', file]);
    await waitUntil(
      'the authentication error',
      () => findLogEntries(running, 'did not authenticate the user').length > 0,
    );
    writeFileSync(file, validKubeconfig);
    await running.clock.advanceUntil('both Nodes to be annotated', areBothAnnotated);
  });

  it('detects an API server that has stopped responding', async () => {
    const running = watch('v3', ['--timeout', '1s']);
    await untilBothAnnotated();
    api.before(({ verb }) => (verb === 'watch' ? new Promise(() => undefined) : undefined));
    await api.goOffline();
    await api.listen();
    await running.clock.advanceUntil(
      'the connection error',
      () => findLogEntries(running, 'the request timed out').length > 0,
    );
    api.before(null);
    api.store.update(nodeObject(21));
    await running.clock.advanceUntil('the Node to be annotated again', () => isAnnotated(21));
  });

  it.each([
    [['-f', '-'], 64, 'cannot read the site file from standard input'],
    [['--listen', 'here'], 64, '--listen here is not a valid address'],
  ])('refuses to start with %j', async (args, exit, message) => {
    expect(await watch('v3', args).result).toEndWith(exit, { stderr: [message] });
  });
});
