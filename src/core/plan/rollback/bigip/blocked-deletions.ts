// These errors stop the rollback of a BIG-IP before its first write, because a deletion would leave the tunnel half rolled back.

import { truncatedList } from '../../../../util/wording.ts';
import { advise, citeCommand } from '../../../model/advice.ts';
import { isInSelfIpNetwork } from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { type Finding, liveError } from '../../../model/finding.ts';
import { SELF_IP_DELETION_IMPACT } from '../../bigip/vxlan/tunnel-self-ip.ts';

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
  const fix = advise`To return to the earlier tunnel, put its values back in the site file, and run ${citeCommand('apply', '--replace')} instead. If the BIG-IP had no tunnel, run ${citeCommand('remove', 'NAME')} to delete this one.`;
  return [liveError('tunnel-in-use', selfIpPath, message, fix)];
}
