// Reads the NetworkPolicies that may explain why pods do not respond. They change no result, only the list of causes.

import { extractNamespace } from '../../../core/cis/publication.ts';
import type { IngressPolicies } from '../../../core/model/pod.ts';
import { createReading, NOT_REQUESTED, type Reading } from '../../../core/model/reading.ts';
import type { Application } from '../../../core/traffic/applications.ts';
import type { MemberProblem } from '../../../core/traffic/pools/member-service.ts';
import { toCanonicalIP } from '../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { getRequiredProvider, type ProviderSet } from '../../../engine/providers.ts';
import type { Diagnosis } from '../pure/diagnose.ts';

/** Each namespace takes one request. */
const MAX_NAMESPACES = 20;

/** A policy that drops packets gives members these problems. */
const SILENCE_PROBLEMS: readonly (MemberProblem | null)[] = [
  'monitor-down',
  'node-silent',
  'obstructed',
  'one-way',
];

/** Reads the policies in the namespaces of silent pods. They count as not requested if no pod is silent, or none can be read. */
export async function readNeededIngressPolicies(
  providers: ProviderSet,
  { observed, trafficByBigip, applications }: Diagnosis<unknown>,
): Promise<Reading<readonly IngressPolicies[]>> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  if (observed.nodes.state !== 'read' || kubernetes === null) return NOT_REQUESTED;

  const services = [...trafficByBigip].flatMap(([name, traffic]) =>
    listSilentServices(traffic, applications.get(name) ?? []),
  );
  const namespaces = new Set(services.map(extractNamespace));
  const reads = [...namespaces]
    .slice(0, MAX_NAMESPACES)
    .map((namespace) => kubernetes.readIngressPolicies(namespace));
  const results = await providers.waitWithProgress(kubernetes, Promise.all(reads));
  const policies = results.filter((result) => result !== null);
  return policies.length > 0 ? createReading(policies) : NOT_REQUESTED;
}

/** Lists the Services with a silent member or a pod that ignored a ping, as `NAMESPACE/NAME`. Those that serve no client come first. */
function listSilentServices(traffic: Traffic, applications: readonly Application[]): string[] {
  const findService = (ip: string) => traffic.cluster.findPod(toCanonicalIP(ip))?.service ?? [];

  const servicesOfMembers = applications
    .toSorted((a, b) => a.servingCount - b.servingCount)
    .flatMap(({ pool, members }) =>
      members
        .filter(
          ({ member, problem }) =>
            SILENCE_PROBLEMS.includes(problem) ||
            traffic.findPath(toCanonicalIP(member.address))?.mayBeLearned,
        )
        .filter(({ member }) => traffic.findHttpStatus(member) === null)
        .flatMap(({ member }) => pool.services.concat(findService(member.address))),
    );
  const answers = Object.entries(traffic.options.pings?.answers ?? {});
  const servicesOfPings = answers.flatMap(([ip, hasReplied]) =>
    hasReplied ? [] : findService(ip),
  );
  return [...servicesOfMembers, ...servicesOfPings];
}
