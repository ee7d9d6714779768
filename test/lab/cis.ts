import type { V1Deployment } from '@kubernetes/client-node';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';

const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';
const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';
const TUNNEL = 'fl-tunnel';
const FDB_RECORDS = `net/fdb/tunnel/~Common~${TUNNEL}/records`;

/** Builds a CIS Deployment with the given container arguments. */
export function cisDeployment(args: string[], version = '2.16.1'): V1Deployment {
  const containers = [{ name: 'cis', image: `f5networks/k8s-bigip-ctlr:${version}`, args }];
  const template = { spec: { containers } };
  return {
    metadata: { namespace: 'kube-system', name: 'k8s-bigip-ctlr-deployment' },
    spec: { selector: {}, template },
    status: { availableReplicas: 1 },
  };
}

/** A pod that CIS exposes. */
export interface PublishedPod {
  readonly ip: string;
  readonly node: string;
}

/**
 * Simulates the part of Container Ingress Services (CIS) that maintains the BIG-IP's tunnel, as observed with 1.14.0 and 2.1.1, and as the
 * source of 2.16.1 has it.
 *
 * FDB records follow the Nodes. ARP entries are computed only when CIS starts, or when the published pods change. CIS's driver then keeps
 * writing that result to the BIG-IP, whatever happens to the annotations.
 */
export class LabCis {
  readonly device: BigIpSimulator;
  readonly cluster: ApiServer;
  version = '2.16.1';
  /** True if CIS has stopped reconciling. Only a restart clears this state. */
  isHung = false;
  /** True if the driver of an old CIS connects only after the first computation, so that a restart does not recreate all entries. */
  hasSlowLogin = false;
  /** False while an old CIS has not polled the Nodes again, so that its FDB records stay as they are. */
  hasPolled = true;
  pods: readonly PublishedPod[] = [];
  /** The latest result. Null if no computation has succeeded since the start. */
  #macByPodIP: ReadonlyMap<string, string> | null = null;

  constructor(device: BigIpSimulator, cluster: ApiServer) {
    this.device = device;
    this.cluster = cluster;
  }

  /** Replaces the published pods. */
  publish(pods: readonly PublishedPod[]): void {
    this.pods = pods;
    if (!this.isHung) this.computeArpEntries();
    this.settle();
  }

  /** Writes the FDB records and the computed ARP entries, reverting changes by other clients. */
  settle(): void {
    const hasTunnel = this.device.list('net/tunnels/tunnel').some(({ name }) => name === TUNNEL);
    const waitsForArpEntries = !this.isOld && this.#macByPodIP === null;
    if (this.isHung || !hasTunnel || waitsForArpEntries) return;

    if (this.hasPolled) this.writeFdbRecords();
    this.writeArpEntries(this.#macByPodIP ?? new Map());
  }

  restart(): void {
    this.isHung = false;
    this.hasPolled = true;
    this.#macByPodIP = null;
    if (!this.hasSlowLogin) this.settle();
    if (this.pods.length > 0) this.computeArpEntries();
    this.settle();
  }

  /** Uninstalls CIS, together with its FDB records and ARP entries. */
  uninstall(): void {
    this.isHung = true;
    for (const { name } of this.device.list(FDB_RECORDS))
      this.device.drop(`${FDB_RECORDS}/${name}`);
    this.writeArpEntries(new Map());
  }

  /** CIS 1.14.0, 2.0 and 2.1 cannot modify an ARP entry, and write to the BIG-IP before they have computed any. */
  private get isOld(): boolean {
    return /^1\.14\.0|^2\.[01]\./.test(this.version);
  }

  private computeArpEntries(): void {
    const annotationsByNode = new Map(
      this.listNodes().map((node) => [node.name, node.annotations]),
    );
    const macByPodIP = new Map<string, string>();
    for (const { ip, node } of this.pods) {
      const annotations = annotationsByNode.get(node) ?? {};
      const mac = this.readVtepMac(annotations);
      // One pod on a Node without annotations aborts the computation for all pods.
      if (mac === null || annotations[PUBLIC_IP] === undefined) return;
      macByPodIP.set(ip, mac);
    }
    this.#macByPodIP = macByPodIP;
  }

  private writeFdbRecords(): void {
    const desiredRecords = this.listNodes().map(({ ip, annotations }) => {
      const endpoint = annotations[PUBLIC_IP] ?? ip;
      return { name: this.readVtepMac(annotations) ?? placeholderMac(ip), endpoint };
    });
    const currentRecords = this.device
      .list(FDB_RECORDS)
      .map(({ name, endpoint }) => ({ name, endpoint }));
    if (JSON.stringify(currentRecords) === JSON.stringify(desiredRecords)) return;

    for (const { name } of currentRecords) this.device.drop(`${FDB_RECORDS}/${name}`);
    for (const record of desiredRecords) this.device.put(FDB_RECORDS, record);
  }

  private writeArpEntries(macByPodIP: ReadonlyMap<string, string>): void {
    const entries = this.device.list('net/arp').filter(({ name }) => `${name}`.startsWith('k8s'));
    for (const { name, ipAddress } of entries) {
      if (!macByPodIP.has(`${ipAddress}`)) this.device.drop(`net/arp/~Common~${name}`);
    }
    for (const [ipAddress, macAddress] of macByPodIP) {
      const entry = entries.find((candidate) => candidate['ipAddress'] === ipAddress);
      if (entry && (this.isOld || entry['macAddress'] === macAddress)) continue;
      const name = `k8s-${ipAddress}`;
      this.device.put('net/arp', { name, partition: 'Common', ipAddress, macAddress });
    }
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
    if (this.isOld) return backendData.split('"')[3] ?? null;
    const { VtepMAC } = JSON.parse(backendData) as { VtepMAC?: string };
    return VtepMAC ?? null;
  }
}

/** Derives the placeholder MAC that CIS uses for a Node without a VTEP MAC. */
function placeholderMac(ip: string): string {
  const octets = ip.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
  return ['0a', '0a', ...octets].join(':');
}
