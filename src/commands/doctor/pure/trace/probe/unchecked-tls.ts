// A trace reads neither TLS profiles nor certificates, so only a probe can show that TLS works.

import { parseDestination } from '../../../../../core/traffic/requests/destination.ts';
import type { TracedRequest } from '../requests.ts';
import { hasNoConnection, type ProbeResult } from './probe-result.ts';

/** If no resource or URL names the scheme, these ports suggest TLS. */
const TLS_PORTS: readonly (string | undefined)[] = ['443', '8443'];

interface Server {
  readonly path: string;
  readonly destination?: string | null | undefined;
}

/** The requests and the virtual servers of a pool, or a request that reaches no pool. */
export interface TlsSubject {
  readonly requests: readonly TracedRequest[];
  readonly virtualServers: readonly Server[];
}

/** Returns whether clients may use TLS on a virtual server with which no probe has attempted a handshake. */
export function isTlsUnchecked(
  { requests, virtualServers }: TlsSubject,
  probes: readonly ProbeResult[] = [],
): boolean {
  const mayUseTls = ({ path, destination }: Server) => {
    const schemes = requests.flatMap(
      ({ listener, scheme }) => (listener?.path === path && scheme) || [],
    );
    if (schemes.length > 0) return schemes.includes('https');
    return TLS_PORTS.includes(parseDestination(destination ?? '')?.port);
  };
  const wasProbed = ({ path }: Server) =>
    probes.some(
      ({ probe, attempts }) =>
        probe.virtualServer === path &&
        probe.request?.scheme === 'https' &&
        !hasNoConnection(attempts),
    );

  const servers = [...requests.flatMap(({ listener }) => listener ?? []), ...virtualServers];
  return servers.some((server) => mayUseTls(server) && !wasProbed(server));
}
