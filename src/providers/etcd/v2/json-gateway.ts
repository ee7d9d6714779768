// etcd's JSON gateway serves the v3 API over HTTP/1.1. It can therefore show the v3 store through a proxy that carries only the v2 API.

import { subnetsFolder } from '../../../core/flannel/snapshot.ts';
import { folderRangeEnd } from '../v3/keys.ts';
import type { V2Client } from './client.ts';

/** The gateway is at `/v3` from etcd 3.4 on, at `/v3beta` in 3.3, and at `/v3alpha` before. */
const GATEWAY_PATHS = ['/v3', '/v3beta', '/v3alpha'];

/** The time limit for all requests together. A proxy may drop them, and the command can go on without the gateway. */
const GATEWAY_TIMEOUT_MS = 2_000;

const MAX_LISTED_KEYS = 100;

/** Returns whether the v3 store has a subnet key with an etcd lease, as flanneld writes it. Returns false if a request fails. */
export async function hasV3NodeLease(client: V2Client): Promise<boolean> {
  const { clock, timeout, signal: commandSignal } = client.connection;
  const timeoutSignal = clock.timeoutSignal(Math.min(timeout, GATEWAY_TIMEOUT_MS));
  const signal = AbortSignal.any([timeoutSignal, ...(commandSignal ? [commandSignal] : [])]);

  for (const gateway of GATEWAY_PATHS) {
    const result = await askGateway(client, gateway, signal);
    if (result !== 'no-gateway') return result;
  }
  return false;
}

async function askGateway(
  client: V2Client,
  gateway: string,
  signal: AbortSignal,
): Promise<boolean | 'no-gateway'> {
  const folder = subnetsFolder(client.connection.prefix);
  const range = {
    key: Buffer.from(folder).toString('base64'),
    range_end: folderRangeEnd(folder).toString('base64'),
  };
  const firstKeys = { ...range, keys_only: true, limit: MAX_LISTED_KEYS };

  let listing = await client.postJson(`${gateway}/kv/range`, firstKeys, signal);
  if (listing === null) return false;
  if (listing.status === 404) return 'no-gateway';

  const login = listing.status === 200 ? undefined : await logIn(client, gateway, signal);
  if (login) listing = await client.postJson(`${gateway}/kv/range`, firstKeys, signal, login);

  const { kvs, more } = listing?.fields ?? {};
  if (Array.isArray(kvs) && kvs.some(hasEtcdLease)) return true;
  if (more !== true) return false;

  // From 3.3 on, etcd can test all keys of a range without sending them. A transaction without operations writes nothing.
  const noKeyHasLease = { ...range, target: 'LEASE', result: 'EQUAL', lease: '0' };
  const transaction = { compare: [noKeyHasLease] };
  const comparison = await client.postJson(`${gateway}/kv/txn`, transaction, signal, login);
  // The gateway omits `succeeded` if it is false.
  const { header, succeeded } = comparison?.fields ?? {};
  return header !== undefined && succeeded !== true;
}

/** Returns the header with a token, because the gateway does not accept the v2 API's login. Returns undefined if there is no token. */
async function logIn(
  client: V2Client,
  gateway: string,
  signal: AbortSignal,
): Promise<{ readonly authorization: string } | undefined> {
  const { credentials } = client.connection;
  if (credentials === null) return undefined;

  const login = { name: credentials.user, password: credentials.password };
  const reply = await client.postJson(`${gateway}/auth/authenticate`, login, signal, {});
  const token = reply?.fields['token'];
  return typeof token === 'string' ? { authorization: token } : undefined;
}

function hasEtcdLease(key: { readonly lease?: unknown } | null): boolean {
  return String(key?.lease ?? 0) !== '0';
}
