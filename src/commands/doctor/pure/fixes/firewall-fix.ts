// Words the fixes for a node's firewall. `doctor` only predicts a drop from the rules, or sees it with pings, while the firewall may treat
// clients differently. A fix for forwarding therefore starts with a condition. Every fix says what its commands open.
import type { CheckDetails } from '../findings.ts';

export interface FirewallCommand {
  readonly line: string;
  /** Says in complete sentences what the command opens. */
  readonly effect: string;
  /** True if the command opens the tunnel's port. A firewall cannot tell a ping from a client's packet inside the tunnel. */
  readonly opensTunnel?: true;
}

export const FORWARDING_EFFECT =
  'The node then forwards all traffic between these addresses, on every port. Later rules, such as those of network policies, may no longer apply to that traffic.';
export const TRUSTED_ZONE_EFFECT =
  "Pods and BIG-IPs can then reach all of this node's ports, and other hosts through this node. With older firewalld releases, such as 0.6 and 0.9, any host with a route to the pods can also connect to them.";

const FIX_CONDITION =
  "Clients may work in spite of this drop. Apply the fix only if a client's request fails, or if this node's pool members are down.";
const SAVE_RULE_ADVICE =
  'A reboot or a reload of the firewall can undo the change. See "Saving a firewall rule" in docs/reference/requirements.md.';

/** See "Direct routing" in Docker's page "Port publishing and mapping", and its page "Live restore". */
const DOCKER_RAW_TABLE_ADVICE =
  'Docker 28.2 and later also drop direct connections in the raw table, so the rule is not enough. With those releases, also set "allow-direct-routing": true in /etc/docker/daemon.json, and restart Docker. The restart stops this node\'s containers, unless live-restore is enabled. Any host with a route to a container can then reach its published ports, even those published only on 127.0.0.1.';

/** @param adviceWithoutCommands what to do if there is no safe command */
export function describeFirewallFix(
  commands: readonly FirewallCommand[],
  adviceWithoutCommands: string,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  if (commands.length === 0) return { advice: `${FIX_CONDITION}\n${adviceWithoutCommands}` };

  const effects = new Set(commands.map(({ effect }) => effect));
  const remediation = {
    ...(commands.some(({ opensTunnel }) => opensTunnel) ? {} : { purpose: FIX_CONDITION }),
    commands: [...new Set(commands.map(({ line }) => line))],
    interrupts: ['No traffic is interrupted.', ...effects].join(' '),
  };
  return { remediation, advice: SAVE_RULE_ADVICE };
}

export function describeOpenPortEffect(port: number, isInbound: boolean): string {
  return isInbound
    ? `Every host can then send to UDP port ${port} of this node, and thus into the pod network, because VXLAN has no authentication.`
    : `This node can then send to UDP port ${port} of any host.`;
}

/** @param commands the commands that add rules to the chain DOCKER-USER */
export function adviseOnDockerDrop(commands: readonly string[]): string {
  return [
    "Docker 28 and later drop connections to unpublished ports. Accept the pods' traffic at the start of Docker's chain DOCKER-USER:",
    ...commands.map((command) => `  ${command}`),
    `${FORWARDING_EFFECT} ${SAVE_RULE_ADVICE}`,
    DOCKER_RAW_TABLE_ADVICE,
  ].join('\n');
}
