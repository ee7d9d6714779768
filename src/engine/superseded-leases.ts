import type { ObservedState, SupersededLease } from '../core/model/state.ts';
import { matchObservedNodes } from '../core/plan/nodes/annotations.ts';
import {
  findRivalLeases,
  listDoubtfulLeases,
  selectSupersededLeases,
} from '../core/plan/nodes/mac-replacements.ts';
import type { Site } from '../core/site/site.ts';
import type { EtcdProvider } from '../providers/etcd/provider.ts';

/**
 * Finds the leases that newer ones in etcd's other store have superseded. It sends no request unless a lease may be older than its Node's MAC.
 *
 * @returns null if the other store is disabled, or a request has failed
 */
export async function findSupersededLeases(
  etcd: EtcdProvider,
  observed: ObservedState,
  site: Site | null,
): Promise<readonly SupersededLease[] | null> {
  const doubtfulLeases = listDoubtfulLeases(matchObservedNodes(observed, site), observed);
  if (doubtfulLeases.length === 0) return [];

  const result = await etcd.readTtlsInBothStores((otherStore) =>
    findRivalLeases(doubtfulLeases, otherStore, site),
  );
  return result && selectSupersededLeases(result.pairs, result.ttls, result.otherTtls);
}
