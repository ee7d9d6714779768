import { formatAddress } from '../../../util/net/address.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { describeConfigLimit } from '../../flannel/exceeded-limits.ts';
import { ipv4Subnet } from '../../flannel/lease.ts';
import type { DecodedSnapshot } from '../../flannel/snapshot.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { CHECK_FLANNELD_STORE } from '../../leases/etcd/other-store.ts';
import { type Advice, advise, citeCommand, ifSiteFile } from '../../model/advice.ts';
import { EMPTY_PLAN, type HostChange, type Plan } from '../../model/change.ts';
import { CliError } from '../../model/errors.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import {
  describeUnreadTable,
  type FdbEntry,
  findIpv4Address,
  type HostState,
} from '../../model/host.ts';
import type { BigIp } from '../../site/site.ts';
import {
  buildFdbRemovalCommand,
  type ComparedEntries,
  compareKernelEntries,
  type EntryState,
  isEntryFaulty,
} from './compare-entries.ts';
import {
  buildArpReplaceCommand,
  buildFdbReplaceCommand,
  buildRouteReplaceCommand,
} from './entries.ts';
import {
  buildMissingNetworkRouteCommand,
  type HostNode,
  identifyHostNode,
  writesOnlyFdbEntries,
} from './host-node.ts';
import { assignFdbEntries, warnOfFdbConflict } from './shared-macs.ts';

const DOCTOR_COMMAND = ifSiteFile(citeCommand('doctor'), citeCommand('doctor', '--only', 'host'));

/**
 * Plans the routes, ARP entries and FDB entries that flanneld should have written on this host. It adds missing ones, corrects
 * wrong ones, and deletes stale FDB entries. FDB and ARP entries precede the route that uses them, so that no packets are lost.
 *
 * @throws CliError if this host has no usable flannel device, or its lease is not among the leases that were read
 */
export function planHostRepair(
  host: HostState,
  store: DecodedSnapshot,
  bigips: readonly BigIp[],
): Plan {
  const node = requireRepairableNode(host, store, bigips);
  const { compared, stale } = compareKernelEntries(node, store.leases);
  const { holders, conflicts } = assignFdbEntries(compared, bigips);

  const repairs = compared.flatMap((comparison): HostChange[] => {
    const { entries, arp, route } = comparison;
    const bigipName = findBigipForLease(entries.lease, bigips)?.name ?? null;
    return [
      ...(holders.has(comparison) ? planFdbEntry(comparison, bigipName) : []),
      ...planCommandUnlessCorrect(arp, buildArpReplaceCommand(entries), bigipName),
      ...planCommandUnlessCorrect(route, buildRouteReplaceCommand(entries), bigipName),
    ];
  });
  const removals = stale.fdb.map((entry) => planFdbRemoval(entry, null));
  const addressChanges = writesOnlyFdbEntries(node) ? [] : planDeviceAddress(node);
  const routeCommand = buildMissingNetworkRouteCommand(node);
  const networkRoute = routeCommand
    ? planCommandUnlessCorrect({ is: 'missing' }, routeCommand, null)
    : [];
  return {
    ...EMPTY_PLAN,
    changes: [...addressChanges, ...repairs, ...networkRoute, ...removals],
    findings: [...warnOfReplacedMacs(compared, stale.fdb), ...conflicts.map(warnOfFdbConflict)],
  };
}

/** A stale copy of the leases, as after `migrate`, looks like a host that has missed a new MAC. */
export function warnOfReplacedMacs(
  compared: readonly ComparedEntries[],
  staleFdb: readonly FdbEntry[],
): Finding[] {
  // flannel before v0.9 has no ARP entries, so only the FDB shows its earlier MAC for a node.
  const staleDestinations = new Set(staleFdb.map(({ dst }) => dst));
  const leases = compared
    .filter(
      ({ arp, fdb, entries }) =>
        arp.hasOtherMac || (fdb.is === 'missing' && staleDestinations.has(entries.publicIP)),
    )
    .map(({ entries }) => `${entries.subnet} (${entries.publicIP})`);
  if (leases.length === 0) return [];

  const message = `This host's MAC for ${truncatedList(leases)} differs from the lease. If flanneld does not use this etcd store, replacing or deleting that MAC can cut off each such node or BIG-IP from this host's pods.`;
  return [
    {
      ...liveWarning('lease-maybe-stale', undefined, message, CHECK_FLANNELD_STORE),
      place: 'host',
    },
  ];
}

/** Returns whether a repair leaves a lease without its FDB entry, because another lease has the same MAC. */
export function isRepairIncomplete({ findings }: Plan): boolean {
  return findings.some(({ rule }) => rule === 'vtep-mac-shared');
}

/** Says what a repair without changes has compared. */
export function describeRepairInSync(host: HostState, { config, leases }: DecodedSnapshot): string {
  const isOldFlannel = config && writesOnlyFdbEntries(identifyHostNode(host, leases, config, []));
  return isOldFlannel
    ? "This host's FDB entries match the leases. It appears to run flannel before v0.9, which has no route or ARP entry for each lease."
    : "This host's routes, ARP entries and FDB entries match the leases.";
}

/** Gives a flannel device without an IPv4 address the first one of the node's subnet. With two, flanneld v0.12 does not start. */
function planDeviceAddress({ lease, device, deviceName }: HostNode): HostChange[] {
  const subnet = ipv4Subnet(lease);
  if (!subnet || findIpv4Address(device)) return [];
  const address = `${formatAddress(4, subnet.base)}/32`;
  return planCommandUnlessCorrect(
    { is: 'missing' },
    `ip addr replace ${address} dev ${deviceName}`,
    null,
  );
}

/**
 * Verifies that this host has a working flannel device and a lease in etcd. If the leases were those of another flannel network,
 * the repair would replace all of the host's correct routes.
 */
function requireRepairableNode(
  host: HostState,
  store: DecodedSnapshot,
  bigips: readonly BigIp[],
): HostNode {
  const createError = (reason: string, fix: Advice) =>
    new CliError(`Cannot repair this node. ${reason} Nothing was changed.`, { fix });

  const { config, leases } = store;
  if (config === null) {
    const reason =
      describeConfigLimit(store.snapshot) ?? "flannel's network config is missing or invalid.";
    throw createError(reason, advise`Run ${DOCTOR_COMMAND} to find the cause.`);
  }

  const [unreadTable] = host.unreadTables ?? [];
  if (unreadTable !== undefined) {
    const reason = `${describeUnreadTable(unreadTable)}.`;
    throw createError(reason, 'Restart flanneld, which then writes its entries again.');
  }

  const node = identifyHostNode(host, leases, config, bigips);
  const { device, deviceName, lease } = node;
  if (device?.vxlan == null) {
    const reason = `This host has no VXLAN device ${deviceName}.`;
    throw createError(reason, 'Run this command on a node that runs flanneld.');
  }
  if (!device.isUp || device.vxlan.vni !== config.vxlan.vni) {
    const reason = `${deviceName} is down, or its VNI differs from the network config.`;
    throw createError(reason, advise`Run ${DOCTOR_COMMAND} to see how to fix the device.`);
  }

  const { local } = device.vxlan;
  if (lease === undefined || node.publicIP !== local) {
    throw createError(
      `etcd has no lease for this node's address ${local} (${pluralize(leases.length, 'lease')} read).`,
      "Check that the etcd endpoints and prefix match those of this node's flanneld. If the lease has expired, restart flanneld.",
    );
  }
  return node;
}

/** Plans running an iproute2 command, unless the route, address, ARP entry or FDB entry that it writes is already correct. */
function planCommandUnlessCorrect(
  state: EntryState,
  command: string,
  bigipName: string | null,
): HostChange[] {
  if (!isEntryFaulty(state)) return [];
  const before = state.found ?? null;
  const change = buildHostChange(before === null ? 'create' : 'update', command, bigipName);
  const fields = before === null ? [] : [{ field: 'entry', before, after: change.object }];
  return [{ ...change, before, after: change.object, fields }];
}

function planFdbEntry(
  { entries, fdb, misdirectedFdb }: ComparedEntries,
  bigipName: string | null,
): HostChange[] {
  return [
    ...misdirectedFdb.map((entry) => planFdbRemoval(entry, bigipName)),
    ...planCommandUnlessCorrect(fdb, buildFdbReplaceCommand(entries), bigipName),
  ];
}

function planFdbRemoval(entry: FdbEntry, bigipName: string | null): HostChange {
  const change = buildHostChange('delete', buildFdbRemovalCommand(entry), bigipName);
  return { ...change, before: change.object };
}

function buildHostChange(
  action: HostChange['action'],
  command: string,
  bigipName: string | null,
): HostChange {
  const entry = command.replace(/^.* (replace|del) /, '');
  return {
    place: 'host',
    kind: 'host',
    action,
    object: entry,
    about: bigipName,
    command,
    before: null,
    after: null,
    fields: [],
    ttl: null,
  };
}
