import { describeRangeCapacity, formatRangeBounds } from '../../../core/allocation/capacity.ts';
import {
  type AllocationRange,
  getDefaultAllocationRange,
  listRanges,
} from '../../../core/flannel/network-config.ts';
import { nameCommand } from '../../../core/model/advice.ts';
import { findByFamily } from '../../../util/net/address.ts';
import type { InitFacts } from './answers.ts';
import { RANGE_INPUTS } from './range-input.ts';
import { parseDraftNetworkConfig, type SiteDraft } from './site-draft.ts';

interface DraftRange {
  readonly range: AllocationRange;
  /** The range in the existing site file, or else in etcd. Null for a new network, or if etcd was not read. */
  readonly current: AllocationRange | null;
  /** True if `init` creates the range or changes it. */
  readonly isChanged: boolean;
}

/** Lists a draft's allocation ranges. The list is empty if Kubernetes allocates the subnets, or if the network config is invalid. */
export function listDraftRanges(
  draft: SiteDraft,
  { existing, etcdState }: InitFacts,
): readonly DraftRange[] {
  const config = draft.kubernetes ? null : parseDraftNetworkConfig(draft);
  const currentConfig = existing ? parseDraftNetworkConfig(existing) : etcdState?.config;

  return listRanges(config).map((range) => {
    const current = findByFamily(range.family, listRanges(currentConfig));
    // If etcd was not read, the network may exist already. Only bounds that differ from flannel's defaults then count as a change.
    const baseline =
      current ?? (etcdState ? null : getDefaultAllocationRange(range.network, range.subnetLen));
    const isChanged = (['subnetMin', 'subnetMax', 'subnetLen'] as const).some(
      (key) => range[key] !== baseline?.[key],
    );
    return { range, current, isChanged };
  });
}

/** Returns a line for each allocation range that `init` creates or changes, which says how many nodes fit. */
export function describeRangeChanges(draft: SiteDraft, facts: InitFacts): readonly string[] {
  const leases = facts.etcdState?.leases ?? null;
  return listDraftRanges(draft, facts)
    .filter(({ isChanged }) => isChanged)
    .map(
      ({ range }) => `${RANGE_INPUTS[range.family].label}: ${describeRangeCapacity(range, leases)}`,
    );
}

/** Returns a line for each allocation range that differs from etcd's, because a user of `--from-live` expects an exact copy. */
export function describeRangesThatDifferFromEtcd(
  draft: SiteDraft,
  facts: InitFacts,
): readonly string[] {
  return listDraftRanges(draft, facts).flatMap(({ current, isChanged }) =>
    current && isChanged
      ? `The site file's range differs from the one in etcd, which is ${formatRangeBounds(current)}. ${nameCommand('apply')} will write the new range.`
      : [],
  );
}
