// `add` has no site file. It drafts a site from its flags and the keys in etcd, as `init` would, and `apply` plans that site.
// The site is drafted again after every read, so that a plan never reverts what another client has written in the meantime.

import { describeRangeCapacity } from '../../../core/allocation/capacity.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { copyRangeBounds, editRangeInConfigText } from '../../../core/flannel/range-text.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { stripMask } from '../../../core/model/bigip/addresses.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { EtcdRead } from '../../../core/model/state.ts';
import { PLACEHOLDER_BIGIP_NAME } from '../../../core/plan/bigip-name.ts';
import {
  MAC_FROM_DEVICE,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../../core/site/site.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { assignReservationsToNodes } from '../../init/pure/existing/reservation-owners.ts';
import { explainSelfIpAsSubnet, findSelfIpProblem } from '../../init/pure/self-ip-problems.ts';
import type { FlannelDocument } from '../../init/pure/site-draft.ts';
import {
  adviseOnWidening,
  checkSubnetIsExcluded,
  getRequestedBounds,
  proposeBounds,
} from './allocation-range.ts';
import { checkConfigSupportsAdd, checkRequestedNetwork } from './check-etcd.ts';
import { checkOtherLeases, findCurrentLease } from './check-leases.ts';
import { chooseSubnet } from './choose-subnet.ts';
import { buildDraft, readDraft, selectNetwork } from './draft.ts';
import type { AddRequest } from './request.ts';

/** A site with one BIG-IP, and with the network config that etcd should have. */
export interface AddedSite {
  readonly site: Site;
  readonly bigip: TunnelBigIp;
  readonly warnings: readonly Finding[];
  /** Sentences that explain the subnet and the range that `add` has chosen. */
  readonly notes: readonly string[];
  /** The fix for nodes that are outside the range. */
  readonly wideningAdvice: string | null;
  readonly isRangeNew: boolean;
}

/**
 * Drafts the site with the requested BIG-IP, or returns the error with which `add` refuses it.
 *
 * @param nodes empty if the Nodes were not read
 * @throws CliError (exit 3) if a value is invalid
 */
export function draftAddedSite(
  request: AddRequest,
  etcd: EtcdRead,
  nodes: readonly KubeNode[],
): AddedSite | Finding {
  const networkRefusal = checkRequestedNetwork(request.network, etcd);
  if (networkRefusal) return networkRefusal;

  const keys = assignReservationsToNodes(etcd.value.keys, nodes).etcdState ?? etcd.value.keys;
  const network = { ...selectNetwork(request, keys), ...getRequestedBounds(request) };
  const siteWithoutBigip = readDraft(buildDraft(network)).site;
  const configRefusal = checkConfigSupportsAdd(siteWithoutBigip.network.config);
  if (configRefusal) return configRefusal;

  const range = getIpv4Range(siteWithoutBigip);
  const selfIpProblem = request.selfIP && findSelfIpProblem(request.selfIP, range);
  if (selfIpProblem)
    throw new CliError(`--bigip-self-ip: ${selfIpProblem}`, { exit: EXIT.invalid });
  const subnetProblem = request.subnet && explainSelfIpAsSubnet(request.subnet, range);
  if (subnetProblem)
    throw new CliError(subnetProblem, { exit: EXIT.invalid, fix: 'Nothing was changed.' });

  const subnet = request.subnet ?? chooseSubnet(request, range, keys.leases);
  if (typeof subnet !== 'string') return subnet;

  const bigip = readBigip(request, subnet, network);
  return (
    checkOtherLeases(bigip, range, keys.leases, request) ??
    excludeBigipFromRange(bigip, request, { network, range, keys })
  );
}

export function getIpv4Range({ network }: Site): AllocationRange {
  if (network.config.ipv4 === null) throw new Error('add requires an IPv4 network.');
  return network.config.ipv4;
}

function readBigip(request: AddRequest, subnet: string, network: FlannelDocument): TunnelBigIp {
  const { name = PLACEHOLDER_BIGIP_NAME, publicIP, vtepMAC, selfIP } = request;
  if (vtepMAC === MAC_FROM_DEVICE) {
    throw new CliError('--vtep-mac must be a MAC address, because add does not read the BIG-IP.', {
      exit: EXIT.invalid,
    });
  }

  const entry = { name, subnet, publicIP, vtepMAC, ...(selfIP && { selfIP: stripMask(selfIP) }) };
  const [bigip] = vxlanBigips(readDraft(buildDraft(network, [entry])).site);
  if (bigip === undefined) throw new Error('A valid draft of add has a BIG-IP in VXLAN mode.');
  return bigip;
}

/** The network that the BIG-IP joins. Its range already has the ends that the user requested. */
interface JoinedNetwork {
  readonly network: FlannelDocument;
  readonly range: AllocationRange;
  readonly keys: DecodedSnapshot;
}

/** Completes the site with an allocation range that excludes the BIG-IP's subnet, or returns the reason why there is none. */
function excludeBigipFromRange(
  bigip: TunnelBigIp,
  request: AddRequest,
  { network, range, keys }: JoinedNetwork,
): AddedSite | Finding {
  const { subnet } = bigip.ipv4;
  const currentLease = findCurrentLease(bigip, keys.leases);
  const otherLeases = keys.leases.filter((lease) => lease !== currentLease);

  const oldRange = keys.config?.ipv4 ?? null;
  // A config that `add` creates from a CIDR has no range to keep.
  const keepsRange = request.configFile || (request.keepRange && oldRange);
  const proposedBounds = keepsRange ? {} : proposeBounds(subnet, range, otherLeases);
  const bounds = { ...proposedBounds, ...getRequestedBounds(request) };
  const { site, warnings } = readDraft(buildDraft({ ...network, ...bounds }, [bigip.entry]));
  const newRange = getIpv4Range(site);
  const hasLease = currentLease !== undefined;
  const options = { request, keys, hasLease };
  const rangeFinding = checkSubnetIsExcluded(subnet, newRange, otherLeases, options);
  if (rangeFinding?.severity === 'error') return rangeFinding;

  const isRangeNew =
    oldRange?.subnetMin !== newRange.subnetMin || oldRange.subnetMax !== newRange.subnetMax;
  const isSubnetProposed =
    request.subnet === undefined && request.selfIP === undefined && !hasLease;

  // The draft has only the keys that flannel reads, so the text to write is derived from the stored one.
  const storedText = keys.snapshot.config?.value;
  const fileText = request.configFile?.text;
  const textFromFile = fileText && storedText ? copyRangeBounds(fileText, storedText) : fileText;
  const text = textFromFile ?? editRangeInConfigText(storedText ?? site.network.text, bounds);
  return {
    site: { ...site, network: { ...site.network, text } },
    bigip,
    warnings: [
      ...warnings.map(({ rule, message, fix }) => liveWarning(rule, undefined, message, fix)),
      ...(rangeFinding ? [rangeFinding] : []),
    ],
    notes: [
      ...(isSubnetProposed
        ? [
            `No subnet was given, so the plan uses the free subnet ${formatSubnet(subnet)}. If the tunnel already has a self IP, pass it with --bigip-self-ip instead.`,
          ]
        : []),
      ...(isRangeNew
        ? [`New allocation range ${describeRangeCapacity(newRange, otherLeases)}.`]
        : []),
    ],
    wideningAdvice: adviseOnWidening(subnet, newRange, otherLeases, options),
    isRangeNew,
  };
}
