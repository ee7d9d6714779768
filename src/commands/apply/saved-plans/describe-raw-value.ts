// A saved change has the raw `value` that is written, and other properties that describe that value for the user. A plan of the kind
// `Plan` has no checksum, so an edit can make them disagree.

import {
  buildUnreadKey,
  type DecodedSnapshot,
  decodeSnapshot,
  parseConfigForStore,
} from '../../../core/flannel/snapshot.ts';
import { advise } from '../../../core/model/advice.ts';
import type { EtcdChange } from '../../../core/model/change.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import {
  buildConfigChange,
  buildLeaseChange,
  decodeLeaseDocument,
} from '../../../core/plan/etcd/key-changes.ts';
import { SAVE_PLAN_COMMAND } from '../../../engine/saved-plans/errors.ts';

/**
 * Returns the change with a description that is derived from the value to write, and from the key's current value.
 *
 * @throws CliError (exit 3) if the value is a network config that flannel rejects
 */
export function describeRawValue(change: EtcdChange, store: DecodedSnapshot): EtcdChange {
  const rebuild = change.kind === 'config' ? rebuildConfigChange : rebuildLeaseChange;
  const { action, before, after, fields } = rebuild(change, store);
  const isRewrite = change.action === 'rewrite' && action === 'update' && fields.length === 0;
  return { ...change, action: isRewrite ? 'rewrite' : action, before, after, fields };
}

function rebuildLeaseChange(
  { object, value, ttl }: EtcdChange,
  store: DecodedSnapshot,
): EtcdChange {
  const current = store.leases.find((lease) => lease.object === object);
  const writtenKeys = value === null ? [] : [buildUnreadKey(object, value)];
  const [written] = decodeSnapshot({ ...store.snapshot, config: null, leases: writtenKeys }).leases;
  const after = written ? decodeLeaseDocument(written) : null;
  return buildLeaseChange(store, current, { object, after, value, ttl });
}

function rebuildConfigChange({ value }: EtcdChange, store: DecodedSnapshot): EtcdChange {
  if (value === null) return buildConfigChange(null, store);

  const config = parseConfigForStore(value, store.snapshot.api);
  if (config === null) {
    throw new CliError('The network config in the saved plan is invalid. Nothing was written.', {
      exit: EXIT.invalid,
      fix: advise`Create a new plan with ${SAVE_PLAN_COMMAND}.`,
    });
  }
  return buildConfigChange({ text: value, config }, store);
}
