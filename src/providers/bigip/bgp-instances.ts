// BGP that is set up under `net routing bgp`, as F5 Declarative Onboarding does, is not among the protocols that a route domain lists.

import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import { mayNeedBgpInstances } from '../../core/plan/bigip/first-route-risks.ts';
import type { Site } from '../../core/site/site.ts';
import type { DeviceReader } from './client.ts';
import { ignoreDeviceError } from './errors.ts';
import { getCollectionItems, getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { BGP_INSTANCES_URL } from './urls.ts';

/**
 * Sets `hasBgpInstance` if the site's route domain has one. The request is sent only if the risk of the site's first routes may depend on
 * the reply. If it fails, it is not repeated, and the device is returned as it is.
 */
export async function addBgpInstanceIfNeeded(
  client: DeviceReader,
  device: DeviceState,
  site: Pick<Site, 'name'>,
  routeDomain: number,
): Promise<DeviceState> {
  if (!mayNeedBgpInstances(device, site, routeDomain)) return device;

  const reply = await client.get(BGP_INSTANCES_URL, { isOptional: true }).catch(ignoreDeviceError);
  const routeDomainPath =
    device.routeDomainVlans?.find(({ id }) => id === routeDomain)?.path ?? `/Common/${routeDomain}`;
  const hasInstance = getCollectionItems(reply).map(getRouteDomainPath).includes(routeDomainPath);
  return hasInstance ? { ...device, hasBgpInstance: true } : device;
}

/** An instance that names no route domain runs in route domain 0. */
function getRouteDomainPath(instance: RestObject): string {
  return getStringField(instance, 'routeDomain') || '/Common/0';
}
