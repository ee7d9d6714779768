import { usageError } from '../../core/model/errors.ts';

const DAY_MS = 86_400_000;

const MS_PER_UNIT = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS };

type Unit = keyof typeof MS_PER_UNIT;

/** Node.js timers cannot wait for 2^31 ms or longer. */
const MAX_TIMER_MS = 2 ** 31 - 1;

const MAX_AGE_DAYS = 100_000;

/**
 * Parses the duration of a timer, such as `500ms`, `3s` or `2m`, into milliseconds. A bare number means seconds.
 *
 * @throws CliError (exit 64) if the text is not a valid duration, or is too long for a timer
 */
export function parseDuration(text: string, flag: string): number {
  const milliseconds = toMilliseconds(text, 's');
  if (milliseconds === null) {
    throw usageError(
      `--${flag} ${text} is not a valid duration.`,
      'Use a value such as 500ms, 3s or 2m.',
    );
  }
  if (milliseconds > MAX_TIMER_MS) {
    const maxHours = Math.floor(MAX_TIMER_MS / MS_PER_UNIT.h);
    throw usageError(`--${flag} ${text} is too long.`, `Use at most ${maxHours}h.`);
  }
  return milliseconds;
}

/** Parses `--timeout`, the time to wait for a server, into milliseconds. */
export function parseTimeout(text = '10s'): number {
  return parseDuration(text, 'timeout');
}

/**
 * Parses an age, such as `10m` or `30d`, into milliseconds. Unlike `parseDuration`, it accepts values above the limit of
 * Node.js timers.
 *
 * @param defaultUnit the unit of a bare number
 * @throws CliError (exit 64) if the text is not a valid age
 */
export function parseAge(text: string, flag: string, defaultUnit: Unit): number {
  const milliseconds = toMilliseconds(text, defaultUnit);
  if (milliseconds === null) {
    throw usageError(
      `--${flag} ${text} is not a valid age.`,
      'Use a number with ms, s, m (minutes), h, d or w, such as 12h or 30d.',
    );
  }
  if (milliseconds > MAX_AGE_DAYS * DAY_MS) {
    throw usageError(`--${flag} ${text} is too long.`, `Use at most ${MAX_AGE_DAYS}d.`);
  }
  return milliseconds;
}

function toMilliseconds(text: string, defaultUnit: Unit): number | null {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d|w)?$/.exec(text);
  if (match === null) return null;
  return Number(match[1]) * MS_PER_UNIT[(match[2] as Unit | undefined) ?? defaultUnit];
}
