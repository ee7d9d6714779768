// The rules of stock firewalls on a node of the network 10.244.0.0/16, cut down to those that a BIG-IP's packets reach.
import { type DockerRules, dockerMasquerading, FLANNELD_FORWARDING } from './docker-rules.ts';

const OPEN_PORT = '-A INPUT -p udp -m udp --dport 8472 -j ACCEPT';
const RHEL_INPUT = [
  '-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT',
  '-A INPUT -p icmp -j ACCEPT',
  '-A INPUT -i lo -j ACCEPT',
  '-A INPUT -j REJECT --reject-with icmp-host-prohibited',
];
const FINAL_REJECT = '-A FORWARD -j REJECT --reject-with icmp-host-prohibited';

/** RHEL's `iptables-services` with the VXLAN port open. Docker leaves the policy alone if `ip_forward` was set before it started. */
export const RHEL: DockerRules = {
  policy: 'ACCEPT',
  filter: [OPEN_PORT, ...RHEL_INPUT, FINAL_REJECT, ...FLANNELD_FORWARDING],
};

export const RHEL_WITHOUT_REJECT: DockerRules = {
  policy: 'ACCEPT',
  filter: [OPEN_PORT, ...RHEL_INPUT, ...FLANNELD_FORWARDING],
};

/** The VXLAN port is closed, and Docker masquerades. */
export const RHEL_UNCHANGED: DockerRules = {
  nat: [dockerMasquerading('10.244.10.0/24')],
  filter: [...RHEL_INPUT, FINAL_REJECT, ...FLANNELD_FORWARDING],
};

function buildFirewalld06(sourceZoneRules: readonly string[]): DockerRules {
  const forwarding = [
    '-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
    ...sourceZoneRules,
    '-A FORWARD -j FORWARD_IN_ZONES',
    '-A FORWARD -m conntrack --ctstate INVALID -j DROP',
    FINAL_REJECT,
    '-A FORWARD_IN_ZONES -g FWDI_public',
    '-A FWDI_public -p icmp -j ACCEPT',
  ];
  return {
    policy: 'ACCEPT',
    filter: [OPEN_PORT, ...RHEL_INPUT, ...forwarding, ...FLANNELD_FORWARDING],
  };
}

/** CentOS 7's firewalld with the VXLAN port open. It forwards pings. */
export const FIREWALLD_06 = buildFirewalld06([]);

export const FIREWALLD_06_TRUSTED = buildFirewalld06([
  '-A FORWARD -j FORWARD_IN_ZONES_SOURCE',
  '-A FORWARD_IN_ZONES_SOURCE -s 10.244.0.0/16 -j FWDI_trusted',
  '-A FWDI_trusted -j ACCEPT',
]);

/** Docker 28 drops connections to unpublished ports, before flanneld's rules can accept them. */
export const DOCKER_28: DockerRules = {
  filter: ['-A DOCKER ! -i docker0 -o docker0 -j DROP', ...FLANNELD_FORWARDING],
};

/** Renders the table of firewalld 1.3 for `nft -f`. Docker puts its bridge into a zone that forwards the pods' own connections. */
export function renderFirewalldTable({ isPortOpen = true, isTrusted = false } = {}): string {
  return `table inet firewalld {
    chain filter_INPUT {
      type filter hook input priority filter + 10
      ct state { established, related } accept
      iifname "lo" accept
      meta l4proto icmp accept
      ${isPortOpen ? 'udp dport 8472 accept' : ''}
      reject with icmpx admin-prohibited
    }
    chain filter_FORWARD {
      type filter hook forward priority filter + 10
      ct state { established, related } accept
      ${isTrusted ? 'ip saddr 10.244.0.0/16 accept' : ''}
      iifname "docker0" accept
      reject with icmpx admin-prohibited
    }
  }`;
}

/** Docker 28.2 also drops every packet that is routed to a container, here to the pod 10.244.10.2. */
export const DOCKER_28_RAW_DROP = '-A PREROUTING -d 10.244.10.2/32 ! -i docker0 -j DROP';

/** The rules of Docker 28.2, for `iptables-restore`. */
export const DOCKER_28_2 = `*raw
:PREROUTING ACCEPT
${DOCKER_28_RAW_DROP}
COMMIT
*filter
:FORWARD ACCEPT
:DOCKER -
:DOCKER-USER -
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A FORWARD -o docker0 -j DOCKER
-A FORWARD -i docker0 -j ACCEPT
-A DOCKER ! -i docker0 -o docker0 -j DROP
COMMIT
`;

/** FORWARD seems to reject all connections, but those of the pods are untracked, so they are never in the state NEW. */
export const UNTRACKED_PODS = `*raw
:PREROUTING ACCEPT
-A PREROUTING -s 10.244.0.0/16 -d 10.244.0.0/16 -j CT --notrack
COMMIT
*filter
:FORWARD ACCEPT
-A FORWARD -m conntrack --ctstate NEW -j REJECT
COMMIT
`;

/** A table for `nft -f` that forwards everything except pings. */
export const NO_FORWARDED_PINGS = `table inet site {
  chain forward {
    type filter hook forward priority 10
    icmp type echo-request reject with icmpx admin-prohibited
  }
}`;
