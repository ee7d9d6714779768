// A flanneld with `--kube-subnet-mgr` ignores the leases in etcd. They match its node during a move to Kubernetes leases, so the checks
// still run. After a reboot or a new node they are outdated, and a fix that restores their values cuts off pods.

import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { advise } from '../../../../../core/model/advice.ts';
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

/** If this host's flanneld ignores the leases that were checked, adds a warning, and replaces each fix that is based on them. */
export function accountForUnusedLeases(
  findings: readonly CheckFinding[],
  { site, localNode }: Pick<DiagnosisBasis, 'site' | 'localNode'>,
): readonly CheckFinding[] {
  const flanneld = localNode?.host.flanneld;
  const ignoresEtcd = typeof flanneld === 'object' && flanneld.ignoresEtcd;
  if (!ignoresEtcd || storesSubnetsInKubernetes(site)) return findings;

  const nextStep = adviseOnKubernetesLeases(site.bigips);
  const warning: CheckFinding = {
    id: 'linux-flanneld',
    kind: 'problem',
    rule: RULE,
    subjects: [],
    impact: [],
    isAside: true,
    message: 'flanneld runs with --kube-subnet-mgr, so it ignores the leases in etcd.',
    advice: advise`If other nodes still use etcd, first finish their move, and reboot no node until then. ${nextStep}`,
  };
  const advice = advise`flanneld runs with --kube-subnet-mgr, so it no longer uses the leases in etcd, which can cause this result. Do not change this node to match those leases, because that can cut off pods. Check the node against the leases in Kubernetes instead. ${nextStep}`;
  const replaceFix = (finding: CheckFinding): CheckFinding =>
    finding.kind === 'problem' && LEASE_CHECKS.includes(finding.id) && !finding.needsNoLease
      ? { rule: RULE, ...finding, remediation: undefined, advice }
      : finding;
  return [...findings.map(replaceFix), warning];
}
