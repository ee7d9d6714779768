// A site file that has a replaced address of a BIG-IP is probably older than the lease. The former device may still confirm that address,
// so the list of replaced addresses outweighs the tunnel.

import { formatShellOption } from '../../../util/shell-quote.ts';
import { listDeclaredAddresses } from '../../leases/bigip-lease.ts';
import { getLeaseProviderName, storesSubnetsInKubernetes } from '../../leases/leases.ts';
import {
  type AddressHistory,
  readChangeHistory,
  readLeaseHistory,
  readNodeHistory,
} from '../../leases/replaced-addresses.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import type { Change, Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { describeLosses } from './describe-loss.ts';
import { listLeaseWrites } from './lease-writes.ts';
import { findLosses } from './lost-packets.ts';

/** Adds a warning, which is also a risk, for each lease to which a plan would write back a replaced address from the site file. */
export function warnOfOutdatedSite(plan: Plan, site: Site, observed: ObservedState): Plan {
  const warnings = vxlanBigips(site).flatMap(
    (bigip) => checkReturningAddresses(bigip, plan.changes, site, observed) ?? [],
  );
  return warnings.length === 0 ? plan : { ...plan, findings: [...warnings, ...plan.findings] };
}

function checkReturningAddresses(
  bigip: TunnelBigIp,
  allChanges: readonly Change[],
  site: Site,
  observed: ObservedState,
): Finding | null {
  const changes = allChanges.filter(({ kind, about }) => kind !== 'device' && about === bigip.name);
  const [firstChange] = changes;
  if (firstChange === undefined) return null;

  // A MAC that is read from the tunnel does not count, because it can return, as after a failover.
  const declaredAddresses = listDeclaredAddresses(bigip);
  const { current, replaced } = readLiveHistory(firstChange, observed);
  const returningAddresses = changes
    .flatMap((change) => readChangeHistory(change).after.current)
    .filter((address) => declaredAddresses.includes(address))
    .filter((address) => replaced.includes(address) && !current.includes(address));
  if (returningAddresses.length === 0) return null;

  const noun = storesSubnetsInKubernetes(site) ? 'Node' : 'lease';
  const cause = `The ${noun} of ${bigip.name} was changed on purpose, by \`add\`, \`apply\` or \`restore\`. This site file is probably outdated, because it still has ${returningAddresses.join(', ')}.`;
  const apply = citeCommand('apply', formatShellOption('confirm', site.name));
  const fix = advise`Switch to the site file that matches the ${noun}, which now has ${current.join(', ')}. Only to return to the earlier values, run ${apply}.`;

  const loss = describeLossOfLease(firstChange.object, changes, site, observed);
  const message = loss ? `${cause} ${loss.message}` : cause;
  return {
    ...liveWarning(loss?.rule ?? 'lease-redirected', firstChange.object, message, fix),
    place: getLeaseProviderName(site),
    blamesSiteFile: true,
  };
}

function readLiveHistory(change: Change, { nodes }: ObservedState): AddressHistory {
  if (change.kind === 'lease') return readLeaseHistory(change.liveValue);
  const node = getKnownNodes(nodes).find(({ name }) => name === change.object);
  return readNodeHistory(node?.annotations ?? null);
}

/** Returns null if the nodes do not use the lease, for example because an annotation is missing. */
function describeLossOfLease(
  object: string,
  changes: readonly Change[],
  site: Site,
  observed: ObservedState,
): Finding | null {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  const losses = leaseWrites ? findLosses(leaseWrites, (lease) => lease.object === object) : [];
  const [firstLoss] = losses;
  return firstLoss ? describeLosses(firstLoss.before.lease, losses, site.bigips) : null;
}
