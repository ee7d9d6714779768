import { filterPodLeases } from '../../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../../core/leases/leases.ts';
import { createLeaseLookupByAddress } from '../../../../core/leases/pod-placement.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import { findLink } from '../../../../core/model/host.ts';
import { getObservedDevice } from '../../../../core/model/state.ts';
import type { BigIp } from '../../../../core/site/site.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { type Check, type CheckId, isSkippedWithoutCause } from '../check.ts';
import { CHECK_ID_BY_RESOURCE_KIND } from '../checks/bigip/drift.ts';
import { DOCKER_BRIDGE } from '../checks/host/pod-bridge.ts';
import { describeFault } from '../checks/routes/reachability.ts';
import type { Diagnosis } from '../diagnose.ts';
import type { PingDestination } from '../ping.ts';
import { findArpEntryFault, suspectUnlistedArpEntry } from './pod-arp-entry.ts';

/** These checks test end to end whether packets arrive. */
const CONNECTIVITY_CHECKS: readonly CheckId[] = ['packets', 'bigip-to-pods'];

/**
 * Returns the failed checks that explain why packets were lost, and warnings about the causes that could not be checked.
 *
 * @param endpoints the names of the senders and destinations of the pings that lost packets
 */
export function findCausesOfLoss(
  destinations: readonly PingDestination[],
  endpoints: ReadonlySet<string>,
  diagnosis: Diagnosis,
): readonly Check[] {
  const { pings, checks, trafficByBigip } = diagnosis;
  const lostPings = [...trafficByBigip].flatMap(([name, traffic]) =>
    destinations
      .filter(({ selfIP }) => pings.get(name)?.answers[selfIP] === false)
      .map(({ selfIP: podIP }) => ({ podIP, traffic })),
  );
  const tracedCauses = lostPings.flatMap(({ podIP, traffic }) => {
    const cause =
      suspectUnlistedArpEntry(podIP, traffic, diagnosis) ??
      explainByArpEntry(podIP, traffic, diagnosis) ??
      explainLostPing(traffic.bigip, podIP, diagnosis);
    return cause === null ? [] : { cause, bigipName: traffic.bigip.name };
  });
  const isReplaced = ({ id, subjects }: Check) =>
    tracedCauses.some(
      ({ cause, bigipName }) =>
        cause.status === 'fail' &&
        (cause.id === id || id === 'bigip-to-pods') &&
        subjects.includes(bigipName),
    );

  const concernsEndpoint = ({ subjects }: Check) => subjects.some((name) => endpoints.has(name));
  const connectivityChecks = checks.filter(
    (check) => CONNECTIVITY_CHECKS.includes(check.id) && concernsEndpoint(check),
  );
  const causeIds = new Set(connectivityChecks.map(({ id, because }) => because ?? id));
  // A rule that was seen to drop the packets is a cause, even if one silent pod is too little for a connectivity check to fail.
  causeIds.add('linux-packet-filter');
  const generalCauses = checks
    .filter(({ id, status }) => status === 'fail' && causeIds.has(id))
    .filter((check) => check.subjects.length === 0 || concernsEndpoint(check))
    .filter((check) => !isReplaced(check));
  return [...new Set([...generalCauses, ...tracedCauses.map(({ cause }) => cause)])];
}

/** Selects the results about Docker's firewall and bridge. Either can keep clients from this node's pods, whatever its pings show. */
export function listDockerObstacles({ checks, localNode }: Diagnosis): readonly Check[] {
  if (!localNode || !findLink(localNode.host, DOCKER_BRIDGE)) return [];

  const bridgeNotes = checks.filter(
    (check) => check.id === 'linux-bridge' && isSkippedWithoutCause(check),
  );
  const warnings = checks.filter(
    ({ id, status }) =>
      (id === 'linux-bridge' || id === 'linux-packet-filter') && status === 'warn',
  );
  return [...bridgeNotes, ...warnings];
}

/** Explains a BIG-IP's lost ping with the pod's missing or stale ARP entry. Returns null if that is not known to be the cause. */
function explainByArpEntry(
  podIP: string,
  traffic: Traffic,
  { observed, checks }: Diagnosis,
): Check | null {
  const fault = findArpEntryFault(podIP, traffic, observed);
  if (fault === null) return null;

  const { name } = traffic.bigip;
  const failure = { id: 'bigip-arp', status: 'fail', subjects: [name] } as const;
  if (!fault.mayBeMember)
    return {
      ...failure,
      message: fault.message,
      advice: 'To test the tunnel, ping a pod that CIS has added to a pool.',
    };

  const result = checks.find(
    ({ id, subjects }) => id === 'bigip-arp' && subjects.includes(name) && subjects.includes(podIP),
  );
  const rootCause = checks.find(({ id, status }) => id === result?.because && status === 'fail');
  const { remediation, advice } = rootCause ?? result ?? {};
  const message = rootCause ? `${fault.message} ${rootCause.message}` : fault.message;
  return { ...failure, message, remediation, advice };
}

/**
 * Explains a BIG-IP's lost ping to one pod from its routes, ARP entries and FDB records. The regular checks evaluate whole nodes, so they
 * may pass although this address is unreachable. Returns null if the configuration does not explain the loss.
 */
function explainLostPing(
  bigip: BigIp,
  address: string,
  { site, observed, checks, trafficByBigip }: Diagnosis,
): Check | null {
  const { name } = bigip;
  const device = getObservedDevice(observed, name);
  const leases = getObservedLeases(observed, site);
  if (device === null || leases === null) return null;

  const lease = createLeaseLookupByAddress(filterPodLeases(leases, site))(address);
  const failure = { status: 'fail', subjects: [name] } as const;
  if (lease === undefined) {
    return {
      ...failure,
      id: 'bigip-routes',
      message: `${name} cannot reach ${address}, because that address is outside the pod subnets of all nodes.`,
      advice:
        'Check the address with `kubectl get pods -A -o wide`. If a pod has it, recreate that pod, because the address is from a former subnet of its node.',
    };
  }

  const traffic = trafficByBigip.get(name);
  const trace = traffic?.paths.find(
    (path) => path.lease.name === lease.name && isAddressInSubnet(address, path.subnet),
  );
  // If only some pods are unreachable, the trace does not show whether this pod is one of them.
  if (!traffic || trace?.reaches !== 'none' || trace.missing === null) return null;

  const lacksTunnel = bigip.mode === 'vxlan' && device.tunnel === null;
  const id = lacksTunnel
    ? 'bigip-tunnel'
    : (CHECK_ID_BY_RESOURCE_KIND[trace.missing.target] ?? 'bigip-routes');
  const report = checks.filter((check) => check.id === id && check.subjects.includes(name));
  const related = report.find(({ nodes }) => nodes?.includes(lease.name)) ?? report[0];
  if (lacksTunnel && related?.status === 'fail') return related;
  const rootCause = checks.find(
    (check) => check.id === related?.because && check.status === 'fail',
  );
  if (rootCause) return rootCause;

  const { remediation, advice } = related ?? {};
  const message = `${name} cannot reach ${address} on ${lease.name}, because ${describeFault([trace], traffic)}.`;
  return { ...failure, id, message, remediation, advice };
}
