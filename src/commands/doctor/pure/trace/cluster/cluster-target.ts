// Finds the publications that the argument of `doctor trace` names, if no BIG-IP was read.

import { formatResource } from '../../../../../core/cis/publication.ts';
import { parseDestination } from '../../../../../core/traffic/requests/destination.ts';
import type { PublicationResult } from '../../publications/results.ts';
import type { TargetSources } from '../known-targets.ts';
import type { TraceSubject } from '../subject.ts';
import { findResource, findService } from '../target.ts';
import { createUnknownTargetError } from '../target-errors.ts';
import { matchDeclaredRequests } from '../web-requests.ts';
import { formatWebTarget, parseWebTarget, type WebTarget } from '../web-target.ts';

/** A request that a resource declares, narrowed to the host and path of the target. */
export interface ClusterRequest {
  readonly result: PublicationResult;
  readonly scheme: WebTarget['scheme'];
  readonly host: string | null;
  readonly path: string | null;
}

interface ClusterTarget {
  readonly subject: TraceSubject;
  readonly requests: readonly ClusterRequest[];
}

/** @throws CliError with exit status 2 if nothing matches */
export function resolveClusterTarget(text: string, sources: TargetSources): ClusterTarget {
  const declared = sources.publications.map((result) => {
    const { scheme, host, path } = result.publication;
    return { result, scheme, host, path };
  });
  const target =
    findNamedObject(text, declared, sources) ??
    findNamedObject(insertNamespace(text, sources), declared, sources) ??
    findAddress(text, declared) ??
    findWebTarget(text, declared);
  if (target === null) throw createUnknownTargetError(text, [], [], sources);

  // The resources of other controllers matter only if they are all that the target has.
  const ownRequests = target.requests.filter(({ result }) => result.isRelevant);
  return ownRequests.length > 0 ? { ...target, requests: ownRequests } : target;
}

/** As in kubectl, `--namespace` completes `NAME` and `KIND/NAME`. */
function insertNamespace(text: string, { cisResources }: TargetSources): string {
  const namespace = cisResources?.namespace;
  return namespace === undefined ? text : text.replace(/[^/]+$/, `${namespace}/$&`);
}

function findNamedObject(
  text: string,
  declared: readonly ClusterRequest[],
  sources: TargetSources,
): ClusterTarget | null {
  const subject = findService(text, sources) ?? findResource(text, sources);
  if (subject === null) return null;

  const requests = declared.filter(({ result: { publication } }) => {
    const { resource, service } = publication;
    const name = subject.kind === 'service' ? service : formatResource(resource);
    return name !== null && subject.names.includes(name);
  });
  return { subject, requests };
}

function findAddress(text: string, declared: readonly ClusterRequest[]): ClusterTarget | null {
  const destination = parseDestination(text);
  if (destination === null) return null;

  const requests = declared.filter(({ result: { publication } }) => {
    const hasPort = destination.port === undefined || destination.port === `${publication.port}`;
    return publication.address === destination.ip && hasPort;
  });
  return requests.length > 0
    ? { subject: { kind: 'virtual-server', names: [text] }, requests }
    : null;
}

function findWebTarget(text: string, declared: readonly ClusterRequest[]): ClusterTarget | null {
  const target = parseWebTarget(text);
  if (target === null) return null;

  const ownRequests = declared.filter(({ result }) => result.isRelevant);
  const ownMatches = matchDeclaredRequests(target, ownRequests);
  const matches = ownMatches.length > 0 ? ownMatches : matchDeclaredRequests(target, declared);
  if (matches.length === 0) return null;

  return {
    subject: { kind: target.path === null ? 'host' : 'url', names: [formatWebTarget(target)] },
    requests: matches.map(({ result, scheme, path }) => ({
      result,
      scheme: scheme ?? target.scheme,
      host: target.host,
      path: target.path ?? path,
    })),
  };
}
