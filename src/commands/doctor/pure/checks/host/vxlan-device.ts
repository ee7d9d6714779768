import { effectiveVxlanPort } from '../../../../../core/flannel/compare-config.ts';
import {
  isReleaseAtLeast,
  parseFlannelRelease,
} from '../../../../../core/flannel/flannel-release.ts';
import { getLeaseVtepMac, ipv4Subnet } from '../../../../../core/flannel/lease.ts';
import { citeCommand } from '../../../../../core/model/advice.ts';
import {
  findIpv4Address,
  findLink,
  findLinkWithAddress,
  type HostState,
  type Link,
} from '../../../../../core/model/host.ts';
import {
  type HostNode,
  listHostUnderlayAddresses,
  writesOnlyFdbEntries,
} from '../../../../../core/plan/host/host-node.ts';
import { formatAddress } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import type { Remediation } from '../../check.ts';
import type { Report } from '../../findings.ts';
import { type CheckDetails, MAY_BREAK_LOCAL_NODE } from '../../findings.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  createFlanneldStartupFix,
  createFlanneldStopFix,
  createNonDisruptiveFix,
} from '../../fixes/remediation.ts';

const REPAIR_COMMAND = citeCommand('node repair');

const DEVICE_REPLACEMENT_IMPACT =
  "This node's pods are cut off until flanneld is back, and then from any node or BIG-IP that keeps the old settings.";

/** VXLAN over IPv4 adds this many bytes to each packet (RFC 7348). */
const VXLAN_OVERHEAD_BYTES = 50;

/** Checks the local node's VXLAN device, such as `flannel.1`, against the site file and the node's lease. */
export function checkVxlanDevice(node: HostNode, report: Report): void {
  const { device, deviceName, config } = node;
  for (const problem of findVxlanDeviceProblems(node))
    report.problem('linux-device', { ...problem, impact: MAY_BREAK_LOCAL_NODE });

  const settings = `VNI ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)}, MAC ${device?.mac}`;
  report.pass('linux-device', `${deviceName} is up: ${settings}`);
}

export function findVxlanDeviceProblems(node: HostNode): CheckDetails[] {
  const { host, device, deviceName: name, config, lease } = node;
  const problems: CheckDetails[] = [];
  const fail = (message: string, expected: string, found: string, remediation: Remediation) =>
    problems.push({ message, expected, found, remediation });

  if (device === undefined) {
    const otherDevices = host.links.filter(isFlannelDevice);
    const current = otherDevices.map((link) => link.name).join(', ') || 'no flannel device';
    const reason =
      otherDevices.length > 0
        ? 'flanneld uses a different VNI.'
        : 'Pod traffic cannot leave this node.';
    fail(
      `The VXLAN device ${name} does not exist. ${reason}`,
      name,
      current,
      suggestRecreatingDevice(node),
    );
    return problems;
  }

  const { vxlan, isUp } = device;
  const { vni } = config.vxlan;
  const port = effectiveVxlanPort(config);
  if (
    vxlan === null ||
    vxlan.vni !== vni ||
    vxlan.port !== port ||
    !usesHostAddress(host, device)
  ) {
    const current =
      vxlan && `VNI ${vxlan.vni}, UDP port ${vxlan.port}, local address ${vxlan.local}`;
    const desired = `VNI ${vni}, UDP port ${port}, local address ${node.publicIP}`;
    const message = `The VXLAN settings of ${name} do not match the rest of the flannel network.`;
    fail(message, desired, current ?? 'no VXLAN device', suggestRecreatingDevice(node));
    return problems;
  }

  const leaseMac = lease ? getLeaseVtepMac(lease) : null;
  const subnet = ipv4Subnet(lease);
  if (leaseMac !== null && leaseMac !== device.mac) {
    const message = `The MAC of ${name} does not match this node's lease, so the device drops incoming packets.`;
    // The repair must follow, because the kernel flushes a device's ARP entries when its MAC changes.
    const setMacCommand = `ip link set dev ${name} address ${leaseMac} up`;
    problems.push({
      message,
      expected: leaseMac,
      found: device.mac,
      remediation: createFlanneldStartupFix(setMacCommand, REPAIR_COMMAND),
      advice: `Do not run these commands if another node also has the address ${node.publicIP}, as on Vagrant. The lease then has that node's MAC. Instead, start flanneld on each node with --iface set to an IP that only that node has.`,
    });
  } else if (!isUp) {
    const message = `${name} is down, so the kernel has removed its routes.`;
    fail(
      message,
      'up',
      'down',
      createFlanneldStartupFix(`ip link set dev ${name} up`, REPAIR_COMMAND),
    );
  } else if (!findIpv4Address(device) && subnet) {
    const message = `${name} has no IPv4 address. The kernel removes a device's routes when its last IPv4 address is deleted.`;
    fail(message, formatAddress(4, subnet.base), 'none', suggestRestoringAddress(node));
  }

  return [...problems, ...findMtuProblem(device, findLink(host, vxlan.underlay ?? ''))];
}

/** `node repair` does not restore the address of flannel before v0.9, whose prefix length depends on the release. */
function suggestRestoringAddress(node: HostNode): Remediation {
  if (writesOnlyFdbEntries(node)) return createFlanneldRestartFix([]);
  return createFlanneldStartupFix(REPAIR_COMMAND);
}

function findMtuProblem({ name, mtu }: Link, underlay: Link | undefined): CheckDetails[] {
  if (underlay === undefined) return [];
  const maxMtu = underlay.mtu - VXLAN_OVERHEAD_BYTES;
  if (mtu <= maxMtu) return [];

  const problem: CheckDetails = {
    message: `The MTU of ${name} is too large for the underlying interface ${underlay.name}, so large packets are dropped.`,
    expected: `at most ${maxMtu}`,
    found: `${mtu}`,
    remediation: createNonDisruptiveFix(`ip link set dev ${name} mtu ${maxMtu}`),
    needsNoLease: true,
  };
  return [problem];
}

/**
 * Returns whether the VXLAN device's source address is assigned to this host. The public IP in the
 * node's lease cannot serve for this comparison, because it differs behind NAT.
 */
function usesHostAddress(host: HostState, { vxlan }: Link): boolean {
  return vxlan?.local != null && listHostUnderlayAddresses(host).includes(vxlan.local);
}

/**
 * Suggests recreating the VXLAN device manually with the MAC that other nodes already know. flanneld
 * reuses an existing device, but gives a new one a new MAC.
 */
function suggestRecreatingDevice(node: HostNode): Remediation {
  const { host, deviceName: name, device, lease, config, publicIP } = node;
  const leaseMac = lease ? getLeaseVtepMac(lease) : null;
  const localIP = device && usesHostAddress(host, device) ? device.vxlan?.local : publicIP;
  const underlay = findLinkWithAddress(host, localIP);

  const commands: string[] = [];
  if (device !== undefined) commands.push(`ip link del ${name}`);
  if (leaseMac && underlay) {
    const gbpOption = config.vxlan.gbp ? ' gbp' : '';
    commands.push(
      `ip link add ${name} address ${leaseMac} type vxlan id ${config.vxlan.vni} local ${localIP} dev ${quoteShellWord(underlay.name)} dstport ${effectiveVxlanPort(config)} nolearning${gbpOption}`,
    );
  }
  const fix = needsFlanneldStop(host)
    ? createFlanneldStopFix(commands, host.unitsBoundToFlanneld)
    : createFlanneldRestartFix(commands);
  // A device with other settings still works if the other nodes have them too.
  return host.links.some(isFlannelDevice) ? addImpact(fix, DEVICE_REPLACEMENT_IMPACT) : fix;
}

function isFlannelDevice({ name }: Link): boolean {
  return /^flannel\.\d+$/.test(name);
}

/** From v0.27.4, a running flanneld recreates a deleted device immediately. Only a service can be stopped, and a pod cannot. */
function needsFlanneldStop({ flanneld }: HostState): boolean {
  if (typeof flanneld === 'string') return true;
  if (flanneld.isPod) return false;
  const release = parseFlannelRelease(flanneld.release ?? '');
  return release === null || isReleaseAtLeast(release, 27, 4);
}
