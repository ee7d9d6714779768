import { expect, it } from 'vitest';
import { explainV3Error } from '../../../../src/providers/etcd/v3/errors.ts';

it.each([
  ['3.5', '14 UNAVAILABLE: etcdserver: rpc not supported for learner'],
  ['3.6', '9 FAILED_PRECONDITION: etcdserver: rpc not supported for learner'],
])('fails over from a learner member of etcd %s', (_, message) => {
  expect(explainV3Error('http://127.0.0.1:2379', new Error(message)).transient).toBe(true);
});

const explain = (text: string) =>
  explainV3Error('http://127.0.0.1:2379', new Error(`14 UNAVAILABLE: etcdserver: ${text}`));

it.each(['request timed out', 'request timed out, possibly due to connection lost'])(
  'names a slow disk for "%s", and leaves the outcome of a write open',
  (text) => {
    const { message, fix, transient } = explain(text);
    expect(`${message} ${fix}`).not.toContain('has no leader');
    expect(fix).toContain('slow disk');
    expect(transient).toBe(true);
  },
);

it('reports a missing leader if etcd says so', () => {
  expect(explain('no leader').message).toContain('has no leader');
});
