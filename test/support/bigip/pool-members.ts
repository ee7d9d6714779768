import type { JsonFields } from './types.ts';

/** The `session` that a BIG-IP reports with each `state`, unless the member is disabled. */
const SESSION_BY_STATE: Readonly<Record<string, string>> = {
  unchecked: 'user-enabled',
  checking: 'monitor-enabled',
  up: 'monitor-enabled',
  down: 'monitor-enabled',
  'user-down': 'user-disabled',
};

/**
 * Returns a pool's members in the format of iControl REST. A test gives each member an `address`, and optionally a `state` and a
 * `port` or `name`. In the reply, the port appears only in the name. A member without a port accepts any port.
 */
export function describePoolMembers({
  partition = 'Common',
  members = [],
}: JsonFields): JsonFields[] {
  return (members as readonly JsonFields[]).map(({ port = 0, ...member }) => {
    const { address, state = 'unchecked' } = member;
    const separator = String(address).includes(':') ? '.' : ':';
    const name = member['name'] ?? `${address}${separator}${port}`;
    return {
      kind: 'tm:ltm:pool:members:membersstate',
      name,
      partition,
      fullPath: `/${partition}/${name}`,
      ephemeral: 'false',
      monitor: 'default',
      session: SESSION_BY_STATE[String(state)],
      state,
      ...member,
    };
  });
}

/** A BIG-IP omits `items` from an empty subcollection, such as the members of an empty pool. */
export function toSubcollection(items: readonly JsonFields[]): JsonFields {
  return items.length === 0 ? {} : { items };
}
