/** Plans flannel's network config as the site file describes it, and warns before a missing config is created. */

import { isEquivalentConfig } from '../../flannel/compare-config.ts';
import { replaceRemovedPort } from '../../flannel/default-port.ts';
import { isNodeLease } from '../../flannel/lease.ts';
import { type DecodedSnapshot, formatEtcdPrefix, hasFlannelKeys } from '../../flannel/snapshot.ts';
import { describeHarmToNeighborNetwork } from '../../leases/etcd/enclosing-network.ts';
import { addRestoreAdviceForV2, RESTORE_LOST_KEYS } from '../../leases/etcd/lost-keys.ts';
import { findNestedNetwork } from '../../leases/etcd/nested-network.ts';
import { suggestParentPrefix } from '../../leases/etcd/other-prefixes.ts';
import type { EtcdChange } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { Site } from '../../site/site.ts';
import { buildConfigChange } from './key-changes.ts';

export function planConfig(site: Site, store: DecodedSnapshot): EtcdChange | undefined {
  const stored = store.snapshot.config;
  const isInSync =
    stored && isEquivalentConfig({ text: stored.value, config: store.config }, site.network);
  if (isInSync) return undefined;

  const text = replaceRemovedPort(site.network.text, stored?.value);
  return buildConfigChange({ text, config: site.network.config }, store);
}

/** Warns before a network config is written under an etcd prefix that has no keys yet, because the prefix may be misspelled. */
export function checkNewNetwork(
  configChange: EtcdChange | undefined,
  store: DecodedSnapshot,
): Finding[] {
  if (configChange === undefined || hasFlannelKeys(store.snapshot)) return [];
  const creation = `This plan creates a new flannel network, because etcd has no keys under ${formatEtcdPrefix(store.snapshot.prefix)}.`;
  const harm = describeHarmToNeighborNetwork(store.snapshot);
  const message = harm === null ? creation : `${creation} ${harm}`;
  const fix =
    suggestParentPrefix(store.snapshot.prefix, []) ??
    addRestoreAdviceForV2(
      'If you meant to use an existing network, check --prefix and --endpoints.',
      store.snapshot,
    );
  return [liveWarning('new-network', configChange.object, message, fix)];
}

/** After a snapshot was restored, running nodes may renew their leases in the v2 store, but none writes the network config. */
export function checkLostConfig(
  configChange: EtcdChange | undefined,
  store: DecodedSnapshot,
): Finding[] {
  if (findNestedNetwork(store) !== null) return [];
  const { snapshot, leases } = store;
  const hasOnlyLeases = snapshot.config === null && leases.some(isNodeLease);
  if (configChange === undefined || !hasOnlyLeases || snapshot.api !== 'v2') return [];
  const message = 'etcd has node leases, but no network config, so flanneld cannot start.';
  return [liveWarning('config-missing', configChange.object, message, RESTORE_LOST_KEYS)];
}
