/** Derives the pools and virtual servers that a BIG-IP shows to an account. */

import type { DeviceState } from '../../../src/core/model/bigip/device-state.ts';
import type { Monitor, PoolMember } from '../../../src/core/model/bigip/objects.ts';
import { runMonitors } from './requests.ts';
import {
  type Bystander,
  TARGET_PORT,
  type Unit,
  type World,
  type WorldApplication,
} from './world.ts';

export const BIGIP_DENIAL = 'The BIG-IP denied the request.';

/** It has no receive string, so it stays up with any reply. */
export const HTTP_MONITOR: Monitor = { path: '/Common/http', type: 'http', needsReply: false };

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
  const pools = { members, emptyPools, policies: [], ...observeMonitors(applications) };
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

function listMonitors(application: WorldApplication): Monitor[] {
  return [
    application.hasMonitor && HTTP_MONITOR,
    application.hasIcmpMonitor && { path: '/Common/gateway_icmp', type: 'gateway-icmp' },
    application.hasInbandMonitor && { path: '/Common/inband', type: 'inband' },
  ].filter((monitor) => monitor !== false);
}

function observeMonitors(applications: readonly WorldApplication[]): Partial<DeviceState> {
  const monitors = applications.flatMap(listMonitors);
  const monitorRules = applications.map((application) => ({
    pool: application.pool,
    monitors: listMonitors(application).map(({ path }) => path),
  }));
  return {
    monitors: [...new Map(monitors.map((monitor) => [monitor.path, monitor])).values()],
    monitorRules: monitorRules.filter((rule) => rule.monitors.length > 0),
  };
}

function observeMembers(world: World, unit: Unit, application: WorldApplication): PoolMember[] {
  const { pool, sharedWith } = application;
  const members = application.members.map(
    (member): PoolMember => ({
      pool,
      address: member.address,
      port: member.port,
      monitored: runMonitors(world, unit, application, member),
      ...(member.session === 'disabled' && { isDisabled: true }),
      ...(member.session === 'forced-offline' && { isForcedOffline: true }),
    }),
  );
  if (sharedWith === 'other-cluster')
    members.push({
      pool,
      address: '10.43.1.5',
      port: TARGET_PORT,
      monitored: listMonitors(application).length > 0 ? 'up' : null,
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
