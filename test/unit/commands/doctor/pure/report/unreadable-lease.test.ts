import { describe, expect, it } from 'vitest';
import type { StoreApi, StoredKey } from '../../../../../../src/core/flannel/snapshot.ts';
import { BIGIP_KEY, buildSnapshot, node, RESERVATION, reservation } from '../../../../snapshots.ts';
import { diagnoseSite, host, read } from '../observations.ts';

const OTHER_LEASES = [node(12), reservation(BIGIP_KEY, RESERVATION)];
const TOO_DEEP_VALUE = `{"PublicIP":"10.1.10.11","x":${'['.repeat(200)}${']'.repeat(200)}}`;

function diagnoseLeases(leases: readonly StoredKey[], api: StoreApi = 'v2', localHost = host()) {
  const { checks } = diagnoseSite({ keys: buildSnapshot({ api, leases }), host: read(localHost) });
  return { checks, findCheck: (id: string) => checks.find((check) => check.id === id) };
}

describe("an unreadable lease with the subnet in this node's subnet.env", () => {
  it.each<[StoreApi, string]>([
    ['v2', ''],
    ['v3', 'x'],
    ['v3', '{}'],
    ['v3', TOO_DEEP_VALUE],
  ])("is not taken for another node's lease (case %#)", (api, value) => {
    const { checks, findCheck } = diagnoseLeases([node(11, value), ...OTHER_LEASES], api);

    expect(findCheck('linux-node')).toMatchObject({
      status: 'fail',
      message: expect.stringContaining("may be this node's own lease"),
      advice: expect.stringContaining('doctor --only etcd'),
    });
    expect(['warn', 'fail']).toContain(findCheck('etcd-leases')?.status);
    expect(JSON.stringify(checks)).not.toMatch(/allocated to|rm \/run|delete the file|new lease"/);
  });

  it('must be repaired before a stopped flanneld starts', () => {
    const stopped = host({ flanneld: 'stopped' });
    const { checks } = diagnoseLeases([node(11, ''), ...OTHER_LEASES], 'v2', stopped);

    expect(JSON.stringify(checks)).not.toMatch(/systemctl (re)?start/);
  });

  it("differs from another node's readable lease for that subnet", () => {
    const { findCheck } = diagnoseLeases([node(13, {}, '10.244.11.0-24'), ...OTHER_LEASES]);

    expect(findCheck('linux-node')).toMatchObject({
      message: expect.stringContaining('is now allocated to 10.1.10.13'),
      remediation: { commands: ['rm /run/flannel/subnet.env', 'systemctl restart flanneld'] },
    });
  });
});

it("an unreadable lease with another subnet does not affect this node's lease", () => {
  const { findCheck } = diagnoseLeases([node(11), node(13, ''), ...OTHER_LEASES]);

  expect(findCheck('linux-node')?.status).toBe('pass');
});

describe("a lease with a TTL and a BIG-IP's subnet", () => {
  it("is not taken for a node's lease if it is unreadable", () => {
    const { checks, findCheck } = diagnoseLeases([node(11), node(12), node(100, '')]);

    expect(findCheck('etcd-bigip-lease')).toMatchObject({
      status: 'fail',
      message: expect.stringContaining("may be a node's, or the BIG-IP's own"),
      advice: expect.stringContaining('remove 10.244.100.0-24'),
    });
    expect(JSON.stringify(checks)).not.toContain('has allocated');
  });

  it("is a node's lease if it has that node's IP", () => {
    const { findCheck } = diagnoseLeases([node(11), node(12), node(100)]);

    expect(findCheck('etcd-bigip-lease')?.message).toContain('to node 10.1.10.100.');
  });
});
