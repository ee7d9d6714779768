/**
 * Checks the return path from pods to BIG-IPs on OVN-Kubernetes.
 *
 * OVN-Kubernetes translates the source address of a pod's replies to the node's IP, so the BIG-IP does not recognise them,
 * unless the pod's namespace has the BIG-IP as its external gateway. A pool monitor that is up proves that a return path
 * exists anyway, for example through BGP.
 */

import { groupBy } from '../../../../util/group-by.ts';
import { addressToString } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList, withFullStop } from '../../../../util/wording.ts';
import { extractNamespace } from '../../../cis/publication.ts';
import { CNI_DRIVERS } from '../../../cni/registry.ts';
import { type Advice, advise, citeCommand, joinAdvice } from '../../../model/advice.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import {
  DEFAULT_FLOATING_TRAFFIC_GROUP,
  isFloating,
  type PoolMember,
} from '../../../model/bigip/objects.ts';
import type { Finding, Severity } from '../../../model/finding.ts';
import { type ExternalGateway, supportsExternalRoutePolicies } from '../../../model/pod.ts';
import { explainFailedReading, getReadValue, listReadItems } from '../../../model/reading.ts';
import {
  getKnownNodes,
  getObservedDevice,
  isStateUnknown,
  type ObservedState,
} from '../../../model/state.ts';
import { routedBigips, type Site } from '../../../site/site.ts';
import { isMarkedDown, isMarkedUp } from '../../../traffic/member-state.ts';
import { findSelfIpsMatchingPublicIPs } from '../../../traffic/routing/connected-networks.ts';
import { checkPublicIpsNearNodes } from '../../bigip/routes/off-link-nodes.ts';
import { suggestFloatingSelfIp } from '../../bigip/vxlan/floating-self-ip.ts';
import { NAMESPACE_PLACEHOLDER, suggestExternalGateway } from './gateway-fix.ts';
import { explainIsolatedNamespaces, listIsolatedNamespaces } from './isolated-namespaces.ts';

/** A reason why replies from pods do not reach the BIG-IPs, with its fix. */
export interface ReturnPathFailure {
  /** The rule id of the finding. The default is `no-way-back`, which reports a missing return path. */
  readonly rule?: 'namespace-isolated';
  readonly severity: Severity;
  readonly message: string;
  /** The instructions. If there are `commands`, the last sentence says what they do. */
  readonly advice: string;
  /** Sentences to show after the commands, such as what to substitute for a placeholder. */
  readonly notes?: readonly Advice[];
  /** Shell lines to paste as one block. They still work if they are all indented. */
  readonly commands: readonly string[];
  /** The traffic that running `commands` interrupts, in complete sentences, or the string 'nothing'. */
  readonly interrupts: string;
  readonly bigipNames: readonly string[];
  /** Present if the failure is only suspected, because the external gateways were not read. */
  readonly isUnverified?: true;
  /** The namespaces or pools that have no return path. An empty list stands for the whole cluster. Absent if they are unknown. */
  readonly missingFor?: readonly string[];
}

interface ReturnPathAssessment {
  /** The BIG-IPs that were read and have a self IP in the nodes' network. */
  readonly bigipNames: readonly string[];
  readonly failures: readonly ReturnPathFailure[];
}

/** A BIG-IP with a self IP in the nodes' network, which allows it to be an external gateway. */
interface OnLinkBigip {
  readonly name: string;
  readonly device: Pick<DeviceState, 'selfIps'>;
  /** The VLAN of the nodes' network. */
  readonly vlan: string;
  /** For each address family, the self IP to which pods must send replies. Null if an HA pair has no floating self IP in that family. */
  readonly hops: readonly (string | null)[];
  /** The pool members that are pods. */
  readonly members: readonly PoolMember[];
}

/** The pool members in one namespace, or in one pool if their namespace is unknown. */
interface MemberGroup {
  /** The name of the namespace, or the full path of the pool. */
  readonly name: string;
  /** The next hops that replies from these members must use. */
  readonly hops: readonly string[];
  /** True if at least one member's monitor is up. */
  readonly isUp: boolean;
  /** True if every member's monitor is down. */
  readonly isDown: boolean;
}

/** The placeholder for an HA pair's floating self IP, which the site file does not contain. */
const FLOATING_IP_PLACEHOLDER = 'FLOATING-SELF-IP';
const GATEWAYS_NOT_READ = 'the external gateways of the namespaces were not read';

const EXTERNAL_GATEWAY_IMPACT =
  "All egress traffic from these namespaces will go through the BIG-IP. The BIG-IP needs a forwarding virtual server for that traffic. Pods will no longer use the node's SNAT or their EgressIP, and may lose access to the API server.";

/** Determines whether replies from pods can reach the site's BIG-IPs. With a CNI plugin other than OVN-Kubernetes, they always can. */
export function assessReturnPath(site: Site, observed: ObservedState): ReturnPathAssessment {
  const bigips = CNI_DRIVERS[site.cni].needsReturnPath ? findOnLinkBigips(site, observed) : [];
  const groups = groupPoolMembers(bigips, observed);
  const isolatedNamespaces = listIsolatedNamespaces(observed);
  const routableGroups = groups?.filter(({ name }) => !isolatedNamespaces.includes(name)) ?? null;

  const gatewayFailures =
    bigips.length === 0
      ? assessReturnPathFromSiteFile(site, observed)
      : assessReturnPathFromBigips(bigips, routableGroups, site, observed);
  return {
    bigipNames: bigips.map(({ name }) => name),
    failures: [...gatewayFailures, ...reportIsolatedNamespaces(isolatedNamespaces, groups, bigips)],
  };
}

/**
 * Reports the namespaces with a primary user-defined network that have pods in pools, because routes cannot reach those pods. A
 * namespace is omitted if one of its pool members is up.
 *
 * @param groups null if no pool is known to contain a pod, in which case all such namespaces are named
 */
function reportIsolatedNamespaces(
  namespaces: readonly string[],
  groups: readonly MemberGroup[] | null,
  bigips: readonly OnLinkBigip[],
): ReturnPathFailure[] {
  const affected = groups?.filter(({ name, isUp }) => !isUp && namespaces.includes(name));
  const names = affected ? listNamespaces(affected) : namespaces;
  if (names.length === 0) return [];

  const failure: ReturnPathFailure = {
    // That these pods are unreachable is inferred from upstream OVN-Kubernetes. It was not tested on OpenShift.
    rule: 'namespace-isolated',
    severity: selectSeverity(affected ?? []),
    ...explainIsolatedNamespaces(names),
    commands: [],
    interrupts: 'nothing',
    bigipNames: bigips.map(({ name }) => name),
  };
  return [failure];
}

/**
 * Checks whether replies from pods reach the BIG-IPs, using the self IPs and pool members that were read from them.
 *
 * @param groups null if no pool contains a pod
 */
function assessReturnPathFromBigips(
  bigips: readonly OnLinkBigip[],
  groups: readonly MemberGroup[] | null,
  site: Site,
  observed: ObservedState,
): readonly ReturnPathFailure[] {
  const unverified = groups?.filter(({ isUp }) => !isUp) ?? [];
  const gateways = getReadValue(observed.waysOut)?.all ?? [];

  const rejected = findRejectedPolicies(gateways, groups && unverified, bigips);
  const rejections = rejected.map(({ failure }) => failure);
  const unexplained = unverified.filter((group) =>
    rejected.every(({ affected }) => !affected.includes(group)),
  );
  const isExplained = unexplained.length === 0 && (groups !== null || rejected.length > 0);
  if (isExplained) return rejections;

  const withoutFloatingIp = bigips.filter(({ hops }) => hops.includes(null));
  const failures =
    withoutFloatingIp.length > 0
      ? [reportMissingFloatingIp(withoutFloatingIp, unexplained)]
      : checkExternalGateways(unexplained, observed, site, bigips);
  return [...rejections, ...failures];
}

/**
 * Reports as plan findings why replies from pods would not reach the BIG-IPs on OVN-Kubernetes. Returns none if the
 * command did not read the external gateways, as in `watch`.
 */
export function checkOvnReturnPath(site: Site, observed: ObservedState): Finding[] {
  if (observed.waysOut.state === 'not-requested') return [];

  return assessReturnPath(site, observed).failures.map((failure) => ({
    // The return path rule is derived from `apbroute/network_client.go` in OVN-Kubernetes, and was not tested on
    // OpenShift.
    rule: failure.rule ?? 'no-way-back',
    severity: failure.isUnverified ? 'warning' : failure.severity,
    message: failure.message,
    fix: formatFix(failure),
    place: 'nodes',
  }));
}

/** Formats a fix as the instructions, the commands, their impact and the notes, each on separate lines. */
function formatFix({ advice, commands, interrupts, notes = [] }: ReturnPathFailure): Advice {
  if (commands.length === 0) return joinAdvice([advice, ...notes], ' ');

  const impact = `Impact of the fix: ${interrupts.charAt(0).toLowerCase()}${interrupts.slice(1)}`;
  return joinAdvice(
    [
      advice.replace(/\.$/, ':'),
      ...commands.map((line) => `  ${line}`),
      ...(interrupts === 'nothing' ? [] : [impact]),
      ...notes,
    ],
    '\n',
  );
}

/**
 * Finds the policies that have a BIG-IP as their next hop and that OVN-Kubernetes rejected. A rejection is only a warning if no pods
 * depend on the policy, because their monitors are up or an accepted policy provides their return path.
 *
 * @param unverified the namespaces or pools without a monitor that is up; null if no pool contains a pod
 */
function findRejectedPolicies(
  gateways: readonly ExternalGateway[],
  unverified: readonly MemberGroup[] | null,
  bigips: readonly OnLinkBigip[],
): { readonly failure: ReturnPathFailure; readonly affected: readonly MemberGroup[] }[] {
  const bigipAddresses = [...listSelfIpAddresses(bigips), ...bigips.flatMap(({ hops }) => hops)];
  const bigipPolicies = gateways.filter(
    ({ policy, hops }) => policy !== null && hops.some((hop) => bigipAddresses.includes(hop)),
  );
  const accepted = bigipPolicies.filter(
    (policy) => !isRejected(policy) && selectsNonPlaceholderNamespace(policy),
  );
  const withoutPolicy = unverified?.filter(
    (group) => !accepted.some((policy) => appliesTo(policy, group)),
  );

  return bigipPolicies.filter(isRejected).map((rejected) => {
    const affected = withoutPolicy?.filter((group) => appliesTo(rejected, group)) ?? [];
    const isNeeded = unverified === null ? accepted.length === 0 : affected.length > 0;
    const failure: ReturnPathFailure = {
      severity: isNeeded ? 'error' : 'warning',
      message: withFullStop(
        `OVN-Kubernetes rejected the AdminPolicyBasedExternalRoute ${rejected.policy}: ${rejected.rejection}`,
      ),
      advice:
        'Correct or delete the policy. A namespace can belong to only one policy, and a single conflict invalidates the whole policy. To compare the policies, run `kubectl get adminpolicybasedexternalroutes -o yaml`.',
      commands: [],
      interrupts: 'nothing',
      bigipNames: bigips.map(({ name }) => name),
    };
    return { failure, affected };
  });
}

function isRejected({ rejection }: ExternalGateway): boolean {
  return rejection !== undefined;
}

/**
 * Returns whether an external gateway applies to a group of pool members. If the members' namespace is unknown, any gateway with
 * a matching next hop is assumed to apply.
 */
function appliesTo(gateway: ExternalGateway, { name, hops }: MemberGroup): boolean {
  return isPoolPath(name)
    ? gateway.hops.some((hop) => hops.includes(hop))
    : gateway.namespaces.includes(name);
}

/** A missing return path is an error if all pool members of a namespace or pool are down, and otherwise a warning. */
function selectSeverity(groups: readonly MemberGroup[]): Severity {
  return groups.some(({ isDown }) => isDown) ? 'error' : 'warning';
}

/** Assesses the return path when no BIG-IP was read, as without credentials. The next hops then come from the site file. */
function assessReturnPathFromSiteFile(
  site: Site,
  observed: ObservedState,
): readonly ReturnPathFailure[] {
  const nodes = getKnownNodes(observed.nodes);
  const wasAnyBigipQueried = observed.bigips
    .values()
    .some(
      (result) =>
        isStateUnknown(result) ||
        (result.state === 'read' && result.value.device.selfIps.length > 0),
    );
  if (!CNI_DRIVERS[site.cni].needsReturnPath || nodes.length === 0 || wasAnyBigipQueried) return [];

  const offLinkNames = new Set(checkPublicIpsNearNodes(site, observed).map(({ place }) => place));
  const entries = routedBigips(site).filter(({ name }) => !offLinkNames.has(name));
  if (entries.length === 0) return [];
  const publicIPs = entries.flatMap((entry) => entry.publicIPs.map(addressToString));
  const hops = entries.length > 1 ? [FLOATING_IP_PLACEHOLDER] : publicIPs;
  const bigips = entries.map(({ name }) => ({
    name,
    hops,
    device: { selfIps: [] },
    vlan: '',
    members: [],
  }));

  const gateways = getReadValue(observed.waysOut)?.all ?? [];
  if (gateways.some(selectsNonPlaceholderNamespace)) {
    return findRejectedPolicies(gateways, null, bigips).map(({ failure }) => failure);
  }

  const haPairHint = `For an HA pair, replace ${hops.join(' and ')} with the pair's floating self IP in the nodes' network.`;
  return checkExternalGateways([], observed, site, bigips).map((failure) => ({
    ...failure,
    notes: [haPairHint, ...(failure.notes ?? [])],
  }));
}

function findOnLinkBigips(site: Site, observed: ObservedState): OnLinkBigip[] {
  const nodeIPs = [
    ...getKnownNodes(observed.nodes).flatMap(({ internalIPs }) => internalIPs),
    ...Object.values(site.kubernetes.nodes ?? {}),
  ];
  return routedBigips(site).flatMap((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    if (device === null) return [];

    // A BIG-IP outside the nodes' network cannot reach pods at all, which the route checks report.
    const onLinkSelfIps = findSelfIpsMatchingPublicIPs(bigip, device).filter(({ address }) =>
      nodeIPs.some((ip) => isAddressInSubnet(ip, parseBigipSubnet(address))),
    );
    const [firstSelfIp] = onLinkSelfIps;
    if (firstSelfIp === undefined) return [];

    const hops = onLinkSelfIps.map(({ address, vlan }) => {
      const network = parseBigipSubnet(address);
      const floating = device.selfIps.find(
        (selfIp) =>
          isFloating(selfIp) && selfIp.vlan === vlan && isAddressInSubnet(selfIp.address, network),
      );
      const hop = floating?.address ?? (device.peers.length === 0 ? address : null);
      return hop && stripRouteDomainAndMask(hop);
    });

    const routeDomain = parseRouteDomain(firstSelfIp.address);
    const members = device.members.filter(({ address }) => {
      const isPod = site.network.pods.some((network) => isAddressInSubnet(address, network));
      return isPod && parseRouteDomain(address) === routeDomain;
    });
    return [{ name: bigip.name, device, vlan: firstSelfIp.vlan, hops, members }];
  });
}

/** Groups the pods in the BIG-IPs' pools by namespace, or else by pool. Returns null if no pool contains a pod. */
function groupPoolMembers(
  bigips: readonly OnLinkBigip[],
  observed: ObservedState,
): MemberGroup[] | null {
  const namespacesByIP = new Map(
    listReadItems(observed.pods).map(({ ip, service }) => [ip, extractNamespace(service)]),
  );
  const members = bigips.flatMap((bigip) => {
    const hops = bigip.hops.filter((hop) => hop !== null);
    return bigip.members.map((member) => ({ ...member, hops }));
  });
  if (members.length === 0) return null;

  const groups = groupBy(
    members,
    ({ address, pool }) => namespacesByIP.get(stripRouteDomainAndMask(address)) ?? pool,
  );
  return [...groups].map(([name, groupMembers]) => ({
    name,
    hops: [...new Set(groupMembers.flatMap(({ hops }) => hops))],
    isUp: groupMembers.some(isMarkedUp),
    isDown: groupMembers.every(isMarkedDown),
  }));
}

function reportMissingFloatingIp(
  bigips: readonly OnLinkBigip[],
  unverified: readonly MemberGroup[],
): ReturnPathFailure {
  const bigipNames = bigips.map(({ name }) => name);
  const { device, vlan } = bigips[0] ?? { device: { selfIps: [] }, vlan: '' };
  const suggestion = suggestFloatingSelfIp(device, vlan, DEFAULT_FLOATING_TRAFFIC_GROUP);
  const message = `${bigipNames.join(' and ')} ${bigipNames.length > 1 ? 'have' : 'has'} no floating self IP in the nodes' network. OVN-Kubernetes needs one as the next hop for replies from pods, so that the replies always reach the active unit.`;
  return {
    severity: selectSeverity(unverified),
    message,
    advice: 'Create a floating self IP.',
    notes: [
      suggestion.advice,
      advise`Pods also need an external gateway policy, which ${citeCommand('diff')} prints after the self IP exists.`,
    ],
    commands: [suggestion.line],
    interrupts: suggestion.impact,
    bigipNames,
    missingFor: unverified.map(({ name }) => name),
  };
}

/**
 * Checks that the namespaces in which no pool member is up have the BIG-IPs as their external gateway.
 *
 * @param unverified empty if no pool contains a pod yet, in which case any namespace with such a gateway suffices
 */
function checkExternalGateways(
  unverified: readonly MemberGroup[],
  observed: ObservedState,
  site: Site,
  bigips: readonly OnLinkBigip[],
): ReturnPathFailure[] {
  const { waysOut: reading } = observed;
  const bigipNames = bigips.map(({ name }) => name);
  const allHops = [...new Set(bigips.flatMap(({ hops }) => hops).filter((hop) => hop !== null))];
  const common = {
    severity: selectSeverity(unverified),
    bigipNames,
    interrupts: EXTERNAL_GATEWAY_IMPACT,
  };
  const bigipList = bigipNames.join(' and ');

  if (reading.state !== 'read') {
    const why = explainFailedReading(reading) ?? GATEWAYS_NOT_READ;
    const scope =
      unverified.length > 0 ? ` in ${truncatedList(unverified.map(({ name }) => name))}` : '';
    const message = `Cannot verify the return path from pods${scope} to ${bigipList}: ${why}.`;
    const nodes = getKnownNodes(observed.nodes);
    const predatesPolicies =
      nodes.some(({ kubelet }) => kubelet) && !supportsExternalRoutePolicies(nodes);
    const assumedGateways = predatesPolicies ? { knowsPolicies: false, all: [] } : null;
    const remediation = suggestExternalGateway(
      listNamespaces(unverified),
      allHops,
      assumedGateways,
      site,
    );
    return [{ ...common, message, ...remediation, isUnverified: true }];
  }

  const externalGateways = reading.value;
  const { all: gateways } = externalGateways;
  if (unverified.length === 0) {
    const usesBigip = (gateway: ExternalGateway) =>
      selectsNonPlaceholderNamespace(gateway) && gateway.hops.some((hop) => allHops.includes(hop));
    if (gateways.some(usesBigip)) return [];
    const message = `Replies from pods will not reach ${bigipList}. OVN-Kubernetes rewrites their source address to the node's IP, because no namespace has the BIG-IP as its external gateway.`;
    const remediation = suggestExternalGateway([], allHops, externalGateways, site);
    return [{ ...common, message, missingFor: [], ...remediation }];
  }

  const groupsByGateway = groupBy(unverified, (group) => findEffectiveGateway(gateways, group));
  return [...groupsByGateway].flatMap(([gateway, groups]): ReturnPathFailure[] => {
    const missingFor = groups.map(({ name }) => name);
    const groupNames = truncatedList(missingFor);
    const hops = [...new Set(groups.flatMap((group) => group.hops))];
    const remediation = suggestExternalGateway(
      listNamespaces(groups),
      hops,
      externalGateways,
      site,
    );
    const severity = selectSeverity(groups);

    if (gateway !== undefined && hasCorrectNextHops(gateway, hops, bigips)) {
      if (gateway.policy !== null || !externalGateways.knowsPolicies) return [];
      const message = `The return path from pods in ${groupNames} to ${bigipList} is configured with a namespace annotation, which newer releases of OVN-Kubernetes ignore.`;
      return [{ ...common, severity: 'warning', message, ...remediation }];
    }
    if (gateway?.policy) {
      const explanation = explainWrongNextHops(gateway, groupNames, hops, bigips);
      return [{ ...common, severity, missingFor, ...explanation }];
    }
    const message = `Replies from pods in ${groupNames} do not reach ${bigipList}. OVN-Kubernetes rewrites their source address to the node's IP, unless the namespace has ${hops.join(' and ')} as its external gateway.`;
    return [{ ...common, severity, message, missingFor, ...remediation }];
  });
}

/** Finds the external gateway of a group of pool members. An AdminPolicyBasedExternalRoute overrides a namespace annotation. */
function findEffectiveGateway(
  gateways: readonly ExternalGateway[],
  group: MemberGroup,
): ExternalGateway | undefined {
  const applicable = gateways.filter(
    (gateway) => !isRejected(gateway) && appliesTo(gateway, group),
  );
  return applicable.find(({ policy }) => policy !== null) ?? applicable[0];
}

/** Returns whether a gateway selects a namespace other than the placeholder from the suggested manifest. */
function selectsNonPlaceholderNamespace({ namespaces }: ExternalGateway): boolean {
  return namespaces.some((name) => name !== NAMESPACE_PLACEHOLDER);
}

/**
 * Returns whether an external gateway has all desired next hops, and no other self IP of the BIG-IPs. Such a self IP could belong
 * to the standby unit, which would drop the replies.
 */
function hasCorrectNextHops(
  { hops }: ExternalGateway,
  desiredHops: readonly string[],
  bigips: readonly OnLinkBigip[],
): boolean {
  const otherSelfIps = listSelfIpAddresses(bigips).filter((ip) => !desiredHops.includes(ip));
  return (
    desiredHops.every((hop) => hops.includes(hop)) &&
    !hops.some((hop) => otherSelfIps.includes(hop))
  );
}

function listSelfIpAddresses(bigips: readonly OnLinkBigip[]): readonly string[] {
  return bigips.flatMap(({ device }) =>
    device.selfIps.map(({ address }) => stripRouteDomainAndMask(address)),
  );
}

/**
 * Builds the message and fix for an AdminPolicyBasedExternalRoute with the wrong next hops. The fix changes that policy
 * instead of adding one, because a namespace can belong to only one policy.
 */
function explainWrongNextHops(
  { policy, hops }: ExternalGateway,
  groupNames: string,
  desiredHops: readonly string[],
  bigips: readonly OnLinkBigip[],
) {
  const selfIps = listSelfIpAddresses(bigips);
  const message = `The AdminPolicyBasedExternalRoute ${policy} sends egress traffic from ${groupNames} to ${hops.join(' and ') || 'a pod'} instead of ${desiredHops.join(' and ')}.`;
  const usesOnlyBigips = hops.length > 0 && hops.every((hop) => selfIps.includes(hop));
  if (!usesOnlyBigips) {
    const advice = `Ask the owner of ${policy} whether ${desiredHops.join(' and ')} can be its next hop. A namespace can belong to only one policy, so you cannot add a second one.`;
    return { message, advice, commands: [] };
  }

  const spec = { nextHops: { static: desiredHops.map((ip) => ({ ip })) } };
  const command = `kubectl patch adminpolicybasedexternalroute ${quoteShellWord(policy ?? 'NAME')} --type merge -p ${quoteShellWord(JSON.stringify({ spec }))}`;
  const advice =
    'OVN-Kubernetes spreads connections across all next hops, and a standby unit drops its share. Give the policy a single next hop that always belongs to the active unit.';
  return { message, advice, commands: [command] };
}

function listNamespaces(groups: readonly MemberGroup[]): string[] {
  return groups.map(({ name }) => name).filter((name) => !isPoolPath(name));
}

function isPoolPath(name: string): boolean {
  return name.startsWith('/');
}
