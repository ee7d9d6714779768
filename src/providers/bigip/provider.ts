import { buildRollbackRecord, type RollbackRecord } from '../../core/model/backup.ts';
import {
  type DeviceState,
  findUnreadPart,
  listTunnelSelfIps,
  type PoolListing,
} from '../../core/model/bigip/device-state.ts';
import { RESOURCE_KINDS } from '../../core/model/bigip/kinds.ts';
import {
  mergeFdbRecords,
  type Named,
  type PoolDataGroup,
  type PoolMember,
  type StaticRoute,
} from '../../core/model/bigip/objects.ts';
import { type Change, type DeviceChange, isDeviceChange } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import { createDeniedReading } from '../../core/model/reading.ts';
import type {
  BigipPingResults,
  ObservedBigip,
  ObservedState,
  Provider,
  WriteResult,
} from '../../core/model/state.ts';
import type { DeviceNames, Site } from '../../core/site/site.ts';
import {
  clearUnsavedMarker,
  readUnsavedMarker,
  writeUnsavedMarker,
} from '../../io/files/unsaved-device.ts';
import type { Clock } from '../../util/clock.ts';
import type { Subnet } from '../../util/net/address.ts';
import type { DeviceClient } from './client.ts';
import type { DeviceAccess } from './connection.ts';
import { DeviceError } from './errors.ts';
import { keepIpOptionsOff } from './ip-options.ts';
import { LoginHistory } from './login-history.ts';
import type { MemberStatistics, PoolsToSample } from './ltm/member-stats.ts';
import { MonitorCache } from './ltm/monitors.ts';
import type { PolicySource } from './ltm/read-pools.ts';
import { addOtherFdbs } from './other-fdbs.ts';
import { PartitionAccessReader } from './partition-access.ts';
import type { ReadDeviceOptions } from './read-device.ts';
import { type ReadRequest, recordReplies, type StateReader } from './recorded-replies.ts';
import { ONBOARDING_INFO_URL } from './urls.ts';

export interface BigipAccess {
  readonly name: string;
  readonly names: DeviceNames;
  /** If true, a read fails unless the tunnel's MAC is readable, which requires the Administrator role. */
  readonly needsMac: boolean;
  /** Set to false for static routes, to skip the settings that only a tunnel needs. */
  readonly needsTunnel?: boolean;
  /** The site whose static routes the command plans. If it is set, a read also looks for BGP that the first routes may override. */
  readonly routedSite?: Pick<Site, 'name'> | undefined;
  /** The site's pod networks. A read also gets the FDB of any other tunnel that overlaps them. */
  readonly podNetworks?: readonly Subnet[] | undefined;
  /** The file that records that the BIG-IP has unsaved changes. Null if no such file is used. */
  readonly unsavedStateFile: string | null;
  readonly clock: Clock;
  /**
   * Returns the connection settings. It may prompt for a password, so it is called only when the
   * first request is due.
   *
   * @throws CliError
   */
  getCredentials(): Promise<DeviceAccess>;
  /**
   * Returns other credentials after the BIG-IP has rejected the previous ones.
   *
   * @throws CliError if there are no others
   */
  getCredentialsAfterRejection?(rejection: DeviceError): Promise<DeviceAccess>;
}

/** Reads and writes one BIG-IP through iControl REST. */
export class BigipProvider implements Provider<ObservedBigip> {
  readonly access: BigipAccess;
  /** The BIG-IP's management URL, which messages show as "NAME at URL". */
  readonly at: string;
  readonly name: string;
  /** Remembers rejected logins. `watch` replaces it with a longer-lived history, which it shares with later providers. */
  loginHistory: LoginHistory;
  #client: DeviceClient | null = null;
  /** The replies that the next `read` reuses. */
  #recordedReplies: StateReader | null = null;
  /** The requests of the last successful `readConfiguration`. */
  #configurationRequests: readonly ReadRequest[] = [];
  /** True from the creation of the marker for unsaved changes until the first write has ended. */
  #isMarkerUnused = false;
  readonly #partitionAccess = new PartitionAccessReader();
  readonly #monitorCache: MonitorCache;

  constructor(access: BigipAccess, at: string) {
    this.access = access;
    this.at = at;
    this.name = access.name;
    this.loginHistory = new LoginHistory(access.clock);
    this.#monitorCache = new MonitorCache(access.clock);
  }

  get label(): string {
    return this.name === this.at ? this.at : `${this.name} at ${this.at}`;
  }

  get task(): string | null {
    return this.#client?.task ?? null;
  }

  /**
   * The marker file that tells the next command to finish an interrupted change and save the BIG-IP's configuration.
   * Null for `watch`, which tracks its own unsaved changes in another file.
   */
  private get unsavedStateFile(): string | null {
    return this.loginHistory.isService ? null : this.access.unsavedStateFile;
  }

  async read(withPools = true): Promise<ObservedBigip> {
    const recordedReplies = this.#recordedReplies;
    this.#recordedReplies = null;
    if (recordedReplies === null) this.#client?.clearCache();

    const client = await this.connect();
    return this.readThrough(recordedReplies ?? client, withPools);
  }

  /** Reads everything but the pools. An urgent read sends its requests in parallel. */
  async readConfiguration(isUrgent: boolean): Promise<ObservedBigip> {
    // Parallel requests with an outdated password could lock the user out.
    const isParallel = isUrgent && this.#client?.hasToken === true;
    if (!isParallel) this.#client?.clearCache();
    const client = await this.connect();
    const reader = recordReplies(client);

    if (isParallel) {
      const { prefetchReplies } = await import('./prefetch.ts');
      // With an empty cache, `connect` would have spent a round trip on the version alone.
      client.clearCache();
      await prefetchReplies(reader, this.#configurationRequests);
    }
    const observed = await this.readThrough(reader, false);
    this.#configurationRequests = reader.requests;
    return observed;
  }

  private async readThrough(reader: StateReader, withPools: boolean): Promise<ObservedBigip> {
    const { names, needsMac, needsTunnel = true, podNetworks = [] } = this.access;
    const { unsavedStateFile } = this;
    const unsaved = unsavedStateFile === null ? null : readUnsavedMarker(unsavedStateFile);
    // An interrupted run may have deleted the tunnel, but not yet its profile.
    const options = { needsMac, withPools, needsTunnel: needsTunnel || unsaved !== null };
    const state = await this.readDevice(reader, options);
    const deniedPools = findUnreadPart(state, 'pools');
    const withAccess =
      withPools && !deniedPools ? await this.#partitionAccess.addTo(state, reader) : state;
    const withFdbs = await addOtherFdbs(reader, withAccess, podNetworks, names.routeDomain);
    const device = await this.addBgpInstance(reader, withFdbs);

    const observed = {
      device,
      unsaved,
      ...(deniedPools && { unreadPools: createDeniedReading(deniedPools.reason) }),
    };
    const onboarding = await detectOnboarding(reader);
    return 'unknownBecause' in onboarding
      ? { ...observed, onboardingUnknownBecause: onboarding.unknownBecause }
      : { ...observed, device: { ...device, hasOnboarding: onboarding.isInstalled } };
  }

  private async addBgpInstance(reader: StateReader, device: DeviceState): Promise<DeviceState> {
    const { routedSite, names } = this.access;
    if (routedSite === undefined) return device;
    const { addBgpInstanceIfNeeded } = await import('./bgp-instances.ts');
    return addBgpInstanceIfNeeded(reader, device, routedSite, names.routeDomain);
  }

  /** Reads enough to find out how the BIG-IP is set up, and keeps the replies for `takeOver`. */
  async discover(): Promise<DeviceState> {
    this.#recordedReplies = recordReplies(await this.connect());
    const options = { needsMac: false, withMac: false, needsTunnel: false };
    return this.readDevice(this.#recordedReplies, options);
  }

  /** Takes the login of a provider that has run `discover`. The next `read` then requests only what `discover` did not. */
  takeOver(discoverer: BigipProvider): void {
    this.#client = discoverer.#client;
    this.#recordedReplies = discoverer.#recordedReplies;
    discoverer.#client = null;
    discoverer.#recordedReplies = null;
  }

  private async readDevice(reader: StateReader, options: ReadDeviceOptions): Promise<DeviceState> {
    const { readDevice } = await import('./read-device.ts');
    return readDevice(reader, this.access.names, { ...options, monitorCache: this.#monitorCache });
  }

  /**
   * Builds the rollback record, and marks the BIG-IP as having unsaved changes. If this run is
   * interrupted, the marker makes the next run finish the changes and save the configuration.
   */
  async backUp(
    changes: readonly Change[],
    { bigips }: ObservedState,
    now: Date,
  ): Promise<RollbackRecord | null> {
    const objectChanges = (changes as readonly DeviceChange[]).filter(
      (change) => !isDeviceChange(change, 'saved-config'),
    );
    const result = bigips.get(this.name);
    const before = result?.state === 'read' ? result.value : null;

    const { unsavedStateFile } = this;
    if (objectChanges.length > 0 && unsavedStateFile !== null) {
      const { partition, tunnel } = this.access.names;
      const deviceLosingTunnel = recreatesTunnel(objectChanges) ? before?.device : undefined;
      const selfIps = [
        ...(deviceLosingTunnel ? listTunnelSelfIps(deviceLosingTunnel) : []),
        ...(before?.unsaved?.selfIps ?? []),
      ];
      this.#isMarkerUnused = before !== null && before.unsaved === null;
      await writeUnsavedMarker(unsavedStateFile, {
        url: this.at,
        tunnel: `/${partition}/${tunnel}`,
        begun: before?.unsaved?.begun ?? now.toISOString(),
        records: mergeFdbRecords(deviceLosingTunnel?.fdb ?? [], before?.unsaved?.records ?? []),
        ...(selfIps.length > 0 && { selfIps }),
      });
    }
    const { hostname, mac: tunnelMAC } = before?.device ?? {};
    const source = { name: this.name, at: this.at, hostname, tunnelMAC };
    return buildRollbackRecord(source, objectChanges, now);
  }

  /** Applies the changes in order, and stops at the first failure. */
  async *write(changes: readonly Change[], signal: AbortSignal): AsyncGenerator<WriteResult> {
    const client = await this.connect();
    for (const change of changes as readonly DeviceChange[]) {
      if (signal.aborted) return;
      const result = await keepIpOptionsOff(client, change, () =>
        applyChangeAndReportResult(client, change),
      );

      const { unsavedStateFile } = this;
      const isSaved = isDeviceChange(change, 'saved-config') && result.status === 'done';
      const hasNothingToSave = isSaved || (this.#isMarkerUnused && isRefusal(result));
      if (hasNothingToSave && unsavedStateFile !== null) clearUnsavedMarker(unsavedStateFile);
      this.#isMarkerUnused = false;

      yield result;
      if (result.status !== 'done') return;
    }
  }

  /** @throws DeviceError */
  async readAllPools(obtainPolicies?: PolicySource): Promise<PoolListing> {
    const { readPools } = await import('./ltm/read-pools.ts');
    const client = await this.connect();
    const listing = await readPools(client, obtainPolicies, this.#monitorCache);
    return this.#partitionAccess.addTo(listing, client);
  }

  /** Returns null if the data groups cannot be read. */
  async readPoolDataGroups(paths: readonly string[]): Promise<Named<PoolDataGroup>[] | null> {
    const { readPoolDataGroups } = await import('./ltm/read-data-groups.ts');
    return readPoolDataGroups(await this.connect(), paths);
  }

  async readServerSchemes(paths: readonly string[]): Promise<Map<string, 'http' | 'https'>> {
    const { readServerSchemes } = await import('./ltm/read-profiles.ts');
    return readServerSchemes(await this.connect(), paths);
  }

  /** @throws DeviceError */
  async readMembersOfPools(pools: readonly string[]): Promise<PoolMember[]> {
    const { readMembersOfPools } = await import('./ltm/read-pools.ts');
    return readMembersOfPools(await this.connect(), pools);
  }

  async verifyRoutes(routes: readonly Named<StaticRoute>[]): Promise<void> {
    const { verifyRoutes } = await import('./verify-routes.ts');
    return verifyRoutes(await this.connect(), routes);
  }

  async readTunnelMac(): Promise<string | null> {
    const { partition, tunnel } = this.access.names;
    const { readTunnelMac } = await import('./read-mac.ts');
    return readTunnelMac(await this.connect(), `/${partition}/${tunnel}`);
  }

  /**
   * Reads which members of some pools exchange client packets during a short interval, and why members are down.
   *
   * @throws DeviceError
   */
  async readMemberStatistics(pools: PoolsToSample): Promise<MemberStatistics> {
    const { readMemberStatistics } = await import('./ltm/member-stats.ts');
    return readMemberStatistics(await this.connect(), pools);
  }

  /**
   * Pings addresses from the BIG-IP.
   *
   * @throws DeviceError
   */
  async ping(
    addresses: readonly string[],
    routeDomain: number,
  ): Promise<Pick<BigipPingResults, 'answers' | 'failure'>> {
    const { pingFromDevice } = await import('./ping.ts');
    return pingFromDevice(await this.connect(), addresses, routeDomain);
  }

  /** Logs out of the BIG-IP. A later read or write logs in again, unless the credentials were rejected. */
  async close(): Promise<void> {
    await this.#client?.close();
    this.#client = null;
    this.#recordedReplies = null;
  }

  /** Returns a client that is logged in. */
  private async connect(): Promise<DeviceClient> {
    if (this.#client === null) {
      const { DeviceClient } = await import('./client.ts');
      const credentials = await this.access.getCredentials();
      // Store the client before logging in, so that an interrupted run can delete the token.
      this.#client ??= new DeviceClient(credentials, this.loginHistory);
    }

    try {
      await this.#client.open();
      return this.#client;
    } catch (error) {
      const { getCredentialsAfterRejection } = this.access;
      const isRejected = error instanceof DeviceError && error.kind === 'refused-login';
      if (!isRejected || !getCredentialsAfterRejection) throw error;

      const credentials = await getCredentialsAfterRejection(error);
      await this.#client.close();
      const { DeviceClient } = await import('./client.ts');
      this.#client = new DeviceClient(credentials, this.loginHistory);
      return this.connect();
    }
  }
}

function recreatesTunnel(changes: readonly DeviceChange[]): boolean {
  const actions = changes.filter(({ target }) => target === 'tunnel').map(({ action }) => action);
  return actions.includes('delete') && actions.includes('create');
}

/**
 * Checks whether F5 Declarative Onboarding is installed. Only a 404 proves that it is not, because
 * its endpoint rejects every role except Administrator.
 */
async function detectOnboarding(
  client: StateReader,
): Promise<{ readonly isInstalled: boolean } | { readonly unknownBecause: string }> {
  const status = await client.probeHttpStatus(ONBOARDING_INFO_URL);
  if (status === 200 || status === 404) return { isInstalled: status === 200 };
  if (status === null) return { unknownBecause: 'its REST endpoint did not respond' };

  const isDenied = status === 401 || status === 403;
  const cause = isDenied ? 'requires the Administrator role' : 'returned an error';
  return { unknownBecause: `its REST endpoint ${cause} (HTTP ${status})` };
}

/** Returns whether the BIG-IP has rejected a write, and so certainly has not made it. */
function isRefusal({ error }: WriteResult): boolean {
  return error instanceof DeviceError && (error.kind === 'role' || error.kind === 'refused');
}

async function applyChangeAndReportResult(
  client: DeviceClient,
  change: DeviceChange,
): Promise<WriteResult> {
  const { applyDeviceChange, describeRefusedDescription } = await import('./apply-change.ts');
  try {
    const stored = await applyDeviceChange(client, change);
    const isKnown = stored !== undefined && RESOURCE_KINDS[change.target].followsNodes;
    const warning = describeRefusedDescription(change, stored);
    return { change, status: 'done', ...(isKnown && { stored }), ...(warning && { warning }) };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const kind = error instanceof DeviceError ? error.kind : null;
    if (kind === 'conflict') return { change, status: 'moved', error };
    return { change, status: kind === 'lost' ? 'unknown' : 'failed', error };
  }
}
