// Sends the probes of `doctor trace --probe`. Each attempt has its own socket to the virtual server's address, so no proxy, DNS record
// or redirect can send it elsewhere.

import { type EventEmitter, once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import tls from 'node:tls';
import { loadTrustedCas } from '../../../providers/bigip/connection.ts';
import type { Clock } from '../../../util/clock.ts';
import { PROGRAM, VERSION } from '../../../util/project.ts';
import type { Probe } from '../pure/trace/probe/probe-plan.ts';
import {
  evaluateProbe,
  type ProbeAttempt,
  type ProbeOutcome,
  type ProbeResult,
} from '../pure/trace/probe/probe-result.ts';
import { formatWebTarget } from '../pure/trace/web-target.ts';
import { watchCertificateRequest } from './certificate-request.ts';

/** This is curl's limit. Node's default of 16 KiB would reject responses that browsers accept. */
const MAX_HEADER_BYTES = 300 * 1024;

/** Makes all attempts at the same time, so that they take at most `timeoutMs` together. */
export function sendProbes(
  probes: readonly Probe[],
  timeoutMs: number,
  clock: Clock,
): Promise<ProbeResult[]> {
  const usesTls = probes.some(({ request }) => request?.scheme === 'https');
  const secureContext = tls.createSecureContext(usesTls ? { ca: loadTrustedCas(null) } : {});

  const makeAttempt = async (probe: Probe): Promise<ProbeAttempt> => {
    const startedAt = clock.monotonicMs();
    const connection = new ProbeConnection(secureContext, clock.timeoutSignal(timeoutMs));
    return { ...(await connection.run(probe)), milliseconds: clock.monotonicMs() - startedAt };
  };
  return Promise.all(
    probes.map(async (probe) => {
      const attempts = Array.from({ length: probe.count }, () => makeAttempt(probe));
      return evaluateProbe(probe, await Promise.all(attempts));
    }),
  );
}

class ProbeConnection {
  #stage: 'connecting' | 'handshake' | 'request' = 'connecting';
  #socket = new net.Socket();
  #certificate: Pick<ProbeAttempt, 'certificateError'> = {};
  #findCertificateRequest: ReturnType<typeof watchCertificateRequest> = () => 'none';

  constructor(
    private readonly secureContext: tls.SecureContext,
    private readonly timeout: AbortSignal,
  ) {}

  async run({ address, port, request }: Probe): Promise<Omit<ProbeAttempt, 'milliseconds'>> {
    const url = request && new URL(formatWebTarget(request));
    try {
      await this.waitFor(this.#socket.connect({ host: address, port }), 'connect');
      if (url === null) return { outcome: 'connected' };
      if (url.protocol === 'https:') await this.startTls(url);
      const httpStatus = await this.sendRequest(url);
      return { outcome: 'answered', httpStatus, ...this.describeTls() };
    } catch (error) {
      const { code = 'unknown' } = error as NodeJS.ErrnoException;
      const errorCode = this.timeout.aborted ? 'ETIMEDOUT' : code;
      return {
        outcome: this.classifyFailure(errorCode),
        errorCode,
        ...this.describeTls(errorCode),
      };
    } finally {
      this.#socket.destroy();
    }
  }

  private async startTls({ hostname }: URL): Promise<void> {
    this.#stage = 'handshake';
    const host = hostname.replace(/^\[|\]$/g, '');
    const socket = tls.connect({
      socket: this.#socket,
      // The certificate is compared with this host. SNI does not allow an IP address.
      host,
      ...(net.isIP(host) === 0 && { servername: host }),
      secureContext: this.secureContext,
      ALPNProtocols: ['http/1.1'],
      // A bad certificate is only reported. The request has no secret, and only the status of the response is used.
      rejectUnauthorized: false,
    });
    this.#socket = socket;
    this.#findCertificateRequest = watchCertificateRequest(socket);

    await this.waitFor(socket, 'secureConnect');
    if (!socket.authorized)
      this.#certificate = { certificateError: String(socket.authorizationError) };
  }

  /** Returns the HTTP status as soon as the headers have arrived. */
  private async sendRequest({ host, pathname, search }: URL): Promise<number> {
    this.#stage = 'request';
    const outgoing = http.get({
      createConnection: () => this.#socket,
      path: `${pathname}${search}`,
      headers: { Host: host, 'User-Agent': `${PROGRAM}/${VERSION}`, Accept: '*/*' },
      maxHeaderSize: MAX_HEADER_BYTES,
    });
    // Node reports a 101 response only with this event. Without a listener, it closes the socket and reports no error.
    outgoing.on('upgrade', (response) => outgoing.emit('response', response));
    const [response] = await this.waitFor(outgoing, 'response');
    return (response as http.IncomingMessage).statusCode ?? 0;
  }

  /** @throws if the emitter reports an error first, or the time is up */
  private waitFor(emitter: EventEmitter, event: string): Promise<unknown[]> {
    // Closing the connection can cause another error after the wait has ended.
    emitter.on('error', () => undefined);
    return once(emitter, event, { signal: this.timeout });
  }

  private describeTls(
    errorCode?: string,
  ): Pick<ProbeAttempt, 'certificateError' | 'certificateRequest'> {
    return { ...this.#certificate, certificateRequest: this.#findCertificateRequest(errorCode) };
  }

  private classifyFailure(errorCode: string): ProbeOutcome {
    // A reset that directly follows the TCP handshake can arrive before the socket has reported the connection.
    if (this.#stage === 'connecting') return errorCode === 'ECONNRESET' ? 'reset' : 'not-connected';
    if (errorCode === 'ETIMEDOUT') return 'no-answer';
    // With TLS 1.3, a server rejects the client only after the client has completed the handshake.
    if (this.#stage === 'handshake' || errorCode.startsWith('ERR_SSL')) return 'tls-failed';
    return errorCode.startsWith('HPE_') ? 'not-http' : 'reset';
  }
}
