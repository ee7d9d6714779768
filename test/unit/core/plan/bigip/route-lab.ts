// A model of one BIG-IP or an HA pair in static-routes mode. It carries out plans write by write, and records backups as the CLI does.

import { buildRollbackRecord, type RollbackRecord } from '../../../../../src/core/model/backup.ts';
import { matchesAttributes } from '../../../../../src/core/model/bigip/attributes.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Named, StaticRoute } from '../../../../../src/core/model/bigip/objects.ts';
import type { Change, DeviceChange, Plan } from '../../../../../src/core/model/change.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { getObjectAttributes } from '../../../../../src/core/plan/bigip/step.ts';
import { previewWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { planObjectRollback } from '../../../../../src/core/plan/rollback/objects.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { applyDeviceChange, findDestination, findInvalidState } from './refusals.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

export type Route = Named<StaticRoute>;
export type Topology = 'single' | 'manual sync' | 'auto-sync';

export const NODE_NUMBERS = [11, 12];

export const subnetOf = (number: number) => `10.244.${number}.0/24`;

export function manualRoute(number: number): Route {
  const [path, gateway] = [`/Common/node-${number}`, `10.1.10.${number}`];
  return { path, network: subnetOf(number), gateway, description: null };
}

export function routeOfSite(siteName: string, number: number, folder = '/Common'): Route {
  const path = `${folder}/flannel-${siteName}-10.244.${number}.0-24`;
  return { ...manualRoute(number), path, description: `flannel-bigip ${siteName}` };
}

const isSynced = (path: string) => path.startsWith('/Common/');

export class RouteLab {
  readonly topology: Topology;
  readonly site: Site;
  readonly devices = new Map<string, DeviceState>();
  readonly backups: RollbackRecord[] = [];
  readonly addresses = new Map(NODE_NUMBERS.map((number) => [number, `10.1.10.${number}`]));
  /** The result of `reachable` after each write. */
  readonly reachability: (readonly string[])[] = [];

  constructor(topology: Topology, routes: readonly Route[]) {
    this.topology = topology;
    const names = topology === 'single' ? ['bigip-1'] : ['bigip-1', 'bigip-2'];
    const hasLocalRoutes = routes.some(({ path }) => !isSynced(path));
    const localFolder = { path: '/LOCAL_ONLY', deviceGroup: 'none', trafficGroup: '' };
    const common = { path: '/Common', deviceGroup: '/Common/dg1', trafficGroup: '' };
    for (const [index, name] of names.entries()) {
      const peers = names.filter((other) => other !== name);
      this.devices.set(name, {
        ...UNCONFIGURED_DEVICE,
        hostname: name,
        failoverState: index === 0 ? 'active' : 'standby',
        selfIps: UNCONFIGURED_DEVICE.selfIps.map((ip) => ({
          ...ip,
          address: `10.1.10.${245 + index}/24`,
        })),
        peers: peers.map((hostname) => ({ hostname, failoverState: null })),
        folders: hasLocalRoutes ? [common, localFolder] : [common],
        routes,
      });
    }
    const bigips = names.map((name, index) => ({
      name,
      mode: 'static-routes',
      publicIP: `10.1.10.${245 + index}`,
      management: { url: `https://10.1.1.${245 + index}` },
    }));
    this.site = buildSite({ bigips });
  }

  planApply(adopt: string | null): Plan {
    const plan = planApply(this.site, this.live(), () => true, { ...DEFAULT_APPLY_OPTIONS, adopt });
    return previewWrites(plan, this.live()).plan;
  }

  planRollback(backups = this.backups): Plan {
    return previewWrites(planObjectRollback(backups, this.site, this.live()), this.live()).plan;
  }

  /** Runs `apply`, which backs up each device before its first write. */
  apply(adopt: string | null, writeLimit?: number): void {
    const { changes } = this.planApply(adopt);
    for (const name of new Set(changes.slice(0, writeLimit).map(({ place }) => place))) {
      const planned = changes.filter(({ place }) => place === name);
      const backup = buildRollbackRecord(
        { name, at: name },
        planned,
        new Date(this.backups.length),
      );
      this.backups.push(JSON.parse(JSON.stringify(backup)));
    }
    this.write(changes.slice(0, writeLimit));
  }

  rollBack(writeLimit?: number): void {
    this.write(this.planRollback().changes.slice(0, writeLimit));
  }

  write(changes: readonly Change[]): void {
    for (const change of changes) {
      if (change.kind !== 'device') continue;
      this.writeToDevice(change);
      this.reachability.push(this.reachable());
    }
  }

  /** Gives a node a new address. */
  moveNode(number: number, address: string): void {
    this.addresses.set(number, address);
  }

  /** Points the site's existing routes at the current address of a node, without a backup. */
  updateGateways(number: number): void {
    const gateway = this.addresses.get(number) ?? null;
    const isAffected = ({ network, description }: Route) =>
      network.startsWith(`10.244.${number}.`) && description === `flannel-bigip ${this.site.name}`;
    for (const [name, device] of this.devices) {
      const routes = device.routes.map((route) =>
        isAffected(route) ? { ...route, gateway } : route,
      );
      this.devices.set(name, { ...device, routes });
    }
  }

  /** Lists `DEVICE NODE` for each node whose pods a device reaches in both halves of the subnet. */
  reachable(): string[] {
    return [...this.devices].flatMap(([name, device]) =>
      [...this.addresses]
        .filter(([number, address]) =>
          [7, 207].every(
            (pod) => findDestination(device, `10.244.${number}.${pod}`)?.node === address,
          ),
        )
        .map(([number]) => `${name} ${number}`),
    );
  }

  /** The routes of each device into the subnet of a node. */
  routesInto(number: number): (readonly Route[])[] {
    return [...this.devices.values()].map(({ routes }) =>
      routes.filter(({ network }) => network.startsWith(`10.244.${number}.`)),
    );
  }

  private live(): ObservedState {
    const leases = [...this.addresses].map(([number, PublicIP]) => node(number, { PublicIP }));
    const bigips = new Map(
      [...this.devices].map(([name, device]) => [name, read({ device, unsaved: null })]),
    );
    return { ...buildEtcdOnlyState(buildSnapshot({ leases })), bigips };
  }

  private writeToDevice(change: DeviceChange): void {
    const device = this.devices.get(change.place) ?? UNCONFIGURED_DEVICE;
    const isCopied = this.topology === 'auto-sync' && isSynced(change.object);
    if (isCopied && isAlreadyDone(device, change)) return;

    const written = applyDeviceChange(device, change);
    if (typeof written === 'string') throw new Error(`${change.place} rejects: ${written}`);
    this.devices.set(change.place, written);
    if (isCopied) this.syncFrom(written);
  }

  private syncFrom(source: DeviceState): void {
    const syncedRoutes = source.routes.filter(({ path }) => isSynced(path));
    for (const [name, device] of this.devices) {
      const localRoutes = device.routes.filter(({ path }) => !isSynced(path));
      const synced = { ...device, routes: [...localRoutes, ...syncedRoutes] };
      const conflict = findInvalidState(synced);
      if (conflict) throw new Error(`ConfigSync to ${name} fails: ${conflict}`);
      this.devices.set(name, synced);
    }
  }
}

function isAlreadyDone({ routes }: DeviceState, { object, after }: DeviceChange): boolean {
  const route = routes.find(({ path }) => path === object);
  if (after === null) return route === undefined;
  return route !== undefined && matchesAttributes(after, getObjectAttributes(route));
}
