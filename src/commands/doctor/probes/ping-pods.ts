import { resolveSite } from '../../../core/leases/resolve-site.ts';
import { CliError } from '../../../core/model/errors.ts';
import type { BigipPingResults } from '../../../core/model/state.ts';
import { getLeasesForReachability } from '../../../core/plan/nodes/node-reservations.ts';
import { getRouteDomain } from '../../../core/site/route-domain.ts';
import { hasAddressFamily } from '../../../core/site/site.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import type { ProviderSet } from '../../../engine/providers.ts';
import type { BigipProvider } from '../../../providers/bigip/provider.ts';
import { measureFilterDrops } from '../../../providers/host/packet-filter.ts';
import { parseAddress } from '../../../util/net/address.ts';
import { withoutFullStop } from '../../../util/wording.ts';
import type { Observations } from '../pure/check.ts';
import {
  selectDownMemberPings,
  selectFollowUpPings,
  selectInitialPings,
  selectNodePings,
} from '../pure/paths/ping-rounds.ts';
import {
  type ProbeTarget,
  selectPoolsForStatistics,
  selectProbeTargets,
} from '../pure/paths/probe-targets.ts';
import { selectSampledPools } from '../pure/paths/sampled-pools.ts';
import { markHiddenPools } from '../pure/restricted-access.ts';
import { modelSiteTraffic, type SiteTraffic } from '../pure/site-traffic.ts';
import { listTargetPools, type TraceQuery } from '../pure/trace/target.ts';
import { sampleClusterMembers } from './sample-members.ts';

/**
 * The number of pings that are sent to find the firewall rule that drops them. With several
 * packets, the rule's counter stands out from other traffic.
 */
const DROP_TEST_PACKETS = 3;

/** The connection to one BIG-IP, and the addresses that it should ping. */
interface BigipProbe {
  readonly name: string;
  readonly provider: BigipProvider;
  readonly traffic: Traffic;
  readonly routeDomain: number;
  /** Lists the pod IPs that the user named. */
  readonly requestedIPs: readonly string[];
  readonly tracedPools: readonly string[];
  /** Selects the addresses to ping on each node, with the evidence that these pings add to the monitors. */
  selectTargets(pings?: BigipPingResults): readonly ProbeTarget[];
}

/**
 * Makes every BIG-IP ping a sample of pods, in parallel, and returns the results by BIG-IP name, with the models that chose the pods.
 *
 * @param requestedPodIPs the pods that the user has named, which are always pinged
 * @param trace the arguments of `doctor trace`, whose pools' counters are always read
 */
export async function pingPodsFromBigips(
  providers: ProviderSet,
  observations: Pick<
    Observations,
    'site' | 'observed' | 'cisDeployments' | 'cisResources' | 'ignoredNames'
  >,
  requestedPodIPs: readonly string[] = [],
  trace: TraceQuery | null = null,
): Promise<{ pings: Map<string, BigipPingResults>; trafficBeforePings: SiteTraffic }> {
  const { bigips, host } = providers.access;
  const { observed } = observations;
  const site = resolveSite(observations.site, observed);
  const trafficByBigip = modelSiteTraffic(
    markHiddenPools({ ...observations, site, requestedPodIPs }),
    getLeasesForReachability(observed, site),
  );
  const tracedPools = trace
    ? listTargetPools(trace, [...trafficByBigip.values()], observations)
    : [];
  const probes = [...bigips].flatMap(([name, { provider }]): BigipProbe[] => {
    const traffic = trafficByBigip.get(name);
    if (traffic === undefined || provider === undefined) return [];

    const routeDomain = getRouteDomain(site, name);
    const requestedIPs = requestedPodIPs.filter((ip) =>
      hasAddressFamily(traffic.bigip, parseAddress(ip)?.family ?? 4),
    );
    const selectTargets = (pings?: BigipPingResults) =>
      selectProbeTargets(pings ? traffic.withPings(pings) : traffic, observed);
    return [{ name, provider, traffic, routeDomain, requestedIPs, tracedPools, selectTargets }];
  });

  const pendingResults = probes.map(async (probe) => {
    const pings = catchPingFailure(async () =>
      addDownMemberPings(probe, await measureTrafficAndPingPods(probe)),
    );
    return [probe.name, await providers.waitWithProgress(probe.provider, pings)] as const;
  });
  const resultsByBigip = new Map(await Promise.all(pendingResults));
  const outcome = { pings: resultsByBigip, trafficBeforePings: trafficByBigip };

  const localPodIP = observed.host.state === 'read' ? observed.host.value.pod : null;
  if (localPodIP === null || 'skipped' in host) return outcome;

  // The BIG-IPs take turns, because the packet filter's counters do not distinguish between senders.
  for (const probe of probes) {
    const pings = resultsByBigip.get(probe.name);
    if (pings === undefined || !isLocalPodUnreachable(localPodIP, probe, pings)) continue;
    resultsByBigip.set(probe.name, await addLocalFilterDrops(probe, localPodIP, pings));
  }
  return outcome;
}

async function measureTrafficAndPingPods({
  provider,
  traffic,
  routeDomain,
  selectTargets,
  requestedIPs,
  tracedPools,
}: BigipProbe): Promise<BigipPingResults> {
  const targets = selectTargets();
  const pools = selectSampledPools(traffic, selectPoolsForStatistics(targets), tracedPools);
  const statistics = await sampleClusterMembers(provider, traffic, pools);

  const initialIPs = [...requestedIPs, ...selectInitialPings(targets), ...selectNodePings(traffic)];
  const { answers, failure } = await provider.ping(initialIPs, routeDomain);
  const firstRound = { answers, failure, ...statistics, drops: null };
  const hasUnansweredPing = Object.values(answers).includes(false);
  if (!hasUnansweredPing) return firstRound;

  // An HTTP status in a reason may be old, so it must not prevent the pings that would show that.
  const targetsAfterPings = selectTargets({ ...firstRound, downReasons: [] });
  const followUpIPs = selectFollowUpPings(targetsAfterPings, firstRound);
  const secondRound = await provider.ping(followUpIPs, routeDomain);
  return { ...firstRound, answers: { ...secondRound.answers, ...answers } };
}

/** These pings come last, so that they cannot use up the time of the pings on which the verdict depends. */
async function addDownMemberPings(
  { provider, traffic, routeDomain }: BigipProbe,
  pings: BigipPingResults,
): Promise<BigipPingResults> {
  const ips = pings.failure === null ? selectDownMemberPings(traffic.withPings(pings)) : [];
  if (ips.length === 0) return pings;
  const { answers, failure } = await catchPingFailure(async () => ({
    ...(await provider.ping(ips, routeDomain)),
    drops: null,
  }));
  return { ...pings, downMemberPings: { answers, failure } };
}

/** Returns whether the local pod did not reply, and no other evidence shows that the BIG-IP reaches this node. */
function isLocalPodUnreachable(
  localPodIP: string,
  { selectTargets }: BigipProbe,
  pings: BigipPingResults,
): boolean {
  if (pings.answers[localPodIP] !== false) return false;
  const localTarget = selectTargets(pings).find(({ pods }) =>
    pods.some(({ ip }) => ip === localPodIP),
  );
  return localTarget?.evidence.proof === null;
}

/**
 * Finds the iptables or nftables rules that drop the BIG-IP's pings to a local pod, by repeating
 * the ping and comparing the rules' counters. Returns the ping results with those rules added.
 */
function addLocalFilterDrops(
  { provider, routeDomain }: BigipProbe,
  localPodIP: string,
  pings: BigipPingResults,
): Promise<BigipPingResults> {
  const sendPackets = () =>
    provider.ping(Array<string>(DROP_TEST_PACKETS).fill(localPodIP), routeDomain).then(() => true);
  return catchPingFailure(async () => ({
    ...pings,
    drops: await measureFilterDrops(sendPackets, DROP_TEST_PACKETS, provider.access.clock),
  }));
}

/** Converts a `CliError` to empty ping results that carry its message, so that the other checks still run. */
async function catchPingFailure(ping: () => Promise<BigipPingResults>): Promise<BigipPingResults> {
  try {
    return await ping();
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { answers: {}, drops: null, failure: withoutFullStop(error.message) };
  }
}
