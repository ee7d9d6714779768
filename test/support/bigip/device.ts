/**
 * A BIG-IP simulator. It implements the part of iControl REST that flannel-bigip uses, and rejects
 * invalid configurations as a real BIG-IP does. Error messages that are not based on a recording of
 * a real device contain `stand-in`.
 */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import https from 'node:https';
import type net from 'node:net';
import { readBody } from '../kubernetes/request.ts';
import { SimulatorBackend } from './backend.ts';
import { createServerIdentity } from './certificate.ts';
import { buildFaultResponse, InjectedFaults } from './faults.ts';
import {
  restError,
  SimulatorError,
  type SimulatorResponse,
  sendSimulatorResponse,
} from './responses.ts';
import { detectAuthMethod } from './sessions.ts';
import type {
  BigIpFault,
  BigIpOptions,
  BigIpRequest,
  BigIpSimulator,
  JsonFields,
  ParsedRestRequest,
  RequestHook,
  SimulatorSettings,
} from './types.ts';

export type { BigIpFault, BigIpOptions, BigIpSimulator } from './types.ts';

export const DEFAULT_SIMULATOR_SETTINGS: SimulatorSettings = {
  version: '17.5.1',
  hostname: 'bigip-1.example.com',
  user: 'fluser',
  password: 'S3cret-of-the-unit',
  role: 'administrator',
  disableBash: false,
  showsMac: false,
  deniedToReaders: [],
  restrictions: {},
  addsTunnelsToRouteDomain: false,
  joinsRouteDomainZero: true,
  letsResourceAdminSave: true,
  tunnelsEnableIpOptions: false,
  arpEntriesBlockSelfIpDeletion: false,
  peer: null,
  peerAddress: '',
  address: '127.0.0.1',
  failoverState: 'active',
  macDelay: 1,
  macs: [],
  underlay: '10.1.10.245/24',
  saveTime: 0,
  tokenDelay: 0,
  now: () => performance.now(),
  listTime: () => 0,
  selfSigned: false,
  certificate: 'server',
  noTokens: false,
  isPasswordExpired: false,
  port: 0,
  isAnswering: () => true,
  hasOnboarding: false,
  acceptsTagLikeText: false,
};

export async function startBigIp(options: BigIpOptions = {}): Promise<BigIpSimulator> {
  const device = new Simulator({ ...DEFAULT_SIMULATOR_SETTINGS, ...options });
  await device.listen();
  return device;
}

type RecordedRequest = { -readonly [Key in keyof BigIpRequest]: BigIpRequest[Key] };

class Simulator implements BigIpSimulator {
  readonly requests: RecordedRequest[] = [];
  readonly shellCommands: string[] = [];
  readonly ca: string;
  readonly fingerprint: string;
  readonly otherCa: string;
  readonly user: string;
  readonly password: string;
  readonly #unit: SimulatorBackend;
  readonly #faults = new InjectedFaults();
  readonly #sockets = new Set<net.Socket>();
  readonly #server: https.Server;
  #hook: RequestHook | null = null;
  #peer: BigIpSimulator | null = null;
  readonly #address: string;
  readonly #acceptsTagLikeText: boolean;
  #port: number;

  constructor(settings: SimulatorSettings) {
    const { server, ...trust } = createServerIdentity(settings);
    this.ca = trust.ca;
    this.fingerprint = trust.fingerprint;
    this.otherCa = trust.otherCa;
    this.user = settings.user;
    this.password = settings.password;
    this.#port = settings.port;
    this.#address = settings.address;
    this.#acceptsTagLikeText = settings.acceptsTagLikeText;
    this.#unit = new SimulatorBackend(settings);
    const pair = { cert: readFileSync(server.cert), key: readFileSync(server.key) };
    this.#server = https.createServer(pair, (request, response) => {
      void this.#handleRequest(request, response);
    });
    // This exceeds any idle time in a test, so a connection never closes while a request is in
    // flight.
    this.#server.keepAliveTimeout = 60_000;
    this.#server.on('connection', (socket: net.Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
  }

  get url(): string {
    return `https://${this.#address}:${this.#port}`;
  }

  get tokens(): ReadonlySet<string> {
    return this.#unit.sessions.tokens;
  }

  get issued(): readonly string[] {
    return this.#unit.sessions.issued;
  }

  get saves(): number {
    return this.#unit.configuration.saves;
  }

  list(collection: string): JsonFields[] {
    return this.#unit.configuration.all(collection);
  }

  put(collection: string, object: JsonFields): void {
    this.#unit.objects.put(collection, object);
  }

  drop(path: string): void {
    const lastSlash = path.lastIndexOf('/');
    const fullPath = path.slice(lastSlash + 1).replaceAll('~', '/');
    this.#unit.configuration.remove(path.slice(0, lastSlash), fullPath);
  }

  macOf(tunnelFullPath: string): string | null {
    return this.#unit.configuration.macOf(tunnelFullPath);
  }

  db(name: string): string {
    return String(this.#unit.configuration.get('sys/db', name)?.['value']);
  }

  fail(fault: BigIpFault): void {
    this.#faults.add(fault);
  }

  before(hook: RequestHook | null): void {
    this.#hook = hook;
  }

  syncTo(peer: BigIpSimulator): void {
    this.#peer = peer;
  }

  #syncRoutesToPeer(): void {
    if (this.#peer === null) return;
    const syncedFolders = this.list('sys/folder').filter(
      ({ deviceGroup }) => deviceGroup !== 'none',
    );
    const folderNames = syncedFolders.map(({ name }) => name);
    const listSyncedRoutes = (device: BigIpSimulator) =>
      device.list('net/route').filter(({ partition }) => folderNames.includes(partition));
    for (const { fullPath } of listSyncedRoutes(this.#peer)) {
      this.#peer.drop(`net/route/${String(fullPath).replaceAll('/', '~')}`);
    }
    for (const route of listSyncedRoutes(this)) this.#peer.put('net/route', route);
  }

  addTokens(count: number): void {
    for (let remaining = count; remaining > 0; remaining -= 1) this.#unit.sessions.issueToken();
  }

  save(): void {
    this.#unit.configuration.save();
  }

  reboot(): void {
    this.#unit.configuration.reboot();
    this.#unit.sessions.tokens.clear();
  }

  async listen(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(this.#port, this.#address, resolve);
    });
    this.#port = (this.#server.address() as net.AddressInfo).port;
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', headers } = request;
    const { pathname, searchParams: query } = new URL(request.url ?? '', this.url);
    const path = decodeURIComponent(pathname);
    const record: RecordedRequest = {
      method,
      path,
      url: request.url ?? '',
      auth: detectAuthMethod(headers),
      status: 'reset',
      responseBytes: 0,
    };
    this.requests.push(record);
    const text = await readBody(request);
    if (text === null) return;
    if (path.endsWith('/util/bash')) this.shellCommands.push(JSON.parse(text || '{}').utilCmdArgs);
    await this.#hook?.({ method, path });
    const fault = this.#faults.take(method, path);
    const execute = () =>
      this.#execute({ method, path, query, body: JSON.parse(text || '{}') }, request);
    const reply = !fault || fault.afterwards ? await execute() : null;
    if (fault?.answer === 'hang') return;
    if (fault?.answer === 'reset') return void response.socket?.destroy();
    const finalAnswer = fault ? buildFaultResponse(fault.answer, path, this.user) : reply;
    setTimeout(() => {
      if (finalAnswer === null) return;
      record.status = finalAnswer.status;
      record.responseBytes = sendSimulatorResponse(response, finalAnswer);
    }, finalAnswer?.delay ?? 0);
  }

  async #execute(
    call: ParsedRestRequest,
    { headers }: IncomingMessage,
  ): Promise<SimulatorResponse> {
    if (!this.#acceptsTagLikeText && /<[^>]*>/.test(String(call.body['description']))) {
      const message = 'HTML Tag-like Content in the Request URL/Body';
      return { status: 400, body: { code: 400, message, apiError: 26214401 } };
    }
    try {
      const response = await this.#unit.handle(call, headers);
      if (call.method !== 'GET') this.#syncRoutesToPeer();
      return response;
    } catch (error) {
      if (error instanceof SimulatorError) return error.answer;
      return restError(500, `(stand-in) ${(error as Error).stack}`).answer;
    }
  }
}
