import { describe, expect, it } from 'vitest';
import { isOnlyReleaseDifference } from '../../../../../src/commands/apply/saved-plans/release-differences.ts';
import { BACKEND_DATA } from '../../../../../src/core/flannel/annotations.ts';
import type { Change } from '../../../../../src/core/model/change.ts';

const MAC = '{"VtepMAC":"00:0c:29:2e:db:2e"}';
const MAC_WITH_VNI = '{"VtepMAC":"00:0c:29:2e:db:2e","VNI":4096}';
const OTHER_MAC_WITH_VNI = '{"VtepMAC":"00:0c:29:2e:db:99","VNI":4096}';
const UPDATE = { action: 'update', about: 'bigip-1', fields: [], ttl: null } as const;

function updateLease(before: string, after: string): Change {
  const formatLease = (data: string) => `{"PublicIP":"10.1.10.245","BackendData":${data}}`;
  return {
    ...UPDATE,
    kind: 'lease',
    place: 'etcd',
    object: '/coreos.com/network/subnets/10.244.100.0-24',
    before: null,
    after: null,
    liveValue: formatLease(before),
    value: formatLease(after),
    revision: '7',
    configRevision: '2',
  };
}

function updateNode(before: string, after: string): Change {
  return {
    ...UPDATE,
    kind: 'node',
    place: 'nodes',
    object: 'bigip-1',
    resourceVersion: '7',
    before: { [BACKEND_DATA]: before },
    after: { [BACKEND_DATA]: after },
  };
}

describe.each([
  ['lease', updateLease],
  ['Node', updateNode],
])("the verification of a BIG-IP's %s from a saved plan", (_, update) => {
  it('tolerates a VNI that an earlier release did not write', () => {
    expect(isOnlyReleaseDifference(update(MAC, MAC_WITH_VNI))).toBe(true);
  });

  it('does not tolerate another MAC', () => {
    expect(isOnlyReleaseDifference(update(MAC, OTHER_MAC_WITH_VNI))).toBe(false);
  });
});

it('does not tolerate a lease that has the right value, but expires', () => {
  expect(isOnlyReleaseDifference(updateLease(MAC, MAC))).toBe(false);
});
