// Builds the errors that end a run: rejected plans, providers that could not be read, failed
// writes, and writes that did not take effect.

import {
  type Advice,
  advise,
  ifAvailable,
  joinDistinctAdvice,
  SHOW_STATE_COMMAND,
} from '../core/model/advice.ts';
import { type Change, isDeviceChange, type Plan } from '../core/model/change.ts';
import { suggestOnlyFlag } from '../core/model/coverage.ts';
import { CliError, EXIT } from '../core/model/errors.ts';
import { type Finding, isBlocking, leavesPlanIncomplete } from '../core/model/finding.ts';
import { getRuleTraits } from '../core/model/rule-traits.ts';
import {
  listActiveReadResults,
  type ObservedState,
  type WriteResult,
} from '../core/model/state.ts';
import {
  describeReadError,
  formatProviderNames,
  listDistinctReadErrors,
} from '../io/output/plan/read-errors.ts';
import { ownValue } from '../util/json-object.ts';
import { pluralize, truncatedList } from '../util/wording.ts';
import type { Job } from './job.ts';
import { needsMacOfSkippedBigip, showMissingAccessAsFailed } from './missing-access.ts';
import { getKubernetesProvider, type ProviderAccess, type ProviderSet } from './providers.ts';
import { isDeniedSave, type WriteOutcome } from './write.ts';

/** The maximum number of reasons or objects that one error message lists. The printed plan has the complete list. */
const MAX_LISTED_ITEMS = 5;

const COMPARE_AGAIN_FIX = advise`Run ${SHOW_STATE_COMMAND} to see the current state.`;

/** The writes took effect, but conflict with what another client wrote at the same time. A restart of flanneld could now do harm. */
export class WriteConflictError extends CliError {}

/** The reason why nothing may be written to a provider. */
interface Rejection {
  /** The provider's name. */
  readonly place: string;
  readonly why: string;
  readonly fix?: Advice | undefined;
  /** True if the reason is a finding, which the printed plan shows. */
  readonly isInPlan?: true;
  /** True if the reason also prevents the writes to all other providers. */
  readonly stopsRun?: boolean;
}

/** Lists what prevents writing a plan: blocking findings, and changes to read-only providers. */
export function listReasonsNotToWrite(
  { changes, findings }: Plan,
  providers: ProviderSet,
): Rejection[] {
  const errors = findings.filter(isBlocking);
  const rejections: Rejection[] = errors.map((error) => {
    // Both units of an HA pair get the first unit's message, so that the error states the problem only once.
    const shared = getRuleTraits(error.rule).concernsHaPair
      ? errors.find(({ rule }) => rule === error.rule)
      : undefined;
    return {
      place: error.place ?? '',
      why: (shared ?? error).message,
      fix: error.fix,
      isInPlan: true,
      stopsRun: getRuleTraits(error.rule).blocks === 'run',
    };
  });

  for (const providerName of new Set(changes.map(({ place }) => place))) {
    const readOnlyReason = providers.getWritable(providerName).readOnly ?? null;
    if (readOnlyReason !== null) rejections.push({ place: providerName, why: readOnlyReason });
  }
  return rejections;
}

const PLAN_REFERENCE = 'See the errors in the plan above.';

/**
 * Builds the error for a plan that cannot be applied completely. Returns null if the whole plan can be applied.
 *
 * A printed plan already contains its errors and their fixes. If the user sees the plan next to the error that ends
 * the run, that error only refers to the plan. Otherwise, as with `-o json` or `> plan.txt`, it gives the reasons.
 *
 * @param isPlanVisible true if the plan is printed to the same destination as the error
 */
export function buildUnappliablePlanError(
  plan: Plan,
  rejections: readonly Rejection[],
  readError: CliError | null,
  isPlanVisible: boolean,
): CliError | null {
  const reasons = isPlanVisible ? replaceReasonsShownInPlan(rejections) : rejections;
  const error = combineRejectionsAndReadError(reasons, readError);
  if (error !== null) return error;

  return findIncompletePlanError(plan, isPlanVisible);
}

/** Replaces the reasons that the printed plan already shows with one "see the plan above" for each provider. */
function replaceReasonsShownInPlan(rejections: readonly Rejection[]): readonly Rejection[] {
  const shownRejections = rejections.filter(({ isInPlan }) => isInPlan);
  const providerNames = new Set(shownRejections.map(({ place }) => place));
  const stopsRun = shownRejections.some((rejection) => rejection.stopsRun);
  return [
    ...rejections.filter(({ isInPlan }) => !isInPlan),
    ...[...providerNames].map((place) => ({ place, why: PLAN_REFERENCE, stopsRun })),
  ];
}

/** Merges the reasons for rejecting a plan with the error of a failed read. Returns null if there is neither. */
export function combineRejectionsAndReadError(
  rejections: readonly Rejection[],
  readError: CliError | null,
): CliError | null {
  if (rejections.length === 0) return readError;

  const listed = rejections.slice(0, MAX_LISTED_ITEMS);
  const omittedCount = rejections.length - listed.length;
  const providerNames = formatProviderNames([...new Set(rejections.map(({ place }) => place))]);
  const scope = rejections.some(({ stopsRun }) => stopsRun) ? 'anywhere' : 'there';
  const sentences = [
    `Cannot apply the plan to ${providerNames}, so nothing was changed ${scope}.`,
    ...new Set(listed.map(({ why }) => why)),
    ...(omittedCount > 0 ? [`The plan has ${pluralize(omittedCount, 'more error')}.`] : []),
    ...(readError === null ? [] : [readError.message]),
  ];
  return new CliError(sentences.join(' '), {
    fix: joinFixes([...listed.map(({ fix }) => fix), readError?.fix]),
  });
}

function joinFixes(fixes: readonly (Advice | undefined)[]): Advice | undefined {
  return joinDistinctAdvice(fixes.filter((fix) => fix !== undefined)) || undefined;
}

/** Returns an error if drift or an outage will remain even after the plan is applied, or null otherwise. */
function findIncompletePlanError({ findings }: Plan, isPlanVisible: boolean): CliError | null {
  const [first, ...otherFindings] = [
    ...findings.filter(({ isOutage }) => isOutage),
    ...findings.filter((finding) => !finding.isOutage && leavesPlanIncomplete(finding)),
  ];
  if (first === undefined) return null;

  const summary = first.isOutage
    ? 'A problem remains that you must fix manually.'
    : 'Some changes cannot be made.';
  if (isPlanVisible) return new CliError(`${summary} ${PLAN_REFERENCE}`);
  const suffix =
    otherFindings.length === 0
      ? ''
      : ` The plan has ${pluralize(otherFindings.length, 'more error')} of this kind.`;
  return new CliError(`${summary} ${first.message}${suffix}`, { fix: first.fix });
}

/**
 * Creates one error for all providers that could not be read, or that the run has no access to, with advice on how to continue.
 * Returns null if there are none.
 *
 * @param changes the planned changes; if one depends on a failed provider, the advice is to retry
 *   instead of excluding that provider
 * @param findings the findings of the plan
 */
export function summarizeReadFailures(
  state: ObservedState,
  access: ProviderAccess,
  changes: readonly Change[] = [],
  findings: readonly Finding[] = [],
): CliError | null {
  const observed = showMissingAccessAsFailed(state, access);
  const results = listActiveReadResults(observed);
  const failures = results.flatMap(([name, result]) =>
    result.state === 'failed' ? [{ name, error: result.why }] : [],
  );
  const [firstFailure] = failures;
  if (firstFailure === undefined) return null;
  if (results.length === 1) return firstFailure.error;

  const message = listDistinctReadErrors(observed).map(describeReadError).join(' ');

  // An invalid node list file counts as a failed read of the Nodes, not as invalid input (exit 3).
  const isNodeListFile = (name: string) =>
    name === 'nodes' && getKubernetesProvider(access) === null;
  const isInvalidInput = failures.every(
    ({ name, error }) => error.exit === EXIT.invalid && !isNodeListFile(name),
  );

  const failedNames = failures.map(({ name }) => name);
  const usableNames = listUsableProviders(observed, access, failedNames);
  const howToContinue =
    usableNames.length > 0 && !needsMacOfSkippedBigip(findings, access)
      ? suggestHowToContinue(failedNames, usableNames, access, changes)
      : undefined;
  return new CliError(message, {
    exit: isInvalidInput ? EXIT.invalid : EXIT.failed,
    fix: joinFixes([...failures.map(({ error }) => error.fix), howToContinue]),
  });
}

/** Extends the error of a failed read with the job's advice for each BIG-IP that could not be read. */
export function addAdviceOnUnreadBigips(
  readError: CliError | null,
  job: Job,
  { bigips }: ObservedState,
): CliError | null {
  const additions = [...bigips]
    .filter(([, { state }]) => state === 'failed')
    .flatMap(([name]) => job.adviseOnUnreadBigip?.(name) ?? []);
  if (readError === null || additions.length === 0) return readError;

  const { message, exit, fix } = readError;
  return new CliError(message, { exit, fix: joinFixes([fix, ...additions]), cause: readError });
}

/**
 * Lists the providers that can still be changed after some reads failed. A provider is omitted if its own read failed, or if its
 * plan needs leases that could not be read.
 */
function listUsableProviders(
  observed: ObservedState,
  { etcd, nodes, getLeaseSource }: ProviderAccess,
  failedNames: readonly string[],
): string[] {
  return listActiveReadResults(observed)
    .filter(
      ([name, { state }]) =>
        state === 'read' && !failedNames.includes(getLeaseSource?.(name) ?? ''),
    )
    .map(([name]) => name)
    .filter((name) => (ownValue({ etcd, nodes }, name)?.role ?? 'write') === 'write');
}

/** Suggests excluding the failed providers or, if the run cannot do without them, retrying. */
function suggestHowToContinue(
  failedNames: readonly string[],
  usableNames: readonly string[],
  { selectedByBackupFile }: ProviderAccess,
  changes: readonly Change[],
): Advice {
  const hasDependentChange = changes.some(({ needs = [] }) =>
    needs.some((name) => failedNames.includes(name)),
  );
  const canExclude =
    selectedByBackupFile === undefined ||
    failedNames.every((name) => selectedByBackupFile.has(name));

  const failedProviders = formatProviderNames(failedNames);
  const retry = `Run the command again when ${failedProviders} can be read.`;
  if (hasDependentChange || !canExclude) return retry;
  if (selectedByBackupFile) {
    return `To roll back without ${failedProviders}, omit the corresponding backup file.`;
  }
  return ifAvailable('--only', suggestOnlyFlag(failedProviders, usableNames), retry);
}

/**
 * Creates an error that says why writing stopped and which changes were written. Returns null if
 * all changes were written.
 *
 * @param total the number of changes that should have been written
 */
export function summarizeWriteFailures(result: WriteOutcome, total: number): CliError | null {
  const { written, isInterrupted } = result;
  const done = written.filter(({ status }) => status === 'done');
  const failed = written.filter(({ status }) => status !== 'done');
  if (done.length === total && !isInterrupted) return null;

  const uncertainWrites = failed.filter(({ status }) => status === 'unknown');
  const mayHaveChanged = uncertainWrites.length > 0 || failed.some(({ isPartial }) => isPartial);
  const objects = truncatedList(done.map(getWrittenName), MAX_LISTED_ITEMS);
  const progress =
    done.length > 0
      ? `${done.length} of ${total} changes ${done.length === 1 ? 'was' : 'were'} applied (${objects}).`
      : `Nothing ${mayHaveChanged ? 'else ' : ''}was changed.`;
  const uncertainty = formatUncertainty(uncertainWrites);

  const reasons = [
    ...new Set(
      failed.map(({ error }) => error?.message ?? 'A write failed for an unknown reason.'),
    ),
  ];
  // A change that is not in effect needs its fix more urgently than one that is only unsaved.
  const cause = (failed.find((write) => !isDeniedSave(write)) ?? failed[0])?.error;
  const reason = isInterrupted ? 'Interrupted.' : reasons.slice(0, MAX_LISTED_ITEMS).join(' ');
  return new CliError(`${reason}${uncertainty} ${progress}${formatBackupHint(result)}`, {
    exit: isInterrupted ? EXIT.interrupted : EXIT.failed,
    fix: (isInterrupted ? undefined : cause?.fix) ?? 'Run the same command again to continue.',
    cause,
  });
}

function formatUncertainty(uncertainWrites: readonly WriteResult[]): string {
  if (uncertainWrites.length === 0) return '';
  const noun = uncertainWrites.length === 1 ? 'write' : 'writes';
  const objects = uncertainWrites.map(({ change }) => change.object);
  return ` The ${noun} to ${truncatedList(objects, MAX_LISTED_ITEMS)} may or may not have been applied.`;
}

/**
 * Reads the leases again if a run wrote flannel's network config, and then failed because another client had changed a lease. That client
 * may be a new node outside the new allocation range. Returns `failure` unchanged in all other cases, or if the leases show no conflict.
 */
export async function addConflictsToWriteFailure(
  failure: CliError,
  job: Job,
  providers: ProviderSet,
  before: ObservedState,
  { written, isInterrupted }: WriteOutcome,
): Promise<CliError> {
  const done = written.filter(({ status }) => status === 'done');
  const hasNewConfig = done.some(({ change }) => change.kind === 'config');
  const hasChangedLease = written.some(
    ({ status, change }) => status === 'moved' && change.kind === 'lease',
  );
  if (!hasNewConfig || !hasChangedLease || isInterrupted || !job.checkAfterWriting) return failure;

  const observed = await providers.readLeasesAgain(before);
  if (observed.etcd.state !== 'read') {
    const fix = advise`Do not restart flanneld yet, because a new node may have a subnet outside the allocation range. ${COMPARE_AGAIN_FIX}`;
    return new WriteConflictError(failure.message, { fix, cause: failure });
  }
  const conflicts = job.checkAfterWriting(before, observed, done);
  return conflicts.length === 0 ? failure : createConflictError(failure.message, conflicts);
}

function createConflictError(summary: string, conflicts: readonly Finding[]): WriteConflictError {
  const listed = conflicts.slice(0, MAX_LISTED_ITEMS);
  return new WriteConflictError([summary, ...listed.map(({ message }) => message)].join(' '), {
    fix: joinFixes(listed.map(({ fix }) => fix)),
  });
}

/** Returns the name under which an object was actually written, which can differ from its name in the plan. */
function getWrittenName({ change, object = change.object }: WriteResult): string {
  return object;
}

/** Lists the backup files that contain the old value of a changed or deleted object. It omits files that only record new objects. */
export function listBackupsWithOldValues({ backups, written }: WriteOutcome): string[] {
  const hasOldValues = ({ place }: WriteOutcome['backups'][number]) =>
    written.some(({ change }) => change.place === place && change.before !== null);
  return backups.filter(hasOldValues).map(({ file }) => file);
}

function formatBackupHint(result: WriteOutcome): string {
  const files = listBackupsWithOldValues(result).join(', ');
  return files === '' ? '' : ` The previous values are backed up in ${files}.`;
}

/**
 * Verifies the writes by reading the providers and planning again. The new plan must not change any written object. It must not
 * change flannel's network config either, because on etcd v2 another client can edit the config unnoticed while leases are
 * written.
 *
 * @param before the state before the writes; providers that failed then are not read again
 * @returns the error, or null if all writes took effect
 */
export async function verifyWrites(
  job: Job,
  providers: ProviderSet,
  before: ObservedState,
  result: WriteOutcome,
): Promise<CliError | null> {
  const { written } = result;
  const objects = written.map(getWrittenName);
  const verificationError = (detail: string, fix: Advice, cause?: CliError) =>
    new CliError(
      `All changes were written (${truncatedList(objects, MAX_LISTED_ITEMS)}), but verification failed. ${detail}${formatBackupHint(result)}`,
      { fix, cause },
    );
  const writtenKeys = new Set(
    written.map((write) => `${write.change.place} ${getWrittenName(write)}`),
  );
  const writtenProviders = new Set(written.map(({ change }) => change.place));

  try {
    const observed = await providers.read(before);
    for (const [name, readResult] of listActiveReadResults(observed)) {
      if (readResult.state === 'failed' && writtenProviders.has(name)) throw readResult.why;
    }

    const conflicts = job.checkAfterWriting?.(before, observed, written) ?? [];
    if (conflicts.length > 0)
      return createConflictError('All changes were written, but verification failed.', conflicts);

    const newPlan = job.planAfterWriting?.(observed) ?? job.plan(observed);
    const remainingChanges = newPlan.changes.filter((change) => {
      const { action, kind, place, object } = change;
      // Neither of these shows a failed write. A `rewrite` changes no value, so it is planned again. A BIG-IP's configuration is
      // saved again if the new plan has further changes.
      if (action === 'rewrite' || isDeviceChange(change, 'saved-config')) return false;
      return (
        writtenKeys.has(`${place} ${object}`) || (writtenProviders.has(place) && kind === 'config')
      );
    });
    if (remainingChanges.length === 0) return null;
    const differingObjects = new Set(remainingChanges.map(({ object }) => object));
    const detail = truncatedList([...differingObjects], MAX_LISTED_ITEMS);
    return verificationError(
      `Another client may have changed ${detail} in the meantime.`,
      COMPARE_AGAIN_FIX,
    );
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return verificationError(error.message, COMPARE_AGAIN_FIX, error);
  }
}
