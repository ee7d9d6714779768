// A command may claim only what it has compared. A job that can omit some of its targets therefore reports its coverage, and the
// plan's summary then names the omitted targets instead of saying that everything matches.

import { storesSubnetsInKubernetes } from '../core/leases/leases.ts';
import type { Coverage, SkippedTarget } from '../core/model/coverage.ts';
import { type Site, vxlanBigips } from '../core/site/site.ts';
import {
  EXCLUDED_PROVIDER,
  findProviderSlot,
  getUnusableKubeconfig,
  type ProviderAccess,
} from './providers.ts';

/** Sorts targets by whether the command compares them. A provider that is read only to plan the others is not compared. */
export function assessCoverage(targets: readonly string[], access: ProviderAccess): Coverage {
  const compared: string[] = [];
  const excluded: string[] = [];
  const skipped: SkippedTarget[] = [];
  for (const target of targets) {
    const slot = findProviderSlot(access, target) ?? EXCLUDED_PROVIDER;
    if (!('skipped' in slot)) {
      if (slot.role === 'write') compared.push(target);
      else excluded.push(target);
    } else if (slot === EXCLUDED_PROVIDER) {
      excluded.push(target);
    } else {
      const reason = 'unusableKubeconfig' in slot ? 'the kubeconfig is unusable' : slot.skipped;
      skipped.push({ target, reason });
    }
  }
  return { compared, excluded, skipped };
}

/** Lists the targets that must all be compared to show that the live state matches a site file. */
export function listSiteTargets(site: Site, access: ProviderAccess): string[] {
  return [
    ...(storesSubnetsInKubernetes(site) ? [] : ['etcd']),
    ...site.bigips.map(({ name }) => name),
    ...(hasDesiredStateOnNodes(site, access) ? ['nodes'] : []),
  ];
}

/** Returns whether a site has placeholder Nodes or Node annotations. CIS needs the annotations even if no kubeconfig is set. */
function hasDesiredStateOnNodes(site: Site, access: ProviderAccess): boolean {
  const tunnelBigips = vxlanBigips(site);
  if (storesSubnetsInKubernetes(site)) return tunnelBigips.length > 0;

  const usesOnlyStaticRoutes = site.bigips.length > 0 && tunnelBigips.length === 0;
  if (usesOnlyStaticRoutes) return false;

  const { kubeconfig, context } = site.kubernetes;
  const clusterSources = [
    kubeconfig,
    context,
    access.nodes.provider,
    getUnusableKubeconfig(access),
  ];
  return clusterSources.some(Boolean) || tunnelBigips.some(({ cis }) => cis);
}
