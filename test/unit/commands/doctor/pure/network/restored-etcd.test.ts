// A snapshot of etcd from before a node's reboot brings back the node's former MAC. Its Node then has the right MAC, but looks outdated.

import { describe, expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { buildFlannelAnnotations } from '../../../../../../src/core/flannel/annotations.ts';
import type { KubeNode } from '../../../../../../src/core/model/kube-node.ts';
import { buildSnapshot, node } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  failed,
  kubeNode,
  macOf,
  NOT_READ,
  type Parts,
  read,
} from '../observations.ts';

const RESTORE_WARNING =
  /node-11.*If etcd was restored.*cut off.*restart flanneld on every node first/;
const OTHER_MAC = { annotations: buildFlannelAnnotations('10.1.10.11', macOf(99)) };

function buildDeviceWithNodeMac(monitored: 'down' | null) {
  return device({
    fdb: [{ mac: macOf(99), endpoint: '10.1.10.11', description: null }],
    members: [{ pool: '/k8s/web', address: '10.244.11.2', monitored }],
  });
}

function findAnnotationFailure(parts: Partial<KubeNode>, bigip: NonNullable<Parts['bigip']>) {
  const nodes = read([kubeNode(11, parts), kubeNode(12)]);
  const { checks } = diagnoseSite({ host: NOT_READ, nodes, bigip });
  return findFirstFailure(checks.filter(({ id }) => id === 'nodes-annotations'));
}

describe("the fix that copies a lease's MAC to its Node", () => {
  it.each([
    ['has no management address', NOT_READ],
    ['is unreachable', failed('The connection was refused.')],
    ["uses the Node's MAC for a pod without a monitor", read(buildDeviceWithNodeMac(null))],
  ])('says to restart flanneld first after a restore, if the BIG-IP %s', (_, bigip) => {
    expect(findAnnotationFailure(OTHER_MAC, bigip)?.remediation).toMatchObject({
      commands: ['flannel-bigip apply'],
      interrupts: expect.stringMatching(RESTORE_WARNING),
    });
  });

  it("has that impact too if it is advised for the BIG-IP's lease, which the snapshot lacks", () => {
    const { checks } = diagnoseSite({
      host: NOT_READ,
      bigip: NOT_READ,
      keys: buildSnapshot({ leases: [node(11), node(12)] }),
      nodes: read([kubeNode(11, OTHER_MAC), kubeNode(12)]),
    });

    expect(findFirstFailure(checks)).toMatchObject({
      id: 'etcd-bigip-lease',
      remediation: { interrupts: expect.stringMatching(RESTORE_WARNING) },
    });
  });

  it.each([
    ['the Node has no annotations', { annotations: {} }, NOT_READ],
    [
      'only the IP differs',
      { annotations: buildFlannelAnnotations('10.1.10.99', macOf(11)) },
      NOT_READ,
    ],
    ["the BIG-IP already uses the lease's MAC", OTHER_MAC, read(device())],
    ["the pod behind the Node's MAC is down", OTHER_MAC, read(buildDeviceWithNodeMac('down'))],
  ])('interrupts nothing if %s', (_, parts, bigip) => {
    expect(findAnnotationFailure(parts, bigip)?.remediation?.interrupts).toBe('nothing');
  });
});
