// Without a site file, the BIG-IPs are derived from their leases, so there is nothing to compare those leases with.

import { suggestRangeFix } from '../../../../../core/allocation/range-findings.ts';
import type { RangeConflict } from '../../../../../core/allocation/verdict.ts';
import { listLeaseMacs } from '../../../../../core/flannel/lease.ts';
import type { DecodedSnapshot, StoredLease } from '../../../../../core/flannel/snapshot.ts';
import { formatReservationKey, hasBigipPublicIP } from '../../../../../core/leases/bigip-lease.ts';
import { assessSiteRange } from '../../../../../core/leases/site-range.ts';
import {
  type Advice,
  type AdvisedCommand,
  advise,
  citeCommand,
  joinAdvice,
  onOwnLine,
} from '../../../../../core/model/advice.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../../../core/site/site.ts';
import { addressToString, compareSubnets, formatSubnet } from '../../../../../util/net/address.ts';
import { assignReservationsToNodes } from '../../../../init/pure/existing/reservation-owners.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_CHECKS, failureOf } from '../../findings.ts';
import { warnOfNodesOutsideSite } from '../../fixes/remediation.ts';

/** Reports the lease of each BIG-IP with the MAC that the user has to compare, or fails if no BIG-IP has a lease. */
export function reportLeasedBigips({ site, observed, report }: CheckContext): void {
  const bigips = vxlanBigips(site);
  if (bigips.length === 0) {
    report.problem('etcd-bigip-lease', {
      rule: 'bigip-lease-missing',
      message:
        'No BIG-IP has a valid lease in etcd, so the nodes cannot reach a BIG-IP through a tunnel.',
      advice: advise`A BIG-IP's lease has no TTL. To write one, run:${onOwnLine(citeCommand('add'))}\nA BIG-IP with static routes needs no lease. To check such a BIG-IP, run:${onOwnLine(citeCommand('doctor', '--bigip https://BIGIP-ADDRESS'))}`,
      impact: BREAKS_CHECKS,
    });
    const causedBy = [failureOf(['etcd-bigip-lease'])];
    report.skip('nodes-annotations', { message: 'No BIG-IP has a lease', causedBy });
    return;
  }

  const nodeNote =
    observed.nodes.state === 'read'
      ? ''
      : " The Nodes were not read, so the lease may also be a node's reservation.";
  for (const bigip of bigips) {
    report.inconclusive('etcd-bigip-lease', {
      message: `${bigip.name} has the lease ${formatReservationKey(bigip)} with the MAC ${bigip.ipv4.vtepMAC}. Compare that MAC with \`tmsh show net tunnels tunnel all-properties\`.${nodeNote}`,
      subjects: [bigip.name],
    });
  }
}

/** Warns if the allocation range includes a BIG-IP's subnet. That is no failure, because flannel does not allocate a leased subnet. */
export function checkRangeExcludesLeasedBigips(keys: DecodedSnapshot, context: CheckContext): void {
  const { site, observed, report } = context;
  const { leases } =
    assignReservationsToNodes(keys, getKnownNodes(observed.nodes)).etcdState ?? keys;
  for (const range of [keys.config?.ipv4, keys.config?.ipv6]) {
    const verdict = range ? assessSiteRange(range, site, leases) : null;
    if (verdict === null || verdict.kind === 'excluded') continue;

    const subnets = verdict.includedSubnets.map(formatSubnet).join(' and ');
    const commands = citeNarrowingCommands(verdict, site, keys);
    report.warn('etcd-range', {
      rule: 'range-includes-bigip',
      message: `flannel's allocation range includes ${subnets}. Only a BIG-IP's lease keeps flannel from allocating its subnet to a node.`,
      advice: suggestSafeRange(verdict, commands, context),
    });
  }
}

/** Cites an `add` command for each BIG-IP in the range, which narrows the range and keeps the lease. Returns none if `add` cannot do that. */
function citeNarrowingCommands(
  verdict: RangeConflict,
  site: Site,
  { config, leases }: DecodedSnapshot,
): AdvisedCommand[] {
  // `add` rejects a network with IPv6, and a BIG-IP whose public IP or MAC is also in another lease.
  if (verdict.kind !== 'can-narrow' || config?.ipv6) return [];
  const bigips = vxlanBigips(site)
    .filter(({ ipv4 }) => verdict.includedSubnets.includes(ipv4.subnet))
    .sort((a, b) => compareSubnets(a.ipv4.subnet, b.ipv4.subnet));
  if (bigips.some((bigip) => countLeasesWithIpOrMac(bigip, leases) > 1)) return [];

  // To `add`, another BIG-IP's lease may be a node's, which must stay in the range. The outermost BIG-IPs therefore come first.
  const isBelowRange = ({ ipv4 }: TunnelBigIp) =>
    ipv4.subnet.base < verdict.narrowedRange.subnetMin;
  const lowerBigips = bigips.filter(isBelowRange);
  const upperBigips = bigips.filter((bigip) => !isBelowRange(bigip));
  return [...lowerBigips, ...upperBigips.toReversed()].map(citeAddCommand);
}

function countLeasesWithIpOrMac(bigip: TunnelBigIp, leases: readonly StoredLease[]): number {
  const hasMac = (lease: StoredLease) => listLeaseMacs(lease).includes(bigip.ipv4.vtepMAC ?? '');
  return leases.filter((lease) => hasBigipPublicIP(lease, [bigip]) || hasMac(lease)).length;
}

/** The command omits the kubeconfig, with which `add` would also annotate the Nodes. */
function citeAddCommand({ ipv4: { subnet, publicIP, vtepMAC } }: TunnelBigIp): AdvisedCommand {
  const flags = [`--public-ip ${addressToString(publicIP)}`, `--vtep-mac ${vtepMAC}`];
  const overrides = { kubeconfig: undefined, context: undefined };
  return { ...citeCommand('add', formatSubnet(subnet), ...flags), overrides };
}

function suggestSafeRange(
  verdict: RangeConflict,
  commands: readonly AdvisedCommand[],
  context: CheckContext,
): Advice {
  const { fix, correction } = suggestRangeFix(verdict);
  if (correction === undefined)
    return "Do not delete a BIG-IP's lease. No narrower range keeps the subnets of all nodes.";

  const areNodesRead = context.observed.nodes.state === 'read';
  // A range without a node's reservation would cost that node its subnet.
  const condition = areNodesRead
    ? 'Narrow'
    : 'If that lease belongs to a node, change nothing. With --kubeconfig, doctor recognizes nodes. Otherwise, narrow';
  const howToNarrow =
    commands.length > 0 ? advise` To do that, run:${joinAdvice(commands.map(onOwnLine))}` : '';
  const exclusion = warnOfNodesOutsideSite(context);
  return advise`${condition} the range in the network config in etcd. ${fix}${howToNarrow}${exclusion && `\n${exclusion}`}`;
}
