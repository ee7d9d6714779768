// When flannel stores its leases in etcd, nothing writes the Node annotations that CIS reads. `apply`
// writes them if the site file names a cluster. `init` never infers that cluster from KUBECONFIG
// alone, because the variable may point to a different cluster.

import path from 'node:path';
import { advise } from '../../../core/model/advice.ts';
import { CliError, EXIT, formatErrorWithFix } from '../../../core/model/errors.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import type { Answers } from '../pure/answers.ts';
import type { InitOptions } from '../pure/options.ts';
import type { Question } from '../pure/questions/question.ts';
import type { KubernetesDocument } from '../pure/site-draft.ts';
import type { WizardProviders } from './context.ts';
import { buildClusterSelection, toSiteFilePath } from './site-file-paths.ts';

/** Builds the `kubernetes` section for a site whose leases are in etcd, from a flag or a prompt. */
export class AnnotatedClusterResolver {
  readonly flags: InitOptions;
  readonly siteFolder: string;
  readonly runtime: Runtime;
  readonly providers: WizardProviders;
  /**
   * Caches the result for each kubeconfig path, because `init` recomputes all prompts after each input.
   */
  readonly #sections = new Map<string | undefined, Promise<KubernetesDocument | undefined>>();
  readonly #nodes = new Map<string | undefined, Promise<readonly KubeNode[]>>();

  constructor(
    flags: InitOptions,
    siteFolder: string,
    runtime: Runtime,
    providers: WizardProviders,
  ) {
    this.flags = flags;
    this.siteFolder = siteFolder;
    this.runtime = runtime;
    this.providers = providers;
  }

  /** Returns the `kubernetes` section of the site file, or undefined if the user has named no cluster. */
  async getSection(answers: Answers): Promise<KubernetesDocument | undefined> {
    const enteredPath = this.getEnteredPath(answers);
    if (enteredPath === undefined && this.flags.context === undefined) return undefined;

    return this.#sections.getOrInsertComputed(enteredPath, () => this.buildSection(enteredPath));
  }

  /** Reads the Nodes of the cluster that the user has named. The list is empty if there is no such cluster, or if the read fails. */
  async readNodes(answers: Answers): Promise<readonly KubeNode[]> {
    if ((await this.getSection(answers)) === undefined) return [];
    const enteredPath = this.getEnteredPath(answers);
    return this.#nodes.getOrInsertComputed(enteredPath, () => this.readNodesOrWarn(enteredPath));
  }

  /** Returns the error from loading a kubeconfig that was entered at the prompt, or null if it loads. */
  async validateKubeconfig(enteredPath: string): Promise<string | null> {
    const loaded = enteredPath === '' ? null : await this.loadKubeconfig(enteredPath);
    return loaded instanceof CliError
      ? this.runtime.formatAdvice(formatErrorWithFix(loaded))
      : null;
  }

  /** Names kubectl's kubeconfig in the note of the prompt for a kubeconfig, so that the user can type its path. */
  async mentionDefaultKubeconfig(question: Question): Promise<Question> {
    const loaded = await this.loadKubeconfig(undefined);
    if (loaded === null || loaded instanceof CliError) return question;
    const note = `${question.note}\nkubectl uses ${loaded.file}, with the context ${loaded.context}. If that is this cluster, type that path.`;
    return { ...question, note };
  }

  private getEnteredPath(answers: Answers): string | undefined {
    return this.flags.kubeconfig || answers.get('kubeconfig') || undefined;
  }

  private async readNodesOrWarn(kubeconfig: string | undefined): Promise<readonly KubeNode[]> {
    // `buildSection` has already warned about a kubeconfig that cannot be loaded.
    if ((await this.loadKubeconfig(kubeconfig)) instanceof CliError) return [];
    const { flags, runtime, providers } = this;
    try {
      return (await providers.openCluster({ ...flags, kubeconfig }, runtime)?.read()) ?? [];
    } catch (error) {
      if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
      const warning = advise`warning: Cannot check whether the leases without TTL belong to Nodes. ${formatErrorWithFix(error)}`;
      writeAdvice(runtime.stderr, warning, runtime);
      return [];
    }
  }

  private async buildSection(
    enteredPath: string | undefined,
  ): Promise<KubernetesDocument | undefined> {
    const loaded = await this.loadKubeconfig(enteredPath);
    if (loaded === null) return undefined;
    if (!(loaded instanceof CliError)) {
      return buildClusterSelection(loaded, enteredPath, this.siteFolder, this.runtime);
    }

    // Only warn, because the site file may be meant for another host on which the kubeconfig exists.
    const { stderr, cwd } = this.runtime;
    writeAdvice(stderr, advise`warning: ${formatErrorWithFix(loaded)}`, this.runtime);
    if (enteredPath === undefined) return undefined;
    const files = enteredPath
      .split(path.delimiter)
      .filter((file) => file !== '')
      .map((file) => toSiteFilePath(path.resolve(cwd, file), file, this.siteFolder));
    const { context } = this.flags;
    return { kubeconfig: files.join(path.delimiter), ...(context && { context }) };
  }

  /** Loads a kubeconfig without connecting to its cluster. Returns null if there is no kubeconfig. */
  private async loadKubeconfig(kubeconfig: string | undefined) {
    try {
      const provider = this.providers.openCluster({ ...this.flags, kubeconfig }, this.runtime);
      return provider && (await provider.client()).kubeconfig;
    } catch (error) {
      if (error instanceof CliError) return error;
      throw error;
    }
  }
}
