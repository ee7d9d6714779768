/** The rules that check flannel's leases in etcd: individually, against each other, and against the site file. */

import {
  addressToString,
  findByFamily,
  formatSubnet,
  parseSubnet,
  type Subnet,
  subnetsOverlap,
} from '../../util/net/address.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';
import { keepsSubnetOnRestart } from '../flannel/allocation.ts';
import { describeBackend, STATE_VXLAN_ADVICE } from '../flannel/default-backend.ts';
import { describeLimitExceededByLease } from '../flannel/exceeded-limits.ts';
import {
  isNodeLease,
  isReadableLease,
  isReadableLeaseValue,
  type Lease,
  type LeaseValue,
  leasePublicIPs,
} from '../flannel/lease.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import type { DecodedSnapshot, StoredLease } from '../flannel/snapshot.ts';
import {
  describeInvalidLeaseImpact,
  type FlanneldRestartScope,
  getRestartScopeForInvalidValue,
  RESTART_SCOPE_TEXT,
} from '../flannel/unreadable-entry.ts';
import { isOversizedLeaseVni } from '../flannel/windows-vni.ts';
import { type Advice, advise, asSiteEdit, citeCommand, citeWithSiteFile } from '../model/advice.ts';
import { type Finding, liveError, liveWarning, type RuleId } from '../model/finding.ts';
import { checkNodeAddresses } from '../site/rules/node-address.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import {
  filterNodeLeases,
  hasBigipPublicIP,
  hasReservationKey,
  isBigipLease,
} from './bigip-lease.ts';
import { checkLeasesForConflicts } from './conflicts.ts';
import { findNestedNetwork, mayBeNestedConfig } from './etcd/nested-network.ts';

/** The fix for a node that has a BIG-IP's subnet, if the site's allocation range includes that subnet. */
export const OTHER_SUBNET_FIX =
  'Give the BIG-IP a different subnet. A restart of flanneld does not move the node, because the allocation range includes its subnet.';

/**
 * Follows the restart of flanneld that moves a node off a BIG-IP's subnet. flannel v0.8 to v0.17 deletes the node's lease and exits. At its
 * next start, it deletes any lease for the subnet in `subnet.env`, so the BIG-IP's lease must not exist yet.
 */
export const APPLY_AFTER_NODE_HAS_MOVED = advise`An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until ${citeCommand('list')} shows the node's new subnet, and only then write the BIG-IP's lease with ${citeCommand('apply')}. Otherwise, flanneld can delete that lease.`;

/** Checks every lease, individually and against the others. Returns the findings by etcd key. */
export function checkLeases(store: DecodedSnapshot): Map<string, Finding[]> {
  const findingsByKey = new Map<string, Finding[]>();
  const addFindings = (lease: StoredLease, findings: readonly Finding[]) => {
    if (findings.length === 0) return;
    const { key } = lease.stored;
    findingsByKey.set(key, [
      ...(findingsByKey.get(key) ?? []),
      ...findings.map((finding) => ({ ...finding, object: key })),
    ]);
  };

  // Report invalid keys first. Deleting such a key requires a restart of flanneld, which would have to be repeated if the key were
  // deleted last.
  const withInvalidKey = store.leases.filter(({ subnets }) => subnets.length === 0);
  const withValidKey = store.leases.filter(({ subnets }) => subnets.length > 0);
  for (const lease of [...withInvalidKey, ...withValidKey])
    addFindings(lease, checkLease(lease, store));
  for (const [lease, finding] of checkLeasesForConflicts(store.leases))
    addFindings(lease, [finding]);
  return findingsByKey;
}

/**
 * Takes the findings about a lease that a plan overwrites or deletes, and keeps those that also require a restart of flanneld.
 * Replaces the fix of each with the instruction to restart flanneld.
 */
export function filterFindingsThatNeedRestart(findings: readonly Finding[]): Finding[] {
  return findings.flatMap((finding) => {
    if (!finding.restarts) return [];
    const fix = `After this change, restart flanneld ${RESTART_SCOPE_TEXT[finding.restarts]}.`;
    return [{ ...finding, fix }];
  });
}

/**
 * Creates the error for a lease that breaks flanneld.
 *
 * @param restarts the nodes on which flanneld must be restarted after the remediation
 */
function createFlanneldBreakingError(
  rule: RuleId,
  message: string,
  remediation: Advice | undefined,
  restarts: FlanneldRestartScope,
): Finding {
  if (remediation === undefined) return liveError(rule, undefined, message);
  const fix = advise`${remediation} Then restart flanneld ${RESTART_SCOPE_TEXT[restarts]}.`;
  return { ...liveError(rule, undefined, message, fix), restarts };
}

/**
 * Formats the shell-quoted argument that selects exactly this lease in `flannel-bigip remove`. It is the lease's name,
 * or its full key if the name could be mistaken for an option or for another lease's subnet.
 */
export function formatLeaseArgument({ name, stored }: StoredLease): string {
  const isUnambiguous = name !== '' && !name.startsWith('-') && parseSubnet(name) === null;
  return quoteShellWord(isUnambiguous ? name : stored.key);
}

function buildRemoveLeaseCommand(lease: StoredLease) {
  return citeCommand('remove', formatLeaseArgument(lease));
}

export function adviseOnLeftoverLease(lease: Lease): Advice {
  const remove = citeCommand('remove', quoteShellWord(lease.name), '--force');
  return advise`The lease ${lease.name}${formatPublicIpNote(lease)} may be left over from a host that is gone or has a new IP. It then expires within 24 hours, if it has a TTL. If no host has that IP, you can delete the lease now with ${remove}. Deleting a lease that is in use cuts off its host's pods.`;
}

function reportUnreadableKey(lease: StoredLease, store: DecodedSnapshot): Finding {
  const { api } = store.snapshot;
  const nested = lease.name === 'config' ? findNestedNetwork(store) : null;
  if (nested !== null) return liveError('key-unreadable', undefined, nested.message, nested.fix);

  const message = `The etcd key ${lease.name} is not a valid subnet lease. Because of this key, ${describeInvalidLeaseImpact(api)}.`;
  const remove = buildRemoveLeaseCommand(lease);
  const remediation = mayBeNestedConfig(lease, store)
    ? advise`Unless a flanneld uses the prefix ${store.snapshot.prefix}/subnets, run ${remove} to delete the key.`
    : advise`Run ${remove} to delete the key.`;
  // The impact in this message applies to flannel v0.12.0 to v0.28.9.
  const error = createFlanneldBreakingError('key-unreadable', message, remediation, 'every-node');
  const impact = api === 'v3' ? ' Deleting the key can stop pod traffic until that restart.' : '';
  return { ...error, fix: advise`${error.fix ?? ''}${impact}` };
}

function checkLease(lease: StoredLease, store: DecodedSnapshot): Finding[] {
  const { api } = store.snapshot;
  if (lease.subnets.length === 0) return [reportUnreadableKey(lease, store)];
  if (!isReadableLeaseValue(lease.value)) {
    const exceededLimit = describeLimitExceededByLease(lease);
    if (exceededLimit !== null) {
      const fix = 'Remove the fields that flannel does not use from the lease.';
      return [liveError('value-unreadable', undefined, exceededLimit, fix)];
    }
    const message = `Lease ${lease.name} is invalid: ${lease.value}. Because of this lease, ${describeInvalidLeaseImpact(api)}.`;
    const remediation = advise`Overwrite the lease, or run ${buildRemoveLeaseCommand(lease)} to delete it.`;
    // The impact in this message applies to flannel v0.12.0 to v0.28.9.
    return [
      createFlanneldBreakingError(
        'value-unreadable',
        message,
        remediation,
        getRestartScopeForInvalidValue(api),
      ),
    ];
  }

  // Without a config, the subfolder may hold a network of its own.
  if (lease.name.includes('/') && store.config !== null) return [reportLeaseInSubfolder(lease)];

  const findings = checkLeaseValue(lease, lease.value, store.config);
  if (lease.hasHostBits) {
    const message = `The subnet of lease ${lease.name} has host bits set, so the kernel rejects flannel's route to it.`;
    // flannel v0.12 and v0.20 pass the host bits on to the kernel, which rejects the route.
    findings.unshift(liveWarning('lease-host-bits', undefined, message));
  }
  if (store.config !== null) findings.push(...checkNodeAddresses([lease], store.config));
  findings.push(...checkAddressFamilies(lease, lease.value, store));
  return findings;
}

/** flanneld takes the subnet from the end of a key, so it applies the key's deletion or expiry to the real lease of that subnet too. */
function reportLeaseInSubfolder(lease: StoredLease): Finding {
  const message = `The lease ${lease.name} is in a subfolder of subnets/, probably because it was written with a wrong prefix. When it is deleted or expires, nodes may drop their routes to its subnet.`;
  const force = isNodeLease(lease) ? ['--force'] : [];
  const remove = citeCommand('remove', formatLeaseArgument(lease), ...force);
  const fix = advise`Run ${remove} to delete it. Then restart flanneld on every node. If a BIG-IP has no other lease, add it again.`;
  return { ...liveWarning('prefix-among-leases', undefined, message, fix), restarts: 'every-node' };
}

function checkLeaseValue(
  lease: StoredLease,
  value: LeaseValue,
  config: NetworkConfig | null,
): Finding[] {
  if (config !== null && value.backendType !== config.backendType.toLowerCase()) {
    return checkOtherBackend(lease, value.backendType, config);
  }

  const findings: Finding[] = [];
  for (const { family } of lease.subnets) {
    if (findByFamily(family, value.publicIPs)?.value) continue;
    const field = family === 4 ? 'PublicIP' : 'PublicIPv6';
    const message = `Lease ${lease.name} has no ${field}, so flannel creates an FDB entry without a destination.`;
    // flannel v0.12 and v0.20 cannot deliver traffic to a lease without a public IP.
    findings.push(liveWarning('lease-no-public-ip', undefined, message));
  }
  if (value.backendType === 'vxlan' && value.vtepMAC === null) {
    const message = `flannel ignores lease ${lease.name}, because it has no valid VtepMAC.`;
    // flannel v0.12 and v0.20 ignore a lease without a valid MAC.
    findings.push(liveWarning('lease-no-vtep-mac', undefined, message));
  }
  return findings;
}

/** Checks a lease whose `BackendType` is not the network's. flannel v0.12 and v0.20 ignore a lease of another backend. */
function checkOtherBackend(
  lease: StoredLease,
  backendType: string | null,
  config: NetworkConfig,
): Finding[] {
  const networkBackend = config.backendType.toLowerCase();
  // flanneld writes no `BackendType` with the backends udp and alloc. In a lease without TTL, another client may have omitted it.
  const isUdpNode = backendType === null && isNodeLease(lease);
  if (isUdpNode && ['udp', 'alloc'].includes(networkBackend)) return [];

  const leaseBackend = backendType ?? (isUdpNode ? 'udp' : 'not set');
  if (config.usesDefaultBackend) {
    const message = `The backend of lease ${lease.name} is ${leaseBackend}, and the network config's backend is ${describeBackend(config)}. A node ignores the lease unless it runs the lease's backend.`;
    const fix = backendType === 'vxlan' ? STATE_VXLAN_ADVICE : undefined;
    return [liveWarning('lease-other-backend', undefined, message, fix)];
  }

  const message = `flannel ignores lease ${lease.name}, because its backend is ${leaseBackend} and the network config's backend is ${networkBackend}.`;
  const fix = 'Restart flanneld on that node, so that it reads the current network config.';
  return [liveWarning('lease-other-backend', undefined, message, isUdpNode ? fix : undefined)];
}

/** Warns about a BIG-IP's lease that some nodes skip for its VNI. It is no drift, because the cluster need not have such nodes. */
export function reportWrongVni(bigipName: string, object: string, vni: number | null): Finding {
  const message = isOversizedLeaseVni(vni)
    ? `The lease of ${bigipName} has VNI ${vni}. Nodes with flannel v0.14 to v0.23 ignore a lease with a VNI above 65535, so they cannot reach ${bigipName}.`
    : `The lease of ${bigipName} does not have the network's VNI, which Windows nodes need.`;
  const fix = advise`Run ${citeWithSiteFile('apply', '--rewrite')} to correct the lease.`;
  return liveWarning('lease-no-vni', object, message, fix);
}

/** Checks that a lease is dual-stack if, and only if, the network config is. */
function checkAddressFamilies(
  lease: StoredLease,
  value: LeaseValue,
  store: DecodedSnapshot,
): Finding[] {
  const { config } = store;
  if (config === null) return [];

  // The hangs and crashes in the messages below apply to flannel v0.12.0 to v0.28.9.
  const rule = 'lease-family-mismatch';
  const isSingleStackLease = lease.subnets.length === 1;
  // A running node's lease gets no fix, because only that node's flanneld can change it.
  const fixIfReservation = (fix: string) => (isNodeLease(lease) ? undefined : fix);

  if (config.ipv6 === null || config.ipv4 === null) {
    if (isSingleStackLease) return [];
    if (store.snapshot.api === 'v2') {
      const message = `Lease ${lease.name} is dual-stack, but the network config is not. flannel uses only the lease's IPv4 subnet.`;
      return [liveWarning(rule, undefined, message)];
    }
    const message = `Lease ${lease.name} is dual-stack, but the network config is not. flannel v0.20 and later hangs on this lease and reads no further leases, even after a restart.`;
    return [
      createFlanneldBreakingError(
        rule,
        message,
        fixIfReservation('Delete the lease.'),
        'every-node',
      ),
    ];
  }

  const fix = fixIfReservation('Give the lease both IPv4 and IPv6 settings, or delete it.');
  if (isSingleStackLease) {
    const message = `Lease ${lease.name} is IPv4-only, but the network config is dual-stack. flanneld crashes on any node that needs a new subnet.`;
    return [liveError(rule, undefined, message, fix)];
  }
  if (value.vtepMACv6 !== null) return [];
  const message = `flannel ignores lease ${lease.name}, because it has an IPv6 subnet but no BackendV6Data.`;
  return [liveError(rule, undefined, message, fix)];
}

/** Finds a subnet of the BIG-IP that overlaps a node's lease. */
export function findBigipSubnetHeldByNode(
  nodeLease: Lease,
  { ipv4, ipv6 }: TunnelBigIp,
): Subnet | undefined {
  const bigipSubnets = ipv6 ? [ipv4.subnet, ipv6.subnet] : [ipv4.subnet];
  return bigipSubnets.find((bigipSubnet) =>
    nodeLease.subnets.some((subnet) => subnetsOverlap(subnet, bigipSubnet)),
  );
}

/** Reports nodes that use a subnet, public IP or VTEP MAC that the site file assigns to a BIG-IP. */
export function checkNodeConflictsWithBigips(
  site: Pick<Site, 'bigips'> & Partial<Pick<Site, 'network'>>,
  store: DecodedSnapshot,
): Finding[] {
  const nodeLeases = filterNodeLeases(store.leases, []);
  return vxlanBigips(site).flatMap((bigip) =>
    nodeLeases
      .filter((lease) => !isBigipLease(lease, bigip))
      .flatMap((lease) =>
        checkConflictsWithNodeLease(bigip, lease, store.config, site.network?.config),
      ),
  );
}

function checkConflictsWithNodeLease(
  bigip: TunnelBigIp,
  nodeLease: StoredLease,
  config: NetworkConfig | null,
  desiredConfig: NetworkConfig | undefined,
): Finding[] {
  const { ipv4, ipv6 } = bigip;
  const value = isReadableLeaseValue(nodeLease.value) ? nodeLease.value : null;
  const sharedSubnet = findBigipSubnetHeldByNode(nodeLease, bigip);
  const sharesPublicIP = hasBigipPublicIP(nodeLease, [bigip]);
  const sharedMac = [ipv4.vtepMAC, ipv6?.vtepMAC].find(
    (mac) => mac && (value?.vtepMAC === mac || value?.vtepMACv6 === mac),
  );
  // Return early, because building unused messages is too slow with thousands of nodes.
  if (!sharedSubnet && !sharesPublicIP && !sharedMac) return [];

  const nodeLabel = `the node with lease ${nodeLease.name}${formatPublicIpNote(nodeLease)}`;
  const toError = (rule: RuleId, message: string, fix: Advice): Finding => ({
    ...liveError(rule, nodeLease.stored.key, message, fix),
    about: bigip.name,
  });

  const findings: Finding[] = [];
  if (sharedSubnet) {
    const message = `Subnet ${formatSubnet(sharedSubnet)} of ${bigip.name} is already in use by ${nodeLabel}.`;
    // While the allocation range in etcd includes the node's subnet, a restart of flanneld gives the node that subnet again.
    const mustNarrowRange = config !== null && keepsSubnetOnRestart(nodeLease, config);
    const moveNode = mustNarrowRange
      ? advise`run ${citeCommand('apply')} to narrow the allocation range, drain the node, and restart its flanneld.`
      : 'drain the node and restart its flanneld.';
    const isNodeStaying = desiredConfig && keepsSubnetOnRestart(nodeLease, desiredConfig);
    const fix = isNodeStaying
      ? OTHER_SUBNET_FIX
      : advise`Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, ${moveNode} ${APPLY_AFTER_NODE_HAS_MOVED}`;
    // In all flannel versions, a running node keeps using its subnet until flanneld restarts.
    findings.push({ ...toError('subnet-held-by-node', message, fix), leavesOut: true });
  }
  if (sharesPublicIP) {
    const message = `${bigip.name} has the same public IP as ${nodeLabel}. That node's flanneld would take over or delete the BIG-IP's lease.`;
    // In all flannel versions, a starting flanneld takes over or deletes the lease that has its public IP.
    findings.push(
      toError(
        'public-ip-of-node',
        message,
        asSiteEdit("Set publicIP to the BIG-IP's own underlay self IP in the site file."),
      ),
    );
  }
  if (sharedMac) {
    const message = `${bigip.name} has the same VTEP MAC, ${sharedMac}, as ${nodeLabel}.`;
    // A shared MAC breaks the tunnel, because flannel's VXLAN backend maps each MAC to one public IP.
    findings.push(
      toError(
        'vtep-mac-of-node',
        message,
        asSiteEdit("Set the VTEP MAC in the site file to the MAC of the BIG-IP's tunnel."),
      ),
    );
  }
  return findings;
}

/**
 * Warns about nodes whose subnet does not fit the site file's network config. Such a node gets a different subnet when
 * its flanneld restarts.
 */
export function checkNodesFitConfig(store: DecodedSnapshot, site: Site): Finding[] {
  const { config } = site.network;
  return filterNodeLeases(store.leases, site.bigips)
    .filter((lease) => lease.subnets.length > 0 && !keepsSubnetOnRestart(lease, config))
    .map((lease) => {
      const message = `The node with lease ${lease.name}${formatPublicIpNote(lease)} will lose its subnet at its next reboot or flanneld restart, because the subnet does not fit the network config. Only the restart cuts off running pods, which keep their old IPs.`;
      // In all flannel versions, a starting flanneld replaces a lease that does not fit the network config.
      return liveWarning('node-outside-config', lease.stored.key, message);
    });
}

/** Names a lease, as in "10.244.5.0/24 (10.1.10.151)". */
export function describeLease(lease: Lease): string {
  return lease.subnets.map(formatSubnet).join(' with ') + formatPublicIpNote(lease);
}

function formatPublicIpNote(lease: Lease): string {
  const publicIP = findByFamily(4, leasePublicIPs(lease));
  return publicIP === null ? '' : ` (${addressToString(publicIP)})`;
}

/** Finds the permanent leases (reservations) that flannel can read and that belong to no BIG-IP in the site file. */
export function findReservationsNotInSiteFile(
  site: Site,
  leases: readonly StoredLease[],
): readonly StoredLease[] {
  return leases.filter(
    (lease) =>
      !isNodeLease(lease) &&
      isReadableLease(lease) &&
      !site.bigips.some((bigip) => hasReservationKey(lease, bigip)),
  );
}
