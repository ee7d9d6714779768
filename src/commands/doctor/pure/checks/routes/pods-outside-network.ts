// If a container runtime ignores flannel's subnet, all pods of its node have addresses outside the pod network. Pods that are older than
// the subnet look the same, but only those get a correct address when they are recreated.

import { detectAnnotationWriter } from '../../../../../core/flannel/annotations.ts';
import { isReadableLease, type Lease } from '../../../../../core/flannel/lease.ts';
import { formatLeaseSubnets } from '../../../../../core/leases/former-subnets.ts';
import { isAddressInSubnet } from '../../../../../core/model/bigip/addresses.ts';
import { isInDockerDefaultNetwork, type Pod } from '../../../../../core/model/pod.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import type { Site } from '../../../../../core/site/site.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { LIVE_RESTORE_ADVICE } from '../../fixes/remediation.ts';

const ROUTE_FIRST_ADVICE =
  "Before you restart anything, create the missing path to the node's subnet, as the BIG-IP checks in this report describe. These pods may still serve traffic through another route.";

const BOTH_READINGS =
  "Either the container runtime ignores flannel's subnet, or the pods are older than that subnet.";

/** @param pods all known pods of the node that has `lease` */
export function areAllOutsidePodNetwork(
  pods: readonly Pod[],
  lease: Lease,
  { cni, network }: Site,
): boolean {
  if (cni !== 'flannel' || !isReadableLease(lease) || network.pods.length === 0) return false;
  const ranges = [...network.pods, ...lease.subnets];
  return !pods.some(({ ip }) => ranges.some((range) => isAddressInSubnet(ip, range)));
}

export function explainPodsOutsideNetwork(
  node: string,
  lease: Lease,
  podList: string,
  mustRouteFirst: boolean,
): Pick<CheckDetails, 'message' | 'advice'> {
  const steps = [
    'If the pods are in another network on purpose, as with Multus, change nothing.',
    ...(mustRouteFirst ? [ROUTE_FIRST_ADVICE] : []),
    describeRuntimeFix(node, formatLeaseSubnets(lease)),
  ];
  return {
    message: `No known pod on Node ${node} has an IP in the pod network. Its pods have ${podList}. ${BOTH_READINGS}`,
    advice: steps.join('\n'),
  };
}

/**
 * Names Docker for pods that `nodes-lease` does not report as a failure: those with a duplicate IP, and those that are so many that
 * flannel was not recognized as the CNI plugin.
 */
export function suspectDockerDefaultNetwork(
  podIPs: readonly string[],
  { site, observed }: CheckContext,
): string[] {
  const dockerIPs = podIPs.filter(isInDockerDefaultNetwork);
  const hasDuplicate = observed.duplicateIpPods?.some(({ ip }) => dockerIPs.includes(ip));
  const isFlannelOverlooked =
    site.cni !== 'flannel' &&
    getKnownNodes(observed.nodes).some(
      ({ annotations }) => detectAnnotationWriter(annotations) !== null,
    );
  if (dockerIPs.length === 0 || !(hasDuplicate || isFlannelOverlooked)) return [];

  const fix = describeRuntimeFix("the pods' nodes", "the node's pod subnet");
  return [`Pods such as ${dockerIPs[0]} are in Docker's default network. ${BOTH_READINGS} ${fix}`];
}

function describeRuntimeFix(place: string, subnet: string): string {
  return `On ${place}, first check that Docker's \`--bip\` or the CNI config has an address in ${subnet}. If it does not, correct it with the values in /run/flannel/subnet.env, and restart the container runtime. A restart of Docker stops all containers on the node. ${LIVE_RESTORE_ADVICE}\nThen recreate the pods. A deleted pod returns only if it has a controller, such as a Deployment.`;
}
