import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Change } from '../../../../../src/core/model/change.ts';
import type { MissingReading } from '../../../../../src/core/model/reading.ts';
import type { Risk } from '../../../../../src/core/model/risk.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { buildNodeChange } from '../../../../../src/core/plan/nodes/annotations.ts';
import { NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const UNITS = [
  { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' },
  { name: 'bigip-2', mode: 'static-routes', publicIP: '10.1.10.246' },
];

/** Node 21 has a new address, and node 24 is new. */
export const LEASES = [node(21, { PublicIP: '10.1.10.121' }), node(22), node(23), node(24)];

export function buildDevice(
  monitored: 'up' | 'down',
  overrides: Partial<DeviceState> = {},
): DeviceState {
  const routes = [21, 22, 23].map((n) => ({
    path: `/Common/flannel-site-a-10.244.${n}.0-24`,
    network: `10.244.${n}.0/24`,
    gateway: `10.1.10.${n}`,
    description: 'flannel-bigip site-a',
  }));
  const members = [{ pool: '/Common/web', address: '10.244.21.7', monitored }];
  return { ...UNCONFIGURED_DEVICE, routes, members, ...overrides };
}

export interface Situation {
  readonly leases?: typeof LEASES;
  readonly extraRisks?: readonly Risk[];
  readonly unreadPools?: MissingReading;
}

export function planSituation(devices: readonly DeviceState[], situation: Situation = {}) {
  const { leases = LEASES, extraRisks = [], ...unknown } = situation;
  const keys = buildSnapshot({ leases });
  const observed: ObservedState = {
    ...NO_OPTIONAL_READINGS,
    etcd: read({ keys, other: null, ttls: new Map(), otherTtls: new Map(), networks: [] }),
    nodes: NOT_READ,
    host: NOT_READ,
    bigips: new Map(
      devices.map((device, i) => [`bigip-${i + 1}`, read({ device, unsaved: null, ...unknown })]),
    ),
  };
  const site = buildSite({ bigips: UNITS.slice(0, devices.length) });
  const plan = planBigips([...observed.bigips.keys()], site, observed);
  return { site, observed, plan: { ...plan, risks: [...plan.risks, ...extraRisks] } };
}

export const ANNOTATION: Change = buildNodeChange({ name: 'node-1', resourceVersion: '1' }, []);
