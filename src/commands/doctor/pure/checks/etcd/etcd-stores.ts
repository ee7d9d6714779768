import { type DecodedSnapshot, hasFlannelKeys } from '../../../../../core/flannel/snapshot.ts';
import { filterNodeLeases, findBigipForLease } from '../../../../../core/leases/bigip-lease.ts';
import { checkStoresAgree } from '../../../../../core/leases/etcd/other-store.ts';
import { formatLeaseArgument } from '../../../../../core/leases/rules.ts';
import { advise, citeCommand, ifSiteFile } from '../../../../../core/model/advice.ts';
import type { Plan } from '../../../../../core/model/change.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_CHECKS, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { createNonDisruptiveFix, suggestApply } from '../../fixes/remediation.ts';
import { areExpectedLeasesMissing } from '../../scope.ts';
import { ETCD_STORE_BY_FLANNEL_VERSION } from './etcd-prefix.ts';

/** Checks that flanneld uses the selected etcd store (v2 or v3), and that the other store has no stray keys. */
export function checkEtcdV2AndV3Stores(
  selectedStore: DecodedSnapshot,
  otherStore: DecodedSnapshot | null,
  plan: Plan,
  context: CheckContext,
): void {
  const { site, report } = context;
  const { bigips } = site;
  const { api } = selectedStore.snapshot;
  const hasNodes = filterNodeLeases(selectedStore.leases, bigips).length > 0;
  if (otherStore === null || !hasFlannelKeys(otherStore.snapshot)) {
    if (hasNodes) report.pass('etcd-store', `Node leases are in the ${api} store`);
    else
      report.inconclusive('etcd-store', {
        message: 'Cannot tell whether flanneld uses etcd v2 or v3, because no node has a lease',
      });
    return;
  }

  const otherApi = otherStore.snapshot.api;
  const otherStoreHasNodes = filterNodeLeases(otherStore.leases, bigips).length > 0;
  if (otherStoreHasNodes && !hasNodes) {
    report.problem('etcd-store', {
      impact: [...BREAKS_CHECKS, ...MAY_BREAK_ALL_PATHS],
      message: `flannel-bigip is using the etcd ${api} store, but flanneld stores the node leases in the ${otherApi} store.`,
      remediation: createNonDisruptiveFix(citeCommand('doctor', '--etcd-api', otherApi)),
      advice: advise`${ifSiteFile(`Set etcd.api: ${otherApi} in the site file. `)}${ETCD_STORE_BY_FLANNEL_VERSION}`,
    });
    return;
  }

  checkKeysInOtherStore(selectedStore, otherStore, plan, context);
}

function checkKeysInOtherStore(
  selectedStore: DecodedSnapshot,
  otherStore: DecodedSnapshot,
  plan: Plan,
  { site, report }: CheckContext,
): void {
  const { bigips } = site;
  const { api } = selectedStore.snapshot;
  const { api: otherApi } = otherStore.snapshot;
  const otherStoreHasNodes = filterNodeLeases(otherStore.leases, bigips).length > 0;
  const strayLeases = otherStore.leases.filter((lease) => findBigipForLease(lease, bigips));
  // Nodes that still use the other store also need the BIG-IP's lease in that store.
  const canRemove = strayLeases.length > 0 && !otherStoreHasNodes;
  const removeCommands = canRemove
    ? [citeCommand('remove', ...strayLeases.map(formatLeaseArgument), '--etcd-api', otherApi)]
    : [];

  const onlyInOtherStore = strayLeases.filter(
    ({ name }) => !selectedStore.leases.some((lease) => lease.name === name),
  );
  if (onlyInOtherStore.length > 0) {
    const { remediation, advice = ETCD_STORE_BY_FLANNEL_VERSION } = suggestApply(plan);
    report.problem('etcd-store', {
      message: `The BIG-IP lease ${truncatedList(strayLeases.map(({ name }) => name))} is in the etcd ${otherApi} store. Nodes cannot see it, because flanneld uses ${api}.`,
      subjects: onlyInOtherStore.flatMap((lease) => findBigipForLease(lease, bigips)?.name ?? []),
      remediation: remediation && {
        ...remediation,
        commands: [...remediation.commands, ...removeCommands],
      },
      advice,
      impact: MAY_BREAK_ALL_PATHS,
    });
    return;
  }

  const [disagreement] = checkStoresAgree(selectedStore, otherStore, site);
  if (disagreement) {
    report.planFinding('etcd-store', disagreement, { impact: MAY_BREAK_ALL_PATHS });
    return;
  }
  // During a migration, both stores have all keys on purpose.
  if (otherStore.snapshot.config !== null && !areExpectedLeasesMissing(selectedStore, site)) {
    report.pass(
      'etcd-store',
      `Node leases are in the ${api} store. The ${otherApi} store also has flannel's keys`,
    );
    return;
  }

  const upgradeNote =
    otherApi === 'v2'
      ? ' etcd 3.6 does not start while the v2 store has keys (see `etcdutl check v2store`).'
      : '';
  report.warn('etcd-store', {
    message: `flanneld uses the etcd ${api} store, but the ${otherApi} store also has flannel keys.${upgradeNote}`,
    ...(canRemove ? { remediation: createNonDisruptiveFix(...removeCommands) } : {}),
    advice: advise`When no flanneld uses the ${otherApi} store any more, run ${citeCommand('migrate', '--retire', otherApi)} to delete those keys.`,
  });
}
