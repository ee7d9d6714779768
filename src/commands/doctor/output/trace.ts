import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { addKubectlFlags } from '../pure/fixes/kubectl-command.ts';
import type { ConcludedClusterTrace } from '../pure/trace/cluster/cluster-trace.ts';
import { type Probe, planProbes } from '../pure/trace/probe/probe-plan.ts';
import type { ProbeResult } from '../pure/trace/probe/probe-result.ts';
import { listResourceProblems, type ResourceProblem } from '../pure/trace/request-wording.ts';
import type { Trace } from '../pure/trace/trace.ts';
import { formatScope } from './text.ts';
import { formatCheckDetails } from './text-full.ts';
import { formatHops } from './trace-hop.ts';
import { formatTracedPool } from './trace-pool.ts';
import { listUnservedHops } from './trace-requests.ts';

/**
 * Formats the output of `doctor trace`: the hops of each pool, the checks that explain a problem, and the verdict on the last line.
 *
 * @param canProbe whether the same command accepts `--probe`, which a trace in a support bundle does not
 */
export function formatTrace(
  trace: Trace,
  diagnosis: Diagnosis,
  style: Style,
  { canProbe = false }: { readonly canProbe?: boolean } = {},
): string {
  // The hops and advice of an unpublished resource would be about CIS, which the application does not use.
  if (trace.urlCommand !== undefined)
    return `${formatScope(diagnosis, style)}\n\n${formatConclusion(trace, [], style)}`;

  const parts = [
    formatScope(diagnosis, style),
    ...trace.pools.map((pool) => formatTracedPool(pool, trace, style)),
    ...formatUnservedRequests(trace, style),
    formatRoutes(trace.routes, style),
    ...(trace.probes ?? []).map((result) => formatProbeResult(result, style)),
    ...listResourceProblems(trace.requests).map((problem) =>
      formatResourceProblem(problem, diagnosis, style),
    ),
    ...trace.causes.map((check) => formatCheckDetails(check, style, 'Failed check')),
    formatConclusion(trace, canProbe ? planProbes(trace) : [], style),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

/** Formats the output of `doctor trace` if no BIG-IP was read. */
export function formatClusterTrace(
  trace: ConcludedClusterTrace,
  diagnosis: Diagnosis,
  style: Style,
): string {
  const problems = listResourceProblems(
    trace.requests.map(({ result }) => ({ result, pools: [] })),
  );

  const parts = [
    formatScope(diagnosis, style),
    ...trace.backends.map(({ resource, service, hops }) =>
      formatHops(service ?? resource, hops, style),
    ),
    ...(trace.probes ?? []).map((result) => formatProbeResult(result, style)),
    ...problems.map((problem) => formatResourceProblem(problem, diagnosis, style)),
    formatConclusion(trace, trace.plannedProbes, style),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

function formatUnservedRequests(trace: Trace, style: Style): string[] {
  return trace.requests
    .filter(({ pools }) => pools.length === 0)
    .map((request) => {
      const publication = request.result?.publication;
      const name = publication?.service ?? publication?.resource.name ?? request.host;
      const title = `${name} on ${request.traffic.bigip.name}`;
      return formatHops(title, listUnservedHops(request, trace), style);
    });
}

function formatRoutes(routes: Trace['routes'], style: Style): string {
  const hops = routes.flatMap((route) => route.hops);
  return hops.length > 0 ? formatHops('Behind the ingress controller', hops, style) : '';
}

function formatProbeResult({ probe, status, message }: ProbeResult, style: Style): string {
  const label = probe.request ? 'Request' : 'Connection';
  const title = `From this host to ${probe.target} (${probe.virtualServer ?? probe.address})`;
  return formatHops(title, [{ status, label, text: message }], style);
}

function formatResourceProblem(
  { message, advice }: ResourceProblem,
  diagnosis: Diagnosis,
  style: Style,
): string {
  const warning = { id: 'cis-publications', status: 'warn', subjects: [], message } as const;
  return formatCheckDetails({ ...warning, advice: addKubectlFlags(advice, diagnosis) }, style);
}

function formatConclusion(
  trace: Trace | ConcludedClusterTrace,
  possibleProbes: readonly Probe[],
  style: Style,
): string {
  const formatSentence = (text: string) => wrapLine(escapeUnprintable(text), style, 2);
  const paint = trace.ok ? style.colour.green : style.colour.red;
  return [
    ...formatRequestHint(trace, possibleProbes),
    ...trace.notes.map(formatSentence),
    paint(formatSentence(trace.message)),
  ].join('\n');
}

/** The commands are not wrapped, so that they can be copied. */
function formatRequestHint(
  { curlCommands, probes, urlCommand }: Pick<Trace, 'curlCommands' | 'probes' | 'urlCommand'>,
  possibleProbes: readonly Probe[],
): string[] {
  if (urlCommand !== undefined)
    return [
      'To follow a request through the ingress controller, run:',
      `  ${escapeUnprintable(urlCommand)}`,
    ];
  if (probes?.length === 0)
    return [
      'No client request was sent, because the trace has no virtual server with a known address.',
    ];
  if (probes) return [];

  const offersProbe = possibleProbes.some(({ count }) => count > 0);
  if (curlCommands.length === 0)
    return [
      `No client request was sent.${offersProbe ? ' To test the virtual server, add --probe.' : ''}`,
    ];
  return [
    `No client request was sent. To send one${offersProbe ? ', add --probe or run' : ''}:`,
    ...curlCommands.map((command) => `  ${escapeUnprintable(command)}`),
  ];
}
