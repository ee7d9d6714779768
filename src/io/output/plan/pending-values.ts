// Two values can be unknown when a plan is made: the MAC of a tunnel that the plan creates, and the addresses in a
// subnet that Kubernetes has yet to allocate. Changes hold placeholders for them, which JSON output and saved plans
// retain. The text of a plan describes these values instead.

import type { Attributes } from '../../../core/model/bigip/attributes.ts';
import type { Change, DeviceChange } from '../../../core/model/change.ts';
import { AWAITED_ADDRESS_PATTERN } from '../../../core/plan/bigip/vxlan/awaited-subnet.ts';
import { MAC_FROM_DEVICE } from '../../../core/site/site.ts';

const PENDING_MAC = '(assigned by the BIG-IP)';

/** Returns a copy of a change in which the placeholders for a future MAC or IP address are replaced with readable descriptions. */
export function replacePlaceholdersForDisplay(change: Change): Change {
  if (change.kind === 'device') {
    return change.awaitsSubnet ? replacePlaceholdersInDeviceChange(change) : change;
  }
  if (!('awaits' in change) || !change.awaits) return change;

  const fields = change.fields.map((field) => ({
    ...field,
    after: replaceMacPlaceholder(field.after),
  }));
  return { ...change, fields };
}

/** Replaces the MAC placeholder in the field of a lease, or in the JSON of a Node's `backend-data` annotation. */
function replaceMacPlaceholder(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  if (value === MAC_FROM_DEVICE) return PENDING_MAC;
  return value.replace(`"${MAC_FROM_DEVICE}"`, PENDING_MAC);
}

function replacePlaceholdersInDeviceChange(change: DeviceChange): DeviceChange {
  const { object, after, fields } = change;
  return {
    ...change,
    object: replaceAddressPlaceholders(object),
    after: after && replacePlaceholdersInAttributes(after),
    fields: fields.map((field) => ({ ...field, after: replaceAddressPlaceholders(field.after) })),
  };
}

function replacePlaceholdersInAttributes(attributes: Attributes): Attributes {
  return Object.fromEntries(
    Object.entries(attributes).map(([name, value]) => [name, replaceAddressPlaceholders(value)]),
  );
}

function replaceAddressPlaceholders<T>(value: T): T | string {
  if (typeof value !== 'string') return value;
  return value.replace(AWAITED_ADDRESS_PATTERN, "(IP $1 of the BIG-IP's future subnet)");
}
