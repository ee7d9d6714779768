// `watch` compares etcd's two stores only now and then, so a plan can see a newer lease than the last comparison did.

import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';

const ANNOTATED_MAC = '5a:7d:2e:91:0c:44';
const REBOOTED_MAC = '5a:7d:2e:91:0c:55';

const KUBE_NODE: KubeNode = {
  name: 'node-21',
  resourceVersion: '1',
  internalIPs: ['10.1.10.21'],
  externalIPs: [],
  podCIDR: null,
  podCIDRs: [],
  labels: {},
  annotations: buildFlannelAnnotations('10.1.10.21', ANNOTATED_MAC),
  isReady: true,
  kubelet: 'v1.31.2',
  noExecute: [],
};

/** The other store had the annotated MAC for this revision of the lease. */
const COMPARED_LEASE = { ...node(21), revision: '500' };

function planAnnotations(lease: StoredKey) {
  const { key, revision } = COMPARED_LEASE;
  const observed = {
    ...buildEtcdOnlyState(buildSnapshot({ leases: [lease] })),
    nodes: read([KUBE_NODE]),
    supersededLeases: [{ key, revision, newerMac: ANNOTATED_MAC }],
  };
  const { changes, findings } = planApply(buildSite(), observed, (name) => name === 'nodes');
  return { changes, rules: findings.map(({ rule }) => rule) };
}

describe("a lease that etcd's other store has superseded", () => {
  it("leaves the Node's MAC unchanged while the lease has the compared revision", () => {
    const { changes, rules } = planAnnotations(COMPARED_LEASE);

    expect(changes).toEqual([]);
    expect(rules).toContain('lease-superseded');
  });

  it("replaces the Node's MAC once flanneld has written the lease again", () => {
    const lease = { ...node(21, { BackendData: { VtepMAC: REBOOTED_MAC } }), revision: '501' };
    const { changes, rules } = planAnnotations(lease);

    expect(changes).toHaveLength(1);
    expect(JSON.stringify(changes)).toContain(REBOOTED_MAC);
    expect(rules).not.toContain('lease-superseded');
  });
});
