import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import type { CisDeployment } from '../../core/model/cis.ts';
import type { CisResources } from '../../core/model/cis-resource.ts';
import { CliError } from '../../core/model/errors.ts';
import type { CniName, KubeNode } from '../../core/model/kube-node.ts';
import type { IngressPolicies } from '../../core/model/pod.ts';
import { createFailedReading, createReading } from '../../core/model/reading.ts';
import type { ObservedState, Provider } from '../../core/model/state.ts';
import type { WebRoutes } from '../../core/model/web-route.ts';
import { type FileReadRuntime, readTextInput } from '../../io/files/text-file.ts';
import type { Clock } from '../../util/clock.ts';
import { formatTimeAgo } from '../../util/wording.ts';
import type { NodeListContents } from './parse-node-list.ts';
import type { ClusterDetails } from './provider.ts';

/** The size limit for a saved Node list. A list of 5,000 Nodes and the EndpointSlices of 150,000 pods takes about 215 MB. */
const NODE_LIST_INPUT = { what: 'a list of Nodes', maxBytes: 256 * 1024 * 1024 };

/**
 * Caches Node lists that were read from pipes, because a pipe can be read only once and `doctor` may need the list again. The
 * outer key is the command's stdin stream, and the inner key is the file name.
 */
const pipeTextsByRun = new WeakMap<object, Map<string, string>>();

async function readNodeListText(file: string, runtime: FileReadRuntime): Promise<string> {
  const pipeTexts = pipeTextsByRun.get(runtime.stdin) ?? new Map<string, string>();
  const text = pipeTexts.get(file) ?? (await readTextInput(file, runtime, NODE_LIST_INPUT));
  const isPipe = file === '-' || !statSync(path.resolve(runtime.cwd, file)).isFile();
  if (isPipe) pipeTextsByRun.set(runtime.stdin, pipeTexts.set(file, text));
  return text;
}

/**
 * The Node list that each command has parsed last, by the command's stdin stream. `doctor --bigip` needs the list first to derive the site,
 * and then to check it. `version` identifies the file and its last change.
 */
const parsedListByRun = new WeakMap<object, { version: string; contents: NodeListContents }>();

/** Reads Nodes from the saved output of `kubectl get nodes -o json` or `-o yaml`. */
export class NodeListProvider implements Provider<readonly KubeNode[]> {
  readonly file: string;
  readonly runtime: FileReadRuntime & { readonly clock: Clock };
  readonly cni: CniName | null;
  readonly name = 'nodes';
  readonly isFile = true;
  readonly readOnly = 'The Nodes cannot be changed, because they were read from a file.';
  #evidence: NodeListContents | null = null;
  #ageSuffix = '';

  /**
   * @param file the path of the file, or `-` for standard input
   * @param cni the CNI plugin, or null to detect it from the file
   */
  constructor(
    file: string,
    runtime: FileReadRuntime & { readonly clock: Clock },
    cni: CniName | null = 'flannel',
  ) {
    this.file = file;
    this.runtime = runtime;
    this.cni = cni;
  }

  get at(): string {
    return this.file === '-' ? 'standard input' : `${this.file}${this.#ageSuffix}`;
  }

  /** Whether the file has been read and is a valid list of Nodes. */
  get isParsed(): boolean {
    return this.#evidence !== null;
  }

  /** @throws CliError (exit 3) if the file is unreadable or is not a list of Nodes */
  async read(): Promise<readonly KubeNode[]> {
    const { getNodesWithCniSubnets } = await import('./evidence.ts');
    return getNodesWithCniSubnets(await this.readCniEvidence(), this.cni);
  }

  /** Reads the data from which the cluster's CNI plugin is detected. */
  async readCniEvidence(): Promise<NodeListContents> {
    this.#evidence ??= await this.loadContents();
    return this.#evidence;
  }

  async readClusterDetails(): Promise<ClusterDetails> {
    const { pods, orphanedPods, services, kubernetesClusterId, waysOut, flannelConfig } =
      await this.readCniEvidence();
    // Another CNI plugin may have replaced flannel and left its ConfigMap behind.
    const hasFlannelConfig = flannelConfig !== undefined && this.cni === 'flannel';
    return {
      pods,
      waysOut,
      ...(orphanedPods === undefined ? {} : { orphanedPods }),
      ...(kubernetesClusterId === undefined ? {} : { kubernetesClusterId }),
      ...(services === undefined ? {} : { services: createReading(services) }),
      ...(hasFlannelConfig ? { flannelConfig: createReading(flannelConfig) } : {}),
    };
  }

  /** @throws CliError if the file contains no CIS Deployments. An empty list would wrongly claim that the cluster has none. */
  async listCisDeployments(): Promise<readonly CisDeployment[]> {
    const { cisDeployments } = await this.readCniEvidence();
    if (cisDeployments === undefined) throw new CliError('the Nodes were read from a file');
    return cisDeployments;
  }

  async listCisResources(_needsNamespaces: boolean, namespace?: string): Promise<CisResources> {
    const { cisResources } = await this.readCniEvidence();
    if (namespace === undefined) return cisResources;
    const resources = cisResources.resources.filter(({ name }) => name.startsWith(`${namespace}/`));
    return { ...cisResources, resources, namespace };
  }

  async listWebRoutes(): Promise<WebRoutes> {
    return (await this.readCniEvidence()).webRoutes;
  }

  /** Returns null if the file has no NetworkPolicy in any namespace, because the export may have left out that kind. */
  async readIngressPolicies(namespace: string): Promise<IngressPolicies | null> {
    const { ingressPolicies } = await this.readCniEvidence();
    if (ingressPolicies.length === 0) return null;
    return (
      ingressPolicies.find((entry) => entry.namespace === namespace) ?? { namespace, names: [] }
    );
  }

  /** Returns the EndpointSlices if the file also has Services. The file may be out of date, so no plan may depend on them. */
  async readExportedSlices(): Promise<Pick<ObservedState, 'serviceSlices'>> {
    const { serviceSlices } = await this.readCniEvidence();
    return serviceSlices
      ? { serviceSlices: { state: 'read', value: serviceSlices, isFromExport: true } }
      : {
          serviceSlices: createFailedReading(
            'the Nodes were read from a file, which may be out of date',
          ),
        };
  }

  write(): never {
    throw new Error(this.readOnly);
  }

  private async loadContents(): Promise<NodeListContents> {
    const { file, runtime } = this;
    const absolutePath = path.resolve(runtime.cwd, file);
    // `readNodeListText` explains why a file is inaccessible.
    const stat = existsSync(absolutePath) ? statSync(absolutePath) : undefined;
    const version = [absolutePath, stat?.ino, stat?.size, stat?.ctimeMs].join(' ');

    const parsedList = parsedListByRun.get(runtime.stdin);
    const contents = parsedList?.version === version ? parsedList.contents : await this.parseFile();
    parsedListByRun.set(runtime.stdin, { version, contents });

    if (stat) this.#ageSuffix = `, written ${formatTimeAgo(stat.mtime, runtime.clock.now())}`;
    return contents;
  }

  private async parseFile(): Promise<NodeListContents> {
    const text = await readNodeListText(this.file, this.runtime);
    // The import is lazy because it loads parsers and an HTTP client that most commands do not need.
    const { parseNodeList } = await import('./parse-node-list.ts');
    return parseNodeList(text, this.at, this.cni ?? 'flannel');
  }
}
