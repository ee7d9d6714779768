import type { Writable } from 'node:stream';
import { type Advice, type AdviceFormatter, renderAdviceIn } from '../../core/model/advice.ts';
import type { SkippedTarget } from '../../core/model/coverage.ts';
import type { Finding } from '../../core/model/finding.ts';
import type { ActiveCondition } from '../../core/model/watch-status.ts';
import type { Clock } from '../../util/clock.ts';
import { escapeUnprintable, escapeUnprintableLines } from '../../util/printable.ts';
import { withFullStop } from '../../util/wording.ts';

type Level = 'info' | 'warn' | 'error';
type Fields = Readonly<Record<string, Advice | number | boolean | undefined>>;

export type WatchLogger = (level: Level, message: Advice, fields?: Fields) => void;

/** Creates a logger that writes one line of text or JSON for each message. */
export function createWatchLogger(
  stream: Writable,
  format: 'json' | 'text',
  clock: Clock,
  formatAdvice: AdviceFormatter,
): WatchLogger {
  return (level, advice, adviceFields = {}) => {
    const message = formatAdvice(advice);
    const fields = renderAdviceIn(adviceFields, formatAdvice) as Fields;
    const time = clock.now().toISOString();
    const line =
      format === 'json'
        ? JSON.stringify({ level, time, msg: message, ...fields }, escapeJsonField)
        : escapeUnprintable(`${time} ${level.padEnd(5)} ${message}${formatFields(fields)}`);
    stream.write(`${line}\n`);
  };
}

/** Escapes control characters in a field. A fix retains its line breaks, which JSON encodes as `\n`. */
function escapeJsonField(name: string, value: unknown): unknown {
  if (typeof value !== 'string') return value;
  return name === 'fix' ? escapeUnprintableLines(value) : escapeUnprintable(value);
}

function formatFields(fields: Fields): string {
  const definedFields = Object.entries(fields).filter(([, value]) => value !== undefined);
  return definedFields
    .map(([name, value]) => ` ${name}=${quoteFieldValue(String(value))}`)
    .join('');
}

/** Quotes a value that contains whitespace, as in logfmt. JSON objects stay unquoted, so that they remain readable. */
function quoteFieldValue(value: string): string {
  return /\s/.test(value) && !value.startsWith('{') ? JSON.stringify(value) : value;
}

/** A problem that `watch` currently has, such as an unreachable BIG-IP. It appears in the log, on the status page and in `/readyz`. */
export interface Condition extends Pick<ActiveCondition, 'about' | 'isHarmless' | 'withheld'> {
  /** Names the problem in a short phrase without a full stop. This is the message of the log record. */
  readonly message: string;
  /** Explains the cause in complete sentences. */
  readonly reason?: Advice | undefined;
  readonly fix?: Advice | undefined;
  /** The log level, by default `error`. Null if the code that reports the condition writes its own log record. */
  readonly level?: Level | null;
  readonly logFields?: Fields;
}

/** Converts a finding to a warning that leaves `watch` ready. The finding's message becomes the reason. */
export function describeAsWarning(about: string, message: string, finding: Finding): Condition {
  const { rule, message: reason, fix } = finding;
  return { about, message, reason, fix, level: 'warn', isHarmless: true, logFields: { rule } };
}

/** Joins the parts of a condition into sentences for the status page and `/readyz`. */
function renderCondition(
  { message, reason, fix, ...rest }: Condition,
  formatAdvice: AdviceFormatter,
): Omit<ActiveCondition, 'since'> {
  const brief = reason === undefined ? `${message}.` : `${message}. ${formatAdvice(reason)}`;
  const fullMessage = fix === undefined ? brief : `${brief} ${formatAdvice(fix)}`;
  return { ...rest, message: fullMessage, brief, fix: fix && formatAdvice(fix) };
}

/** The source of a set of conditions (ongoing problems): a reconciler, or a name such as `site file`. */
type Reporter = object | string;

/**
 * Holds the ongoing problems (conditions) of `watch` for the status page and `/readyz`, and logs each one when it first appears.
 *
 * Each reconciler passes all of its problems after every round, so a problem disappears as soon as a round no longer finds it.
 */
export class ConditionTracker {
  readonly write: WatchLogger;
  readonly clock: Clock;
  private readonly formatAdvice: AdviceFormatter;
  readonly #byReporter = new Map<Reporter, readonly ActiveCondition[]>();
  readonly #keysByTopic = new Map<string, ReadonlySet<string>>();
  /** True if the last log line reported that the site is in sync. */
  #hasLoggedInSync = false;

  constructor(write: WatchLogger, clock: Clock, formatAdvice: AdviceFormatter) {
    this.write = write;
    this.clock = clock;
    this.formatAdvice = formatAdvice;
  }

  /** Logs a problem or a change. Afterwards, "In sync" is logged again as soon as it is true. */
  log(...line: Parameters<WatchLogger>): void {
    this.#hasLoggedInSync = false;
    this.write(...line);
  }

  /** Logs that the site is in sync, unless the last log line already says so. */
  reportSyncStatus(isInSync: boolean, skippedTargets: readonly SkippedTarget[] = []): void {
    if (isInSync && !this.#hasLoggedInSync) this.logInSync(skippedTargets);
    this.#hasLoggedInSync = isInSync;
  }

  private logInSync(skippedTargets: readonly SkippedTarget[]): void {
    if (skippedTargets.length === 0) {
      this.write('info', 'In sync with the site file');
      return;
    }
    const names = skippedTargets.map(({ target }) => target).join(', ');
    const reasons = skippedTargets.map(
      ({ target, reason }) => `${target}: ${withFullStop(reason)}`,
    );
    this.write('info', `In sync as far as checked. Not checked: ${names}`, {
      reason: reasons.join(' '),
    });
  }

  /** Replaces the ongoing problems of one reconciler or task, and logs those that are new or have a new message. */
  update(reporter: Reporter, conditions: readonly Condition[]): void {
    const previous = this.#byReporter.get(reporter) ?? [];
    const current = conditions.map(({ level = 'error', logFields, ...condition }) => {
      const rendered = renderCondition(condition, this.formatAdvice);
      const unchanged = previous.find(
        ({ about, message }) => about === rendered.about && message === rendered.message,
      );
      if (unchanged) return { ...rendered, since: unchanged.since };

      const { message, reason, fix, withheld } = condition;
      const riskFields = withheld && { risk: withheld.risk, place: withheld.place };
      if (level !== null) this.log(level, message, { ...riskFields, ...logFields, reason, fix });
      return { ...rendered, since: this.clock.now() };
    });
    this.#byReporter.set(reporter, current);
  }

  /** Returns the items that the previous call for a topic did not have, so that each is reported once while it lasts. */
  selectNew<T>(topic: string, items: readonly T[], getKey: (item: T) => string = String): T[] {
    const previousKeys = this.#keysByTopic.get(topic);
    this.#keysByTopic.set(topic, new Set(items.map(getKey)));
    return items.filter((item) => !previousKeys?.has(getKey(item)));
  }

  hasConditions(reporter: Reporter): boolean {
    return (this.#byReporter.get(reporter) ?? []).length > 0;
  }

  /** Forgets all ongoing problems. After the site file is reloaded, the new reconcilers report them again. */
  reset(): void {
    this.#byReporter.clear();
    this.#keysByTopic.clear();
  }

  /** Lists all ongoing problems that `watch` knows of, oldest first. */
  get all(): readonly ActiveCondition[] {
    return [...this.#byReporter.values()]
      .flat()
      .sort((a, b) => a.since.getTime() - b.since.getTime());
  }
}
