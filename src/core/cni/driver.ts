/**
 * The interface between flannel-bigip and a CNI plugin. Each supported plugin has one driver in this folder, listed in
 * `registry.ts`. Other code reads these capabilities instead of comparing plugin names.
 */
import type { KubeNode } from '../model/kube-node.ts';

export interface CniDriver {
  // Subnets

  /** The custom resource that records each node's pod subnets. Absent if the Node object records them. */
  readonly subnetSource?: SubnetSource;
  /**
   * Returns the Node with the pod subnets and node IPs that the plugin actually uses.
   *
   * @param assignedSubnets the node's subnets according to `subnetSource`; empty without one
   */
  resolveNode(node: KubeNode, assignedSubnets: readonly string[]): KubeNode;
  /** True if the plugin uses the pod subnets that Kubernetes allocates (`spec.podCIDR`), instead of allocating its own. */
  readonly usesNodePodCidr?: true;
  /** Present if the plugin can be configured to use `spec.podCIDR` instead of its own IPAM. */
  readonly podCidrMode?: PodCidrMode;

  // Detection

  /** Matches the reason that the plugin writes to a Node's NetworkUnavailable condition. */
  readonly conditionReason?: RegExp;
  /** Reports whether a Node has the plugin's annotations. */
  hasAnnotated?(annotations: KubeNode['annotations']): boolean;
  /** True if the plugin annotates Nodes even when it only enforces network policy. Detection then prefers other plugins' annotations. */
  readonly annotatesInPolicyOnlyMode?: true;
  /**
   * True if the plugin can run on top of Kube-OVN to enforce network policy. A cluster with this plugin may therefore
   * still get its pod IPs from Kube-OVN.
   */
  readonly chainsWithKubeOvn?: true;
  /** The sentence that `init` prints when it detects the plugin. If absent, `init` prints the plugin's name. */
  readonly detectionSummary?: string;

  // Quirks

  /** True if a pod can get an IP from another node's subnet. The node that owns the subnet then forwards the pod's traffic. */
  readonly borrowsAddresses?: true;
  /** True if the plugin gives a node no subnet until the node's first pod starts. */
  readonly allocatesOnFirstPod?: true;
  /** True if replies from pods are source-NATed to the node's IP, unless their namespace has the BIG-IP as its external gateway. */
  readonly needsReturnPath?: true;
  /** True if the plugin has no way to make a BIG-IP a peer of its overlay, so that CIS never needs `--flannel-name`. */
  readonly rejectsBigipTunnel?: true;
  /** Explains why only a node's primary IP can be the next hop to its pods. Absent if any IP of the node works. */
  readonly fixedNextHopReason?: string;
  /** Says what CIS needs to write routes for the plugin's own subnets. Absent if `--orchestration-cni` is enough. */
  readonly cisRouteRequirements?: string;
  /** Present if the plugin records the addresses of a node's other interfaces. */
  readonly secondaryInterfaces?: SecondaryInterfaces;
  /** Reports whether a node is a Windows node on a hybrid overlay, whose pods are outside the plugin's own pod network. */
  isOnHybridOverlay?(node: KubeNode): boolean;
  /** Advice for a pod subnet that the plugin has assigned to several nodes. */
  readonly subnetConflictFixes?: SubnetConflictFixes;
}

/** Support for routing to a node's pods through an interface other than the node's primary one. */
interface SecondaryInterfaces {
  /** Lists the node's addresses other than its InternalIPs, each with its prefix length. */
  listAddresses(node: KubeNode): readonly string[];
  /** Tells the user how to make nodes accept traffic to pods on secondary interfaces. The text ends with a command. */
  readonly prerequisite: string;
}

/** A custom resource in which a plugin records the pod subnets of nodes. */
export interface SubnetSource<Spec = unknown> {
  readonly kind: string;
  /** The plural name, as in API paths and RBAC rules. */
  readonly resource: string;
  /** The API groups and versions that can serve the resource, in order of preference. */
  readonly apis: readonly string[];
  parseAssignment(object: CniResource<Spec>): SubnetAssignment;
}

/** An object of a plugin's custom resource, as the API server returns it. Any field can be missing. */
export interface CniResource<Spec = unknown> {
  readonly kind?: string;
  readonly metadata?: { readonly name?: string; readonly resourceVersion?: string };
  readonly spec?: Spec;
}

/** The pod subnets that one custom resource object assigns to a node. */
export interface SubnetAssignment {
  /** The custom resource object's `metadata.name`. */
  readonly name: string;
  readonly node: string;
  readonly subnets: readonly string[];
  /** Subnets that the node is releasing, but that its pods may still use. They are routed to the node until another node gets them. */
  readonly legacySubnets?: readonly string[];
}

/** Texts for a plugin that can be configured to use the Nodes' podCIDRs, in which case the site file needs `cni: pod-cidr`. */
interface PodCidrMode {
  /**
   * When the plugin uses podCIDRs, as a clause that follows "Ignore this warning if". The warning says that the site file names a
   * different CNI plugin than the Nodes do.
   */
  readonly condition: string;
  /** A sentence that suggests `cni: pod-cidr`. It is shown if a node list file has none of the plugin's custom resources. */
  readonly nodeListHint: string;
}

interface SubnetConflictFixes {
  /** The fix when it is not known which node owns the subnet. */
  buildFixForUnknownOwner(subnet: string): string;
  /** Returns the fix for a subnet in which only `owner` runs pods, although the subnet is also assigned to `staleNodes`. */
  buildFixForKnownOwner(subnet: string, owner: string, staleNodes: readonly string[]): string;
}
