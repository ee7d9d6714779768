import { BIGIP_LEASE_KEY } from '../lab.ts';
import {
  FIRST_POD_FLOWS,
  type LabFault,
  runOnFirstNode,
  UNKNOWN_MAC,
  writeBigipLease,
} from './fault.ts';

/**
 * Returns a step that recreates flannel.1 with other VXLAN options, keeping its routes and its ARP
 * and FDB entries.
 */
function recreateVxlanDevice(vxlanOptions: string) {
  return runOnFirstNode(`
    mac=$(cat /sys/class/net/flannel.1/address)
    fdb=$(bridge fdb show dev flannel.1); routes=$(ip route show dev flannel.1)
    neighbours=$(ip neigh show dev flannel.1)
    ip link del flannel.1
    ip link add flannel.1 address $mac mtu 1450 type vxlan local 10.1.10.151 dev eth0 nolearning ${vxlanOptions}
    ip link set flannel.1 up; ip addr add 10.244.10.0/32 dev flannel.1
    echo "$fdb" | while read -r mac dst to rest; do bridge fdb replace $mac dev flannel.1 dst $to self permanent; done
    echo "$routes" | while read -r net via gw rest; do ip route replace $net via $gw dev flannel.1 onlink; done
    echo "$neighbours" | while read -r ip lladdr mac rest; do ip neigh replace $ip lladdr $mac dev flannel.1 nud permanent; done`);
}

/** Faults in flanneld, and in the node's network setup between the pods and the tunnel. */
export const NODE_FAULTS: readonly LabFault[] = [
  {
    name: 'own-lease-expired',
    what: 'the lease of this node has expired',
    check: 'linux-node',
    breaks: ['podToPod'],
    async inject(lab) {
      await lab.etcd.remove(`subnets/${lab.node.leaseKey}`);
      await lab.settle();
    },
  },
  {
    name: 'subnet-env-of-bigip',
    what: 'subnet.env names the subnet of the BIG-IP, so flanneld takes its lease at the next start',
    check: 'linux-subnet-env',
    breaks: [],
    inject: async (lab) => lab.node.writeSubnetEnv('10.244.100.0'),
  },
  {
    name: 'bridge-down',
    what: 'the bridge of the pods is down',
    check: 'linux-bridge',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('ip link set docker0 down'),
  },
  {
    name: 'bridge-wrong-subnet',
    what: "the bridge of the pods carries a subnet that is not the node's",
    check: 'linux-bridge',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(
      'ip addr del 10.244.10.1/24 dev docker0; ip addr add 10.244.77.1/24 dev docker0',
    ),
  },
  {
    name: 'old-route-to-own-subnet',
    what: "a route from an earlier holder of the node's subnet precedes the route of the bridge",
    check: 'linux-route',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    // The kernel accepts the gateway only while it is no address of the node.
    inject: runOnFirstNode(`
      ip addr add 10.244.77.0/32 dev flannel.1; ip addr del 10.244.10.0/32 dev flannel.1
      ip route prepend 10.244.10.0/24 via 10.244.10.0 dev flannel.1 onlink
      ip addr add 10.244.10.0/32 dev flannel.1; ip addr del 10.244.77.0/32 dev flannel.1`),
  },
  {
    name: 'ip-forward-off',
    what: 'IP forwarding is disabled',
    check: 'linux-ip-forward',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('sysctl -qw net.ipv4.ip_forward=0'),
  },
  {
    name: 'device-missing',
    what: 'flannel.1 was deleted',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('ip link del flannel.1'),
  },
  {
    name: 'device-down',
    what: 'flannel.1 is down',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('ip link set flannel.1 down'),
  },
  {
    name: 'device-without-address',
    what: 'flannel.1 has lost its address, and with it the kernel has dropped its routes',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode('ip addr flush dev flannel.1'),
  },
  {
    name: 'vni-mismatch',
    what: 'flannel.1 has another VNI than the network config',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: recreateVxlanDevice('id 7 dstport 8472'),
  },
  {
    name: 'port-mismatch',
    what: 'flannel.1 sends to another UDP port than the rest',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: recreateVxlanDevice('id 1 dstport 4789'),
  },
  {
    name: 'device-mac-changed',
    what: "the MAC of flannel.1 was changed without flanneld's knowledge",
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    inject: runOnFirstNode(`ip link set flannel.1 address ${UNKNOWN_MAC}`),
  },
  {
    name: 'mtu-too-large',
    what: 'the MTU of flannel.1 is too large for the underlay, whose MTU was lowered',
    check: 'linux-device',
    breaks: ['podToBigIpFullSize'],
    inject: runOnFirstNode('ip link set eth0 mtu 1400'),
  },
  {
    name: 'flanneld-deaf',
    what: 'flanneld receives no events after a disconnect and an etcd compaction (v0.26 and v0.27)',
    check: 'linux-flanneld',
    breaks: [],
    async inject(lab) {
      lab.node.receivedEvents = 'nothing';
      lab.node.writeFlanneldLog(
        'watch subnets: required revision has been compacted, reconnecting',
      );
    },
  },
  {
    name: 'flanneld-deaf-to-bigip',
    what: "flanneld silently stopped receiving events, and the BIG-IP's lease is new",
    check: 'linux-flanneld',
    breaks: FIRST_POD_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.settle();
      lab.node.receivedEvents = 'nothing';
      await writeBigipLease({})(lab);
    },
  },
  {
    name: 'flanneld-stopped',
    what: 'flanneld does not run any more',
    check: 'linux-flanneld',
    breaks: [],
    inject: (lab) => lab.node.stop(),
  },
  {
    name: 'device-recreated',
    what: 'flannel.1 was deleted, and flanneld v0.28 recreated it without entries',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    async inject(lab) {
      lab.node.release = 'v0.28.9';
      await runOnFirstNode('ip link del flannel.1')(lab);
    },
  },
  {
    name: 'device-of-other-port-v0.28',
    what: 'flannel.1 uses the wrong UDP port, and flanneld v0.28 recreates it whenever it is deleted',
    check: 'linux-device',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    async inject(lab) {
      await recreateVxlanDevice('id 1 dstport 4789')(lab);
      lab.node.release = 'v0.28.9';
    },
  },
];
