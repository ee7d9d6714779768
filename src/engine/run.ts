import { isDeepStrictEqual } from 'node:util';
import { advise, joinAdvice, renderAdviceIn } from '../core/model/advice.ts';
import {
  type Change,
  EMPTY_PLAN,
  identifyWrite,
  isInSync,
  type Plan,
} from '../core/model/change.ts';
import { CliError, EXIT, type ExitCode } from '../core/model/errors.ts';
import { isRiskCoveredBy } from '../core/model/risk.ts';
import {
  listActiveReadResults,
  type ObservedState,
  type WriteResult,
} from '../core/model/state.ts';
import { assessCutOffs, listPromptWarnings } from '../core/plan/cut-off/lease-warnings.ts';
import { hasCreatedConfig } from '../core/plan/etcd/restart.ts';
import { type Approval, getConfirmationValue } from '../core/plan/gate/approval.ts';
import { decideWrites, previewWrites, type WriteDecision } from '../core/plan/gate/gate.ts';
import { writeDocument } from '../io/output/formats/json-yaml.ts';
import { computeNetChanges } from '../io/output/plan/net-changes.ts';
import { type RunReport, runReportToJson } from '../io/output/plan/plan-json.ts';
import {
  formatPlan,
  formatPlanHeading,
  type PlanTextOptions,
} from '../io/output/plan/plan-text.ts';
import { printToleratedErrors } from '../io/output/plan/tolerated-errors.ts';
import { canPrompt, type Runtime, writeLine } from '../io/output/runtime.ts';
import { doStdoutAndStderrShareDestination } from '../io/output/shared-destination.ts';
import { reportDeclined } from '../io/output/terminal/ask.ts';
import { detectAdviceStyle } from '../io/output/terminal/style.ts';
import { writeAdvice } from '../io/output/terminal/write-wrapped.ts';
import { escapeUnprintable } from '../util/printable.ts';
import { pluralize } from '../util/wording.ts';
import {
  type ApprovalFlags,
  type ApprovalRequest,
  obtainApproval,
  skipsPrompt,
} from './ask-approval.ts';
import {
  addAdviceOnUnreadBigips,
  addConflictsToWriteFailure,
  buildUnappliablePlanError,
  listBackupsWithOldValues,
  listReasonsNotToWrite,
  summarizeReadFailures,
  summarizeWriteFailures,
  verifyWrites,
  WriteConflictError,
} from './failures.ts';
import { listFlanneldSteps } from './flanneld-steps.ts';
import type { Job } from './job.ts';
import { showMissingAccessAsFailed } from './missing-access.ts';
import type { ProviderSet } from './providers.ts';
import { createLeaseRefresher, createRecheck, type Recheck } from './recheck.ts';
import { ResultPrinter } from './result-printer.ts';
import { describeRollback } from './rollback-commands.ts';
import { describeOrigin } from './run-backups.ts';
import { type RecordedWriteOutcome, writeChanges } from './write.ts';

/** The heading of a plan with at most this many changes is still on the screen at the prompt. */
const SHORT_PLAN_CHANGES = 3;

/** What the user confirms with if there is neither a site's name nor an etcd prefix. */
const UNNAMED_CONFIRMATION = 'yes';

export interface RunOptions extends ApprovalFlags {
  readonly output: 'table' | 'json' | 'yaml';
  readonly backupDir?: string | undefined;
}

/**
 * Prints a job's plan without writing anything. The exit code is 2 if there is drift or an error
 * finding.
 *
 * @param freshState the result of a read that the caller has just made
 * @throws CliError after printing, if a provider could not be read
 */
export async function showPlan(
  job: Job,
  providers: ProviderSet,
  { output }: Pick<RunOptions, 'output'>,
  freshState?: ObservedState,
): Promise<{ readonly code: ExitCode; readonly plan: Plan; readonly observed: ObservedState }> {
  const { runtime } = providers;
  const observed = freshState ?? (await providers.read());
  const { plan } = planJob(job, observed);
  const readError = summarizeReadFailures(observed, providers.access, plan.changes, plan.findings);

  if (output !== 'table') {
    const outcome = chooseDiffOutcome(plan, readError);
    const report = { outcome, site: job.siteName, observed, plan, written: [], backups: [] };
    await writeRunReport(report, output, providers);
  } else if (hasSuccessfulRead(observed)) {
    const style = detectAdviceStyle(runtime.stdout, runtime);
    const textOptions = buildPlanTextOptions(job, observed, plan);
    const shownState = showMissingAccessAsFailed(observed, providers.access);
    writeLine(runtime.stdout, formatPlan(plan, shownState, textOptions, style));
  }

  if (readError !== null) throw readError;
  return { code: isInSync(plan) ? EXIT.done : EXIT.found, plan, observed };
}

async function writeRunReport(
  report: RunReport,
  format: 'json' | 'yaml',
  { access, runtime }: ProviderSet,
): Promise<void> {
  const observed = showMissingAccessAsFailed(report.observed, access);
  const document = renderAdviceIn(runReportToJson({ ...report, observed }), runtime.formatAdvice);
  await writeDocument(runtime.stdout, format, document);
}

/** Plans a job, and decides what a confirmed run would write. The plan says whom those writes may cut off. */
function planJob(job: Job, observed: ObservedState, plan = job.plan(observed)): WriteDecision {
  const decision = previewWrites(plan, observed);
  if (job.isStoreUnused?.(observed)) return decision;
  const site = job.getDesiredState?.() ?? null;
  const isDeletedByName = (change: Change) => job.isDeletedByName?.(change, observed) ?? false;
  return { ...decision, plan: assessCutOffs(decision, observed, site, isDeletedByName) };
}

/** Chooses the `outcome` in the JSON or YAML report of a run that only compares. */
export function chooseDiffOutcome(plan: Plan, readError: CliError | null): RunReport['outcome'] {
  if (!isInSync(plan)) return 'differs';
  return readError === null ? 'in-sync' : 'failed';
}

function hasSuccessfulRead(observed: ObservedState): boolean {
  return listActiveReadResults(observed).some(([, { state }]) => state === 'read');
}

/**
 * Runs a job from start to finish: reads the providers, prints the plan, asks for confirmation,
 * backs up and writes, verifies the writes, and reports the result.
 *
 * @param freshState the result of a read that the caller has just made
 */
export async function executeJob(
  job: Job,
  providers: ProviderSet,
  options: RunOptions,
  freshState?: ObservedState,
): Promise<ExitCode> {
  const { runtime } = providers;
  const observed = freshState ?? (await providers.read());
  const report: RunReport = {
    outcome: 'refused',
    site: job.siteName,
    observed,
    plan: EMPTY_PLAN,
    written: [],
    backups: [],
  };

  const jobRun = new JobRun(job, providers, options, runtime, report);
  let exitCode: ExitCode = EXIT.failed;
  try {
    jobRun.plan(observed);
    exitCode = await jobRun.run();
  } finally {
    if (job.isKnownComplete)
      report.complete = exitCode === EXIT.done && job.isKnownComplete(report.plan);
    // The JSON report is printed even if the run failed.
    if (options.output === 'json') await writeRunReport(report, 'json', providers);
  }
  if (exitCode !== EXIT.done || report.outcome === 'declined') return exitCode;

  const finalExitCode = (await job.finish?.(report)) ?? EXIT.done;
  printToleratedErrors(report.plan.findings, options.output, runtime);
  if (options.output === 'table') jobRun.printConclusion();
  return finalExitCode;
}

/** One execution of a job. It records its progress in `report`. */
class JobRun {
  readonly job: Job;
  readonly providers: ProviderSet;
  readonly options: RunOptions;
  readonly runtime: Runtime;
  readonly report: RunReport;
  /** The changes of the latest plan that may be written once the user has confirmed them. */
  #changes: readonly Change[] = [];
  readonly #printer: ResultPrinter;

  constructor(
    job: Job,
    providers: ProviderSet,
    options: RunOptions,
    runtime: Runtime,
    report: RunReport,
  ) {
    this.job = job;
    this.providers = providers;
    this.options = options;
    this.runtime = runtime;
    this.report = report;
    this.#printer = new ResultPrinter(runtime, options.output === 'json');
  }

  plan(observed: ObservedState): void {
    const { job, report } = this;
    const decision = planJob(job, observed);
    report.observed = observed;
    report.plan = decision.plan;

    // A plan for a read-only dump keeps its warnings, although it cannot be written.
    const isWritable = this.listReadOnlyProviders(report.plan).length === 0;
    this.#changes = isWritable
      ? decision.changes
      : this.decideAllowedWrites(report.plan, observed, { level: 'confirm' }).changes;
  }

  /** Shows the plan, obtains approval and writes. If the plan changes while the user is at the prompt, the user is asked again. */
  async run(): Promise<ExitCode> {
    const { report, options, runtime, job } = this;
    const { plan } = report;
    const changes = this.#changes;
    const isPreapproved = options.yes === true || !canPrompt(runtime);
    const flags = job.isReviewed
      ? { ...options, yes: isPreapproved && plan.risks.length === 0 }
      : options;

    if (hasSuccessfulRead(report.observed)) this.printPlan(changes.length > 0, flags);
    if (changes.length === 0) return this.finishWithoutChanges();

    const approval = await obtainApproval(this.buildApprovalRequest(), flags, runtime);
    if (approval === null) {
      report.outcome = 'declined';
      return reportDeclined(job.summaryVerb.toLowerCase(), runtime);
    }
    if (options.dryRun) {
      report.outcome = 'dry-run';
      this.#printer.printMessage('\nDry run: nothing was written.');
      return finishRun(this.findUnappliablePlanError());
    }

    if (!skipsPrompt(flags) && !(await this.replanAndCompare(changes))) {
      writeLine(
        runtime.stderr,
        '\nThe live state changed while waiting for your answer, so the plan was made again.\n',
      );
      return this.run();
    }
    return runtime.whileWriting(() => this.write(approval));
  }

  /** Ends the text of a successful run. */
  printConclusion(): void {
    const { job, report, options } = this;
    const conclusion = job.describeConclusion?.(report.plan);
    if (conclusion) this.#printer.printMessage(`\n${conclusion}`);

    const closingRow = options.dryRun ? null : job.describeClosingRow?.(report);
    if (closingRow && this.#printer.isResultOffScreen()) this.#printer.printMessage(closingRow);
  }

  private decideAllowedWrites(
    plan: Plan,
    observed: ObservedState,
    approval: Approval,
  ): WriteDecision {
    return decideWrites(plan, observed, approval, this.listReadOnlyProviders(plan));
  }

  private listReadOnlyProviders({ changes }: Plan): string[] {
    const providerNames = [...new Set(changes.map(({ place }) => place))];
    return providerNames.filter((name) => this.providers.getWritable(name).readOnly);
  }

  private buildApprovalRequest(): ApprovalRequest {
    const { plan, observed } = this.report;
    const textOptions = buildPlanTextOptions(this.job, observed, plan);
    return {
      risks: this.decideAllowedWrites(plan, observed, { level: 'yes' }).withheld.map(
        ({ risk }) => risk,
      ),
      warnings: listPromptWarnings(plan.findings),
      heading:
        this.job.siteName === null && plan.changes.length <= SHORT_PLAN_CHANGES
          ? null
          : formatPlanHeading(observed, textOptions),
      confirmation: textOptions.confirmation,
      acceptsAnyConfirmation: findConfirmationValue(this.job, observed) === null,
      isPlanVisible: this.isPlanVisibleWithErrors(),
    };
  }

  /** Reads and plans again. Returns true if the new plan has exactly the changes that the user approved, and no new risk or loss. */
  private async replanAndCompare(approvedChanges: readonly Change[]): Promise<boolean> {
    const { report, providers } = this;
    const { risks: approvedRisks } = report.plan;
    const approvedWarnings = listPromptWarnings(report.plan.findings);
    this.plan(await providers.read(report.observed));
    const { plan } = report;

    return (
      isDeepStrictEqual(this.#changes.map(identifyWrite), approvedChanges.map(identifyWrite)) &&
      plan.risks.every((risk) => isRiskCoveredBy(risk, approvedRisks)) &&
      listPromptWarnings(plan.findings).every((warning) => approvedWarnings.includes(warning))
    );
  }

  /** Returns an error if a part of the plan cannot be written. The caller throws the error after it has written the other changes. */
  private findUnappliablePlanError(): CliError | null {
    const { plan, observed } = this.report;
    const readFailure = summarizeReadFailures(
      observed,
      this.providers.access,
      plan.changes,
      plan.findings,
    );
    const readError = addAdviceOnUnreadBigips(readFailure, this.job, observed);
    const rejections = listReasonsNotToWrite(plan, this.providers);
    return buildUnappliablePlanError(plan, rejections, readError, this.isPlanVisibleWithErrors());
  }

  private finishWithoutChanges(): ExitCode {
    const { job, report, providers } = this;
    const error = this.findUnappliablePlanError();
    if (error === null) {
      const isComplete = isInSync(report.plan) && !job.isIncomplete?.(report.plan);
      report.outcome = isComplete ? 'in-sync' : 'differs';
    } else if (listReasonsNotToWrite(report.plan, providers).length === 0) {
      report.outcome = 'failed';
    }
    this.#printer.recordResultInPlan('No changes.');
    if (error === null && !this.options.dryRun)
      this.#printer.printNumberedSteps(job.listRemainingSteps?.(report) ?? []);
    return finishRun(error);
  }

  /** Returns whether the user sees the plan directly above an error, which then need not repeat the plan. */
  private isPlanVisibleWithErrors(): boolean {
    const isPlanPrinted = this.options.output !== 'json' && hasSuccessfulRead(this.report.observed);
    return isPlanPrinted && doStdoutAndStderrShareDestination(this.runtime);
  }

  /** Prints the plan. Before a prompt, the plan also goes to stderr unless stdout already shows it on the terminal. */
  private printPlan(hasChanges: boolean, flags: ApprovalFlags): void {
    const { options, runtime, report } = this;
    const willPrompt = hasChanges && !skipsPrompt(flags) && canPrompt(runtime);

    const isJson = options.output === 'json';
    const streams = isJson ? [] : [runtime.stdout];
    if (willPrompt && (isJson || !runtime.stdout.isTTY)) streams.push(runtime.stderr);
    // Read errors are reported when the run ends. Before changes are written, the user needs to see them too.
    const textOptions = {
      ...buildPlanTextOptions(this.job, report.observed, report.plan),
      showsReadErrors: hasChanges && !options.dryRun,
      passedConfirmation: flags.confirm,
    };
    const shownState = showMissingAccessAsFailed(report.observed, this.providers.access);
    for (const stream of streams) {
      const style = detectAdviceStyle(stream, runtime);
      writeLine(stream, formatPlan(report.plan, shownState, textOptions, style));
    }
    if (willPrompt) writeLine(runtime.stderr, '');
  }

  /**
   * Creates the check that plans again between writes if the leases were read again. A risk that the user did not approve stops
   * the writes.
   */
  private createRecheck(approval: Approval): Recheck {
    const { plan: approvedPlan, observed: plannedState } = this.report;
    const decideAgain = (observed: ObservedState) => {
      try {
        const newPlan = planJob(this.job, observed, this.job.planWhileWriting?.(observed)).plan;
        const { plan, changes } = this.decideAllowedWrites(newPlan, observed, approval);
        return plan.risks.every((risk) => isRiskCoveredBy(risk, approvedPlan.risks)) ? changes : [];
      } catch (error) {
        // A planning error says "Nothing was written", which may be untrue by now. Returning no changes stops the run with an
        // accurate error instead.
        if (error instanceof CliError) return [];
        throw error;
      }
    };
    const refreshLeases = createLeaseRefresher(this.providers, plannedState);
    return createRecheck(plannedState, refreshLeases, decideAgain);
  }

  private async write(approval: Approval): Promise<ExitCode> {
    const { report, options, runtime, job, providers } = this;
    const { observed } = report;
    const { plan, changes } = this.decideAllowedWrites(report.plan, observed, approval);
    const error = this.findUnappliablePlanError();
    report.plan = plan;
    report.outcome = 'failed';
    const onChangeWritten = (write: WriteResult) => job.onChangeWritten?.(write);
    const origin = describeOrigin(job, error !== null || job.isIncomplete?.(plan) === true);
    const result = await writeChanges(
      changes,
      observed,
      providers,
      { ...options, origin, onChangeWritten, recheck: this.createRecheck(approval) },
      runtime,
    );
    report.written = result.written;
    report.backups = result.backups;
    for (const { warning } of result.written) {
      if (warning) writeLine(runtime.stderr, escapeUnprintable(`warning: ${warning}`));
    }

    const successfulWrites = result.written.filter(({ status }) => status === 'done');
    const changeCount = computeNetChanges(successfulWrites.map(({ change }) => change)).length;
    const hasWritten = successfulWrites.length > 0;
    if (hasWritten) {
      report.outcome = 'partial';
      report.run = result.runId;
    }
    const writeFailure = summarizeWriteFailures(result, changes.length);
    const writeError =
      writeFailure === null
        ? await verifyWrites(job, providers, observed, result)
        : await addConflictsToWriteFailure(writeFailure, job, providers, observed, result);

    if (hasWritten) this.printSummary(result, changeCount, writeError, error === null);
    if (options.output !== 'json') {
      const lines = await describeRollback(job, result, observed, providers, options.backupDir);
      this.#printer.printRollback(lines);
    }
    if (writeError === null && error === null) report.outcome = 'applied';

    const advice = job.adviseOnWrites?.(report);
    if (advice) writeAdvice(runtime.stderr, advise`\n${advice}`, runtime);
    return finishRun(writeError ?? error);
  }

  private printSummary(
    result: RecordedWriteOutcome,
    changeCount: number,
    writeError: CliError | null,
    isWholePlanWritable: boolean,
  ): void {
    const { job, report } = this;
    const verb = writeError === null ? `${job.summaryVerb} and verified` : job.summaryVerb;
    this.#printer.printMessage(`\n${verb}: ${pluralize(changeCount, 'change')}.`);

    for (const { change, podCIDR } of result.written) {
      if (!podCIDR) continue;
      this.#printer.printMessage(
        `Kubernetes allocated the pod subnet ${podCIDR} to the placeholder Node of ${change.about}.`,
      );
    }

    for (const file of listBackupsWithOldValues(result))
      this.#printer.printMessage(`The previous values are backed up in ${file}`);

    if (!(writeError instanceof WriteConflictError)) {
      if (this.#printer.isJson) this.adviseOnNewConfig();
      else this.printSteps(writeError === null && isWholePlanWritable);
    }

    const precautions = job.describePrecautions?.(report);
    if (precautions) this.#printer.printUnlessInSteps(precautions);
  }

  /** The warnings in a JSON report name the restart for a changed network config, but not for a new one. */
  private adviseOnNewConfig(): void {
    const { job, report, runtime } = this;
    const steps = hasCreatedConfig(report.written) ? listFlanneldSteps(job, report, false) : [];
    if (steps.length > 0) writeAdvice(runtime.stderr, joinAdvice(steps, '\n'), runtime);
  }

  /** @param isComplete true if the whole plan was written and verified */
  private printSteps(isComplete: boolean): void {
    const { job, report, runtime } = this;
    const otherSteps = isComplete ? (job.listRemainingSteps?.(report) ?? []) : [];
    const hasConclusion = isComplete && Boolean(job.describeConclusion?.(report.plan));
    const flanneldSteps = listFlanneldSteps(job, report, otherSteps.length > 0 || hasConclusion);
    if (otherSteps.length > 0 || flanneldSteps.length > 1) {
      this.#printer.printNumberedSteps([...flanneldSteps, ...otherSteps]);
    } else {
      for (const step of flanneldSteps) this.#printer.printMessage(runtime.formatAdvice(step));
    }
  }
}

function finishRun(error: CliError | null): ExitCode {
  if (error !== null) throw error;
  return EXIT.done;
}

function findConfirmationValue({ siteName }: Job, { etcd }: ObservedState): string | null {
  if (etcd.state !== 'read') return siteName;
  return getConfirmationValue(siteName, etcd.value.keys.snapshot.prefix);
}

function buildPlanTextOptions(job: Job, observed: ObservedState, plan: Plan): PlanTextOptions {
  const { siteName: site } = job;
  const incompleteMessage = job.isIncomplete?.(plan) ? job.incompleteMessage : undefined;
  const inSyncMessage =
    incompleteMessage ?? job.describeNoChanges?.(observed, plan) ?? job.noChangesMessage;
  return {
    site,
    confirmation: findConfirmationValue(job, observed) ?? UNNAMED_CONFIRMATION,
    commandName: job.commandName,
    coverage: job.coverage,
    notes: job.listPlanNotes?.() ?? [],
    ...(inSyncMessage === undefined ? {} : { inSyncMessage }),
  };
}
