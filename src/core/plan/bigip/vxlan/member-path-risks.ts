// A pool member that is up proves that its current path works, whatever the network config says. flanneld reads that config only when
// it starts, and the config says nothing about other servers whose addresses lie in flannel's network.

import { groupBy } from '../../../../util/group-by.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { createLeaseLookupByAddress } from '../../../leases/pod-placement.ts';
import { isInSelfIpNetwork, stripRouteDomainAndMask } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import type { PoolMember } from '../../../model/bigip/objects.ts';
import type { DeviceChange } from '../../../model/change.ts';
import type { Risk } from '../../../model/risk.ts';
import { isInService, isMarkedUp } from '../../../traffic/member-state.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import type { PlanImpact } from '../plan-impact.ts';
import { connectAwaitedNetwork } from './awaited-subnet.ts';
import { isBehindTunnel, listTunnelSettings } from './tunnel-setting-risks.ts';

/**
 * Reports the changes of a tunnel and its self IPs that would take a pool member off its path. Each risk names only the objects of
 * the tunnel, so that `watch`, which never changes those, still writes routes.
 */
export function assessMemberPaths(impact: PlanImpact, changes: readonly DeviceChange[]): Risk[] {
  return [...assessNewPortOrVni(impact, changes), ...assessAttractedMembers(impact, changes)];
}

function assessNewPortOrVni(
  { bigip, before }: PlanImpact,
  changes: readonly DeviceChange[],
): Risk[] {
  const tunnelChanges = changes.filter(({ target }) => target === 'tunnel' || target === 'profile');
  const changedSettings = listTunnelSettings(before, tunnelChanges).filter(
    (setting) =>
      setting.before !== undefined &&
      setting.after !== undefined &&
      setting.before !== setting.after,
  );
  if (changedSettings.length === 0) return [];

  const members = before.members.filter(
    (member) => isMarkedUp(member) && isBehindTunnel(member, before),
  );
  if (members.length === 0) return [];

  const transitions = changedSettings.map(
    (setting) => `from ${setting.label} ${setting.before} to ${setting.after}`,
  );
  const formatValues = (time: 'before' | 'after') =>
    changedSettings.map((setting) => `${setting.label} ${setting[time]}`).join(' and ');
  const message = `The tunnel on ${bigip.name} would change ${transitions.join(' and ')}, although pool members are up through it: ${formatAddresses(members)}. Their nodes still use ${formatValues('before')}, so their pods stay unreachable until flanneld restarts with ${formatValues('after')}.`;
  return [
    {
      id: 'tunnel-settings-in-use',
      place: bigip.name,
      objects: listObjects(tunnelChanges),
      message,
    },
  ];
}

/** A tunnel's self IP attracts the traffic to its whole network. That network grows with the first self IP, and with a wider mask. */
function assessAttractedMembers(impact: PlanImpact, changes: readonly DeviceChange[]): Risk[] {
  const { bigip, site, before } = impact;
  const selfIpChanges = changes.filter(({ target }) => target === 'self-ip');
  // A self IP that cannot be created attracts nothing.
  const isRejected = impact.findings.some(({ rule }) => rule === 'self-ip-elsewhere');
  if (selfIpChanges.length === 0 || isRejected) return [];

  const after = connectAwaitedNetwork(impact.after, site);
  const members = listMembersWithPathToLose(impact).filter((member) =>
    joinsTunnel(member, before, after),
  );
  return [...groupBy(members, isMarkedUp)].map(([areUp, group]) => {
    const evidence = areUp
      ? 'they are up through another path'
      : 'they have no monitor result, and may be using another path';
    const message = `The planned self IP of the tunnel on ${bigip.name} would send the traffic for pool members into the tunnel, although ${evidence}: ${formatAddresses(group)}. Unless they are pods of this cluster, they become unreachable. To keep their path, first give the BIG-IP a more specific route to them.`;
    return {
      id: 'tunnel-mask-diverts-members',
      place: bigip.name,
      objects: listObjects(selfIpChanges),
      message,
    };
  });
}

/**
 * Lists the members that may be other servers than pods, and may have traffic. A member in a node's subnet counts only if it is up on a
 * directly connected network: a route from BGP is more specific than the self IP, and `takeovers.ts` protects a wider static route.
 */
function listMembersWithPathToLose({ before, nodes, wereLeasesRead }: PlanImpact): PoolMember[] {
  const findNode = createLeaseLookupByAddress(nodes);
  const resolver = getResolver(before);
  return before.members.filter((member) => {
    if (findNode(member.address) !== undefined) {
      const isDirectlyConnected = resolver.resolveAddress(member.address)?.entry.kind === 'self-ip';
      return isMarkedUp(member) && isDirectlyConnected;
    }
    // Without the leases, a member that has no monitor is probably a pod that CIS has published.
    return isMarkedUp(member) || (wereLeasesRead && isInService(member));
  });
}

/** Returns whether a member is outside the network of the tunnel's self IPs before a plan, and directly connected to the tunnel afterwards. */
function joinsTunnel(member: PoolMember, before: DeviceState, after: DeviceState): boolean {
  const newPath = getResolver(after).resolveAddress(member.address);
  if (newPath?.entry.kind !== 'self-ip' || !newPath.isInTunnel) return false;

  const wasInNetwork = listTunnelSelfIps(before).some(({ address }) =>
    isInSelfIpNetwork(member.address, address),
  );
  return !wasInNetwork && !isBehindTunnel(member, before);
}

function listObjects(changes: readonly DeviceChange[]): string[] {
  return [...new Set(changes.map(({ object }) => object))];
}

function formatAddresses(members: readonly PoolMember[]): string {
  const addresses = members.map(({ address }) => stripRouteDomainAndMask(address));
  return truncatedList([...new Set(addresses)]);
}
