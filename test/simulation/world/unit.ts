/** One BIG-IP: the simulator's backend, with monitors, injected faults and a record of its changes. */
import { SimulatorBackend } from '../../support/bigip/backend.ts';
import { DEFAULT_SIMULATOR_SETTINGS } from '../../support/bigip/device.ts';
import { buildFaultResponse } from '../../support/bigip/faults.ts';
import { SimulatorError } from '../../support/bigip/responses.ts';
import type { JsonFields } from '../../support/bigip/types.ts';
import type { FakeClock } from '../../support/fake-clock.ts';
import type { RequestFailure, SiteOptions, UnitEvent } from '../histories/history.ts';
import { addRouteDomain, isIpv6, toIpv6NodeAddress } from './addresses.ts';
import { answersPing, type Entries, readEntries } from './forwarding.ts';
import type { ServerReply, ServerRequest } from './http.ts';
import { LocalTraffic, type Servers } from './local-traffic.ts';
import type { Monitors } from './monitors.ts';
import { createNetworkObjects } from './network-objects.ts';

export const NORMAL_LATENCY_MS = 10;
export const UNIT_REBOOT_DURATION_MS = 30_000;

const SAVE_PATH = '/mgmt/tm/sys/config';
const LOGIN_PATH = '/mgmt/shared/authn/login';
const POOL_LIST_PATH = '/mgmt/tm/ltm/pool';

type RequestFault = Extract<UnitEvent, { type: 'requests-fail' }>;

/** The entries of a BIG-IP after a change. */
interface Revision {
  readonly since: number;
  readonly entries: Entries;
  /** The actor that made the change, or null for an event. */
  readonly author: object | null;
}

export function isConfigurationWrite({ method, path }: ServerRequest): boolean {
  return method !== 'GET' && /^\/mgmt\/tm\/(net|sys)\//.test(path);
}

const REQUEST_FILTERS: Record<RequestFault['requests'], (request: ServerRequest) => boolean> = {
  any: () => true,
  writes: isConfigurationWrite,
  pools: ({ path }) => path.startsWith(POOL_LIST_PATH),
  saves: ({ path }) => path === SAVE_PATH,
};

const FAILURE_REPLIES: Record<RequestFailure, ServerReply> = {
  rejected: buildFaultResponse('role', '', DEFAULT_SIMULATOR_SETTINGS.user),
  busy: buildFaultResponse('503-json', '', ''),
  reset: { errorCode: 'ECONNRESET' },
  'reply-lost': { errorCode: 'ECONNRESET' },
  hang: 'hang',
};

export class Unit {
  readonly index: number;
  private readonly options: SiteOptions;
  private readonly clock: FakeClock;
  readonly name: string;
  readonly host: string;
  readonly selfIp: string;
  /** The monitors of the cluster's pods. */
  readonly monitors: Monitors;
  readonly foreignMonitors: Monitors;
  readonly otherClusterMonitors: Monitors;
  readonly revisions: Revision[] = [];
  peer: Unit | null = null;
  savedEntries: Entries = [];
  /** Counts how often another device has taken over this unit's URL. */
  generation = 0;
  /** False if the account's role may neither ping nor use bash. */
  allowsUtilities = true;
  /** The time at which the last fault of this unit ends. */
  faultsEndAt = 0;
  readonly #backend: SimulatorBackend;
  readonly #localTraffic: LocalTraffic;
  readonly #hostname: string;
  #faults: { readonly fault: RequestFault; remaining: number }[] = [];
  #slowness = { latencyMs: NORMAL_LATENCY_MS, until: 0 };
  #poolListSlowness = { latencyMs: NORMAL_LATENCY_MS, until: 0 };
  #downUntil = 0;
  #restartsUntil = 0;
  #refusesLoginsUntil = 0;

  /** @param index 0 for the unit that is active at first, and 1 for its peer */
  constructor(index: number, options: SiteOptions, clock: FakeClock, servers: Servers) {
    this.index = index;
    this.options = options;
    this.clock = clock;
    this.name = `bigip-${index + 1}`;
    this.host = `${this.name}.invalid`;
    this.selfIp = `10.1.10.${245 + index}`;
    this.#hostname = `${this.name}.example.com`;
    this.#backend = new SimulatorBackend({
      ...DEFAULT_SIMULATOR_SETTINGS,
      hostname: this.#hostname,
      peer: options.units === 'standalone' ? null : `bigip-${2 - index}.example.com`,
      failoverState: index === 0 ? 'active' : 'standby',
      underlay: addRouteDomain(`${this.selfIp}/24`, options.routeDomain),
      macs: Array.from(
        { length: 16 },
        (_, count) => `00:0c:29:2e:0${index}:0${count.toString(16)}`,
      ),
      macDelay: 0,
      isAnswering: (address) => answersPing(this.entries, address, servers.cluster),
    });
    createNetworkObjects(this.#backend.objects, options, this.selfIp);
    this.#localTraffic = new LocalTraffic(options, clock, servers, this.#backend.objects);
    this.monitors = this.#localTraffic.podMonitors;
    this.foreignMonitors = this.#localTraffic.foreignMonitors;
    this.otherClusterMonitors = this.#localTraffic.otherClusterMonitors;
    this.#recordRevision(null);
    this.save();
  }

  get entries(): Entries {
    return this.revisions.at(-1)?.entries ?? [];
  }

  getLatencyMs({ path }: ServerRequest): number {
    const now = this.clock.monotonicMs();
    const isSlowPoolList = path === POOL_LIST_PATH && now < this.#poolListSlowness.until;
    const { latencyMs, until } = isSlowPoolList ? this.#poolListSlowness : this.#slowness;
    return now < until ? latencyMs : NORMAL_LATENCY_MS;
  }

  get role(): string {
    return String(
      this.#backend.configuration.get('cm/device', `/Common/${this.#hostname}`)?.['failoverState'],
    );
  }

  /** Executes a request at once. Only the reply is asynchronous. */
  async handle(request: ServerRequest, author: object): Promise<ServerReply> {
    const now = this.clock.monotonicMs();
    if (now < this.#downUntil) return { errorCode: 'ECONNREFUSED' };
    if (now < this.#restartsUntil) return buildFaultResponse('503-html', '', '');
    if (now < this.#refusesLoginsUntil && request.path === LOGIN_PATH)
      return buildFaultResponse('401-refused', '', '');
    if (!this.allowsUtilities && request.path.startsWith('/mgmt/tm/util/'))
      return FAILURE_REPLIES.rejected;
    const failure = this.#takeFailure(request);
    if (failure !== null && failure !== 'reply-lost') return FAILURE_REPLIES[failure];

    if (REQUEST_FILTERS.pools(request))
      this.#localTraffic.updatePools(this.entries, this.role === 'active');
    const saveCount = this.#backend.configuration.saves;
    const pendingReply = this.#backend.handle(request, request.headers);
    if (this.#backend.configuration.saves > saveCount) this.savedEntries = this.entries;
    else if (isConfigurationWrite(request)) this.#recordRevision(author);

    const reply = await pendingReply.catch((error: unknown) => {
      if (error instanceof SimulatorError) return error.answer;
      throw error;
    });
    return failure === null ? reply : FAILURE_REPLIES[failure];
  }

  /** Lets the monitors follow a change of the cluster or of this unit. */
  probeMembers(): void {
    this.#localTraffic.probeMembers(this.entries);
  }

  /** Replaces the route to a network, as an administrator would. Null deletes it. Its `gw` is the IPv4 address of a machine. */
  setRoute(plainNetwork: string, route: JsonFields | null): void {
    const { configuration, objects } = this.#backend;
    const { routeDomain } = this.options;
    const network = addRouteDomain(plainNetwork, routeDomain);
    const current = configuration.all('net/route').find((other) => other['network'] === network);
    if (current) configuration.remove('net/route', current.fullPath);

    const gateway = String(route?.['gw'] ?? '');
    const address = isIpv6(network) ? toIpv6NodeAddress(gateway) : gateway;
    const gw = address && addRouteDomain(address, routeDomain);
    if (route) objects.put('net/route', { ...route, network, gw });
    this.#recordRevision(null);
  }

  save(): void {
    this.#backend.configuration.save();
    this.savedEntries = this.entries;
  }

  /** Replaces the running configuration with the saved one. The failover state is not part of it. */
  reloadConfig(): void {
    const { configuration } = this.#backend;
    const devices = configuration.all('cm/device');
    configuration.reboot();
    for (const device of devices) configuration.set('cm/device', device);
    this.#localTraffic.invalidatePools();
    this.#recordRevision(null);
  }

  reboot(): void {
    this.reloadConfig();
    this.#backend.sessions.tokens.clear();
    this.refuseConnections(UNIT_REBOOT_DURATION_MS);
  }

  refuseConnections(durationMs: number): void {
    this.#downUntil = Math.max(this.#downUntil, this.clock.monotonicMs() + durationMs);
  }

  restartRestService(durationMs: number): void {
    this.#backend.sessions.tokens.clear();
    this.#restartsUntil = Math.max(this.#restartsUntil, this.clock.monotonicMs() + durationMs);
  }

  refuseLogins(durationMs: number): void {
    this.#backend.sessions.tokens.clear();
    const endsAt = this.clock.monotonicMs() + durationMs;
    this.#refusesLoginsUntil = Math.max(this.#refusesLoginsUntil, endsAt);
  }

  /** Makes the active unit the standby one, and the other way round, in this unit's list of devices. */
  swapRoles(): void {
    const { configuration } = this.#backend;
    for (const device of configuration.all('cm/device')) {
      const failoverState = device['failoverState'] === 'active' ? 'standby' : 'active';
      configuration.set('cm/device', { ...device, failoverState });
    }
  }

  /** Turns this unit into another device that has the same URL, hostname and configuration. */
  replaceDevice(): void {
    const { configuration, sessions } = this.#backend;
    const device = configuration.get('cm/device', `/Common/${this.#hostname}`);
    const chassisId = `replacement-${this.index}-${++this.generation}`;
    if (device) configuration.set('cm/device', { ...device, chassisId });
    sessions.tokens.clear();
  }

  slowDown(latencyMs: number, durationMs: number): void {
    this.#slowness = { latencyMs, until: this.clock.monotonicMs() + durationMs };
  }

  slowDownPoolList(latencyMs: number, durationMs: number): void {
    this.#poolListSlowness = { latencyMs, until: this.clock.monotonicMs() + durationMs };
  }

  failRequests(fault: RequestFault, durationMs: number): void {
    const pending = { fault, remaining: fault.count };
    this.#faults.push(pending);
    this.clock.startTimer(durationMs, () => {
      this.#faults = this.#faults.filter((other) => other !== pending);
    });
  }

  #takeFailure(request: ServerRequest): RequestFailure | null {
    const pending = this.#faults.find(
      ({ fault, remaining }) => remaining > 0 && REQUEST_FILTERS[fault.requests](request),
    );
    if (pending === undefined) return null;
    pending.remaining--;
    return pending.fault.failure;
  }

  #recordRevision(author: object | null): void {
    const entries = readEntries(this.#backend.configuration, this.options);
    this.revisions.push({ since: this.clock.monotonicMs(), entries, author });
    this.probeMembers();
  }
}
