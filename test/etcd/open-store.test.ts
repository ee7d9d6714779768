import { readFileSync } from 'node:fs';
import https from 'node:https';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CliError } from '../../src/core/model/errors.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestConnection, trustedTls } from '../support/etcd/connection.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { freePorts, listenOnFreePort } from '../support/network/ports.ts';
import { startProxy } from '../support/network/proxy.ts';

const CONFIG = '{"Network":"10.244.0.0/16"}';

const both = useEtcd({ v2: true });
const modern = useEtcd();

/** What `auto` opens at a prefix: the store's kind and the values it read. */
async function opened(etcd: Etcd, prefix: string): Promise<unknown> {
  const { store, snapshot } = await openStore(
    createEtcdTestConnection(etcd.endpoints, { prefix }),
    'auto',
  );
  store.close();
  const { config, leases } = snapshot;
  return { api: store.api, read: snapshot.api, values: [config, ...leases].map((k) => k?.value) };
}

async function problem(etcd: Etcd, prefix: string): Promise<unknown> {
  const thrown = await openStore(
    createEtcdTestConnection(etcd.endpoints, { prefix }),
    'auto',
  ).catch((error: unknown) => error);
  if (!(thrown instanceof CliError)) throw thrown;
  return { message: thrown.message, exit: thrown.exit, fix: String(thrown.fix) };
}

describe('auto, where etcd offers both stores', () => {
  it.each(['config', 'subnets/10.244.1.0-24'])('opens v2 when only v2 has %s', async (name) => {
    const prefix = `/old-${name.length}`;
    await createEtcdTestClient(both, 'v2').put(`${prefix}/${name}`, CONFIG);
    expect(await opened(both, prefix)).toEqual({
      api: 'v2',
      read: 'v2',
      values: name === 'config' ? [CONFIG] : [undefined, CONFIG],
    });
  });

  it.each(['config', 'subnets/10.244.1.0-24'])('opens v3 when only v3 has %s', async (name) => {
    const prefix = `/modern-${name.length}`;
    await createEtcdTestClient(both, 'v3').put(`${prefix}/${name}`, CONFIG);
    expect(await opened(both, prefix)).toEqual({
      api: 'v3',
      read: 'v3',
      values: name === 'config' ? [CONFIG] : [undefined, CONFIG],
    });
  });

  it('asks which one when both hold keys', async () => {
    await createEtcdTestClient(both, 'v2').put('/both/config', CONFIG);
    await createEtcdTestClient(both, 'v3').put('/both/subnets/10.244.1.0-24', CONFIG);
    expect(await problem(both, '/both')).toEqual({
      message:
        "Both etcd's v2 store and its v3 store contain flannel's keys under /both. Neither store has node leases. flannel uses the v2 store up to v0.17, and the v3 store since v0.18.",
      exit: 1,
      fix: 'Select a store with --etcd-api v2 or --etcd-api v3, or set etcd.api in the site file.',
    });
  });

  it.each([
    [['v2'], 'Only the v2 store has node leases.'],
    [['v3'], 'Only the v3 store has node leases.'],
    [['v2', 'v3'], 'Both stores have node leases.'],
  ] as const)("says that the nodes' leases are in %j", async (apisWithNodes, sentence) => {
    const prefix = `/nodes-in-${apisWithNodes.join('-')}`;
    for (const api of ['v2', 'v3'] as const)
      await createEtcdTestClient(both, api).put(`${prefix}/subnets/10.244.100.0-24`, '{}');
    for (const api of apisWithNodes)
      await createEtcdTestClient(both, api).put(`${prefix}/subnets/10.244.1.0-24`, '{}', 3600);
    expect(await problem(both, prefix)).toMatchObject({
      message: expect.stringContaining(sentence),
    });
  });

  it('asks which one when neither holds keys', async () => {
    await createEtcdTestClient(both, 'v2').put('/neither-2/config', CONFIG);
    await createEtcdTestClient(both, 'v3').put('/neither/other', CONFIG);
    expect(await problem(both, '/neither')).toEqual({
      message: `etcd at ${both.endpoints.join(', ')} has no flannel keys under /neither, in either its v2 or its v3 store.`,
      exit: 1,
      fix: expect.stringMatching(
        /\n {2}--prefix \/neither-2\n(.*\n)*To start a new network, pass --etcd-api v3, or --etcd-api v2 .*\n.* restore BACKUP .*$/,
      ),
    });
  });
});

describe('auto, where etcd offers v3 only', () => {
  it('opens v3', async () => {
    await createEtcdTestClient(modern, 'v3').put('/modern/config', CONFIG);
    expect(await opened(modern, '/modern')).toEqual({ api: 'v3', read: 'v3', values: [CONFIG] });
  });

  it('opens v3 when it is empty', async () => {
    expect(await opened(modern, '/empty')).toEqual({ api: 'v3', read: 'v3', values: [undefined] });
  });
});

describe('an explicitly selected store', () => {
  it.each(['v2', 'v3'] as const)('is opened when it is empty: %s', async (api) => {
    const { store, snapshot } = await openStore(createEtcdTestConnection(both.endpoints), api);
    store.close();
    expect(store.api).toEqual(api);
    expect(snapshot.api).toEqual(api);
    expect(snapshot.config).toBe(null);
  });

  it('is not replaced by the other one when etcd does not offer it', async () => {
    const host = new URL(modern.endpoints[0] ?? '').host;
    expect(
      await captureStoreError(openStore(createEtcdTestConnection(modern.endpoints), 'v2')),
    ).toBe(
      `api-off: etcd at ${host} does not serve the v2 API. Start etcd (3.5 or older) with --enable-v2. For flannel v0.18 or later, pass --etcd-api v3 instead.`,
    );
  });

  it.each(['v2', 'v3'] as const)('shows its address: %s', async (api) => {
    const [port] = await freePorts(1);
    const endpoints = [...both.endpoints, `http://127.0.0.1:${port}`];
    const { store } = await openStore(createEtcdTestConnection(endpoints), api);
    store.close();
    expect(store.description).toBe(`etcd ${api} at ${endpoints.join(', ')}`);
  });
});

describe('a file endpoint', () => {
  it.each(['auto', 'v2', 'v3'] as const)('is the embedded store, whatever %s says', async (api) => {
    const keys = { '/coreos.com/network/config': { value: CONFIG, revision: 4 } };
    const document = JSON.stringify({ flannelBigipStore: 1, revision: 7, keys });
    const file = `${temporaryFolder({ 'store.json': document })}/store.json`;
    const { store, snapshot } = await openStore(createEtcdTestConnection([`file:${file}`]), api);
    expect({
      api: store.api,
      description: store.description,
      readOnly: store.readOnly,
      snapshot,
    }).toEqual({
      api: 'file',
      description: `file ${file}`,
      readOnly: null,
      snapshot: {
        api: 'file',
        prefix: '/coreos.com/network',
        revision: '7',
        clusterId: null,
        config: {
          key: '/coreos.com/network/config',
          value: CONFIG,
          revision: '4',
          expires: false,
          ttl: null,
        },
        leases: [],
      },
    });
  });
});

describe('auto, where the server supports only HTTP/1.1', () => {
  it("opens v2 if it has a node's lease", async () => {
    await createEtcdTestClient(both, 'v2').put('/http-1/subnets/10.244.1.0-24', '{}', 3600);
    await createEtcdTestClient(both, 'v2').put('/http-1/config', CONFIG);
    const proxy = await startProxy(both.endpoints[0] ?? '', {
      pass: ({ data }) =>
        data.includes('PRI * HTTP/2') ? 'HTTP/1.1 400 Bad Request\r\n\r\n' : undefined,
    });
    onTestFinished(() => proxy.stop());
    const connection = createEtcdTestConnection([proxy.endpoint], { prefix: '/http-1' });
    const { store, snapshot } = await openStore(connection, 'auto');
    store.close();
    expect({ api: store.api, value: snapshot.config?.value }).toEqual({ api: 'v2', value: CONFIG });
  });

  it('opens v2 of etcd 2 behind TLS, where the server refuses HTTP/2', async () => {
    const certificates = getTestCertificates();
    const { key, cert } = certificates.server;
    const pem = { key: readFileSync(key), cert: readFileSync(cert) };
    const old = https.createServer(pem, ({ url = '' }, response) => {
      const node = { key: '/old/config', value: CONFIG, modifiedIndex: 7, createdIndex: 7 };
      const folder = { action: 'get', node: { key: '/old', dir: true, nodes: [node] } };
      const version = { etcdserver: '2.3.8', etcdcluster: '2.3.0' };
      const otherReply = url === '/version' ? version : {};
      response.end(JSON.stringify(url.startsWith('/v2/keys/old?') ? folder : otherReply));
    });
    const port = await listenOnFreePort(old);
    onTestFinished(() => void old.close());
    const options = { prefix: '/old', tls: trustedTls(certificates) };
    const connection = createEtcdTestConnection([`https://127.0.0.1:${port}`], options);
    const { store, snapshot } = await openStore(connection, 'auto');
    store.close();
    expect({ api: store.api, value: snapshot.config?.value }).toEqual({ api: 'v2', value: CONFIG });
  });
});
