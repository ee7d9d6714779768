import { isDeepStrictEqual } from 'node:util';
import { checkStoresAgree } from '../../../core/leases/etcd/other-store.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { getRequiredProvider } from '../../../engine/providers.ts';
import { findSupersededLeases } from '../../../engine/superseded-leases.ts';
import { type Condition, describeAsWarning } from '../log.ts';
import type { WatchSession } from '../session.ts';
import { FIRST_READ_TIMEOUT_MS, RESYNC_INTERVAL_MS, RETRY_INTERVAL_MS } from '../timing.ts';

export type SupersededLeaseContext = Pick<
  WatchSession,
  'observed' | 'updateObserved' | 'waitForRead' | 'watched'
>;

type OtherStoreContext = SupersededLeaseContext &
  Pick<WatchSession, 'abortController' | 'clock' | 'service'>;

/**
 * Warns while nodes may use the etcd store (v2 or v3) that `watch` does not follow. That store is polled, because a node that moves there
 * causes no event in the followed store.
 */
export async function monitorOtherStore(session: OtherStoreContext): Promise<void> {
  const { watched, service, clock } = session;
  const { signal } = session.abortController;
  const provider = getRequiredProvider(watched.access.etcd);
  while (provider && !signal.aborted) {
    const { etcd } = session.observed;
    if (etcd.state === 'read') {
      const otherStore = await session.waitForRead(provider.readOtherStore());
      const findings = checkStoresAgree(etcd.value.keys, otherStore, watched.site);
      service.conditions.update(CONDITION_KEYS.otherStore, findings.map(describeOtherStore));
      if (session.observed.supersededLeases?.length) await updateSupersededLeases(session);
    }
    await clock.sleep(etcd.state === 'read' ? RESYNC_INTERVAL_MS : RETRY_INTERVAL_MS, signal);
  }
}

/** Compares the leases with the other store now, and updates the session's observed state. If that fails, the last result holds. */
export async function updateSupersededLeases(
  session: SupersededLeaseContext,
  observed = session.observed,
): Promise<void> {
  const { site, access } = session.watched;
  const provider = getRequiredProvider(access.etcd);
  if (provider === null) return;

  const read = findSupersededLeases(provider, observed, site);
  const supersededLeases = await session.waitForRead(read, FIRST_READ_TIMEOUT_MS);
  const previous = session.observed.supersededLeases ?? [];
  if (supersededLeases !== null && !isDeepStrictEqual(supersededLeases, previous))
    session.updateObserved({ supersededLeases });
}

function describeOtherStore(finding: Finding): Condition {
  return describeAsWarning(
    CONDITION_KEYS.otherStore,
    'Nodes may use the other etcd store',
    finding,
  );
}
