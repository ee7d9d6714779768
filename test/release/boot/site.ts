import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { pipeSockets } from '../../lab/pipe.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import type { ApiServer } from '../../support/kubernetes/api-server.ts';
import type { NodeObject } from '../../support/kubernetes/node-store.ts';
import { nodeObject } from '../../support/kubernetes/nodes.ts';
import { getTestCertificates, issueClientCertificate } from '../../support/network/certificates.ts';
import { Guest, type GuestHost, waitFor } from './guest.ts';
import { runProgram, runProgramOrThrow, startServer, stopServer } from './run.ts';

export const ETCD_URL = 'http://10.1.10.150:2379';
export const BIGIP_MAC = '00:0c:29:2e:db:2e';
export const BIGIP_LEASE_KEY = '/coreos.com/network/subnets/10.244.245.0-24';

export const NETWORK_CONFIG = {
  Network: '10.244.0.0/16',
  SubnetMax: '10.244.199.0',
  Backend: { Type: 'vxlan' },
};

const BIGIP_LEASE = {
  PublicIP: '10.1.10.245',
  BackendType: 'vxlan',
  BackendData: { VtepMAC: BIGIP_MAC },
};

const CREATE_NETWORK = `
  mount -t tmpfs tmpfs /run
  ip link set lo up
  ip link add lan up address 02:00:0a:01:0a:96 type bridge
  ip addr add 10.1.10.150/24 dev lan
  ip netns add bigip
  ip link add bigip up master lan type veth peer name eth0 netns bigip
  ip -n bigip link set eth0 up
  ip -n bigip addr add 10.1.10.245/24 dev eth0
  ip -n bigip link add tunnel up address ${BIGIP_MAC} type vxlan id 1 local 10.1.10.245 dev eth0 dstport 8472 nolearning
  ip -n bigip addr add 10.244.245.10/16 dev tunnel`;

/** A network in its own namespaces, with a real etcd, a fake API server, a Linux host in place of the BIG-IP, and guests as nodes. */
export class BootSite implements GuestHost {
  readonly imageLayers: string;
  readonly api: ApiServer;
  readonly folder = temporaryFolder();
  readonly guests: Guest[] = [];
  readonly #log = openSync(path.join(this.folder, 'site.log'), 'a');
  readonly #namespaceHolder = startServer(
    ['unshare', '--net', '--mount', 'sleep', 'infinity'],
    this.#log,
  );
  readonly commandPrefix = ['nsenter', `--target=${this.#namespaceHolder.pid}`, '--net', '--mount'];
  readonly #apiProxy = net.createServer((client) =>
    pipeSockets(client, net.connect(Number(new URL(this.api.url).port), '127.0.0.1')),
  );
  #etcd: ChildProcess | null = null;

  constructor(imageLayers: string, api: ApiServer) {
    this.imageLayers = imageLayers;
    this.api = api;
  }

  async start(): Promise<void> {
    // Until `unshare` has started `sleep`, the namespaces are still those of the test.
    const programFile = `/proc/${this.#namespaceHolder.pid}/comm`;
    await waitFor('the namespaces', async () => readFileSync(programFile, 'utf8') === 'sleep\n');
    await this.sh(CREATE_NETWORK);

    mkdirSync(path.join(this.folder, 'shared'));
    await once(this.#apiProxy.listen(path.join(this.folder, 'shared/api.sock')), 'listening');
    await this.startEtcd();
    await this.etcdctl('put', '/coreos.com/network/config', JSON.stringify(NETWORK_CONFIG));
    await this.etcdctl('put', BIGIP_LEASE_KEY, JSON.stringify(BIGIP_LEASE));
  }

  async stop(): Promise<void> {
    await Promise.all(this.guests.map((guest) => guest.powerOff()));
    await this.stopEtcd();
    await stopServer(this.#namespaceHolder, 'SIGKILL');
    this.#apiProxy.close();
    await this.api.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  sh(script: string): Promise<string> {
    return runProgramOrThrow([...this.commandPrefix, 'sh', '-ec', script]);
  }

  async startEtcd(): Promise<void> {
    const urls = [`--listen-client-urls=${ETCD_URL}`, `--advertise-client-urls=${ETCD_URL}`];
    const command = [...this.commandPrefix, 'etcd', `--data-dir=${this.folder}/etcd`, ...urls];
    this.#etcd = startServer(command, this.#log);
    await waitFor('etcd', () => this.etcdctl('endpoint', 'health').then(() => true));
  }

  async stopEtcd(): Promise<void> {
    if (this.#etcd !== null) await stopServer(this.#etcd, 'SIGKILL');
    this.#etcd = null;
  }

  etcdctl(...args: string[]): Promise<string> {
    const command = ['env', 'ETCDCTL_API=3', 'etcdctl', `--endpoints=${ETCD_URL}`, ...args];
    return runProgramOrThrow([...this.commandPrefix, ...command]);
  }

  /**
   * Creates a guest that is not yet running, and its Node. They have the name `node-N` and the address 10.1.10.N.
   *
   * @param original a stopped guest whose disk is copied, including its kubelet's credentials
   */
  async createGuest(number: number, original?: Guest): Promise<Guest> {
    const guest = new Guest(this, `node-${number}`);
    this.guests.push(guest);
    if (original) await this.sh(`cp -a ${original.disk} ${guest.disk}`);
    await guest.mountDisk(this.imageLayers);
    await guest.setAddress(`10.1.10.${number}`);
    if (!original) await this.joinCluster(guest, number);
    return guest;
  }

  /** Creates a Node for the guest, and gives its kubelet the credentials. */
  async joinCluster(guest: Guest, number: number): Promise<void> {
    this.api.store.create(nodeObject(number));
    const { ca } = getTestCertificates();
    const subject = `/O=system:nodes/CN=system:node:${guest.name}`;
    const { cert, key } = issueClientCertificate(getTestCertificates(), subject);
    await guest.writeFile('/etc/kubernetes/ca.pem', readFileSync(ca, 'utf8'));
    await guest.writeFile('/etc/kubernetes/node-name', guest.name);
    await this.writeKubeconfig(guest, 'kubelet', cert, key);
  }

  /** Writes /etc/kubernetes/admin.conf. */
  async grantAdminAccess(guest: Guest): Promise<void> {
    const subject = '/O=system:masters/CN=admin';
    const { cert, key } = issueClientCertificate(getTestCertificates(), subject);
    await this.writeKubeconfig(guest, 'admin', cert, key);
  }

  private async writeKubeconfig(guest: Guest, user: string, cert: string, key: string) {
    const cluster = { server: 'https://127.0.0.1:6443', 'certificate-authority': 'ca.pem' };
    const credentials = { 'client-certificate': `${user}.pem`, 'client-key': `${user}-key.pem` };
    const kubeconfig = {
      'current-context': 'test',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: user, user: credentials }],
      contexts: [{ name: 'test', context: { cluster: 'test', user } }],
    };
    await guest.writeFile(`/etc/kubernetes/${user}.conf`, JSON.stringify(kubeconfig));
    await guest.writeFile(`/etc/kubernetes/${user}.pem`, readFileSync(cert, 'utf8'));
    await guest.writeFile(`/etc/kubernetes/${user}-key.pem`, readFileSync(key, 'utf8'));
  }

  /**
   * Creates a healthy node without flannel-bigip's units.
   *
   * @param configure changes the guest's disk before its first boot
   */
  async addNode(number: number, configure?: (guest: Guest) => Promise<unknown>): Promise<Guest> {
    const guest = await this.createGuest(number);
    await configure?.(guest);
    await guest.boot();
    await guest.sh(`flannel-bigip node annotate --yes --endpoints ${ETCD_URL}`);
    await this.restartCis(guest);
    await waitFor(`the BIG-IP to reach ${guest.name}`, () => this.canBigipReach(guest));
    return guest;
  }

  /** Reboots a node, and returns whether the BIG-IP then reaches its pod, without a restart of CIS. */
  async survivesReboot(guest: Guest): Promise<boolean> {
    await guest.reboot();
    await this.publishPodAsAtStart(guest);
    return this.canBigipReach(guest);
  }

  /** Gives the BIG-IP the entries that CIS writes when a pod starts. They come from the annotations that the Node had at that time. */
  async publishPodAsAtStart(guest: Guest): Promise<void> {
    await this.writeBigipEntries(
      guest,
      JSON.parse(await guest.sh('cat /run/node-at-kubelet-start.json')),
    );
  }

  /** Gives the BIG-IP the entries that follow from the Node's current annotations. */
  restartCis(guest: Guest): Promise<void> {
    return this.writeBigipEntries(guest, this.api.store.get(guest.name));
  }

  private async writeBigipEntries(guest: Guest, { metadata }: NodeObject): Promise<void> {
    const getAnnotation = (name: string) =>
      metadata.annotations?.[`flannel.alpha.coreos.com/${name}`] ?? '';
    const mac = JSON.parse(getAnnotation('backend-data')).VtepMAC;
    await this.sh(`
      bridge -n bigip fdb replace ${mac} dev tunnel dst ${getAnnotation('public-ip')} self permanent
      ip -n bigip neigh replace ${await guest.readPodIP()} dev tunnel lladdr ${mac} nud permanent`);
  }

  async canBigipReach(guest: Guest): Promise<boolean> {
    const ping = ['ping', '-c', '1', '-w', '5', await guest.readPodIP()];
    const { code } = await runProgram([
      ...this.commandPrefix,
      'ip',
      'netns',
      'exec',
      'bigip',
      ...ping,
    ]);
    return code === 0;
  }
}
