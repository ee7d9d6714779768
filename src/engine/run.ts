import path from 'node:path';
import { EMPTY_PLAN, isInSync, type Plan } from '../model/change.ts';
import { CliError, EXIT, type ExitCode } from '../model/errors.ts';
import { listActiveReadResults, type ObservedState, type WriteResult } from '../model/state.ts';
import { writeDocument } from '../output/formats/json-yaml.ts';
import { computeNetChanges } from '../output/plan/net-changes.ts';
import { type RunReport, runReportToJson } from '../output/plan/plan-json.ts';
import {
  formatPlan,
  formatPlanHeading,
  formatRiskSentence,
  type PlanTextOptions,
} from '../output/plan/plan-text.ts';
import { canPrompt, type Runtime, writeLine } from '../output/runtime.ts';
import { hasSharedDestination } from '../output/shared-destination.ts';
import { askConfirmation, askTypedConfirmation, reportDeclined } from '../output/terminal/ask.ts';
import { detectStyle } from '../output/terminal/style.ts';
import { writeWrapped } from '../output/terminal/write-wrapped.ts';
import { describeRequiredRestarts } from '../plan/etcd/restart.ts';
import { formatShellOption } from '../util/shell-quote.ts';
import { pluralize } from '../util/wording.ts';
import {
  findRejections,
  listBackupsWithOldValues,
  listFailedProviders,
  summarizeReadFailures,
  summarizeWriteFailures,
  verifyWrites,
} from './failures.ts';
import { findInterruptedRunBackups } from './interrupted-runs.ts';
import type { Job } from './job.ts';
import { buildPlanRefusal } from './plan-refusal.ts';
import type { ProviderSet } from './providers.ts';
import { buildRollbackCommands } from './rollback-commands.ts';
import { type WriteOutcome, writeChanges } from './write.ts';

export interface RunOptions {
  readonly output: 'table' | 'json' | 'yaml';
  readonly yes?: boolean | undefined;
  readonly confirm?: string | undefined;
  readonly dryRun?: boolean | undefined;
  readonly backupDir?: string | undefined;
  /** If true, JSON output reports the outcome `in-sync` as `unchanged`, as release 0.1 did. */
  readonly unchanged?: boolean | undefined;
}

/**
 * Prints a job's plan without writing anything. The exit code is 2 if there is drift or an error
 * finding.
 *
 * @throws CliError after printing, if a provider could not be read
 */
export async function showPlan(
  job: Job,
  providers: ProviderSet,
  { output, unchanged }: Pick<RunOptions, 'output' | 'unchanged'>,
): Promise<{ readonly code: ExitCode; readonly plan: Plan; readonly observed: ObservedState }> {
  const { runtime } = providers;
  const observed = await providers.read();
  const plan = job.plan(observed);
  const readError = summarizeReadFailures(observed, providers.access, plan.changes);

  if (output !== 'table') {
    const outcome = chooseDiffOutcome(plan, readError);
    const report = { outcome, site: job.siteName, observed, plan, written: [], backups: [] };
    await writeDocument(runtime.stdout, output, runReportToJson(report, unchanged));
  } else if (isAnythingRead(observed)) {
    const style = detectStyle(runtime.stdout, runtime.env);
    writeLine(
      runtime.stdout,
      formatPlan(plan, observed, buildPlanTextOptions(job, observed, plan), style),
    );
  }

  if (readError !== null) throw readError;
  return { code: isInSync(plan) ? EXIT.done : EXIT.found, plan, observed };
}

/** Chooses the `outcome` in the JSON or YAML report of a run that only compares. */
export function chooseDiffOutcome(plan: Plan, readError: CliError | null): RunReport['outcome'] {
  if (!isInSync(plan)) return 'differs';
  return readError === null ? 'in-sync' : 'failed';
}

function isAnythingRead(observed: ObservedState): boolean {
  return listActiveReadResults(observed).some(([, { state }]) => state === 'read');
}

/**
 * Runs a job from start to finish: reads the providers, prints the plan, asks for confirmation,
 * backs up and writes, verifies the writes, and reports the result.
 */
export async function executeJob(
  job: Job,
  providers: ProviderSet,
  options: RunOptions,
): Promise<ExitCode> {
  const { runtime } = providers;
  const observed = await providers.read();
  const report: RunReport = {
    outcome: 'refused',
    site: job.siteName,
    observed,
    plan: EMPTY_PLAN,
    written: [],
    backups: [],
  };

  try {
    report.plan = job.plan(observed);
    const yes = job.isReviewed ? report.plan.dangers.length === 0 : options.yes;
    return await new JobRun(job, providers, { ...options, yes }, runtime, report).run();
  } finally {
    // The JSON report is printed even if the run failed.
    if (options.output === 'json') {
      await writeDocument(runtime.stdout, 'json', runReportToJson(report, options.unchanged));
    }
  }
}

/** One execution of a planned job. It records its progress in `report`. */
class JobRun {
  readonly #textOptions: PlanTextOptions;

  constructor(
    readonly job: Job,
    readonly providers: ProviderSet,
    readonly options: RunOptions,
    readonly runtime: Runtime,
    readonly report: RunReport,
  ) {
    this.#textOptions = buildPlanTextOptions(job, report.observed, report.plan);
  }

  async run(): Promise<ExitCode> {
    const { report, options, runtime, job } = this;
    const { plan, observed } = report;
    const rejections = findRejections(plan, this.providers);
    const blockedProviders = new Set([
      ...rejections.map(({ place }) => place),
      ...listFailedProviders(observed),
    ]);
    const changes = plan.changes.filter(
      ({ place, needs = [] }) => ![place, ...needs].some((name) => blockedProviders.has(name)),
    );

    // This error is thrown last, so that the changes to unaffected providers are still written.
    const readError = summarizeReadFailures(observed, this.providers.access, plan.changes);
    const error = buildPlanRefusal(plan, rejections, readError, this.isPlanVisibleWithErrors());

    if (isAnythingRead(observed)) this.printPlan(changes.length > 0);
    if (changes.length === 0) {
      if (rejections.length === 0) this.reportNoChanges(error);
      return finishRun(error);
    }

    if (!(await this.getApproval())) {
      report.outcome = 'declined';
      return reportDeclined(job.summaryVerb.toLowerCase(), runtime);
    }
    if (options.dryRun) {
      report.outcome = 'dry-run';
      this.printMessage('\nDry run: nothing was written.');
      return finishRun(error);
    }
    return runtime.whileWriting(() => this.write(changes, error));
  }

  /** Returns whether the user sees the plan directly above an error, which then need not repeat the plan. */
  private isPlanVisibleWithErrors(): boolean {
    const isPlanPrinted = this.options.output !== 'json' && isAnythingRead(this.report.observed);
    return isPlanPrinted && hasSharedDestination(this.runtime);
  }

  private reportNoChanges(error: CliError | null): void {
    const { report, job } = this;
    const shortfall = job.describeShortfall?.(report.plan);
    if (shortfall) this.printMessage(shortfall);
    if (error !== null) report.outcome = 'failed';
    else report.outcome = isInSync(report.plan) && !shortfall ? 'in-sync' : 'differs';
  }

  /**
   * Returns whether the user approves the plan, through `--yes`, `--confirm NAME` or a prompt. For
   * a plan with risks, `--yes` is not enough. A dry run needs no approval, but its flags are still
   * checked.
   *
   * @throws CliError (exit 64) if the flags are insufficient or wrong, or prompting is impossible
   */
  private async getApproval(): Promise<boolean> {
    const { runtime, report } = this;
    const { yes, confirm, dryRun } = this.options;
    const { dangers: risks } = report.plan;
    const { confirmation } = this.#textOptions;
    if (confirm !== undefined && confirm !== confirmation) {
      const message = `--confirm ${confirm} does not match this site. The expected value is ${confirmation}.`;
      throw new CliError(message, { exit: EXIT.usage });
    }

    const hasRisks = risks.length > 0;
    if (confirm !== undefined || (yes && !hasRisks)) return true;

    const confirmHint = `Pass ${formatShellOption('confirm', confirmation)} to proceed.`;
    const impact = risks.map(formatRiskSentence).join(' ');
    const heading = formatPlanHeading(report.observed, this.#textOptions);
    if (yes) {
      const refusal = 'The plan contains a disruptive change, so --yes is not sufficient.';
      const message = this.isPlanVisibleWithErrors() ? refusal : `${refusal} ${impact}`;
      throw new CliError(message, { exit: EXIT.usage, fix: confirmHint });
    }

    if (dryRun) return true;
    if (!hasRisks) {
      return askConfirmation(runtime, `${heading}\nApply these changes?`, 'Pass --yes to confirm.');
    }
    const warning = `${heading}\nThe plan contains a disruptive change. ${impact}\nType ${confirmation} to continue:`;
    return askTypedConfirmation(runtime, warning, confirmation, confirmHint);
  }

  /**
   * Prints the plan. If a prompt follows and stdout does not show the plan on the terminal, it is
   * printed to stderr.
   */
  private printPlan(hasChanges: boolean): void {
    const { options, runtime, report } = this;
    const skipsPrompt = options.yes || options.confirm !== undefined || options.dryRun;
    const willPrompt = hasChanges && !skipsPrompt && canPrompt(runtime);

    const isJson = options.output === 'json';
    const streams = isJson ? [] : [runtime.stdout];
    if (willPrompt && (isJson || !runtime.stdout.isTTY)) streams.push(runtime.stderr);
    // Read errors are reported when the run ends. Before changes are written, the user needs to see them too.
    const textOptions = { ...this.#textOptions, showsReadErrors: hasChanges && !options.dryRun };
    for (const stream of streams) {
      const style = detectStyle(stream, runtime.env);
      writeLine(stream, formatPlan(report.plan, report.observed, textOptions, style));
    }
    if (willPrompt) writeLine(runtime.stderr, '');
  }

  private async write(changes: Plan['changes'], error: CliError | null): Promise<ExitCode> {
    const { report, options, runtime, job, providers } = this;
    report.outcome = 'failed';
    const onChangeWritten = (write: WriteResult) => job.onChangeWritten?.(write);
    const origin = { site: job.siteName, command: job.commandName ?? 'apply' };
    const result = await writeChanges(
      changes,
      report.observed,
      providers,
      { ...options, origin, onChangeWritten },
      runtime,
    );
    report.written = result.written;
    report.backups = result.backups;

    const successfulWrites = result.written.filter(({ status }) => status === 'done');
    const changeCount = computeNetChanges(successfulWrites.map(({ change }) => change)).length;
    if (successfulWrites.length > 0) report.outcome = 'partial';
    const writeError =
      summarizeWriteFailures(result, changes.length) ??
      (await verifyWrites(job, providers, report.observed, result));

    if (successfulWrites.length > 0) {
      await this.printSummary(result, changeCount, writeError === null);
    }
    if (writeError === null && error === null) report.outcome = 'applied';
    return finishRun(writeError ?? error);
  }

  private async printSummary(
    result: WriteOutcome,
    changeCount: number,
    isVerified: boolean,
  ): Promise<void> {
    const { job, report } = this;
    const verb = isVerified ? `${job.summaryVerb} and verified` : job.summaryVerb;
    this.printMessage(`\n${verb}: ${pluralize(changeCount, 'change')}.`);

    for (const line of result.written.flatMap(describeAllocatedSubnet)) this.printMessage(line);
    const shortfall = job.describeShortfall?.(report.plan);
    if (shortfall) this.printMessage(shortfall);

    await this.printRollbackInstructions(result);
    for (const step of describeRequiredRestarts(report.observed, result.written))
      this.printMessage(step);
  }

  /** Prints the backup files, and the commands that roll back the writes. */
  private async printRollbackInstructions(result: WriteOutcome): Promise<void> {
    const { job, options, report } = this;
    for (const file of listBackupsWithOldValues(result))
      this.printMessage(`The previous values are backed up in ${file}`);
    if (job.loadCommandFormatter === undefined) return;

    // `restore` finds files in the default backup folder by their base names.
    const formatBackupName = (file: string) =>
      options.backupDir === undefined ? path.basename(file) : file;
    const earlierBackups = findInterruptedRunBackups(result, report.plan, report.observed);
    const commands = buildRollbackCommands(
      { ...result, backups: [...earlierBackups, ...result.backups] },
      report.observed,
      formatBackupName,
    );
    if (commands.length === 0) return;
    if (earlierBackups.length > 0) {
      this.printMessage(
        'This run continued an interrupted run. The command below rolls back both.',
      );
    }
    this.printMessage(
      `To roll back, run:\n  ${commands.map(await job.loadCommandFormatter()).join(' && ')}`,
    );
  }

  private printMessage(text: string): void {
    if (this.options.output !== 'json') writeWrapped(this.runtime.stdout, text, this.runtime.env);
  }
}

/**
 * Reports the pod subnet that Kubernetes allocated to a BIG-IP's Node, if this write produced one.
 */
function describeAllocatedSubnet({ change: { about: bigipName }, podCIDR }: WriteResult): string[] {
  return podCIDR ? [`Kubernetes allocated the pod subnet ${podCIDR} to ${bigipName}.`] : [];
}

function finishRun(error: CliError | null): ExitCode {
  if (error !== null) throw error;
  return EXIT.done;
}

function buildPlanTextOptions(job: Job, { etcd }: ObservedState, plan: Plan): PlanTextOptions {
  const { siteName: site } = job;
  const inSyncMessage = job.describeShortfall?.(plan)
    ? 'Nothing more can be rolled back automatically.'
    : job.noChangesMessage;
  const prefix = etcd.state === 'read' ? etcd.value.keys.snapshot.prefix : '';
  return {
    site,
    confirmation: site ?? prefix,
    commandName: job.commandName,
    ...(inSyncMessage === undefined ? {} : { inSyncMessage }),
  };
}
