import { listsOldAddress } from '../../leases/replaced-addresses.ts';
import { RESOURCE_KINDS } from '../../model/bigip/kinds.ts';
import type { Change } from '../../model/change.ts';
import { filterDeviceChanges, isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { planApply } from '../apply.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import { simulateKeyChanges } from './etcd/run-rollback.ts';
import { recordReplacedAddresses } from './replaced-lists.ts';

/** Adds a warning if the next `apply` would revert the rollback, because the site file still declares the rolled-back state. */
export function warnIfStillDeclared(plan: Plan, site: Site | null, observed: ObservedState): Plan {
  if (site === null || plan.changes.length === 0 || !wouldApplyUndoRollback(plan, site, observed))
    return plan;
  const { changes } = recordReplacedAddresses(plan, observed);
  return { ...plan, findings: [...plan.findings, createStillInSiteFileWarning(changes)] };
}

function wouldApplyUndoRollback({ changes }: Plan, site: Site, observed: ObservedState): boolean {
  if (changes.some(({ kind }) => kind === 'node')) return true;

  const bigipsAfter = [...observed.bigips].map(([name, result]): [string, typeof result] => {
    if (result.state !== 'read') return [name, result];
    const device = simulateChanges(result.value.device, filterDeviceChanges(changes, name));
    return [name, { ...result, value: { device, unsaved: null } }];
  });
  const { etcd } = observed;
  const keyChanges = changes.filter(isEtcdChange);
  const etcdAfter =
    etcd.state === 'read'
      ? { ...etcd, value: { ...etcd.value, keys: simulateKeyChanges(etcd.value.keys, keyChanges) } }
      : etcd;

  const observedAfter = { ...observed, etcd: etcdAfter, bigips: new Map(bigipsAfter) };
  const changedProviders = new Set(changes.map(({ place }) => place));
  const { changes: nextChanges } = planApply(site, observedAfter, (name) =>
    changedProviders.has(name),
  );
  return nextChanges.length > 0;
}

/** `watch` changes no tunnel, and brings back no listed address. */
function wouldWatchUndo(change: Change): boolean {
  if (change.kind === 'device') return RESOURCE_KINDS[change.target].followsNodes;
  return !listsOldAddress(change);
}

function createStillInSiteFileWarning(changes: readonly Change[]): Finding {
  const cause = 'The site file still declares the changes that are being rolled back.';
  const replacesAddress = changes.some(listsOldAddress);
  if (replacesAddress && !changes.some(wouldWatchUndo)) {
    const message = `${cause} The next \`apply\` would make them again. A running \`watch\` keeps the restored addresses.`;
    const fix =
      'After the rollback, make the site file match the restored lease or Node, and give that file to `watch`. A recreated tunnel may have a new MAC.';
    return liveWarning('still-declared', undefined, message, fix);
  }

  const exception = replacesAddress
    ? " Only a BIG-IP's restored IP and MAC are safe from `watch`."
    : '';
  const message = `${cause} The next \`apply\`, or a running \`watch\`, will make them again.${exception}`;
  const fix =
    'Before you roll back, stop `watch` or remove these changes from its site file. If `watch` runs as a systemd service, it reads /etc/flannel-bigip/site.yaml. If it runs from the Helm chart, set the value paused to true.';
  return liveWarning('still-declared', undefined, message, fix);
}
