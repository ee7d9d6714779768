// Words the changes of `watch` for the log and the status page. A sentence consists of a verb, the object, and the cause if it is known.

import { type Change, type DeviceChange, isDeviceChange } from '../../../core/model/change.ts';
import { type Cause, type Explanation, getFdbRecordMac, getText } from './explanation.ts';

const PAST_TENSE = {
  create: 'Created',
  update: 'Updated',
  delete: 'Deleted',
  rewrite: 'Rewrote',
  restore: 'Restored',
} as const;

const ETCD = { system: 'etcd', inSystem: 'in etcd' };

/** Names the system that stores each kind of object. */
const SYSTEMS: Readonly<Record<Change['kind'], typeof ETCD>> = {
  device: { system: 'the BIG-IP', inSystem: 'on the BIG-IP' },
  node: { system: 'Kubernetes', inSystem: 'in Kubernetes' },
  host: { system: 'this host', inSystem: 'on this host' },
  lease: ETCD,
  config: ETCD,
};

/** Describes a change in one sentence without a full stop, as one that was made or as one that a dry run would make. */
export function describeChange(explanation: Explanation, isDryRun: boolean): string {
  const { change, cause } = explanation;
  if (isDeviceChange(change, 'saved-config'))
    return `${isDryRun ? 'Would save' : 'Saved'} the running configuration`;

  const verb = cause?.id === 'deleted' || cause?.id === 'changed' ? 'restore' : change.action;
  const statement = `${isDryRun ? `Would ${verb}` : PAST_TENSE[verb]} ${describeObject(explanation)}`;
  return cause === null ? statement : `${statement}, ${describeCause(cause, explanation)}`;
}

function describeObject(explanation: Explanation): string {
  const { change } = explanation;
  if (change.kind === 'device') return describeDeviceObject(change, explanation);
  if (isAnnotationChange(change)) return `the flannel annotations of ${change.object}`;
  return `the ${change.kind === 'node' ? 'Node' : 'lease'} of ${change.about}`;
}

function describeDeviceObject(
  change: DeviceChange,
  { node, subnet, isPartOfSubnet }: Explanation,
): string {
  const getValue = (name: string) => getText(change.after, name) ?? getText(change.before, name);
  const owner = node ?? (subnet && `the node with ${subnet}`);
  const ofOwner = owner ? ` of ${owner}` : '';

  switch (change.target) {
    case 'route': {
      const destination = node && isPartOfSubnet ? `${subnet} on ${node}` : (node ?? subnet);
      const gateway = getValue('gateway');
      return `the route to ${destination}${gateway ? ` via ${gateway}` : ''}`;
    }
    case 'arp-entry':
      return `the ARP entry${ofOwner} (${getValue('macAddress')})`;
    case 'fdb-record':
      return `the FDB record${ofOwner} (${getFdbRecordMac(change)} at ${getValue('endpoint')})`;
    default:
      return `the ${change.target} ${change.object}`;
  }
}

function describeCause(cause: Cause, { change, node, subnet }: Explanation): string {
  const whichWas = isAnnotationChange(change) ? 'which were' : 'which was';
  const { system, inSystem } = SYSTEMS[change.kind];
  // Without the name of a Node, the sentence has already named the subnet.
  const theSubnet = node && subnet ? `the pod subnet ${subnet}` : 'the pod subnet';

  switch (cause.id) {
    case 'new-node':
      return 'because the node is new';
    case 'new-subnet':
      return `because the node was assigned ${theSubnet}`;
    case 'deleted':
      return `${whichWas} deleted ${inSystem}${change.kind === 'device' ? ' or lost in a reboot' : ''}`;
    case 'changed':
      return `${whichWas} changed ${inSystem}`;
    case 'missing-at-startup':
      return `${whichWas} already missing when watch connected to ${system}`;
    case 'wrong-at-startup':
      // If a BIG-IP's lease or Node differs, the mistake may just as well be in the site file.
      if (change.kind !== 'device' && change.about !== null)
        return 'which did not match the site file or the tunnel when watch loaded that file';
      return `${whichWas} already wrong when watch connected to ${system}`;
    case 'address-changed':
      return `because the node's address changed from ${cause.from}`;
    case 'mac-changed':
      return change.action === 'delete'
        ? 'because the node has a new VTEP MAC'
        : `because the node's VTEP MAC changed from ${cause.from}`;
    case 'lease-changed':
      return `because the address in the node's lease changed from ${cause.from}`;
    case 'subnet-moved':
      return `because ${theSubnet} moved from ${cause.from}`;
    case 'tunnel-mac-changed':
      return "because the MAC of the BIG-IP's tunnel changed";
    case 'stale':
      return `because no node of the site has ${isDeviceChange(change, 'route') ? theSubnet : 'this VTEP MAC'}`;
    case 'overlap':
      return "because the route overrides a part of the node's pod subnet";
  }
}

function isAnnotationChange({ kind, about }: Change): boolean {
  return kind === 'node' && about === null;
}
