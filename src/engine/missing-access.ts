// With leases in etcd, a run can do much of its work without BIG-IP credentials or a kubeconfig. It then skips those targets, and plans
// the others as if `--only` had excluded them. An unreachable target, in contrast, blocks the changes that depend on it. Only in its
// result does the run treat both alike.

import type { MissingAccess } from '../core/model/coverage.ts';
import type { Finding } from '../core/model/finding.ts';
import type { ObservedState, ReadResult } from '../core/model/state.ts';
import type { ProviderAccess, ProviderSlot } from './providers.ts';

function listSlots({ etcd, bigips, nodes }: ProviderAccess): [string, ProviderSlot<unknown>][] {
  return [['etcd', etcd], ...bigips, ['nodes', nodes]];
}

/** Finds the targets that a run was to cover, but skips for lack of access. They are keyed by their names. */
export function findMissingAccess(access: ProviderAccess): ReadonlyMap<string, MissingAccess> {
  return new Map(
    listSlots(access).flatMap(([name, slot]) =>
      'skipped' in slot && slot.missingAccess ? [[name, slot.missingAccess] as const] : [],
    ),
  );
}

/** Lists the targets that a run has opened for writing. `--only` accepts each of them. */
export function listWritableTargets(access: ProviderAccess): string[] {
  return listSlots(access).flatMap(([name, { role }]) => (role === 'write' ? [name] : []));
}

/** Returns whether a lease needs the tunnel's MAC from a BIG-IP without credentials. `--only` is then no way to continue. */
export function needsMacOfSkippedBigip(
  findings: readonly Finding[],
  access: ProviderAccess,
): boolean {
  const bigipsWithUnknownMac = findings
    .filter(({ rule }) => rule === 'tunnel-missing')
    .map(({ place }) => place);
  return findMissingAccess(access)
    .keys()
    .some((name) => bigipsWithUnknownMac.includes(name));
}

/** Returns the state to report, in which the read of each target without access has failed. No plan may be based on that state. */
export function showMissingAccessAsFailed(
  observed: ObservedState,
  access: ProviderAccess,
): ObservedState {
  const missingByTarget = findMissingAccess(access);
  if (missingByTarget.size === 0) return observed;

  const convert = <T>(target: string, result: ReadResult<T>): ReadResult<T> => {
    const missing = missingByTarget.get(target);
    return missing ? { state: 'failed', at: missing.at, why: missing.error } : result;
  };
  return {
    ...observed,
    nodes: convert('nodes', observed.nodes),
    bigips: new Map([...observed.bigips].map(([name, result]) => [name, convert(name, result)])),
  };
}
