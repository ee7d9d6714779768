import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../../src/core/flannel/annotations.ts';
import { buildSite } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  host,
  kubeNode,
  macOf,
  NOT_READ,
  type Parts,
  read,
} from '../observations.ts';

const FLAG = '--kube-subnet-mgr';
const FLANNELD = { since: '2026-01-01T00:00:00.000Z', release: null, complaint: null };

/** The Node of this host has another MAC than its lease in etcd. */
function diagnoseNode(deviceMac: string, flanneld: object, parts: Parts = {}) {
  const links = host().links.map((link) => (link.vxlan ? { ...link, mac: deviceMac } : link));
  const annotations = buildFlannelAnnotations('10.1.10.11', macOf(99));
  return diagnoseSite({
    host: read(host({ links, traces: [], flanneld: { ...FLANNELD, ...flanneld } })),
    nodes: read([kubeNode(11, { annotations }), kubeNode(12)]),
    ...parts,
  });
}

function findAnnotationFailure(deviceMac: string, flanneld: object) {
  const { checks } = diagnoseNode(deviceMac, flanneld);
  return checks.find(({ id, status }) => id === 'nodes-annotations' && status !== 'pass');
}

describe("the fix for a Node whose MAC differs from its lease's", () => {
  it("names the flag if the node's own device shows that the lease is outdated", () => {
    const failure = findAnnotationFailure(macOf(99), { ignoresEtcd: true });
    expect(failure?.remediation).toBeUndefined();
    expect(failure?.advice).toContain(FLAG);
  });

  it.each([
    ["the device still has the lease's MAC", macOf(11), { ignoresEtcd: true }],
    ['flanneld uses etcd', macOf(99), {}],
  ])('is apply if %s', (_, deviceMac, flanneld) => {
    const failure = findAnnotationFailure(deviceMac, flanneld);
    expect(failure?.remediation?.commands.join()).toContain('flannel-bigip apply');
  });
});

it.each([
  [macOf(99), false],
  [macOf(11), true],
])("with the device's MAC %s, the fix for a missing self IP is apply: %s", (mac, isApply) => {
  const bigip = read(device({ selfIps: [] }));
  const { checks } = diagnoseNode(mac, { ignoresEtcd: true }, { bigip });
  const failure = checks.find(({ id }) => id === 'bigip-self-ip');
  expect(failure?.status).not.toBe('pass');
  expect(JSON.stringify(failure).includes('flannel-bigip apply')).toBe(isApply);
});

it.each([
  [macOf(99), false],
  [macOf(11), true],
])(
  "with the device's MAC %s, the advice for missing FDB records names apply: %s",
  (mac, isApply) => {
    const bigip = read(device({ fdb: [], arp: [], members: [] }));
    const { checks } = diagnoseNode(
      mac,
      { ignoresEtcd: true },
      { bigip, nodes: NOT_READ, pings: { answers: {} } },
    );
    const failures = checks.filter(({ id }) => id === 'bigip-fdb');
    expect(JSON.stringify(failures).includes('flannel-bigip apply')).toBe(isApply);
  },
);

it.each([
  ['has outdated the lease', macOf(99), { ignoresEtcd: true }, false],
  ["has the lease's MAC", macOf(11), { ignoresEtcd: true }, true],
  ['still uses etcd', macOf(99), {}, true],
])(
  'advises watch for a missing FDB record only if it is safe: the node %s',
  (_, mac, flanneld, isAdvised) => {
    const bigip = read(device({ fdb: device().fdb.slice(1), members: [] }));
    const site = { ...buildSite(), kubernetes: { kubeconfig: 'admin.conf' } };
    const parts = { site, bigip, nodes: NOT_READ, pings: { answers: {} } };
    const { checks } = diagnoseNode(mac, flanneld, parts);
    const failures = checks.filter(({ id, status }) => id === 'bigip-fdb' && status !== 'pass');
    expect(failures).not.toEqual([]);
    expect(JSON.stringify(failures).includes('flannel-bigip watch')).toBe(isAdvised);
  },
);
