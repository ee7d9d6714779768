import { ownValue } from '../../util/json-object.ts';
import { addressToString } from '../../util/net/address.ts';
import { parseRouteDomain, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { type BigIp, DEFAULT_DEVICE_NAMES, listBigipPublicIPs, type Site } from '../site/site.ts';
import { resolveSubnetsWithMisaddressedNodes } from './misaddressed-node.ts';
import { adoptUnmanagedConfigFromEtcd } from './unmanaged-config.ts';

/**
 * Completes a site with values from the observed state: the subnets that Kubernetes allocated to BIG-IPs, the BIG-IPs' route
 * domains, and the network config in etcd if `etcd.manageConfig` is false.
 */
export function resolveSite(
  site: Site,
  observed: Pick<ObservedState, 'etcd' | 'nodes' | 'bigips'>,
): Site {
  const siteWithSubnets = resolveSubnetsWithMisaddressedNodes(site, observed);
  const bigips = siteWithSubnets.bigips.map((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    return device === null ? bigip : resolveRouteDomain(bigip, device);
  });
  return adoptUnmanagedConfigFromEtcd({ ...siteWithSubnets, bigips }, observed.etcd);
}

/**
 * Fills in a BIG-IP's route domain if the site file omits it. The first of these that applies is used:
 *
 * 1. The route domain of the existing tunnel, so that the tunnel does not have to be recreated.
 * 2. The route domain of a self IP that equals the public IP. Among several, the partition's default is preferred.
 * 3. The partition's default route domain.
 */
export function resolveRouteDomain<B extends BigIp>(bigip: B, device: DeviceState): B {
  const { names } = bigip;
  if (names.routeDomain !== undefined) return bigip;

  const { partition = DEFAULT_DEVICE_NAMES.partition } = names;
  const partitionDefault = ownValue(device.routeDomains, partition) ?? 0;
  const publicIPs = listBigipPublicIPs(bigip).map(addressToString);
  const listPublicIpDomains = (addresses: readonly string[]) =>
    addresses
      .filter((address) => publicIPs.includes(stripRouteDomainAndMask(address)))
      .map(parseRouteDomain);

  const tunnel = bigip.mode === 'vxlan' ? device.tunnel : null;
  const [tunnelDomain] = listPublicIpDomains(tunnel ? [tunnel.localAddress] : []);
  const selfIpDomains = listPublicIpDomains(device.selfIps.map(({ address }) => address));
  const selfIpDomain = selfIpDomains.includes(partitionDefault)
    ? partitionDefault
    : selfIpDomains[0];

  const routeDomain = tunnelDomain ?? selfIpDomain ?? partitionDefault;
  return { ...bigip, names: { ...names, routeDomain } };
}
