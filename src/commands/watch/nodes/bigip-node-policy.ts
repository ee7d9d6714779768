// Decides what `watch` writes to a BIG-IP's Node. It never replaces an address that the tunnel confirms. Unlike a lease in etcd, a Node
// that already differs from the tunnel follows the site file, because the BIG-IP may be behind NAT.

import { BACKEND_DATA, MANAGED_ANNOTATIONS, PUBLIC_IP } from '../../../core/flannel/annotations.ts';
import { parseBackendData } from '../../../core/flannel/lease.ts';
import { stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { NodeChange, Plan } from '../../../core/model/change.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import {
  getObservedDevice,
  type ObservedBigip,
  type ObservedState,
} from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { decideWrites, NO_CHANGES } from '../../../core/plan/gate/gate.ts';
import { buildNodeChange } from '../../../core/plan/nodes/annotations.ts';
import type { Site } from '../../../core/site/site.ts';
import {
  type Blocker,
  describeMismatch,
  describeMissingTunnel,
  RUN_APPLY_FIX,
  TUNNEL_ADDRESS,
} from '../leases/tunnel-mismatch.ts';
import type { ReconcileTask } from '../writer.ts';

/** A public IP or MAC that a Node has, and to which a change gives another value. A missing value is not replaced, but filled in. */
interface ReplacedAddress {
  readonly annotation: string;
  readonly current: string;
  readonly desired: string;
}

export interface BigipNodeTask extends ReconcileTask {
  readonly replacedAddresses: readonly ReplacedAddress[];
  readonly warnings: readonly Finding[];
}

export const EMPTY_NODE_TASK: BigipNodeTask = {
  changes: NO_CHANGES,
  objection: null,
  replacedAddresses: [],
  warnings: [],
};

interface WithheldAnnotations extends Blocker {
  readonly annotations: readonly string[];
}

/** Selects the changes to one BIG-IP's Node from a plan, without those that the BIG-IP contradicts. */
export function createBigipNodeTask(
  name: string,
  plan: Plan,
  observed: ObservedState,
): BigipNodeTask {
  const plannedChanges = plan.changes.filter(({ about }) => about === name);
  const [change] = plannedChanges;
  if (change?.kind !== 'node') return EMPTY_NODE_TASK;

  const device = getObservedDevice(observed, name);
  const withheld =
    device && change.action === 'update' ? findWithheldAnnotations(name, change, device) : null;
  const requestedChanges = withheld
    ? omitAnnotations(change, withheld.annotations)
    : plannedChanges;
  const decision = decideWrites({ ...plan, changes: requestedChanges }, observed, {
    level: 'unattended',
  });
  const otherCluster = decision.withheld.find(({ risk }) => risk.id === 'cluster-id-differs');
  if (otherCluster) return { ...EMPTY_NODE_TASK, objection: otherCluster.risk.message };
  const { changes } = decision;

  // Giving the Node another pod subnet would also require changes on the BIG-IP, so the safety gate does not approve it.
  if (changes.length < requestedChanges.length) {
    const objection = "The BIG-IP's Node needs a different pod subnet than it had before.";
    return { ...EMPTY_NODE_TASK, objection, fix: RUN_APPLY_FIX };
  }

  const nodeChanges = changes.filter((approved) => approved.kind === 'node');
  return {
    changes,
    objection: withheld?.objection ?? null,
    fix: withheld?.fix,
    replacedAddresses: nodeChanges.flatMap(listReplacedAddresses),
    warnings: nodeChanges.flatMap((approved) => warnIfNotTunnelAddress(approved, device)),
  };
}

/**
 * Decides again about a task that would replace an address while the BIG-IP is unreadable. The last successful read can prevent or correct
 * a replacement. It replaces no further address, because `apply` may have recreated the tunnel since then.
 */
export function reviseWithLastRead(
  name: string,
  task: BigipNodeTask,
  lastRead: ObservedBigip,
  site: Site,
  observed: ObservedState,
): BigipNodeTask {
  const macChange = task.replacedAddresses.find(({ annotation }) => annotation === BACKEND_DATA);
  const device = macChange ? lastRead.device : { ...lastRead.device, mac: null };
  const result = { state: 'read', at: name, value: { ...lastRead, device } } as const;
  const bigips = new Map(observed.bigips).set(name, result);
  const revised = planBigipNodeTask(name, site, { ...observed, bigips });
  if (revised.objection !== null || macChange?.current !== device.mac) return revised;

  const { objection } = describeMismatch(
    "The tunnel's last known MAC",
    macChange.current,
    macChange.desired,
  );
  const fix = `Restore the access to ${name}. Unless its tunnel was recreated, also correct vtepMAC, because a restarted watch would write that MAC and cut off ${name}.`;
  return { ...revised, objection, fix };
}

export function planBigipNodeTask(
  name: string,
  site: Site,
  observed: ObservedState,
): BigipNodeTask {
  const plan = planApply(site, observed, (providerName) => providerName === 'nodes');
  return createBigipNodeTask(name, plan, observed);
}

function listReplacedAddresses({ before, after }: NodeChange): ReplacedAddress[] {
  const parseMac = (annotations: NodeChange['after'] | null) =>
    parseBackendData(annotations?.[BACKEND_DATA] ?? '').vtepMAC;
  const addresses = [
    { annotation: PUBLIC_IP, current: before?.[PUBLIC_IP], desired: after[PUBLIC_IP] },
    { annotation: BACKEND_DATA, current: parseMac(before), desired: parseMac(after) },
  ];
  return addresses.flatMap(({ annotation, current, desired }) =>
    current && desired && current !== desired ? { annotation, current, desired } : [],
  );
}

function findWithheldAnnotations(
  name: string,
  change: NodeChange,
  { tunnel, mac }: DeviceState,
): WithheldAnnotations | null {
  const addresses = listReplacedAddresses(change);
  if (addresses.length === 0) return null;
  const annotations = addresses.map(({ annotation }) => annotation);

  if (tunnel === null) {
    const { objection, fix } = describeMissingTunnel(name);
    const details = addresses.map(
      ({ current, desired }) =>
        `The Node keeps ${current}, although the site file specifies ${desired}.`,
    );
    return { annotations, objection: [objection, ...details].join(' '), fix };
  }

  const tunnelAddress = stripRouteDomainAndMask(tunnel.localAddress);
  const confirmedIP = addresses.find(({ current }) => current === tunnelAddress);
  if (confirmedIP === undefined) return null;
  const { objection, fix } = describeMismatch(TUNNEL_ADDRESS, tunnelAddress, confirmedIP.desired);
  return {
    // If the tunnel's MAC is unknown, a new MAC comes from the same entry of the site file as the wrong IP.
    annotations: mac === null ? annotations : [PUBLIC_IP],
    objection: `${objection} The Node keeps the tunnel's address.`,
    fix,
  };
}

/** Returns the change without some annotations, or an empty list if nothing else would change. */
function omitAnnotations(change: NodeChange, omitted: readonly string[]): NodeChange[] {
  const { object: name, resourceVersion, about, before, after } = change;
  const remaining = MANAGED_ANNOTATIONS.filter(
    (annotation) => annotation in after && !omitted.includes(annotation),
  ).map((annotation) => ({
    annotation,
    before: before?.[annotation] ?? null,
    after: after[annotation] ?? null,
  }));
  if (remaining.length === 0) return [];
  return [{ ...buildNodeChange({ name, resourceVersion }, remaining), about }];
}

function warnIfNotTunnelAddress(
  { object, after }: NodeChange,
  device: DeviceState | null,
): Finding[] {
  const publicIP = after[PUBLIC_IP];
  const tunnelAddress = device?.tunnel && stripRouteDomainAndMask(device.tunnel.localAddress);
  if (!publicIP || !tunnelAddress || publicIP === tunnelAddress) return [];

  const { objection } = describeMismatch(TUNNEL_ADDRESS, tunnelAddress, publicIP);
  const message = `${objection} Node ${object} would get ${publicIP}, which works only if that address leads to the tunnel, as behind NAT.`;
  const fix = `If ${publicIP} does not lead to the tunnel, correct publicIP in the site file.`;
  return [liveWarning('bigip-node-address', object, message, fix)];
}
