// A real etcd for one run of a scenario. Its writes are read from etcd's own history.
import { createEtcdTestClient, startEtcd, waitUntil } from '../test-support.mjs';

const KEY_PREFIX = '/coreos.com/network';

/** Starts etcd on the given ports. etcd derives its cluster ID from the peer URL, so the same ports give the same ID. */
export async function startRecordedEtcd({ api }, [clientPort, peerPort]) {
  const url = `http://127.0.0.1:${clientPort}`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const server = await startEtcd({
    v2: api === 'v2',
    args: [
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=m1=${peerUrl}`,
    ],
  });
  const client = createEtcdTestClient({ endpoints: [url], tls: null }, api);
  const histories = [createV3History(url), ...(api === 'v2' ? [createV2History(url)] : [])];
  /** The scenario's own writes, which etcd's history has too, as `API KEY`. */
  const ownWrites = [];
  const isOwnWrite = (write) => {
    const index = ownWrites.indexOf(`${write.api} ${write.key}`);
    if (index >= 0) ownWrites.splice(index, 1);
    return index >= 0;
  };

  return {
    url,
    stop: () => server.stop(),

    /** etcd stores its cluster version in the v2 store, so a key that is written earlier would get a different index. */
    waitUntilReady: () =>
      waitUntil('etcd to decide its version', async () => {
        const { body } = await requestJson(`${url}/version`);
        return body.etcdcluster !== 'not_decided';
      }),

    async change(keys) {
      for (const [name, entry] of Object.entries(keys)) {
        const key = `${KEY_PREFIX}/${name}`;
        ownWrites.push(`${api} ${key}`);
        if (entry === null) await client.remove(key);
        else await client.put(key, JSON.stringify(entry.value), entry.ttl);
      }
    },

    /** Returns the writes of flannel-bigip since the previous call, oldest first. */
    async takeWrites() {
      const writes = [];
      for (const takeWrites of histories) writes.push(...(await takeWrites()));
      return writes.filter((write) => !isOwnWrite(write)).map(formatWrite);
    },
  };
}

async function requestJson(url, body) {
  // The next etcd on this port could not continue a connection that stays open.
  const headers = { connection: 'close' };
  const options = body ? { method: 'POST', body: JSON.stringify(body) } : {};
  const response = await fetch(url, { ...options, headers, signal: AbortSignal.timeout(20_000) });
  return { headers: response.headers, body: await response.json() };
}

function createV2History(url) {
  let lastIndex = null;
  return async () => {
    const { headers } = await requestJson(`${url}/v2/keys/?quorum=true`);
    const currentIndex = Number(headers.get('x-etcd-index'));
    lastIndex ??= currentIndex;

    const writes = [];
    while (lastIndex < currentIndex) {
      const query = `wait=true&recursive=true&waitIndex=${lastIndex + 1}`;
      const { action, node } = (await requestJson(`${url}/v2/keys/?${query}`)).body;
      writes.push({ api: 'v2', action, key: node.key, value: node.value, ttlSeconds: node.ttl });
      lastIndex = node.modifiedIndex;
    }
    return writes;
  };
}

function createV3History(url) {
  const decode = (base64 = '') => Buffer.from(base64, 'base64').toString();
  const readKeys = async (revision) => {
    const everyKey = { key: 'AA==', range_end: 'AA==' };
    const { body } = await requestJson(`${url}/v3/kv/range`, { ...everyKey, revision });
    return { currentRevision: Number(body.header.revision), entries: body.kvs ?? [] };
  };
  const readTtl = async (lease) =>
    lease && (await requestJson(`${url}/v3/lease/timetolive`, { ID: lease })).body.grantedTTL;

  let lastRevision = 1;
  let lastEntries = [];
  return async () => {
    const { currentRevision } = await readKeys(0);
    const writes = [];
    while (lastRevision < currentRevision) {
      lastRevision += 1;
      const { entries } = await readKeys(lastRevision);
      for (const { key, value, lease, mod_revision } of entries) {
        if (Number(mod_revision) !== lastRevision) continue;
        const ttlSeconds = await readTtl(lease);
        writes.push({
          api: 'v3',
          action: 'put',
          key: decode(key),
          value: decode(value),
          ttlSeconds,
        });
      }
      const deleted = lastEntries.filter(({ key }) => !entries.some((entry) => entry.key === key));
      writes.push(...deleted.map(({ key }) => ({ api: 'v3', action: 'delete', key: decode(key) })));
      lastEntries = entries;
    }
    return writes;
  };
}

/** A TTL counts down, so it is rounded to hours. */
function formatWrite({ api, action, key, value, ttlSeconds }) {
  const ttl = ttlSeconds ? ` (TTL ${Math.round(ttlSeconds / 3600)}h)` : '';
  return `etcd ${api} ${action} ${key}${ttl}\n${value ? `  ${value}\n` : ''}`;
}
