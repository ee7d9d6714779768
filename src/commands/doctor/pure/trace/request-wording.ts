// Explains why a traced request reaches no pool, and what else is wrong with its resource.

import { formatResource } from '../../../../core/cis/publication.ts';
import { describeCause } from '../publications/cause-wording.ts';
import { describeGap } from '../publications/wording.ts';
import { isMissingOnBigip, type TracedRequest } from './requests.ts';

export interface ResourceProblem {
  readonly message: string;
  readonly advice: string;
}

/** Returns complete sentences about a request that has no pool. */
export function describeUnservedRequest(request: TracedRequest): string {
  const { result, traffic } = request;
  if (result === null) return describeMissingSelection(request);

  const { publication, match, cause } = result;
  const resource = formatResource(publication.resource);
  const bigip = traffic.bigip.name;
  if (result.isForOtherBigip)
    return `${resource} is not published on ${bigip}. The CIS that watches it configures another BIG-IP.`;
  if (match?.state === 'published')
    return `${resource} gives the Service ${publication.service} a weight of 0.`;
  if (!isMissingOnBigip(result))
    return `Cannot tell whether ${resource} is published on ${bigip}. If you know its pool, trace that pool instead.`;

  const gap = match?.gap ? describeGap(match) : '';
  const reason = cause ? describeCause(cause, publication).message : gap;
  return `${resource} is not published on ${bigip}. ${reason}`.trimEnd();
}

function describeMissingSelection({ listener, selection, host, path }: TracedRequest): string {
  const server = `virtual server ${listener?.path}`;
  const request = `${host}${path ?? '/'}`;
  if (selection?.doubt)
    return `Cannot tell which pool ${server} selects for ${request}. If you know the pool, trace it instead.`;
  return `The ${server} selects no pool for ${request}.${path === null ? ' Pass a URL to trace another path.' : ''}`;
}

/** Lists each distinct cause once, although a resource has a publication for each port and path. */
export function listResourceProblems(
  requests: readonly Pick<TracedRequest, 'result' | 'pools'>[],
): ResourceProblem[] {
  const problems = new Map<string, ResourceProblem>();
  for (const { result, pools } of requests) {
    if (!result?.cause || result.isForOtherBigip) continue;

    const { cause, publication } = result;
    const resource = formatResource(publication.resource);
    const { message, advice } = describeCause(cause, publication);
    const caveat =
      cause.id === 'status' && pools.length > 0 ? ' The last change may not be applied.' : '';
    problems.set(JSON.stringify([resource, cause]), {
      message: `${resource}: ${message}${caveat}`,
      advice,
    });
  }
  return [...problems.values()];
}
