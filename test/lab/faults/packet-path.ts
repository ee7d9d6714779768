import { BIGIP_LEASE_KEY } from '../lab.ts';
import { runInNamespaceOrThrow } from '../shell.ts';
import { BIGIP_NAMESPACE } from '../vtep.ts';
import {
  ALL_BIGIP_FLOWS,
  FIRST_POD_FLOWS,
  type LabFault,
  runOnFirstNode,
  UNKNOWN_MAC,
  writeBigipLease,
} from './fault.ts';

/** Faults that misroute or drop packets between the pods and the BIG-IP. */
export const PACKET_PATH_FAULTS: readonly LabFault[] = [
  {
    name: 'forward-dropped',
    what: 'the policy of FORWARD is DROP, as Docker sets it',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('iptables -P FORWARD DROP'),
  },
  {
    name: 'udp-dropped',
    what: 'a firewall rule drops VXLAN',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('iptables -A INPUT -i eth0 -p udp -m udp --dport 8472 -j DROP'),
  },
  {
    name: 'udp-dropped-by-legacy',
    what: 'a rule of iptables-legacy drops VXLAN, and iptables itself uses nftables',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('iptables-legacy -A INPUT -p udp --dport 8472 -j DROP'),
  },
  {
    name: 'udp-rejected-in-chain',
    what: 'a chain that INPUT calls rejects VXLAN',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      iptables -N HOST-FW
      iptables -A INPUT -i lo -j ACCEPT
      iptables -A INPUT -j HOST-FW
      iptables -A HOST-FW -p udp --dport 8472 -j REJECT`),
  },
  {
    name: 'input-policy-drop',
    what: 'the policy of INPUT is DROP, and no rule allows VXLAN',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
      iptables -A INPUT -i lo -j ACCEPT
      iptables -P INPUT DROP`),
  },
  {
    name: 'calico-host-endpoint',
    what: "Calico protects the node's own interface, and no policy lets VXLAN in",
    check: 'linux-packet-filter',
    needsExternalFix: true,
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      iptables -N cali-INPUT; iptables -N cali-from-host-endpoint; iptables -N cali-fh-eth0
      iptables -I INPUT -m comment --comment "cali:Cz_u1IQiXIMmKD4c" -j cali-INPUT
      iptables -A cali-INPUT -j cali-from-host-endpoint
      iptables -A cali-from-host-endpoint -i eth0 -g cali-fh-eth0
      iptables -A cali-fh-eth0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
      iptables -A cali-fh-eth0 -m comment --comment "Drop if no profiles matched" -j DROP`),
    followAdvice: runOnFirstNode('iptables -I cali-fh-eth0 -p udp --dport 8472 -j ACCEPT'),
  },
  {
    name: 'event-lost',
    what: "flanneld has lost the event of the BIG-IP's lease (v0.18 to v0.21.2)",
    check: 'linux-flanneld',
    breaks: FIRST_POD_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.settle();
      lab.node.receivedEvents = 'not-the-next';
      await lab.etcd.put(BIGIP_LEASE_KEY, lab.bigipLease(), 'for-ever');
      await lab.settle();
    },
  },
  {
    name: 'mac-event-lost',
    what: "flanneld has lost the event by which the BIG-IP's MAC changed",
    check: 'linux-arp',
    breaks: FIRST_POD_FLOWS,
    async inject(lab) {
      await writeBigipLease({ BackendData: { VtepMAC: UNKNOWN_MAC } })(lab);
      lab.node.receivedEvents = 'not-the-next';
      await writeBigipLease({})(lab);
    },
  },
  {
    name: 'route-missing',
    what: 'the route to the subnet of the BIG-IP is missing',
    check: 'linux-route',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('ip route del 10.244.100.0/24'),
  },
  {
    name: 'route-wrong',
    what: "the route to the BIG-IP's subnet uses the wrong interface",
    check: 'linux-route',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('ip route replace 10.244.100.0/24 via 10.1.10.150 dev eth0'),
  },
  {
    name: 'route-shadowed',
    what: 'a more specific route takes the packets for the self IP elsewhere',
    check: 'linux-route',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('ip route add 10.244.100.10/32 via 10.1.10.150 dev eth0'),
  },
  {
    name: 'arp-missing',
    what: 'the ARP entry of the BIG-IP is missing',
    check: 'linux-arp',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('ip neigh del 10.244.100.0 dev flannel.1'),
  },
  {
    name: 'arp-wrong',
    what: 'the ARP entry of the BIG-IP has another MAC',
    check: 'linux-arp',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode(
      `ip neigh replace 10.244.100.0 lladdr ${UNKNOWN_MAC} dev flannel.1 nud permanent`,
    ),
  },
  {
    name: 'fdb-missing',
    what: 'the FDB entry of the BIG-IP is missing',
    check: 'linux-fdb',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('bridge fdb del MAC dev flannel.1 dst 10.1.10.245 self'),
  },
  {
    name: 'fdb-wrong',
    what: 'the FDB entry of the BIG-IP has the wrong endpoint',
    check: 'linux-fdb',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('bridge fdb replace MAC dev flannel.1 dst 10.1.10.99 self permanent'),
  },
  {
    name: 'fdb-stale',
    what: 'an FDB entry has a MAC that no lease has any more',
    check: 'linux-fdb',
    isHarmless: true,
    breaks: [],
    inject: runOnFirstNode(
      `bridge fdb add ${UNKNOWN_MAC} dev flannel.1 dst 10.1.10.245 self permanent`,
    ),
  },
  {
    name: 'arp-stale',
    what: 'an ARP entry is for a subnet that has no lease any more',
    check: 'linux-arp',
    isHarmless: true,
    breaks: [],
    inject: runOnFirstNode(
      `ip neigh add 10.244.55.0 lladdr ${UNKNOWN_MAC} dev flannel.1 nud permanent`,
    ),
  },
  {
    name: 'rp-filter-strict',
    what: 'the underlay interface has strict rp_filter, and the return route uses another interface',
    check: 'linux-rp-filter',
    breaks: FIRST_POD_FLOWS,
    async inject(lab) {
      const { name } = lab.node.spec;
      await runInNamespaceOrThrow(
        null,
        `ip link add lab-second type veth peer name eth1 netns ${name}; ip link set lab-second master lab0 up`,
      );
      await runOnFirstNode(
        'ip link set eth1 up; ip addr add 10.1.10.161/24 dev eth1 noprefixroute; ip route add 10.1.10.245/32 dev eth1; sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 net.ipv4.conf.eth0.rp_filter=1',
      )(lab);
    },
  },
  {
    name: 'device-flapped',
    what: 'flannel.1 went down and up again, and the kernel has dropped its routes',
    check: 'linux-route',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('ip link set flannel.1 down; ip link set flannel.1 up'),
  },
  {
    name: 'vxlan-dropped-out',
    what: 'a firewall rule drops outgoing VXLAN packets',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('iptables -A OUTPUT -p udp --dport 8472 -j DROP'),
  },
  {
    name: 'firewall-of-rhel',
    what: "RHEL's default firewall rejects unknown input and forwarded traffic",
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
      iptables -A INPUT -i lo -j ACCEPT
      iptables -A INPUT -p tcp --dport 22 -j ACCEPT
      iptables -A INPUT -j REJECT --reject-with icmp-host-prohibited
      iptables -A FORWARD -j REJECT --reject-with icmp-host-prohibited`),
  },
  {
    name: 'new-dropped',
    what: 'a firewall rule drops new connections from the tunnel, but allows replies',
    check: 'linux-packet-filter',
    breaks: ['bigIpToPod'],
    inject: runOnFirstNode(
      'iptables -A FORWARD -i flannel.1 -s 10.244.100.0/24 -m conntrack --ctstate NEW -j DROP',
    ),
  },
  {
    name: 'nft-new-rejected',
    what: 'firewalld uses nftables to reject new connections from the tunnel, but allows replies',
    check: 'linux-packet-filter',
    breaks: ['bigIpToPod'],
    inject: runOnFirstNode(`
      nft add table inet firewalld
      nft add chain inet firewalld filter_FORWARD '{ type filter hook forward priority 10; }'
      nft add rule inet firewalld filter_FORWARD ct state established,related accept
      nft add rule inet firewalld filter_FORWARD iifname flannel.1 ip saddr 10.244.100.0/24 reject`),
  },
  {
    name: 'network-policy',
    what: 'a NetworkPolicy blocks all traffic to and from the pod on this node',
    check: 'linux-packet-filter',
    needsExternalFix: true,
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      iptables -N KUBE-POD-FW-X
      iptables -A FORWARD -s 10.244.10.2 -j KUBE-POD-FW-X
      iptables -A FORWARD -d 10.244.10.2 -j KUBE-POD-FW-X
      iptables -A KUBE-POD-FW-X -j REJECT`),
  },
  {
    name: 'firewalld',
    what: 'firewalld drops VXLAN with an nftables rule that iptables does not show',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      nft add table inet firewalld
      nft add chain inet firewalld filter_INPUT '{ type filter hook input priority 10; }'
      nft add rule inet firewalld filter_INPUT udp dport 8472 drop`),
  },
  {
    name: 'nft-forward',
    what: 'nftables drops whatever is forwarded',
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`
      nft add table inet own
      nft add chain inet own forward '{ type filter hook forward priority 0; policy drop; }'`),
  },
  {
    name: 'ip-rule',
    what: "an ip rule diverts traffic for the BIG-IP's subnet",
    check: 'linux-route',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode(
      'ip route add default via 10.1.10.150 table 77; ip rule add to 10.244.100.0/24 lookup 77 priority 100',
    ),
  },
  {
    name: 'route-blackhole',
    what: 'a blackhole route swallows the packets for the self IP',
    check: 'linux-route',
    breaks: FIRST_POD_FLOWS,
    inject: runOnFirstNode('ip route add blackhole 10.244.100.10/32'),
  },
  {
    name: 'underlay-filtered',
    what: 'a firewall between the nodes and the BIG-IP drops VXLAN',
    check: 'packets',
    needsExternalFix: true,
    breaks: ALL_BIGIP_FLOWS,
    inject: (lab) => lab.blockVxlanOnUnderlay(),
  },
  {
    name: 'underlay-filtered-beside-firewalld',
    what: "VMware NSX intercepts VXLAN, although the node's firewalld allows it",
    check: 'packets',
    needsExternalFix: true,
    breaks: ALL_BIGIP_FLOWS,
    async inject(lab) {
      await runOnFirstNode(`
        nft add table inet firewalld
        nft add chain inet firewalld filter_INPUT '{ type filter hook input priority 10; }'
        nft add rule inet firewalld filter_INPUT ct state established,related accept
        nft add rule inet firewalld filter_INPUT iifname lo accept
        nft add rule inet firewalld filter_INPUT udp dport 8472 accept
        nft add rule inet firewalld filter_INPUT reject`)(lab);
      await lab.blockVxlanOnUnderlay();
    },
    async followAdvice(lab) {
      lab.writeSite({ port: 8473 });
      await lab.runRemediation('flannel-bigip apply');
      await lab.runRemediation('firewall-cmd --add-port=8473/udp');
      await lab.runRemediation('systemctl restart flanneld   # on every node');
      // The new port has given the nodes new MACs.
      await lab.runRemediation('flannel-bigip apply --only nodes');
      await lab.runRemediation('kubectl -n kube-system rollout restart deployment/cis');
    },
  },
  {
    name: 'routes-forward-dropped',
    what: "the BIG-IP has static routes, and a node's FORWARD policy is DROP",
    check: 'linux-packet-filter',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      await runOnFirstNode('iptables -P FORWARD DROP')(lab);
    },
  },
  {
    name: 'routes-other-forwards-not',
    what: 'the BIG-IP has static routes, and the kernel of the other node does not forward',
    check: 'bigip-to-pods',
    needsExternalFix: true,
    breaks: ['bigIpToOtherPod', 'podToPod'],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      await runInNamespaceOrThrow(lab.nodes[1].spec.name, 'sysctl -qw net.ipv4.ip_forward=0');
    },
  },
  {
    name: 'port-security',
    what: 'hypervisor port security drops packets from pod IPs',
    check: 'bigip-to-pods',
    needsExternalFix: true,
    breaks: ['podToBigIp', 'podToBigIpFullSize', 'bigIpToPod'],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      await runInNamespaceOrThrow(
        BIGIP_NAMESPACE,
        'iptables -t raw -A PREROUTING -s 10.244.10.0/24 -j DROP',
      );
    },
  },
];
