import { advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import { EXIT, usageError } from '../../core/model/errors.ts';
import {
  loadOptionalSiteWithFindings,
  throwMissingSiteFile,
} from '../../engine/connect/site-file.ts';
import { type CommandContext, defineCommand } from '../../io/command-line/define-command.ts';
import {
  CONNECTION_OPTIONS,
  defineOutputOption,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { writeLine } from '../../io/output/runtime.ts';
import { detectStyle } from '../../io/output/terminal/style.ts';
import { parseAddress } from '../../util/net/address.ts';
import { createProbeContext, openHostProbeContext } from './connect.ts';
import { BIGIP_OPTION, type DiagnosisFlags } from './options.ts';
import { formatPingReport, pingReportToJson } from './output/ping.ts';
import type { ProbeContext } from './probes/context.ts';
import { pingDestinations } from './probes/ping.ts';
import { addManualPing, hasPingTestFailed } from './pure/ping.ts';

const FORM_WITHOUT_SITE_FILE = advise`To ping a BIG-IP without a site file, pass the self IP of its tunnel:${onOwnLine(citeCommand('doctor ping', 'SELF-IP'))}`;

export const doctorPingCommand = defineCommand({
  usage: 'ping [to..]',
  describe: 'Send test packets and show where they are lost (exit code 2 on packet loss)',
  arguments: {
    to: {
      type: 'string',
      array: true,
      default: [] as string[],
      describe:
        'BIG-IP names or self IPs to ping from this node (default: all), or pod IPs to ping from this node and from the BIG-IPs',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ...BIGIP_OPTION,
    count: {
      type: 'string',
      describe: 'NUMBER: How many packets of each size to send from this node (default 3)',
    },
    ...defineOutputOption('text', 'json'),
    ...CONNECTION_OPTIONS,
  },
  examples: [
    ['flannel-bigip doctor ping', 'Ping all BIG-IPs from a pod on this node (requires root)'],
    [
      'flannel-bigip doctor ping 10.244.100.10',
      "Ping a BIG-IP's overlay self IP (needs no site file with leases in etcd)",
    ],
    [
      'flannel-bigip doctor ping 10.244.11.5',
      'Test whether the BIG-IPs and this node can reach a pod',
    ],
  ],
  async run(flags, context) {
    const { runtime } = context;
    const count = parsePacketCount(flags.count);
    const { pinged, checks } = await probeSite(flags, context, (probeContext) =>
      pingDestinations(flags.to, count, probeContext),
    );

    if (flags.output === 'json') {
      await writeDocument(runtime.stdout, 'json', pingReportToJson(pinged, checks));
    } else {
      const style = detectStyle(runtime.stdout, runtime.env);
      writeLine(runtime.stdout, formatPingReport(pinged, checks, style));
    }

    return hasPingTestFailed(pinged, checks) ? EXIT.found : EXIT.done;
  },
});

async function probeSite<T>(
  flags: DiagnosisFlags & { readonly to: readonly string[] },
  context: CommandContext,
  probe: (probeContext: ProbeContext) => Promise<T>,
): Promise<T> {
  if (flags.bigip !== undefined) {
    const { probeExistingSetup } = await import('./existing-setup.ts');
    return probeExistingSetup(flags, context, probe);
  }

  const { runtime } = context;
  const loaded = await loadOptionalSiteWithFindings(flags, runtime);
  if (loaded !== null) return probe(createProbeContext(flags, loaded, context));

  // A lease holds neither the name nor the self IP of a BIG-IP.
  const invalidArguments = flags.to.filter((arg) => parseAddress(arg) === null);
  if (flags.to.length === 0 || invalidArguments.length > 0) {
    const hints = invalidArguments.map(
      (arg) => `${JSON.stringify(arg)} is not an IP address without a mask or route domain.`,
    );
    throwMissingSiteFile(runtime, [...hints, runtime.formatAdvice(FORM_WITHOUT_SITE_FILE)]);
  }
  const probeContext = await openHostProbeContext(flags, null, context).catch((error: unknown) => {
    throw addManualPing(error, flags.to);
  });
  return probe(probeContext);
}

function parsePacketCount(text = '3'): number {
  if (/^[1-9]\d{0,2}$|^1000$/.test(text)) return Number(text);
  throw usageError(`--count ${text} is not a number from 1 to 1000.`);
}
