/**
 * Importing this file makes the process's TLS clients and servers prefer X25519. Some systems configure OpenSSL to prefer P-384, which
 * OpenSSL 3.0 computes so slowly that a handshake takes twice as long.
 */
import tls from 'node:tls';

tls.DEFAULT_ECDH_CURVE = 'X25519:P-256:P-384';
