import { describe, expect, it } from 'vitest';
import { BACKEND_DATA } from '../../../../src/core/flannel/annotations.ts';
import type { KubeNode } from '../../../../src/core/model/kube-node.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { decideWrites } from '../../../../src/core/plan/gate/gate.ts';
import { kubeNode, read } from '../../commands/doctor/pure/observations.ts';
import { buildSite } from '../../snapshots.ts';
import { nodeOf, observeCluster } from '../traffic/cluster.ts';

const SITE = buildSite({
  subnetManager: 'kubernetes',
  clusterId: 'c1',
  network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
  bigips: [
    {
      name: 'bigip-1',
      subnet: '10.244.100.0/24',
      publicIP: '10.1.10.245',
      vtepMAC: '00:0c:29:2e:db:2e',
    },
  ],
});

/** Returns the approvals under which the BIG-IP's Node is written. */
function listSufficientApprovals(bigipNodes: KubeNode[], kubernetesClusterId: string) {
  const nodes = read([nodeOf(11), ...bigipNodes]);
  const observed = observeCluster({}, { nodes, kubernetesClusterId, bigips: new Map() });
  const plan = planApply(SITE, observed, (name) => name === 'nodes');
  return (['unattended', 'yes', 'confirm'] as const).filter(
    (level) => decideWrites(plan, observed, { level }).changes.length > 0,
  );
}

function buildBigipNode(backendData: string | null): KubeNode {
  const annotations = {
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/public-ip': '10.1.10.245',
    ...(backendData && { [BACKEND_DATA]: backendData }),
  };
  return {
    ...kubeNode(245, { podCIDRs: ['10.244.100.0/24'], annotations }),
    name: 'bigip-1',
    internalIPs: [],
  };
}

describe("a BIG-IP's Node in a cluster with another ID", () => {
  it.each([
    ['is missing', []],
    ['has lost its MAC', [buildBigipNode(null)]],
  ])('is put back by watch, but needs --confirm, if it %s', (_, nodes) => {
    expect(listSufficientApprovals(nodes, 'c2')).toEqual(['unattended', 'confirm']);
    expect(listSufficientApprovals(nodes, 'c1')).toEqual(['unattended', 'yes', 'confirm']);
  });

  it('gets another MAC only with --confirm', () => {
    const nodes = [buildBigipNode('{"VNI":1,"VtepMAC":"00:0c:29:00:00:01"}')];
    expect(listSufficientApprovals(nodes, 'c2')).toEqual(['confirm']);
  });
});
