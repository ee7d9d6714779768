import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { type Check, hasNoPacketLoss } from '../pure/check.ts';
import { hasPingTestFailed, type SentPing } from '../pure/ping.ts';
import { checkToJson } from './json.ts';
import { formatChecks } from './text-full.ts';

const NOT_TESTED_LINE =
  '  Not tested. Neither this host nor a BIG-IP could send a ping to this address.';

/** The results of all pings to one destination. */
export interface PingedAddress {
  /** The name of the destination if it is a BIG-IP, and otherwise its address. */
  readonly name: string;
  readonly address: string;
  readonly pings: readonly SentPing[];
}

/** Where packets were lost: on this host while sending (`out`) or receiving (`in`), or anywhere beyond it (`far-or-back`). */
type LossLocation = 'none' | 'out' | 'far-or-back' | 'in' | 'unknown';

/** Formats the output of `doctor ping`: a line for each sender and packet size, then the checks that explain any loss. */
export function formatPingReport(
  destinations: readonly PingedAddress[],
  checks: readonly Check[],
  style: Style,
): string {
  const sections = destinations.map(({ name, address, pings }) => {
    const title = name === address ? name : `${name} (${address})`;
    const lines = pings.map((ping) => formatPingLine(ping, style));
    if (pings.length === 0) lines.push(wrapLine(NOT_TESTED_LINE, style, 4));
    return [style.colour.bold(escapeUnprintable(title)), ...lines].join('\n');
  });

  // Masqueraded pings fail on a healthy node too, so the fix of a warning cannot wait until no check fails.
  const alwaysExplained = checks.filter(({ status, advice }) => status === 'warn' && advice);
  if (checks.length > 0) sections.push(formatChecks(checks, style, { alwaysExplained }));
  return sections.join('\n\n');
}

function formatPingLine(ping: SentPing, style: Style): string {
  const { from, isPod, size, sent, received, said: errorOutput, mean } = ping;
  const roundTrip = mean == null ? '' : `, ${mean} ms`;
  const error = errorOutput === null ? '' : ` (${errorOutput})`;
  const result = `${received}/${sent} replies${roundTrip}${error}`;
  const line = `  ${size} bytes from ${isPod ? 'pod ' : ''}${from}: ${result}`;
  const lossColour = ping.isOptional ? 'yellow' : 'red';
  return style.colour[hasNoPacketLoss(ping) ? 'green' : lossColour](
    wrapLine(escapeUnprintable(line), style, 4),
  );
}

/** Builds the output of `doctor ping -o json`. `bigips` lists all destinations, including pods. */
export function pingReportToJson(
  destinations: readonly PingedAddress[],
  checks: readonly Check[],
): unknown {
  const bigips = destinations.map(({ name, address, pings }) => ({
    name,
    address,
    results: pings.map((ping) => ({
      ...ping,
      mean: ping.mean ?? null,
      lost: locateLoss(ping, pings),
    })),
  }));
  return {
    ok: !hasPingTestFailed(destinations, checks),
    bigips,
    checks: checks.map(checkToJson),
  };
}

/** Infers from this host's packet counters where the packets of a ping were lost. */
function locateLoss(ping: SentPing, pingsToDestination: readonly SentPing[]): LossLocation {
  if (hasNoPacketLoss(ping)) return 'none';
  const { moved: counters, said: errorOutput } = ping;
  if (counters === null || ping.bypassesTunnel) return 'unknown';

  const localPings = pingsToDestination.filter(({ moved }) => moved !== null);
  const total = (field: 'sent' | 'received') =>
    localPings.reduce((sum, localPing) => sum + localPing[field], 0);
  const lostCount = ping.sent - ping.received;
  const hasLeftHost = counters.sent >= total('sent') && counters.unsent < lostCount;
  if (errorOutput !== null || ping.sent === 0 || !hasLeftHost) return 'out';

  const undeliveredReplies = counters.received - total('received');
  return undeliveredReplies >= lostCount ? 'in' : 'far-or-back';
}
