import { advise, citeCommand, ifSiteFile, joinAdvice } from '../../../core/model/advice.ts';
import { isAddressInSubnet } from '../../../core/model/bigip/addresses.ts';
import { CliError, EXIT, usageError } from '../../../core/model/errors.ts';
import {
  findIpv4Address,
  findLink,
  type PacketCounters,
  type PingResult,
} from '../../../core/model/host.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { formatFlannelDeviceName } from '../../../core/plan/host/pinned-device.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../core/site/site.ts';
import { TMSH_PING_COMMAND } from '../../../core/traffic/tunnel-test.ts';
import { addressToString, formatSubnet, parseAddress } from '../../../util/net/address.ts';
import { didYouMean } from '../../../util/suggest.ts';
import { withFullStop } from '../../../util/wording.ts';
import { type Check, hasNoPacketLoss, type Observations } from './check.ts';
import { findFlanneldUnitName, pointToFlanneldLog } from './fixes/flanneld-unit.ts';

// A node has the device of an earlier VNI until its flanneld restarts. Only the host checks report that.
const CHECK_HOST = advise`If this host is a flannel node, ${citeCommand('doctor', '--only', 'host')} says why the device is missing.`;

/** A BIG-IP or a pod that `doctor ping` sends packets to. */
export interface PingDestination {
  readonly name: string;
  /** Holds the address to ping: the BIG-IP's overlay self IP, or the pod's IP. */
  readonly selfIP: string;
  /** Holds the BIG-IP's VTEP address. It is null for a pod. */
  readonly publicIP: string | null;
}

export interface SentPing extends PingResult {
  /**
   * How much this host's packet counters increased during all pings to the destination, or null if a BIG-IP sent the ping. `moved` appears in
   * JSON output, so it cannot be renamed.
   */
  readonly moved: PacketCounters | null;
  /** Set on the ping from the flannel device to a BIG-IP that has replied to a pod. Its loss is no failure. */
  readonly isOptional?: true;
  /** Set if flannel's `DirectRouting` sent the ping to a BIG-IP without VXLAN. `moved` then does not count its packets. */
  readonly bypassesTunnel?: true;
}

export function isFailedPing(ping: SentPing): boolean {
  return !ping.isOptional && !hasNoPacketLoss(ping);
}

/** Returns whether `doctor ping` exits with status 2. */
export function hasPingTestFailed(
  destinations: readonly { readonly pings: readonly SentPing[] }[],
  checks: readonly Check[],
): boolean {
  const hasPacketLoss = destinations.some(({ pings }) => pings.some(isFailedPing));
  return hasPacketLoss || checks.some(({ id, status }) => id === 'packets' && status === 'fail');
}

/** Returns whether this host or a BIG-IP has lost a ping to an address that `doctor ping` was asked to test. */
export function hasLostRequestedPing({
  observed: { host },
  pings,
  requestedPodIPs = [],
}: Observations): boolean {
  const traces = host.state === 'read' ? (host.value.traces ?? []) : [];
  if (traces.some((trace) => !trace.pings.every(hasNoPacketLoss))) return true;
  return pings
    .values()
    .some(({ answers }) => requestedPodIPs.some((podIP) => answers[podIP] === false));
}

/**
 * Resolves the arguments of `doctor ping`, which are BIG-IP names, self IPs or pod IPs. Without
 * arguments, it returns every BIG-IP in VXLAN mode.
 *
 * @throws CliError if an argument is neither a BIG-IP with a tunnel nor an address in the cluster CIDR
 */
export function resolvePingDestinations(args: readonly string[], site: Site): PingDestination[] {
  if (args.length > 0) return [...new Set(args)].map((arg) => resolveDestination(arg, site));

  const bigips = vxlanBigips(site);
  if (bigips.length > 0) return bigips.map(createBigipDestination);
  throw usageError('This site has no BIG-IP with a VXLAN tunnel to ping.', 'Specify a pod IP.');
}

function resolveDestination(arg: string, site: Site): PingDestination {
  const bigips = vxlanBigips(site);
  const bigip = bigips.find(
    ({ name, ipv4: { selfIP } }) =>
      name === arg || (selfIP !== null && addressToString(selfIP) === arg),
  );
  if (bigip) return createBigipDestination(bigip);

  const address = parseAddress(arg);
  if (address === null) {
    const names = bigips.map(({ name }) => name);
    const fix =
      didYouMean(arg, names) ?? 'Specify the name of a BIG-IP in VXLAN mode, or a pod IP.';
    throw usageError(`${arg} is neither an IP address nor a BIG-IP with a VXLAN tunnel.`, fix);
  }

  const podIP = addressToString(address);
  const clusterCidrs = site.network.pods;
  if (!clusterCidrs.some((cidr) => isAddressInSubnet(podIP, cidr))) {
    const cidrList = clusterCidrs.map(formatSubnet).join(', ');
    const dockerHint =
      site.cni === 'flannel'
        ? " If a pod has this address, Docker on its node may run without flannel's `--bip`."
        : '';
    throw usageError(
      `${arg} is outside the cluster CIDR ${cidrList}.`,
      `Specify a pod IP.${dockerHint}`,
    );
  }
  return { name: arg, selfIP: podIP, publicIP: null };
}

function createBigipDestination(bigip: TunnelBigIp): PingDestination {
  const { name, ipv4 } = bigip;
  const { selfIP, publicIP } = ipv4;
  if (selfIP === null) {
    throw new CliError(`Cannot ping ${name}, because the self IP of its tunnel is unknown.`, {
      exit: EXIT.invalid,
      fix: ifSiteFile(
        advise`In the site file, set selfIP to the self IP on the BIG-IP's tunnel. To find it, run ${citeCommand('diff')}, or \`tmsh list net self address vlan\` on the BIG-IP.`,
        'Give the tunnel a self IP in the subnet of the BIG-IP.',
      ),
    });
  }
  return { name, selfIP: addressToString(selfIP), publicIP: addressToString(publicIP) };
}

/** Explains how to test the tunnel to some BIG-IPs without `doctor ping`. */
export function describeManualPing(selfIPs: readonly string[]): string {
  const commands = selfIPs.map((selfIP) => `\n  kubectl exec POD -- ping ${selfIP}`);
  return `To test the tunnel manually, ping a pool member with \`${TMSH_PING_COMMAND}\` on the BIG-IP. For the other direction, ping the self IP from that pod:${commands.join('')}`;
}

/** Adds the manual test to an error that keeps `doctor ping` from running. Returns other errors, such as wrong arguments, unchanged. */
export function addManualPing(error: unknown, selfIPs: readonly string[]): unknown {
  if (!(error instanceof CliError) || selfIPs.length === 0) return error;
  if (error.exit !== EXIT.failed && error.exit !== EXIT.invalid) return error;

  const fixes = [...(error.fix ? [error.fix] : []), describeManualPing(selfIPs)];
  return new CliError(error.message, {
    exit: error.exit,
    fix: joinAdvice(fixes, '\n'),
    cause: error,
  });
}

/** Creates the error that explains why `doctor ping` could send no packet from this host or from a BIG-IP. */
export function createNoPingSentError(
  { site, observed, pings }: Observations,
  destinations: readonly PingDestination[],
): CliError {
  const { host, bigips } = observed;
  if (host.state === 'failed') return host.why;

  const isIpv6Only = destinations.every(({ selfIP }) => parseAddress(selfIP)?.family === 6);
  const failedBigip = pings.entries().find(([, { failure }]) => failure !== null);
  if (failedBigip !== undefined) {
    const [name, { failure }] = failedBigip;
    const nodeHint = site.cni === 'flannel' && !isIpv6Only ? ', or run this command on a node' : '';
    return new CliError(withFullStop(`${name} could not send a ping: ${failure}`), {
      fix: `Try a BIG-IP account with the Resource Administrator or Administrator role${nodeHint}.`,
    });
  }

  const unreadBigip = bigips.values().find((result) => result.state === 'failed');
  if (unreadBigip) return new CliError(unreadBigip.why.message, { fix: unreadBigip.why.fix });

  if (isIpv6Only) {
    return new CliError('No BIG-IP is available to send an IPv6 ping.', {
      fix: advise`IPv6 pings are sent from a BIG-IP in static-routes mode. Give it an IPv6 self IP${ifSiteFile(' and management.url in the site file')}, and set BIGIP_USERNAME and BIGIP_PASSWORD.`,
    });
  }

  const includesPod = destinations.some(({ publicIP }) => publicIP === null);
  if (host.state === 'read' && host.value.traces !== null) {
    if (!includesPod) {
      const addresses = destinations.map(({ selfIP }) => selfIP).join(', ');
      return new CliError(
        `Cannot ping ${addresses} through the tunnel from this node, because the address is in the node's own subnet.`,
        {
          fix: advise`Compare the self IP of the BIG-IP's tunnel with the leases that ${citeCommand('list')} shows.`,
        },
      );
    }

    const message =
      'The pod runs on this node, so only a ping from a BIG-IP can test the path to it. No BIG-IP is available to send one.';
    return new CliError(message, {
      fix: advise`Set BIGIP_USERNAME and BIGIP_PASSWORD${ifSiteFile(', and set management.url in the site file')}.`,
    });
  }

  return createUnusableDeviceError(observed, site, includesPod);
}

function createUnusableDeviceError(
  { host, bigips }: ObservedState,
  site: Site,
  includesPod: boolean,
): CliError {
  const deviceName = formatFlannelDeviceName('ipv4', site.network.config.vxlan.vni);
  const device = host.state === 'read' ? findLink(host.value, deviceName) : undefined;
  if (device && !findIpv4Address(device)) {
    return new CliError(`Cannot send pings, because ${deviceName} has no IPv4 address.`, {
      fix: advise`Run ${citeCommand('doctor', '--only', 'host')} to see how to restore the address.`,
    });
  }

  const skippedBigip = site.bigips
    .filter(({ management }) => management !== null)
    .map(({ name }) => bigips.get(name))
    .find((result) => result?.state === 'skipped');
  if (includesPod && skippedBigip) {
    return new CliError(`Cannot ping from the BIG-IP, because ${skippedBigip.why}.`, {
      fix: advise`Set them, or run this command on a node. This host does not have the expected flannel device. ${CHECK_HOST}`,
    });
  }

  const credentialsHint = includesPod
    ? ', or set BIGIP_USERNAME and BIGIP_PASSWORD to ping from a BIG-IP'
    : '';
  const unitName = host.state === 'read' ? findFlanneldUnitName(host.value, site) : null;
  const useNode = `Run this command on a node${credentialsHint}.`;
  return new CliError('Cannot send pings, because the expected flannel device is missing here.', {
    fix: advise`${unitName ? pointToFlanneldLog(unitName) : useNode} ${CHECK_HOST}`,
  });
}
