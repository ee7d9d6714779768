// Says what the BIG-IP's part of a trace shows about an ingress controller in its pools.

import { parseDestination } from '../../../../../core/traffic/requests/destination.ts';
import type { TargetSources } from '../known-targets.ts';
import type { TracedRequest } from '../requests.ts';
import type { TracedPool } from '../traced-pools.ts';
import type { WebTarget } from '../web-target.ts';
import type { ForwardedRequest } from './traced-routes.ts';

export function listForwardedRequests(
  target: WebTarget,
  pools: readonly TracedPool[],
): ForwardedRequest[] {
  return pools.flatMap(({ requests, application }) =>
    requests.flatMap((request) => {
      const destination = parseDestination(request.listener?.destination ?? '');
      if (destination === null) return [];
      return {
        host: target.host,
        isHostAnAddress: target.ip !== null,
        path: target.path,
        address: destination.ip,
        port: Number(destination.port) || target.port,
        hasScheme: target.scheme !== null,
        services: application.pool.services,
        ...readLink(request, target),
      };
    }),
  );
}

function readLink(
  { result, selection }: TracedRequest,
  { host, address }: WebTarget,
): Pick<ForwardedRequest, 'link' | 'isSelectedByHost'> {
  const publication = result?.publication;
  const isIngressLink = publication?.resource.kind === 'IngressLink';
  const isForThisHost = publication ? publication.host === host : selection?.by !== 'default-pool';
  const resourceLink = isIngressLink && publication.host !== null ? 'ingress-link' : null;
  return {
    link: address ? 'address-flag' : resourceLink,
    isSelectedByHost: isForThisHost && !isIngressLink,
  };
}

export function hasPoolOfIngressLink(
  pools: readonly TracedPool[],
  { publications }: TargetSources,
): boolean {
  return publications.some(
    ({ publication, match }) =>
      publication.resource.kind === 'IngressLink' &&
      pools.some(({ application }) => match?.pools.includes(application.pool.path)),
  );
}
