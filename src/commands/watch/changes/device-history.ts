import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { ResourceKind } from '../../../core/model/bigip/kinds.ts';
import type { ArpEntry, FdbRecord, Named, StaticRoute } from '../../../core/model/bigip/objects.ts';
import type { Site } from '../../../core/site/site.ts';
import { hasSiteOwnerTag, isRouteTaggedFor } from '../../../core/traffic/site-objects.ts';
import { ObjectHistory } from './object-history.ts';

/** Remembers what `watch` has seen of the site's routes, ARP entries and FDB records on one BIG-IP. */
export class DeviceHistory {
  /** The version of the observed state that last showed a new MAC of the tunnel, or 0 if none has. */
  macChangedAt = 0;
  #mac: string | null = null;
  #tunnelPath = '';
  #device: DeviceState | null = null;
  #destinations: ReadonlySet<string> | null = null;
  readonly #routes: ObjectHistory<Named<StaticRoute>>;
  readonly #arpEntries: ObjectHistory<Named<ArpEntry>>;
  readonly #fdbRecords: ObjectHistory<FdbRecord>;

  constructor(site: Site) {
    const ifOwned = ({ description }: Pick<StaticRoute, 'description'>, value: string) =>
      hasSiteOwnerTag(description, site) ? value : null;
    this.#routes = new ObjectHistory(
      ({ path }) => path,
      (route) => (isRouteTaggedFor(route, site.name) ? `via ${route.gateway}` : null),
    );
    this.#arpEntries = new ObjectHistory(
      ({ path }) => path,
      (entry) => ifOwned(entry, entry.macAddress),
    );
    this.#fdbRecords = new ObjectHistory(
      ({ mac }) => `${this.#tunnelPath} ${mac}`,
      (record) => ifOwned(record, record.endpoint),
    );
  }

  update(device: DeviceState, version: number): void {
    if (device === this.#device) return;
    this.#device = device;
    this.#destinations = null;
    this.#tunnelPath = device.tunnel?.path ?? this.#tunnelPath;
    if (this.#mac && device.mac && device.mac !== this.#mac) this.macChangedAt = version;
    this.#mac = device.mac ?? this.#mac;

    this.#routes.update(device.routes, version);
    this.#arpEntries.update(device.arp, version);
    this.#fdbRecords.update(device.fdb, version);
  }

  of(kind: ResourceKind) {
    if (kind === 'route') return this.#routes;
    if (kind === 'arp-entry') return this.#arpEntries;
    return kind === 'fdb-record' ? this.#fdbRecords : undefined;
  }

  /** Returns the destination of a route, which the change that updates the route does not contain. */
  findDestination(path: string): string | undefined {
    return this.#routes.current.get(path)?.network;
  }

  hasRouteTo(destination: string): boolean {
    this.#destinations ??= new Set(this.#device?.routes.map(({ network }) => network));
    return this.#destinations.has(destination);
  }
}
