/** Derives the pools and virtual servers that a BIG-IP shows to an account. */

import type { DeviceState } from '../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../src/core/model/bigip/objects.ts';
import { runMonitor } from './requests.ts';
import {
  type Bystander,
  TARGET_PORT,
  type Unit,
  type World,
  type WorldApplication,
} from './world.ts';

export const BIGIP_DENIAL = 'The BIG-IP denied the request.';

export function observePools(world: World, unit: Unit): Partial<DeviceState> {
  const { bigipAccess } = world.setup;
  const isVisible = ({ pool }: { pool: string }) =>
    bigipAccess !== 'only-common' || pool.startsWith('/Common/');
  const applications = world.applications.filter(({ isDeployed }) => isDeployed).filter(isVisible);
  const bystanders = world.bystanders.filter(isVisible);

  const members = [
    ...applications.flatMap((application) => observeMembers(world, unit, application)),
    ...bystanders.flatMap((bystander) =>
      bystander.members.map((member) => ({ ...member, pool: bystander.pool, port: TARGET_PORT })),
    ),
  ];
  const emptyPools = [...applications, ...bystanders]
    .map(({ pool }) => pool)
    .filter((pool) => !members.some((member) => member.pool === pool));
  const pools = { members, emptyPools, policies: [] };
  const virtualServers = observeVirtualServers(applications, bystanders);

  switch (bigipAccess) {
    case 'everything':
      return { ...pools, ...virtualServers };
    case 'only-common':
      return {
        ...pools,
        ...virtualServers,
        partitionAccess: { partitions: ['Common'], isLimited: true },
      };
    case 'no-pools':
      return { ...virtualServers, unreadParts: [{ part: 'pools', reason: BIGIP_DENIAL }] };
    case 'no-virtual-servers':
      return { ...pools, unreadParts: [{ part: 'virtual-servers', reason: BIGIP_DENIAL }] };
  }
}

function observeMembers(world: World, unit: Unit, application: WorldApplication): PoolMember[] {
  const { pool, sharedWith, hasMonitor, hasIcmpMonitor } = application;
  const members = application.members.map(
    (member): PoolMember => ({
      pool,
      address: member.address,
      port: member.port,
      monitored: runMonitor(world, unit, application, member),
      ...(hasIcmpMonitor && { hasIcmpMonitor }),
      ...(member.session === 'disabled' && { isDisabled: true }),
      ...(member.session === 'forced-offline' && { isForcedOffline: true }),
    }),
  );
  if (sharedWith === 'other-cluster')
    members.push({
      pool,
      address: '10.43.1.5',
      port: TARGET_PORT,
      monitored: hasMonitor || hasIcmpMonitor ? 'up' : null,
    });
  return members;
}

function observeVirtualServers(
  applications: readonly WorldApplication[],
  bystanders: readonly Bystander[],
): Partial<DeviceState> {
  const ownServers = applications.flatMap((application) => {
    const { pool, hasSnat, isEnabled, isSelectedByIrule, sharedWith, virtualAddress } = application;
    const ports = sharedWith === 'second-virtual-server' ? [80, 8443] : [80];
    return ports.map((port) => ({
      hasSnat,
      path: `${pool}_vs_${port}`,
      pool: isSelectedByIrule ? null : pool,
      destination: `${virtualAddress}:${port}`,
      protocol: 'tcp',
      rules: isSelectedByIrule ? ['/Common/select-pool'] : [],
      ...(!isEnabled && { isDisabled: true as const }),
    }));
  });
  const otherServers = bystanders
    .filter(({ hasVirtualServer }) => hasVirtualServer)
    .map(({ pool }, index) => ({
      hasSnat: true,
      path: `${pool}_vs`,
      pool,
      destination: `10.2.2.${index + 1}:443`,
      protocol: 'tcp',
      rules: [],
    }));

  const servers = [...ownServers, ...otherServers];
  return {
    automap: servers.flatMap(({ hasSnat, ...server }) =>
      hasSnat ? { ...server, trafficGroup: '/Common/traffic-group-1' } : [],
    ),
    otherVirtuals: servers.flatMap(({ hasSnat, ...server }) =>
      hasSnat ? [] : { ...server, snatPool: null },
    ),
  };
}
