import type { PacketTrace } from '../../../core/model/host.ts';
import { unwrapReadResult } from '../../../core/model/state.ts';
import { hasPodRoutes, vxlanBigips } from '../../../core/site/site.ts';
import { withProviders } from '../../../engine/providers.ts';
import { DEFAULT_PING_BYTES } from '../../../providers/host/trace.ts';
import type { PingedAddress } from '../output/ping.ts';
import { explainLocalPodIp } from '../pure/causes/local-pod-ip.ts';
import { explainLocalSelfIp } from '../pure/causes/local-self-ip.ts';
import { findCausesOfLoss, listDockerObstacles } from '../pure/causes/ping-causes.ts';
import { describeTunnelBypass } from '../pure/causes/tunnel-bypass.ts';
import type { Check } from '../pure/check.ts';
import { deriveSiteFromLeases } from '../pure/derived/leased-bigips.ts';
import { type Diagnosis, mapDiagnosisAdvice } from '../pure/diagnose.ts';
import {
  addManualPing,
  createNoPingSentError,
  describeManualPing,
  isFailedPing,
  type PingDestination,
  resolvePingDestinations,
  type SentPing,
} from '../pure/ping.ts';
import { interpretBigipReplies, reportBigipsWithoutPings } from '../pure/ping-replies.ts';
import { diagnoseLive, openDoctorProviders, resolveBigipSubnets } from './collect.ts';
import type { ProbeContext } from './context.ts';

/**
 * Implements `doctor ping`. It pings BIG-IPs or pods from this host, and pings pods from the BIG-IPs
 * too. The returned `checks` explain any packet loss, and say what the replies of a BIG-IP show.
 *
 * @param args BIG-IP names, self IPs or pod IPs; an empty list selects every BIG-IP in VXLAN mode
 * @param count the number of packets of each size that this host sends
 */
export async function pingDestinations(
  args: readonly string[],
  count: number,
  initialContext: ProbeContext,
): Promise<{ pinged: readonly PingedAddress[]; checks: readonly Check[] }> {
  const context = await addBigipsFromLeases(args, initialContext).catch((error: unknown) => {
    throw addManualPing(error, args);
  });
  const targets = resolvePingDestinations(args, await resolveBigipSubnets(context));

  // The host checks support only flannel nodes.
  const selectors = context.site.cni === 'flannel' ? ['host'] : [];
  const includesPod = targets.some(({ publicIP }) => publicIP === null);
  if (includesPod) selectors.push('bigip');
  // After a lost ping, this check reads the Nodes if there is a kubeconfig. The fix for a missing ARP entry depends on them.
  if (includesPod && !context.site.bigips.every(hasPodRoutes)) selectors.push('bigip-arp');
  const only = selectors.join(',') || 'host';

  // A pod is also pinged from the BIG-IPs, which works from any host. The host checks therefore run only if this host turns out to be a node.
  const results = await diagnoseLive({ only, ...(includesPod ? { onNode: false } : {}) }, context, {
    targets,
    count,
  });
  const diagnosis = mapDiagnosisAdvice(results, context.runtime.formatAdvice);
  const pinged = targets.map((target) => collectPingResults(target, diagnosis));
  const selfIPs = targets.filter(({ publicIP }) => publicIP !== null).map(({ selfIP }) => selfIP);
  const localAddresses = reportLocalAddresses(targets, diagnosis);
  if (localAddresses.length === 0 && pinged.every(({ pings }) => pings.length === 0)) {
    throw addManualPing(createNoPingSentError(diagnosis, targets), selfIPs);
  }
  const lossyDestinations = pinged.filter(({ pings }) => pings.some(isFailedPing));
  const endpoints = new Set(
    lossyDestinations.flatMap(({ name, pings }) => [name, ...pings.map(({ from }) => from)]),
  );
  const replyResults = pinged.flatMap(({ name, address, pings }) => {
    const trace = findTrace(address, diagnosis);
    const isBigip = diagnosis.site.bigips.some((bigip) => bigip.name === name);
    return trace && isBigip ? interpretBigipReplies(name, pings, trace, diagnosis) : [];
  });
  const causes = findCausesOfLoss(targets, endpoints, diagnosis).filter(
    (cause) => !localAddresses.some(({ message }) => message === cause.message),
  );
  const unsent = pinged
    .filter(({ address }) => selfIPs.includes(address) && findTrace(address, diagnosis))
    .flatMap(reportUnsentPings);
  return {
    pinged,
    checks: [
      ...localAddresses,
      ...causes,
      ...listDockerObstacles(diagnosis),
      ...replyResults,
      ...unsent,
      ...(includesPod ? reportBigipsWithoutPings(diagnosis) : []),
    ],
  };
}

/** Fails each self IP of a BIG-IP, and each pinged pod IP, that this host has itself. On a host that is not a node, only the destinations matter. */
function reportLocalAddresses(targets: readonly PingDestination[], diagnosis: Diagnosis): Check[] {
  const { site, localNode } = diagnosis;
  const { host } = diagnosis.observed;
  if (host.state !== 'read') return [];

  const selfIps = vxlanBigips(site)
    .filter((bigip) => localNode || targets.some(({ name }) => name === bigip.name))
    .flatMap((bigip) => explainLocalSelfIp(bigip, host.value) ?? []);
  const podIps = targets
    .filter(({ publicIP }) => publicIP === null)
    .flatMap(({ selfIP }) => explainLocalPodIp(selfIP, host.value, diagnosis) ?? []);
  return [...selfIps, ...podIps].map((details) => ({ id: 'packets', status: 'fail', ...details }));
}

/** Offers the manual test if the `ping` program could not run. */
function reportUnsentPings({ name, address, pings }: PingedAddress): Check[] {
  if (pings.some(({ sent, said }) => sent > 0 || said !== null)) return [];
  const message = `${name} was not tested, because the ping command is missing, is not permitted, or has unknown output.`;
  return [
    {
      id: 'packets',
      status: 'warn',
      subjects: [name],
      message,
      advice: describeManualPing([address]),
    },
  ];
}

/** Without a site file, replaces the placeholder site with the network in etcd and the BIG-IPs that have the self IPs. */
async function addBigipsFromLeases(
  selfIPs: readonly string[],
  context: ProbeContext,
): Promise<ProbeContext> {
  if (context.hasSiteFile || context.derivation) return context;

  const access = await openDoctorProviders(
    context,
    context.selectChecks('etcd'),
    { only: 'etcd' },
    {},
  );
  const { etcd } = await withProviders(access, context.runtime, (providers) => providers.read());
  return { ...context, site: deriveSiteFromLeases(context.site, unwrapReadResult(etcd), selfIPs) };
}

function findTrace(address: string, { observed: { host } }: Diagnosis): PacketTrace | undefined {
  return host.state === 'read' ? host.value.traces?.find(({ to }) => to === address) : undefined;
}

function collectPingResults(
  { name, selfIP: address, publicIP }: PingDestination,
  diagnosis: Diagnosis,
): PingedAddress {
  const { localNode, pings } = diagnosis;
  const trace = findTrace(address, diagnosis);
  const bypassesTunnel =
    trace && publicIP && localNode && describeTunnelBypass(trace, publicIP, localNode) !== null;
  const hasBigipRepliedToPod =
    publicIP !== null && trace?.pings.some(({ isPod, received }) => isPod && received > 0);
  const hostPings =
    trace?.pings.map(
      (ping): SentPing => ({
        ...ping,
        moved: trace.moved,
        ...(hasBigipRepliedToPod && !ping.isPod ? { isOptional: true } : {}),
        ...(bypassesTunnel ? { bypassesTunnel } : {}),
      }),
    ) ?? [];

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
