/** What else a production site has besides its applications. None of it may change the verdict. */

import { shutDown } from './faults.ts';
import {
  type Bystander,
  findNodeOfAddress,
  formatNodeIP,
  formatPodIP,
  type World,
} from './world.ts';

const DRAINED_NODE = 30;

const ADDERS = {
  /** Its CIS has a Service of the same name, and a pool without members. */
  'other-cluster': ({ bystanders }) =>
    bystanders.push(
      buildPool('/other/Shared/web_80_shop', { '10.42.1.5': 'up', '10.42.2.5': 'down' }, [
        { network: '10.42.1.0/24', gateway: '10.1.10.201' },
      ]),
      buildPool('/other/Shared/api_80_shop', {}),
      buildPool('/other/Shared/cart_80_shop', { '10.1.10.201': 'down', '10.1.10.202': 'down' }),
    ),
  'other-cluster-in-same-cidr': ({ bystanders }) =>
    bystanders.push(
      buildPool('/twin/Shared/web_80_shop', { '10.244.200.5': 'down', '10.244.200.6': 'down' }, [
        { network: '10.244.200.0/24', gateway: '10.1.10.203' },
      ]),
    ),
  'other-cluster-in-route-domain': ({ bystanders }) =>
    bystanders.push(
      buildPool('/tenant/Shared/web_80_shop', { '10.244.11.10%7': 'down', '10.244.12.9%7': 'up' }, [
        { network: '10.244.11.0%7/24', gateway: '10.7.0.11%7' },
        { network: '10.244.12.0%7/24', gateway: '10.7.0.12%7' },
      ]),
    ),
  'virtual-machines': ({ bystanders }) =>
    bystanders.push(
      buildPool('/Common/intranet', { '10.1.10.210': 'up', '10.1.10.211': null }),
      buildPool('/Common/mail', { '192.168.5.5': 'down' }),
    ),
  /** Only the EndpointSlices show that the members of such a pool are no pods. */
  'retired-pools': ({ bystanders, setup }) => {
    if (!setup.canReadSlices) return;
    const pools = [
      buildPool('/Common/old-shop', { [formatPodIP(11, 250)]: 'down', '10.244.12.250': 'down' }),
      buildPool('/Common/old-blog', { [formatPodIP(12, 251)]: null }),
      buildPool('/Common/old-node-ports', { [formatNodeIP(11)]: 'down' }),
    ];
    bystanders.push(...pools.map((pool) => ({ ...pool, hasVirtualServer: false })));
  },
  /** A pool with a monitor keeps the node's port as a member that is down, unless the pool no longer follows the nodes. */
  'drained-node': (world) => {
    const node = { id: DRAINED_NODE, isRunning: true, isReady: true };
    world.nodes.push(node);
    shutDown(world, node);
    for (const { exposure, hasMonitor, members } of world.applications) {
      const [sibling] = members;
      if (sibling && findNodeOfAddress(world, sibling.address) && exposure !== 'pods' && hasMonitor)
        members.push({ ...sibling, address: formatNodeIP(node.id) });
    }
  },
} satisfies Record<string, (world: World) => unknown>;

export type Addition = keyof typeof ADDERS;

export const ADDITIONS = Object.keys(ADDERS) as Addition[];

export function withAdditions(world: World, additions: readonly Addition[]): World {
  const copy = structuredClone(world);
  for (const addition of additions) ADDERS[addition](copy);
  return copy;
}

function buildPool(
  pool: string,
  resultByAddress: Record<string, Bystander['members'][number]['monitored']>,
  routes: Bystander['routes'] = [],
): Bystander {
  const members = Object.entries(resultByAddress).map(([address, monitored]) => ({
    address,
    monitored,
  }));
  return { pool, hasVirtualServer: true, members, routes };
}
