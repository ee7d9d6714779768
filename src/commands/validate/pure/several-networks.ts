// `--bigip-subnet` applies to every network config of a run. With several networks, each subnet is outside all networks but its own.

import { listNetworks } from '../../../core/flannel/network-config.ts';
import type { FileFinding } from '../../../core/model/finding.ts';
import type { CheckedDocument } from '../../../core/validate/document.ts';
import { type Subnet, sameSubnet, subnetContains } from '../../../util/net/address.ts';

const FIX =
  'These configs have several networks. Give each network its subnet with --bigip-subnet. If a network has no BIG-IP, pass --ignore bigip-outside-network, which also hides a mistyped subnet.';

/** Drops `bigip-outside-network` for a subnet of another network, if the config has a subnet of its own. */
export function matchSubnetsToNetworks<F extends Pick<CheckedDocument, 'configs' | 'findings'>>(
  files: readonly F[],
  givenSubnets: readonly Subnet[],
): F[] {
  const configs = files.flatMap((file) => file.configs ?? []);
  const networks = configs.flatMap(({ etcdNetwork }) => listNetworks(etcdNetwork));

  const reviseFinding = (finding: FileFinding): FileFinding[] => {
    if (finding.rule !== 'bigip-outside-network' || !finding.given) return [finding];
    const { subnet, network } = finding.given;
    const others = networks.filter(
      (other) => other.family === network.family && !sameSubnet(other, network),
    );
    // A template is not among `networks`. It keeps the error, because it would otherwise pass unchecked.
    if (others.length === 0 || !networks.includes(network)) return [finding];

    const hasOwnSubnet = givenSubnets.some((given) => subnetContains(network, given));
    const isForOtherNetwork = others.some(
      (other) => subnetContains(other, subnet) && !subnetContains(other, network),
    );
    return hasOwnSubnet && isForOtherNetwork ? [] : [{ ...finding, fix: FIX }];
  };
  return files.map((file) => ({ ...file, findings: file.findings.flatMap(reviseFinding) }));
}
