import { expect, it } from 'vitest';
import { describeRangeCapacity } from '../../../../src/core/allocation/capacity.ts';
import { buildSnapshot, node } from '../../snapshots.ts';

function describeRange(SubnetMin: string, SubnetMax: string) {
  const { config, leases } = buildSnapshot({
    config: { Network: '10.244.0.0/16', SubnetMin, SubnetMax, Backend: { Type: 'vxlan' } },
    leases: [node(20), node(21), node(120)],
  });
  return config?.ipv4 && describeRangeCapacity(config.ipv4, leases);
}

it('counts the subnets of a range, and only the leases inside it', () => {
  expect(describeRange('10.244.1.0', '10.244.99.0')).toBe(
    '10.244.1.0 to 10.244.99.0: room for 99 nodes, 2 in use',
  );
});

it('uses the singular for a range of one subnet', () => {
  expect(describeRange('10.244.5.0', '10.244.5.0')).toBe(
    '10.244.5.0 to 10.244.5.0: room for 1 node, 0 in use',
  );
});
