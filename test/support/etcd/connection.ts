import type { EtcdConnection } from '../../../src/providers/etcd/connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import type { Certificates } from '../network/certificates.ts';

/** Returns connection settings like those that the CLI builds, but with no delay between writes. */
export function createEtcdTestConnection(
  endpoints: readonly string[],
  overrides: Partial<EtcdConnection> = {},
): EtcdConnection {
  return {
    endpoints,
    prefix: '/coreos.com/network',
    timeout: 5_000,
    settle: 0,
    tls: {},
    credentials: null,
    proxy: null,
    clock: systemClock,
    ...overrides,
  };
}

/** Returns the TLS files of a client that etcd trusts. */
export function trustedTls(certificates: Certificates): EtcdConnection['tls'] {
  return { ca: certificates.ca, ...certificates.client };
}
