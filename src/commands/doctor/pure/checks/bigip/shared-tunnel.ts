// The units of an HA pair can share one tunnel, whose local address floats. A site file cannot describe that design, so `doctor --bigip`
// checks one unit, and evaluates nothing that concerns a failover.

import type { DeviceState } from '../../../../../core/model/bigip/device-state.ts';
import type { Finding } from '../../../../../core/model/finding.ts';
import { hasFloatingTunnel } from '../../../../../core/traffic/routing/floating-addresses.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import type { CheckContext } from '../../check-context.ts';

export function sharesTunnelWithPeer(
  device: DeviceState,
  { isSiteDerived }: Pick<CheckContext, 'isSiteDerived'>,
): boolean {
  return isSiteDerived === true && device.peers.length > 0 && hasFloatingTunnel(device);
}

/** For a shared tunnel, omits the planner's findings that assume one tunnel for each unit. */
export function omitFailoverFindings(
  findings: readonly Finding[],
  device: DeviceState,
  context: CheckContext,
): readonly Finding[] {
  if (!sharesTunnelWithPeer(device, context)) return findings;
  return findings.filter(
    ({ rule }) => rule !== 'peer-missing' && rule !== 'configsync-carries-tunnels',
  );
}

export function reportUncheckedFailover({ bigip, device }: Traffic, context: CheckContext): void {
  if (!sharesTunnelWithPeer(device, context)) return;

  const { hostname, failoverState, tunnel } = device;
  const standbyNote =
    failoverState === 'standby'
      ? ' A standby unit cannot use the tunnel, so its monitors and pings prove nothing. Pass the active unit with --bigip.'
      : '';
  context.report.warn('bigip-tunnel', {
    rule: 'peer-missing',
    message: `The HA pair shares the floating tunnel address ${tunnel?.localAddress}, so doctor checked only ${hostname} (${failoverState ?? 'state unknown'}). Such a pair's failover is not checked.${standbyNote}`,
    subjects: [bigip.name],
    advice:
      'Test a failover in a maintenance window. The nodes know only one tunnel MAC for both units.',
  });
}
