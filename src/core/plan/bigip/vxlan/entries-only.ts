import { advise, citeCommand } from '../../../model/advice.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import { RESOURCE_KINDS } from '../../../model/bigip/kinds.ts';
import { type Change, isDeviceChange, type Plan } from '../../../model/change.ts';
import { liveError } from '../../../model/finding.ts';

/**
 * Replaces the usual fix for FDB records that CIS wrote, when a command is run in the syntax of release 0.1. The usual fix
 * mentions the site file key `cis`, which that release did not have.
 */
const FORCE_ADVICE =
  'If CIS is running, let it maintain the FDB records and ARP entries. If CIS was uninstalled, pass --force to add the missing records and entries. Those that CIS wrote are kept.';

/**
 * Restricts a plan to the per-node objects on BIG-IPs: FDB records, ARP entries and routes. A BIG-IP without a tunnel gets an error
 * instead of changes.
 *
 * @param isForced true if disruptive changes are written without confirmation
 */
export function restrictPlanToPerNodeObjects(plan: Plan, isForced: boolean): Plan {
  const tunnelCreations = plan.changes.filter(
    (change) => isDeviceChange(change, 'tunnel') && change.action === 'create',
  );
  const skippedBigips = new Set([
    ...tunnelCreations.map(({ place }) => place),
    ...plan.findings.filter(({ rule }) => rule === 'fdb-not-ours').map(({ place }) => place),
  ]);
  const isIncluded = (change: Change) =>
    change.kind === 'device' &&
    (RESOURCE_KINDS[change.target].followsNodes || change.target === 'saved-config') &&
    !skippedBigips.has(change.place);

  const findings = plan.findings.map((finding) =>
    finding.rule === 'fdb-not-ours' ? { ...finding, fix: FORCE_ADVICE } : finding,
  );
  const missingTunnelErrors = tunnelCreations.map(({ place, object }) => {
    const message = `The tunnel ${object} does not exist on ${place}.`;
    return {
      ...liveError(
        'tunnel-missing',
        object,
        message,
        advise`Run ${citeCommand('apply')} to create the tunnel.`,
      ),
      place,
    };
  });

  return {
    ...plan,
    changes: plan.changes.filter(isIncluded),
    findings: [...findings, ...missingTunnelErrors],
    risks: isForced ? [] : plan.risks,
  };
}

/**
 * Finds the changes that delete the ARP entries and FDB records of the routes in `routeDeletions`. A caller that keeps those routes
 * must omit these changes too.
 */
export function findArpAndFdbDeletionsOfRoutes(
  routeDeletions: readonly Change[],
  changes: readonly Change[],
): ReadonlySet<Change> {
  const deletions = changes.filter(({ action }) => action === 'delete');
  const getOldAttributes = ({ before }: Change) => (before ?? {}) as Attributes;

  const nextHops = new Set(routeDeletions.map((change) => getOldAttributes(change)['gateway']));
  const arpDeletions = deletions.filter(
    (change) =>
      isDeviceChange(change, 'arp-entry') &&
      nextHops.has(getOldAttributes(change)['ipAddress'] ?? null),
  );
  const macs = new Set(
    arpDeletions.map((change) => String(getOldAttributes(change)['macAddress'])),
  );
  const fdbDeletions = deletions.filter(
    (change) => isDeviceChange(change, 'fdb-record') && macs.has(change.object.replace(/^.* /, '')),
  );
  return new Set([...arpDeletions, ...fdbDeletions]);
}
