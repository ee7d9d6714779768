import { parseSimulatorAddress, type SimulatorAddress } from './parsing.ts';
import type { JsonFields } from './types.ts';

/** A configuration object as the API returns it. An update replaces the whole object. */
export interface ConfigObject extends JsonFields {
  readonly name: string;
  readonly fullPath: string;
}

const TUNNELS = 'net/tunnels/tunnel';

/** Returns the collection path of a tunnel's FDB records. */
export function fdbRecordsCollection(tunnel: string): string {
  return `net/fdb/tunnel/${tunnel.replaceAll('/', '~')}/records`;
}

/** Returns the VLAN list of a route domain, which the API omits if it is empty. */
export function listVlans(routeDomain: JsonFields | null): readonly string[] {
  return (routeDomain?.['vlans'] ?? []) as readonly string[];
}

/** The running and the saved configuration of a simulated BIG-IP. */
export class SimulatorConfiguration {
  private readonly macs: readonly string[];
  private readonly delay: number;
  /** The running configuration, keyed by collection and full path. */
  #objects = new Map<string, ConfigObject>();
  #macs = new Map([
    ['/Common/http-tunnel', '00:98:76:54:32:10'],
    ['/Common/socks-tunnel', '00:98:76:54:32:11'],
  ]);
  #saved = { objects: this.#objects, macs: this.#macs };
  /** How often each tunnel's MAC has been read since the tunnel was created. */
  readonly #macReadCounts = new Map<string, number>();
  #assignedMacCount = 0;
  saves = 0;

  /**
   * @param macs the MACs to assign to new tunnels, in order
   * @param delay how many reads of a new tunnel do not show its MAC yet
   */
  constructor(macs: readonly string[], delay: number) {
    this.macs = macs;
    this.delay = delay;
  }

  get(collection: string, fullPath: string): ConfigObject | null {
    return this.#objects.get(`${collection} ${fullPath}`) ?? null;
  }

  all(collection: string): ConfigObject[] {
    return [...this.#objects]
      .filter(([key]) => key.startsWith(`${collection} `))
      .map(([, object]) => object)
      .sort((a, b) => (a.fullPath < b.fullPath ? -1 : 1));
  }

  hasObjectsIn(folder: string): boolean {
    return this.#objects.values().some(({ fullPath }) => fullPath.startsWith(`${folder}/`));
  }

  /** Stores an object, and assigns a MAC if it is a new tunnel. */
  set(collection: string, object: ConfigObject): void {
    const { fullPath } = object;
    this.#objects.set(`${collection} ${fullPath}`, object);
    if (collection !== TUNNELS || this.#macs.has(fullPath)) return;
    const generatedMac = `00:0c:29:2e:00:${this.#assignedMacCount.toString(16).padStart(2, '0')}`;
    this.#macs.set(fullPath, this.macs[this.#assignedMacCount] ?? generatedMac);
    this.#assignedMacCount += 1;
    this.#macReadCounts.set(fullPath, 0);
  }

  /** Removes an object. Removing a tunnel also removes its FDB records, its MAC and its entry in a route domain. */
  remove(collection: string, fullPath: string): void {
    this.#objects.delete(`${collection} ${fullPath}`);
    if (collection === TUNNELS || collection === 'net/vlan') this.#dropFromRouteDomains(fullPath);
    if (collection !== TUNNELS) return;
    this.#macs.delete(fullPath);
    this.clear(fdbRecordsCollection(fullPath));
  }

  addToRouteDomain({ fullPath }: ConfigObject, domainId: number): void {
    const routeDomain = this.all('net/route-domain').find(({ id }) => id === domainId);
    if (routeDomain === undefined) return;
    this.set('net/route-domain', { ...routeDomain, vlans: [...listVlans(routeDomain), fullPath] });
  }

  #dropFromRouteDomains(vlanPath: string): void {
    for (const routeDomain of this.all('net/route-domain')) {
      if (!listVlans(routeDomain).includes(vlanPath)) continue;
      const vlans = listVlans(routeDomain).filter((vlan) => vlan !== vlanPath);
      this.set('net/route-domain', { ...routeDomain, vlans });
    }
  }

  clear(collection: string): void {
    for (const { fullPath } of this.all(collection)) this.remove(collection, fullPath);
  }

  macOf(tunnel: string): string | null {
    return this.#macs.get(tunnel) ?? null;
  }

  /** Returns the MAC as tmsh shows it, which is null for the first reads of a new tunnel. */
  readMac(tunnel: string): string | null {
    const previousReads = this.#macReadCounts.get(tunnel) ?? 0;
    this.#macReadCounts.set(tunnel, previousReads + 1);
    return previousReads < this.delay ? null : this.macOf(tunnel);
  }

  save(): void {
    this.#saved = { objects: new Map(this.#objects), macs: new Map(this.#macs) };
    this.saves += 1;
  }

  listSavedObjects(partition: string): ConfigObject[] {
    return [...this.#saved.objects.values()].filter((object) => object['partition'] === partition);
  }

  /** Replaces the running configuration with the saved one. */
  reboot(): void {
    this.#objects = new Map(this.#saved.objects);
    this.#macs = new Map(this.#saved.macs);
  }

  /**
   * Parses an address of an object. The route domain defaults to that of the object's partition.
   */
  addressOf({ partition }: JsonFields, text: unknown): SimulatorAddress | null {
    return parseSimulatorAddress(text, this.domainOf(partition));
  }

  domainOf(partition: unknown): number {
    const partitionObject = this.get('auth/partition', String(partition ?? 'Common'));
    return Number(partitionObject?.['defaultRouteDomain'] ?? 0);
  }
}
