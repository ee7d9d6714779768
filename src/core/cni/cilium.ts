/** Cilium. It records each node's subnets in a CiliumNode object that has the node's name. */
import type { CniDriver, CniResource, SubnetAssignment } from './driver.ts';

/** The IPAM modes in which pod IPs come from the network interfaces of a cloud machine. */
export type CloudIpamMode = 'eni' | 'azure';

interface CiliumAssignment extends SubnetAssignment {
  readonly cloudIpam?: CloudIpamMode;
}

interface CiliumNode extends CniResource<CiliumNodeSpec> {
  readonly status?: { readonly eni?: object; readonly azure?: object };
}

interface CiliumNodeSpec {
  readonly eni?: object;
  readonly azure?: object;
  readonly ipam?: {
    readonly podCIDRs?: readonly string[];
    /** The node's subnets from each IP pool, if Cilium runs in multi-pool IPAM mode. */
    readonly pools?: { readonly allocated?: readonly { readonly cidrs?: readonly string[] }[] };
  };
}

export const cilium: CniDriver = {
  subnetSource: {
    kind: 'CiliumNode',
    resource: 'ciliumnodes',
    apis: ['cilium.io/v2'],
    parseAssignment: parseCiliumNode,
  },
  resolveNode: (node, assignedSubnets) => ({
    ...node,
    podCIDR: null,
    podCIDRs: assignedSubnets,
    internalIPs: [...new Set(node.internalIPs)],
  }),

  conditionReason: /^CiliumIs/i,
  chainsWithKubeOvn: true,
};

/** Returns the cloud IPAM mode that all CiliumNodes have in common, if any. */
export function findCommonCloudIpam(
  assignments: readonly CiliumAssignment[],
): CloudIpamMode | undefined {
  const modes = new Set(assignments.map(({ cloudIpam }) => cloudIpam));
  return modes.size === 1 ? [...modes][0] : undefined;
}

function parseCiliumNode(ciliumNode: CiliumNode): CiliumAssignment {
  // Cilium writes `eni` and `azure` in every mode, but leaves them empty unless it uses them.
  const cloudIpam = (['eni', 'azure'] as const).find(
    (mode) => Object.keys({ ...ciliumNode.spec?.[mode], ...ciliumNode.status?.[mode] }).length > 0,
  );
  return { ...parseSubnets(ciliumNode), ...(cloudIpam && { cloudIpam }) };
}

function parseSubnets({ metadata, spec }: CiliumNode): SubnetAssignment {
  const name = metadata?.name ?? '';
  const { podCIDRs = [], pools } = spec?.ipam ?? {};
  const poolSubnets = (pools?.allocated ?? []).flatMap(({ cidrs = [] }) => cidrs);
  if (poolSubnets.length === 0) return { name, node: name, subnets: podCIDRs };

  // After a migration to multi-pool IPAM, older pods still have IPs from the podCIDRs, but Cilium may give those subnets to other
  // nodes.
  return { name, node: name, subnets: poolSubnets, legacySubnets: podCIDRs };
}
