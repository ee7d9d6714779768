import http from 'node:http';
import tls from 'node:tls';
import type { Clock } from '../../util/clock.ts';
import { classifyConnectionError, isTlsFailure } from '../../util/net/errors.ts';
import { buildServerNameOptions, type TlsOptions } from '../tls/client-options.ts';
import {
  etcdTlsMismatchError,
  explainEtcdConnectionError,
  type StoreError,
  unknownEtcdConnectionError,
} from './errors.ts';

/** How long a TLS probe waits for a rejection. A server that accepts the client sends nothing, so only this timeout ends the probe. */
const MAX_PROBE_MS = 500;

/**
 * Probes an etcd endpoint to find out why it closed a connection without an error. Either only one side uses TLS,
 * or the server rejected the client certificate after the handshake, as TLS 1.3 does.
 *
 * @returns the TLS problem, or null if the probe finds none
 */
export async function diagnoseClosedConnection(
  endpoint: string,
  tlsOptions: TlsOptions | null,
  timeoutMs: number,
  clock: Clock,
): Promise<StoreError | null> {
  const waitMs = Math.min(timeoutMs, MAX_PROBE_MS);
  const { protocol, hostname, port } = new URL(endpoint);
  const address = {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port) || (protocol === 'http:' ? 80 : 443),
  };

  if (protocol === 'http:') {
    const handshake = await tryHandshake({ ...address, rejectUnauthorized: false }, waitMs, clock);
    return provesTls(handshake) ? etcdTlsMismatchError(endpoint, undefined) : null;
  }

  const verifiedOptions = { ...address, ...tlsOptions, ...buildServerNameOptions(address.host) };
  const { isEstablished, error } = await tryHandshake(verifiedOptions, waitMs, clock);
  if (!isEstablished && (await speaksHttp(address, waitMs)))
    return etcdTlsMismatchError(endpoint, error);
  if (error === null) return null;

  const explanation = explainEtcdConnectionError(
    endpoint,
    `${error.code ?? ''} ${error.message}`,
    error,
  );
  if (explanation !== null) return explanation.transient ? null : explanation;
  return isEstablished ? unknownEtcdConnectionError(endpoint, error.message, error) : null;
}

interface Handshake {
  readonly isEstablished: boolean;
  readonly error: NodeJS.ErrnoException | null;
}

/** A failed handshake can prove TLS too. With TLS 1.2, for example, etcd rejects a client without a certificate before the handshake ends. */
function provesTls({ isEstablished, error }: Handshake): boolean {
  if (isEstablished) return true;
  if (error === null) return false;
  const failure = classifyConnectionError(`${error.code ?? ''} ${error.message}`, error);
  return failure !== undefined && isTlsFailure(failure.kind) && failure.kind !== 'tls-mismatch';
}

/**
 * Reports whether a TLS handshake completes on the client side, and any error. A rejection may arrive after the
 * handshake.
 */
function tryHandshake(options: tls.ConnectionOptions, waitMs: number, clock: Clock) {
  return new Promise<Handshake>((resolve) => {
    let isEstablished = false;
    const socket = tls.connect(options, () => {
      isEstablished = true;
    });
    const finish = (error: NodeJS.ErrnoException | null) => {
      cancelTimer();
      socket.destroy();
      resolve({ isEstablished, error });
    };
    const cancelTimer = clock.startTimer(waitMs, () => finish(null));
    socket.once('error', finish);
    socket.once('close', () => finish(null));
  });
}

function speaksHttp(address: { host: string; port: number }, waitMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const request = http.get({ ...address, path: '/version', agent: false, timeout: waitMs });
    const finish = (hasResponded: boolean) => {
      request.destroy();
      resolve(hasResponded);
    };
    request.once('response', () => finish(true));
    request.once('timeout', () => finish(false));
    request.on('error', () => finish(false));
  });
}
