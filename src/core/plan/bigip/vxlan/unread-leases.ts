import { getLeaseProviderName } from '../../../leases/leases.ts';
import { advise, citeCommand } from '../../../model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../../model/change.ts';
import { liveError } from '../../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import type { Site } from '../../../site/site.ts';
import type { ProviderFilter } from '../../options.ts';
import { includesTunnelCreation } from './tunnel-bigip.ts';

/**
 * Replaces the plan that creates a BIG-IP's first tunnel with an error, if the run should also write the BIG-IP's lease but could not read
 * the leases. If `--only` excludes the leases, the plan stays, with the risk `leases-unknown`.
 */
export function rejectTunnelIfLeasesAreUnread(
  name: string,
  plan: Plan,
  site: Site,
  observed: ObservedState,
  only: ProviderFilter,
): Plan {
  const leaseProviderName = getLeaseProviderName(site);
  if (!only(leaseProviderName) || observed[leaseProviderName].state !== 'failed') return plan;
  if (getObservedDevice(observed, name)?.tunnel || !includesTunnelCreation(plan)) return plan;

  const message = `No tunnel is created on ${name}, because flannel's leases could not be read. A node may already have the BIG-IP's subnet.`;
  const fix = advise`Restore access to the leases first. To create the tunnel without that check, run ${citeCommand('apply', '--only', name, '--confirm', site.name)}.`;
  const error = { ...liveError('tunnel-missing', undefined, message, fix), place: name };
  return { ...EMPTY_PLAN, findings: [error, ...plan.findings] };
}
