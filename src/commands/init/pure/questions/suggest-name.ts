import { listLeaseNodeIps } from '../../../../core/leases/node-addresses.ts';
import type { InitFacts } from '../answers.ts';
import { listNodeLeases } from '../node-addresses.ts';

/**
 * Suggests a different site name if the routes on the BIG-IPs show a conflict. Each route records
 * the name of the site that owns it. If this cluster already has routes under another name, that
 * name is suggested. If another cluster uses the name, an unused name is suggested.
 *
 * @returns the suggested name and the reason for it, or null if no conflict was detected
 */
export function suggestOtherSiteName(
  name: string,
  facts: InitFacts,
): { readonly initial: string; readonly warning: string } | null {
  const nodeAddresses = new Set(listNodeLeases(facts).flatMap(listLeaseNodeIps));
  const sites = [...facts.bigipsByUrl.values()].flatMap((bigip) => bigip.sites);
  const sitesOfThisCluster = sites.filter(({ nodes }) =>
    nodes.some((address) => nodeAddresses.has(address)),
  );
  if (nodeAddresses.size === 0 || sitesOfThisCluster.some((site) => site.name === name)) {
    return null;
  }

  const [existingSite] = sitesOfThisCluster;
  if (existingSite) {
    const warning = `The BIG-IP already has routes to this cluster's nodes, owned by a site named ${existingSite.name}. Use that site name to keep managing those routes.`;
    return { initial: existingSite.name, warning };
  }

  const usedNames = new Set(sites.map((site) => site.name));
  if (!usedNames.has(name)) return null;
  let suffix = 2;
  while (usedNames.has(`${name}-${suffix}`)) suffix++;
  const warning = `The BIG-IP has routes to another cluster's nodes, owned by a site named ${name}. This site needs a different name.`;
  return { initial: `${name}-${suffix}`, warning };
}
