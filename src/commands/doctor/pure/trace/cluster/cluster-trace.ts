// `doctor trace` with only a kubeconfig. The cluster can show that an application is broken, but only a request can show that it works. So
// this trace passes only after a successful probe, and a pipeline that has lost its site file does not pass by accident.

import { formatResource, type Publication } from '../../../../../core/cis/publication.ts';
import { appendPort, appendRouteDomain } from '../../../../../core/model/bigip/addresses.ts';
import { CliError, EXIT } from '../../../../../core/model/errors.ts';
import { ServiceIndex } from '../../../../../core/traffic/pools/service-index.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { withFullStop } from '../../../../../util/wording.ts';
import { isReadFailure } from '../../check.ts';
import type { Diagnosis } from '../../diagnose.ts';
import { listCurlCommands, toDirectRequest } from '../curl.ts';
import { describeUnreadResources } from '../notes.ts';
import { type Probe, planProbesOf } from '../probe/probe-plan.ts';
import { hasFailed, type ProbeResult } from '../probe/probe-result.ts';
import { describeFailedProbes, describeProbeCaveats } from '../probe/probed-trace.ts';
import { nameSubject, type TraceSubject } from '../subject.ts';
import type { TraceVerdict } from '../trace-verdict.ts';
import {
  type ClusterHop,
  type ClusterReadings,
  countReadyPods,
  listClusterHops,
} from './cluster-hops.ts';
import { type ClusterRequest, resolveClusterTarget } from './cluster-target.ts';

/** The JSON output has these fields, so they must not be renamed. */
interface TracedBackend {
  readonly resource: string;
  readonly service: string | null;
  readonly hops: readonly ClusterHop[];
}

export interface ClusterTrace {
  readonly subject: TraceSubject;
  readonly requests: readonly ClusterRequest[];
  readonly backends: readonly TracedBackend[];
  readonly notes: readonly string[];
  readonly curlCommands: readonly string[];
  readonly plannedProbes: readonly Probe[];
}

export interface ConcludedClusterTrace extends ClusterTrace, TraceVerdict {
  /** The results of `--probe`. Absent without that flag. */
  readonly probes?: readonly ProbeResult[];
}

/** @throws CliError if the cluster was not read, or if the target is unknown */
export function traceInCluster(diagnosis: Diagnosis, targetText: string): ClusterTrace {
  const failure = diagnosis.checks.find(isReadFailure);
  if (failure) throw new CliError(failure.message, { exit: EXIT.found, fix: failure.advice });

  const { serviceSlices } = diagnosis.observed;
  const endpoints = serviceSlices.state === 'read' ? new ServiceIndex(serviceSlices.value) : null;
  const readings = { ...diagnosis, endpoints };
  const { subject, requests } = resolveClusterTarget(targetText, diagnosis);
  const addressedRequests = requests.flatMap(addDeclaredListener);
  const entryPoints = addressedRequests.map((request) => {
    const { publication } = request.result;
    const readyCount = countReadyPods(publication, readings);
    const serverCounts = new Map([[publication.service ?? '', readyCount]]);
    return { listener: request.listener, request: toDirectRequest(request), serverCounts };
  });
  const hasIngressLink = requests.some(
    ({ result }) => result.publication.resource.kind === 'IngressLink',
  );
  return {
    subject,
    requests,
    backends: traceBackends(requests, readings),
    notes: [
      ...(hasIngressLink ? ['Without a BIG-IP, the trace ends at the ingress controller.'] : []),
      ...describeUnreadResources(diagnosis.cisResources),
    ],
    curlCommands: listCurlCommands(addressedRequests),
    plannedProbes: planProbesOf(entryPoints),
  };
}

function addDeclaredListener(request: ClusterRequest) {
  const { address, routeDomain, port, protocol } = request.result.publication;
  if (address === null || port === null) return [];
  const destination = appendPort(appendRouteDomain(address, routeDomain ?? 0), port);
  return [{ ...request, listener: { path: null, destination, protocol: protocol ?? 'tcp' } }];
}

function traceBackends(
  requests: readonly ClusterRequest[],
  readings: ClusterReadings & Diagnosis,
): TracedBackend[] {
  const groups = groupBy(
    requests.map(({ result }) => result),
    ({ publication: { resource, service, servicePort } }) =>
      `${formatResource(resource)} ${service} ${servicePort}`,
  );
  return [...groups.values()].map((results) => {
    const [first] = results;
    const { resource, service } = first.publication;

    // The iRule of an A/B split skips an empty pool.
    const hasServingSibling = readings.publications.some(
      ({ publication }) =>
        isInSameSplit(first.publication, publication) &&
        publication.weight !== 0 &&
        countReadyPods(publication, readings) > 0,
    );
    const isExcused = ({ label, status }: ClusterHop) =>
      hasServingSibling && status === 'fail' && (label === 'Service' || label === 'Pods');
    const hops = listClusterHops(results, readings).map(
      (hop): ClusterHop => (isExcused(hop) ? { ...hop, status: 'warn' } : hop),
    );
    return { resource: formatResource(resource), service, hops };
  });
}

/** Returns whether another Service shares the requests of a publication in an A/B split. */
function isInSameSplit(publication: Publication, other: Publication): boolean {
  return (
    publication.weight !== undefined &&
    other.resource === publication.resource &&
    other.host === publication.host &&
    other.path === publication.path &&
    other.service !== publication.service
  );
}

/** @param probes undefined without `--probe` */
export function decideClusterVerdict(
  { subject, backends, plannedProbes }: ClusterTrace,
  probes: readonly ProbeResult[] | undefined,
): TraceVerdict {
  const label = nameSubject(subject);
  const reject = (predicate: string) => ({ ok: false, message: `${label} ${predicate}` });
  if (backends.length === 0)
    return reject(
      'is not named by any resource that was read. A BIG-IP may still have a pool for it. To check that, pass --file or --bigip.',
    );

  const brokenHop = backends.flatMap(({ hops }) => hops).find(({ status }) => status === 'fail');
  if (brokenHop) return reject(`has a broken hop. ${withFullStop(brokenHop.text)}`);

  const intro = 'has no broken hop in the cluster';
  const failedProbes = probes?.filter(({ status }) => status === 'fail') ?? [];
  if (failedProbes.length > 0)
    return reject(`${intro}, but ${describeFailedProbes(failedProbes)}.`);

  const attempts = probes?.flatMap((result) => result.attempts) ?? [];
  if (attempts.every(hasFailed)) {
    // A probe that only opens a connection gets no answer, so it cannot verify the trace.
    const canSendRequest = plannedProbes.some(
      ({ request, count }) => request !== null && count > 0,
    );
    const fix = probes === undefined && canSendRequest ? 'Add --probe, or pass' : 'Pass';
    return reject(
      `${intro}, but is not verified, because no BIG-IP was read and no request was answered. ${fix} --file or --bigip.`,
    );
  }

  const sentences = [
    `${label} ${intro}, and answers requests from this host. No BIG-IP was read.`,
    ...describeProbeCaveats(probes ?? []),
  ];
  return { ok: true, message: sentences.join(' ') };
}
