import { type DeviceState, scopeToRouteDomain } from '../model/bigip/device-state.ts';
import { DEFAULT_DEVICE_NAMES, type DeviceNames, type Site, type TunnelBigIp } from './site.ts';

/**
 * Returns the route domain of a BIG-IP. The site file may omit it, so `site` must already include the settings that were read from
 * the BIG-IPs.
 */
export function getRouteDomain(site: Site, bigipName: string): number {
  const bigip = site.bigips.find(({ name }) => name === bigipName);
  return bigip?.names.routeDomain ?? DEFAULT_DEVICE_NAMES.routeDomain;
}

/**
 * Filters a BIG-IP's state to the site's route domain. Pool members and addresses in other route
 * domains belong to other clusters.
 */
export function scopeToSite(device: DeviceState, site: Site, bigipName: string): DeviceState {
  return scopeToRouteDomain(device, getRouteDomain(site, bigipName));
}

/** Returns the partition, route domain and object names of a BIG-IP, with defaults for those that the site file omits. */
export function resolveDeviceNames({ names }: Pick<TunnelBigIp, 'names'>): DeviceNames {
  return { ...DEFAULT_DEVICE_NAMES, ...names };
}
