// How `list` ends for each combination of servers and TLS files. world.ts defines the servers' names.

import type { TlsFiles } from '../../../../src/providers/etcd/connection.ts';
import { certificates } from './world.ts';

export const CONNECTS = null;
export const NEEDS_CLIENT_CERTIFICATE = /requires a client certificate.*--cert and --key/;
export const UNTRUSTED = /not signed by a trusted CA/;
export const KEY_USAGE = /digitalSignature.*new certificate.*npm build/;
const REJECTED_CLIENT = /requires a client certificate.*etcd rejected \S+strange-client\.pem/;
const NEEDS_TLS = /the server requires TLS\..* Use https:/;
const NO_HTTP2 = /does not support HTTP\/2/;
const NO_GRPC = /does not serve the v3 API.*prox(y|ies)/;

/** The error that a command prints, or `CONNECTS`. */
type Result = RegExp | typeof CONNECTS;

export interface ConnectionCase {
  readonly endpoints: string;
  readonly files: keyof typeof TLS_FILES;
  readonly result: Result;
  /** The result by the v3 API, if it differs. */
  readonly withV3?: Result;
  /** The result in the executable, if it differs. */
  readonly inExecutable?: Result;
}

const { ca, client } = certificates;

const TLS_FILES = {
  'no files': {},
  'only the CA': { ca },
  'an EC certificate': { ca, ...client },
  'an RSA certificate': { ca, ...certificates.rsaClient },
  'a certificate with an intermediate CA': { ca, ...certificates.chainedClient },
  'a certificate from another CA': { ca, ...certificates.untrustedClient },
  'a key that does not match': { ca, cert: client.cert, key: certificates.server.key },
  'two CAs in one file': { ca: certificates.twoCas, ...client },
  'the wrong CA': { ca: certificates.otherCa, ...client },
} satisfies Record<string, TlsFiles>;

const row = (
  endpoints: string,
  files: ConnectionCase['files'],
  result: Result,
  exceptions: Pick<ConnectionCase, 'withV3' | 'inExecutable'> = {},
): ConnectionCase => ({ endpoints, files, result, ...exceptions });

const CLIENT_CERTIFICATES = ['tls13', 'tls12'].flatMap((server) => [
  row(`https://${server}`, 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row(`https://${server}`, 'a certificate from another CA', REJECTED_CLIENT),
  row(`https://${server}`, 'an EC certificate', CONNECTS),
  row(`https://${server}`, 'an RSA certificate', CONNECTS),
  row(`https://${server}`, 'a certificate with an intermediate CA', CONNECTS),
  row(`http://${server}`, 'no files', NEEDS_TLS),
]);

const SERVER_CERTIFICATES = [
  row('https://tls13', 'two CAs in one file', CONNECTS),
  row('https://tls13', 'a key that does not match', /do not match/),
  row('https://tls13', 'the wrong CA', UNTRUSTED),
  row('https://expired', 'only the CA', /its certificate has expired/),
  row('https://misnamed', 'only the CA', /not valid for 127\.0\.0\.1/),
  row('https://signing', 'only the CA', CONNECTS),
  row('https://nonSigning', 'an EC certificate', CONNECTS, { inExecutable: KEY_USAGE }),
  row('http://nonSigning', 'no files', NEEDS_TLS),
  row('https://plain', 'only the CA', /the server does not use TLS/),
];

const PROXIES = [
  row('https://withoutAlpn', 'only the CA', CONNECTS),
  row('https://http1WithoutAlpn', 'only the CA', /is not etcd/, { withV3: NO_HTTP2 }),
  row('https://http1Only', 'only the CA', CONNECTS, { withV3: NO_HTTP2 }),
  row('https://haproxy', 'only the CA', CONNECTS, { withV3: NO_GRPC }),
  row('https://openSsl13', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  // This alert has other causes than a missing client certificate too.
  row('https://openSsl12', 'only the CA', /failed with ".*handshake.failure/i),
  row('https://openSsl12', 'an EC certificate', CONNECTS),
  row('https://tls11', 'only the CA', /supports neither TLS 1\.2 nor TLS 1\.3/),
];

const FAILOVER = [
  row('https://nonSigning,https://tls13', 'an EC certificate', CONNECTS),
  row('http://tls12,http://plain', 'no files', CONNECTS),
  row('http://tls13,http://plain', 'no files', CONNECTS),
  row('https://tls12,https://withoutClientAuth', 'only the CA', CONNECTS),
  row('https://tls13,https://withoutClientAuth', 'only the CA', CONNECTS),
  row('https://expired,https://tls13', 'an EC certificate', CONNECTS),
  row('https://http1Only,https://tls13', 'an EC certificate', CONNECTS),
  row('https://haproxy,https://tls13', 'an EC certificate', CONNECTS),
  row('http://plainHaproxy,http://plain', 'no files', CONNECTS),
  row('https://tls13,http://plain', 'the wrong CA', CONNECTS),
  row('https://tls12,https://tls13', 'only the CA', /^error: Cannot [^.]+(\.\d+){3}:\d+: [^:]*$/),
  row('https://tls13,https://closed', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row('https://closed,https://tls13', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row('https://nonSigning,https://tls13', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row('https://nonSigning,https://closed', 'an EC certificate', CONNECTS, {
    inExecutable: KEY_USAGE,
  }),
];

export const CONNECTION_CASES = [
  ...CLIENT_CERTIFICATES,
  ...SERVER_CERTIFICATES,
  ...PROXIES,
  ...FAILOVER,
];

/** In these cases, `list` has a password, and must send nothing to the `http://` endpoint. */
export const PASSWORD_CASES = [
  row('https://tls13,http://plain', 'the wrong CA', UNTRUSTED),
  row('https://tls13,http://plain', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row('https://tls12,http://plain', 'only the CA', NEEDS_CLIENT_CERTIFICATE),
  row('https://expired,http://plain', 'only the CA', /its certificate has expired/),
  row('https://misnamed,http://plain', 'only the CA', /not valid for 127\.0\.0\.1/),
  row('https://tls11,http://plain', 'only the CA', /supports neither TLS 1\.2 nor TLS 1\.3/),
  row('https://openSsl12,http://plain', 'only the CA', /handshake.failure/i),
  row('https://expired,https://closed,http://plain', 'only the CA', /its certificate has expired/),
  row('https://haproxy,http://plain', 'only the CA', CONNECTS, { withV3: NO_GRPC }),
  row('https://expired,http://plain,https://withoutClientAuth', 'only the CA', CONNECTS),
];

export function formatTlsFlags(files: ConnectionCase['files']): string[] {
  const { ca: cacert, ...others }: TlsFiles = TLS_FILES[files];
  return Object.entries({ cacert, ...others }).flatMap(([flag, file]) =>
    file ? [`--${flag}`, file] : [],
  );
}
