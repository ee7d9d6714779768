/** Older releases of Container Ingress Services (CIS) poll the Nodes, so the FDB record of a newly annotated Node comes late. */

import { CIS_START_WARNING } from '../../../../core/cis/advice.ts';
import { isUnavailable } from '../../../../core/cis/deployment.ts';
import { getCisBehavior } from '../../../../core/cis/releases.ts';
import { describeRestartPrice, UNKNOWN_CIS } from '../../../../core/cis/restart.ts';
import { PUBLIC_IP, readMacLikeCis } from '../../../../core/flannel/annotations.ts';
import { getLeaseVtepMac } from '../../../../core/flannel/lease.ts';
import { citeCommand } from '../../../../core/model/advice.ts';
import { isCisArpEntry } from '../../../../core/model/bigip/device-state.ts';
import { formatLeasePublicIP } from '../../../../core/plan/nodes/match-nodes.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import { getResolver } from '../../../../core/traffic/routing/resolver.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../util/wording.ts';
import {
  explainOutsideEndpoints,
  guardAgainstOutsideEndpoints,
} from '../causes/outside-endpoint.ts';
import type { CheckContext } from '../check-context.ts';
import { listStaleArpEntries } from '../checks/routes/stale-arp-entries.ts';
import type { CheckDetails } from '../findings.ts';
import { nameCisToRestart, selectCisDeployments } from './cis-restart.ts';
import { describeContestedPartition, findContestedPartitionOnSite } from './cis-start.ts';
import { warnOfRejectedDeclaration } from './rejected-declaration.ts';
import { createNonDisruptiveFix } from './remediation.ts';

/** The default of `--node-poll-interval`. */
const POLL_INTERVAL_MS = 30_000;

const POLL_DELAY = 'CIS up to 2.11.0 reads the Nodes only every 30 seconds.';

export function suggestWaitingForPoll(
  traffic: Traffic,
  context: CheckContext,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const advice = adviseRestartAfterWait(traffic, context);
  if (traffic.needsPodPaths) {
    const purpose = `${POLL_DELAY} Wait for its next read.`;
    const wait = createNonDisruptiveFix(citeCommand('doctor', '--wait 1m'));
    return { remediation: { purpose, ...wait }, advice };
  }
  // If no pool needs the tunnel, a missing record is only a warning, for which `doctor --wait` does not wait.
  return { advice: `${POLL_DELAY} Run doctor again in a minute. ${advice}` };
}

/** CIS may hang, and `doctor` cannot always wait to find that out, for example with a support bundle. */
function adviseRestartAfterWait(traffic: Traffic, context: CheckContext): string {
  const areNodesRead = context.observed.nodes.state === 'read';
  const condition = areNodesRead ? '' : " although the Node's flannel annotations are correct";
  const instruction = `If the record is then still missing${condition}, restart ${nameCisToRestart(traffic)}`;
  const partition = findContestedPartitionOnSite(context);
  const obstacle =
    partition === null
      ? explainOutsideEndpoints('bigip-fdb', traffic)
      : describeContestedPartition(partition);
  if (obstacle !== null) return `${instruction}, but resolve the following first. ${obstacle}`;

  const { tunnelDeployments } = selectCisDeployments(traffic, context);
  const declarationWarning = warnOfRejectedDeclaration(tunnelDeployments, context.cisVersion);
  const advice = `${instruction}.${declarationWarning} ${describeRestartPrice(UNKNOWN_CIS)} ${CIS_START_WARNING}`;
  const isCisKnown = tunnelDeployments.length > 0;
  return isCisKnown ? advice : guardAgainstOutsideEndpoints(advice, traffic);
}

/** Returns whether the next poll of CIS may write the FDB records that these paths are missing. */
export function mayNextPollWriteRecords(
  lostPaths: readonly SubnetPath[],
  traffic: Traffic,
  context: CheckContext,
): boolean {
  const { waitedMs = 0 } = context;
  if (waitedMs >= POLL_INTERVAL_MS || traffic.device.fdb.length === 0) return false;
  return mayCisPoll(traffic, context) && mayAnnotationsBeRight(lostPaths, traffic);
}

/**
 * CIS corrects no ARP entry when it polls the Nodes. Returns a sentence that names the stale entries which pool members on these paths
 * use. Returns null if there are none, because only such an entry justifies a restart before the poll.
 */
export function explainWhyPollIsNotEnough(
  lostPaths: readonly SubnetPath[],
  { bigip, device, clusterMembers }: Traffic,
): string | null {
  // The routes bypass the entries of CIS, at the latest after `apply`.
  if (bigip.mode === 'vxlan' && bigip.podRoutes) return null;

  const resolver = getResolver(device);
  const usedEntries = new Set(
    clusterMembers
      .filter(shouldServeClients)
      .map(({ address }) => resolver.resolveAddress(address)?.arpEntry?.path),
  );
  const addresses = listStaleArpEntries({ bigip, device, paths: lostPaths })
    .filter(({ entry }) => isCisArpEntry(entry) && usedEntries.has(entry.path))
    .map(({ address }) => address);
  if (addresses.length === 0) return null;
  return `Waiting is not enough, because the BIG-IP's ARP table also has an old MAC for ${truncatedList(addresses)}.`;
}

/** A member that is marked down counts, because a stale entry cuts off its monitor too. */
function shouldServeClients({ endpoint, isDisabled, isForcedOffline }: Member): boolean {
  return (endpoint === 'ready' || endpoint === 'unknown') && !isDisabled && !isForcedOffline;
}

function mayCisPoll(traffic: Traffic, context: CheckContext): boolean {
  const mayPoll = (version: string | null) =>
    getCisBehavior(context.cisVersion ?? version)?.pollsNodes ?? true;
  const { allDeployments, tunnelDeployments, unitDeployments } = selectCisDeployments(
    traffic,
    context,
  );
  if (allDeployments.length === 0) return mayPoll(null);

  const candidates = unitDeployments.length > 0 ? unitDeployments : tunnelDeployments;
  return candidates.some((cis) => !isUnavailable(cis) && mayPoll(cis.version));
}

/** CIS derives a Node's FDB record from the MAC and the IP in its annotations. */
function mayAnnotationsBeRight(paths: readonly SubnetPath[], { cluster }: Traffic): boolean {
  if (cluster.state.nodes.state !== 'read') return true;

  const annotatedRecords = new Set(
    cluster.state.nodes.value.map(
      ({ annotations }) => `${readMacLikeCis(annotations)} ${annotations[PUBLIC_IP]}`,
    ),
  );
  return paths.every(({ lease }) =>
    annotatedRecords.has(`${getLeaseVtepMac(lease)} ${formatLeasePublicIP(lease)}`),
  );
}
