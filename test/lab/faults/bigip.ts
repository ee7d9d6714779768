import { cisDeployment } from '../cis.ts';
import type { EtcdLab } from '../lab.ts';
import { putTunnelSelfIp } from '../site.ts';
import {
  ALL_BIGIP_FLOWS,
  changeAndSettle,
  FIRST_POD_FLOWS,
  type LabFault,
  UNKNOWN_MAC,
} from './fault.ts';

const TUNNEL = {
  name: 'fl-tunnel',
  partition: 'Common',
  profile: '/Common/fl-vxlan',
  key: 1,
  localAddress: '10.1.10.245',
};
const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';

/** Returns the REST path of the BIG-IP's route to a network. */
function routePath(device: EtcdLab['device'], destination: string): string {
  const route = device.list('net/route').find(({ network }) => network === destination);
  return `net/route/${String(route?.['fullPath']).replaceAll('/', '~')}`;
}

/** Faults in the BIG-IP's objects, and in the Node data that CIS derives them from. */
export const BIGIP_FAULTS: readonly LabFault[] = [
  {
    name: 'node-lease-expired',
    what: 'the lease of the other node has expired',
    check: 'nodes-lease',
    breaks: ['podToPod'],
    async inject(lab) {
      await lab.etcd.remove(`subnets/${lab.nodes[1].leaseKey}`);
      await lab.settle();
    },
  },
  {
    name: 'tunnel-missing',
    what: 'the BIG-IP has no tunnel',
    check: 'bigip-tunnel',
    breaks: ALL_BIGIP_FLOWS,
    inject: changeAndSettle(({ device }) => {
      device.drop('net/self/~Common~overlay');
      for (const { name } of device.list(FDB_RECORDS)) device.drop(`${FDB_RECORDS}/${name}`);
      device.drop('net/tunnels/tunnel/~Common~fl-tunnel');
    }),
  },
  {
    name: 'tunnel-key',
    what: "the key of the BIG-IP's tunnel is not the VNI",
    check: 'bigip-tunnel',
    breaks: ALL_BIGIP_FLOWS,
    inject: changeAndSettle(({ device }) =>
      device.put('net/tunnels/tunnel', { ...TUNNEL, key: 5 }),
    ),
  },
  {
    name: 'tunnel-port',
    what: "the BIG-IP's VXLAN profile has another port",
    check: 'bigip-tunnel',
    breaks: ALL_BIGIP_FLOWS,
    inject: changeAndSettle(({ device }) =>
      device.put('net/tunnels/vxlan', {
        name: 'fl-vxlan',
        partition: 'Common',
        port: 4789,
        floodingType: 'none',
      }),
    ),
  },
  {
    name: 'tunnel-local-address',
    what: "the local address of the BIG-IP's tunnel is not the lease's public IP",
    check: 'bigip-tunnel',
    breaks: ALL_BIGIP_FLOWS,
    inject: changeAndSettle(({ device }) =>
      device.put('net/tunnels/tunnel', { ...TUNNEL, localAddress: '10.1.10.246' }),
    ),
  },
  {
    name: 'self-ip-mask',
    what: 'the self IP has the mask /24 of the lease instead of /16 of the network',
    check: 'bigip-self-ip',
    breaks: ['bigIpToPod', 'bigIpToOtherPod'],
    inject: changeAndSettle(({ device }) => putTunnelSelfIp(device, 24)),
  },
  {
    name: 'node-not-annotated',
    what: 'a Node has no annotations',
    check: 'nodes-annotations',
    breaks: FIRST_POD_FLOWS,
    inject: changeAndSettle((lab) => lab.annotate(lab.node.spec.name, null, '')),
  },
  {
    name: 'annotation-stale',
    what: 'a Node is annotated with the MAC from before its reboot',
    check: 'nodes-annotations',
    breaks: FIRST_POD_FLOWS,
    inject: changeAndSettle((lab) => {
      const { name, publicIP } = lab.node.spec;
      lab.annotate(name, UNKNOWN_MAC, publicIP);
    }),
  },
  {
    name: 'annotation-vni-first',
    what: 'an annotation starts with the VNI, which CIS 1.14.0 mistakes for the MAC',
    check: 'nodes-annotations',
    breaks: FIRST_POD_FLOWS,
    inject: changeAndSettle((lab) => {
      const { name, publicIP, mac } = lab.node.spec;
      lab.cis.version = '1.14.0';
      lab.writeSite({ cisVersion: '1.14.0' });
      lab.annotate(name, mac, publicIP, JSON.stringify({ VNI: 1, VtepMAC: mac }));
    }),
  },
  {
    name: 'bigip-fdb-missing',
    what: 'the BIG-IP has no FDB record of a node',
    check: 'bigip-fdb',
    breaks: FIRST_POD_FLOWS,
    inject: changeAndSettle(({ cis, device, node }) => {
      cis.isHung = true;
      device.drop(`${FDB_RECORDS}/${node.spec.mac}`);
    }),
  },
  {
    name: 'bigip-arp-stale',
    what: 'the BIG-IP has an ARP entry of a pod with the MAC from before a reboot',
    check: 'bigip-arp',
    breaks: ['bigIpToPod'],
    inject: changeAndSettle((lab) => {
      const { name, publicIP, mac } = lab.node.spec;
      lab.annotate(name, UNKNOWN_MAC, publicIP);
      lab.cis.restart();
      lab.annotate(name, mac, publicIP);
    }),
  },
  {
    name: 'self-ip-missing',
    what: 'the overlay self IP of the BIG-IP was deleted',
    check: 'bigip-self-ip',
    breaks: ALL_BIGIP_FLOWS,
    inject: changeAndSettle(({ device }) => device.drop('net/self/~Common~overlay')),
  },
  {
    name: 'bigip-route-missing',
    what: "a BIG-IP with static routes is missing the route to a node's pods",
    check: 'bigip-routes',
    breaks: ['bigIpToPod'],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      await changeAndSettle(({ device }) => device.drop(routePath(device, '10.244.10.0/24')))(lab);
    },
  },
  {
    name: 'bigip-route-wrong',
    what: 'a static route of the BIG-IP points to the wrong node',
    check: 'bigip-routes',
    breaks: [],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      await changeAndSettle(({ device }) => {
        const route = device.list('net/route').find(({ network }) => network === '10.244.10.0/24');
        device.put('net/route', { ...route, gw: '10.1.10.152' });
      })(lab);
    },
  },
  {
    name: 'routes-flanneld-dead',
    what: 'flanneld of a node has been dead for longer than its lease, and its pods are reached by a static route',
    check: 'nodes-lease',
    breaks: ['podToPod'],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      const [, second] = lab.nodes;
      second.stop();
      await lab.etcd.remove(`subnets/${second.leaseKey}`);
      await lab.settle();
    },
  },
  {
    name: 'routes-cis-waits',
    what: 'CIS runs with --agent=cccl, and waits for a tunnel that static routes have replaced',
    check: 'nodes-cis',
    needsExternalFix: true,
    breaks: [],
    async inject(lab) {
      await lab.switchToMode('static-routes');
      const args = ['--bigip-partition=k8s', '--agent', 'cccl', '--pool-member-type=cluster'];
      lab.cluster.deployments.push(cisDeployment(args));
    },
  },
];
