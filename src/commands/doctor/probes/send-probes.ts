// Sends the probes of `doctor trace --probe`. Each attempt has its own socket to the virtual server's address, so no proxy, DNS record
// or redirect can send it elsewhere.

import { once } from 'node:events';
import net from 'node:net';
import tls from 'node:tls';
import { loadTrustedCas } from '../../../providers/bigip/connection.ts';
import type { Clock } from '../../../util/clock.ts';
import type { Probe } from '../pure/trace/probe/probe-plan.ts';
import {
  evaluateProbe,
  maySpeakOtherProtocol,
  type ProbeAttempt,
  type ProbeOutcome,
  type ProbeResult,
} from '../pure/trace/probe/probe-result.ts';
import { formatWebTarget } from '../pure/trace/web-target.ts';
import { watchCertificateRequest } from './certificate-request.ts';
import { createCodedError, NOT_HTTP, requestHttp1Status } from './http1-status.ts';
import { requestHttp2Status } from './http2-status.ts';

type Protocol = 'http/1.1' | 'h2';
type UntimedAttempt = Omit<ProbeAttempt, 'milliseconds'>;

/** With this alert, a server rejects every protocol that the client has offered (RFC 7301, 3.2). */
const ALPN_ALERT = /_ALERT_NO_APPLICATION_PROTOCOL$/;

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
    const timeout = clock.timeoutSignal(timeoutMs);
    const connect = (protocol: Protocol) =>
      new ProbeConnection(protocol, secureContext, timeout).run(probe);
    const attempt = await repeatIfHttp1IsRejected(await connect('http/1.1'), () => connect('h2'));
    return { ...attempt, milliseconds: clock.monotonicMs() - startedAt };
  };
  return Promise.all(
    probes.map(async (probe) => {
      const attempts = Array.from({ length: probe.count }, () => makeAttempt(probe));
      return evaluateProbe(probe, await Promise.all(attempts));
    }),
  );
}

/**
 * Go's TLS library sends no alert if a client offers only HTTP/1.1 to a server that has only HTTP/2. It selects no protocol instead, and
 * a gRPC server then ends the connection.
 */
async function repeatIfHttp1IsRejected(
  attempt: UntimedAttempt,
  requestOverHttp2: () => Promise<UntimedAttempt>,
): Promise<UntimedAttempt> {
  if (ALPN_ALERT.test(attempt.errorCode ?? '')) return requestOverHttp2();
  if (attempt.alpnProtocol !== undefined || !maySpeakOtherProtocol([attempt])) return attempt;

  const repeated = await requestOverHttp2();
  return repeated.alpnProtocol === 'h2' ? repeated : attempt;
}

class ProbeConnection {
  private readonly protocol: Protocol;
  private readonly secureContext: tls.SecureContext;
  private readonly timeout: AbortSignal;
  #stage: 'connecting' | 'handshake' | 'request' = 'connecting';
  #socket = new net.Socket();
  #handshake: Pick<ProbeAttempt, 'hasHandshake' | 'alpnProtocol' | 'certificateError'> = {};
  #findCertificateRequest: ReturnType<typeof watchCertificateRequest> = () => 'none';

  constructor(protocol: Protocol, secureContext: tls.SecureContext, timeout: AbortSignal) {
    this.protocol = protocol;
    this.secureContext = secureContext;
    this.timeout = timeout;
  }

  async run({ address, port, request }: Probe): Promise<UntimedAttempt> {
    const url = request && new URL(formatWebTarget(request));
    try {
      await this.waitFor(this.#socket.connect({ host: address, port }), 'connect');
      if (url === null) return { outcome: 'connected' };
      if (url.protocol === 'https:') await this.startTls(url);

      this.#stage = 'request';
      const isHttp2 = this.protocol === 'h2';
      if (isHttp2 && this.#handshake.alpnProtocol !== 'h2') throw createCodedError(NOT_HTTP);
      const requestStatus = isHttp2 ? requestHttp2Status : requestHttp1Status;
      const httpStatus = await requestStatus(this.#socket, url, this.timeout);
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
      ALPNProtocols: [this.protocol],
      // A bad certificate is only reported. The request has no secret, and only the status of the response is used.
      rejectUnauthorized: false,
    });
    this.#socket = socket;
    this.#findCertificateRequest = watchCertificateRequest(socket);

    await this.waitFor(socket, 'secureConnect');
    this.#handshake = {
      hasHandshake: true,
      ...(socket.alpnProtocol && { alpnProtocol: socket.alpnProtocol }),
      ...(!socket.authorized && { certificateError: String(socket.authorizationError) }),
    };
  }

  /** @throws if the socket reports an error first, or the time is up */
  private waitFor(socket: net.Socket, event: string): Promise<unknown[]> {
    // Closing the connection can cause another error after the wait has ended.
    socket.on('error', () => undefined);
    return once(socket, event, { signal: this.timeout });
  }

  private describeTls(errorCode?: string) {
    return { ...this.#handshake, certificateRequest: this.#findCertificateRequest(errorCode) };
  }

  private classifyFailure(errorCode: string): ProbeOutcome {
    // A reset that directly follows the TCP handshake can arrive before the socket has reported the connection.
    if (this.#stage === 'connecting') return errorCode === 'ECONNRESET' ? 'reset' : 'not-connected';
    if (errorCode === 'ETIMEDOUT') return 'no-answer';
    // With TLS 1.3, a server rejects the client only after the client has completed the handshake.
    if (this.#stage === 'handshake' || errorCode.startsWith('ERR_SSL')) return 'tls-failed';
    return errorCode === NOT_HTTP ? 'not-http' : 'reset';
  }
}
