import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { runInNamespaceOrThrow } from './shell.ts';
import { LAB_IPV6_POD_NETWORK } from './site.ts';
import { waitForStep } from './time-limits.ts';

/** The fixed properties of a lab node. */
export interface LabNodeSpec {
  readonly name: string;
  readonly publicIP: string;
  /** The first address of the node's pod subnet. */
  readonly subnet: string;
  readonly mac: string;
}

/**
 * A bridge without a fixed MAC takes the lowest MAC of its ports. A new pod could then change the
 * MAC, which makes Linux discard the bridge's ARP entries and the packets that wait for them.
 */
const BRIDGE_MAC = '02:42:0a:f4:00:01';

/** Which lease events the simulated flanneld receives. 'not-the-next' loses exactly one event. */
export type LeaseEventDelivery = 'everything' | 'not-the-next' | 'nothing';

/**
 * A node with its pods, each in a network namespace. Subclasses run flanneld against etcd or
 * Kubernetes.
 */
export abstract class LabMachine {
  readonly spec: LabNodeSpec;
  readonly folder: string;
  /** The name of the network namespace of the node's first pod. */
  readonly podNamespace: string;
  readonly podIP: string;
  /** The pod that `addPod` started, if any. Its address is not configured anywhere else. */
  newPod: { readonly name: string; readonly ip: string } | null = null;
  /**
   * The flanneld release. Since v0.28, flanneld recreates its VXLAN device if the device is
   * deleted.
   */
  release = 'v0.20.0';
  /** The MAC of the node's flannel.1 device. */
  mac = '';
  receivedEvents: LeaseEventDelivery = 'everything';
  protected flanneld: ChildProcess | null = null;
  protected readonly bridge: string = 'docker0';

  constructor(spec: LabNodeSpec, folder: string) {
    this.spec = spec;
    this.folder = folder;
    this.podNamespace = `${spec.name}-pod`;
    this.podIP = spec.subnet.replace(/0$/, '2');
  }

  /** The number that identifies this node in IPv6 addresses, or null if the network has no IPv6. */
  ipv6NodeNumber: number | null = null;

  get leaseKey(): string {
    const { ipv6NodeNumber: ipv6 } = this;
    return `${this.spec.subnet}-24${ipv6 === null ? '' : `&fd00:10:244:${ipv6}::-64`}`;
  }

  /** Assigns IPv6 addresses to the node, its bridge and its pod. */
  async addIpv6(nodeNumber: number): Promise<void> {
    const podPrefix = `fd00:10:244:${nodeNumber}::`;
    this.ipv6NodeNumber = nodeNumber;
    await runInNamespaceOrThrow(
      this.spec.name,
      `sysctl -qw net.ipv6.conf.all.disable_ipv6=0 net.ipv6.conf.all.forwarding=1
       ip addr add fd00:10:1::${nodeNumber}/64 dev eth0
       ip addr add ${podPrefix}1/64 dev ${this.bridge}`,
    );
    await runInNamespaceOrThrow(
      this.podNamespace,
      `ip addr add ${podPrefix}2/64 dev eth0; ip -6 route add default via ${podPrefix}1`,
    );
  }

  /**
   * Starts flanneld, which creates its device and its lease, and waits until it has processed all
   * other leases.
   */
  abstract start(mac?: string): Promise<void>;

  /** Lets flanneld process the lease changes since the previous call. */
  abstract settle(): Promise<void>;

  /** Kills flanneld and waits until it has exited. The node keeps running. */
  async stop(): Promise<void> {
    const { flanneld } = this;
    this.flanneld = null;
    if (flanneld?.kill('SIGKILL')) await once(flanneld, 'exit');
  }

  /** Simulates powering off the node. */
  async shutDown(): Promise<void> {
    await this.stop();
    await runInNamespaceOrThrow(this.spec.name, 'ip link set eth0 down');
  }

  /**
   * Creates the network namespaces of the node and its pod.
   *
   * Duplicate address detection is disabled, so that addresses are usable at once. During the
   * seconds in which Linux checks a bridge's IPv6 address, it does not resolve the MACs of the pods
   * behind the bridge and drops their packets.
   */
  async create(): Promise<void> {
    const { name, publicIP } = this.spec;
    await runInNamespaceOrThrow(
      null,
      `for namespace in ${name} ${this.podNamespace}; do
         ip netns add $namespace; ip netns exec $namespace sysctl -qw net.ipv6.conf.default.accept_dad=0
       done
       ip link add lab-${name} type veth peer name eth0 netns ${name}
       ip link set lab-${name} master lab0 up`,
    );
    const mac = `02:00:0a:01:0a:${publicIP.slice(-2)}`;
    await runInNamespaceOrThrow(name, `ip link set lo up; ip link set eth0 address ${mac} up`);
    await runInNamespaceOrThrow(this.podNamespace, 'ip link set lo up');
    // As in a real cluster, an idle process holds the pod's network namespace.
    spawn('ip', ['netns', 'exec', this.podNamespace, 'sleep', 'infinity'], { stdio: 'ignore' });
  }

  /**
   * Simulates a reboot: discards all network state, reconnects the pod and starts flanneld.
   *
   * @param mac the MAC for flannel.1. On a real node it changes with each boot unless it is pinned.
   * The real flanneld ignores this parameter and chooses a MAC itself.
   */
  async boot(mac = this.spec.mac): Promise<void> {
    const { name, publicIP, subnet } = this.spec;
    const gateway = subnet.replace(/0$/, '1');
    await this.stop();
    this.release = 'v0.20.0';
    this.receivedEvents = 'everything';
    this.newPod = null;
    this.ipv6NodeNumber = null;
    await runInNamespaceOrThrow(
      name,
      `for link in $(ls /sys/class/net); do
         case $link in lo|eth0|bonding_masters) ;; *) ip link del $link 2>/dev/null || true ;; esac
       done
       nft flush ruleset; [ ! -s /proc/net/ip_tables_names ] || iptables-legacy -F
       ip rule flush; ip rule add lookup main priority 32766; ip rule add lookup default priority 32767
       ip addr flush dev eth0 scope global; ip route flush table all scope global 2>/dev/null || true; ip link set eth0 mtu 1500 up
       ip addr add ${publicIP}/24 dev eth0
       sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0
       ip link add ${this.bridge} address ${BRIDGE_MAC} mtu 1450 type bridge; ip link set ${this.bridge} up; ip addr add ${gateway}/24 dev ${this.bridge}`,
    );
    await this.connectPod(this.podNamespace, 'pod', this.podIP);
    await this.start(mac);
  }

  /** Starts another pod. */
  async addPod(): Promise<void> {
    const pod = { name: `${this.spec.name}-new`, ip: this.spec.subnet.replace(/0$/, '3') };
    await runInNamespaceOrThrow(null, `[ -e /run/netns/${pod.name} ] || ip netns add ${pod.name}`);
    await this.connectPod(pod.name, 'new', pod.ip);
    this.newPod = pod;
  }

  /** Attaches a pod to the node's bridge, and assigns its address and default route. */
  private async connectPod(pod: string, link: string, ip: string): Promise<void> {
    const gateway = this.spec.subnet.replace(/0$/, '1');
    await runInNamespaceOrThrow(
      this.spec.name,
      `ip link add ${link} mtu 1450 type veth peer name eth0 mtu 1450 netns ${pod}
       ip link set ${link} master ${this.bridge} up`,
    );
    await runInNamespaceOrThrow(
      pod,
      `ip link set eth0 up; ip addr add ${ip}/24 dev eth0; ip route add default via ${gateway}`,
    );

    // The kernel activates a link in the background, and drops the link's packets until then.
    const checkLinks = `grep -qx up /sys/class/net/${link}/operstate
      grep -qx up /sys/class/net/${this.bridge}/operstate
      nsenter --net=/run/netns/${pod} ip link show eth0 | grep 'state UP'`;
    await waitForStep(`the link of ${pod} to come up`, () =>
      runInNamespaceOrThrow(this.spec.name, checkLinks),
    );
  }

  /** Replaces flanneld's log with several repetitions of one line. */
  writeFlanneldLog(line: string): void {
    writeFileSync(`${this.folder}/${this.spec.name}.log`, `${line}\n`.repeat(3));
  }

  writeSubnetEnv(subnet: string): void {
    const lines = [
      'FLANNEL_NETWORK=10.244.0.0/16',
      `FLANNEL_SUBNET=${subnet.replace(/0$/, '1')}/24`,
      'FLANNEL_MTU=1450',
      'FLANNEL_IPMASQ=true',
      ...(this.ipv6NodeNumber === null
        ? []
        : [
            `FLANNEL_IPV6_NETWORK=${LAB_IPV6_POD_NETWORK}`,
            `FLANNEL_IPV6_SUBNET=fd00:10:244:${this.ipv6NodeNumber}::1/64`,
          ]),
    ];
    writeFileSync(`${this.folder}/${this.spec.name}.env`, `${lines.join('\n')}\n`);
  }
}
