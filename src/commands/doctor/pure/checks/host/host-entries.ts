import type { Lease } from '../../../../../core/flannel/lease.ts';
import { findBigipForLease } from '../../../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { advise, citeCommand, citeWithSiteFile } from '../../../../../core/model/advice.ts';
import { describeUnreadTable, type KernelTable } from '../../../../../core/model/host.ts';
import {
  buildStaleEntryRemovalCommands,
  type ComparedEntries,
  compareKernelEntries,
  isEntryFaulty,
  listComparableTables,
} from '../../../../../core/plan/host/compare-entries.ts';
import {
  buildMissingNetworkRouteCommand,
  type HostNode,
  writesOnlyFdbEntries,
} from '../../../../../core/plan/host/host-node.ts';
import { warnOfReplacedMacs } from '../../../../../core/plan/host/repair.ts';
import {
  type FdbConflict,
  listCurrentFdbConflicts,
  warnOfFdbConflict,
} from '../../../../../core/plan/host/shared-macs.ts';
import type { Site } from '../../../../../core/site/site.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContextWithLeases } from '../../check-context.ts';
import type { CheckDetails, Report } from '../../findings.ts';
import { failureOf, MAY_BREAK_LOCAL_NODE } from '../../findings.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  createFlanneldStartupFix,
} from '../../fixes/remediation.ts';
import { findHiddenBridge, mayHideFutureBridge, reportHiddenBridge } from './own-subnet-routes.ts';
import { findVxlanDeviceProblems } from './vxlan-device.ts';

const REPAIR_COMMAND = citeCommand('node repair');

const KERNEL_TABLES = [
  { id: 'linux-route', table: 'route', noun: 'route' },
  { id: 'linux-arp', table: 'arp', noun: 'ARP entry' },
  { id: 'linux-fdb', table: 'fdb', noun: 'FDB entry' },
] as const;

const KERNEL_CHECK_IDS = KERNEL_TABLES.map(({ id }) => id);

/** Checks that the local kernel has the route, ARP entry and FDB entry that flanneld should write for each remote lease. */
export function checkKernelEntries(
  node: HostNode,
  { site, leases, report }: CheckContextWithLeases,
): void {
  // With a wrong VXLAN device or without the node's own lease, every route, ARP entry and FDB entry would appear to be wrong.
  if (node.lease === undefined || findVxlanDeviceProblems(node).length > 0) {
    const cause = failureOf(['linux-device', 'linux-node', 'linux-flanneld']);
    report.skip(KERNEL_CHECK_IDS, {
      message: "Requires this node's VXLAN device and lease",
      causedBy: [cause],
    });
    return;
  }

  const hiddenBridge = findHiddenBridge(node, leases);
  const { compared, stale: allStale } = compareKernelEntries(node, leases);
  const staleRoutes = allStale.routes.filter((route) => !hiddenBridge?.oldRoutes.includes(route));
  const stale = { ...allStale, routes: staleRoutes };
  const repairImpact = describeRepair(compared, stale, site);
  const getOwnerName = (lease: Lease) => findBigipForLease(lease, site.bigips)?.name ?? lease.name;
  const listOwners = (comparisons: readonly ComparedEntries[]) => [
    ...new Set(comparisons.map(({ entries }) => getOwnerName(entries.lease))),
  ];
  const missedOwners = listOwners(compared.filter(isMissedByFlanneld));
  if (missedOwners.length > 0) {
    report.problem('linux-flanneld', {
      supersededBy: [failureOf(['linux-flanneld'])],
      message: `${describeFlanneld(node)} has not processed the lease of ${truncatedList(missedOwners)}.`,
      subjects: missedOwners,
      remediation: addImpact(createFlanneldRestartFix([REPAIR_COMMAND]), repairImpact),
      advice: advise`flannel v0.18 to v0.21.2 can miss etcd events. To make etcd resend the leases to every node, run ${citeWithSiteFile('apply', '--rewrite')}.`,
      impact: MAY_BREAK_LOCAL_NODE,
    });
  }

  const processed = compared.filter((comparison) => !isMissedByFlanneld(comparison));
  // `node repair` does not take an FDB entry from another lease, so it is no fix for these conflicts.
  const conflicts = listCurrentFdbConflicts(compared);
  const displacedLeases = new Set(conflicts.map(({ displaced }) => displaced));
  const isRepairable = (comparison: ComparedEntries, table: KernelTable) =>
    isEntryFaulty(comparison[table]) && !(table === 'fdb' && displacedLeases.has(comparison));

  const comparedTables = listComparableTables(node);
  for (const { id, table, noun } of KERNEL_TABLES) {
    if (!comparedTables.includes(table)) {
      reportTableNotCompared({ id, table, noun }, node, report);
      continue;
    }

    const incorrect = processed.filter((comparison) => isRepairable(comparison, table));
    const example = incorrect[0]?.[table];
    if (example !== undefined) {
      // One flanneld failure breaks routes, ARP entries and FDB entries alike, so only the first of these checks is reported as failed.
      const cause = failureOf([
        'etcd-config',
        'etcd-leases',
        'linux-flanneld',
        ...KERNEL_CHECK_IDS,
      ]);
      const subjects = listOwners(incorrect);
      const message = `The ${noun} for ${truncatedList(subjects)} is ${example.is} on this node.`;
      report.problem(id, {
        message,
        subjects,
        found: example.found,
        ...suggestRepair(node, repairImpact),
        impact: MAY_BREAK_LOCAL_NODE,
        causedBy: [cause],
      });
    } else if (missedOwners.length > 0) {
      report.problem(id, {
        message: `No ${noun} for ${truncatedList(missedOwners)}`,
        causedBy: [failureOf(['linux-flanneld'])],
        impact: MAY_BREAK_LOCAL_NODE,
      });
    } else if (compared.length > 0) {
      report.pass(id, `Correct ${noun} for ${describeRemoteLeases(compared.length)}`);
    }
  }
  // Reported earlier, these failures would count as the cause of the faulty entries above.
  reportFdbConflicts(conflicts, getOwnerName, report);
  if (hiddenBridge) reportHiddenBridge(hiddenBridge, report);
  reportStaleKernelEntries(stale, repairImpact, node, report);

  const status =
    compared.length > 0 && comparedTables.length > 0
      ? `is tracking ${pluralize(compared.length, 'remote lease')}`
      : 'is running';
  report.pass('linux-flanneld', `${describeFlanneld(node)} ${status}`);
}

function reportFdbConflicts(
  conflicts: readonly FdbConflict[],
  getOwnerName: (lease: Lease) => string,
  report: Report,
): void {
  for (const conflict of conflicts) {
    const { entries, fdb } = conflict.displaced;
    const { message, fix } = warnOfFdbConflict(conflict);
    report.problem('linux-fdb', {
      message,
      subjects: [getOwnerName(entries.lease)],
      found: fdb.found,
      advice: fix,
      impact: MAY_BREAK_LOCAL_NODE,
      causedBy: [failureOf(['etcd-leases'])],
    });
  }
}

function suggestRepair(
  node: HostNode,
  repairImpact: string,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const remediation = addImpact(createFlanneldStartupFix(REPAIR_COMMAND), repairImpact);
  if (!writesOnlyFdbEntries(node)) return { remediation };
  const advice =
    'If traffic still fails, restart flanneld. Before v0.9, it writes no ARP entries for a lease that it has missed.';
  return { remediation, advice };
}

function reportTableNotCompared(
  { id, table, noun }: { readonly id: CheckId; readonly table: KernelTable; readonly noun: string },
  node: HostNode,
  report: Report,
): void {
  if (table === 'route' && buildMissingNetworkRouteCommand(node) !== null) {
    report.problem(id, {
      message: `The route for flannel's whole network through ${node.deviceName} is missing. flannel before v0.9 has no other route.`,
      remediation: createFlanneldStartupFix(REPAIR_COMMAND),
      impact: MAY_BREAK_LOCAL_NODE,
    });
    return;
  }
  report.skip(id, explainTableNotCompared(table, noun, node));
}

function explainTableNotCompared(table: KernelTable, noun: string, node: HostNode): string {
  if (writesOnlyFdbEntries(node) && table !== 'fdb') {
    return `This node appears to run flannel before v0.9, which has no ${noun} for each lease`;
  }
  // Without the routes, it is also unknown whether this flanneld writes permanent ARP entries.
  const unreadTable = node.host.unreadTables?.includes(table) ? table : 'route';
  return describeUnreadTable(unreadTable);
}

function describeRemoteLeases(count: number): string {
  return count === 1 ? 'the remote lease' : `all ${count} remote leases`;
}

/**
 * Returns whether flanneld missed another node's lease entirely. In that case the kernel has no FDB
 * entry and no correct ARP entry for that node.
 */
function isMissedByFlanneld({ entries, arp, fdb }: ComparedEntries): boolean {
  return entries.direct === null && fdb.is === 'missing' && isEntryFaulty(arp);
}

function describeFlanneld({ host: { flanneld } }: HostNode): string {
  if (typeof flanneld === 'string') return 'flanneld';
  const { release, since: startedAt } = flanneld;
  return `flanneld${release === null ? '' : ` ${release}`} (started ${startedAt.slice(0, 16)}Z)`;
}

type StaleEntries = Parameters<typeof buildStaleEntryRemovalCommands>[0];

function reportStaleKernelEntries(
  stale: StaleEntries,
  repairImpact: string,
  node: HostNode,
  report: Report,
): void {
  const commands = buildStaleEntryRemovalCommands(stale);
  if (commands.length === 0) return;

  const areHarmless = repairImpact === 'nothing' && !mayHideFutureBridge(node);
  const reassurance = areHarmless ? ' Stale entries are harmless.' : '';
  report.warn(selectCheckForStaleEntries(stale), {
    message: `The kernel has ${commands.length} stale route, ARP or FDB ${commands.length === 1 ? 'entry' : 'entries'} for deleted leases.${reassurance}`,
    remediation: { commands, interrupts: repairImpact },
  });
}

/** Describes the impact of deleting stale entries. A stale route and a stale FDB entry may still form a working path. */
function describeRemoval({ routes, fdb }: StaleEntries): string | null {
  if (routes.length === 0 || fdb.length === 0) return null;
  const subnets = truncatedList(routes.map(({ dst }) => dst));
  return `If a host still uses ${subnets} although its lease is gone, this node can no longer reach it there.`;
}

function describeRepair(
  compared: readonly ComparedEntries[],
  stale: StaleEntries,
  site: Site,
): string {
  const [macWarning] = storesSubnetsInKubernetes(site)
    ? []
    : warnOfReplacedMacs(compared, stale.fdb);
  return [macWarning?.message, describeRemoval(stale)].filter(Boolean).join(' ') || 'nothing';
}

function selectCheckForStaleEntries({ routes, neighbours }: StaleEntries) {
  if (routes.length > 0) return 'linux-route';
  return neighbours.length > 0 ? 'linux-arp' : 'linux-fdb';
}
