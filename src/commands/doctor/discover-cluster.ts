// Reads the cluster for `doctor --bigip`. It selects etcd or Kubernetes as `init --yes` does, but also accepts a cluster for which
// `init` would write no site file.

import { FALLBACK_CNI } from '../../core/cni/registry.ts';
import { formatEtcdPrefix } from '../../core/flannel/snapshot.ts';
import { suggestIntendedPrefix } from '../../core/leases/etcd/other-prefixes.ts';
import { replaceSubnetsWithPodIps } from '../../core/leases/pod-addresses.ts';
import { CliError, usageError } from '../../core/model/errors.ts';
import { listReadItems } from '../../core/model/reading.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import type { InitFacts } from '../init/pure/answers.ts';
import { PLACEHOLDER_CIDR } from '../init/pure/node-addresses.ts';
import { convertFlagsToAnswers, type InitOptions } from '../init/pure/options.ts';
import { AnnotatedClusterResolver } from '../init/wizard/annotated-cluster.ts';
import type { WizardProviders } from '../init/wizard/context.ts';
import { ETCD_CONNECTION_QUESTIONS, type EtcdQuestions } from '../init/wizard/etcd-questions.ts';
import { createLeaseStoreReaders } from '../init/wizard/lease-store-readers.ts';

/** The site name that `doctor --bigip` uses if no route description on the BIG-IPs contains one. */
const DERIVED_SITE_NAME = 'cluster';

const SELECT_CLUSTER_FIX =
  "Pass --kubeconfig, or --node-list if you have no cluster access. If flannel stores its leases in etcd, pass flanneld's settings as --endpoints, --prefix and --etcd-api.";

interface ClusterDiscovery {
  /** What was read from Kubernetes or etcd. The BIG-IPs have not been read yet. */
  readonly facts: InitFacts;
  /** Explains why routes to the nodes are not needed or cannot work. Null for a supported cluster. */
  readonly unroutable: CliError | null;
}

/** @throws CliError if neither Kubernetes nor etcd provides the cluster's nodes */
export async function discoverCluster(
  flags: InitOptions,
  runtime: Runtime,
  providers: WizardProviders,
): Promise<ClusterDiscovery> {
  const { cwd } = runtime;
  const { etcd, clusterReader } = createLeaseStoreReaders(flags, cwd, runtime, providers, {
    isQuiet: true,
  });
  const flagAnswers = convertFlagsToAnswers(flags);
  const baseFacts = {
    name: DERIVED_SITE_NAME,
    flagAnswers,
    bigipsByUrl: new Map(),
    etcd: {},
    etcdState: null,
  };

  try {
    const cluster = await clusterReader.find();
    if (cluster) return { facts: { ...baseFacts, cluster }, unroutable: null };
  } catch (error) {
    if (clusterReader.rejectedCluster === null) throw error;
    const { kubernetes, evidence, reason } = clusterReader.rejectedCluster;
    const nodes = replaceSubnetsWithPodIps(evidence.nodes, listReadItems(evidence.pods));
    const hasAddresses = nodes.some(({ podCIDRs }) => podCIDRs.length > 0);
    if (!hasAddresses) flagAnswers.set('network', PLACEHOLDER_CIDR);
    const cluster = { cni: FALLBACK_CNI, kubernetes, nodes, network: null };
    return { facts: { ...baseFacts, cluster }, unroutable: reason };
  }

  const etcdFacts = await readEtcd(etcd, clusterReader.failureReason);
  const resolver = new AnnotatedClusterResolver(flags, cwd, runtime, providers);
  const annotatedCluster = await resolver.getSection(new Map());
  return {
    facts: { ...baseFacts, ...etcdFacts, cluster: null, annotatedCluster },
    unroutable: null,
  };
}

/** @param clusterFailure explains why Kubernetes was not used, or is null if the user selected etcd */
async function readEtcd(etcd: EtcdQuestions, clusterFailure: string | null) {
  const answers = new Map([
    ['flanneld', 'yes'],
    ...ETCD_CONNECTION_QUESTIONS.map((id) => [id, ''] as const),
  ]);
  const createError = (cause: string, fix = SELECT_CLUSTER_FIX) =>
    new CliError(
      `Cannot find the cluster's pod subnets. ${clusterFailure ? `${clusterFailure} ` : ''}${cause}`,
      { fix },
    );

  const connectionError = await etcd.findConnectionError(answers);
  if (connectionError)
    throw clusterFailure ? createError(connectionError.message) : connectionError;

  const isApiAmbiguous = (await etcd.findNextQuestion(answers))?.id === 'etcd-api';
  const discovered = await etcd.discover(answers);
  const { etcdState, etcdNetworks = [] } = discovered;
  if (isApiAmbiguous && etcdState?.snapshot.config) {
    throw usageError(
      'etcd holds flannel keys under both its v2 and its v3 API.',
      'Pass --etcd-api v2 for flannel v0.17 and earlier, or --etcd-api v3 for later releases.',
    );
  }
  if (etcdState?.config) return discovered;

  const prefixAdvice =
    etcdState && suggestIntendedPrefix({ keys: etcdState, networks: etcdNetworks });
  throw createError(
    `etcd has no valid flannel network config under ${formatEtcdPrefix(etcdState?.snapshot.prefix ?? '')}.`,
    prefixAdvice === null ? SELECT_CLUSTER_FIX : `${prefixAdvice}\n${SELECT_CLUSTER_FIX}`,
  );
}
