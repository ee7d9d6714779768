// A traced request is the first part of a trace: which virtual server of one BIG-IP would accept a client, and which pools it would
// select.

import type { Listener, Selection } from '../../../../core/traffic/requests/selection.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Diagnosis } from '../diagnose.ts';
import { isMeantForCis, isUnpublished, type PublicationResult } from '../publications/results.ts';
import type { WebTarget } from './web-target.ts';

export interface TracedRequest {
  readonly traffic: Traffic;
  /** Null if no resource that was read declares the request, as with an AS3 declaration. */
  readonly result: PublicationResult | null;
  readonly scheme: WebTarget['scheme'];
  readonly host: string | null;
  readonly path: string | null;
  readonly listener: Listener | null;
  readonly selection: Selection | null;
  /** The full paths of the pools that serve the request. */
  readonly pools: readonly string[];
  /** The virtual server that redirects the client from HTTP to this request. */
  readonly redirectedBy?: Listener;
}

export type DeclaredRequest = TracedRequest & { readonly result: PublicationResult };

/** Lists one request for each publication, including the publications that `doctor` does not mention. */
export function listDeclaredRequests(
  traffic: Traffic,
  { publications }: Pick<Diagnosis, 'publications'>,
): DeclaredRequest[] {
  return publications
    .filter(({ bigip }) => bigip === traffic.bigip.name)
    .map((result) => ({
      traffic,
      result,
      scheme: result.publication.scheme,
      host: result.publication.host,
      path: result.publication.path,
      listener: result.match?.listener ?? null,
      selection: result.match?.selection ?? null,
      pools: listPools(result, traffic),
    }));
}

/** The BIG-IP does not select the pool of an A/B backend with weight 0, so that pool is found through its Service. */
function listPools(result: PublicationResult, traffic: Traffic): readonly string[] {
  const { match, publication } = result;
  if (match === null || isMissingOnBigip(result)) return [];
  if (match.pools.length > 0 || publication.weight !== 0) return match.pools;

  const unselectedPools = traffic.ownPools.filter(
    ({ virtualServers }) => virtualServers.length === 0,
  );
  return unselectedPools
    .filter(({ services }) => services.includes(publication.service ?? ''))
    .map(({ path }) => path);
}

export function isForOtherController({ result }: TracedRequest): boolean {
  return (
    result !== null && !isMeantForCis(result.publication) && result.match?.state !== 'published'
  );
}

/** A resource for another controller or BIG-IP counts as missing, unless this BIG-IP is known to serve it. */
export function isMissingOnBigip(result: PublicationResult): boolean {
  return result.isRelevant ? isUnpublished(result) : result.match?.state !== 'published';
}
