import type { PublicationCause } from '../../../../core/cis/causes.ts';
import { formatResource, type Publication } from '../../../../core/cis/publication.ts';
import type { PublicationMatch } from '../../../../core/traffic/requests/publication-match.ts';
import { describeCause } from './cause-wording.ts';
import type { PublicationResult } from './results.ts';
import { describeGap } from './wording.ts';

/** One publication on one BIG-IP. The JSON output has these fields, so they must not be renamed. */
export interface PublicationRow
  extends Pick<
    Publication,
    'address' | 'routeDomain' | 'port' | 'protocol' | 'host' | 'path' | 'service' | 'servicePort'
  > {
  /** The resource, as `KIND/NAMESPACE/NAME`. */
  readonly resource: string;
  readonly bigip: string | null;
  readonly state: PublicationMatch['state'];
  readonly virtualServer: string | null;
  readonly pools: readonly string[];
  readonly cause: PublicationCause['id'] | null;
  readonly message: string | null;
}

export function toPublicationRow({
  publication,
  bigip,
  match,
  cause,
}: PublicationResult): PublicationRow {
  const { resource, address, routeDomain, port, protocol, host, path, service, servicePort } =
    publication;
  const sentences = [
    ...(match && match.state !== 'published' ? [describeGap(match)] : []),
    ...(cause ? [describeCause(cause, publication).message] : []),
  ];
  return {
    resource: formatResource(resource),
    bigip,
    address,
    routeDomain,
    port,
    protocol,
    host,
    path,
    service,
    servicePort,
    state: match?.state ?? 'not-checked',
    virtualServer: match?.listener?.path ?? null,
    pools: match?.pools ?? [],
    cause: cause?.id ?? null,
    message: sentences.join(' ') || null,
  };
}
