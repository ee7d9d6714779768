// `--bigip-subnet` applies to every network config of a run. With several networks, each subnet is outside all networks but its own.

import type { NetworkConfig } from '../../../core/flannel/network-config.ts';
import type { FileFinding } from '../../../core/model/finding.ts';
import type { CheckedDocument } from '../../../core/validate/document.ts';
import {
  type Family,
  type Subnet,
  sameSubnet,
  subnetContains,
  subnetsOverlap,
} from '../../../util/net/address.ts';

const SEVERAL_NETWORKS_FIX =
  'The checked configs have several networks. Give each network its subnet with --bigip-subnet.';

/** Drops `bigip-outside-network` for a subnet of another network, if the config has a subnet of its own. */
export function matchSubnetsToNetworks<F extends Pick<CheckedDocument, 'configs' | 'findings'>>(
  files: readonly F[],
  givenSubnets: readonly Subnet[],
): F[] {
  const configs = files.flatMap((file) => file.configs ?? []);
  const networks = configs.flatMap(({ etcdNetwork }) => etcdNetwork ?? []);
  const networksByFinding = new Map(
    configs.flatMap(({ findings, etcdNetwork }) =>
      findings.map((finding) => [finding, etcdNetwork] as const),
    ),
  );

  const reviseFinding = (finding: FileFinding): FileFinding[] => {
    const { rule, givenSubnet } = finding;
    if (rule !== 'bigip-outside-network' || givenSubnet === undefined) return [finding];
    const cidr = findClusterCidr(networksByFinding.get(finding), givenSubnet.family);
    if (cidr === undefined) return [finding];

    const otherCidrs = networks
      .flatMap((network) => findClusterCidr(network, cidr.family) ?? [])
      .filter((other) => !sameSubnet(other, cidr));
    const hasOwnSubnet = givenSubnets.some((subnet) => subnetContains(cidr, subnet));
    const isForOtherNetwork = otherCidrs.some(
      (other) => subnetContains(other, givenSubnet) && !subnetsOverlap(other, cidr),
    );
    if (hasOwnSubnet && isForOtherNetwork) return [];
    return [otherCidrs.length > 0 ? { ...finding, fix: SEVERAL_NETWORKS_FIX } : finding];
  };
  return files.map((file) => ({ ...file, findings: file.findings.flatMap(reviseFinding) }));
}

function findClusterCidr(config: NetworkConfig | undefined, family: Family): Subnet | undefined {
  return (family === 4 ? config?.ipv4 : config?.ipv6)?.network;
}
