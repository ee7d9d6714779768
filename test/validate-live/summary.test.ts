import { describe, expect, it } from 'vitest';
import { PEER_LEASE, WIDE_CONFIG } from '../add/keys.ts';
import { type Cluster, configOf, createWorkspace, HEALTHY, subnetOf } from './cluster.ts';

const EVERY_NODE = 'Checked 3 nodes. With the compared config, every node keeps its subnet.';

/** Returns the lines that follow "Compared with". None of them may fail `--strict`. */
async function summarize(cluster: Partial<Cluster>, bigips = [100]): Promise<string[]> {
  const { validate } = createWorkspace({ ...HEALTHY, ...cluster });
  const result = await validate(`--strict --fix --bigip-subnet ${bigips.map(subnetOf).join()}`);
  expect(result).toMatchObject({ code: 0, rules: [] });
  return result.report.live.slice(1);
}

describe('a healthy cluster gets no extra line', () => {
  it('if etcd has the same config in another order, and without a default', async () => {
    const file = '{"Backend":{"Type":"vxlan"},"SubnetMax":"10.244.99.0","Network":"10.244.0.0/16"}';
    expect(await summarize({ file })).toEqual([EVERY_NODE]);
  });

  it("if a node's lease without TTL is inside the range", async () => {
    expect(await summarize({ reserved: [5, 100] })).toEqual([EVERY_NODE]);
  });

  it('once its second BIG-IP is given', async () => {
    const cluster = { reserved: [100, 101] };
    expect((await summarize(cluster))[1]).toMatch(/10\.244\.101\.0\/24.*--bigip-subnet/);
    expect(await summarize(cluster, [100, 101])).toEqual([EVERY_NODE]);
  });

  it("for the subnet of a script's other network", async () => {
    const file = `#!/bin/sh
etcdctl put /coreos.com/network/config '${HEALTHY.config}'
etcdctl put /staging/config '${HEALTHY.config.replaceAll('10.244', '10.80')}'\n`;
    const { validate } = createWorkspace({ ...HEALTHY, file }, 'setup.sh');
    const { report } = await validate(`--bigip-subnet ${subnetOf(100)},10.80.100.0/24`);
    expect(report.live.slice(1)).toEqual([EVERY_NODE]);
  });
});

it.each<[Partial<Cluster>, RegExp]>([
  [{ reserved: [88, 100], config: configOf([1, 50]) }, /10\.244\.88\.0\/24.*cuts off its pods/],
  [{ otherKeys: { 'subnets/10.244.60.0-23': PEER_LEASE } }, /config excludes.*10\.244\.60\.0\/23/],
  [{ otherNodes: { 'subnets/10.244.88.0-24': '{' } }, /unreadable.*10\.244\.88\.0-24/],
  [{ otherKeys: { 'subnets/10.244.188.0-24': '' } }, /unreadable.*10\.244\.188\.0-24/],
  [{ otherKeys: { 'subnets/bigip': '{}' } }, /unreadable.*bigip/],
])('a pass counts only the checked nodes, and names the rest: %j', async (cluster, omission) => {
  const lines = await summarize({ nodes: [12, 47], ...cluster });
  expect(lines).toEqual([
    expect.stringContaining('Checked 2 nodes.'),
    expect.stringMatching(omission),
  ]);
  expect(lines.join()).not.toContain('every node');
});

describe('after --fix has corrected the default range', () => {
  it('the summary says that etcd has neither the range nor the lease', async () => {
    const lines = await summarize({ config: WIDE_CONFIG, reserved: [] });
    expect(lines).toEqual([
      EVERY_NODE,
      expect.stringContaining('no lease for 10.244.100.0/24'),
      expect.stringMatching(/10\.244\.1\.0 to 10\.244\.99\.0 is not in etcd yet/),
    ]);
    expect(lines.join()).not.toMatch(/flannel-bigip add|--bigip-subnet/);
  });

  it('a mistyped subnet is questioned first', async () => {
    expect(await summarize({ config: WIDE_CONFIG }, [200])).toEqual([
      EVERY_NODE,
      expect.stringMatching(/^Check --bigip-subnet.*10\.244\.100\.0\/24/),
      expect.stringContaining('no lease for 10.244.200.0/24'),
      expect.stringContaining('10.244.199.0 is not in etcd yet'),
    ]);
  });
});
