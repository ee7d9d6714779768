/** Connects one process to the servers of the world, and shows the oracle every request. */
import { PassThrough } from 'node:stream';
import type { KeyStore } from '../../../src/core/model/key-store.ts';
import type { HttpRequest, HttpResponse, Transport } from '../../../src/core/model/transport.ts';
import type { Actor } from '../oracle/actor.ts';
import type { Oracle } from '../oracle/oracle.ts';
import type { Schedule } from '../schedule.ts';
import { EtcdKeys } from '../world/etcd-keys.ts';
import type { ServerReply, ServerRequest, StartStream } from '../world/http.ts';
import { KubernetesApi } from '../world/kubernetes-api.ts';
import { isConfigurationWrite, NORMAL_LATENCY_MS, type Unit } from '../world/unit.ts';
import { NEIGHBOUR_NAME, type World } from '../world/world.ts';
import { MemoryKeyStore } from './key-store.ts';
import type { ProcessClock } from './process.ts';

/** The parts of a simulation that its actors share. */
export interface Stage {
  readonly world: World;
  readonly oracle: Oracle;
  readonly schedule: Schedule;
}

export function createTransport(stage: Stage, actor: Actor, clock: ProcessClock): Transport {
  const network = new Network(stage, actor, clock);
  return {
    sendHttpRequest: (url, request) => network.send(new URL(url), request),
    openKeyStore: (_endpoints, prefix) => network.openKeyStore(prefix),
  };
}

class Network {
  private readonly stage: Stage;
  private readonly actor: Actor;
  private readonly clock: ProcessClock;

  constructor(stage: Stage, actor: Actor, clock: ProcessClock) {
    this.stage = stage;
    this.actor = actor;
    this.clock = clock;
  }

  openKeyStore(prefix: string): KeyStore {
    const { world, oracle } = this.stage;
    if (!(world.store instanceof EtcdKeys)) throw new Error('This site has no etcd.');
    return new MemoryKeyStore(world.store, prefix, this.clock, {
      travel: (isPoll) => (isPoll ? this.clock.sleep(NORMAL_LATENCY_MS) : this.#travelToEtcd()),
      onWrite: (key) => oracle.checkLeaseWrite(this.actor, key),
    });
  }

  async send(url: URL, { method, headers, body, signal }: HttpRequest): Promise<HttpResponse> {
    const request: ServerRequest = {
      method,
      path: decodeURIComponent(url.pathname),
      query: url.searchParams,
      headers: headers as ServerRequest['headers'],
      body: JSON.parse(body ?? '{}'),
    };
    const unit = this.stage.world.units.find(({ host }) => host === url.host);
    const sentAt = this.actor.beginRequest();
    if (unit) this.actor.beginUnitRequest(unit);
    let isAnswered = false;
    try {
      const exchange = unit
        ? this.#exchangeWithUnit(unit, request)
        : this.#exchangeWithKubernetes(url.host, request);
      const response = await this.#toResponse(await rejectOnAbort(exchange, signal), signal);
      // A BIG-IP responds with 404 or 409 if an object is missing or already exists.
      isAnswered = [200, 404, 409].includes(response.statusCode);
      if (unit && request.path.endsWith('/authn/login'))
        this.actor.recordLogin(unit, response.statusCode);
      return response;
    } finally {
      this.actor.endRequest();
      if (unit) this.actor.recordUnitRequest(unit, request, sentAt, isAnswered);
    }
  }

  /** Resolves when a request arrives at its server, after any event that is due just before. It never resolves if that event kills the process. */
  #arrive(latencyMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.clock.startTimer(latencyMs, () => {
        this.stage.schedule.notify('requests');
        if (this.actor.isRunning) resolve();
      });
    });
  }

  async #travelToEtcd(): Promise<void> {
    this.actor.beginRequest();
    await this.#arrive(NORMAL_LATENCY_MS);
    this.actor.endRequest();
  }

  async #exchangeWithUnit(unit: Unit, request: ServerRequest): Promise<ServerReply> {
    const { oracle, schedule } = this.stage;
    const latencyMs = unit.getLatencyMs(request);
    const replyLatencyMs = latencyMs > NORMAL_LATENCY_MS ? latencyMs / 2 : 0;
    await this.#arrive(latencyMs - replyLatencyMs);

    const entriesBefore = unit.entries;
    const reply = unit.handle(request, this.actor);
    oracle.checkUnitRequest(this.actor, unit, request, entriesBefore);
    if (isConfigurationWrite(request)) schedule.notify('writes');

    // The timer of a process that was killed never fires, so its reply never arrives.
    if (replyLatencyMs > 0 || !this.actor.isRunning) await this.clock.sleep(replyLatencyMs);
    return reply;
  }

  async #exchangeWithKubernetes(host: string, request: ServerRequest): Promise<ServerReply> {
    const { world, oracle } = this.stage;
    const api = host.startsWith(NEIGHBOUR_NAME) ? world.neighbourApi : world.store;
    if (!(api instanceof KubernetesApi))
      throw new Error(`The simulation has no server at ${host}.`);
    await this.#arrive(NORMAL_LATENCY_MS);
    if (['PATCH', 'DELETE'].includes(request.method))
      oracle.checkLeaseWrite(this.actor, request.path);
    return api.handle(request);
  }

  async #toResponse(reply: ServerReply, signal: AbortSignal): Promise<HttpResponse> {
    if (reply === 'hang') return rejectOnAbort(new Promise(() => undefined), signal);
    if ('errorCode' in reply)
      throw Object.assign(new Error(reply.errorCode), { code: reply.errorCode });
    if ('stream' in reply)
      return { statusCode: 200, headers: {}, body: this.#openStream(reply.stream, signal) };

    const { status, body } = reply;
    const text = typeof body === 'object' && body !== null ? JSON.stringify(body) : (body ?? '');
    return { statusCode: status, headers: {}, body: yieldText(text) };
  }

  #openStream(start: StartStream, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const stream = new PassThrough();
    const deliver = (action: () => void) => this.clock.startTimer(NORMAL_LATENCY_MS, action);
    const stop = start(
      (line) => deliver(() => stream.write(`${JSON.stringify(line)}\n`)),
      () => deliver(() => stream.end()),
    );
    signal.addEventListener('abort', stop);
    return stream;
  }
}

async function* yieldText(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}

function rejectOnAbort<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason));
    work.then(resolve, reject);
  });
}
