import { describeRestartPrice, UNKNOWN_CIS } from '../../../../../core/cis/restart.ts';
import { ipv4Subnet, type Lease } from '../../../../../core/flannel/lease.ts';
import { formatEtcdPrefix } from '../../../../../core/flannel/snapshot.ts';
import { parseSubnetEnv } from '../../../../../core/flannel/subnet-env.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import {
  advise,
  citeCommand,
  forFlanneldUnit,
  nameCommand,
} from '../../../../../core/model/advice.ts';
import type { ObservedState } from '../../../../../core/model/state.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { formatLeasePublicIP } from '../../../../../core/plan/nodes/match-nodes.ts';
import {
  hasOnlyStaticRoutes,
  hasPodRoutes,
  type Site,
  vxlanBigips,
} from '../../../../../core/site/site.ts';
import {
  formatSubnet,
  parseSubnet,
  type Subnet,
  subnetContains,
  subnetsOverlap,
} from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { listSectionCheckIds } from '../../check.ts';
import type { CheckContext, CheckContextWithLeases } from '../../check-context.ts';
import { BREAKS_CHECKS, failureOf, MAY_BREAK_LOCAL_NODE, type Report } from '../../findings.ts';
import { findFlanneldUnitName, pointToFlanneldLog } from '../../fixes/flanneld-unit.ts';
import { describeLeftoverUnit, hasReadLeftoverPrefix } from '../../fixes/leftover-unit.ts';
import { warnOfAnyRejectedDeclaration } from '../../fixes/rejected-declaration.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  createFlanneldStartupFix,
  LIST_FLANNEL_PODS_COMMAND,
  LIVE_RESTORE_ADVICE,
  NEW_SUBNET_IMPACT,
} from '../../fixes/remediation.ts';
import { adviseOnUnusedPrefix } from '../etcd/etcd-prefix.ts';
import { checkPodBridge } from './pod-bridge.ts';

const IPV6_FORWARDING = 'net.ipv6.conf.all.forwarding';

/** Checks the local node: the flanneld process, its lease, `subnet.env`, the pod bridge and IP forwarding. */
export function checkHost(node: HostNode, context: CheckContextWithLeases): void {
  const { site, leases, observed, report } = context;
  const newHolder = storesSubnetsInKubernetes(site) ? undefined : findNewSubnetHolder(node, leases);
  if (newHolder) {
    reportReallocatedSubnet(node, newHolder, report);
  } else {
    checkFlanneld(node, context);
    checkLocalNodeHasLease(node, observed, report);
  }
  checkSubnetEnv(node, site, report);
  checkPodBridge(node, report);
  checkIpForwarding(node, report);
}

/** Returns true if the host is not a flannel node: it has no lease, no flannel device, no `subnet.env` and no visible flanneld process. */
export function isOutsideCluster({ host, lease, publicIP }: HostNode): boolean {
  return (
    lease === undefined &&
    publicIP === null &&
    host.subnetEnv.text === null &&
    typeof host.flanneld === 'string'
  );
}

/** Reports that this host is not a node, or not yet, and skips the other host checks because their fixes apply only to nodes. */
export function reportNotANode(
  { host, deviceName }: HostNode,
  { site, observed, report }: Pick<CheckContext, 'site' | 'observed' | 'report'>,
): void {
  const unitName = findFlanneldUnitName(host, site);
  const hostAdvice = unitName
    ? pointToFlanneldLog(unitName)
    : 'Run this command on a node of the cluster.';
  const prefixAdvice = adviseOnLeasePrefix(observed);
  const summary = unitName ? 'flanneld has no lease on this host' : 'This host is not a node';
  report.problem('linux-node', {
    impact: BREAKS_CHECKS,
    message: unitName
      ? `${summary}, and ${deviceName} does not exist.`
      : `${summary} of this flannel network. No lease contains its IP, and ${deviceName} does not exist.`,
    advice: prefixAdvice === null ? hostAdvice : advise`${prefixAdvice}\n${hostAdvice}`,
  });
  const otherChecks = listSectionCheckIds('host').filter((id) => id !== 'linux-node');
  report.skip(otherChecks, {
    message: summary,
    causedBy: [failureOf(['linux-node'])],
  });
}

/** Returns null unless this host's lease may be missing only because `doctor` has read the wrong etcd prefix. */
function adviseOnLeasePrefix({ etcd }: ObservedState): string | null {
  if (etcd.state !== 'read') return null;
  const advice = adviseOnUnusedPrefix(etcd.value);
  const prefix = formatEtcdPrefix(etcd.value.keys.snapshot.prefix);
  return advice && `etcd has no network config under ${prefix}. ${advice}`;
}

/** Finds the lease that now holds this node's former subnet. flannel can reallocate it once the node has been offline for a day. */
function findNewSubnetHolder(
  { host, lease }: HostNode,
  leases: readonly Lease[],
): Lease | undefined {
  const formerSubnet = parseSubnet(parseSubnetEnv(host.subnetEnv.text ?? '').subnet ?? '');
  if (lease !== undefined || formerSubnet === null) return undefined;
  return leases.find(({ subnets }) =>
    subnets.some((subnet) => subnetsOverlap(subnet, formerSubnet)),
  );
}

/**
 * Reports that another lease has this node's former subnet. If that lease is known to be another node's, the fix deletes
 * `subnet.env`, because flannel v0.8 to v0.17 would otherwise reclaim that subnet at startup.
 */
function reportReallocatedSubnet({ host }: HostNode, newHolder: Lease, report: Report): void {
  const holderIP = formatLeasePublicIP(newHolder);
  if (holderIP === null) {
    const message = `Lease ${newHolder.name} has the subnet in ${host.subnetEnv.path}, but no readable public IP. It may be this node's own lease.`;
    const advice = advise`Keep that file, and repair the lease before flanneld restarts. Otherwise, this node may get a new subnet. To see what is wrong with the lease, run ${citeCommand('doctor', '--only', 'etcd')}.`;
    report.problem('linux-node', { message, advice, impact: MAY_BREAK_LOCAL_NODE });
    report.skip('linux-flanneld', { message: 'Requires a readable lease for this node' });
    return;
  }
  report.problem('linux-node', {
    message: `This node has no lease. Its former subnet ${newHolder.name} is now allocated to ${holderIP}.`,
    remediation: createFlanneldRestartFix([`rm ${quoteShellWord(host.subnetEnv.path)}`]),
    advice: `Then restart Docker or the CNI plugin and recreate the pods, because the node gets a new subnet. ${LIVE_RESTORE_ADVICE}`,
    impact: MAY_BREAK_LOCAL_NODE,
  });
  report.problem('linux-flanneld', {
    message: 'flanneld must be restarted to get a new lease',
    causedBy: [failureOf(['linux-node'])],
    impact: MAY_BREAK_LOCAL_NODE,
  });
}

function checkFlanneld(node: HostNode, context: CheckContext): void {
  const { report } = context;
  const { flanneld } = node.host;
  if (flanneld === 'unseen') {
    report.skip(
      'linux-flanneld',
      "The host's processes are not visible from here, or `ps` cannot list them",
    );
  } else if (flanneld === 'stopped') {
    reportStoppedFlanneld(node, context);
  } else if (flanneld.complaint !== null) {
    reportFlanneldLogError(flanneld.complaint, report);
  }
}

function reportStoppedFlanneld(node: HostNode, context: CheckContext): void {
  const { site, report } = context;
  if (storesSubnetsInKubernetes(site)) {
    report.warn('linux-flanneld', {
      message:
        'flanneld is not running, so this node will not learn about new nodes. This is expected on k3s, which embeds flannel.',
      advice: `Unless this is k3s, check the flannel pod:\n  ${LIST_FLANNEL_PODS_COMMAND}`,
    });
    return;
  }

  report.problem('linux-flanneld', {
    message:
      'flanneld is not running. This node does not renew its lease or learn about new nodes.',
    remediation: {
      ...createFlanneldStartupFix({ verb: 'start' }),
      interrupts: describeNewMacImpact(node, context) ?? 'nothing',
    },
    advice: forFlanneldUnit(
      (unit) =>
        `If Docker and the kubelet have stopped with flanneld, start them too. If flanneld stops again, run \`journalctl -u ${unit}\` to see why.`,
    ),
    impact: MAY_BREAK_LOCAL_NODE,
  });
}

/** flanneld keeps the MAC of an existing device, but gives a new device a random one. Returns null if no BIG-IP can be affected. */
function describeNewMacImpact(
  { device, deviceName }: HostNode,
  context: CheckContext,
): string | null {
  const { site } = context;
  if (device !== undefined || hasOnlyStaticRoutes(site)) return null;

  const bigips = vxlanBigips(site);
  const impact = `flanneld creates ${deviceName} again, so its MAC may change unless it is pinned. The BIG-IP then cannot reach this node's pods until you`;
  if (bigips.length > 0 && bigips.every(hasPodRoutes))
    return `${impact} run ${nameCommand('apply')}, or until watch updates its entries.`;
  const annotate = nameCommand('apply', '--only nodes', '--kubeconfig FILE');
  return `${impact} update the Node's annotations, and then restart CIS. To update them, run ${annotate} with access to etcd. ${describeRestartPrice(UNKNOWN_CIS)}${warnOfAnyRejectedDeclaration(context)}`;
}

function reportFlanneldLogError(logLine: string, report: Report): void {
  if (!/fetch network config/i.test(logLine)) {
    report.problem('linux-flanneld', {
      message:
        'flanneld has stopped receiving changes from etcd. It ignores new leases until it is restarted.',
      found: `repeated log entry: ${logLine}`,
      remediation: createFlanneldRestartFix([]),
      impact: MAY_BREAK_LOCAL_NODE,
    });
    return;
  }

  const message = 'flanneld cannot find a network config and is waiting for one.';
  report.problem('linux-flanneld', {
    message,
    causedBy: [failureOf(['etcd-config'])],
    found: logLine,
    advice:
      "flanneld and flannel-bigip use different etcd clusters, prefixes or API versions. Compare flanneld's --etcd-endpoints and --etcd-prefix with those that doctor uses. flannel v0.17 and earlier use etcd v2, and later releases use v3.",
    impact: MAY_BREAK_LOCAL_NODE,
  });
}

function checkLocalNodeHasLease(
  { lease, publicIP, deviceName }: HostNode,
  observed: ObservedState,
  report: Report,
): void {
  if (lease !== undefined) {
    const unitNote = observed.leftoverUnit
      ? `. ${describeLeftoverUnit(observed.leftoverUnit)}`
      : '';
    report.pass('linux-node', `This host is node ${publicIP} with lease ${lease.name}${unitNote}`);
    return;
  }

  // A restart cannot help if the prefix has no network config, because flanneld acquires no lease there.
  const prefixAdvice = adviseOnLeasePrefix(observed);
  const missingLeaseMessage =
    prefixAdvice === null
      ? `This node (${publicIP}) has no lease, so other nodes and the BIG-IP cannot reach its pods.`
      : `This node (${publicIP}) has no lease under the checked prefix.`;
  const message =
    publicIP === null
      ? `flanneld is running, but no lease contains an IP of this host, and ${deviceName} does not exist.`
      : missingLeaseMessage;
  const advice = forFlanneldUnit(
    (unit) => `If the restart does not help, run \`journalctl -u ${unit}\` to see why.`,
    "If the restart does not help, see flanneld's output.",
  );
  const restartFix = {
    remediation: addImpact(createFlanneldRestartFix([]), NEW_SUBNET_IMPACT),
    advice,
  };
  const cause = failureOf(['linux-flanneld']);
  report.problem('linux-node', {
    message: hasReadLeftoverPrefix(observed)
      ? 'This node has no lease under the checked prefix, but its flanneld uses another prefix.'
      : message,
    ...(prefixAdvice === null ? restartFix : { advice: prefixAdvice }),
    impact: MAY_BREAK_LOCAL_NODE,
    causedBy: [cause],
  });
}

function checkSubnetEnv({ host, lease, device }: HostNode, site: Site, report: Report): void {
  const { path, text } = host.subnetEnv;
  if (text === null) {
    report.skip(
      'linux-subnet-env',
      host.isRoot ? `${path} does not exist` : `${path} does not exist, or only root can read it`,
    );
    return;
  }

  const { subnet: subnetText, mtu, dockerBridgeAddress } = parseSubnetEnv(text);
  const fileSubnet = subnetText === null ? null : parseSubnet(subnetText);
  const conflictingBigip =
    fileSubnet && vxlanBigips(site).find(({ ipv4 }) => subnetsOverlap(ipv4.subnet, fileSubnet));
  const leasedSubnet = ipv4Subnet(lease);
  const expected = leasedSubnet ? `FLANNEL_SUBNET within ${formatSubnet(leasedSubnet)}` : undefined;

  if (conflictingBigip) {
    report.problem('linux-subnet-env', {
      message: `${path} contains the subnet of ${conflictingBigip.name}. At startup, flanneld v0.17 and earlier take over or delete that BIG-IP's lease.`,
      expected,
      found: `FLANNEL_SUBNET=${subnetText}`,
      remediation: createFlanneldRestartFix([`rm ${quoteShellWord(path)}`]),
      rule: 'subnet-held-by-node',
      impact: MAY_BREAK_LOCAL_NODE,
    });
  } else if (leasedSubnet && fileSubnet && !subnetContains(leasedSubnet, fileSubnet)) {
    report.problem('linux-subnet-env', {
      message: `The subnet in ${path} does not match this node's lease. Pods get IPs that are not routed to this node.`,
      expected,
      found: `FLANNEL_SUBNET=${subnetText}`,
      remediation: createFlanneldRestartFix([]),
      advice: `Then restart Docker or the CNI plugin so that it rereads the file, and recreate the pods. ${LIVE_RESTORE_ADVICE}`,
      impact: MAY_BREAK_LOCAL_NODE,
    });
  } else if (mtu !== null && device && mtu > device.mtu) {
    report.warn('linux-subnet-env', {
      message: `The pod MTU in ${path} is larger than the MTU of ${device.name}.`,
      expected: `FLANNEL_MTU=${device.mtu}`,
      found: `FLANNEL_MTU=${mtu}`,
      needsNoLease: true,
      remediation: createFlanneldRestartFix([]),
    });
  } else if (leasedSubnet === null) {
    report.skip('linux-subnet-env', 'This node has no IPv4 lease to compare with subnet.env');
  } else if (fileSubnet === null) {
    checkDockerOptions(path, dockerBridgeAddress, leasedSubnet, report);
  } else {
    report.pass('linux-subnet-env', `${path} matches the lease`);
  }
}

/** A difference is only a warning, because Docker may not read this file, and pods may not use its bridge. */
function checkDockerOptions(
  path: string,
  bridgeAddress: string | null,
  leasedSubnet: Subnet,
  report: Report,
): void {
  const bridgeSubnet = parseSubnet(bridgeAddress ?? '');
  if (bridgeSubnet === null) {
    report.skip('linux-subnet-env', `${path} has no subnet in FLANNEL_SUBNET or DOCKER_OPT_BIP`);
  } else if (subnetContains(leasedSubnet, bridgeSubnet)) {
    report.pass('linux-subnet-env', `DOCKER_OPT_BIP in ${path} matches the lease`);
  } else {
    report.warn('linux-subnet-env', {
      message: `DOCKER_OPT_BIP in ${path} does not match this node's lease. If Docker starts with that option, its containers get IPs that are not routed to this node.`,
      expected: `--bip within ${formatSubnet(leasedSubnet)}`,
      found: `--bip=${bridgeAddress}`,
      advice:
        "Check that flanneld's unit runs mk-docker-opts.sh after each start, so that the file is current before Docker starts.",
    });
  }
}

function checkIpForwarding({ host: { forwarding }, config }: HostNode, report: Report): void {
  const disabledSysctls = [
    ...(config.ipv4 && forwarding.ipv4 === false ? ['net.ipv4.ip_forward'] : []),
    ...(config.ipv6 && forwarding.ipv6 === false ? [IPV6_FORWARDING] : []),
  ];
  const isUnknown =
    (config.ipv4 && forwarding.ipv4 === null) || (config.ipv6 && forwarding.ipv6 === null);
  if (disabledSysctls.length === 0) {
    if (isUnknown) report.skip('linux-ip-forward', 'Cannot read the IP forwarding setting');
    report.pass('linux-ip-forward', 'IP forwarding is enabled');
    return;
  }

  const ipv6Impact = disabledSysctls.includes(IPV6_FORWARDING)
    ? ' It loses an IPv6 default route from router advertisements, unless that interface has accept_ra=2.'
    : '';
  report.problem('linux-ip-forward', {
    message:
      'IP forwarding is disabled, so the node does not forward packets between pods and the tunnel.',
    found: disabledSysctls.map((name) => `${name} = 0`).join(', '),
    remediation: {
      commands: disabledSysctls.map((name) => `sysctl -w ${quoteShellWord(name)}=1`),
      interrupts: `The node then routes between all its interfaces, as far as its firewall allows.${ipv6Impact}`,
    },
    advice: 'Also add the setting to /etc/sysctl.d/, so that it survives a reboot.',
    impact: MAY_BREAK_LOCAL_NODE,
  });
}
