import { expect, it } from 'vitest';
import { parseV2Reply } from '../../../../src/providers/etcd/v2/replies.ts';

const internalError = (cause: string) =>
  JSON.stringify({ errorCode: 300, message: 'Raft Internal Error', cause, index: 0 });

function parse(statusCode: number, body: string) {
  return () => parseV2Reply('http://127.0.0.1:2379', { statusCode, headers: {} }, body, false);
}

it.each([
  [
    500,
    internalError('nodePath /1/a/b : Not a file ()'),
    'HTTP 500, "Raft Internal Error: nodePath /1/a/b : Not a file ()"',
  ],
  [500, '{"message":"Internal Server Error"}', 'HTTP 500, "Internal Server Error"'],
  [503, 'etcdserver: server stopped\n', 'HTTP 503, "etcdserver: server stopped"'],
  [502, '<html><h1>Bad Gateway</h1></html>', 'HTTP 502'],
])('reports HTTP %i with the cause in %s, and allows a failover', (status, body, details) => {
  expect(parse(status, body)).toThrow(
    expect.objectContaining({
      message: `etcd at 127.0.0.1:2379 could not complete the request (${details}).`,
      failure: 'server-error',
      transient: true,
    }),
  );
});

it('reports a missing leader if etcd says so', () => {
  expect(parse(500, internalError('etcdserver: no leader'))).toThrow(
    expect.objectContaining({ failure: 'no-leader' }),
  );
});

it('names a slow disk if the request timed out in etcd', () => {
  expect(parse(500, internalError('etcdserver: request timed out'))).toThrow(
    expect.objectContaining({ fix: expect.stringContaining('slow disk'), transient: true }),
  );
});
