// Compares the changes of a saved plan with the current state of their objects.

import type { Attributes } from '../../../core/model/bigip/attributes.ts';
import { compareWithChange, type ObjectState } from '../../../core/model/bigip/change-state.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { Change, DeviceChange, EtcdChange, NodeChange } from '../../../core/model/change.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { getObjectAttributes } from '../../../core/plan/bigip/step.ts';
import { createAttributeLookup } from '../../../core/plan/rollback/bigip/current-attributes.ts';
import { isKeyAlreadyWritten, listStoredKeys } from '../../../engine/saved-plans/etcd-plan.ts';

const UNREAD_OBJECT: ObjectState = { isBefore: false, isAfter: false };

/** Looks up the objects of saved changes in the observed state. */
export class ObservedObjects {
  readonly #keys;
  readonly #configRevision;
  readonly #nodes;
  readonly #deviceLookups;

  constructor(observed: ObservedState) {
    const { etcd, nodes, bigips } = observed;
    const snapshot = etcd.state === 'read' ? etcd.value.keys.snapshot : null;
    this.#keys =
      snapshot && new Map(listStoredKeys(snapshot).map((stored) => [stored.key, stored]));
    this.#configRevision = snapshot?.config?.revision ?? null;
    this.#nodes =
      nodes.state === 'read' ? new Map(nodes.value.map((node) => [node.name, node])) : null;
    this.#deviceLookups = new Map(
      [...bigips.keys()].map((name) => {
        const device = getObservedDevice(observed, name);
        return [name, device && createDeviceLookup(device)];
      }),
    );
  }

  compareWith(change: Change): ObjectState {
    switch (change.kind) {
      case 'device': {
        const findAttributes = this.#deviceLookups.get(change.place);
        return findAttributes ? compareWithChange(change, findAttributes(change)) : UNREAD_OBJECT;
      }
      case 'node':
        return this.#nodes ? compareNode(change, this.#nodes.get(change.object)) : UNREAD_OBJECT;
      case 'config':
      case 'lease':
        return this.compareKey(change);
      case 'host':
        return UNREAD_OBJECT;
    }
  }

  /**
   * Updates the etcd revision or the Node's resourceVersion on which a saved change is conditional. Lease renewals and Node
   * heartbeats change these versions without changing any value that the plan depends on.
   */
  withCurrentRevisions(change: Change): Change {
    if (change.kind === 'node' && change.action !== 'create') {
      return { ...change, resourceVersion: this.#nodes?.get(change.object)?.resourceVersion ?? '' };
    }
    if (change.kind !== 'config' && change.kind !== 'lease') return change;
    const revision = change.revision && (this.#keys?.get(change.object)?.revision ?? null);
    return { ...change, revision, configRevision: this.#configRevision };
  }

  private compareKey(change: EtcdChange): ObjectState {
    if (this.#keys === null) return UNREAD_OBJECT;
    const stored = this.#keys.get(change.object);
    return {
      isBefore: (stored?.value ?? null) === change.liveValue,
      isAfter: isKeyAlreadyWritten(change, stored),
    };
  }
}

/** Returns a function that finds the attributes of a change's object, or null if the object does not exist. */
export function createDeviceLookup(
  device: DeviceState,
): (change: DeviceChange) => Attributes | null {
  const routes = new Map(device.routes.map((route) => [route.path, getObjectAttributes(route)]));
  const findOtherObject = createAttributeLookup(device);
  return (change) =>
    change.target === 'route' ? (routes.get(change.object) ?? null) : findOtherObject(change);
}

function compareNode(change: NodeChange, node: KubeNode | undefined): ObjectState {
  const { action, before, after, podCIDR, fields } = change;
  if (node === undefined) return { isBefore: action === 'create', isAfter: action === 'delete' };

  const hasAnnotations = (expected: NodeChange['after']) =>
    Object.entries(expected).every(([name, value]) => (node.annotations[name] ?? null) === value);
  if (action === 'create') {
    const hasSubnet = !podCIDR || node.podCIDR === podCIDR;
    return { isBefore: false, isAfter: hasSubnet && hasAnnotations(after) };
  }
  if (action === 'delete') {
    const oldSubnet = fields.find(({ field }) => field === 'podCIDR')?.before;
    const hasOldSubnet = (node.podCIDR ?? 'none') === oldSubnet;
    return { isBefore: hasOldSubnet && hasAnnotations(before ?? {}), isAfter: false };
  }

  const absentAnnotations = Object.fromEntries(Object.keys(after).map((name) => [name, null]));
  return {
    isBefore: hasAnnotations({ ...absentAnnotations, ...before }),
    isAfter: hasAnnotations(after),
  };
}
