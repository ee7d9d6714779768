import { truncateSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { FileStore } from '../../../../src/providers/etcd/file-store.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';
import { captureStoreError } from '../../../support/etcd/store-error.ts';

const PREFIX = '/coreos.com/network';
const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const NODE =
  '{"PublicIP":"10.1.10.151","PublicIPv6":null,"BackendType":"vxlan","BackendData":{"VNI":1,"VtepMAC":"5a:7d:2e:91:0c:41"}}';
const BIGIP =
  '{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}}';
const LEASE = `${PREFIX}/subnets/10.244.1.0-24`;
const OTHER = `${PREFIX}/subnets/10.244.100.0-24`;

/** A store on a file with this text, and the file's name. */
function createStore(text: string, prefix = PREFIX) {
  const file = `${temporaryFolder({ dump: text })}/dump`;
  return { file, store: new FileStore(file, prefix, 1_000, systemClock) };
}

async function valuesIn(text: string, prefix?: string) {
  const { config, leases } = await createStore(text, prefix).store.read();
  return Object.fromEntries(
    [config, ...leases].flatMap((entry) => (entry ? [[entry.key, entry.value]] : [])),
  );
}

const lines = (...texts: string[]) => texts.map((line) => `${line}\n`).join('');
const base64 = (text: string) => Buffer.from(text).toString('base64');
const answer = (revision: number, ...pairs: [key: string, value: string][]) =>
  JSON.stringify({
    header: { revision },
    kvs: pairs.map(([key, value]) => ({ key: base64(key), value: base64(value), mod_revision: 1 })),
    count: pairs.length,
  });
const folder = (key: string, ...nodes: object[]) => ({
  key,
  dir: true,
  ...(nodes.length > 0 ? { nodes } : {}),
});
const leaf = (key: string, value: string) => ({ key, value, modifiedIndex: 1 });
const v2 = (node: object) => JSON.stringify({ action: 'get', node });
const v3 = (parts: object) =>
  JSON.stringify({ header: { revision: 2 }, kvs: [{ key: 'L2E=', value: 'e30=', ...parts }] });

const ALL = { [`${PREFIX}/config`]: CONFIG, [LEASE]: NODE };
const PRETTY = JSON.stringify(JSON.parse(CONFIG), null, 2).replace(',', ',\n');

describe('a dump is read from', () => {
  it.each<[string, string, Record<string, string>, prefix?: string]>([
    ['plain text', lines(`${PREFIX}/config`, CONFIG, LEASE, NODE), ALL],
    [
      'plain text of Windows',
      lines(`${PREFIX}/config`, CONFIG, LEASE, NODE).replaceAll('\n', '\r\n'),
      ALL,
    ],
    [
      'plain text without its last line end',
      lines(`${PREFIX}/config`, CONFIG, LEASE, NODE).trim(),
      ALL,
    ],
    [
      'plain text behind the command that printed it',
      lines('', `$ etcdctl get --prefix ${PREFIX}`, `${PREFIX}/config`, CONFIG, LEASE, NODE),
      ALL,
    ],
    [
      'JSON behind the command that printed it, and a warning of etcdctl',
      `# etcdctl get --prefix / \\\n  -w json\n{"level":"warn","ts":"x"}\n${answer(2, [LEASE, NODE])}`,
      { [LEASE]: NODE },
    ],
    [
      'values over several lines, with an empty one',
      lines(`${PREFIX}/config`, PRETTY, LEASE, NODE),
      { ...ALL, [`${PREFIX}/config`]: PRETTY },
    ],
    [
      'keys of other programs',
      lines('/a', '/b/c', 'x', '', `${PREFIX}/config`, CONFIG, LEASE, NODE, '/z', ''),
      ALL,
    ],
    [
      'a prefix without a slash in front',
      lines('net/config', CONFIG, 'net/subnets/10.244.1.0-24', NODE),
      { 'net/config': CONFIG, 'net/subnets/10.244.1.0-24': NODE },
      'net',
    ],
    ['a key that ends in CR', lines(`${LEASE}\r`, NODE), { [`${LEASE}\r`]: NODE }],
    [
      'several answers, one on each line',
      `${answer(2, [`${PREFIX}/config`, CONFIG])}\n${answer(2, [LEASE, NODE])}\n`,
      ALL,
    ],
    [
      'several answers of the v2 store, right after one another',
      v2(leaf(`${PREFIX}/config`, CONFIG)) + v2(folder(`${PREFIX}/subnets`, leaf(LEASE, NODE))),
      ALL,
    ],
    [
      'a v2 store whose folder of leases is empty',
      v2(
        folder(
          '/',
          folder('/a', leaf('/a/b', '')),
          folder(PREFIX, leaf(`${PREFIX}/config`, CONFIG)),
        ),
      ),
      { [`${PREFIX}/config`]: CONFIG },
    ],
    ['a terminal, with the next prompt', lines(LEASE, NODE, 'root@node-1:~#'), { [LEASE]: NODE }],
    ['JSON before a prompt', `${answer(2, [LEASE, NODE])}\nroot@node-1:~# `, { [LEASE]: NODE }],
    [
      'a code block',
      `\`\`\`\n$ etcdctl get --prefix /\n${lines(LEASE, NODE)}\`\`\`\n`,
      { [LEASE]: NODE },
    ],
  ])('%s', async (_, text, keys, prefix) => {
    expect(await valuesIn(text, prefix)).toEqual(keys);
  });

  it('plain text, in which a lease expires if flanneld has written it', async () => {
    const { leases } = await createStore(lines(LEASE, NODE, OTHER, BIGIP)).store.read();
    expect(leases.map(({ expires }) => expires)).toEqual([true, false]);
  });

  it("plain text, in which a BIG-IP's lease with the VNI for Windows nodes does not expire", async () => {
    const node = NODE.replace('"VNI":1', '"VNI":4096');
    const bigip = BIGIP.replace('{"VtepMAC"', '{"VNI":4096,"VtepMAC"');
    const { leases } = await createStore(lines(LEASE, node, OTHER, bigip)).store.read();
    expect(leases.map(({ expires }) => expires)).toEqual([true, false]);
  });
});

const CURL = `Create a recursive dump:\n  curl 'http://127.0.0.1:2379/v2/keys${PREFIX}?recursive=true'`;
const CUT = /is an etcd dump that is truncated or mixed with other text. Create the dump again/;
const FIELDS = lines(
  '"Revision" : 10',
  `"Key" : ${JSON.stringify(LEASE)}`,
  '"ModRevision" : 3',
  `"Value" : ${JSON.stringify(NODE)}`,
  '"Lease" : 123',
  '"More" : false',
  '"Count" : 1',
);
const AS_JSON = 'Create the dump with `etcdctl get --prefix PREFIX -w json`';

describe('rejects a dump that', () => {
  it.each<[string, string, string | RegExp]>([
    [
      'has keys only',
      lines(`${PREFIX}/config`, '', LEASE, ''),
      /contains etcd keys without their values. Create the dump without --keys-only/,
    ],
    [
      'has keys only, in JSON',
      '{"header":{"revision":1},"kvs":[{"key":"L2E="}],"count":1}',
      /contains etcd keys without/,
    ],
    [
      'lists the v2 store',
      lines(`${PREFIX}/config`, `${PREFIX}/subnets`, LEASE),
      /v2 store, run `etcdctl -o json ls --recursive PREFIX`/,
    ],
    [
      'has values only',
      lines(CONFIG, NODE),
      /contains etcd values without their keys. Create the dump without --print-value-only/,
    ],
    [
      'has values only, some over several lines',
      lines(PRETTY, 'x'),
      /contains etcd values without their keys/,
    ],
    ['a terminal has wrapped', lines(LEASE, NODE.slice(0, 70), NODE.slice(70)), AS_JSON],
    ['has a line break in a key', lines(`${LEASE}\n`, NODE), AS_JSON],
    [
      'was cut off after a key',
      lines(`${PREFIX}/config`, CONFIG, LEASE),
      /contains etcd keys without their values/,
    ],
    ['was cut off in a value', lines(`${PREFIX}/config`, CONFIG, LEASE) + NODE.slice(0, 50), CUT],
    ['was cut off in JSON', answer(2, [LEASE, NODE]).slice(0, -30), CUT],
    ['was cut off in a value of fields', FIELDS.slice(0, -80), CUT],
    ['was cut off after a value of fields', FIELDS.replace(/"Lease".*/s, ''), CUT],
    [
      'was limited',
      '{"header":{"revision":1},"kvs":[{"key":"L2E=","value":"e30="}],"more":true,"count":3}',
      /contains only 1 of 3 keys/,
    ],
    [
      'has a key twice',
      answer(2, [LEASE, NODE]) + answer(3, [LEASE, BIGIP]),
      `contains the key ${LEASE} twice. Keep only the newest dump in the file.`,
    ],
    [
      'has a key twice, in plain text',
      lines(LEASE, NODE, LEASE, NODE),
      `contains the key ${LEASE} twice`,
    ],
    [
      'mixes the two stores',
      answer(2, [LEASE, NODE]) + v2(folder(PREFIX)),
      /contains dumps of both etcd's v2 store and its v3 store/,
    ],
    [
      'lacks the folders of the v2 store',
      v2(folder(PREFIX, leaf(`${PREFIX}/config`, CONFIG), folder(`${PREFIX}/subnets`))),
      `does not include the keys in ${PREFIX}/subnets, because the dump is not recursive. ${CURL}`,
    ],
    [
      'lists only the top of the v2 store',
      v2(folder('/', folder('/coreos.com'))),
      `in /coreos.com, because the dump is not recursive. ${CURL}`,
    ],
    [
      'has only the config of the v2 store',
      v2(leaf(`${PREFIX}/config`, CONFIG)),
      `in ${PREFIX}/subnets, because the dump is not recursive. ${CURL}`,
    ],
    [
      'is a ConfigMap in JSON',
      '{"apiVersion":"v1","kind":"List","items":[]}',
      /contains Kubernetes objects instead of etcd keys/,
    ],
    [
      'is a ConfigMap in YAML',
      'apiVersion: v1\nitems: []\nkind: List\n',
      /contains Kubernetes objects instead of etcd keys/,
    ],
    ...['Hello\n', 'null', '"text"', '{}', '{"kvs":[]}', '{"node":null}'].map(
      (text): [string, string, RegExp] => [
        `is ${text}`,
        text,
        /is neither a flannel-bigip store file nor an etcd dump/,
      ],
    ),
    ['has a key without a name', v3({ key: '' }), 'v3 dump: kvs[0].key is not base64'],
    [
      'has half a revision',
      v3({ mod_revision: 1.5 }),
      'v3 dump: kvs[0].mod_revision is not a number',
    ],
    ['has a time that is text', v2({ ttl: '1' }), 'v2 dump: it contains an invalid key or folder'],
  ])('%s', async (_, text, why) => {
    expect(await captureStoreError(createStore(text).store.read())).toMatch(why);
  });
});

it('rejects a binary etcd snapshot, and explains how to create a dump', async () => {
  const { file, store } = createStore('');
  writeFileSync(file, Buffer.from('0000000000000000edda0ced', 'hex'));
  expect(await captureStoreError(store.read())).toMatch(
    /is not UTF-8 text.*etcdctl get --prefix PREFIX/,
  );
});

it('a file that is too large for a dump is rejected before it is read', async () => {
  const { file, store } = createStore('');
  truncateSync(file, 300 * 1024 * 1024);
  expect(await captureStoreError(store.read())).toContain('is larger than 256 MiB');
});
