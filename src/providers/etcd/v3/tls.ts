import type net from 'node:net';
import tls from 'node:tls';
import { ChannelCredentials, credentials } from '@grpc/grpc-js';
import { isNameMismatch } from '../../../util/net/certificate-names.ts';
import type { TlsOptions } from '../../tls/client-options.ts';

type Connector = ReturnType<ChannelCredentials['_createSecureConnector']>;

/**
 * gRPC credentials for TLS to one etcd endpoint. The credentials of grpc-js send an IP address as the server
 * name, which RFC 6066 forbids. They also never abandon a handshake, so an unresponsive host would keep the process alive.
 */
export class EtcdTls extends ChannelCredentials {
  private readonly tlsOptions: TlsOptions;
  #lastNameMismatch: Error | undefined;

  constructor(tlsOptions: TlsOptions) {
    super();
    this.tlsOptions = tlsOptions;
  }

  /** Returns the error with the server's certificate if a call failed because of the certificate's names. gRPC keeps only that error's text. */
  unwrapNameMismatch(callError: unknown): Error | undefined {
    const mismatch = this.#lastNameMismatch;
    return mismatch && String(callError).includes(mismatch.message) ? mismatch : undefined;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): Connector {
    return {
      connect: (socket) => this.#handshake(socket),
      waitForReady: async () => undefined,
      getCallCredentials: () => credentials.createEmpty(),
      destroy: () => undefined,
    };
  }

  #handshake(socket: net.Socket): ReturnType<Connector['connect']> {
    return new Promise((resolve, reject) => {
      const tlsSocket = tls.connect({ ...this.tlsOptions, socket, ALPNProtocols: ['h2'] }, () => {
        // A TLS proxy may select no protocol. Node.js then tries HTTP/2, but Bun does so only if the socket names that protocol.
        tlsSocket.alpnProtocol ||= 'h2';
        resolve({ socket: tlsSocket, secure: true });
      });
      tlsSocket.on('error', (error) => {
        if (isNameMismatch(error)) this.#lastNameMismatch = error;
        reject(error);
      });
      // The socket need not keep the process alive, because the timeout of a pending call does.
      tlsSocket.unref();
    });
  }
}
