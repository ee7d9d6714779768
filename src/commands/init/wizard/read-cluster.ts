// `init` has to find out whether the pod subnets are stored in Kubernetes or in etcd. Flags such as `--endpoints` or
// `--kubeconfig` decide that. Without such flags, `init` inspects kubectl's current cluster, which may be unrelated to the
// site.

import path from 'node:path';
import {
  type CniEvidence,
  type DetectedCni,
  detectClusterCni,
  explainUnidentifiedCni,
} from '../../../core/cluster/detect-cni.ts';
import { findUnsupportedCluster } from '../../../core/cluster/unsupported-clusters.ts';
import { CNI_DRIVERS } from '../../../core/cni/registry.ts';
import { detectAnnotationWriter } from '../../../core/flannel/annotations.ts';
import { type DecodedSnapshot, hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import { type Advice, advise } from '../../../core/model/advice.ts';
import { CliError } from '../../../core/model/errors.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { createReading, explainFailedReading, NOT_REQUESTED } from '../../../core/model/reading.ts';
import { checkForKubeSubnetManager } from '../../../core/plan/nodes/subnet-manager.ts';
import { canPrompt, type Runtime } from '../../../io/output/runtime.ts';
import { askChoice, askText } from '../../../io/output/terminal/ask.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import type { KubernetesClient } from '../../../providers/kubernetes/client.ts';
import { NodeListProvider } from '../../../providers/kubernetes/node-list.ts';
import { buildNodeListCommand } from '../../../providers/kubernetes/pod-subnets.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import { toPlainValue } from '../../../util/syntax/ast.ts';
import { parseJsonText } from '../../../util/syntax/json.ts';
import { pluralize, withFullStop } from '../../../util/wording.ts';
import type { DiscoveredCluster } from '../pure/answers.ts';
import { convertFlagsToAnswers, hasClusterFlag, type InitOptions } from '../pure/options.ts';
import { readCisUsage } from './cis-node-exclusion.ts';
import type { WizardProviders } from './context.ts';
import { buildClusterSelection, toSiteFilePath } from './site-file-paths.ts';

/** A cluster that needs no routes, is unsupported, or has a CNI plugin that was not identified. */
interface RejectedCluster extends Pick<DiscoveredCluster, 'kubernetes'> {
  readonly evidence: CniEvidence;
  readonly reason: CliError;
}

/** Detects the CNI plugin and reads the Nodes of a cluster that stores its pod subnets in Kubernetes. */
export class ClusterReader {
  readonly flags: InitOptions;
  readonly siteFolder: string;
  readonly etcdSelectedBy: 'option' | 'host' | null;
  readonly readEtcd: () => Promise<DecodedSnapshot | null>;
  readonly runtime: Runtime;
  readonly providers: WizardProviders;
  readonly isQuiet: boolean;
  /** Caches the detected cluster, because `init` recomputes all prompts after each input. */
  #cluster: Promise<DiscoveredCluster | null> | null = null;
  #hasWarned = false;
  /** Set when `find` throws because the cluster is unsupported. `doctor` can still diagnose that cluster. */
  rejectedCluster: RejectedCluster | null = null;
  /** Sentences that explain why no usable cluster was detected. Null if there is nothing to explain. */
  failureReason: string | null = null;

  /**
   * @param etcdSelectedBy what selects an etcd: a flag (`option`), this host's settings (`host`), or nothing
   * (null)
   * @param readEtcd reads the etcd that `init` would use by default, and returns null on failure
   * @param isQuiet skips the reads, notes and warnings that concern only writing a site file
   */
  constructor(
    flags: InitOptions,
    siteFolder: string,
    etcdSelectedBy: 'option' | 'host' | null,
    readEtcd: () => Promise<DecodedSnapshot | null>,
    runtime: Runtime,
    providers: WizardProviders,
    isQuiet = false,
  ) {
    this.flags = flags;
    this.siteFolder = siteFolder;
    this.etcdSelectedBy = etcdSelectedBy;
    this.readEtcd = readEtcd;
    this.runtime = runtime;
    this.providers = providers;
    this.isQuiet = isQuiet;
  }

  /** True if a flag or this host's settings select etcd. A flag that selects a Kubernetes cluster overrides the host's settings. */
  private get isEtcdSelected(): boolean {
    const { etcdSelectedBy, flags } = this;
    return etcdSelectedBy === 'option' || (etcdSelectedBy === 'host' && !hasClusterFlag(flags));
  }

  /** Returns the cluster that stores the pod subnets, or null if they appear to be stored in etcd. */
  async find(): Promise<DiscoveredCluster | null> {
    if (this.isEtcdSelected) return null;
    this.#cluster ??= this.discover();
    return this.#cluster;
  }

  /** Explains why `init` assumes etcd, and how to select a cluster instead. Null if no hint is needed. */
  get hint(): string | null {
    const advice =
      'Assuming that the cluster uses flannel with etcd. For any other cluster, run init with --kubeconfig. If you have no access to the cluster, ask a colleague to run this command, then pass --node-list nodes.json:';
    return this.failureReason && `${this.failureReason} ${advice}\n  ${buildNodeListCommand()}`;
  }

  /**
   * Warns once if etcd has no node leases, because the leases may then be in Kubernetes.
   *
   * @param etcdState null if etcd was not read
   */
  async warnIfEtcdHasNoNodes(etcdState: DecodedSnapshot | null): Promise<void> {
    if (this.#hasWarned || hasNodeLeases(etcdState)) return;
    this.#hasWarned = true;
    if (!this.isEtcdSelected) {
      // Print the hint only in a non-interactive run. An interactive run has shown it above the first question.
      if (this.hint && !canPrompt(this.runtime)) this.print(`warning: ${this.hint}`);
      return;
    }

    const cluster = await this.discover();
    if (cluster === null) return;
    const { kubeconfig, nodeList, context } = cluster.kubernetes;
    const source = nodeList ?? `${kubeconfig ?? "kubectl's kubeconfig"} (context ${context})`;
    const etcdStatus =
      etcdState === null ? 'etcd was not read.' : 'The selected etcd has no node leases.';
    this.print(
      `warning: flannel may not use etcd. ${source} describes a cluster in which flannel stores its leases in Kubernetes (--kube-subnet-mgr). ${etcdStatus} To create a site file for that cluster, pass --kubeconfig or --node-list, and omit the etcd flags.`,
    );
  }

  private async discover(): Promise<DiscoveredCluster | null> {
    const { nodeList, offline } = this.flags;
    if (nodeList !== undefined) return this.inspectNodeList(nodeList);
    const connected = offline ? null : await this.connect();
    return connected && this.inspectCluster(connected.provider, connected.evidence);
  }

  /** Connects to the cluster and reads it. If that is not possible, it sets `failureReason` and returns null. */
  private async connect(): Promise<{ provider: KubernetesProvider; evidence: CniEvidence } | null> {
    const provider = this.providers.openCluster(this.flags, this.runtime);
    if (provider === null) {
      this.failureReason = 'No kubeconfig was found.';
      return null;
    }

    const isExplicit = hasClusterFlag(this.flags);
    try {
      const { file, plugin } = (await provider.client()).kubeconfig;
      // A credential plugin may open a sign-in prompt, so it runs only for an explicitly selected cluster.
      if (isExplicit || !plugin) return { provider, evidence: await provider.readCniEvidence() };
      this.failureReason = `${file} uses a credential plugin, which init runs only if you select the cluster explicitly.`;
      return null;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (!isExplicit) {
        this.failureReason = `Failed to read kubectl's current cluster. ${error.message}`;
        return null;
      }
      const server = await this.promptForServer(provider, error);
      const remote = this.providers.openCluster(this.flags, this.runtime, server);
      return remote && { provider: remote, evidence: await remote.readCniEvidence() };
    }
  }

  /**
   * Prompts for the API server's address if the kubeconfig points to localhost, as one from k3s does.
   *
   * @throws `connectionError` if the server is not localhost, or if the run is non-interactive
   */
  private async promptForServer(
    provider: KubernetesProvider,
    connectionError: CliError,
  ): Promise<string> {
    const { server } = (await provider.client()).kubeconfig;
    if (!isLoopbackUrl(server) || !canPrompt(this.runtime)) throw connectionError;

    const message = `${server} is unreachable from this host. API server URL:`;
    const check = async (input: string) =>
      URL.canParse(input) ? null : 'Enter a URL such as https://10.1.10.2:6443.';
    return askText(this.runtime, { message, check });
  }

  private async inspectCluster(
    provider: KubernetesProvider,
    evidence: CniEvidence,
  ): Promise<DiscoveredCluster | null> {
    const api = await provider.client();
    const kubernetes = this.buildKubernetesSection(provider, api);
    const reject = (reason: CliError) =>
      this.addWrongClusterHint(this.recordRejection({ kubernetes, evidence, reason }));
    const { addHostSubnetEvidence } = await import(
      '../../../providers/kubernetes/cluster-support.ts'
    );
    const location = `at ${api.kubeconfig.server}`;
    const detected = detectClusterCni(await addHostSubnetEvidence(evidence, api));
    if (detected === null) {
      if (await this.confirmFlannelOnEtcd(evidence, location)) return null;
      throw reject(explainUnidentifiedCni(evidence, location));
    }

    // If the user selected etcd, silently ignore a cluster that does not run flannel, because it must be
    // unrelated.
    const isFlannel = !(detected instanceof CliError) && detected.cni === 'flannel';
    if (this.isEtcdSelected && !isFlannel) return null;

    // If the ConfigMap cannot be read, `init` prompts for the cluster CIDR instead.
    const configText = isFlannel ? await api.readNetworkConfig().catch(() => null) : null;
    const isConclusive = !isFlannel || hasProofOfLeasesInKubernetes(detected, evidence.nodes);
    if (!isConclusive && !this.areAnnotationsFromFlannel(evidence.nodes, configText)) return null;

    if (await this.isOverruledByEtcd(isConclusive)) return null;
    if (await this.askWhetherFlannelUsesEtcd(detected, evidence, location)) return null;
    if (detected instanceof CliError) throw reject(detected);

    if (!this.isEtcdSelected) this.announceCluster(api, kubernetes, detected, evidence.pods);
    const { kubernetesClusterId } = await provider.readClusterId();
    return {
      cni: detected.cni,
      id: kubernetesClusterId,
      kubernetes,
      nodes: detected.nodes,
      network: parseConfigMapNetwork(configText),
      observed: evidence,
      cisUsage: await this.readCisUsageIfNeeded(provider, detected),
    };
  }

  /** The default kubeconfig may belong to another cluster, so an etcd with node leases takes precedence. */
  private async isOverruledByEtcd(isDetectionConclusive: boolean): Promise<boolean> {
    const isConfirmed = hasClusterFlag(this.flags) && isDetectionConclusive;
    return !this.isEtcdSelected && !isConfirmed && hasNodeLeases(await this.readEtcd());
  }

  private async readCisUsageIfNeeded(provider: KubernetesProvider, { nodes }: DetectedCni) {
    return this.isQuiet || this.isEtcdSelected ? undefined : readCisUsage(provider, nodes);
  }

  /** Decides whether a cluster without known pod subnets runs flannel with etcd. Without evidence, it asks the user. */
  private async confirmFlannelOnEtcd(evidence: CniEvidence, location: string): Promise<boolean> {
    if (!(await this.hasEvidenceOfFlannelOnEtcd(evidence)))
      return this.askWhetherFlannelUsesEtcd(null, evidence, location);
    this.failureReason = `The Nodes ${location} show no pod subnets, which is typical of flannel with etcd.`;
    return true;
  }

  /** Returns whether a flag, the environment, the Nodes' annotations or the keys in etcd point to flannel with etcd. */
  private async hasEvidenceOfFlannelOnEtcd({ nodes }: CniEvidence): Promise<boolean> {
    if (this.etcdSelectedBy !== null || nodes.length === 0) return true;
    if (nodes.some(({ annotations }) => detectAnnotationWriter(annotations) !== null)) return true;

    const etcdState = await this.readEtcd();
    return etcdState !== null && hasFlannelKeys(etcdState.snapshot);
  }

  /**
   * Asks the user if the CNI plugin was not identified, because flannel with etcd leaves no trace on the Nodes.
   *
   * @returns false without asking if the plugin is known, or if there is no terminal
   */
  private async askWhetherFlannelUsesEtcd(
    detected: DetectedCni | CliError | null,
    evidence: CniEvidence,
    location: string,
  ): Promise<boolean> {
    const canAsk = canPrompt(this.runtime) && !this.isQuiet && !this.isEtcdSelected;
    if (!canAsk || !isCniUnidentified(detected, evidence)) return false;

    const isGuess = detected !== null && !(detected instanceof CliError);
    const wantsTunnel = convertFlagsToAnswers(this.flags).get('bigips.0.mode') === 'vxlan';
    const isEtcdLikely = !isGuess || wantsTunnel || this.etcdSelectedBy !== null;
    this.print(
      `Found ${pluralize(evidence.nodes.length, 'Node')} ${location}, but could not identify the CNI plugin. flannel leaves no trace on the Nodes if it stores its leases in etcd.`,
    );
    const choices = [
      { value: 'yes', name: 'Yes, flanneld runs with --etcd-endpoints' },
      { value: 'no', name: isGuess ? "No, pods get their IPs from each Node's podCIDR" : 'No' },
    ];
    const message = 'Does this cluster run flannel with etcd?';
    return (await askChoice(this.runtime, message, choices, isEtcdLikely ? 'yes' : 'no')) === 'yes';
  }

  private recordRejection(cluster: RejectedCluster): CliError {
    this.rejectedCluster = cluster;
    return cluster.reason;
  }

  /** Extends an error about kubectl's default cluster, which may not be the one that the user meant. */
  private addWrongClusterHint(error: CliError): CliError {
    if (hasClusterFlag(this.flags)) return error;
    const { message, exit, fix } = error;
    const hint = 'To use another cluster, pass --kubeconfig, or --endpoints if flannel uses etcd.';
    return new CliError(`Cannot use kubectl's current cluster. ${message}`, {
      exit,
      fix: fix === undefined ? hint : advise`${fix} ${hint}`,
    });
  }

  private announceCluster(
    api: KubernetesClient,
    { kubeconfig }: DiscoveredCluster['kubernetes'],
    detected: DetectedCni,
    pods: CniEvidence['pods'],
  ): void {
    const { server, context } = api.kubeconfig;
    this.announceCni(detected, pods, `at ${server} (context ${context})`);
    // Warn about a loopback URL only if the site file names this kubeconfig, because other hosts would then use it
    // too.
    if (isLoopbackUrl(server) && kubeconfig !== undefined) {
      this.print(
        `warning: The API server URL ${server} works only on this host. To use the site file on other hosts, set a reachable URL in it, as in kubernetes: { server: "https://10.1.10.2:6443" }.`,
      );
    }
  }

  private buildKubernetesSection(
    { access }: KubernetesProvider,
    { kubeconfig }: KubernetesClient,
  ): DiscoveredCluster['kubernetes'] {
    const { flags, siteFolder, runtime } = this;
    return {
      ...buildClusterSelection(kubeconfig, flags.kubeconfig, siteFolder, runtime),
      ...(access.server === undefined ? {} : { server: kubeconfig.server }),
    };
  }

  /**
   * Returns whether the Node annotations were written by flannel, and not by flannel-bigip for CIS. Before flannel
   * v0.14 both look the same, so this relies on two other signs. flannel annotates only Nodes that have a podCIDR,
   * and it has a ConfigMap (except in k3s).
   */
  private areAnnotationsFromFlannel(
    nodes: readonly KubeNode[],
    configText: string | null,
  ): boolean {
    const isOnlyClusterSelected = hasClusterFlag(this.flags) && this.etcdSelectedBy === null;
    return !hasAnnotatedNodeWithoutPodCidr(nodes) && (configText !== null || isOnlyClusterSelected);
  }

  private async inspectNodeList(nodeList: string): Promise<DiscoveredCluster | null> {
    const provider = new NodeListProvider(nodeList, this.runtime, null);
    const evidence = await provider.readCniEvidence();
    const absolutePath = path.resolve(this.runtime.cwd, nodeList);
    const kubernetes = { nodeList: toSiteFilePath(absolutePath, nodeList, this.siteFolder) };
    const reject = (reason: CliError) => this.recordRejection({ kubernetes, evidence, reason });
    const detected = detectClusterCni(evidence);
    if (await this.askWhetherFlannelUsesEtcd(detected, evidence, `in ${nodeList}`)) return null;
    if (detected instanceof CliError) throw reject(detected);
    if (detected === null && this.isEtcdSelected) return null;
    if (detected === null) {
      if (evidence.nodes.length > 0)
        throw reject(explainUnidentifiedCni(evidence, `in ${nodeList}`));
      throw new CliError(`${nodeList} contains no Nodes.`, {
        fix: 'Check that the list is from the right cluster. If flannel uses etcd in that cluster, pass --endpoints instead.',
      });
    }

    const usesEtcd =
      detected.cni === 'flannel' &&
      !hasProofOfLeasesInKubernetes(detected, evidence.nodes) &&
      hasAnnotatedNodeWithoutPodCidr(evidence.nodes);
    if (usesEtcd && this.isEtcdSelected) return null;
    if (usesEtcd) {
      const message = `flannel appears to store its leases in etcd, so ${nodeList} does not show the pod subnets. It lists Nodes that have flannel annotations but no podCIDR.`;
      throw new CliError(message, {
        fix: 'Pass --endpoints instead of --node-list. If you use CIS, also pass --kubeconfig, so that flannel-bigip can update the Node annotations that CIS reads.',
      });
    }

    this.announceCni(detected, evidence.pods, `in ${provider.at}`);
    const { pods, orphanedPods = [], cisDeployments = [], services, serviceSlices } = evidence;
    const cisUsage = {
      pods,
      orphanedPods,
      cisDeployments,
      services: services ? createReading(services) : NOT_REQUESTED,
      serviceSlices: serviceSlices ? createReading(serviceSlices) : NOT_REQUESTED,
    };
    return {
      cni: detected.cni,
      id: evidence.kubernetesClusterId,
      kubernetes,
      nodes: detected.nodes,
      network:
        detected.cni === 'flannel' ? parseConfigMapNetwork(evidence.flannelConfig ?? null) : null,
      observed: evidence,
      cisUsage,
    };
  }

  /** Prints which CNI plugin was detected, and from what evidence. */
  private announceCni(
    { cni, nodes, proof, warning }: DetectedCni,
    pods: CniEvidence['pods'],
    location: string,
  ): void {
    const nodeSummary = `${pluralize(nodes.length, 'Node')} ${location}`;
    if (proof === 'guess') {
      const assumption = 'Assuming cni: pod-cidr, which suits Antrea and kube-router.';
      // In a terminal, the user has just denied that flannel uses etcd.
      this.print(
        canPrompt(this.runtime)
          ? assumption
          : `Found ${nodeSummary}, but could not identify the CNI plugin. ${assumption} If the cluster uses flannel with etcd, pass --endpoints instead.`,
      );
    } else {
      const conclusion = CNI_DRIVERS[cni].detectionSummary ?? `The CNI plugin is ${cni}`;
      const sentences = [`Found ${nodeSummary}`, conclusion, ...(proof === null ? [] : [proof])];
      this.print(sentences.map(withFullStop).join(' '));
    }

    // flannel's Node annotations are enough to confirm flannel. Other CNI plugins are confirmed by pod IPs.
    const whyUnread = explainFailedReading(pods);
    if (whyUnread !== null && cni !== 'flannel') {
      this.print(
        `Could not confirm the CNI plugin, because pod IPs were not read: ${withFullStop(whyUnread)}`,
      );
    }
    if (warning) this.print(advise`warning: ${warning.message}\n${warning.fix ?? ''}`);
  }

  private print(text: Advice): void {
    if (!this.isQuiet) writeAdvice(this.runtime.stderr, text, this.runtime);
  }
}

/** Returns whether the CNI plugin is unknown or only assumed, as opposed to identified or known to be unsupported. */
function isCniUnidentified(
  detected: DetectedCni | CliError | null,
  evidence: CniEvidence,
): boolean {
  const { nodes, readErrors } = evidence;
  if (detected === null) return nodes.length > 0;
  if (!(detected instanceof CliError)) return detected.proof === 'guess';

  // Without permission to read the plugins' custom resources, detection fails on a cluster with flannel and etcd too.
  const isPluginIndicated = nodes.some(({ network }) => network !== undefined);
  return readErrors.size > 0 && !isPluginIndicated && findUnsupportedCluster(evidence) === null;
}

/** Returns whether pod IPs, or Node metadata that only flanneld writes, show that flannel stores its leases in Kubernetes. */
function hasProofOfLeasesInKubernetes({ proof }: DetectedCni, nodes: readonly KubeNode[]): boolean {
  return proof !== null || checkForKubeSubnetManager(null, nodes, [])?.severity === 'error';
}

function hasAnnotatedNodeWithoutPodCidr(nodes: readonly KubeNode[]): boolean {
  return nodes.some(
    ({ annotations, podCIDR }) => podCIDR === null && detectAnnotationWriter(annotations) !== null,
  );
}

function hasNodeLeases(etcdState: DecodedSnapshot | null): boolean {
  return etcdState !== null && filterNodeLeases(etcdState.leases, []).length > 0;
}

function isLoopbackUrl(url: string): boolean {
  return /^https?:\/\/(127\.|localhost|\[::1\])/.test(url);
}

/** Parses flannel's net-conf.json. The `Subnet*` keys are dropped, because Kubernetes allocates subnets. */
function parseConfigMapNetwork(text: string | null): DiscoveredCluster['network'] {
  const parsed = parseJsonText(text ?? '');
  if (!parsed.ok || parsed.root.kind !== 'object') return null;
  const entries = Object.entries(toPlainValue(parsed.root) as object);
  if (!entries.some(([key]) => key === 'Network' || key === 'IPv6Network')) return null;
  return Object.fromEntries(entries.filter(([key]) => !/^(ipv6)?subnet/i.test(key)));
}
