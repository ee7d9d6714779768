import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { OptionalPart } from '../../../core/model/bigip/restricted-access.ts';
import type { SkippedTarget } from '../../../core/model/coverage.ts';
import {
  getObservedDevice,
  type ObservedState,
  type ReadResult,
} from '../../../core/model/state.ts';
import { type Site, vxlanBigips } from '../../../core/site/site.ts';
import { hasIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';

/** The optional parts of a BIG-IP without which its routes or its tunnel cannot be fully compared. */
const COMPARED_PART_NAMES: Partial<Record<OptionalPart, string>> = {
  'sync-settings': 'ConfigSync settings',
  'tunnel-sync': 'ConfigSync setting for tunnels',
  'tunnel-objects': 'ARP entries or VXLAN profile',
};

/** Lists what was not compared with the site file. A system that the site does not need is left out. */
export function listSkippedTargets(site: Site, observed: ObservedState): SkippedTarget[] {
  const resultsByName: [string, ReadResult<unknown>][] = [...observed.bigips];
  if (storesSubnetsInKubernetes(site)) {
    resultsByName.push(['Nodes', observed.nodes]);
  } else {
    resultsByName.push(['etcd', observed.etcd]);
    const needsAnnotations = vxlanBigips(site).some(({ cis }) => cis);
    if (needsAnnotations) resultsByName.push(['Node annotations', observed.nodes]);
  }

  const skippedSystems = resultsByName.flatMap(([name, result]) =>
    result.state === 'skipped' ? { target: name, reason: result.why } : [],
  );
  return [
    ...skippedSystems,
    ...listUnreadTunnelMacs(site, observed),
    ...listDeniedParts(site, observed),
  ];
}

function listUnreadTunnelMacs(site: Site, observed: ObservedState): SkippedTarget[] {
  return vxlanBigips(site).flatMap(({ name, ipv4 }) => {
    const device = getObservedDevice(observed, name);
    const target = `${name}'s tunnel MAC`;
    if (device && hasIdleTunnel(device))
      return { target, reason: 'Only the active unit shows the MAC for a floating address' };

    const isUnread = ipv4.vtepMAC === null && device?.tunnel && !device.mac;
    return isUnread ? { target, reason: 'Reading it requires the Administrator role' } : [];
  });
}

function listDeniedParts(site: Site, observed: ObservedState): SkippedTarget[] {
  return site.bigips.flatMap(({ name }) => {
    const unreadParts = getObservedDevice(observed, name)?.unreadParts ?? [];
    return Object.entries(COMPARED_PART_NAMES).flatMap(([comparedPart, partName]) => {
      const denial = unreadParts.find(({ part }) => part === comparedPart);
      return denial ? { target: `${name}'s ${partName}`, reason: denial.reason } : [];
    });
  });
}
