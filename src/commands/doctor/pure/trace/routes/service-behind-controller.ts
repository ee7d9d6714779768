// In a cluster without CIS, an Ingress belongs to an ingress controller. Its Service needs no pool, so only its URL can be traced.

import { isCisAbsent } from '../../../../../core/cis/known-deployments.ts';
import type { CisResource } from '../../../../../core/model/cis-resource.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { Diagnosis } from '../../diagnose.ts';
import { listResourceNames } from '../../publications/results.ts';
import { isForOtherController, type TracedRequest } from '../requests.ts';
import { nameSubject, type TraceSubject } from '../subject.ts';
import type { TraceVerdict } from '../trace-verdict.ts';
import { formatWebTarget } from '../web-target.ts';

/** Matches a path from the first character that makes it a regular expression, as in `/cart(/|$)(.*)`. */
const EXPRESSION_SUFFIX = /\.?[*+?([{|$\\].*/;

/** For a target without a pool. Returns null unless only the Ingresses of another controller lead to the target. */
export function referToUrl(
  subject: TraceSubject,
  requests: readonly TracedRequest[],
  { cisDeployments }: Pick<Diagnosis, 'cisDeployments'>,
): { verdict: TraceVerdict; url: string } | null {
  const results = requests.flatMap(({ result }) => result ?? []);
  const request = requests.find(({ host }) => host !== null) ?? requests[0];
  // If the Deployments were not read, a CIS may exist, and may take an Ingress that has no class.
  const isControllerIngress = ({ kind, className, annotatedClass }: CisResource) =>
    kind === 'Ingress' &&
    (cisDeployments.state === 'read'
      ? isCisAbsent(cisDeployments)
      : Boolean(className ?? annotatedClass));
  const isBehindController =
    requests.every(isForOtherController) &&
    results.every(({ publication }) => isControllerIngress(publication.resource));
  if (request === undefined || !isBehindController) return null;

  // The Ingress does not say on which ports the BIG-IP listens. Only a host without a dot needs a scheme, to differ from a namespace.
  const url = formatWebTarget({
    scheme: request.host === null || request.host.includes('.') ? null : (request.scheme ?? 'http'),
    host: request.host?.replace(/^\*/, 'www') ?? 'HOST',
    port: null,
    path: request.path?.replace(EXPRESSION_SUFFIX, '') || '/',
  });
  const finding =
    subject.kind === 'service'
      ? `is behind the ingress controller of ${truncatedList(listResourceNames(results))}`
      : 'belongs to an ingress controller';
  const addressHint =
    request.host === null
      ? " Replace HOST with the virtual server's address."
      : " If the trace finds no virtual server for the host, add --address with the virtual server's address.";
  const message = `${nameSubject(subject)} ${finding}, and has no pool of its own on ${request.traffic.bigip.name}. It was not checked, so trace its URL instead.${addressHint}`;
  return { verdict: { ok: false, message }, url };
}
