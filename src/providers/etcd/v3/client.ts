import {
  Channel,
  type ClientOptions,
  connectivityState,
  credentials,
  type Deadline,
  InterceptingCall,
  type Interceptor,
  logVerbosity,
  Metadata,
  setLogVerbosity,
  status,
} from '@grpc/grpc-js';
import { noop } from 'cockatiel';
import { Etcd3 } from 'etcd3';
import { buildServerNameOptions, type TlsOptions } from '../../tls/client-options.ts';
import type { EtcdConnection } from '../connection.ts';
import { MAX_ETCD_REPLY_BYTES } from '../errors.ts';
import { EtcdTls } from './tls.ts';

// Silence gRPC's own logging, because callers report every error.
setLogVerbosity(logVerbosity.NONE);

/** Matches the errors for an expired token, and for a JWT that was issued before users or roles changed. */
const STALE_TOKEN_ERROR = /invalid auth token|revision of auth store is old/;

/** Matches the errors for a call without a token after authentication was enabled. etcd takes a client certificate for the user, if any. */
const MISSING_TOKEN_ERROR = /user name is empty|permission denied/;

/** The etcd3 library retries a call, without any limit, whenever its error contains this exact text. */
const RETRIED_ERROR_TEXT = 'etcdserver: invalid auth token';

/**
 * A gRPC client for one etcd endpoint. The etcd3 library's retries and circuit breakers are disabled, because they would
 * exceed the timeout within which `EndpointPool` handles failover.
 */
export class EndpointClient {
  readonly etcd: Etcd3;
  readonly tls: EtcdTls | null;
  readonly #credentials: EtcdConnection['credentials'];
  #token: Promise<string | null> | null = null;
  /** Identifies the calls that have already logged in again. Each call has its own deadline object, which its retry reuses. */
  readonly #retriedDeadlines = new WeakSet<Date>();

  constructor(endpoint: string, connection: EtcdConnection, tlsOptions: TlsOptions | null) {
    this.#credentials = connection.credentials;
    const { protocol, hostname } = new URL(endpoint);
    const host = hostname.replace(/^\[|\]$/g, '');
    this.tls =
      protocol === 'https:'
        ? new EtcdTls({ ...tlsOptions, ...buildServerNameOptions(host) })
        : null;
    const channelCredentials = this.tls ?? credentials.createInsecure();
    const address = endpoint.replace(`${protocol}//`, '');
    const { dialAddress, options } = resolveDialTarget(address, endpoint, connection.proxy);

    this.etcd = new Etcd3({
      hosts: address,
      faultHandling: { host: () => noop, global: noop },
      grpcOptions: {
        ...options,
        'grpc.max_receive_message_length': MAX_ETCD_REPLY_BYTES,
        'grpc-node.flow_control_window': 4 * 1024 * 1024,
        interceptors: [this.#addMetadata],
        channelFactoryOverride: (_address, _credentials, channelOptions) =>
          new FastClosingChannel(dialAddress, channelCredentials, channelOptions),
      } satisfies ClientOptions as Record<string, unknown> as { [key: string]: number },
    });
  }

  /**
   * Makes calls fail immediately instead of hanging when etcd has no leader, and authenticates before the first
   * call. The library's own authentication is avoided because it would use a proxy from the environment.
   */
  readonly #addMetadata: Interceptor = (options, nextCall) => {
    const call = nextCall(options);
    const needsToken =
      this.#credentials !== null && !options.method_definition.path.endsWith('/Authenticate');
    return new InterceptingCall(call, {
      start: async (metadata, listener, next) => {
        metadata.set('hasleader', 'true');
        try {
          const token = needsToken ? await this.#getAuthToken(options.deadline) : null;
          if (token !== null) metadata.set('token', token);
        } catch (error) {
          const { message: details } = error as Error;
          call.cancelWithStatus(status.UNAUTHENTICATED, details);
          listener.onReceiveStatus({
            code: status.UNAUTHENTICATED,
            details,
            metadata: new Metadata(),
          });
          return;
        }
        const isTokenMissing = needsToken && metadata.get('token').length === 0;
        const requiresLogin = (errorText: string) =>
          STALE_TOKEN_ERROR.test(errorText) ||
          (isTokenMissing && MISSING_TOKEN_ERROR.test(errorText));
        next(metadata, {
          onReceiveStatus: (callStatus, forward) => {
            if (!requiresLogin(callStatus.details)) return forward(callStatus);
            this.#token = null;
            const details = this.#chooseErrorText(callStatus.details, options.deadline);
            forward({ ...callStatus, details });
          },
        });
      },
    });
  };

  /** Returns the error text that makes the etcd3 library retry a call with a new token. After that retry, returns etcd's own text. */
  #chooseErrorText(errorText: string, deadline: Deadline | undefined): string {
    if (deadline instanceof Date && !this.#retriedDeadlines.has(deadline)) {
      this.#retriedDeadlines.add(deadline);
      return RETRIED_ERROR_TEXT;
    }
    return errorText.replace(RETRIED_ERROR_TEXT, 'invalid auth token');
  }

  /** Returns the cached auth token or requests one. Returns null if etcd has authentication disabled. */
  async #getAuthToken(deadline: Deadline | undefined): Promise<string | null> {
    const { user: name = '', password = '' } = this.#credentials ?? {};
    this.#token ??= this.etcd.auth
      .authenticate({ name, password }, deadline === undefined ? {} : { deadline })
      .then(
        ({ token }) => token,
        (error: Error) => {
          if (/authentication is not enabled/.test(error.message)) return null;
          throw error;
        },
      );
    try {
      return await this.#token;
    } catch (error) {
      this.#token = null;
      throw error;
    }
  }
}

/**
 * Returns the address to dial, and the gRPC options for the configured proxy. Proxy environment variables are
 * ignored.
 */
function resolveDialTarget(address: string, endpoint: string, proxy: EtcdConnection['proxy']) {
  const baseOptions = { 'grpc.enable_http_proxy': 0 };
  if (proxy === null || proxy.except.includes(endpoint)) {
    return { dialAddress: address, options: baseOptions };
  }

  const { hostname, port, username, password } = new URL(proxy.url);
  const proxyCredentials = [username, password].map(decodeURIComponent).join(':');
  return {
    dialAddress: `${hostname}:${port || 80}`,
    options: {
      ...baseOptions,
      'grpc.http_connect_target': `dns:${address}`,
      'grpc.default_authority': address,
      ...(username ? { 'grpc.http_connect_creds': proxyCredentials } : {}),
    },
  };
}

/**
 * Reports a gRPC channel that is still connecting as idle. The etcd3 library otherwise waits a second before closing such a channel, which
 * delays the exit of the process.
 */
class FastClosingChannel extends Channel {
  override getConnectivityState(tryToConnect: boolean): connectivityState {
    const state = super.getConnectivityState(tryToConnect);
    return state === connectivityState.CONNECTING ? connectivityState.IDLE : state;
  }
}
