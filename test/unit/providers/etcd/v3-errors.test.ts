import { expect, it } from 'vitest';
import { explainV3Error } from '../../../../src/providers/etcd/v3/errors.ts';

it.each([
  ['3.5', '14 UNAVAILABLE: etcdserver: rpc not supported for learner'],
  ['3.6', '9 FAILED_PRECONDITION: etcdserver: rpc not supported for learner'],
])('fails over from a learner member of etcd %s', (_, message) => {
  expect(explainV3Error('http://127.0.0.1:2379', new Error(message)).transient).toBe(true);
});
