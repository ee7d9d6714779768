/** One BIG-IP: the simulator's backend, with monitors, injected faults and a record of its changes. */
import { SimulatorBackend } from '../../support/bigip/backend.ts';
import { DEFAULT_SIMULATOR_SETTINGS } from '../../support/bigip/device.ts';
import { buildFaultResponse } from '../../support/bigip/faults.ts';
import { SimulatorError } from '../../support/bigip/responses.ts';
import type { JsonFields } from '../../support/bigip/types.ts';
import type { FakeClock } from '../../support/fake-clock.ts';
import type { RequestFailure, SiteOptions, UnitEvent } from '../histories/history.ts';
import { type Cluster, listPodAddresses } from './cluster.ts';
import { answersPing, type Entries, reachesPod, readEntries } from './forwarding.ts';
import type { ServerReply, ServerRequest } from './http.ts';
import { Monitors } from './monitors.ts';

export const NORMAL_LATENCY_MS = 10;
export const UNIT_REBOOT_DURATION_MS = 30_000;

const SAVE_PATH = '/mgmt/tm/sys/config';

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
  pools: ({ path }) => path.startsWith('/mgmt/tm/ltm/pool'),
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
  readonly name: string;
  readonly host: string;
  readonly selfIp: string;
  readonly monitors: Monitors;
  readonly revisions: Revision[] = [];
  peer: Unit | null = null;
  savedEntries: Entries = [];
  /** Counts how often another device has taken over this unit's URL. */
  generation = 0;
  /** False if the account's role may neither ping nor use bash. */
  allowsUtilities = true;
  readonly #backend: SimulatorBackend;
  readonly #hostname: string;
  #faults: { readonly fault: RequestFault; remaining: number }[] = [];
  #slowness = { latencyMs: NORMAL_LATENCY_MS, until: 0 };
  #downUntil = 0;
  #isPoolOutdated = false;

  /** @param index 0 for the unit that is active at first, and 1 for its peer */
  constructor(
    readonly index: number,
    private readonly options: SiteOptions,
    private readonly clock: FakeClock,
    private readonly cluster: Cluster,
  ) {
    this.name = `bigip-${index + 1}`;
    this.host = `${this.name}.invalid`;
    this.selfIp = `10.1.10.${245 + index}`;
    this.#hostname = `${this.name}.example.com`;
    this.#backend = new SimulatorBackend({
      ...DEFAULT_SIMULATOR_SETTINGS,
      hostname: this.#hostname,
      peer: options.units === 'standalone' ? null : `bigip-${2 - index}.example.com`,
      failoverState: index === 0 ? 'active' : 'standby',
      underlay: `${this.selfIp}/24`,
      macs: Array.from(
        { length: 16 },
        (_, count) => `00:0c:29:2e:0${index}:0${count.toString(16)}`,
      ),
      macDelay: 0,
      isAnswering: (address) => answersPing(this.entries, address, cluster),
    });
    this.monitors = new Monitors(clock, options.members === 'monitored', () => {
      this.#isPoolOutdated = true;
    });
    if (options.widerRoute === 'bgp')
      this.#backend.objects.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
    this.#recordRevision(null);
    this.save();
  }

  get entries(): Entries {
    return this.revisions.at(-1)?.entries ?? [];
  }

  get latencyMs(): number {
    const { latencyMs, until } = this.#slowness;
    return this.clock.monotonicMs() < until ? latencyMs : NORMAL_LATENCY_MS;
  }

  get role(): string {
    return String(
      this.#backend.configuration.get('cm/device', `/Common/${this.#hostname}`)?.['failoverState'],
    );
  }

  /** Executes a request at once. Only the reply is asynchronous. */
  async handle(request: ServerRequest, author: object): Promise<ServerReply> {
    if (this.clock.monotonicMs() < this.#downUntil) return { errorCode: 'ECONNREFUSED' };
    if (!this.allowsUtilities && request.path.startsWith('/mgmt/tm/util/'))
      return FAILURE_REPLIES.rejected;
    const failure = this.#takeFailure(request);
    if (failure !== null && failure !== 'reply-lost') return FAILURE_REPLIES[failure];

    if (REQUEST_FILTERS.pools(request)) this.#updatePool();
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
  probePods(): void {
    if (this.options.members === 'none') return;
    for (const pod of this.cluster.subnets.flatMap(listPodAddresses)) {
      this.monitors.follow(pod, reachesPod(this.entries, pod, this.cluster));
    }
  }

  /** Replaces the route to a network, as an administrator would. Null deletes it. */
  setRoute(network: string, route: JsonFields | null): void {
    const { configuration, objects } = this.#backend;
    const current = configuration.all('net/route').find((other) => other['network'] === network);
    if (current) configuration.remove('net/route', current.fullPath);
    if (route) objects.put('net/route', { ...route, network });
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
    this.#isPoolOutdated = true;
    this.#recordRevision(null);
  }

  reboot(): void {
    this.reloadConfig();
    this.#backend.sessions.tokens.clear();
    this.#downUntil = this.clock.monotonicMs() + UNIT_REBOOT_DURATION_MS;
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

  #updatePool(): void {
    if (!this.#isPoolOutdated || this.monitors.members.size === 0) return;
    this.#isPoolOutdated = false;
    const members = [...this.monitors.members.values()].map(({ address, state }) => ({
      name: `${address}:80`,
      address,
      state,
    }));
    this.#backend.objects.put('ltm/pool', { name: 'web', members });
  }

  #recordRevision(author: object | null): void {
    const entries = readEntries(this.#backend.configuration);
    this.revisions.push({ since: this.clock.monotonicMs(), entries, author });
    this.probePods();
  }
}
