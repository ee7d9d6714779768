import { formatRangeBounds } from '../../../../core/allocation/capacity.ts';
import { includesSubnet } from '../../../../core/allocation/verdict.ts';
import { isBigipSubnetInRange } from '../../../../core/flannel/allocation.ts';
import { isReadableLease, leasePublicIPs } from '../../../../core/flannel/lease.ts';
import { differsOnlyInRange } from '../../../../core/flannel/other-settings.ts';
import { checkLeasesForConflicts } from '../../../../core/leases/conflicts.ts';
import { type AdvisedCommand, citeCommand } from '../../../../core/model/advice.ts';
import {
  type CheckedDocument,
  checkDocument,
  getValidJsonConfig,
} from '../../../../core/validate/document.ts';
import { addressToString, formatSubnet } from '../../../../util/net/address.ts';
import { formatShellOption } from '../../../../util/shell-quote.ts';
import type { Cluster } from './cluster.ts';
import { describeOmissions } from './describe-pass.ts';

/** Cites the `add` that writes a file's range and the BIG-IP's lease. Returns null unless that is needed, possible and free of doubt. */
export function suggestAdd(
  { kind, configs, findings, ignored, isStdin }: CheckedDocument,
  fileName: string,
  cluster: Cluster,
): AdvisedCommand | null {
  const [subnet, ...otherSubnets] = cluster.givenSubnets;
  const text = configs?.[0]?.source.excerpt.text;
  if (!subnet || otherSubnets.length > 0 || kind !== 'network-config' || !text || isStdin)
    return null;

  // `add` validates the file without this run's --flannel and --ignore.
  const rules = { reserved: [subnet], ignore: ['range-includes-bigip'] } as const;
  const config = getValidJsonConfig(text, checkDocument(text, fileName, rules));
  const etcdRange = cluster.etcdConfig?.ipv4;
  if (!config?.ipv4 || config.ipv6 || !etcdRange) return null;
  const { keys } = cluster.etcd.value;
  if (!differsOnlyInRange(keys, text)) return null;

  const lease = keys.leases
    .filter(isReadableLease)
    .find(({ subnets }) => includesSubnet(subnets, subnet));
  if (lease && formatRangeBounds(config.ipv4) === formatRangeBounds(etcdRange)) return null;

  const allFindings = [...findings, ...ignored.map(({ finding }) => finding)];
  const hasDoubt =
    cluster.nodes.length === 0 ||
    allFindings.some(({ rule }) => rule === 'undeclared-reservation') ||
    describeOmissions([config], cluster).length > 0 ||
    // The given subnet may be a typo for that of another lease without TTL.
    (!lease && cluster.otherReservations.length > 0);
  // With the BIG-IP's lease last, each of its conflicts is reported for it. `add` refuses those.
  const leases = lease ? [...keys.leases.filter((other) => other !== lease), lease] : [];
  if (hasDoubt || checkLeasesForConflicts(leases).some(([owner]) => owner === lease)) return null;

  const [publicIP = 'IP'] = lease ? leasePublicIPs(lease).map(addressToString) : [];
  return citeCommand(
    'add',
    formatSubnet(subnet),
    formatShellOption('network-config', fileName),
    `--public-ip ${publicIP}`,
    `--vtep-mac ${lease?.value.vtepMAC ?? 'MAC'}`,
    ...(isBigipSubnetInRange(subnet, config.ipv4) ? ['--keep-range'] : []),
  );
}
