import type { BigIpSimulator } from '../support/bigip/device.ts';
import { runInNamespace, runInNamespaceOrThrow } from './shell.ts';

/** The name of the BIG-IP's network namespace. */
export const BIGIP_NAMESPACE = 'bigip';

/**
 * A BIG-IP uses a dynamic ARP entry for 300 seconds. Linux verifies one after 5 seconds, and retries
 * only once a second. Faults that also drop ARP requests would then outlast their fix.
 */
const ARP_TIMEOUT_SECONDS = 300;

/** The lower 24 bits of a firewall mark identify a MAC, and the upper 8 bits an interface. */
const MARKS_PER_INTERFACE = 2 ** 24;

/** Maps each command that creates a kernel entry to the command that deletes it. */
type EntryCommands = ReadonlyMap<string, string>;

/**
 * The BIG-IP's data plane: a network namespace that mirrors exactly the objects of the BIG-IP
 * simulator.
 */
export class LabVtep {
  readonly device: BigIpSimulator;
  /**
   * The script that last created the tunnel and its self IPs. If it changes, all entries are
   * recreated.
   */
  #appliedTunnelScript = '';
  #appliedEntries: EntryCommands = new Map();

  constructor(device: BigIpSimulator) {
    this.device = device;
  }

  async boot(): Promise<void> {
    await runInNamespaceOrThrow(
      null,
      `ip netns add ${BIGIP_NAMESPACE}
       ip link add lab-${BIGIP_NAMESPACE} type veth peer name eth0 netns ${BIGIP_NAMESPACE}
       ip link set lab-${BIGIP_NAMESPACE} master lab0 up`,
    );
    await runInNamespaceOrThrow(
      BIGIP_NAMESPACE,
      `ip link set lo up; ip link set eth0 up
       ip addr add 10.1.10.245/24 dev eth0; ip addr add 10.1.10.246/24 dev eth0
       sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 net.ipv4.fwmark_reflect=1
       sysctl -qw net.ipv4.neigh.eth0.delay_first_probe_time=${ARP_TIMEOUT_SECONDS}
       ${autoLastHopScript('eth0', 1)}`,
    );
  }

  /**
   * Applies the simulator's objects to the namespace. Unchanged entries are left alone, because
   * traffic is flowing.
   */
  async settle(): Promise<void> {
    const tunnelScript = this.tunnelScript();
    const isSameTunnel = tunnelScript === this.#appliedTunnelScript;
    const desiredEntries = this.entryCommands();
    const staleEntries = [...this.#appliedEntries].filter(
      ([create]) => !(isSameTunnel && desiredEntries.has(create)),
    );
    const createCommands = [...desiredEntries.keys()].filter(
      (create) => !(isSameTunnel && this.#appliedEntries.has(create)),
    );
    this.#appliedTunnelScript = tunnelScript;
    this.#appliedEntries = desiredEntries;

    const commands = [
      ...staleEntries.map(([, remove]) => `${remove} 2>/dev/null || true`),
      ...(isSameTunnel ? [] : [tunnelScript]),
      ...createCommands,
    ];
    if (commands.length === 0) return;
    const { code, stderr } = await runInNamespace(
      BIGIP_NAMESPACE,
      ['set -e', ...commands].join('\n'),
    );
    if (code !== 0) throw new Error(`the VTEP of the lab: ${stderr}`);
  }

  /** Without Auto Last Hop, a reply on the tunnel needs an ARP entry for its destination. */
  async setAutoLastHop(isEnabled: boolean): Promise<void> {
    const script = isEnabled
      ? autoLastHopScript('vtep', 2)
      : 'nft flush table netdev vtep; nft add rule netdev vtep in meta mark set 0';
    await runInNamespaceOrThrow(BIGIP_NAMESPACE, script);
  }

  private get tunnel() {
    return this.device.list('net/tunnels/tunnel').find(({ name }) => name === 'fl-tunnel');
  }

  private tunnelScript(): string {
    const { device, tunnel } = this;
    const deleteTunnel = 'ip link del vtep 2>/dev/null || true; iptables -F INPUT';
    if (tunnel === undefined) return deleteTunnel;
    const profile = device
      .list('net/tunnels/vxlan')
      .find(({ fullPath }) => fullPath === tunnel['profile']);
    const local = String(tunnel['localAddress']);
    const port = Number(profile?.['port'] ?? 8472);
    return [
      deleteTunnel,
      `ip link add vtep address ${device.macOf('/Common/fl-tunnel')} mtu 1450 type vxlan id ${tunnel['key']} local ${local} dev eth0 dstport ${port} nolearning`,
      'ip link set vtep up',
      // Unlike a Linux device, a BIG-IP tunnel accepts only packets sent to its local address.
      `iptables -A INPUT -p udp --dport ${port} ! -d ${local} -j DROP`,
      ...device
        .list('net/self')
        .filter(({ vlan }) => vlan === '/Common/fl-tunnel')
        .map(({ address }) => `ip addr add ${address} dev vtep`),
      autoLastHopScript('vtep', 2),
    ].join('\n');
  }

  /**
   * Returns the commands for FDB records, ARP entries and static routes. A route uses the interface
   * whose subnet contains its gateway.
   */
  private entryCommands(): EntryCommands {
    const { device } = this;
    const tunnelEntries = [
      ...device.list('net/fdb/tunnel/~Common~fl-tunnel/records').map(
        // An invalid MAC makes a BIG-IP reject all records. The lab skips only the invalid record.
        ({ name, endpoint }) => [
          `bridge fdb replace ${name} dev vtep dst ${endpoint} self || true`,
          `bridge fdb del ${name} dev vtep dst ${endpoint} self`,
        ],
      ),
      ...device
        .list('net/arp')
        .map(({ ipAddress, macAddress }) => [
          `ip neigh replace ${ipAddress} lladdr ${macAddress} dev vtep nud permanent`,
          `ip neigh del ${ipAddress} dev vtep`,
        ]),
    ];
    const routes = device
      .list('net/route')
      .map(({ network, gw }) => [
        `ip route replace ${network} via ${gw} proto static`,
        `ip route del ${network} via ${gw} proto static`,
      ]);
    const commandPairs = [...(this.tunnel ? tunnelEntries : []), ...routes];
    return new Map(commandPairs.map(([create = '', remove = '']) => [create, remove]));
  }
}

/**
 * Returns a script that simulates Auto Last Hop: a BIG-IP sends a reply to the MAC that the request
 * came from, regardless of its ARP entries and routes.
 *
 * The script marks each incoming packet with the number of its interface and a hash of its source
 * MAC. Only replies inherit the mark. They are routed out of the same interface to a dummy next
 * hop, and get the MAC that belongs to the mark on egress.
 *
 * Entries of the map are never replaced. nftables can only delete an entry and add it again, which
 * loses the replies that are sent in between, and fails while deleted entries await collection.
 */
function autoLastHopScript(dev: string, table: number): string {
  const firstMark = table * MARKS_PER_INTERFACE;
  const selector = `fwmark ${firstMark}/0xff000000`;
  return `ip rule del ${selector} 2>/dev/null || true; ip rule add ${selector} lookup ${table}
    ip route replace default via 192.0.2.1 dev ${dev} onlink table ${table}
    ip neigh replace 192.0.2.1 lladdr 02:00:00:00:00:00 dev ${dev} nud permanent
    nft -f - <<'END'
    table netdev ${dev}
    delete table netdev ${dev}
    table netdev ${dev} {
      map came_from { type mark : ether_addr; flags dynamic; size 1024; }
      chain in {
        type filter hook ingress device ${dev} priority 0
        meta mark set jhash ether saddr mod ${MARKS_PER_INTERFACE} seed 1 offset ${firstMark}
        add @came_from { meta mark : ether saddr }
      }
      chain out {
        type filter hook egress device ${dev} priority 0
        ether daddr set meta mark map @came_from meta mark set 0
      }
    }
END`;
}
