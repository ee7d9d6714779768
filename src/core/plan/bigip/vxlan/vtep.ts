import { capitalizeSentence, pluralize } from '../../../../util/wording.ts';
import { advise, asSiteEdit, citeCommand, ifSiteFile } from '../../../model/advice.ts';
import {
  parseRouteDomain,
  stripMask,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
  scopeToRouteDomain,
} from '../../../model/bigip/device-state.ts';
import {
  type FdbRecord,
  getTunnelAddress,
  mergeFdbRecords,
  type SelfIp,
  sortFloatingFirst,
  TUNNEL_CONFIGSYNC_VARIABLE,
} from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { addReservedNameAdvice, suggestRouteDomainEdit } from '../../../site/snippets.ts';
import { mayCarryTraffic } from '../../../traffic/member-state.ts';
import {
  type DesiredDevice,
  deriveNamesFromTunnel,
  describeUnmanageableTunnel,
  formatNameOverrides,
  hasSameKeyAndLocalAddress,
} from '../desired.ts';
import { simulateChanges } from '../simulate.ts';
import {
  buildCreateStep,
  buildDeleteSteps,
  buildDeviceStep,
  type DeviceStep,
  planAttributeUpdate,
  toManualSteps,
} from '../step.ts';
import {
  planAddingTunnelToRouteDomain,
  planRemovingTunnelFromRouteDomain,
} from './route-domain.ts';
import { checkSelfIpConflicts } from './self-ip-conflicts.ts';
import { checkSelfIps, planSelfIp } from './tunnel-self-ip.ts';

/** The steps that give a BIG-IP its VXLAN profile, its tunnel and the tunnel's self IP. */
export interface VtepPlan {
  /** The steps are ordered so that a run can safely stop after any of them. */
  readonly steps: readonly DeviceStep[];
  /** If there is an error among the findings, the steps must not be applied. */
  readonly findings: readonly Finding[];
  /** Why the tunnel must be recreated, as a clause that follows "because". Null if it can stay. */
  readonly recreateReason: string | null;
  /** The FDB records that the tunnel has after the steps. */
  readonly records: readonly FdbRecord[];
}

interface VtepOptions {
  readonly disableConfigsync?: boolean;
  /** True if the user has allowed the tunnel to be recreated. */
  readonly replace?: boolean;
  /** The FDB records that an interrupted run deleted together with the old tunnel. */
  readonly lostRecords?: readonly FdbRecord[];
  /** The self IPs that an interrupted run deleted together with the old tunnel. */
  readonly lostSelfIps?: readonly SelfIp[];
  /** The paths of the tunnels that another cluster may be using. No fix advises reusing or deleting them. */
  readonly foreignPaths?: readonly string[];
}

/** Plans the VXLAN profile, tunnel and self IP of a BIG-IP. If the tunnel has to be recreated, it keeps its FDB records and port lockdown. */
export function planVtep(
  desired: DesiredDevice,
  device: DeviceState,
  options: VtepOptions = {},
): VtepPlan {
  const { foreignPaths = [] } = options;
  const recreateReason = findRecreateReason(desired, device);
  const isRecreated = recreateReason !== null;
  const records = mergeFdbRecords(device.fdb, options.lostRecords ?? []);
  const teardownSteps = isRecreated ? planTunnelTeardown(device) : [];
  const afterTeardown = simulateChanges(device, toManualSteps(teardownSteps));
  const deletedSelfIps = [
    ...(isRecreated ? listTunnelSelfIps(device) : []),
    ...(options.lostSelfIps ?? []),
  ];
  const selfIpSteps = planSelfIp(desired, afterTeardown, deletedSelfIps);

  const steps = [
    ...planDisablingTunnelSync(device, options),
    ...teardownSteps,
    ...planProfile(desired, device),
    ...(afterTeardown.tunnel === null ? [buildCreateStep('tunnel', desired.tunnel)] : []),
    ...planAddingTunnelToRouteDomain(afterTeardown, desired.tunnel.path, desired.names.routeDomain),
    ...selfIpSteps,
    ...planFdbReplacement(desired.tunnel.path, afterTeardown.fdb, records),
  ];
  const findings = [
    ...(options.disableConfigsync ? [] : checkTunnelSyncIsDisabled(device, isRecreated)),
    ...checkSharedProfile(desired, device, steps),
    ...checkConflictingTunnel(desired, device, foreignPaths),
    ...checkSelfIpConflicts(desired, device, selfIpSteps, foreignPaths),
    ...checkSelfIps(desired, device, isRecreated, options.replace ?? false),
    ...checkLocalAddress(desired, device),
  ];
  return { steps, findings, recreateReason, records };
}

/** Lists the tunnel's attributes that differ and cannot be changed in place, as the reason to recreate it. Null if none differ. */
function findRecreateReason(
  { tunnel, profile }: DesiredDevice,
  device: DeviceState,
): string | null {
  const currentTunnel = device.tunnel;
  if (currentTunnel === null) return null;

  const currentProfile = currentTunnel.profile === profile.path ? device.profile : null;
  const immutableAttributes = [
    ['key', currentTunnel.key, tunnel.key],
    ['local address', currentTunnel.localAddress, tunnel.localAddress],
    ['profile', currentTunnel.profile, tunnel.profile],
    ['flooding type', currentProfile?.flooding ?? profile.flooding, profile.flooding],
  ];
  const reasons = immutableAttributes
    .filter(([, current, desired]) => current !== desired)
    .map(([name, current, desired]) => `its ${name} is ${current} instead of ${desired}`);
  return reasons.length === 0 ? null : reasons.join(', and ');
}

function planDisablingTunnelSync(device: DeviceState, options: VtepOptions): DeviceStep[] {
  if (!options.disableConfigsync || device.configsync !== true) return [];
  return [
    buildDeviceStep('db', TUNNEL_CONFIGSYNC_VARIABLE, { value: 'enable' }, { value: 'disable' }),
  ];
}

/** Plans the deletion of a tunnel and its self IPs. The FDB is emptied before the tunnel is deleted, as in F5's own scripts. */
export function planTunnelTeardown(device: DeviceState): DeviceStep[] {
  const { tunnel } = device;
  if (tunnel === null) return [];
  return [
    ...buildDeleteSteps('self-ip', sortFloatingFirst(listTunnelSelfIps(device))),
    ...planFdbReplacement(tunnel.path, device.fdb, []),
    ...planRemovingTunnelFromRouteDomain(device, tunnel.path),
    ...buildDeleteSteps('tunnel', [tunnel]),
  ];
}

/** Plans one write that replaces all FDB records of a tunnel, unless it already has the desired records in any order. */
export function planFdbReplacement(
  tunnelPath: string,
  current: readonly FdbRecord[],
  desired: readonly FdbRecord[],
): DeviceStep[] {
  const currentByMac = new Map(current.map((record) => [record.mac, record]));
  const isPresent = ({ mac, endpoint, description }: FdbRecord) => {
    const record = currentByMac.get(mac);
    return record?.endpoint === endpoint && record.description === description;
  };
  if (desired.length === current.length && desired.every(isPresent)) return [];
  return [buildDeviceStep('fdb', tunnelPath, { records: current }, { records: desired })];
}

function planProfile(
  { profile: desired }: DesiredDevice,
  { profile: current }: DeviceState,
): DeviceStep[] {
  if (current === null) return [buildCreateStep('profile', desired)];
  return planAttributeUpdate('profile', current, desired, ['port', 'flooding']);
}

function checkTunnelSyncIsDisabled(device: DeviceState, isRecreated: boolean): Finding[] {
  if (device.configsync !== true || device.peers.length === 0) return [];
  const peers = device.peers.map(({ hostname }) => hostname).join(', ');
  const createsTunnel = device.tunnel === null || isRecreated;
  const message = `ConfigSync is enabled for tunnels (sys db ${TUNNEL_CONFIGSYNC_VARIABLE}). It copies the tunnel, including this unit's local address, to the HA peer (${peers}). The tunnel then works on only one unit.`;
  const fix = createsTunnel
    ? 'Pass --disable-configsync. This disables ConfigSync for all tunnels on every unit before any tunnel is created.'
    : advise`Run ${citeCommand('apply', '--disable-configsync')} to disable ConfigSync for tunnels.`;
  const createFinding = createsTunnel ? liveError : liveWarning;
  // F5's guide for CIS with flannel disables ConfigSync for tunnels.
  return [createFinding('configsync-carries-tunnels', TUNNEL_CONFIGSYNC_VARIABLE, message, fix)];
}

/** Reports an error if the steps would change a profile that other tunnels use too. */
function checkSharedProfile(
  { profile, tunnel }: DesiredDevice,
  device: DeviceState,
  steps: readonly DeviceStep[],
): Finding[] {
  const changesProfile = steps.some(
    ({ target, action }) => target === 'profile' && action !== 'create',
  );
  const sharingTunnels = device.otherTunnels.filter(
    (otherTunnel) => otherTunnel.profile === profile.path,
  );
  if (!changesProfile || sharingTunnels.length === 0) return [];

  const paths = sharingTunnels.map(({ path }) => path).join(', ');
  const message = `The tunnel ${tunnel.path} needs different settings in the profile ${profile.path}, but that profile is also used by ${paths}.`;
  const fix = asSiteEdit('Set management.profile to a different profile name in the site file.');
  // A profile's settings apply to every tunnel that uses the profile (F5's reference for `net tunnels vxlan`).
  return [liveError('profile-shared', profile.path, message, fix)];
}

function checkConflictingTunnel(
  { tunnel, names }: DesiredDevice,
  device: DeviceState,
  foreignPaths: readonly string[],
): Finding[] {
  const conflict = device.otherTunnels.find((otherTunnel) =>
    hasSameKeyAndLocalAddress(otherTunnel, tunnel),
  );
  if (conflict === undefined) return [];
  const message = `The tunnel ${conflict.path} already uses key ${conflict.key} and local address ${conflict.localAddress}. A BIG-IP allows only one tunnel with this combination.`;
  if (foreignPaths.includes(conflict.path)) {
    const edit = ifSiteFile(asSiteEdit(' Set publicIP to that address.'));
    const fix = advise`Another cluster may use ${conflict.path}, so leave it as it is. Give the BIG-IP another self IP that reaches this cluster's nodes.${edit}`;
    return [liveError('tunnel-twin', conflict.path, message, fix)];
  }

  const { members } = scopeToRouteDomain(device, parseRouteDomain(conflict.localAddress));
  const activeMemberCount = members.filter(mayCarryTraffic).length;
  const removalAdvice =
    activeMemberCount > 0
      ? `delete the existing tunnel during a maintenance window, because ${pluralize(activeMemberCount, 'pool member')} may depend on it.`
      : 'delete the existing tunnel first.';
  const namesForReuse = deriveNamesFromTunnel(conflict);
  const fix = namesForReuse
    ? asSiteEdit(
        addReservedNameAdvice(
          `If another cluster uses the existing tunnel, set publicIP to another self IP. Otherwise, to reuse that tunnel, set ${formatNameOverrides(namesForReuse, names)} under management in the site file. To create a new tunnel instead, ${removalAdvice}`,
          namesForReuse.tunnel,
        ),
      )
    : `${describeUnmanageableTunnel(conflict)} ${capitalizeSentence(removalAdvice)}`;
  // A BIG-IP rejects a second tunnel with the same key and local address (CIS issue 804).
  return [liveError('tunnel-twin', conflict.path, message, fix)];
}

/** Warns if the tunnel's local address is not a self IP, because the BIG-IP then receives no VXLAN packets from nodes. */
function checkLocalAddress({ bigip, tunnel }: DesiredDevice, device: DeviceState): Finding[] {
  if (device.selfIps.some(({ address }) => stripMask(address) === tunnel.localAddress)) return [];

  const localAddress = getTunnelAddress(tunnel);
  const inOtherDomain = device.selfIps.find(
    ({ address }) => stripRouteDomainAndMask(address) === localAddress,
  );
  const message = `The tunnel's local address ${tunnel.localAddress} is not a self IP of this BIG-IP, so VXLAN packets from nodes do not arrive.`;
  const fix = inOtherDomain
    ? advise`The self IP ${inOtherDomain.path} has this address in another route domain. ${ifSiteFile(suggestRouteDomainEdit(bigip, inOtherDomain.address), 'It must be in the route domain of the tunnel.')}`
    : advise`Create the self IP on the VLAN of the nodes${ifSiteFile(asSiteEdit(', or correct publicIP in the site file'))}.`;
  // A tunnel's local address must be a self IP (F5's reference for `net tunnels tunnel`).
  return [liveWarning('local-address-no-self-ip', tunnel.localAddress, message, fix)];
}
