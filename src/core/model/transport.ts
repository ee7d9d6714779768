import type { KeyStore } from './key-store.ts';

export interface HttpRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly body?: string;
  readonly signal: AbortSignal;
}

export interface HttpResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The body as a stream of chunks. For a Kubernetes watch, the stream stays open until the watch ends. */
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Replaces the network connections to BIG-IPs, Kubernetes and etcd. The simulation supplies one, so
 * that the providers run unchanged against servers in memory.
 */
export interface Transport {
  /** Sends a request to a BIG-IP or a Kubernetes API server. */
  sendHttpRequest(url: string, request: HttpRequest): Promise<HttpResponse>;
  openKeyStore(endpoints: readonly string[], prefix: string): KeyStore;
}
