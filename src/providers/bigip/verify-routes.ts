import { getPartition } from '../../core/model/bigip/full-paths.ts';
import type { Named, StaticRoute } from '../../core/model/bigip/objects.ts';
import type { DeviceClient } from './client.ts';
import { DeviceError } from './errors.ts';
import { parseRestRoute } from './objects.ts';
import { objectUrl } from './urls.ts';

/**
 * Checks that routes exist with their expected gateways. Call it before deleting a route whose traffic they are to take over.
 *
 * @throws DeviceError of kind `conflict` if one of them is missing or has another gateway
 */
export async function verifyRoutes(
  client: DeviceClient,
  routes: readonly Named<StaticRoute>[],
): Promise<void> {
  for (const { path, network, gateway } of routes) {
    const body = await client.get(objectUrl('route', path));
    const defaultDomain = await client.defaultRouteDomain(getPartition(path));
    if (body !== null && parseRestRoute(body, defaultDomain).gateway === gateway) continue;

    throw new DeviceError(
      'conflict',
      `The route ${path} on the BIG-IP at ${client.host} is missing or was changed, so it cannot replace the old route for the traffic to ${network}. The BIG-IP may have reloaded its configuration.`,
      { fix: 'Run the same command again.' },
    );
  }
}
