// Finds out whether a TLS server has asked for a client certificate. No runtime has an event for that request.

import type { TLSSocket } from 'node:tls';
import type { CertificateRequest } from '../pure/trace/probe/probe-result.ts';

/** Bun, on which the standalone executable runs, always reports an empty list of signature algorithms. */
const REPORTS_SIGNATURE_ALGORITHMS = process.versions['bun'] === undefined;

/** Call this before the handshake. The returned function takes the code of the error that ended the connection, if there was one. */
export function watchCertificateRequest(
  socket: TLSSocket,
): (errorCode?: string) => CertificateRequest {
  let hasKeys = false;
  let hasSignatureAlgorithms = false;
  // A client receives signature algorithms only in a request for its certificate. It derives keys after that request, even if the
  // handshake then fails.
  socket.on('keylog', () => {
    hasKeys = true;
    hasSignatureAlgorithms ||= REPORTS_SIGNATURE_ALGORITHMS && socket.getSharedSigalgs().length > 0;
  });

  return (errorCode = '') => {
    if (REPORTS_SIGNATURE_ALGORITHMS) return hasSignatureAlgorithms ? 'seen' : 'none';
    if (!hasKeys) return 'none';
    // After the key exchange, these alerts reject a client without a certificate (RFC 8446, 4.4.2.4, and RFC 5246, 7.4.6).
    return /_ALERT_(CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE)$/.test(errorCode) ? 'seen' : 'unknown';
  };
}
