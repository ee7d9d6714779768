import { checkStoresAgree } from '../../../core/leases/other-store.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { getRequiredProvider } from '../../../engine/providers.ts';
import { type Condition, describeAsWarning } from '../log.ts';
import type { WatchSession } from '../session.ts';
import { RESYNC_INTERVAL_MS, RETRY_INTERVAL_MS } from '../timing.ts';

type OtherStoreContext = Pick<
  WatchSession,
  'abortController' | 'clock' | 'observed' | 'service' | 'waitForRead' | 'watched'
>;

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
    }
    await clock.sleep(etcd.state === 'read' ? RESYNC_INTERVAL_MS : RETRY_INTERVAL_MS, signal);
  }
}

function describeOtherStore(finding: Finding): Condition {
  return describeAsWarning(
    CONDITION_KEYS.otherStore,
    'Nodes may use the other etcd store',
    finding,
  );
}
