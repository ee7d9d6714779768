/** A gRPC proxy hides etcd's v2 store, and an HTTP proxy hides its v3 store. */
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { EtcdApi } from '../../src/core/flannel/snapshot.ts';
import type { EtcdConnection } from '../../src/providers/etcd/connection.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { EtcdProvider, type EtcdProviderOptions } from '../../src/providers/etcd/provider.ts';
import {
  ETCD_READER_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { createEtcdTestConnection, trustedTls } from '../support/etcd/connection.ts';
import { startEtcdGrpcProxy } from '../support/etcd/etcd-grpc-proxy.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { listenOnFreePort, reservePort } from '../support/network/ports.ts';
import { startProxy } from '../support/network/proxy.ts';
import { CONFIG_VALUE, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const PREFIX = '/site';
const NODE_KEY = `${PREFIX}/subnets/10.244.23.0-24`;
const NODE_VALUE = nodeLease('10.1.10.151', '3a:00:00:00:00:01');
const BOTH_HAVE_NODES = /Both etcd's v2 store and its v3 store have node leases under \/site/;

const etcd = useEtcd({ v2: true });
const etcdWithoutV2 = useEtcd();
const getMember = ({ endpoints }: Etcd = etcd) => String(endpoints[0]);

async function addNode(api: 'v2' | 'v3', server = etcd): Promise<void> {
  const client = createEtcdTestClient(server, api);
  await client.put(`${PREFIX}/config`, CONFIG_VALUE);
  await client.put(NODE_KEY, NODE_VALUE, 3600);
}

async function chooseStore(endpoints: string[], settings: Partial<EtcdConnection> = {}) {
  const connection = createEtcdTestConnection(endpoints, { prefix: PREFIX, ...settings });
  const { store } = await openStore(connection, 'auto');
  store.close();
  return store.api;
}

function createProvider(endpoints: string[], api: EtcdApi, options?: Partial<EtcdProviderOptions>) {
  const provider = new EtcdProvider({
    connection: createEtcdTestConnection(endpoints, { prefix: PREFIX }),
    api,
    apiSource: '--etcd-api',
    readOtherStore: () => true,
    readTtls: false,
    ...options,
  });
  onTestFinished(() => provider.close());
  return provider;
}

/**
 * Starts a proxy that forwards only HTTP/1.1, and records the requests.
 *
 * @param route returns the path to request from etcd, a status to respond with, or null for no response
 */
async function startHttpProxy(
  member: string,
  route: (path: string) => string | number | null = (path) => path,
) {
  const paths: string[] = [];
  const replySizes = new Map<string, number>();
  const server = http.createServer(async (request, response) => {
    const { url = '', method = 'GET', headers } = request;
    paths.push(url);
    const target = route(url);
    if (target === null) return;
    if (typeof target === 'number') return void response.writeHead(target).end('Refused.');

    const reply = await fetch(`${member}${target}`, {
      method,
      headers: headers.authorization ? { authorization: headers.authorization } : {},
      body: (await text(request)) || null,
    });
    const body = await reply.text();
    replySizes.set(url, body.length);
    response.writeHead(reply.status).end(body);
  });
  const endpoint = `http://127.0.0.1:${await listenOnFreePort(server)}`;
  onTestFinished(() => void server.close().closeAllConnections());
  return { endpoint, paths, replySizes };
}

beforeEach(() => createEtcdTestClient(etcdWithoutV2, 'v3').fill({}));

describe('behind etcd grpc-proxy', skipWithoutV2Store(), () => {
  beforeEach(() => emptyBothStores(etcd));

  it('finds the v2 store at a later endpoint', async () => {
    await addNode('v2');
    const down = `http://127.0.0.1:${await reservePort()}`;
    expect(await chooseStore([await startEtcdGrpcProxy(getMember()), down, getMember()])).toBe(
      'v2',
    );
  });

  it('says where the nodes are if an earlier command has written to v3', async () => {
    await addNode('v2');
    await createEtcdTestClient(etcd, 'v3').put(`${PREFIX}/config`, CONFIG_VALUE);
    await expect(chooseStore([await startEtcdGrpcProxy(getMember()), getMember()])).rejects.toThrow(
      'Only the v2 store has node leases.',
    );
  });

  it('asks no other endpoint if v3 has node leases', async () => {
    await addNode('v3');
    const other = await startHttpProxy(getMember());
    const provider = createProvider(
      [await startEtcdGrpcProxy(getMember()), other.endpoint],
      'auto',
    );
    expect((await provider.read()).keys.snapshot.api).toBe('v3');
    await provider.readOtherStore();
    expect(other.paths).toEqual([]);
  });

  it('reads both stores for a migration', async () => {
    await addNode('v2');
    const endpoints = [await startEtcdGrpcProxy(getMember()), getMember()];
    const { other } = await createProvider(endpoints, 'v3', { readOtherStore: 'always' }).read();
    expect(other?.leases).toHaveLength(1);
  });

  it('takes an outage of the member with the v2 store for temporary', async () => {
    await addNode('v2');
    const member = await startProxy(getMember());
    const provider = createProvider(
      [await startEtcdGrpcProxy(getMember()), member.endpoint],
      'auto',
    );
    await provider.read();
    await member.stop();
    await expect(provider.read()).rejects.toMatchObject({ transient: true });
  });

  it('sends no password to an http:// member after an https:// proxy has responded', async () => {
    await addNode('v2');
    const certificates = getTestCertificates();
    const proxy = await startProxy(await startEtcdGrpcProxy(getMember()), {
      tls: { ...certificates.server, ALPNProtocols: ['h2', 'http/1.1'] },
    });
    onTestFinished(proxy.stop);
    const member = await startHttpProxy(getMember());
    const endpoints = [proxy.endpoint, member.endpoint];
    const tls = trustedTls(certificates);

    expect(await chooseStore(endpoints, { tls, credentials: ETCD_READER_USER })).toBe('v3');
    expect(member.paths).toEqual([]);
    expect(await chooseStore(endpoints, { tls })).toBe('v2');
  });
});

describe('if v2 is disabled, and v3 has no node lease', () => {
  const listKeyRequests = (paths: string[]) => paths.filter((path) => path.startsWith('/v2/keys'));

  it.each([
    ['is silent', null],
    ['has no v2 store either', 404],
    ['denies access', 403],
  ])('asks once, and opens v3, if another member %s', async (_, response) => {
    const other = await startHttpProxy(getMember(etcdWithoutV2), () => response);
    const endpoints = [getMember(etcdWithoutV2), other.endpoint];
    const connection = createEtcdTestConnection(endpoints, { timeout: 3_600_000 });
    const provider = createProvider(endpoints, 'auto', { connection });

    expect((await provider.read()).keys.snapshot.api).toBe('v3');
    await provider.read();
    await provider.readOtherStore();
    expect(listKeyRequests(other.paths)).toHaveLength(1);
  });

  it("keeps a command's own fix for the missing v2 API if another member is down", async () => {
    const endpoints = [getMember(etcdWithoutV2), `http://127.0.0.1:${await reservePort()}`];
    const provider = createProvider(endpoints, 'v2', { v2UnavailableFix: 'Enable v2.' });
    await expect(provider.read()).rejects.toMatchObject({ fix: 'Enable v2.' });
  });
});

describe('behind an HTTP proxy, with node leases in v2', skipWithoutV2Store(), () => {
  beforeEach(async () => {
    await emptyBothStores(etcd);
    await addNode('v2');
  });

  it.each(['/v3/', '/v3beta/', '/v3alpha/'])(
    'stops if the JSON gateway at %s shows node leases in v3',
    async (gatewayPath) => {
      await addNode('v3');
      const { endpoint } = await startHttpProxy(getMember(), (path) => {
        if (path.startsWith(gatewayPath)) return path.replace(gatewayPath, '/v3/');
        return path.startsWith('/v3') ? 404 : path;
      });
      await expect(chooseStore([endpoint])).rejects.toThrow(BOTH_HAVE_NODES);
    },
  );

  it('logs in to the JSON gateway', async () => {
    const secured = await startEtcd({ v2: true, args: [FAST_BCRYPT_FLAG] });
    onTestFinished(secured.stop);
    await addNode('v2', secured);
    await addNode('v3', secured);
    enableV2Auth(secured);
    enableV3Auth(secured);
    const { endpoint } = await startHttpProxy(getMember(secured));
    await expect(chooseStore([endpoint], { credentials: ETCD_READER_USER })).rejects.toThrow(
      BOTH_HAVE_NODES,
    );
  });

  it('opens v2 if v3 has only a config, a copy without a TTL, and nodes under another prefix', async () => {
    await createEtcdTestClient(etcd, 'v3').fill({
      [`${PREFIX}/config`]: { value: CONFIG_VALUE, expires: true },
      [NODE_KEY]: { value: NODE_VALUE, expires: false },
      [`${PREFIX}-2/subnets/10.244.23.0-24`]: { value: NODE_VALUE, expires: true },
    });
    const { endpoint } = await startHttpProxy(getMember());
    expect(await chooseStore([endpoint])).toBe('v2');
  });

  it.each([404, 403, 502, 200, null])(
    'opens v2 if the proxy hides the JSON gateway with the status %s',
    async (status) => {
      await addNode('v3');
      const { endpoint } = await startHttpProxy(getMember(), (path) =>
        path.startsWith('/v3') ? status : path,
      );
      expect(await chooseStore([endpoint], { timeout: 3_600_000 })).toBe('v2');
    },
  );

  it('finds one node lease behind many copies without a TTL, with small replies', async () => {
    const v3 = createEtcdTestClient(etcd, 'v3');
    const copies = Array.from({ length: 300 }, (_, i) => `${PREFIX}/subnets/10.1.${i}.0-24`);
    await Promise.all(copies.map((key) => v3.put(key, NODE_VALUE)));
    const { endpoint, paths, replySizes } = await startHttpProxy(getMember());
    expect(await chooseStore([endpoint])).toBe('v2');
    expect(paths.filter((path) => path.startsWith('/v3'))).toHaveLength(2);

    await addNode('v3');
    await expect(chooseStore([endpoint])).rejects.toThrow(BOTH_HAVE_NODES);
    expect(Math.max(...replySizes.values())).toBeLessThan(16_000);
  });

  it('asks the JSON gateway only at the first read, and only with auto', async () => {
    const { endpoint, paths } = await startHttpProxy(getMember());
    await createProvider([endpoint], 'v2').read();
    const provider = createProvider([endpoint], 'auto');
    await provider.read();
    await provider.read();
    await provider.readOtherStore();
    expect(paths.filter((path) => path.startsWith('/v3'))).toEqual(['/v3/kv/range']);
  });
});
