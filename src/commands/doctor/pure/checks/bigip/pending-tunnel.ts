// If `apply` would create or recreate a tunnel, it plans the BIG-IP's lease or Node for a MAC that does not exist yet. Such a change does
// not show that today's lease or Node is wrong.

import { getLeaseProviderName } from '../../../../../core/leases/leases.ts';
import { getTunnelAddress } from '../../../../../core/model/bigip/objects.ts';
import type { Change } from '../../../../../core/model/change.ts';
import { getObservedDevice } from '../../../../../core/model/state.ts';
import { planApply } from '../../../../../core/plan/apply.ts';
import {
  buildDesiredDevice,
  hasSameKeyAndLocalAddress,
} from '../../../../../core/plan/bigip/desired.ts';
import { findVxlanBigip } from '../../../../../core/site/site.ts';
import { addressToString } from '../../../../../util/net/address.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import { failureOf } from '../../findings.ts';

/** Replaces the usual fix, because `apply` writes such a lease or Node only together with a new tunnel. */
export const KEEP_TUNNEL_FIX = {
  remediation: undefined,
  advice:
    "`apply` would first recreate the tunnel, which interrupts its traffic. To keep the tunnel, write the expected values to the BIG-IP's lease or Node manually.",
};

/**
 * Returns the changes that a BIG-IP's lease or Node needs for the tunnel that exists. Returns null if they cannot be planned, or if the
 * tunnel has another address or MAC than the site file, because either of the two may then be wrong.
 */
export function compareWithExistingTunnel(
  name: string,
  { site, observed }: CheckContext,
): readonly Change[] | null {
  const declared = findVxlanBigip(site, name)?.ipv4;
  const { tunnel, mac } = getObservedDevice(observed, name) ?? {};
  if (!declared || !tunnel) return null;
  if (getTunnelAddress(tunnel) !== addressToString(declared.publicIP)) return null;
  if (declared.vtepMAC !== null && declared.vtepMAC !== mac) return null;

  const plan = planApply(site, observed, (provider) => provider === getLeaseProviderName(site));
  const hasError = plan.findings.some(
    ({ severity, about, place }) => severity === 'error' && [about, place].includes(name),
  );
  return hasError ? null : plan.changes.filter(({ about }) => about === name);
}

export function skipUncomparedLease(id: CheckId, name: string, { report }: CheckContext): void {
  const message = `The lease of ${name} was not compared with its tunnel, which is missing or has other settings than expected`;
  report.skip(id, { message, subjects: [name], causedBy: [failureOf(['bigip-tunnel'])] });
}

/** Returns whether a BIG-IP's tunnel has the right key, local address and port, whatever its other settings are. */
export function mayTunnelCarryTraffic(name: string, { site, observed }: CheckContext): boolean {
  const bigip = findVxlanBigip(site, name);
  const device = getObservedDevice(observed, name);
  if (!bigip || !device?.tunnel) return false;

  const desired = buildDesiredDevice(bigip, site.network.config);
  const profile = device.tunnelProfile ?? device.profile;
  return (
    hasSameKeyAndLocalAddress(device.tunnel, desired.tunnel) &&
    profile?.port === desired.profile.port
  );
}
