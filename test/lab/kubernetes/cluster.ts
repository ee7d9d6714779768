import { type ChildProcess, spawn } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import {
  createCertificateCredentials,
  writeKubeconfig,
} from '../../support/kubernetes/kubeconfig.ts';
import type { NodeObject } from '../../support/kubernetes/node-store.ts';
import { nodeObject } from '../../support/kubernetes/nodes.ts';
import { type KubeApiResponse, sendApiRequest } from '../../support/kubernetes/send-request.ts';
import { getTestCertificates } from '../../support/network/certificates.ts';
import { LAB_ETCD_URL } from '../etcd.ts';
import type { LabNodeSpec } from '../machine.ts';
import { waitForStep } from '../time-limits.ts';

/**
 * The RBAC rules of each user. flannel has those of its manifest, and flannel-bigip has what it
 * needs for static routes or for a tunnel.
 */
const ROLES = {
  flannel: [rbacRule('nodes', 'get', 'list', 'watch'), rbacRule('nodes/status', 'patch')],
  'flannel-bigip': [rbacRule('nodes', 'get', 'list', 'watch')],
  'flannel-bigip-tunnel': [rbacRule('nodes', 'get', 'list', 'watch', 'create', 'patch', 'delete')],
};

function rbacRule(resource: string, ...verbs: readonly string[]) {
  return { apiGroups: [''], resources: [resource], verbs };
}

/** The fields of a Node that the lab reads. */
type NodeWithPodCidr = NodeObject & { readonly spec: { readonly podCIDR?: string } };

/**
 * Runs the real Kubernetes components that flannel needs. They listen only on the lab's loopback
 * interface.
 */
export class LabCluster {
  readonly folder: string;
  readonly cidr: string;
  readonly at: { readonly etcd: string; readonly port: number };
  readonly url: string;
  readonly #certificates = getTestCertificates();
  readonly #kubeconfigs = new Map<string, string>();
  readonly #processes: ChildProcess[] = [];
  /** The folder with the programs. An empty string means that they are on PATH. */
  #programFolder = '';

  /** @param cidr the cluster CIDR, from which Nodes are allocated their subnets */
  constructor(folder: string, cidr: string, at = { etcd: LAB_ETCD_URL, port: 6443 }) {
    this.folder = folder;
    this.cidr = cidr;
    this.at = at;
    this.url = `https://127.0.0.1:${at.port}`;
  }

  /** Starts only the API server. etcd must already be running. */
  async serve(options: Readonly<Record<string, string>> = {}): Promise<void> {
    const { ca, server } = this.#certificates;
    const apiServer = this.launch('kube-apiserver', {
      'etcd-servers': this.at.etcd,
      'secure-port': `${this.at.port}`,
      'bind-address': '127.0.0.1',
      'advertise-address': '10.1.10.150',
      'client-ca-file': ca,
      'tls-cert-file': server.cert,
      'tls-private-key-file': server.key,
      'service-account-issuer': 'https://lab',
      'service-account-key-file': server.cert,
      'service-account-signing-key-file': server.key,
      'authorization-mode': 'Node,RBAC',
      'service-cluster-ip-range': '10.96.0.0/16',
      ...options,
    });

    const hasExited = () => apiServer.exitCode !== null;
    const isReadyOrExited = async () =>
      hasExited() || (await this.request('admin', 'GET', '/api/v1/nodes')).status === 200;
    await waitForStep('kube-apiserver to start', isReadyOrExited);
    if (hasExited()) throw new Error(readFileSync(`${this.folder}/kube-apiserver.log`, 'utf8'));
  }

  /**
   * Starts the API server, creates the roles, and starts the controller manager, which allocates
   * subnets.
   */
  async start(): Promise<void> {
    await this.serve();
    await Promise.all(Object.entries(ROLES).map(([user, rules]) => this.allow(user, rules)));
    this.launch('kube-controller-manager', {
      kubeconfig: this.kubeconfig('admin'),
      'leader-elect': 'false',
      controllers: 'nodeipam,nodelifecycle',
      'allocate-node-cidrs': 'true',
      'cluster-cidr': this.cidr,
      'bind-address': '127.0.0.1',
      'cert-dir': this.folder,
      // The lab has no kubelets, so Nodes send no heartbeats.
      'node-monitor-grace-period': '24h',
    });
  }

  /** Starts the API server and the Endpoints controller of Kubernetes 1.18, without the fixed ports that they open by default. */
  async startOldKubernetes(programFolder: string): Promise<void> {
    this.#programFolder = programFolder;
    await this.serve({ 'insecure-port': '0' });
    this.launch('kube-controller-manager', {
      kubeconfig: this.kubeconfig('admin'),
      'leader-elect': 'false',
      controllers: 'endpoint',
      port: '0',
      'secure-port': '0',
    });
  }

  private launch(program: string, options: Readonly<Record<string, string>>): ChildProcess {
    const log = openSync(`${this.folder}/${program}.log`, 'a');
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(path.join(this.#programFolder, program), args, {
      stdio: ['ignore', log, log],
    });
    this.#processes.push(child);
    return child;
  }

  /**
   * Returns the path of a kubeconfig for `admin`, a kubelet (`system:node:NAME`) or a user in
   * ROLES.
   */
  kubeconfig(user: string): string {
    const cachedFile = this.#kubeconfigs.get(user);
    if (cachedFile) return cachedFile;

    const groups = { admin: 'system:masters', system: 'system:nodes' };
    const group = groups[user.split(':')[0] as keyof typeof groups] ?? 'lab';
    const credentials = createCertificateCredentials(this.#certificates, user, group);
    const file = writeKubeconfig(this.url, this.#certificates, user, credentials);
    this.#kubeconfigs.set(user, file);
    return file;
  }

  /** Grants RBAC rules to a user, through a ClusterRole and a binding with the user's name. */
  async allow(user: string, rules: readonly object[]): Promise<void> {
    const group = 'rbac.authorization.k8s.io';
    const create = (kind: string, fields: object) =>
      this.must('admin', 'POST', `/apis/${group}/v1/${kind.toLowerCase()}s`, {
        ...{ apiVersion: `${group}/v1`, kind, metadata: { name: user } },
        ...fields,
      });
    await create('ClusterRole', { rules });
    await create('ClusterRoleBinding', {
      roleRef: { apiGroup: group, kind: 'ClusterRole', name: user },
      subjects: [{ apiGroup: group, kind: 'User', name: user }],
    });
  }

  /**
   * Creates a Node as its kubelet would, and waits for its podCIDR.
   *
   * kube-controller-manager skips a subnet if it sees a new Node twice. In that case the Node is
   * recreated with the expected podCIDR set explicitly.
   */
  async addNode({ name, subnet }: LabNodeSpec): Promise<void> {
    const node = nodeObject(Number(name.slice(5)));
    const podCIDR = `${subnet}/24`;
    const create = (spec: object) =>
      this.must(`system:node:${name}`, 'POST', '/api/v1/nodes', { ...node, spec });
    const allocatedCidr = async () => (await this.node(name))?.spec.podCIDR;

    await create({});
    // The first Node also waits for kube-controller-manager to start.
    await waitForStep(`${name} to get a subnet`, allocatedCidr);
    if ((await allocatedCidr()) === podCIDR) return;
    await this.deleteNode(name);
    await create({ podCIDR });
  }

  async deleteNode(name: string): Promise<void> {
    if (await this.node(name)) await this.must('admin', 'DELETE', `/api/v1/nodes/${name}`);
  }

  /** Marks a Node as not ready, as its kubelet does when containers cannot start. */
  async markNotReady(name: string): Promise<void> {
    const conditions = [{ type: 'Ready', status: 'False', reason: 'KubeletNotReady' }];
    const urlPath = `/api/v1/nodes/${name}/status`;
    await this.must(`system:node:${name}`, 'PATCH', urlPath, { status: { conditions } });
  }

  async node(name: string): Promise<NodeWithPodCidr | null> {
    const { status, body } = await this.request('admin', 'GET', `/api/v1/nodes/${name}`);
    return status === 200 ? (body as unknown as NodeWithPodCidr) : null;
  }

  async nodes(): Promise<readonly NodeWithPodCidr[]> {
    const { items } = (await this.must('admin', 'GET', '/api/v1/nodes')).body;
    return items as NodeWithPodCidr[];
  }

  request(user: string, method: string, urlPath: string, body?: object): Promise<KubeApiResponse> {
    const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    return sendApiRequest(this, user, method, urlPath, body && JSON.stringify(body), contentType);
  }

  /** Sends a request, and throws unless it succeeds. */
  async must(
    user: string,
    method: string,
    urlPath: string,
    body?: object,
  ): Promise<KubeApiResponse> {
    const response = await this.request(user, method, urlPath, body);
    if (response.status < 300) return response;
    throw new Error(`${method} ${urlPath}: ${response.status} ${response.body['message']}`);
  }

  stop(): void {
    for (const child of this.#processes) child.kill('SIGKILL');
  }
}
