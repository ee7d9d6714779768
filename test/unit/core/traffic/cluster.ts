// A Kubernetes cluster with the nodes 11 and 12, and a BIG-IP in static-routes mode.

import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { Named, PoolMember, VirtualServer } from '../../../../src/core/model/bigip/objects.ts';
import type { ServiceSlice } from '../../../../src/core/model/pod.ts';
import { createReading } from '../../../../src/core/model/reading.ts';
import {
  getObservedDevice,
  NO_OPTIONAL_READINGS,
  type ObservedState,
} from '../../../../src/core/model/state.ts';
import { viewCluster } from '../../../../src/core/plan/nodes/node-reservations.ts';
import type { BigIp } from '../../../../src/core/site/site.ts';
import { Traffic } from '../../../../src/core/traffic/traffic.ts';
import { kubeNode, NOT_READ, read } from '../../commands/doctor/pure/observations.ts';
import { buildSite } from '../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../plan/bigip/states.ts';

export const SITE = buildSite({
  subnetManager: 'kubernetes',
  network: { Network: '10.244.0.0/16' },
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});

export const DEFAULT_ROUTE = {
  path: '/Common/default',
  network: 'default',
  gateway: '10.1.10.1',
  description: null,
};

export const nodeOf = (subnet: number, host = subnet) =>
  kubeNode(host, { podCIDR: `10.244.${subnet}.0/24`, podCIDRs: [`10.244.${subnet}.0/24`] });

export const siteRoute = (subnet: number, host = subnet) => ({
  path: `/Common/flannel-site-a-10.244.${subnet}.0-24`,
  network: `10.244.${subnet}.0/24`,
  gateway: `10.1.10.${host}`,
  description: 'flannel-bigip site-a',
});

export const memberOf = (
  address: string,
  monitored: PoolMember['monitored'] = null,
  fields: Partial<PoolMember> = {},
): PoolMember => ({ pool: '/apps/web', address, port: 8080, monitored, ...fields });

/** @param nodeByIP the number of the node on which each ready pod runs */
export const webSlice = (nodeByIP: Record<string, number>): ServiceSlice => ({
  service: 'shop/web',
  ports: ['http'],
  targetPorts: [8080],
  ready: Object.keys(nodeByIP),
  notReady: [],
  nodeByIP: Object.fromEntries(
    Object.entries(nodeByIP).map(([ip, host]) => [ip, kubeNode(host).name]),
  ),
});

export const virtualServer = (pool: string | null, fields: Partial<Named<VirtualServer>> = {}) => ({
  path: '/apps/https',
  trafficGroup: '/Common/traffic-group-1',
  rules: [],
  pool,
  ...fields,
});

export function observeCluster(
  device: Partial<DeviceState>,
  cluster: Partial<ObservedState> = {},
): ObservedState {
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([nodeOf(11), nodeOf(12)]),
    bigips: new Map([
      [
        'bigip-1',
        read({ device: { ...UNCONFIGURED_DEVICE, policies: [], ...device }, unsaved: null }),
      ],
    ]),
    serviceSlices: createReading([]),
    ...cluster,
  };
}

export function modelTraffic(
  device: Partial<DeviceState>,
  cluster: Partial<ObservedState> = {},
  options: Traffic['options'] = {},
): Traffic {
  const observed = observeCluster(device, cluster);
  const observedDevice = getObservedDevice(observed, 'bigip-1') as DeviceState;
  return new Traffic(SITE.bigips[0] as BigIp, observedDevice, viewCluster(observed, SITE), options);
}
