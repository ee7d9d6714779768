import { BIGIP_LEASE_KEY, type EtcdLab } from '../lab.ts';
import { LAB_NETWORK_CONFIG } from '../site.ts';
import {
  ALL_BIGIP_FLOWS,
  FIRST_POD_FLOWS,
  type LabFault,
  UNKNOWN_MAC,
  writeBigipLease,
} from './fault.ts';

/** Returns a step that changes the network config. A running flanneld keeps its settings and its subnet. */
function writeNetworkConfig(overrides: Readonly<Record<string, unknown>>) {
  return (lab: EtcdLab) =>
    lab.etcd.put('config', JSON.stringify({ ...LAB_NETWORK_CONFIG, ...overrides }), 'for-ever');
}

/** Faults in the site file, and differences between the site file and etcd. */
export const ETCD_FAULTS: readonly LabFault[] = [
  {
    name: 'lease-missing',
    what: 'the lease of the BIG-IP was deleted',
    check: 'etcd-bigip-lease',
    breaks: ALL_BIGIP_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.settle();
    },
  },
  {
    name: 'lease-wrong-mac',
    what: "the lease has a MAC that is not the tunnel's",
    check: 'etcd-bigip-lease',
    breaks: ALL_BIGIP_FLOWS,
    inject: writeBigipLease({ BackendData: { VtepMAC: UNKNOWN_MAC } }),
  },
  {
    name: 'lease-wrong-public-ip',
    what: 'the lease has a public IP that is not the BIG-IP',
    check: 'etcd-bigip-lease',
    breaks: ALL_BIGIP_FLOWS,
    inject: writeBigipLease({ PublicIP: '10.1.10.99' }),
  },
  {
    name: 'lease-other-backend',
    what: 'the lease has a different backend type, so flannel ignores it',
    check: 'etcd-bigip-lease',
    breaks: ALL_BIGIP_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.settle();
      await writeBigipLease({ BackendType: 'udp' })(lab);
    },
  },
  {
    name: 'lease-unreadable',
    what: 'the lease was typed with typographic quotes',
    check: 'etcd-bigip-lease',
    breaks: ALL_BIGIP_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.settle();
      const text = lab.bigipLease().replaceAll('"', '\u201d');
      await lab.etcd.put(BIGIP_LEASE_KEY, text, 'for-ever');
      await lab.settle();
    },
  },
  {
    name: 'lease-expires',
    what: 'the lease was written with a TTL and is never renewed',
    check: 'etcd-bigip-lease',
    breaks: [],
    async inject(lab) {
      await lab.etcd.put(BIGIP_LEASE_KEY, lab.bigipLease(), 'a-day');
      await lab.settle();
    },
  },
  {
    name: 'lease-in-other-store',
    what: 'the lease was written by etcdctl with API 2, flanneld reads v3',
    check: 'etcd-store',
    breaks: ALL_BIGIP_FLOWS,
    async inject(lab) {
      await lab.etcd.remove(BIGIP_LEASE_KEY);
      await lab.etcd.putV2(BIGIP_LEASE_KEY, lab.bigipLease());
      await lab.settle();
    },
  },
  {
    name: 'config-missing',
    what: 'there is no network config',
    check: 'etcd-config',
    breaks: [],
    inject: (lab) => lab.etcd.remove('config'),
  },
  {
    name: 'config-misspelt',
    what: 'a key of the network config is misspelt, so flannel ignores it',
    check: 'etcd-config',
    breaks: [],
    inject: writeNetworkConfig({ SubnetMax: undefined, SubnetMaximum: '10.244.99.0' }),
  },
  {
    name: 'range-overlap',
    what: "SubnetMax includes the BIG-IP's subnet in the allocation range",
    check: 'etcd-config',
    breaks: [],
    inject: writeNetworkConfig({ SubnetMax: '10.244.200.0' }),
  },
  {
    name: 'duplicate-public-ip',
    what: 'a forgotten second reservation has the public IP of the BIG-IP',
    check: 'etcd-leases',
    isHarmless: true,
    breaks: [],
    async inject(lab) {
      await lab.etcd.put('subnets/10.244.101.0-24', lab.bigipLease(), 'for-ever');
      await lab.settle();
    },
  },
  {
    name: 'overlapping-lease',
    what: "another reservation overlaps the BIG-IP's subnet",
    check: 'etcd-leases',
    isHarmless: true,
    needsExternalFix: true,
    breaks: [],
    async inject(lab) {
      const value = lab.bigipLease({
        PublicIP: '10.1.10.77',
        BackendData: { VtepMAC: UNKNOWN_MAC },
      });
      await lab.etcd.put('subnets/10.244.100.128-25', value, 'for-ever');
      await lab.settle();
    },
  },
  {
    name: 'deafening-key',
    what: 'flannel cannot read a key under subnets/',
    check: 'etcd-leases',
    breaks: [],
    async inject(lab) {
      await lab.etcd.put('subnets/bigip', lab.bigipLease(), 'for-ever');
      await lab.settle();
    },
  },
  {
    name: 'site-breaks-rule',
    what: "the allocation range in both the site file and etcd includes the BIG-IP's subnet",
    check: 'site-file',
    breaks: [],
    async inject(lab) {
      await writeNetworkConfig({ SubnetMax: '10.244.200.0' })(lab);
      lab.writeSite({ subnetMax: '10.244.200.0' });
    },
  },
  {
    name: 'vni-changed-in-etcd',
    what: "the VNI in etcd's network config was changed, and no flanneld has restarted yet",
    check: 'etcd-config',
    breaks: [],
    inject: writeNetworkConfig({ Backend: { Type: 'vxlan', VNI: 100 } }),
  },
  {
    name: 'vni-changed-and-restarted',
    what: "the VNI in etcd's network config was changed, and this node's flanneld has restarted",
    check: 'etcd-config',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    async inject(lab) {
      await writeNetworkConfig({ Backend: { Type: 'vxlan', VNI: 100 } })(lab);
      await lab.node.start();
      await lab.settle();
    },
  },
  {
    name: 'bad-key',
    what: 'an unparsable key under subnets/ has made flannel v0.27.4 delete all its routes',
    check: 'etcd-leases',
    breaks: [...FIRST_POD_FLOWS, 'podToPod'],
    async inject(lab) {
      lab.node.release = 'v0.27.4';
      await lab.etcd.put('subnets/bigip', lab.bigipLease(), 'for-ever');
      await lab.settle();
    },
  },
];
