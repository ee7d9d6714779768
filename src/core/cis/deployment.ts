import type { CisDeployment } from '../model/cis.ts';

/** Returns whether CIS puts only node addresses into pools. The type `auto` does not count, because it uses pod IPs for ClusterIP Services. */
export function usesNodesAsMembers({ poolMemberType }: CisDeployment): boolean {
  return (
    poolMemberType === null || poolMemberType === 'nodeport' || poolMemberType === 'nodeportlocal'
  );
}

/** Formats the name of a CIS Deployment as `NAMESPACE/NAME`. */
export function formatDeploymentName({ namespace = 'kube-system', name }: CisDeployment): string {
  return `${namespace}/${name}`;
}

/** Returns whether CIS is known to have no available replica. */
export function isUnavailable({ replicas }: CisDeployment): boolean {
  return replicas?.available === 0;
}
