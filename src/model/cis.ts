/** The names of the Container Ingress Services (CIS) images that F5 and Red Hat publish. */
export const CIS_IMAGES = ['k8s-bigip-ctlr', 'cntr-ingress-svcs'] as const;

/** A CIS Deployment, with the command-line arguments that affect routing to pods. */
export interface CisDeployment {
  /** The Deployment's namespace. Absent in support bundles of release 0.2, which searched only kube-system. */
  readonly namespace?: string;
  readonly name: string;
  /** The version in the image tag, such as `2.16.1`. Null if the tag is not a release number. */
  readonly version: string | null;
  /** The tunnel whose FDB records and ARP entries CIS maintains (`--flannel-name`). */
  readonly tunnel: string | null;
  /** The value of `--agent`: `as3` or `cccl`. */
  readonly agent: string | null;
  /** Whether CIS creates a route for each Node's podCIDR (`--static-routing-mode`). */
  readonly makesRoutes: boolean;
  /** The value of `--pool-member-type`, or null if CIS runs without it. Absent in support bundles of release 0.4 and earlier. */
  readonly poolMemberType?: string | null;
  /** The value of `--node-label-selector`. Absent if CIS uses every Node, and in support bundles of release 0.5 and earlier. */
  readonly nodeSelector?: string;
  /** The value of `--bigip-partition`. Absent if it is unknown, as in support bundles up to 0.6. */
  readonly partition?: string;
  /** The lower-case host name or IP address in `--bigip-url`. Absent if it is unknown, as when CIS reads it from a Secret. */
  readonly bigipHost?: string;
}

/** Returns whether CIS puts only node addresses into pools. The type `auto` does not count, because it uses pod IPs for ClusterIP Services. */
export function usesNodesAsMembers({ poolMemberType }: CisDeployment): boolean {
  return (
    poolMemberType === null || poolMemberType === 'nodeport' || poolMemberType === 'nodeportlocal'
  );
}
