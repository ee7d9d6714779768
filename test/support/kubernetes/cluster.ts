import { buildFlannelAnnotations } from '../../../src/core/flannel/annotations.ts';
import { type FastCliOptions, runCliFast } from '../cli/built-cli.ts';
import { type CliResult, temporaryFolder } from '../cli/process.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE, nodeLease, storeWith } from '../sites.ts';
import { type ApiServer, startApiServer } from './api-server.ts';
import type { NodeObject } from './node-store.ts';

const macOf = (nodeNumber: number) =>
  `5a:7d:2e:91:${(nodeNumber >> 8).toString(16).padStart(2, '0')}:${(nodeNumber & 255).toString(16).padStart(2, '0')}`;
const ipOf = (nodeNumber: number) => `10.1.${10 + (nodeNumber >> 8)}.${nodeNumber & 255}`;

/** The annotations that a Node has before flannel-bigip annotates it. */
export const INITIAL_NODE_ANNOTATIONS = { 'node.alpha.kubernetes.io/ttl': '0' };

/**
 * Returns the expected annotations of `node-N`. They match its lease unless another MAC is given.
 */
export const expectedNodeAnnotations = (nodeNumber: number, mac = macOf(nodeNumber)) => ({
  ...INITIAL_NODE_ANNOTATIONS,
  ...buildFlannelAnnotations(ipOf(nodeNumber), mac),
});

/** Returns the JSON of a file store with leases for the given nodes and for the BIG-IP. */
export function clusterStoreJson(nodes: readonly number[]): string {
  const keys = {
    config: '{"Network":"10.244.0.0/16","SubnetLen":29,"Backend":{"Type":"vxlan"}}',
    'subnets/10.244.100.0-24': LEASE_VALUE,
  };
  const nodeLeases = nodes.map((nodeNumber) => [
    `subnets/10.244.${nodeNumber & 255}.${(nodeNumber >> 8) * 8}-29`,
    nodeLease(ipOf(nodeNumber), macOf(nodeNumber)),
  ]);
  return storeWith(keys, Object.fromEntries(nodeLeases));
}

/** A test cluster that consists of a fake API server, a file store and a site file. */
export interface FakeCluster {
  readonly api: ApiServer;
  readonly folder: string;
  /** Runs a CLI command in the cluster's folder, as the given Kubernetes user. */
  runAs(user: string, args: readonly string[], options?: FastCliOptions): Promise<CliResult>;
  /** Returns the annotations of each Node, by Node name. */
  annotations(): Record<string, Readonly<Record<string, string>> | undefined>;
  /** Lists the requests that the API server received, e.g. `patch node-21`. */
  verbs(): string[];
}

export async function startCluster(
  nodes: readonly NodeObject[],
  leases: readonly number[],
  site = DEFAULT_SITE_YAML,
): Promise<FakeCluster> {
  const api = await startApiServer(nodes);
  const folder = temporaryFolder({
    'flannel-bigip.yaml': site,
    'etcd.json': clusterStoreJson(leases),
  });
  return {
    api,
    folder,
    runAs: (user, args, options = {}) =>
      runCliFast([...args, '--endpoints', 'file:etcd.json', '--kubeconfig', api.kubeconfig(user)], {
        cwd: folder,
        ...options,
      }),
    annotations: () =>
      Object.fromEntries(
        api.store.all().map(({ metadata }) => [metadata.name, metadata.annotations]),
      ),
    verbs: () => api.requests.map(({ verb, name }) => (name === null ? verb : `${verb} ${name}`)),
  };
}
