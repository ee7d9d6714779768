import { type Agent, request } from 'undici';
import { readBoundedReply } from '../../util/bounded-reply.ts';
import { parseJsonObject } from '../../util/json-object.ts';
import { PROGRAM, VERSION } from '../../util/project.ts';
import { createDeviceAgent, type DeviceAccess } from './connection.ts';
import type { RawReply, RestObject } from './reply.ts';

export type RestMethod = 'GET' | 'POST' | 'PATCH' | 'DELETE';

interface DeviceRequest {
  readonly method: RestMethod;
  readonly path: string;
  readonly body?: RestObject | undefined;
  /** With `none`, the request has no authentication header, as a login needs none. */
  readonly auth: { readonly token: string } | 'basic' | 'none';
  readonly timeoutMs: number;
}

/**
 * The pauses before a request is repeated with the same token. A BIG-IP's web server can reject a token during its first
 * second (F5 bug 1108181), and sporadically later. Another login would only yield a token with the same problem.
 */
const TOKEN_RETRY_DELAYS_MS = [300, 700, 1_000];

/** Sends HTTP requests to one BIG-IP, over connections that it keeps open. */
export class DeviceHttp {
  private readonly access: DeviceAccess;
  #agent: Agent;
  #pendingRequests = 0;

  constructor(access: DeviceAccess) {
    this.access = access;
    this.#agent = createDeviceAgent(access);
  }

  /**
   * Sends a request, and repeats it for two seconds while its token is rejected. A request with a password is never
   * repeated, because failures lock the user out.
   */
  async send(
    deviceRequest: DeviceRequest,
    isTokenRejected = isUnauthorizedPage,
  ): Promise<RawReply> {
    const agent = this.#agent;
    const retryDelaysMs = typeof deviceRequest.auth === 'object' ? TOKEN_RETRY_DELAYS_MS : [];
    this.#pendingRequests++;
    try {
      let reply = await this.exchange(deviceRequest, agent);
      for (const delayMs of retryDelaysMs) {
        if (!isTokenRejected(reply)) break;
        await this.access.clock.sleep(delayMs);
        // If `abortPendingRequests` has destroyed this agent in the meantime, the request fails without being sent.
        reply = await this.exchange(deviceRequest, agent);
      }
      return reply;
    } finally {
      this.#pendingRequests--;
    }
  }

  /** Fails the requests in progress. Later requests use new connections. */
  abortPendingRequests(): void {
    if (this.#pendingRequests === 0) return;
    void this.#agent.destroy();
    this.#agent = createDeviceAgent(this.access);
  }

  close(): Promise<void> {
    return this.#agent.destroy();
  }

  private async exchange(
    { method, path, body, auth, timeoutMs }: DeviceRequest,
    agent: Agent,
  ): Promise<RawReply> {
    const send = this.access.transport?.sendHttpRequest ?? request;
    const response = await send(`${this.access.url}${path}`, {
      method,
      dispatcher: agent,
      headers: {
        accept: 'application/json',
        // The BIG-IP's audit log can attribute a request by this header.
        'user-agent': `${PROGRAM}/${VERSION}`,
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...this.buildAuthHeaders(auth),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: this.access.clock.timeoutSignal(Math.max(timeoutMs, 1)),
    });
    return { status: response.statusCode, text: await readBoundedReply(response.body) };
  }

  private buildAuthHeaders(auth: DeviceRequest['auth']): Record<string, string> {
    if (auth === 'none') return {};
    if (auth !== 'basic') return { 'x-f5-auth-token': auth.token };
    const { user, password } = this.access;
    return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` };
  }
}

/** Recognizes the HTML 401 of the BIG-IP's web server, which has not passed the request on. The REST service responds in JSON. */
function isUnauthorizedPage({ status, text }: RawReply): boolean {
  return status === 401 && parseJsonObject(text) === null;
}
