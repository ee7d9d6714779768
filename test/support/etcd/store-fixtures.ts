import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { TestOptions } from 'vitest';
import type { StoreApi } from '../../../src/core/flannel/snapshot.ts';
import type { KeyStore } from '../../../src/core/model/key-store.ts';
import { FileStore } from '../../../src/providers/etcd/file-store.ts';
import { V2Store } from '../../../src/providers/etcd/v2/store.ts';
import { V3Store } from '../../../src/providers/etcd/v3/store.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { temporaryFolder } from '../cli/process.ts';
import { getTestCertificates } from '../network/certificates.ts';
import { skipWithoutV2Store } from '../vitest/required-programs.ts';
import { ETCD_FLANNEL_USER, ETCD_ROOT_USER, enableV3Auth, FAST_BCRYPT_FLAG } from './auth.ts';
import { createEtcdTestConnection, trustedTls } from './connection.ts';
import { startEtcd } from './server.ts';
import { createEtcdTestClient, type ExternalStoreClient } from './test-client.ts';

/** A running store for the contract tests of `KeyStore`. */
export interface StoreFixture {
  readonly api: StoreApi;
  readonly externalClient: ExternalStoreClient;
  open(prefix: string): KeyStore;
  stop(): Promise<void>;
}

/**
 * Every implementation of `KeyStore`. The etcd stores also exercise TLS and, in v3, authentication.
 */
export const STORE_FIXTURES: readonly {
  readonly name: string;
  readonly start: () => Promise<StoreFixture>;
  readonly testOptions?: TestOptions;
}[] = [
  { name: 'v3, with TLS and users', start: startV3 },
  // Authentication is off in v2: etcd hashes the password on every request, which takes 50 ms.
  { name: 'v2, with TLS', start: startV2, testOptions: skipWithoutV2Store() },
  { name: 'file', start: startFile },
];

async function startV3(): Promise<StoreFixture> {
  const tls = getTestCertificates();
  const etcd = await startEtcd({ tls, args: [FAST_BCRYPT_FLAG] });
  enableV3Auth(etcd);
  const connection = { tls: trustedTls(tls), credentials: ETCD_FLANNEL_USER };
  return {
    api: 'v3',
    externalClient: createEtcdTestClient(
      etcd,
      'v3',
      `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`,
    ),
    open: (prefix) =>
      new V3Store(createEtcdTestConnection(etcd.endpoints, { prefix, ...connection })),
    stop: () => etcd.stop(),
  };
}

async function startV2(): Promise<StoreFixture> {
  const tls = getTestCertificates();
  const etcd = await startEtcd({ tls, v2: true });
  return {
    api: 'v2',
    externalClient: createEtcdTestClient(etcd, 'v2'),
    open: (prefix) =>
      new V2Store(createEtcdTestConnection(etcd.endpoints, { prefix, tls: trustedTls(tls) })),
    stop: () => etcd.stop(),
  };
}

interface FileDocument {
  flannelBigipStore: 1;
  revision: number;
  keys: Record<string, { value: string; revision: number; expires?: string }>;
}

async function startFile(): Promise<StoreFixture> {
  const file = path.join(temporaryFolder(), 'store.json');
  return {
    api: 'file',
    externalClient: createFileWriter(file),
    open: (prefix) => new FileStore(file, prefix, 5_000, systemClock),
    stop: async () => undefined,
  };
}

/** Creates an empty file store and a client that edits its JSON document directly. */
function createFileWriter(file: string): ExternalStoreClient {
  writeFileSync(file, JSON.stringify({ flannelBigipStore: 1, revision: 0, keys: {} }));
  const load = () => JSON.parse(readFileSync(file, 'utf8')) as FileDocument;
  const edit = (change: (document: FileDocument) => void) => {
    const document = load();
    document.revision += 1;
    change(document);
    writeFileSync(file, JSON.stringify(document));
  };
  return {
    async put(key, value, seconds) {
      edit(({ revision, keys }) => {
        keys[key] = { value, revision };
        if (seconds) keys[key].expires = new Date(Date.now() + seconds * 1000).toISOString();
      });
    },
    async remove(key) {
      edit(({ keys }) => {
        delete keys[key];
      });
    },
    async keys() {
      return Object.fromEntries(
        Object.entries(load().keys).map(([key, { value, revision, expires }]) => [
          key,
          { value, revision: String(revision), expires: expires !== undefined },
        ]),
      );
    },
  };
}
