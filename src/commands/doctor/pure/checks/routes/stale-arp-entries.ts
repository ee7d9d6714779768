import { isReadableLeaseValue } from '../../../../../core/flannel/lease.ts';
import { createSubnetLookup } from '../../../../../core/leases/pod-placement.ts';
import { stripRouteDomainAndMask } from '../../../../../core/model/bigip/addresses.ts';
import { scopeToRouteDomain } from '../../../../../core/model/bigip/device-state.ts';
import { resolveDeviceNames } from '../../../../../core/site/route-domain.ts';
import { isReached } from '../../../../../core/traffic/routing/reachability.ts';
import { getResolver } from '../../../../../core/traffic/routing/resolver.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';

/**
 * Reports the ARP entries whose MAC is not the VTEP MAC of their node, unless the ARP check already has a result. A packet trace
 * stops at the first missing object, so it does not reach these entries while a node's FDB record is outdated too.
 */
export function reportStaleArpEntries(analysis: PathAnalysis, { report }: CheckContext): void {
  const { name } = analysis.bigip;
  const entries = listStaleArpEntries(analysis);
  if (entries.length === 0) return;

  const harmfulEntries = entries.filter(({ path }) => !isReached(path));
  if (harmfulEntries.length === 0) {
    const addresses = truncatedList(entries.map(({ address }) => address));
    const message = `${name}: the ARP entries for ${addresses} are stale, but traffic to the pods does not use them`;
    report.pass('bigip-arp', message, name);
    return;
  }

  const descriptions = harmfulEntries.map(
    ({ address, entry, nodeMac }) => `${address} (${entry.macAddress} instead of ${nodeMac})`,
  );
  const message = `${name} has ARP entries without the current VTEP MAC of their node: ${truncatedList(descriptions)}.`;
  report.warn('bigip-arp', { message, subjects: [name], isDefault: true });
}

export function listStaleArpEntries({
  bigip,
  device,
  paths,
}: Pick<Traffic, 'bigip' | 'device' | 'paths'>) {
  const findPath = createSubnetLookup(paths, ({ subnet }) => subnet);
  const { routeDomain } = resolveDeviceNames(bigip);
  const resolver = getResolver(device);
  return scopeToRouteDomain(device, routeDomain).arp.flatMap((entry) => {
    const address = stripRouteDomainAndMask(entry.ipAddress);
    const path = findPath(address);
    if (path === undefined || !isReadableLeaseValue(path.lease.value)) return [];
    const { vtepMAC, vtepMACv6 } = path.lease.value;
    const nodeMac = path.subnet.family === 6 ? vtepMACv6 : vtepMAC;
    const fault = nodeMac && resolver.findPodEntryFault(address, routeDomain, nodeMac);
    return fault ? { address, entry, nodeMac, path } : [];
  });
}
