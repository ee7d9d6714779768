/** Finds the problems in etcd that `watch` reports but cannot fix. */
import {
  describeLimitExceededByLease,
  isRejectedByFlannel,
} from '../../../core/flannel/exceeded-limits.ts';
import { isReadableLease } from '../../../core/flannel/lease.ts';
import {
  type DecodedSnapshot,
  formatEtcdPrefix,
  hasFlannelKeys,
} from '../../../core/flannel/snapshot.ts';
import { describeInvalidLeaseImpact } from '../../../core/flannel/unreadable-entry.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { routedBigips, type Site } from '../../../core/site/site.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { Condition } from '../log.ts';

/**
 * Reports etcd keys under `subnets/` that flannel cannot parse, which can break the whole pod network. `watch` never deletes such keys,
 * because the deletion must be coordinated with restarts of flanneld.
 */
export function checkUnreadableSubnetKeys({ leases, snapshot }: DecodedSnapshot): Condition[] {
  const unreadableLeases = leases.filter((lease) => !isReadableLease(lease));
  const [firstLease] = unreadableLeases;
  if (firstLease === undefined) return [];

  const names = unreadableLeases.filter(isRejectedByFlannel).map(({ name }) => name);
  if (names.length === 0) {
    const skippedNames = unreadableLeases.map(({ name }) => name);
    const message = `Cannot read ${truncatedList(skippedNames, 3)} under subnets/ in etcd`;
    const reason = describeLimitExceededByLease(firstLease) ?? '';
    return [{ about: CONDITION_KEYS.entries, message, reason }];
  }

  return [
    {
      about: CONDITION_KEYS.entries,
      message: `flannel cannot parse ${truncatedList(names, 3)} under subnets/ in etcd`,
      reason: `${describeInvalidLeaseImpact(snapshot.api)}.`,
      fix: advise`Run ${citeCommand('diff')} for instructions on removing the invalid keys.`,
    },
  ];
}

/**
 * Warns if the etcd prefix has no flannel keys, which usually means that it is mistyped. In static-routes mode, `watch` would otherwise find
 * no routes to write and report no problem.
 */
export function checkEmptyPrefix({ snapshot }: DecodedSnapshot, site: Site): Condition[] {
  if (hasFlannelKeys(snapshot) || routedBigips(site).length === 0) return [];

  return [
    {
      about: CONDITION_KEYS.emptyPrefix,
      message: `etcd has no flannel keys under ${formatEtcdPrefix(snapshot.prefix)}`,
      reason: 'No routes can be created without the subnet leases of the nodes.',
      fix: "Check that --prefix or etcd.prefix matches flanneld's --etcd-prefix, and check the etcd endpoints.",
      level: 'warn',
      isHarmless: true,
    },
  ];
}
