// A saved change has the raw `value` that is written, and other properties that describe that value for the user. A plan of the kind
// `Plan` has no checksum, so an edit can make them disagree.

import { type DecodedSnapshot, parseConfigForStore } from '../../core/flannel/snapshot.ts';
import { advise } from '../../core/model/advice.ts';
import type { EtcdChange } from '../../core/model/change.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import { buildChangeFromRawValue } from '../../core/plan/etcd/raw-values.ts';
import { SAVE_PLAN_COMMAND } from './errors.ts';

/**
 * Returns the change with a description that is derived from the value to write, and from the key's current value.
 *
 * @throws CliError (exit 3) if the value is a network config that flannel rejects
 */
export function describeRawValue(change: EtcdChange, store: DecodedSnapshot): EtcdChange {
  if (change.kind === 'config') requireValidConfig(change, store);

  const { action, before, after, fields } = buildChangeFromRawValue(change, store);
  const isRewrite = change.action === 'rewrite' && action === 'update' && fields.length === 0;
  return { ...change, action: isRewrite ? 'rewrite' : action, before, after, fields };
}

function requireValidConfig({ value }: EtcdChange, { snapshot }: DecodedSnapshot): void {
  if (value === null || parseConfigForStore(value, snapshot.api) !== null) return;
  throw new CliError('The network config in the saved plan is invalid. Nothing was written.', {
    exit: EXIT.invalid,
    fix: advise`Create a new plan with ${SAVE_PLAN_COMMAND}.`,
  });
}
