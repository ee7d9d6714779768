/**
 * Checks that SNAT automap gives client traffic a source address to which pods can reply.
 *
 * SNAT automap prefers a floating self IP on the egress VLAN, and otherwise uses one on another VLAN
 * (F5 article K7336), always from the virtual server's traffic group. Monitors use a non-floating
 * self IP, so pool members stay up even if client traffic fails.
 */

import {
  appendRouteDomain,
  isAddressInSubnet,
  stripMask,
  stripRouteDomainAndMask,
} from '../../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../../core/model/bigip/device-state.ts';
import {
  type Named,
  type PoolMember,
  type SelfIp,
  SNAT_RULE,
  type VirtualServer,
} from '../../../../../core/model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../../../../../core/model/state.ts';
import { findHaPeers } from '../../../../../core/plan/bigip/ha-pair.ts';
import {
  FREE_ADDRESS_PLACEHOLDER,
  suggestFloatingSelfIp,
} from '../../../../../core/plan/bigip/vxlan/floating-self-ip.ts';
import { resolveDeviceNames, scopeToSite } from '../../../../../core/site/route-domain.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../../../core/site/site.ts';
import { PoolUsage } from '../../../../../core/traffic/pools/pool-usage.ts';
import { listAutomapCandidates } from '../../../../../core/traffic/routing/floating-addresses.ts';
import { formatAddress, formatSubnet, subnetRange } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { BREAKS_LATER, failureOf, type Impact } from '../../findings.ts';
import { sharesTunnelWithPeer } from './shared-tunnel.ts';

/** A floating self IP at which replies from pods do not arrive, and the virtual servers that use it for SNAT. */
interface UnusableSnatAddress {
  readonly selfIp: Named<SelfIp>;
  readonly virtuals: readonly Named<VirtualServer>[];
}

/** Lists the virtual servers with SNAT automap that appear to send traffic to pods. */
function listPodVirtualServers(device: DeviceState, site: Site): Named<VirtualServer>[] {
  return selectVirtualServersOfMembers(device.automap, listPodMembers(device, site), device);
}

function listPodMembers({ members }: DeviceState, site: Site): PoolMember[] {
  return members.filter(({ address }) =>
    site.network.pods.some((cidr) => isAddressInSubnet(address, cidr)),
  );
}

/** Selects the virtual servers that appear to send traffic to some of the members. */
export function selectVirtualServersOfMembers<V extends Named<Pick<VirtualServer, 'pool'>>>(
  virtuals: readonly V[],
  members: readonly PoolMember[],
  device: DeviceState,
): V[] {
  const usage = new PoolUsage(device);
  const pools = [...new Set(members.map(({ pool }) => pool))];
  const paths = new Set(pools.flatMap((pool) => usage.listPossibleFrontendPaths(pool)));
  return virtuals.filter(({ path }) => paths.has(path));
}

/** Finds a floating self IP that SNAT automap may select although `isUsable` rejects it. */
function findUnusableSnatAddress(
  virtuals: readonly Named<VirtualServer>[],
  selfIps: readonly Named<SelfIp>[],
  egressVlan: string,
  isUsable: (selfIp: SelfIp) => boolean,
): UnusableSnatAddress | null {
  const findUnusableSelfIp = ({ trafficGroup }: VirtualServer) =>
    listAutomapCandidates(selfIps, trafficGroup, egressVlan).find((selfIp) => !isUsable(selfIp));

  const affected = virtuals.filter((virtual) => findUnusableSelfIp(virtual) !== undefined);
  const selfIp = affected[0] && findUnusableSelfIp(affected[0]);
  return selfIp ? { selfIp, virtuals: affected } : null;
}

/** Checks that SNAT automap on a BIG-IP in static-routes mode selects a self IP on the nodes' VLAN. */
export function checkStaticRouteSnat(
  bigipName: string,
  device: DeviceState,
  nodeVlan: string,
  { site, report }: Pick<CheckContext, 'site' | 'report'>,
): void {
  const scopedDevice = scopeToSite(device, site, bigipName);
  const virtuals = listPodVirtualServers(scopedDevice, site);
  const unusable = findUnusableSnatAddress(
    virtuals,
    scopedDevice.selfIps,
    nodeVlan,
    ({ vlan }) => vlan === nodeVlan,
  );
  if (unusable === null) return;

  const { line, impact, advice } = suggestFloatingSelfIp(
    device,
    nodeVlan,
    unusable.selfIp.trafficGroup,
  );
  report.problem('bigip-self-ip', {
    ...describeSnatFailure(bigipName, unusable, nodeVlan, 'lost'),
    impact: breaksClientsOf(unusable.virtuals, scopedDevice, site),
    // Each BIG-IP reports only one problem with its self IPs.
    supersededBy: [failureOf(['bigip-self-ip'], bigipName)],
    remediation: { commands: [line], interrupts: impact },
    advice,
  });
}

/**
 * Checks that a BIG-IP in VXLAN mode uses a SNAT address in its own flannel subnet. Nodes route
 * only that subnet to the BIG-IP, so replies to any other address are lost.
 */
export function checkTunnelSnat(
  bigip: TunnelBigIp,
  device: DeviceState,
  context: Pick<CheckContext, 'site' | 'observed' | 'report' | 'isSiteDerived'>,
): void {
  const { site, observed, report } = context;
  const { tunnel, peers } = device;
  if (tunnel === null) return;

  const hasValidSnatPool = device.snatPools.some(
    ({ path, addresses }) =>
      path === formatSnatPoolPath(device) && areInBigipSubnet(addresses, bigip),
  );
  const scopedDevice = scopeToSite(device, site, bigip.name);
  const virtualsUsingAutomap = listPodVirtualServers(scopedDevice, site).filter(
    ({ rules }) => !(hasValidSnatPool && rules.includes(SNAT_RULE)),
  );
  const ipv4SelfIps = scopedDevice.selfIps.filter(({ address }) => !address.includes(':'));
  const findUnusable = (isUsable: (selfIp: SelfIp) => boolean) =>
    findUnusableSnatAddress(virtualsUsingAutomap, ipv4SelfIps, tunnel.path, isUsable);

  const isShared = sharesTunnelWithPeer(device, context);
  const lost = findUnusable((selfIp) => {
    if (selfIp.vlan !== tunnel.path) return false;
    if (isShared) return areInBigipSubnet([stripRouteDomainAndMask(selfIp.address)], bigip);
    return peers.length === 0 || !isRoutedToStandby(selfIp, bigip, device);
  });
  // With a tunnel for each unit, no floating self IP survives a failover, because nodes keep sending its traffic to the same unit.
  const unusable = peers.length > 0 && !isShared ? findUnusable(() => false) : lost;
  if (unusable === null) return;

  const failure = {
    ...describeSnatFailure(bigip.name, lost ?? unusable, tunnel.path, lost ? 'lost' : 'at-risk'),
    impact: lost ? breaksClientsOf(lost.virtuals, scopedDevice, site) : BREAKS_LATER,
  };
  if (isShared) {
    const advice = `Give the virtual servers a SNAT pool in ${formatSubnet(bigip.ipv4.subnet)}, the subnet that both units share.`;
    report.problem('bigip-self-ip', { ...failure, advice });
    return;
  }

  const peerImpact = findHaPeers(bigip.name, observed)
    ? ''
    : ' The HA peer was not read, so it gets no SNAT pool, and resets their connections while it is active.';
  report.problem('bigip-self-ip', {
    ...failure,
    remediation: {
      commands: [
        ...buildSnatPoolCommands(bigip, site, observed),
        ...buildIruleCommands(device, unusable.virtuals),
      ],
      interrupts: `These virtual servers then use a source address in the pod network, to which pool members outside the cluster cannot reply.${peerImpact}`,
    },
    advice: `Run the commands on one BIG-IP, and let ConfigSync copy the changes. CIS and AS3 overwrite the virtual servers that they manage. For those virtual servers, add ${SNAT_RULE} to the iRules in their declaration instead.`,
  });
}

/**
 * Returns whether nodes send replies for a floating self IP to the standby device. They route the address to the device whose flannel
 * subnet contains it, regardless of the failover state.
 */
function isRoutedToStandby(
  { address }: SelfIp,
  bigip: TunnelBigIp,
  { failoverState }: DeviceState,
): boolean {
  const isInOwnSubnet = areInBigipSubnet([stripRouteDomainAndMask(address)], bigip);
  return failoverState === (isInOwnSubnet ? 'standby' : 'active');
}

/** Monitors and pings do not use the SNAT address, so only the clients of the pod members are cut off. */
function breaksClientsOf(
  virtuals: readonly Named<VirtualServer>[],
  device: DeviceState,
  site: Site,
): Impact {
  const usage = new PoolUsage(device);
  const virtualPaths = new Set(virtuals.map(({ path }) => path));
  const members = listPodMembers(device, site).filter(({ pool }) =>
    usage.listPossibleFrontendPaths(pool).some((path) => virtualPaths.has(path)),
  );
  return [{ what: 'members', members }];
}

function describeSnatFailure(
  bigipName: string,
  { selfIp: { address, vlan }, virtuals }: UnusableSnatAddress,
  egressVlan: string,
  state: 'lost' | 'at-risk',
): CheckDetails {
  const haConsequence =
    state === 'lost'
      ? 'Replies from pods do not reach the active device.'
      : 'After a failover, replies from pods go to the wrong device.';
  const consequence =
    vlan === egressVlan ? haConsequence : `Replies from pods do not return through ${egressVlan}.`;
  return {
    message: `${bigipName} uses ${stripRouteDomainAndMask(address)}, a floating self IP on ${vlan}, as the SNAT address for client traffic to pods. ${consequence} Health monitors do not detect this problem.`,
    found: `SNAT automap on ${truncatedList(virtuals.map(({ path }) => path))}`,
    subjects: [bigipName],
  };
}

function formatSnatPoolPath({ hostname }: Pick<DeviceState, 'hostname'>): string {
  return `${SNAT_RULE}-${hostname}`;
}

function areInBigipSubnet(addresses: readonly string[], { ipv4 }: TunnelBigIp): boolean {
  return addresses.every((address) => isAddressInSubnet(address, ipv4.subnet));
}

/** Builds tmsh commands that give the BIG-IP and each HA peer a SNAT pool with an address in its own subnet. */
function buildSnatPoolCommands(
  { name }: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): string[] {
  const haMemberNames = [name, ...(findHaPeers(name, observed) ?? [])];
  return vxlanBigips(site).flatMap((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    if (!haMemberNames.includes(bigip.name) || device === null) return [];

    const path = formatSnatPoolPath(device);
    const existingPool = device.snatPools.find((pool) => pool.path === path);
    if (existingPool && areInBigipSubnet(existingPool.addresses, bigip)) return [];

    const [verb, option] = existingPool ? ['modify', 'replace-all-with'] : ['create', 'add'];
    const address = findFreeSnatAddress(bigip, device);
    return [`tmsh ${verb} ltm snatpool ${quoteShellWord(path)} members ${option} { ${address} }`];
  });
}

/** Builds tmsh commands that create and attach an iRule, which selects the SNAT pool of the device on which it runs. */
function buildIruleCommands(
  device: DeviceState,
  virtuals: readonly Named<VirtualServer>[],
): string[] {
  const hasIrule = device.automap.some(({ rules }) => rules.includes(SNAT_RULE));
  // The backslashes stop the shell from interpreting the dollar sign and the parentheses.
  const createCommand = `tmsh create ltm rule ${SNAT_RULE} when CLIENT_ACCEPTED { snatpool ${SNAT_RULE}-\\$static::tcl_platform\\(machine\\) }`;

  // A virtual server without a default pool is assumed to come from CIS or AS3, which would overwrite a manually added iRule.
  const attachCommands = virtuals
    .filter(({ pool, rules }) => pool !== null && !rules.includes(SNAT_RULE))
    .map(
      ({ path, rules }) =>
        `tmsh modify ltm virtual ${quoteShellWord(path)} rules { ${[...rules, SNAT_RULE].map(quoteShellWord).join(' ')} }`,
    );
  return hasIrule ? attachCommands : [createCommand, ...attachCommands];
}

/** Returns the highest unused address in a BIG-IP's subnet. It searches from the end, because next hops are allocated from the start. */
function findFreeSnatAddress(bigip: TunnelBigIp, device: DeviceState): string {
  const { routeDomain } = resolveDeviceNames(bigip);
  const usedAddresses = new Set([
    ...device.selfIps.map(({ address }) => stripMask(address)),
    ...device.arp.map(({ ipAddress }) => ipAddress),
    ...device.addressesInUse,
  ]);

  const { first, last } = subnetRange(bigip.ipv4.subnet);
  for (let value = last - 1n; value > first; value--) {
    const address = appendRouteDomain(formatAddress(4, value), routeDomain);
    if (!usedAddresses.has(address)) return address;
  }
  return FREE_ADDRESS_PLACEHOLDER;
}
