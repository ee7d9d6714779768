/** The simulated BIG-IPs, and what an administrator and CIS do on them without flannel-bigip. */
import { type BigIpSimulator, startBigIp } from '../../../support/bigip/device.ts';
import { type Backend, FLANNEL_DEFAULTS, NODES } from './clusters.ts';

const TUNNEL_PATH = '/Common/fl-tunnel';

/** A BIG-IP as a site file lists it. */
export interface Entry {
  readonly name: string;
  readonly subnet: string;
  readonly selfIP: string;
  readonly publicIP: string;
  readonly vtepMAC: string;
  /** The number of the device to which the management URL leads. */
  readonly device: number;
}

/** Returns a device's two self IPs in the nodes' network, and the MACs that it gives to its first two tunnels. */
export const getAddresses = (device: number) => ({
  publicIP: `10.1.10.24${device}`,
  secondIP: `10.1.10.23${device}`,
  vtepMAC: `00:0c:29:2e:0${device}:01`,
  secondMAC: `00:0c:29:2e:0${device}:02`,
});

export function createEntry(device: number): Entry {
  const { publicIP, vtepMAC } = getAddresses(device);
  return {
    name: `bigip-${device}`,
    subnet: `10.244.10${device}.0/24`,
    selfIP: `10.244.10${device}.1`,
    publicIP,
    vtepMAC,
    device,
  };
}

/** Starts a device without a tunnel. */
export async function startDevice(number: number): Promise<BigIpSimulator> {
  const { publicIP, secondIP, vtepMAC, secondMAC } = getAddresses(number);
  const device = await startBigIp({
    hostname: `device-${number}.example.com`,
    underlay: `${publicIP}/24`,
    macs: [vtepMAC, secondMAC],
    macDelay: 0,
  });
  device.put('net/self', {
    name: 'second',
    address: `${secondIP}/24`,
    vlan: '/Common/internal',
    allowService: ['default'],
  });
  return device;
}

/** Adds the entries that lead from the device's tunnel, if it has one, to a pod on each node. */
export function writeCisEntries(device: BigIpSimulator): void {
  if (device.macOf(TUNNEL_PATH) === null) return;
  for (const { podIP, publicIP, mac } of NODES) {
    device.put('net/fdb/tunnel/~Common~fl-tunnel/records', { name: mac, endpoint: publicIP });
    device.put('net/arp', { name: `k8s-${podIP}`, ipAddress: podIP, macAddress: mac });
  }
}

/** Gives a device the tunnel that an entry describes. An entry with another MAC stands for a recreated tunnel. */
export function configureTunnel(device: BigIpSimulator, entry: Entry, backend: Backend): void {
  const { Port, VNI } = { ...FLANNEL_DEFAULTS, ...backend };
  const { selfIP } = entry;
  if (device.macOf(TUNNEL_PATH) !== entry.vtepMAC)
    device.drop('net/tunnels/tunnel/~Common~fl-tunnel');
  device.put('net/tunnels/vxlan', { name: 'fl-vxlan', port: Port, floodingType: 'none' });
  device.put('net/tunnels/tunnel', {
    name: 'fl-tunnel',
    profile: '/Common/fl-vxlan',
    key: VNI,
    localAddress: entry.publicIP,
  });
  device.put('net/self', { name: selfIP, address: `${selfIP}/16`, vlan: TUNNEL_PATH });
}
