// A flanneld with `--kube-subnet-mgr` ignores the leases in etcd. They match its node during a move to Kubernetes leases, so the checks
// still run. After a reboot or a new node they are outdated, and a fix that restores their values cuts off pods.

import { getLeaseVtepMac } from '../../../../../core/flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { advise, nameCommand } from '../../../../../core/model/advice.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { adviseOnKubernetesLeases } from '../../../../../core/plan/nodes/subnet-manager.ts';
import type { CheckId } from '../../check.ts';
import type { DiagnosisBasis } from '../../diagnosis-basis.ts';
import type { CheckFinding } from '../../findings.ts';

const RULE = 'leases-in-kubernetes';

/** The checks that compare this host with the leases. */
const LEASE_CHECKS: readonly CheckId[] = [
  'linux-flanneld',
  'linux-node',
  'linux-subnet-env',
  'linux-bridge',
  'linux-device',
  'linux-route',
  'linux-arp',
  'linux-fdb',
];

/** The checks of Nodes and BIG-IPs whose fixes copy the MACs of all leases. */
const MAC_CHECKS: readonly CheckId[] = ['nodes-annotations', 'bigip-fdb', 'bigip-arp'];

/** If this host's flanneld ignores the leases that were checked, adds a warning, and replaces each fix that is based on them. */
export function accountForUnusedLeases(
  findings: readonly CheckFinding[],
  { site, localNode }: Pick<DiagnosisBasis, 'site' | 'localNode'>,
): readonly CheckFinding[] {
  const flanneld = localNode?.host.flanneld;
  const ignoresEtcd = typeof flanneld === 'object' && flanneld.ignoresEtcd;
  if (!localNode || !ignoresEtcd || storesSubnetsInKubernetes(site)) return findings;

  const nextStep = adviseOnKubernetesLeases(site.bigips);
  const warning: CheckFinding = {
    id: 'linux-flanneld',
    kind: 'problem',
    rule: RULE,
    subjects: [],
    impact: [],
    isAside: true,
    message: 'flanneld runs with --kube-subnet-mgr, so it ignores the leases in etcd.',
    advice: advise`If other nodes still use etcd, give them that flag too, and reboot no node until all have it. Then use the leases in Kubernetes. ${nextStep}`,
  };
  const advice = advise`flanneld runs with --kube-subnet-mgr, so it no longer updates or follows the leases in etcd. This check and its usual fix rely on those leases, and restoring their values can cut off pods. Instead, run ${nameCommand('doctor')} with the leases in Kubernetes. ${nextStep}`;
  const unsafeChecks = hasOutdatedLease(localNode)
    ? [...LEASE_CHECKS, ...MAC_CHECKS]
    : LEASE_CHECKS;
  const replaceFix = (finding: CheckFinding): CheckFinding =>
    finding.kind === 'problem' && unsafeChecks.includes(finding.id) && !finding.needsNoLease
      ? { rule: RULE, ...finding, remediation: undefined, advice }
      : finding;
  return [...findings.map(replaceFix), warning];
}

function hasOutdatedLease({ lease, device }: HostNode): boolean {
  const leaseMac = lease ? getLeaseVtepMac(lease) : null;
  return leaseMac !== null && device !== undefined && leaseMac !== device.mac;
}
