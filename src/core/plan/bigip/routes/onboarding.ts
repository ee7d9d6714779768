// F5's Declarative Onboarding deletes the network objects that its declaration does not contain, including those of flannel-bigip.

import { advise, citeCommand } from '../../../model/advice.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { LOCAL_FOLDER } from '../../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { type BigIp, canRunWatch, hasPodRoutes, type Site } from '../../../site/site.ts';
import { suggestPartitionEdit } from '../../../site/snippets.ts';

/** Creates a BIG-IP folder that neither F5 Declarative Onboarding nor ConfigSync touches. */
const CREATE_FOLDER_COMMAND =
  'tmsh create sys folder /flannel device-group none traffic-group /Common/traffic-group-local-only';

/** The folders in which F5 Declarative Onboarding deletes every network object that its declaration does not contain. */
const CLEARED_FOLDERS = ['/Common', LOCAL_FOLDER];

function usesPartitionThatOnboardingClears(bigip: BigIp): boolean {
  return CLEARED_FOLDERS.includes(`/${resolveDeviceNames(bigip).partition}`);
}

/** Names the site's objects that F5 Declarative Onboarding would delete from a BIG-IP, if it were installed. */
export function listObjectsDeletedByOnboarding(bigip: BigIp): string[] {
  const isCleared = usesPartitionThatOnboardingClears(bigip);
  const hasTunnel = bigip.mode === 'vxlan';
  return [
    ...(hasTunnel && isCleared ? ['the tunnel'] : []),
    // In VXLAN mode, routes ignore `management.partition`, so they are always in a folder that Declarative Onboarding clears.
    ...(hasPodRoutes(bigip) && (hasTunnel || isCleared) ? ['the routes'] : []),
  ];
}

/** Warns if Declarative Onboarding is installed on a BIG-IP, and its next declaration would delete the site's tunnel or routes. */
export function checkDeclarativeOnboarding(
  bigip: BigIp,
  { hasOnboarding = false, tunnel }: DeviceState,
  site: Site,
): Finding[] {
  const objects = listObjectsDeletedByOnboarding(bigip);
  if (!hasOnboarding || objects.length === 0) return [];
  const message = `F5 Declarative Onboarding is installed on ${bigip.name}. Every declaration that is posted to it deletes ${objects.join(' and ')} of this site.`;
  // Source for what a declaration deletes: F5's `f5-declarative-onboarding` repository.
  return [
    liveWarning('onboarding-deletes', undefined, message, adviseOnOnboarding(bigip, tunnel, site)),
  ];
}

function adviseOnOnboarding(bigip: BigIp, existingTunnel: DeviceState['tunnel'], site: Site) {
  if (!usesPartitionThatOnboardingClears(bigip))
    return canRunWatch(site)
      ? advise`Run ${citeCommand('watch')} as a service, so that deleted routes are recreated automatically.`
      : advise`Run ${citeCommand('apply')} after each run of Declarative Onboarding.`;
  if (bigip.mode === 'vxlan' && existingTunnel) {
    return advise`Run ${citeCommand('apply')} after each run of Declarative Onboarding. On a new BIG-IP, protect the tunnel by creating it in a separate folder (management.partition).`;
  }
  return advise`Use a separate BIG-IP folder, which Declarative Onboarding does not clear. Create the folder on each unit:\n  ${CREATE_FOLDER_COMMAND}\n${suggestPartitionEdit(bigip, 'flannel')} Then run ${citeCommand('apply')}.`;
}
