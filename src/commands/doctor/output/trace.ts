import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { listResourceProblems, type ResourceProblem } from '../pure/trace/request-wording.ts';
import type { Trace } from '../pure/trace/trace.ts';
import { formatScope } from './text.ts';
import { formatCheckDetails } from './text-full.ts';
import { formatHops } from './trace-hop.ts';
import { formatTracedPool } from './trace-pool.ts';
import { listUnservedHops } from './trace-requests.ts';

/** Formats the output of `doctor trace`: the hops of each pool, the checks that explain a problem, and the verdict on the last line. */
export function formatTrace(trace: Trace, diagnosis: Diagnosis, style: Style): string {
  const { colour } = style;
  const formatSentence = (text: string) => wrapLine(escapeUnprintable(text), style, 2);
  const verdict = (trace.ok ? colour.green : colour.red)(formatSentence(trace.message));

  const parts = [
    formatScope(diagnosis, style),
    ...trace.pools.map((pool) => formatTracedPool(pool, trace.ok, style)),
    ...formatUnservedRequests(trace, style),
    ...listResourceProblems(trace.requests).map((problem) => formatResourceProblem(problem, style)),
    ...trace.causes.map((check) => formatCheckDetails(check, style, 'Failed check')),
    [...formatRequestHint(trace), ...trace.notes.map(formatSentence), verdict].join('\n'),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

function formatUnservedRequests({ requests, ok }: Trace, style: Style): string[] {
  return requests
    .filter(({ pools }) => pools.length === 0)
    .map((request) => {
      const publication = request.result?.publication;
      const name = publication?.service ?? publication?.resource.name ?? request.host;
      return formatHops(
        `${name} on ${request.traffic.bigip.name}`,
        listUnservedHops(request, ok),
        style,
      );
    });
}

function formatResourceProblem(problem: ResourceProblem, style: Style): string {
  return formatCheckDetails(
    { ...problem, id: 'cis-publications', status: 'warn', subjects: [] },
    style,
  );
}

/** The commands are not wrapped, so that they can be copied. */
function formatRequestHint({ curlCommands }: Trace): string[] {
  if (curlCommands.length === 0) return ['No client request was sent.'];
  return [
    'No client request was sent. To send one:',
    ...curlCommands.map((command) => `  ${escapeUnprintable(command)}`),
  ];
}
