import type { V1Deployment } from '@kubernetes/client-node';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';

const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';
const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';
const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';

/** Builds a CIS Deployment with the given container arguments. */
export function cisDeployment(...args: string[]): V1Deployment {
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.16.1', args }];
  const template = { spec: { containers } };
  return {
    metadata: { namespace: 'kube-system', name: 'k8s-bigip-ctlr-deployment' },
    spec: { selector: {}, template },
    status: { availableReplicas: 1 },
  };
}

/** A pod that CIS exposes. */
interface Pod {
  readonly ip: string;
  readonly node: string;
}

/**
 * Simulates the part of Container Ingress Services (CIS) that maintains the BIG-IP's tunnel.
 *
 * FDB records follow the Nodes. The real CIS recomputes ARP entries when pods are added or removed;
 * the simulator does so on restart.
 */
export class LabCis {
  version = '2.16.1';
  /** True if CIS has stopped reconciling. Only a restart clears this state. */
  isHung = false;

  constructor(
    readonly device: BigIpSimulator,
    readonly cluster: ApiServer,
    readonly pods: readonly Pod[],
  ) {}

  /** Makes the FDB records match the Nodes' annotations, reverting changes by other clients. */
  settle(): void {
    if (this.isHung) return;
    const desiredRecords = this.listNodes().map(({ ip, annotations }) => {
      const endpoint = annotations[PUBLIC_IP] ?? ip;
      return { name: this.readVtepMac(annotations) ?? placeholderMac(ip), endpoint };
    });
    if (this.device.list('net/tunnels/tunnel').every(({ name }) => name !== 'fl-tunnel')) return;

    const currentRecords = this.device
      .list(FDB_RECORDS)
      .map(({ name, endpoint }) => ({ name, endpoint }));
    if (JSON.stringify(currentRecords) === JSON.stringify(desiredRecords)) return;
    for (const { name } of currentRecords) this.device.drop(`${FDB_RECORDS}/${name}`);
    for (const record of desiredRecords) this.device.put(FDB_RECORDS, record);
  }

  restart(): void {
    this.isHung = false;
    this.settle();

    const nodes = new Map(this.listNodes().map((node) => [node.name, node]));
    const arpEntries = this.pods.map(({ ip, node }) => {
      return { ip, mac: this.readVtepMac(nodes.get(node)?.annotations ?? {}) };
    });
    // CIS aborts the whole batch if one entry has no MAC.
    if (arpEntries.some(({ mac }) => mac === null)) return;
    for (const { ip, mac } of arpEntries) {
      const name = `k8s-${ip}`;
      this.device.put('net/arp', { name, partition: 'Common', ipAddress: ip, macAddress: mac });
    }
  }

  /** Uninstalls CIS, together with its FDB records and ARP entries. */
  uninstall(): void {
    this.isHung = true;
    for (const { name } of this.device.list(FDB_RECORDS))
      this.device.drop(`${FDB_RECORDS}/${name}`);
    for (const { ip } of this.pods) this.device.drop(`net/arp/~Common~k8s-${ip}`);
  }

  private listNodes() {
    return this.cluster.store.all().map(({ metadata, status }) => {
      const { addresses } = status as { addresses: { type: string; address: string }[] };
      return {
        name: metadata.name,
        annotations: metadata.annotations ?? {},
        ip: addresses.find(({ type }) => type === 'InternalIP')?.address ?? '',
      };
    });
  }

  /**
   * Reads the VTEP MAC. CIS 1.14.0, 2.0 and 2.1 take the second quoted string instead of parsing
   * the JSON.
   */
  private readVtepMac(annotations: Readonly<Record<string, string>>): string | null {
    const backendData = annotations[BACKEND_DATA];
    if (backendData === undefined) return null;
    if (/^1\.14\.0|^2\.[01]\./.test(this.version)) return backendData.split('"')[3] ?? null;
    const { VtepMAC } = JSON.parse(backendData) as { VtepMAC?: string };
    return VtepMAC ?? null;
  }
}

/** Derives the placeholder MAC that CIS uses for a Node without a VTEP MAC. */
function placeholderMac(ip: string): string {
  const octets = ip.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
  return ['0a', '0a', ...octets].join(':');
}
