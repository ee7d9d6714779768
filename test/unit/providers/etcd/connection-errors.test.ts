import { expect, it } from 'vitest';
import { explainEtcdConnectionError } from '../../../../src/providers/etcd/errors.ts';

it.each([
  ['http://10.1.10.151:2379', 'ECONNREFUSED', true],
  ['https://etcd.example.com:2379', 'ECONNREFUSED', true],
  ['http://127.0.0.1:2379', 'ECONNREFUSED', false],
  ['http://localhost:2379', 'ECONNREFUSED', false],
  ['http://[::1]:2379', 'ECONNREFUSED', false],
  ['http://10.1.10.151:2379', 'EHOSTUNREACH', false],
])(
  'the advice for %s after %s mentions --listen-client-urls: %s',
  (endpoint, code, isMentioned) => {
    const { fix } = explainEtcdConnectionError(endpoint, `connect ${code}`, undefined) ?? {};
    expect(String(fix).includes('--listen-client-urls')).toBe(isMentioned);
  },
);
