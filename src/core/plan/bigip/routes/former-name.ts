import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import type { Site } from '../../../site/site.ts';
import { findRouteSite, parseOwnerTag } from '../../../traffic/site-objects.ts';
import type { ProviderFilter } from '../../options.ts';

/**
 * Warns if no object on the BIG-IPs belongs to the site that `--adopt=NAME` names. This is not an
 * error, because the same is true after a successful rename, and the command must be repeatable.
 */
export function checkFormerSiteNameInUse(
  { bigips, formerName }: Site,
  observed: ObservedState,
  only: ProviderFilter,
): Finding[] {
  if (formerName === undefined) return [];

  const devices = bigips.flatMap(({ name }) => {
    const device = only(name) ? getObservedDevice(observed, name) : null;
    return device ? [{ name, sites: listSiteNames(device) }] : [];
  });
  if (devices.some(({ sites }) => sites.includes(formerName))) return [];

  return devices.map(({ name, sites }) => {
    const message = `--adopt=${quoteShellWord(formerName)} matches nothing. No object on the BIG-IP belongs to a site with that name.`;
    const hint =
      sites.length === 0
        ? 'No object on the BIG-IP has a site name in its description. To take over manually created routes, use --adopt without a name.'
        : `Site names in use: ${truncatedList(sites.map(quoteShellWord), 10)}.`;
    const fix = `This is expected if the site has already been renamed. Otherwise, check the spelling of the name. ${hint}`;
    return { ...liveWarning('adopt-no-match', undefined, message, fix), place: name };
  });
}

function listSiteNames({ routes, arp, fdb }: DeviceState): string[] {
  const names = [
    ...routes.flatMap((route) => findRouteSite(route) ?? []),
    ...[...arp, ...fdb].flatMap(({ description }) => parseOwnerTag(description) ?? []),
  ];
  return [...new Set(names)].sort();
}
