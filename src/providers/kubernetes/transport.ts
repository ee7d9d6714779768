import type { RequestOptions } from 'node:https';
import { type Dispatcher, request } from 'undici';
import type { HttpResponse, Transport } from '../../core/model/transport.ts';
import { readBoundedReply } from '../../util/bounded-reply.ts';
import { buildServerNameOptions, buildTlsOptions } from '../tls/client-options.ts';
import type { LoadedKubeconfig } from './credentials/kubeconfig.ts';
import { createKubeDispatcher } from './proxy.ts';

/** Thrown for a reply whose HTTP status is not 2xx. */
export class HttpStatusError extends Error {
  readonly code: number;
  readonly headers: HttpResponse['headers'];
  /** The body is usually a Kubernetes `Status` object in JSON. */
  readonly body: string;

  constructor(code: number, headers: HttpResponse['headers'], body: string) {
    super(`HTTP ${code}`);
    this.code = code;
    this.headers = headers;
    this.body = body;
  }
}

const MERGE_PATCH = 'application/merge-patch+json';

export interface KubeRequest {
  readonly method: 'GET' | 'PATCH' | 'POST' | 'DELETE';
  /** The path, including any query string. */
  readonly path: string;
  /** For PATCH, the body is a JSON merge patch (RFC 7386). */
  readonly body?: object;
  /**
   * Creates the signal that aborts the request. It is called once credentials are available, so
   * that an interactive login does not count against the timeout.
   *
   * @param hasNewCredentials true if the request is repeated after a 401 and a new login
   */
  signal(hasNewCredentials: boolean): AbortSignal;
}

/** Sends authenticated HTTP requests to the API server of a kubeconfig. */
export class KubeTransport {
  readonly kubeconfig: LoadedKubeconfig;
  readonly connectTimeoutMs: number;
  readonly transport: Transport | undefined;
  /** The connection pool, with a key that identifies its TLS settings. */
  #pool: { readonly tlsKey: string; readonly dispatcher: Dispatcher } | null = null;

  constructor(kubeconfig: LoadedKubeconfig, connectTimeoutMs: number, transport?: Transport) {
    this.kubeconfig = kubeconfig;
    this.connectTimeoutMs = connectTimeoutMs;
    this.transport = transport;
  }

  /**
   * Sends a request. If the credentials from a plugin are rejected, it retries once with new ones.
   *
   * @returns the body of the reply as a stream
   * @throws HttpStatusError, a connection error, or an error from the credential plugin
   */
  async send(kubeRequest: KubeRequest, isRetry = false): Promise<HttpResponse['body']> {
    const { method, path, body: payload, signal } = kubeRequest;
    const { config, server, headers: kubeconfigHeaders, plugin } = this.kubeconfig;

    // Credentials can expire, so they are read for each request.
    const options: RequestOptions = {};
    await config.applyToHTTPSOptions(options);
    const credentialsGeneration = plugin?.generation ?? 0;

    const send = this.transport?.sendHttpRequest ?? request;
    const { statusCode, headers, body } = await send(`${server}${path}`, {
      method,
      dispatcher: this.getDispatcher(options),
      headers: {
        accept: 'application/json',
        ...(payload && { 'content-type': method === 'PATCH' ? MERGE_PATCH : 'application/json' }),
        ...(options.headers as Record<string, string>),
        ...kubeconfigHeaders,
        ...(options.auth
          ? { authorization: `Basic ${Buffer.from(options.auth).toString('base64')}` }
          : {}),
      },
      ...(payload && { body: JSON.stringify(payload) }),
      // Only the signal limits a request, because a watch can be idle for a long time.
      headersTimeout: 0,
      bodyTimeout: 0,
      signal: signal(isRetry),
    });
    if (statusCode >= 200 && statusCode < 300) return body;

    const errorBody = await readBoundedReply(body);
    if (statusCode === 401 && plugin && !isRetry) {
      plugin.invalidate(credentialsGeneration);
      return this.send(kubeRequest, true);
    }
    throw new HttpStatusError(statusCode, headers, errorBody);
  }

  /** Closes all connections, which fails the requests in progress. */
  async destroy(): Promise<void> {
    await this.#pool?.dispatcher.destroy();
  }

  /** Reuses the connection pool until the TLS settings change. */
  private getDispatcher(options: RequestOptions): Dispatcher {
    const { ca, cert, key, pfx, passphrase, servername, rejectUnauthorized } = options;
    const tlsSettings = { ca, cert, key, pfx, passphrase, servername, rejectUnauthorized };
    const tlsKey = JSON.stringify(Object.values(tlsSettings).map(String));

    if (this.#pool?.tlsKey !== tlsKey) {
      // The client library sets `rejectUnauthorized` to false only for `insecure-skip-tls-verify` and http:// servers.
      const skipsVerification = rejectUnauthorized === false;
      const tlsOptions = {
        ...buildTlsOptions({ ca, cert, key, pfx, passphrase }, { skipsVerification }),
        ...(servername && buildServerNameOptions(servername)),
      };
      const dispatcher = createKubeDispatcher(
        { ...tlsOptions, timeout: this.connectTimeoutMs },
        this.kubeconfig.proxy?.url ?? null,
      );
      void this.#pool?.dispatcher.close();
      this.#pool = { tlsKey, dispatcher };
    }
    return this.#pool.dispatcher;
  }
}
