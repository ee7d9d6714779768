import { formatResource, type Publication } from '../../../../core/cis/publication.ts';
import { appendPort, appendRouteDomain } from '../../../../core/model/bigip/addresses.ts';
import type { PublicationMatch } from '../../../../core/traffic/requests/publication-match.ts';
import { truncatedList } from '../../../../util/wording.ts';

export const PARTIAL_CIS_LIST = 'only the Deployments in kube-system could be read';

/** Formats the address and port of a publication in the BIG-IP's notation. Returns null if the address is unknown. */
export function formatPublishedAddress({ address, routeDomain, port }: Publication): string | null {
  if (address === null) return null;
  return appendPort(appendRouteDomain(address, routeDomain ?? 0), port);
}

/** Says where clients reach a publication, such as `shop.example.com/cart at 10.2.1.5:443`. */
export function describeEntryPoint(publication: Publication): string {
  const { host, path, poolPath } = publication;
  if (poolPath !== undefined) return `pool ${poolPath}`;
  const request = `${host ?? ''}${path === '/' ? '' : (path ?? '')}`;
  return (
    [request, formatPublishedAddress(publication)].filter(Boolean).join(' at ') ||
    'an unknown address'
  );
}

/** Says in a sentence what the BIG-IP is missing, or why that could not be checked. */
export function describeGap({
  publication,
  gap,
  listener,
  selection,
  pools,
}: PublicationMatch): string {
  const entryPoint = describeEntryPoint(publication);
  const selectedPools = truncatedList(selection?.pools.map(({ path }) => path) ?? pools);
  switch (gap) {
    case 'no-address':
      return 'It has no virtual server.';
    case 'no-virtual-server':
      return `No virtual server accepts requests for ${entryPoint}.`;
    case 'no-pool':
      if (selection?.isSplit)
        return `Every backend of ${entryPoint} has a weight of 0 on the BIG-IP.`;
      if (listener) return `Virtual server ${listener.path} selects no pool for ${entryPoint}.`;
      return publication.poolPath
        ? `Pool ${publication.poolPath} does not exist.`
        : 'No pool belongs to its Service.';
    case 'other-service':
      if (publication.poolPath)
        return `Pool ${publication.poolPath} has only the members of another Service.`;
      return `Requests for ${entryPoint} go to ${selectedPools}, which belongs to another Service or port.`;
    case 'foreign-pool':
      return `The members of ${selectedPools} are not in this cluster, so another cluster may serve ${entryPoint}.`;
    case null:
      return describeDoubt(publication, selection);
  }
}

function describeDoubt(
  { address, poolPath }: Publication,
  selection: PublicationMatch['selection'],
): string {
  if (selection?.doubt === 'custom-rule') return 'A custom iRule may select the pool.';
  if (selection?.doubt === 'unknown-condition')
    return 'An LTM policy selects the pool by more than the host and path.';
  return selection === null && address === null && poolPath === undefined
    ? 'The address of the virtual server is unknown.'
    : 'Some virtual servers, policies, data groups or pools were not read.';
}

/** Names the resources that a CIS with default arguments would ignore. It is only a hint, for when the arguments of CIS are unknown. */
export function pointToMissingLabels(
  results: readonly { readonly publication: Publication }[],
): string[] {
  const names = results
    .map(({ publication }) => publication.resource)
    .filter(({ kind }) => kind === 'VirtualServer' || kind === 'TransportServer')
    .filter(({ labels, statusAddress }) => labels?.['f5cr'] !== 'true' && !statusAddress)
    .map(formatResource);
  if (names.length === 0) return [];
  return [
    `By default, CIS requires the label f5cr=true, which is missing on ${truncatedList([...new Set(names)])}`,
  ];
}
