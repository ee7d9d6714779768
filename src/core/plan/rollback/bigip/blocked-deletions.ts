// These errors stop the rollback of a BIG-IP before its first write, because a deletion would leave the tunnel half rolled back.

import { truncatedList } from '../../../../util/wording.ts';
import { advise, citeCommand } from '../../../model/advice.ts';
import { isInSelfIpNetwork } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import { type Finding, liveError } from '../../../model/finding.ts';
import { simulateChanges } from '../../bigip/simulate.ts';
import { type DeviceStep, toManualSteps } from '../../bigip/step.ts';
import { SELF_IP_DELETION_IMPACT } from '../../bigip/vxlan/tunnel-self-ip.ts';
import type { RecordedChange } from './object-reversals.ts';

const EARLIER_TUNNEL_FIX = advise`To return to the earlier tunnel, put its values back in the site file, and run ${citeCommand('apply', '--replace')} instead.`;

export function createTunnelInUseError(tunnelPath: string, selfIpPath: string): Finding {
  const message = `The tunnel ${tunnelPath} cannot be deleted, because the self IP ${selfIpPath} was added to it after the backup.`;
  const fix = `Delete that self IP first. ${SELF_IP_DELETION_IMPACT}`;
  return liveError('tunnel-in-use', tunnelPath, message, fix);
}

/** A BIG-IP refuses to delete a self IP that a route's gateway needs. By then, the rollback would have deleted the other routes. */
export function checkRoutesNeedingSelfIp(
  selfIpPath: string,
  { routes, selfIps }: DeviceState,
): Finding[] {
  const needsSelfIp = (gateway: string) => {
    const coveringSelfIps = selfIps.filter(({ address }) => isInSelfIpNetwork(gateway, address));
    return coveringSelfIps.length === 1 && coveringSelfIps[0]?.path === selfIpPath;
  };
  const networks = routes.flatMap(({ gateway, network }) =>
    gateway && needsSelfIp(gateway) ? network : [],
  );
  if (networks.length === 0) return [];

  const message = `The self IP ${selfIpPath} cannot be deleted, because these routes still need it: ${truncatedList(networks)}. A node may have joined after the backup.`;
  const fix = advise`${EARLIER_TUNNEL_FIX} If the BIG-IP had no tunnel, run ${citeCommand('remove', 'NAME')} to delete this one.`;
  return [liveError('tunnel-in-use', selfIpPath, message, fix)];
}

/**
 * A replaced tunnel stays if it was modified after the run. That tunnel needs its self IP and its lease, even if the run created both
 * for a new subnet. The lease waits for the BIG-IP that this error blocks.
 */
export function checkSelfIpOfKeptTunnel(
  steps: readonly DeviceStep[],
  modifiedObjects: readonly RecordedChange[],
  device: DeviceState,
): Finding[] {
  const keptTunnel = modifiedObjects.find(
    ({ target, before }) => target === 'tunnel' && before !== null,
  );
  const [selfIp] = listTunnelSelfIps(device);
  if (keptTunnel === undefined || selfIp === undefined) return [];

  const remainingSelfIps = listTunnelSelfIps(simulateChanges(device, toManualSteps(steps)));
  if (remainingSelfIps.length > 0) return [];

  const message = `The self IP ${selfIp.path} cannot be deleted, because the tunnel ${keptTunnel.object} still needs it. That tunnel changed after the backup, so it stays.`;
  return [liveError('tunnel-in-use', selfIp.path, message, EARLIER_TUNNEL_FIX)];
}
