import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { filterDeviceChanges } from '../../../../../src/core/model/change.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { diagnose } from '../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import {
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  reservation,
} from '../../../snapshots.ts';
import { failed, NOT_READ, read } from './observations.ts';

export interface HaSiteOptions {
  readonly mode: 'vxlan' | 'static-routes';
  readonly nodeCount?: number;
  /** The numbers of the nodes whose pods do not reply to pings. Node N has the IP 10.1.10.N. */
  readonly lostNodes?: readonly number[];
  /** What is wrong with bigip-2, the standby unit. */
  readonly standby?: 'unreadable' | 'without routes';
}

const UNITS = [1, 2];
const tunnelMac = (unit: number) => `00:0c:29:2e:db:0${unit}`;
const selfIp = (unit: number) => `10.1.10.${244 + unit}`;

/** Diagnoses an HA pair on which `apply` has run, with the given failures. */
export function diagnoseHaSite({ mode, nodeCount = 3, lostNodes = [], standby }: HaSiteOptions) {
  const network = { ...NETWORK, SubnetMax: '10.244.230.0' };
  const bigips = UNITS.map((unit) => ({
    name: `bigip-${unit}`,
    mode,
    publicIP: selfIp(unit),
    management: { url: `https://10.1.1.${244 + unit}` },
    ...(mode === 'vxlan' && {
      subnet: `10.244.${240 + unit}.0/24`,
      selfIP: `10.244.${240 + unit}.10`,
      vtepMAC: tunnelMac(unit),
      cis: false,
    }),
  }));
  const site = buildSite({ network, bigips });

  const nodeNumbers = Array.from({ length: nodeCount }, (_, index) => 11 + index);
  const reservations = (mode === 'vxlan' ? UNITS : []).map((unit) => {
    const value = {
      PublicIP: selfIp(unit),
      BackendType: 'vxlan',
      BackendData: { VtepMAC: tunnelMac(unit) },
    };
    return reservation(`10.244.${240 + unit}.0-24`, JSON.stringify(value));
  });
  const leases = [...nodeNumbers.map((number) => node(number)), ...reservations];
  const observe = (devices: readonly (DeviceState | null)[]): ObservedState => ({
    ...NO_OPTIONAL_READINGS,
    etcd: read(buildObservedEtcd(buildSnapshot({ config: network, leases }))),
    nodes: NOT_READ,
    host: NOT_READ,
    bigips: new Map(
      devices.map((device, index) => [
        `bigip-${index + 1}`,
        device ? read({ device, unsaved: null }) : failed('Connection refused.'),
      ]),
    ),
  });

  const emptyDevices = UNITS.map((unit) => buildEmptyDevice(unit, nodeNumbers));
  const { changes } = planApply(site, observe(emptyDevices), () => true);
  const devices = emptyDevices.map((empty, index) => {
    const device = simulateChanges(empty, filterDeviceChanges(changes, `bigip-${index + 1}`));
    const configured = { ...device, mac: device.tunnel && tunnelMac(index + 1) };
    if (index === 0 || standby === undefined) return configured;
    return standby === 'unreadable' ? null : { ...configured, routes: [] };
  });

  const pings = devices.map((device, index) => {
    const hasRoutes = (device?.routes.length ?? 0) > 0;
    const answers = nodeNumbers.map((number) => [
      `10.244.${number}.2`,
      hasRoutes && !lostNodes.includes(number),
    ]);
    const results = { answers: Object.fromEntries(answers), drops: null, failure: null };
    return [`bigip-${index + 1}`, results] as const;
  });
  const observations = {
    site,
    observed: observe(devices),
    pings: new Map(pings),
    findings: [],
    takenAt: '2026-01-02T03:04:05.000Z',
    cisVersion: null,
    cisDeployments: createReading([]),
  };
  return diagnose(observations);
}

function buildEmptyDevice(unit: number, nodeNumbers: readonly number[]): DeviceState {
  const isActive = unit === 1;
  return {
    ...UNCONFIGURED_DEVICE,
    hostname: `bigip-${unit}.example.com`,
    failoverState: isActive ? 'active' : 'standby',
    peers: [
      { hostname: `bigip-${3 - unit}.example.com`, failoverState: isActive ? 'standby' : 'active' },
    ],
    selfIps: UNCONFIGURED_DEVICE.selfIps.map((underlay) => ({
      ...underlay,
      address: `${selfIp(unit)}/24`,
    })),
    members: nodeNumbers.map((number) => ({
      pool: '/Common/web',
      address: `10.244.${number}.2`,
      monitored: null,
    })),
  };
}
