import { EXIT, usageError } from '../../core/model/errors.ts';
import { loadSiteDraft } from '../../engine/connect/site-file.ts';
import { type CommandContext, defineCommand } from '../../io/command-line/define-command.ts';
import {
  CONNECTION_OPTIONS,
  defineOutputOption,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { writeLine } from '../../io/output/runtime.ts';
import { detectStyle } from '../../io/output/terminal/style.ts';
import { createProbeContext } from './connect.ts';
import { BIGIP_OPTION, type DiagnosisFlags } from './options.ts';
import { formatPingReport, pingReportToJson } from './output/ping.ts';
import type { ProbeContext } from './probes/context.ts';
import { pingDestinations } from './probes/ping.ts';
import { hasNoPacketLoss } from './pure/check.ts';

export const doctorPingCommand = defineCommand({
  usage: 'ping [to..]',
  describe: 'Send test packets and show where they are lost (exit code 2 on packet loss)',
  arguments: {
    to: {
      type: 'string',
      array: true,
      default: [] as string[],
      describe:
        'BIG-IP names to ping from this node (default: all), or pod IPs to ping from this node and from the BIG-IPs',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ...BIGIP_OPTION,
    count: {
      type: 'string',
      describe: 'Number of packets of each size to send from this node (default 3)',
    },
    ...defineOutputOption('text', 'json'),
    ...CONNECTION_OPTIONS,
  },
  examples: [
    ['flannel-bigip doctor ping', 'Ping all BIG-IPs from a pod on this node (requires root)'],
    [
      'flannel-bigip doctor ping 10.244.11.5',
      'Test whether the BIG-IPs and this node can reach a pod',
    ],
  ],
  async run(flags, context) {
    const { runtime } = context;
    const count = parsePacketCount(flags.count);
    const { pinged, causes } = await probeSite(flags, context, (probeContext) =>
      pingDestinations(flags.to, count, probeContext),
    );

    if (flags.output === 'json') {
      await writeDocument(runtime.stdout, 'json', pingReportToJson(pinged, causes));
    } else {
      const style = detectStyle(runtime.stdout, runtime.env);
      writeLine(runtime.stdout, formatPingReport(pinged, causes, style));
    }

    const hasPacketLoss = pinged.some(({ pings }) => !pings.every(hasNoPacketLoss));
    return hasPacketLoss ? EXIT.found : EXIT.done;
  },
});

async function probeSite<T>(
  flags: DiagnosisFlags,
  context: CommandContext,
  probe: (probeContext: ProbeContext) => Promise<T>,
): Promise<T> {
  if (flags.bigip === undefined)
    return probe(createProbeContext(flags, await loadSiteDraft(flags, context.runtime), context));
  const { probeExistingSetup } = await import('./existing-setup.ts');
  return probeExistingSetup(flags, context, probe);
}

function parsePacketCount(text = '3'): number {
  if (/^[1-9]\d{0,2}$|^1000$/.test(text)) return Number(text);
  throw usageError(`--count ${text} is not a number from 1 to 1000.`);
}
