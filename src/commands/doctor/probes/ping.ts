import { DEFAULT_PING_BYTES } from '../../../providers/host/trace.ts';
import type { PingedAddress, SentPing } from '../output/ping.ts';
import { findCausesOfLoss } from '../pure/causes/ping-causes.ts';
import { type Check, hasNoPacketLoss } from '../pure/check.ts';
import { type Diagnosis, mapDiagnosisAdvice } from '../pure/diagnose.ts';
import {
  createNoPingSentError,
  type PingDestination,
  resolvePingDestinations,
} from '../pure/ping.ts';
import { diagnoseLive, resolveBigipSubnets } from './collect.ts';
import type { ProbeContext } from './context.ts';

/**
 * Implements `doctor ping`. It pings BIG-IPs or pods from this host, and pings pods from the BIG-IPs
 * too. The returned `causes` are the failed checks that explain any packet loss.
 *
 * @param args BIG-IP names or pod IPs; an empty list selects every BIG-IP in VXLAN mode
 * @param count the number of packets of each size that this host sends
 */
export async function pingDestinations(
  args: readonly string[],
  count: number,
  context: ProbeContext,
): Promise<{ pinged: readonly PingedAddress[]; causes: readonly Check[] }> {
  const targets = resolvePingDestinations(args, await resolveBigipSubnets(context));

  // The host checks support only flannel nodes.
  const selectors = context.site.cni === 'flannel' ? ['host'] : [];
  const includesPod = targets.some(({ publicIP }) => publicIP === null);
  if (includesPod) selectors.push('bigip');
  const only = selectors.join(',') || 'host';

  // A pod is also pinged from the BIG-IPs, which works from any host. The host checks therefore run only if this host turns out to be a node.
  const results = await diagnoseLive({ only, ...(includesPod ? { onNode: false } : {}) }, context, {
    targets,
    count,
  });
  const diagnosis = mapDiagnosisAdvice(results, context.runtime.formatAdvice);
  const pinged = targets.map((target) => collectPingResults(target, diagnosis));
  if (pinged.every(({ pings }) => pings.length === 0)) {
    throw createNoPingSentError(diagnosis, targets);
  }
  const lossyDestinations = pinged.filter(({ pings }) => !pings.every(hasNoPacketLoss));
  const endpoints = new Set(
    lossyDestinations.flatMap(({ name, pings }) => [name, ...pings.map(({ from }) => from)]),
  );
  return { pinged, causes: findCausesOfLoss(targets, endpoints, diagnosis) };
}

function collectPingResults(
  { name, selfIP: address }: PingDestination,
  { observed: { host }, pings }: Diagnosis,
): PingedAddress {
  const traces = host.state === 'read' ? host.value.traces : null;
  const trace = traces?.find(({ to }) => to === address);
  const hostPings = trace?.pings.map((ping) => ({ ...ping, moved: trace.moved })) ?? [];

  const bigipPings = [...pings].flatMap(([bigipName, { answers: replies }]): SentPing[] => {
    if (replies[address] === undefined) return [];
    const ping = {
      from: bigipName,
      isPod: false,
      size: DEFAULT_PING_BYTES,
      sent: 1,
      received: replies[address] ? 1 : 0,
      said: null,
      moved: null,
    };
    return [ping];
  });
  return { name, address, pings: [...hostPings, ...bigipPings] };
}
