// etcd has the lease of host 13 besides those of the Ready nodes 11 and 12. The BIG-IP has no FDB record for it.
import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../../src/core/flannel/annotations.ts';
import type { KubeNode } from '../../../../../../src/core/model/kube-node.ts';
import { listNodesWithoutPath } from '../../../../../../src/core/traffic/paths/untested-paths.ts';
import { buildSite, buildSnapshot, node } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  host,
  idsOf,
  kubeNode,
  LEASES,
  macOf,
  NOT_READ,
  type Parts,
  read,
  trace,
  trafficOf,
} from '../observations.ts';

const THIRD_LEASE = '10.244.13.0-24';
const READY_NODES = [kubeNode(11), kubeNode(12)];

const diagnoseWithThirdLease = (parts: Parts = {}) =>
  diagnoseSite({
    keys: buildSnapshot({ leases: [...LEASES, node(13)] }),
    host: NOT_READ,
    ...parts,
  });
const listUnreachableNodes = (parts: Parts) =>
  listNodesWithoutPath(trafficOf(diagnoseWithThirdLease(parts)));
const withNode = (extraNode: KubeNode): Parts => ({ nodes: read([...READY_NODES, extraNode]) });

it('leaves the readiness of an idle lease unknown, because plans rely on it', () => {
  const { nodes, cluster } = trafficOf(diagnoseWithThirdLease());
  expect(nodes.get(THIRD_LEASE)).toMatchObject({ isIdleLease: true, isNodeReady: null });
  expect(cluster.isNodeReady(THIRD_LEASE)).toBeNull();
});

it.each<[string, Parts]>([
  ['its Node has no Ready condition', withNode(kubeNode(13, { isReady: null }))],
  [
    'only the MAC in an annotation matches it with a Ready Node',
    withNode(
      kubeNode(13, {
        internalIPs: ['10.2.20.13'],
        annotations: buildFlannelAnnotations('10.2.20.13', macOf(13)),
      }),
    ),
  ],
  [
    'a Ready Node with another lease has its IP in an annotation',
    {
      nodes: read([
        kubeNode(11),
        kubeNode(12, { annotations: buildFlannelAnnotations('10.1.10.13', macOf(12)) }),
      ]),
    },
  ],
  [
    'no Node is Ready',
    { nodes: read([kubeNode(11, { isReady: false }), kubeNode(12, { isReady: false })]) },
  ],
  [
    "the site file ignores all Nodes of another cluster's kubeconfig",
    {
      nodes: read([kubeNode(70, { labels: { edge: 'yes' } })]),
      site: buildSite({ kubernetes: { ignoreNodes: 'edge' } }),
    },
  ],
  ['the user has asked to ping an address in its subnet', { requestedPodIPs: ['10.244.13.5'] }],
])('needs the path to a lease without members if %s', (_, parts) => {
  expect(listUnreachableNodes({})).toEqual([]);
  expect(listUnreachableNodes(parts)).toEqual([THIRD_LEASE]);
});

it('does not call an idle lease NotReady when it explains why a problem loses no traffic', () => {
  const drainedNode = kubeNode(13, { internalIPs: ['10.1.10.113'], isReady: false });
  const { checks } = diagnoseWithThirdLease(withNode(drainedNode));
  expect(idsOf(checks, 'fail')).toEqual([]);
  expect(checks.find(({ id }) => id === 'nodes-lease')?.message).toContain(
    'No traffic is lost, because the affected subnets have no Ready Node and no ready pool member.',
  );
});

describe('on host 11, whose pings to the BIG-IP get no reply', () => {
  const { fdb, arp, members } = device();
  const lostPings = trace().pings.map((ping) => ({ ...ping, received: 0 }));

  function diagnoseOnHost(nodes: readonly KubeNode[], fdbRecords = fdb.slice(1)) {
    const { checks } = diagnoseSite({
      nodes: read(nodes),
      silent: ['10.244.11.0', '10.244.11.2'],
      host: read(host({ traces: [trace({ pings: lostPings })] })),
      bigip: read(device({ fdb: fdbRecords, arp: arp.slice(1), members: members.slice(1) })),
    });
    return { failed: idsOf(checks, 'fail'), packets: checks.find(({ id }) => id === 'packets') };
  }

  it('fails no check if the host has no Node, so that the BIG-IP has no path for its replies', () => {
    const { failed, packets } = diagnoseOnHost([kubeNode(12)]);
    expect(failed).toEqual([]);
    expect(packets).toMatchObject({
      status: 'skip',
      message: expect.stringContaining('This host has no Ready Node'),
    });
  });

  it('fails if the host is a Ready Node', () => {
    expect(diagnoseOnHost(READY_NODES).failed).toEqual(['bigip-fdb']);
  });

  it('fails if the BIG-IP has a path to the host, although it has no Node', () => {
    expect(diagnoseOnHost([kubeNode(12)], [...fdb]).failed).toEqual(['packets']);
  });
});
