// A pool member that is up proves that its current path works, whatever the network config says. flanneld reads that config only when
// it starts, and the config says nothing about other servers whose addresses lie in flannel's network.

import { truncatedList } from '../../../../util/wording.ts';
import { isInSelfIpNetwork, stripRouteDomainAndMask } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import type { PoolMember } from '../../../model/bigip/objects.ts';
import type { DeviceChange } from '../../../model/change.ts';
import type { Risk } from '../../../model/risk.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import type { PlanImpact } from '../plan-impact.ts';
import { isBehindTunnel, listTunnelSettings } from './tunnel-setting-risks.ts';

/**
 * Reports the changes of an existing tunnel that would take a pool member that is up off its path. Each risk names only the objects of
 * the tunnel, so that `watch`, which never changes those, still writes routes.
 */
export function assessMemberPaths(impact: PlanImpact, changes: readonly DeviceChange[]): Risk[] {
  return [...assessNewPortOrVni(impact, changes), ...assessWiderMask(impact, changes)];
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

function assessWiderMask(
  { bigip, before, after, coveredSubnets = [] }: PlanImpact,
  changes: readonly DeviceChange[],
): Risk[] {
  const selfIpChanges = changes.filter(({ target }) => target === 'self-ip');
  if (selfIpChanges.length === 0 || listTunnelSelfIps(before).length === 0) return [];

  // `takeovers.ts` reports the members in pod subnets that leave a wider route.
  const reportedMembers = new Set(coveredSubnets.flatMap(({ members }) => members));
  const members = before.members.filter(
    (member) =>
      isMarkedUp(member) && !reportedMembers.has(member) && joinsTunnel(member, before, after),
  );
  if (members.length === 0) return [];

  const message = `The wider mask of the tunnel's self IP on ${bigip.name} would send the traffic for pool members into the tunnel, although they are up through another path: ${formatAddresses(members)}. Unless they are pods of this cluster, they become unreachable. To keep their path, first give the BIG-IP a more specific route to them.`;
  return [
    {
      id: 'tunnel-mask-diverts-members',
      place: bigip.name,
      objects: listObjects(selfIpChanges),
      message,
    },
  ];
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
