/** The names of the Container Ingress Services (CIS) images that F5 and Red Hat publish. */
export const CIS_IMAGES = ['k8s-bigip-ctlr', 'cntr-ingress-svcs'] as const;

/** F5's operator, `k8s-bigip-ctlr-operator`, only installs CIS. */
export function isCisImage(image: string | null | undefined): boolean {
  if (!image) return false;
  return CIS_IMAGES.some((name) => image.includes(name) && !image.includes(`${name}-operator`));
}

/** A CIS Deployment, with the command-line arguments that flannel-bigip uses. */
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
  /** The port in `--bigip-url`, or null if a variable hides it. Absent if the URL has none, and in support bundles up to 0.13.2. */
  readonly bigipPort?: number | null;
  /** Absent if the Deployment has no status, and in support bundles up to 0.7. */
  readonly replicas?: {
    readonly desired: number;
    readonly available: number;
    /** When the Deployment became unavailable, in ISO 8601 format. */
    readonly unavailableSince?: string;
  };
  /** The label selector of the Deployment's pods. */
  readonly podSelector?: string;
  /** Present with `--multi-cluster-mode`. */
  readonly multiCluster?: { readonly localClusterName: string | null };
  /** True if only the Deployments in kube-system could be listed, so that other namespaces may have a CIS too. */
  readonly isFromPartialList?: true;
  /** Absent in support bundles up to 0.7. */
  readonly settings?: CisSettings;
}

/**
 * The arguments that decide which resources CIS watches, and their default addresses. A flag that is not set has the default value of
 * CIS, which may be empty. A setting is absent if it is unknown, as when it depends on a variable from a ConfigMap.
 */
export interface CisSettings {
  /** The mode `legacy` means neither `--custom-resource-mode` nor `--controller-mode`. */
  readonly mode?: 'legacy' | 'customresource' | 'openshift' | 'kubernetes' | undefined;
  readonly namespaces?: readonly string[] | undefined;
  readonly namespaceLabel?: string | undefined;
  readonly customResourceLabel?: string | undefined;
  readonly routeLabel?: string | undefined;
  readonly ingressClass?: string | undefined;
  readonly loadBalancerClass?: string | undefined;
  readonly defaultIngressAddress?: string | undefined;
  readonly routeAddress?: string | undefined;
  readonly defaultRouteDomain?: number | undefined;
  readonly managesIngresses?: boolean | undefined;
  readonly managesRoutes?: boolean | undefined;
  readonly managesConfigMaps?: boolean | undefined;
  readonly requiresIngressClass?: boolean | undefined;
  readonly requiresLoadBalancerClass?: boolean | undefined;
  readonly resolvesIngressNames?: boolean | undefined;
  readonly usesIpam?: boolean | undefined;
  readonly isHubMode?: boolean | undefined;
}
