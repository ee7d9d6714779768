// Connects the questions in `../pure/`, which do no I/O, to the classes that read etcd, Kubernetes
// and the BIG-IPs.

import path from 'node:path';
import { isNodeLease } from '../../../core/flannel/lease.ts';
import type { Answers, InitFacts } from '../pure/answers.ts';
import {
  assignReservationsToNodes,
  flagAmbiguousReservation,
  validateSelectedReservations,
} from '../pure/existing/reservation-owners.ts';
import { buildNewSite, describeNetworkChangeRisks, type NewSite } from '../pure/new-site.ts';
import {
  convertFlagsToAnswers,
  findDedicatedBigipFlag,
  formatFlagForQuestion,
  type InitOptions,
  shiftBigipIndex,
} from '../pure/options.ts';
import {
  acceptDefaultForLiveImport,
  addInferredNetworkWarning,
  skipAddBigipPromptIfFlagsListBigips,
} from '../pure/questions/adjust-question.ts';
import { findAnswerConflict } from '../pure/questions/answer-conflicts.ts';
import { addTunnelCommandsPreview, suggestHostnameAsName } from '../pure/questions/hints.ts';
import type { Offer, Question } from '../pure/questions/question.ts';
import { findNextSiteQuestion } from '../pure/questions/questions.ts';
import {
  findNextRangeQuestion,
  findRangeFamily,
  findRangeWarning,
  validateRange,
} from '../pure/questions/range-question.ts';
import { findSubnetOffer } from '../pure/questions/self-ip-subnet.ts';
import { findTmshInputError } from '../pure/questions/tmsh-input.ts';
import { findUnlikelyPublicIPWarning, validateAnswer } from '../pure/questions/validate-answer.ts';
import { AnnotatedClusterResolver } from './annotated-cluster.ts';
import { excludeNodesUnusedByCis, predictNodesUnusedByCis } from './cis-node-exclusion.ts';
import type { WizardContext } from './context.ts';
import { runResumableInterview } from './continuation.ts';
import { ETCD_CONNECTION_QUESTIONS, type EtcdQuestions } from './etcd-questions.ts';
import { Interview, type InterviewScript } from './interview.ts';
import { createLeaseStoreReaders } from './lease-store-readers.ts';
import type { OpenedSite } from './open-site.ts';
import { BigipDiscovery } from './read-bigip.ts';
import type { ClusterReader } from './read-cluster.ts';
import { toSiteFilePath } from './site-file-paths.ts';

/** Builds the last question from the completed site. Returns null if no confirmation is needed. */
type ConfirmationBuilder = (site: NewSite) => Question | null;

/**
 * Runs the prompts of `init`: first the etcd connection, then the site, then a confirmation.
 *
 * @param sitePath the absolute path of the site file
 * @param opened the existing site file to add BIG-IPs to, or null to create a new one
 */
export async function askForSite(
  flags: InitOptions,
  sitePath: string,
  isInteractive: boolean,
  context: WizardContext,
  confirm: ConfirmationBuilder,
  opened: OpenedSite | null = null,
): Promise<NewSite> {
  const { providers } = context;
  // In a non-interactive run, set the environment variable `CI`, which disables password prompts.
  const runtime = isInteractive
    ? context.runtime
    : { ...context.runtime, env: { ...context.runtime.env, CI: 'true' } };
  const scriptContext = { runtime, providers };
  const script = new InitScript(flags, sitePath, isInteractive, opened, confirm, scriptContext);

  // Do not prompt for etcd settings that a flag or a variable provides. An empty preset answer skips a prompt.
  const presetAnswers = new Map(script.flagAnswers);
  for (const id of ETCD_CONNECTION_QUESTIONS) {
    if (providers.hasEtcdSetting(id, flags, runtime)) presetAnswers.set(id, '');
  }
  if (!isInteractive) presetAnswers.set('without-etcd', 'yes');
  if (flags.flanneldEnv !== undefined) presetAnswers.set('flanneld', 'yes');

  const interview = new Interview(script, presetAnswers, isInteractive, runtime, opened?.answers);
  const answers = await runResumableInterview(interview, flags, script.existingCount, context);
  return script.buildSite(answers, await script.gatherFacts(answers));
}

class InitScript implements InterviewScript {
  readonly flags: InitOptions;
  readonly sitePath: string;
  readonly isInteractive: boolean;
  readonly opened: OpenedSite | null;
  readonly buildConfirmation: ConfirmationBuilder;
  /** The answers that come from flags and from the existing site file, if there is one, by question id. */
  readonly flagAnswers: Answers;
  /** The number of BIG-IPs already in the site file. The first `--bigip` flag describes the BIG-IP at this index. */
  readonly existingCount: number;
  readonly #etcd: EtcdQuestions;
  readonly #clusterReader: ClusterReader;
  readonly #bigips: BigipDiscovery;
  readonly #annotatedCluster: AnnotatedClusterResolver;

  constructor(
    flags: InitOptions,
    sitePath: string,
    isInteractive: boolean,
    opened: OpenedSite | null,
    buildConfirmation: ConfirmationBuilder,
    { runtime, providers }: Pick<WizardContext, 'runtime' | 'providers'>,
  ) {
    this.flags = flags;
    this.sitePath = sitePath;
    this.isInteractive = isInteractive;
    this.opened = opened;
    this.buildConfirmation = buildConfirmation;
    const siteFolder = path.dirname(sitePath);
    this.existingCount = opened?.facts.existing.bigips.length ?? 0;
    const flagAnswers = new Map(opened?.answers);
    for (const [id, value] of convertFlagsToAnswers(flags)) {
      const storedValue = id.endsWith('.ca')
        ? toSiteFilePath(path.resolve(runtime.cwd, value), value, siteFolder)
        : value;
      flagAnswers.set(shiftBigipIndex(id, this.existingCount), storedValue);
    }
    this.flagAnswers = flagAnswers;

    const readers = createLeaseStoreReaders(flags, siteFolder, runtime, providers);
    this.#etcd = readers.etcd;
    this.#clusterReader = readers.clusterReader;
    this.#bigips = new BigipDiscovery(
      flags,
      flagAnswers,
      isInteractive,
      siteFolder,
      runtime,
      providers,
    );
    this.#annotatedCluster = new AnnotatedClusterResolver(flags, siteFolder, runtime, providers);
  }

  async findNextQuestion(answers: Answers): Promise<Question | null> {
    const etcdQuestion = await this.findNextEtcdQuestion(answers);
    if (etcdQuestion !== null) return etcdQuestion;

    const facts = await this.gatherFacts(answers);
    const siteQuestion = findNextSiteQuestion(answers, facts);
    if (siteQuestion !== null) {
      const question =
        this.isInteractive && siteQuestion.id === 'kubeconfig'
          ? await this.#annotatedCluster.mentionDefaultKubeconfig(siteQuestion)
          : siteQuestion;
      const adapted = this.adaptSiteQuestion(question, answers, facts);
      const mode = { isInteractive: this.isInteractive, fromLive: this.flags.fromLive ?? false };
      return flagAmbiguousReservation(adapted, answers, facts, mode);
    }

    const rangeQuestion = this.isInteractive ? findNextRangeQuestion(answers, facts) : null;
    if (rangeQuestion !== null) return rangeQuestion;

    if (answers.has('write')) return null;
    return this.buildConfirmation(this.buildSite(answers, facts));
  }

  buildSite(answers: Answers, facts: InitFacts): NewSite {
    const site = buildNewSite(answers, facts, this.flags);
    // An existing site file keeps the Nodes that its author chose.
    return this.opened ? site : excludeNodesUnusedByCis(site, facts.cluster);
  }

  async validateTypedText(
    question: Question,
    text: string,
    answers: Answers,
  ): Promise<string | null> {
    if (!question.id.startsWith('bigips.')) return null;
    return findTmshInputError(question, text, answers, await this.gatherFacts(answers));
  }

  async validate(question: Question, input: string, answers: Answers): Promise<string | null> {
    if (question.id === 'kubeconfig') return this.validateKubeconfig(input, answers);
    if (ETCD_CONNECTION_QUESTIONS.some((id) => id === question.id)) {
      return this.#etcd.validate(question, input);
    }
    const facts = await this.gatherFacts(answers);
    const rangeFamily = findRangeFamily(question);
    return rangeFamily
      ? validateRange(rangeFamily, question, input, answers, facts)
      : validateAnswer(question, input, answers, facts);
  }

  async findConflict(question: Question, input: string, answers: Answers): Promise<string | null> {
    if (!question.id.startsWith('bigips.')) return null;
    return findAnswerConflict(question, input, answers, await this.gatherFacts(answers));
  }

  async findWarning(question: Question, input: string, answers: Answers): Promise<string | null> {
    const { id } = question;
    if (id.endsWith('.management')) return this.#bigips.findConnectionError(input);
    const facts = await this.gatherFacts(answers);
    const rangeFamily = findRangeFamily(question);
    if (rangeFamily) return findRangeWarning(rangeFamily, question, input, answers, facts);
    return id === 'network'
      ? describeNetworkChangeRisks(new Map(answers).set(id, input), facts)
      : findUnlikelyPublicIPWarning(question, input, answers, facts);
  }

  async findOffer(question: Question, input: string, answers: Answers): Promise<Offer | null> {
    if (!question.id.includes('.selfIP')) return null;
    return findSubnetOffer(question, input, answers, await this.gatherFacts(answers));
  }

  formatFlag(question: Question, value?: string): string {
    const id = shiftBigipIndex(question.id, -this.existingCount);
    return formatFlagForQuestion({ ...question, id }, this.flags, value);
  }

  hasDedicatedBigipFlag({ id }: Question): boolean {
    return findDedicatedBigipFlag(id, this.flags) !== undefined;
  }

  /** Reads the BIG-IPs, and the cluster or etcd, as far as the values entered so far allow. */
  async gatherFacts(answers: Answers): Promise<InitFacts> {
    const { opened, flagAnswers } = this;
    const bigipsByUrl = await this.#bigips.discover(answers);
    if (opened) {
      const annotatedCluster = opened.facts.cluster
        ? undefined
        : await this.#annotatedCluster.getSection(answers);
      return { ...opened.facts, flagAnswers, bigipsByUrl, annotatedCluster };
    }

    const cluster = await this.#clusterReader.find();
    const facts = { name: deriveSiteName(this.sitePath), flagAnswers, bigipsByUrl, cluster };
    if (cluster) {
      const clusterFacts = { ...facts, etcd: {}, etcdState: null };
      return { ...clusterFacts, nodesUnusedByCis: predictNodesUnusedByCis(clusterFacts) };
    }

    const { etcdState, ...etcdFacts } = await this.#etcd.discover(answers);
    await this.#clusterReader.warnIfEtcdHasNoNodes(etcdState);
    const annotatedCluster = await this.#annotatedCluster.getSection(answers);
    const hasReservations = etcdState?.leases.some((lease) => !isNodeLease(lease));
    const nodes = hasReservations ? await this.#annotatedCluster.readNodes(answers) : [];
    return {
      ...facts,
      ...etcdFacts,
      ...assignReservationsToNodes(etcdState, nodes),
      annotatedCluster,
    };
  }

  private async validateKubeconfig(input: string, answers: Answers): Promise<string | null> {
    const loadError = await this.#annotatedCluster.validateKubeconfig(input);
    if (loadError !== null) return loadError;
    const facts = await this.gatherFacts(new Map(answers).set('kubeconfig', input));
    return validateSelectedReservations(answers, facts);
  }

  private async findNextEtcdQuestion(answers: Answers): Promise<Question | null> {
    if (this.opened || (await this.#clusterReader.find())) return null;
    const question = await this.#etcd.findNextQuestion(answers);
    if (question?.id !== 'endpoints') return question;
    return { ...question, note: this.#clusterReader.hint ?? undefined };
  }

  private adaptSiteQuestion(question: Question, answers: Answers, facts: InitFacts): Question {
    const { flags, flagAnswers, isInteractive } = this;
    if (flags.fromLive) return acceptDefaultForLiveImport(question, facts);

    const restricted = skipAddBigipPromptIfFlagsListBigips(
      question,
      flagAnswers,
      isInteractive,
      this.existingCount,
    );
    const adapted = isInteractive
      ? suggestHostnameAsName(restricted, answers, facts)
      : addInferredNetworkWarning(restricted, facts);
    return addTunnelCommandsPreview(adapted, answers, facts);
  }
}

/** Derives the default site name from the path. `sites/berlin.yaml` and `berlin/site.yaml` give `berlin`. */
function deriveSiteName(sitePath: string): string {
  const { name, dir } = path.parse(sitePath);
  const isGenericFileName = /^(flannel-bigip|site)?$/.test(name);
  return (isGenericFileName ? path.basename(dir) : name).trim() || 'site-a';
}
