/**
 * Explains why the local node dropped the test packets of `doctor`, from the kernel's routes and
 * counters. Each `explain` function returns null if its cause does not apply.
 */
import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import type {
  ChainPosition,
  DropRule,
  NftChain,
  PacketDrops,
  PacketTrace,
} from '../../../../core/model/host.ts';
import { formatKernelRoute } from '../../../../core/plan/host/compare-entries.ts';
import {
  buildMissingNetworkRouteCommand,
  type HostNode,
} from '../../../../core/plan/host/host-node.ts';
import { formatSubnet, parseSubnet } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { CheckId, Remediation } from '../check.ts';
import { DOCKER_BRIDGE } from '../checks/host/pod-bridge.ts';
import type { CheckDetails, Report } from '../findings.ts';
import {
  adviseOnDockerDrop,
  describeFirewallFix,
  describeOpenPortEffect,
  type FirewallCommand,
  FORWARDING_EFFECT,
  TRUSTED_ZONE_EFFECT,
} from '../fixes/firewall-fix.ts';

/** A cause of packet loss, with the id of the check that reports it. */
export interface DropCause extends CheckDetails {
  readonly id: CheckId;
}

const ALLOW_BIGIP_ADVICE =
  'Allow traffic from the BIG-IP in the configuration that created the drop rule, such as a NetworkPolicy.';

/** Detects that packets to a pod or BIG-IP bypass flanneld's route, because an `ip rule` or another route takes precedence. */
export function explainWrongRoute(
  { route, to: destination }: PacketTrace,
  node: HostNode,
): DropCause | null {
  const { host, deviceName, config } = node;
  // With DirectRouting, flanneld's routes are expected to bypass the VXLAN device.
  if (config.vxlan.directRouting) return null;
  if (typeof route !== 'string' && route.dev === deviceName) return null;
  if (route === '' || host.unreadTables?.includes('route')) return null;
  // Without flanneld's route, the packets rightly take another one, such as the default route.
  if (buildMissingNetworkRouteCommand(node) !== null) return null;

  // For a blackhole or unreachable route, the kernel's lookup returns only an error, so find that
  // route in the routing table.
  const usedRoute =
    typeof route === 'string'
      ? host.routes.find(
          ({ dst, type }) => type !== 'unicast' && doesPrefixCoverAddress(dst, destination),
        )
      : route;
  const isPolicyRule =
    usedRoute === undefined || ('table' in usedRoute && usedRoute.table !== null);
  const routeText = usedRoute ? formatKernelRoute(usedRoute) : String(route);
  const clusterCidr = config.ipv4 ? formatSubnet(config.ipv4.network) : '';
  return {
    id: 'linux-route',
    message: `Packets to ${destination} bypass the route that flanneld installed.`,
    found: isPolicyRule ? `${routeText} (selected by an ip rule)` : routeText,
    remediation: isPolicyRule
      ? {
          commands: [`ip rule add to ${clusterCidr} lookup main priority 1`],
          interrupts: `All traffic to ${clusterCidr} then bypasses the other ip rules, such as those of a VPN.`,
        }
      : {
          commands: [`ip route del ${routeText}`],
          interrupts:
            'Other traffic that uses this route will take the next matching route, or be dropped if there is none.',
        },
    advice:
      'Also change the configuration that created the conflicting route or rule, so that it is not recreated.',
  };
}

function doesPrefixCoverAddress(prefix: string, address: string): boolean {
  return isAddressInSubnet(address, parseSubnet(prefix.includes('/') ? prefix : `${prefix}/32`));
}

/**
 * Detects that iptables or nftables on the local node dropped the test pings to a BIG-IP, or their
 * replies.
 *
 * @param hasKernelEntries true if the kernel has the route and FDB entry that it needs to send
 * @param isOnlyForwardingBroken true if pings from the node get replies, while pings from a pod do not
 */
export function explainLocalDrop(
  trace: PacketTrace,
  node: HostNode,
  hasKernelEntries: boolean,
  isOnlyForwardingBroken: boolean,
): DropCause | null {
  if (isOnlyForwardingBroken) return explainForwardDrop(trace, node);
  if (trace.droppedBy?.length) return describeIptablesDrop(trace.droppedBy, node, [], false);

  const isDroppedOnOutput = hasKernelEntries && trace.moved.unsent >= (trace.pings[0]?.sent ?? 0);
  if (!isDroppedOnOutput) return null;
  const chains = trace.nftChains.filter(({ hook }) => hook === 'output');
  return describeNftablesDrop(
    chains,
    buildAcceptVxlanCommands(chains, node),
    suggestCalicoPolicy(node),
  );
}

/**
 * Detects a packet filter that dropped forwarded packets. It prefers an iptables rule whose counter
 * increased, and otherwise suspects the forward chains of nftables.
 *
 * @param bigipAddresses the BIG-IP's self IPs, if they are outside the cluster CIDR
 */
export function explainForwardDrop(
  { droppedBy, nftChains }: PacketDrops,
  node: HostNode,
  bigipAddresses: readonly string[] = [],
): DropCause | null {
  // Forwarded packets never traverse the INPUT chain.
  const rules = droppedBy?.filter((rule) =>
    listBuiltInChainPositions(rule).some(({ chain }) => chain !== 'INPUT'),
  );
  if (rules?.length) return describeIptablesDrop(rules, node, bigipAddresses, true);

  const chains = nftChains.filter(({ hook }) => hook === 'forward');
  const flows = listRequiredFlows(node, bigipAddresses);
  const sourceOptions = new Set(flows.map(([from]) => `--add-source=${from}`));
  const commands = chains
    .filter(({ name }) => !isCalicoChain(name))
    .flatMap(({ name }) =>
      isFirewalldChain(name)
        ? {
            line: `firewall-cmd --zone=trusted ${[...sourceOptions].join(' ')}`,
            effect: TRUSTED_ZONE_EFFECT,
          }
        : flows.map(([from, to]) => ({
            line: `nft insert rule ${quoteChainName(name)} ip saddr ${from} ip daddr ${to} accept`,
            effect: FORWARDING_EFFECT,
          })),
    );
  return describeNftablesDrop(chains, commands, ALLOW_BIGIP_ADVICE);
}

/**
 * Detects that nftables dropped the BIG-IP's replies on input. nftables rules have no counters by
 * default, so this relies on the kernel's count of packets that arrived but were not delivered.
 */
export function explainInputDrop(
  { moved: counters, nftChains, pings }: PacketTrace,
  bigipName: string,
  node: HostNode,
): DropCause | null {
  const { filtered = Number.POSITIVE_INFINITY } = counters;
  if (filtered < (pings[0]?.sent ?? 0)) return null;

  const chains = nftChains.filter(({ hook }) => hook === 'input');
  const commands = buildAcceptVxlanCommands(chains, node);
  const cause = describeNftablesDrop(chains, commands, suggestCalicoPolicy(node));
  const message = `Replies from ${bigipName} reach this host, but nftables drops them.`;
  return cause && { ...cause, message };
}

function describeNftablesDrop(
  chains: readonly NftChain[],
  commands: readonly FirewallCommand[],
  adviceWithoutCommands: string,
): DropCause | null {
  if (chains.length === 0) return null;
  return {
    id: 'linux-packet-filter',
    message: 'nftables drops packets between pods and BIG-IPs.',
    found: chains.map(({ name }) => name).join(', '),
    ...describeFirewallFix(commands, adviceWithoutCommands),
  };
}

/** Returns whether Calico manages a chain. Calico reverts changes to its chains, so `doctor` suggests no commands for them. */
function isCalicoChain(chain: string): boolean {
  return /^(cali-|ip calico )/.test(chain);
}

function suggestCalicoPolicy({ config }: HostNode): string {
  return `Allow inbound UDP port ${effectiveVxlanPort(config)} with a Calico GlobalNetworkPolicy. Calico overrides rules that are added with iptables or nft.`;
}

/**
 * Returns whether firewalld manages a chain. Since RHEL 9.5, firewalld locks its nftables table, so a fix must use `firewall-cmd` instead
 * of `nft`.
 */
function isFirewalldChain(chain: string): boolean {
  return chain.startsWith('inet firewalld ');
}

/** Lists the flows that a packet filter must forward: between pods, and between pods and the BIG-IP in both directions. */
function listRequiredFlows(
  { config }: HostNode,
  bigipAddresses: readonly string[],
): [from: string, to: string][] {
  const clusterCidr = config.ipv4 ? formatSubnet(config.ipv4.network) : '';
  const bigipFlows = bigipAddresses.flatMap((address): [string, string][] => [
    [address, clusterCidr],
    [clusterCidr, address],
  ]);
  return [[clusterCidr, clusterCidr], ...bigipFlows];
}

function describeIptablesDrop(
  rules: readonly DropRule[],
  node: HostNode,
  bigipAddresses: readonly string[],
  isOnlyForwardingBroken: boolean,
): DropCause {
  const commands = rules.flatMap((rule) =>
    buildIptablesAcceptCommands(rule, node, bigipAddresses, isOnlyForwardingBroken),
  );
  const isDroppedOnInput =
    !isOnlyForwardingBroken &&
    rules.some((rule) => listBuiltInChainPositions(rule).some(({ chain }) => chain === 'INPUT'));
  const adviceWithoutCommands = isDroppedOnInput
    ? suggestCalicoPolicy(node)
    : adviseOnDropInOtherChain(rules, node, bigipAddresses);
  return {
    id: 'linux-packet-filter',
    message: 'iptables drops packets between pods and BIG-IPs.',
    found: rules
      .map(({ tool, rule, packets }) => `${tool}: ${rule} (${packets} packets)`)
      .join('; '),
    ...describeFirewallFix(commands, adviceWithoutCommands),
  };
}

/** Docker rewrites its own chains, and keeps DOCKER-USER for an administrator's rules. */
function adviseOnDropInOtherChain(
  rules: readonly DropRule[],
  node: HostNode,
  bigipAddresses: readonly string[],
): string {
  const dockerRule = rules.find(isDockerRule);
  if (dockerRule === undefined) return ALLOW_BIGIP_ADVICE;

  const commands = listRequiredFlows(node, bigipAddresses).map(
    ([from, to]) => `${dockerRule.tool} -I DOCKER-USER -s ${from} -d ${to} -j ACCEPT`,
  );
  return adviseOnDockerDrop(commands);
}

/** Docker's rules in the raw table have no chain of their own. They drop what reaches a container from outside its bridge. */
function isDockerRule({ table, chain, rule }: DropRule): boolean {
  return chain === 'DOCKER' || (table === 'raw' && rule.includes(` ! -i ${DOCKER_BRIDGE} `));
}

/** Lists the rules in built-in iptables chains, such as FORWARD, that lead to the dropping rule. That may be the dropping rule itself. */
function listBuiltInChainPositions({ chain, number, entries }: DropRule): readonly ChainPosition[] {
  return entries ?? [{ chain, number }];
}

/**
 * Builds iptables commands that insert an ACCEPT rule directly before the dropping rule, so that earlier rules still apply. There is no
 * command for forwarded traffic that a custom chain drops, because that chain may implement a NetworkPolicy.
 */
function buildIptablesAcceptCommands(
  rule: DropRule,
  node: HostNode,
  bigipAddresses: readonly string[],
  isOnlyForwardingBroken: boolean,
): FirewallCommand[] {
  if (isCalicoChain(rule.chain)) return [];

  const port = effectiveVxlanPort(node.config);
  const { tool, table } = rule;
  const tableOption = table === 'filter' ? '' : ` -t ${table}`;
  return listBuiltInChainPositions(rule).flatMap(({ chain, number }) => {
    const position = number === null ? `-A ${chain}` : `-I ${chain} ${number}`;
    const command = `${tool}${tableOption} ${position}`;
    if (chain === 'FORWARD' && rule.chain === chain) {
      return listRequiredFlows(node, bigipAddresses).map(([from, to]) => ({
        line: `${command} -s ${from} -d ${to} -j ACCEPT`,
        effect: FORWARDING_EFFECT,
      }));
    }
    if (isOnlyForwardingBroken || !['INPUT', 'OUTPUT'].includes(chain)) return [];
    return {
      line: `${command} -p udp --dport ${port} -j ACCEPT`,
      effect: describeOpenPortEffect(port, chain === 'INPUT'),
      opensTunnel: true,
    };
  });
}

/** An nftables chain is named by three words: its family, its table and its own name. */
function quoteChainName(name: string): string {
  return name.split(' ').map(quoteShellWord).join(' ');
}

/** Builds commands that open the VXLAN port in nftables input or output chains. */
function buildAcceptVxlanCommands(
  chains: readonly NftChain[],
  { config }: HostNode,
): FirewallCommand[] {
  const port = effectiveVxlanPort(config);
  return chains
    .filter(({ name }) => !isCalicoChain(name))
    .map(({ name, hook }) => ({
      line:
        isFirewalldChain(name) && hook === 'input'
          ? `firewall-cmd --add-port=${port}/udp`
          : `nft insert rule ${quoteChainName(name)} udp dport ${port} accept`,
      effect: describeOpenPortEffect(port, hook === 'input'),
      opensTunnel: true,
    }));
}

/** Detects that strict reverse path filtering dropped replies, because the route to their source uses a different interface. */
export function explainRpFilterDrop(
  { moved: counters, pings }: PacketTrace,
  { device }: HostNode,
): DropCause | null {
  const sent = pings[0]?.sent ?? 0;
  if (sent === 0 || counters.misrouted < sent) return null;

  const interfaceName = counters.received >= sent ? device?.name : device?.vxlan?.underlay;
  if (interfaceName === undefined || interfaceName === null) return null;
  return {
    id: 'linux-rp-filter',
    message: `Reverse path filtering (rp_filter) on ${interfaceName} drops replies, because the route to their source uses another interface.`,
    found: `${counters.misrouted} packets dropped during the test`,
    remediation: createLooseRpFilterFix(interfaceName),
    advice:
      'Also add the setting to /etc/sysctl.d/, so that it survives a reboot. Alternatively, correct the route to the source address.',
  };
}

/**
 * Creates the fix that sets an interface's `rp_filter` to 2 (loose). The setting for `all` cannot override that, because Linux uses the
 * higher of the two values. See ip-sysctl.rst.
 */
function createLooseRpFilterFix(interfaceName: string): Remediation {
  const sysctlName = quoteShellWord(interfaceName.replaceAll('.', '/'));
  return {
    commands: [`sysctl -w net.ipv4.conf.${sysctlName}.rp_filter=2`],
    interrupts: `No traffic is interrupted, but ${interfaceName} then accepts any source address that has a route, even a spoofed one.`,
  };
}

/**
 * Warns about strict reverse path filtering on the flannel device. It drops client traffic that the
 * BIG-IP forwards without SNAT, which a ping from the node cannot reveal.
 */
export function checkStrictRpFilter({ host, deviceName }: HostNode, report: Report): void {
  const { rpFilter } = host;
  const isStrict = Math.max(rpFilter['all'] ?? 0, rpFilter[deviceName] ?? 0) === 1;
  if (!isStrict) return;

  report.warn('linux-rp-filter', {
    message: `Reverse path filtering (rp_filter) on ${deviceName} is strict. The node drops client traffic that the BIG-IP forwards without SNAT.`,
    remediation: createLooseRpFilterFix(deviceName),
  });
}
