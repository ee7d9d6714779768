// A flanneld with `--kube-subnet-mgr` ignores the leases in etcd. They match its node during a move to Kubernetes leases, so the checks
// still run. Once a node reboots or joins, they are outdated, and a fix that restores their values cuts off pods.

import { getLeaseVtepMac } from '../../../../../core/flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { advise, listCommands, nameCommand } from '../../../../../core/model/advice.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { adviseOnKubernetesLeases } from '../../../../../core/plan/nodes/subnet-manager.ts';
import type { CheckId } from '../../check.ts';
import type { DiagnosisBasis } from '../../diagnosis-basis.ts';
import type { CheckDetails, CheckFinding } from '../../findings.ts';
import { listOwnCommands } from '../../fixes/remediation.ts';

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
    advice: advise`During a move to Kubernetes leases, follow the guide "Leases in Kubernetes", and reboot no node. Take the following step only after every flanneld has that flag. ${nextStep}`,
  };
  const advice = advise`flanneld runs with --kube-subnet-mgr, so it no longer updates or follows the leases in etcd. The usual fix would restore their values, which can cut off pods. To get a safe fix, make ${nameCommand('doctor')} read the leases from Kubernetes. ${nextStep}`;
  // `apply` and `watch` copy the MACs of all leases to the Nodes and BIG-IPs, whichever check advises them.
  const isLeaseOutdated = hasOutdatedLease(localNode);
  const replaceFix = (finding: CheckFinding): CheckFinding => {
    if (finding.kind !== 'problem') return finding;
    const restoresLease = LEASE_CHECKS.includes(finding.id) && !finding.needsNoLease;
    const copiesOldMac = isLeaseOutdated && advisesApplyOrWatch(finding);
    if (!restoresLease && !copiesOldMac) return finding;
    return { rule: RULE, ...finding, remediation: undefined, advice };
  };
  return [...findings.map(replaceFix), warning];
}

function hasOutdatedLease({ lease, device }: HostNode): boolean {
  const leaseMac = lease ? getLeaseVtepMac(lease) : null;
  return leaseMac !== null && device !== undefined && leaseMac !== device.mac;
}

function advisesApplyOrWatch({ remediation, advice = '' }: CheckDetails): boolean {
  const commands = [...listOwnCommands(remediation?.commands ?? []), ...listCommands(advice)];
  return commands.some(({ name }) => name === 'apply' || name === 'watch');
}
