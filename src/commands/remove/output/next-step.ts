import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { getParentFolder } from '../../../core/model/bigip/full-paths.ts';
import { LOCAL_FOLDER } from '../../../core/model/bigip/objects.ts';
import type { Change } from '../../../core/model/change.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import type { BigIp, Site } from '../../../core/site/site.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';

export function joinBigipNames(bigips: readonly BigIp[]): string {
  return bigips.map(({ name }) => name).join(' and ');
}

/** Suggests deleting removed BIG-IPs from the site file, so that their objects are not recreated. */
export function suggestDeletingBigipsFromSiteFile(
  bigips: readonly BigIp[],
  siteFile: string | null,
  runtime: Runtime,
): void {
  if (siteFile === null || bigips.length === 0) return;
  const explanation =
    'also from /etc/flannel-bigip/site.yaml, because a running watch service would recreate the objects';
  printNextStep(runtime, 'table', `delete ${joinBigipNames(bigips)} from ${siteFile}`, explanation);
}

/** Explains why `remove` has nothing to delete for the requested BIG-IPs. */
export function explainNothingToRemove(
  bigips: readonly BigIp[],
  isSelected: ProviderFilter,
  site: Site | null,
): string {
  const managedBigips = bigips.filter(
    ({ name, management }) => management !== null && isSelected(name),
  );
  if (managedBigips.length === 0) {
    const usesEtcd = site === null || !storesSubnetsInKubernetes(site);
    return usesEtcd ? 'The lease does not exist.' : 'There is nothing to remove from the cluster.';
  }
  return `${joinBigipNames(managedBigips)} ${managedBigips.length > 1 ? 'have' : 'has'} no objects that belong to this site.`;
}

/** Tells the user on which BIG-IPs the /LOCAL_ONLY folder remains after its last route was removed. */
export function printEmptyFolderNote(
  deletions: readonly Change[],
  observed: ObservedState | null,
  { stdout, env }: Runtime,
): void {
  const isInLocalFolder = (path: string) => getParentFolder(path) === LOCAL_FOLDER;
  const affectedBigips = new Set(
    deletions.filter(({ object }) => isInLocalFolder(object)).map((change) => change.place),
  );
  const bigipsWithEmptyFolder = [...affectedBigips].filter((name) => {
    const device = observed && getObservedDevice(observed, name);
    return device !== null && !device.routes.some(({ path }) => isInLocalFolder(path));
  });
  if (bigipsWithEmptyFolder.length === 0) return;

  const note = `The folder ${LOCAL_FOLDER} was not deleted from ${bigipsWithEmptyFolder.join(' and ')}, because other objects may use it.`;
  writeWrapped(stdout, note, env);
}
