/** Calico with its own IPAM. A node has any number of address blocks, each recorded in a BlockAffinity object. */
import type { KubeNode } from '../model/kube-node.ts';
import type { CniDriver, CniResource, SubnetAssignment } from './driver.ts';

/** The node IPs that Calico uses, each with a prefix length. */
const ADDRESS_ANNOTATIONS = ['projectcalico.org/IPv4Address', 'projectcalico.org/IPv6Address'];

/** The command that lists Calico's blocks with their nodes, worded to follow "Check which node owns SUBNET". */
const LIST_BLOCKS_STEP = [
  'with this command (use ipamblocks.crd.projectcalico.org if kubectl does not recognise the resource):',
  '  kubectl get ipamblocks.projectcalico.org -o custom-columns=CIDR:.spec.cidr,NODE:.spec.affinity',
].join('\n');

interface BlockAffinitySpec {
  readonly cidr?: string;
  readonly node?: string;
  readonly state?: string;
  readonly type?: string;
  /** Whether Calico is deleting the BlockAffinity. It is a string in the v1 API, and a boolean in v3. */
  readonly deleted?: string | boolean;
}

export const calico: CniDriver = {
  subnetSource: {
    kind: 'BlockAffinity',
    resource: 'blockaffinities',
    // v3 comes first, because a cluster that migrated to it still has its outdated v1 objects.
    apis: ['projectcalico.org/v3', 'crd.projectcalico.org/v1'],
    parseAssignment: parseBlockAffinity,
  },
  resolveNode: (node, assignedSubnets) => ({
    ...node,
    podCIDR: null,
    podCIDRs: assignedSubnets,
    internalIPs: listCalicoNodeIps(node),
  }),
  podCidrMode: {
    condition: 'Calico uses host-local IPAM',
    nodeListHint: 'If Calico uses host-local IPAM, set cni: pod-cidr in the site file.',
  },

  conditionReason: /^CalicoIs/i,
  hasAnnotated: (annotations) => ADDRESS_ANNOTATIONS.some((key) => key in annotations),
  annotatesInPolicyOnlyMode: true,

  // Sources: F5's static route guide for CIS, and F5Networks/k8s-bigip-ctlr#3786, which is a user's report.
  cisRouteRequirements:
    "To read Calico's blocks, CIS needs version 2.17 or later and permission to read blockaffinities. According to a user's report, CIS 2.18 also needs --custom-resource-mode=true. Without that flag, it uses each Node's podCIDR.",

  borrowsAddresses: true,
  allocatesOnFirstPod: true,
  rejectsBigipTunnel: true,
  subnetConflictFixes: {
    buildFixForUnknownOwner: (subnet) =>
      `Check which node owns ${subnet} ${LIST_BLOCKS_STEP}\nThen delete the other node's BlockAffinity for this subnet.`,
    buildFixForKnownOwner(subnet, owner, staleNodes) {
      const affinityNames = staleNodes.map((node) => `${node}-${subnet.replace(/[.:/]/g, '-')}`);
      return `Confirm that ${owner} owns ${subnet} ${LIST_BLOCKS_STEP}\nThen delete the stale BlockAffinity ${affinityNames.join(', ')}.`;
    },
  },
};

function parseBlockAffinity({
  metadata,
  spec = {},
}: CniResource<BlockAffinitySpec>): SubnetAssignment {
  const name = metadata?.name ?? '';
  const { cidr, node = '', state, type, deleted } = spec;
  // A pending BlockAffinity does not count, because Calico can still assign its block to another node.
  const isAssigned = state !== 'pending' && String(deleted) !== 'true' && type !== 'virtual';
  const blocks = cidr && isAssigned ? [cidr] : [];
  if (state === 'pendingDeletion') return { name, node, subnets: [], legacySubnets: blocks };
  return { name, node, subnets: blocks };
}

/**
 * Lists the node IPs from Calico's annotations, followed by the kubelet's InternalIPs. The two can differ, and either
 * can be in the BIG-IP's network.
 */
function listCalicoNodeIps({ annotations, internalIPs }: KubeNode): readonly string[] {
  const calicoIps = ADDRESS_ANNOTATIONS.flatMap(
    (key) => annotations[key]?.replace(/\/.*/, '') ?? [],
  );
  return [...new Set([...calicoIps, ...internalIPs])];
}
