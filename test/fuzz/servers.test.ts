import http2 from 'node:http2';
import net from 'node:net';
import path from 'node:path';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import type { Dispatcher } from 'undici';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { decodeSnapshot, type Snapshot } from '../../src/core/flannel/snapshot.ts';
import { CliError, EXIT } from '../../src/core/model/errors.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { listLeafNodes, v2NodeToStoredKey } from '../../src/providers/etcd/v2/node.ts';
import { parseV2Reply } from '../../src/providers/etcd/v2/replies.ts';
import { explainV3Error } from '../../src/providers/etcd/v3/errors.ts';
import { parseSnapshotResponse } from '../../src/providers/etcd/v3/keys.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { listenOnFreePort } from '../support/network/ports.ts';
import { TimeLimitRecorder } from '../support/time-limit-recorder.ts';
import { NETWORK, PREFIX, RESERVATION } from '../unit/snapshots.ts';
import { DEEP, hostileJson, hostileText, jsonText } from './hostile.ts';
import { malformed } from './malformed.ts';
import { expectPrintable, printList } from './printed.ts';
import { fuzz, fuzzWaiting } from './runs.ts';

/** Milliseconds that the client is given; an answer that never comes costs as much. */
const TIMEOUT = 250;

const ENDPOINT = 'http://127.0.0.1:2379';

const NODE = {
  key: PREFIX,
  dir: true,
  nodes: [
    { key: `${PREFIX}/config`, value: JSON.stringify(NETWORK), modifiedIndex: 7, createdIndex: 7 },
    {
      key: `${PREFIX}/subnets`,
      dir: true,
      nodes: [
        { key: `${PREFIX}/subnets/10.244.100.0-24`, value: RESERVATION, modifiedIndex: 9 },
        {
          key: `${PREFIX}/subnets/10.244.12.0-24`,
          value: RESERVATION,
          modifiedIndex: 12,
          expiration: '2030-01-01T00:00:00Z',
          ttl: 3_600,
        },
      ],
    },
  ],
};
const REPLIES = [
  JSON.stringify({ action: 'get', node: NODE }),
  JSON.stringify({ action: 'set', node: NODE.nodes[0], prevNode: NODE.nodes[0] }),
  JSON.stringify({ errorCode: 100, message: 'Key not found', cause: '/x', index: 12 }),
  JSON.stringify({ errorCode: 401, message: 'The event is outdated', cause: '', index: 12 }),
];
const REPLY_KEYS = [
  ...['action', 'node', 'nodes', 'key', 'value', 'dir', 'modifiedIndex', 'expiration', 'ttl'],
  ...['errorCode', 'message', 'index'],
];
const REPLY_LEAVES = [PREFIX, `${PREFIX}/config`, `${PREFIX}/subnets`, RESERVATION, 'get'];

const replyText = fc.oneof(
  { weight: 8, arbitrary: malformed(REPLIES) },
  { weight: 4, arbitrary: hostileJson(REPLY_KEYS, REPLY_LEAVES).map(jsonText) },
  {
    weight: 4,
    arbitrary: hostileJson(REPLY_KEYS, REPLY_LEAVES).map((nodes) =>
      jsonText({ action: 'get', node: { ...NODE, nodes } }),
    ),
  },
  { weight: 1, arbitrary: fc.constantFrom(...DEEP.map((deep) => `{"node":{"nodes":${deep}}}`)) },
);
const statusCode = fc.constantFrom(200, 200, 200, 201, 301, 400, 401, 403, 404, 412, 500, 503);

/** The snapshot, or null where it is refused the way every bad store is. */
function orFailure<T>(work: () => T): T | null {
  try {
    return work();
  } catch (error) {
    return expectCliFailure(error);
  }
}

function expectCliFailure(error: unknown): null {
  if (!(error instanceof CliError)) throw error;
  expect(error.exit).toBe(EXIT.failed);
  return null;
}

function show(snapshot: Snapshot | null): void {
  if (snapshot !== null) printList(decodeSnapshot(snapshot), null);
}

describe('a response from the v2 API', () => {
  fuzz(
    'gives keys that can be listed, or is rejected',
    fc.tuple(replyText, statusCode, fc.option(hostileText)),
    150,
    ([text, code, index]) => {
      const headers = index === null ? {} : { 'x-etcd-index': index };
      const response = { statusCode: code, headers } as unknown as Dispatcher.ResponseData;
      const reply = orFailure(() => parseV2Reply(ENDPOINT, response, text, false));
      if (reply === null) return;
      expect(() => BigInt(reply.index)).not.toThrow();
      const keys = listLeafNodes(reply.node ?? undefined).map(v2NodeToStoredKey);
      const rest = { api: 'v2', prefix: PREFIX, revision: reply.index, clusterId: null } as const;
      show({ ...rest, config: keys[0] ?? null, leases: keys.slice(1) });
    },
  );
});

const pair = fc.record({
  key: hostileText.map((text) => Buffer.from(`${PREFIX}/subnets/${text}`)),
  value: fc.oneof(hostileText, fc.constant(RESERVATION)).map((text) => Buffer.from(text)),
  mod_revision: fc.constantFrom('0', '7', '-1', '9223372036854775807'),
  lease: fc.constantFrom('0', '7', '-1'),
});
const header = fc.option(
  fc.record({
    revision: fc.constantFrom('0', '1000', '-5'),
    cluster_id: fc.constantFrom('0', '-1', '14841639068965178418'),
  }),
);
const range = fc.option(
  fc.record({ response_range: fc.option(fc.record({ kvs: fc.option(fc.array(pair)) })) }),
);

describe('a response from the v3 API', () => {
  fuzz(
    'gives keys that can be listed, or is rejected',
    fc.record({ header, responses: fc.option(fc.array(range, { maxLength: 3 })) }),
    350,
    (response) => {
      const read = orFailure(() => {
        try {
          return parseSnapshotResponse(response);
        } catch (error) {
          const explained = explainV3Error(ENDPOINT, error);
          expect(explained.message).toMatch(
            /^The server at 127\.0\.0\.1:2379 is not etcd \(the response/,
          );
          throw explained;
        }
      });
      show(read && { api: 'v3', prefix: PREFIX, ...read });
    },
  );

  fuzz('that is an error is reported in one printable line', hostileText, 100, (text) => {
    const { message, exit } = explainV3Error(ENDPOINT, new Error(text));
    expectPrintable(message);
    expect(exit).toBe(EXIT.failed);
  });
});

/** What the server does behind its bytes. */
const ending = fc.constantFrom('end', 'end', 'destroy', 'leave-open' as const);

/** Opens the store at an endpoint, shows what it holds and looks at it again. */
async function visit(endpoint: string, api: 'v2' | 'v3'): Promise<void> {
  const clock = new TimeLimitRecorder();
  const connection = createEtcdTestConnection([endpoint], {
    prefix: PREFIX,
    timeout: TIMEOUT,
    clock,
  });
  try {
    const { store, snapshot } = await openStore(connection, api);
    try {
      show(snapshot);
      await store.readTtls?.(snapshot.leases.slice(0, 2));
      show(await store.read(snapshot));
    } finally {
      store.close();
    }
  } catch (error) {
    expectCliFailure(error);
  }
  // A request without a time limit would hang, and fail the test. Some timers, such as the one for the leader check, exceed the timeout.
  expect(clock.limitsMs).not.toEqual([]);
  expect(Math.max(...clock.limitsMs)).toBeLessThanOrEqual(2 * TIMEOUT);
  expect(clock.sleptMs).toBeLessThan(20 * TIMEOUT);
}

describe('a hostile server', () => {
  let bytes = Buffer.alloc(0);
  let end: 'end' | 'destroy' | 'leave-open' = 'end';
  const sockets = new Set<net.Socket>();
  const server = net.createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.once('close', () => sockets.delete(socket));
    socket.once('data', () => {
      socket.write(bytes, () => {
        if (end === 'end') socket.end();
        if (end === 'destroy') socket.destroy();
      });
    });
  });
  let endpoint = '';
  beforeAll(async () => {
    endpoint = `http://127.0.0.1:${await listenOnFreePort(server)}`;
  });
  afterAll(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  const RAW = REPLIES.map(
    (body) =>
      `HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nX-Etcd-Index: 12\r\nX-Etcd-Cluster-Id: abc\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  const rawReply = fc.oneof(
    malformed(RAW),
    fc
      .tuple(statusCode, replyText)
      .map(([code, body]) => `HTTP/1.1 ${code} X\r\nConnection: close\r\n\r\n${body}`),
    hostileText,
  );

  fuzzWaiting(
    'that speaks something like HTTP is either read or fails within the timeout',
    fc.tuple(rawReply, ending),
    13,
    async ([text, ending]) => {
      [bytes, end] = [Buffer.from(text), ending as typeof end];
      await visit(endpoint, 'v2');
    },
  );

  fuzzWaiting(
    'without HTTP/2 fails within the timeout',
    fc.tuple(fc.oneof(hostileText, malformed(RAW), malformed(['\0\0\x12\x04\0\0\0\0\0'])), ending),
    3,
    async ([text, ending]) => {
      [bytes, end] = [Buffer.from(text, 'latin1'), ending as typeof end];
      await visit(endpoint, 'v3');
    },
  );
});

/** Good answers, as etcd encodes them. */
function encodedAnswers(): string[] {
  const file = path.resolve('node_modules/etcd3/proto/rpc.proto');
  const root = protobuf.loadSync(file);
  const encode = (type: string, value: object) =>
    Buffer.from(root.lookupType(type).encode(value).finish()).toString('latin1');
  const kvs = NODE.nodes.flatMap((node) =>
    [node, ...('nodes' in node ? (node.nodes ?? []) : [])].map(
      ({ key, modifiedIndex, ...otherFields }) => ({
        key: Buffer.from(key),
        value: Buffer.from('value' in otherFields ? String(otherFields.value) : ''),
        modRevision: modifiedIndex ?? 3,
        lease: 'ttl' in otherFields ? 7 : 0,
      }),
    ),
  );
  const head = { clusterId: 5, memberId: 6, revision: 12, raftTerm: 2 };
  const ranges = [kvs.slice(0, 1), kvs.slice(1)].map((entries) => ({
    responseRange: { header: head, kvs: entries, count: entries.length },
  }));
  return [
    encode('etcdserverpb.TxnResponse', { header: head, succeeded: true, responses: ranges }),
    encode('etcdserverpb.RangeResponse', { header: head, kvs }),
  ];
}

function framed(message: Buffer, length = message.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

describe('a server that speaks gRPC', () => {
  const responses = encodedAnswers();
  const server = http2.createServer();
  const sessions = new Set<http2.ServerHttp2Session>();
  let endpoint = '';
  let served: Served;
  server.on('session', (session) => {
    sessions.add(session);
    session.on('error', () => undefined);
    session.once('close', () => sessions.delete(session));
  });
  server.on('stream', (stream: http2.ServerHttp2Stream) => serve(stream, served));
  beforeAll(async () => {
    endpoint = `http://127.0.0.1:${await listenOnFreePort(server)}`;
  });
  afterAll(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });

  const frame = fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom(...responses).map((text) => framed(latin1(text))) },
    { weight: 6, arbitrary: malformed(responses).map((text) => framed(latin1(text))) },
    { weight: 1, arbitrary: malformed(responses).map(latin1) },
    {
      weight: 1,
      arbitrary: fc
        .tuple(malformed(responses), fc.constantFrom(0, 1, 0xffffffff, 0x7fffffff))
        .map(([text, length]) => framed(latin1(text), length)),
    },
  );
  const response: fc.Arbitrary<Served> = fc.record({
    frames: fc.array(frame, { minLength: 1, maxLength: 3 }),
    httpStatus: fc.constantFrom(200, 200, 200, 200, 404, 503),
    contentType: fc.constantFrom('application/grpc', 'application/grpc', 'text/html'),
    status: fc.constantFrom('0', '0', '0', '2', '14', '99', 'x', ''),
    message: hostileText.map((text) => text.replace(/[^\x20-\x7e]/g, '%1b').slice(0, 500)),
    ending: fc.constantFrom('trailers', 'trailers', 'trailers', 'reset', 'open'),
  });

  fuzzWaiting(
    'and sends arbitrary data is either read or fails within the timeout',
    response,
    13,
    async (next) => {
      served = next;
      await visit(endpoint, 'v3');
    },
  );
});

interface Served {
  readonly frames: readonly Buffer[];
  readonly httpStatus: number;
  readonly contentType: string;
  readonly status: string;
  readonly message: string;
  readonly ending: string;
}

function latin1(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

function serve(stream: http2.ServerHttp2Stream, served: Served): void {
  const { frames, httpStatus, contentType, status, message, ending } = served;
  stream.on('error', () => undefined);
  stream.respond(
    { ':status': httpStatus, 'content-type': contentType },
    { waitForTrailers: ending === 'trailers' },
  );
  stream.on('wantTrailers', () => {
    stream.sendTrailers({ 'grpc-status': status, 'grpc-message': message });
  });
  stream.write(Buffer.concat(frames));
  if (ending === 'trailers') stream.end();
  if (ending === 'reset') stream.close(http2.constants.NGHTTP2_INTERNAL_ERROR);
}
