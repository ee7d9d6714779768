import { expect, it } from 'vitest';
import { needsEnclosingCheck } from '../../../../../src/core/leases/etcd/enclosing-network.ts';
import { buildSnapshot, node } from '../../../snapshots.ts';

it.each([
  ['a renewal', '/kube/subnets', { revision: '99', ttl: 86_400 }, false],
  ['a new value', '/kube/subnets', { value: '{}' }, true],
  ['a lost TTL', '/kube/subnets', { expires: false }, true],
  ['a new value', '/kube/network', { value: '{}' }, false],
])('decides after %s under %s whether to read the folder above', (_, prefix, edit, expected) => {
  const before = { ...buildSnapshot({ leases: [node(11)] }).snapshot, prefix };
  const after = { ...before, leases: before.leases.map((lease) => ({ ...lease, ...edit })) };
  expect(needsEnclosingCheck(before, after)).toBe(expected);
});
