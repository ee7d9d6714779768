import { type Advice, asCommandLine, citeCommand } from '../../core/model/advice.ts';
import { EXIT, usageError } from '../../core/model/errors.ts';
import { parseDestination } from '../../core/traffic/requests/destination.ts';
import { hasClusterWithoutSite } from '../../engine/connect/nodes.ts';
import { type CommandContext, defineCommand } from '../../io/command-line/define-command.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import { defineOutputOption, SITE_FILE_OPTION } from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { writeLine } from '../../io/output/runtime.ts';
import { detectStyle } from '../../io/output/terminal/style.ts';
import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';
import {
  BIGIP_OPTION,
  type DiagnosisFlags,
  DOCTOR_CONNECTION_OPTIONS,
  NAMESPACE_OPTION,
} from './options.ts';
import { formatClusterTrace, formatTrace } from './output/trace.ts';
import { clusterTraceToJson, traceToJson } from './output/trace-json.ts';
import { mapDiagnosisAdvice } from './pure/diagnose.ts';
import { decideClusterVerdict, traceInCluster } from './pure/trace/cluster/cluster-trace.ts';
import { type Probe, planProbes } from './pure/trace/probe/probe-plan.ts';
import type { ProbeResult } from './pure/trace/probe/probe-result.ts';
import { addProbeResults, describeLimitsOfAnswers } from './pure/trace/probe/probed-trace.ts';
import { traceApplication } from './pure/trace/trace.ts';
import { parseWebTarget } from './pure/trace/web-target.ts';
import { hasSiteFile, runDiagnosis } from './run-diagnosis.ts';

export const doctorTraceCommand = defineCommand({
  usage: 'trace <target>',
  describe:
    'Follow one application from its virtual server to its pods (exit code 2 unless it works)',
  arguments: {
    target: {
      type: 'string',
      demandOption: true,
      describe:
        'A URL, a host, a resource as KIND/NAMESPACE/NAME, a Service as NAMESPACE/NAME, a pool, or a virtual server by name or address',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ...BIGIP_OPTION,
    from: {
      type: 'string',
      describe: 'FILE: Trace in a support bundle from doctor bundle instead of the live state',
      conflicts: 'bigip',
    },
    address: {
      type: 'string',
      requiresArg: true,
      describe: "IP: Address of the virtual server for a URL or host, as in curl's --resolve",
    },
    probe: {
      type: 'boolean',
      describe: 'Also send real requests from this host to the virtual server',
      conflicts: 'from',
    },
    ...defineOutputOption('text', 'json'),
    ...NAMESPACE_OPTION,
    ...DOCTOR_CONNECTION_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip doctor trace https://shop.example.com/cart',
      'Find out why a URL does not work',
    ],
    [
      'flannel-bigip doctor trace https://shop.example.com/cart --probe',
      'Also send requests to that URL',
    ],
    [
      'flannel-bigip doctor trace https://shop.example.com/cart --address 10.2.1.5',
      'Trace a URL through a virtual server that names no host',
    ],
    ['flannel-bigip doctor trace shop/web', 'Check that clients reach the Service web in shop'],
    [
      'flannel-bigip doctor trace 10.2.1.5:443 --bigip https://10.1.1.245',
      'Trace a virtual server without a site file',
    ],
    [
      'flannel-bigip doctor trace shop/web -n shop --probe',
      'Without a site file, trace with only a kubeconfig for one namespace',
    ],
  ],
  async run(flags, context) {
    const target = flags.target.trim();
    if (target === '')
      throw usageError(
        'The target is empty.',
        'Pass a URL, a host, a resource, a Service, a pool or a virtual server.',
      );

    const hasBigip =
      flags.from !== undefined || flags.bigip !== undefined || hasSiteFile(flags, context);
    const usesCluster =
      flags.namespace !== undefined || hasClusterWithoutSite(flags, context.runtime);
    const isClusterOnly = !hasBigip && usesCluster;
    if (flags.address !== undefined) checkAddress(flags.address, target, isClusterOnly);
    const isWorking = isClusterOnly
      ? await traceWithoutBigip(target, flags, context)
      : await traceThroughBigip(target, flags, context);
    return isWorking ? EXIT.done : EXIT.found;
  },
});

interface TraceFlags extends DiagnosisFlags {
  readonly from?: string | undefined;
  readonly address?: string | undefined;
  readonly probe?: boolean | undefined;
  readonly output?: string | undefined;
}

function checkAddress(address: string, target: string, isClusterOnly: boolean): void {
  const destination = parseDestination(address);
  if (destination === null || destination.port !== undefined)
    throw usageError(
      `--address ${JSON.stringify(address)} is not an IP address.`,
      'Pass only the address of the virtual server, such as 10.2.1.5. A port belongs in the URL.',
    );
  if (parseWebTarget(target) === null)
    throw usageError(
      '--address works only with a URL or a host.',
      'Pass a URL as the target, or omit --address.',
    );
  if (isClusterOnly)
    throw usageError(
      '--address names a virtual server, so it needs a BIG-IP.',
      'Pass --file or --bigip, or omit --address.',
    );
}

async function traceThroughBigip(
  target: string,
  flags: TraceFlags,
  context: CommandContext,
): Promise<boolean> {
  const { stdout, env, formatAdvice } = context.runtime;
  const diagnosis = mapDiagnosisAdvice(await runDiagnosis(flags, context), formatAdvice);
  const traced = traceApplication(diagnosis, target, flags.address);
  const plainTrace = traced.urlToTrace
    ? { ...traced, urlCommand: formatAdvice(citeTraceOf(traced.urlToTrace, flags)) }
    : traced;
  const trace = flags.probe
    ? addProbeResults(
        plainTrace,
        await runProbes(planProbes(plainTrace, diagnosis.serverSchemes), flags, context),
      )
    : plainTrace;

  const canProbe = flags.from === undefined;
  if (flags.output === 'json') await writeDocument(stdout, 'json', traceToJson(trace, diagnosis));
  else writeLine(stdout, formatTrace(trace, diagnosis, detectStyle(stdout, env), { canProbe }));
  return trace.ok;
}

/** `formatAdvice` repeats the flags for the site file and the connections, but neither --bigip nor --from. */
function citeTraceOf(url: string, { bigip = [], from }: TraceFlags): Advice {
  const sourceFlags =
    from === undefined
      ? bigip.map((value) => formatShellOption('bigip', value))
      : [formatShellOption('from', from)];
  return asCommandLine(citeCommand('doctor trace', quoteShellWord(url), ...sourceFlags));
}

async function traceWithoutBigip(
  target: string,
  flags: TraceFlags,
  context: CommandContext,
): Promise<boolean> {
  const { stdout, env, formatAdvice } = context.runtime;
  const { diagnoseCisWithoutSite } = await import('./cis-only.ts');
  const results = await diagnoseCisWithoutSite(flags, context, { readsPods: true });
  const diagnosis = mapDiagnosisAdvice(results, formatAdvice);
  const plainTrace = traceInCluster(diagnosis, target);
  const probes = flags.probe
    ? await runProbes(plainTrace.plannedProbes, flags, context)
    : undefined;
  const verdict = decideClusterVerdict(plainTrace, probes);
  const notes = [...plainTrace.notes, ...describeLimitsOfAnswers(probes ?? [])];
  const trace = { ...plainTrace, ...verdict, notes, ...(probes && { probes }) };

  if (flags.output === 'json')
    await writeDocument(stdout, 'json', clusterTraceToJson(trace, diagnosis));
  else writeLine(stdout, formatClusterTrace(trace, diagnosis, detectStyle(stdout, env)));
  return trace.ok;
}

async function runProbes(
  probes: readonly Probe[],
  { timeout }: TraceFlags,
  { runtime }: CommandContext,
): Promise<ProbeResult[]> {
  const { sendProbes } = await import('./probes/send-probes.ts');
  return sendProbes(probes, parseTimeout(timeout), runtime.clock);
}
