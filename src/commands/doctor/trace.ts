import { EXIT, usageError } from '../../core/model/errors.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import {
  CONNECTION_OPTIONS,
  defineOutputOption,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { type Runtime, writeLine } from '../../io/output/runtime.ts';
import { detectStyle } from '../../io/output/terminal/style.ts';
import { BIGIP_OPTION } from './options.ts';
import { formatTrace } from './output/trace.ts';
import { traceToJson } from './output/trace-json.ts';
import { planProbes } from './pure/trace/probe/probe-plan.ts';
import { addProbeResults } from './pure/trace/probe/probed-trace.ts';
import { type Trace, traceApplication } from './pure/trace/trace.ts';
import { runDiagnosis } from './run-diagnosis.ts';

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
      describe: 'Trace in a support bundle from doctor bundle instead of the live state',
      conflicts: 'bigip',
    },
    probe: {
      type: 'boolean',
      describe: 'Also send real requests from this host to the virtual server',
      conflicts: 'from',
    },
    ...defineOutputOption('text', 'json'),
    ...CONNECTION_OPTIONS,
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
    ['flannel-bigip doctor trace shop/web', 'Check that clients reach the Service web in shop'],
    [
      'flannel-bigip doctor trace 10.2.1.5:443 --bigip https://10.1.1.245',
      'Trace a virtual server without a site file',
    ],
  ],
  async run(flags, context) {
    const { stdout, env } = context.runtime;
    const target = flags.target.trim();
    if (target === '')
      throw usageError(
        'The target is empty.',
        'Pass a URL, a host, a resource, a Service, a pool or a virtual server.',
      );

    const diagnosis = await runDiagnosis(flags, context);
    const plainTrace = traceApplication(diagnosis, target);
    const trace = flags.probe
      ? await probeTrace(plainTrace, parseTimeout(flags.timeout), context.runtime)
      : plainTrace;

    const canProbe = flags.from === undefined;
    if (flags.output === 'json') await writeDocument(stdout, 'json', traceToJson(trace, diagnosis));
    else writeLine(stdout, formatTrace(trace, diagnosis, detectStyle(stdout, env), { canProbe }));
    return trace.ok ? EXIT.done : EXIT.found;
  },
});

async function probeTrace(trace: Trace, timeoutMs: number, { clock }: Runtime): Promise<Trace> {
  const { sendProbes } = await import('./probes/send-probes.ts');
  return addProbeResults(trace, await sendProbes(planProbes(trace), timeoutMs, clock));
}
