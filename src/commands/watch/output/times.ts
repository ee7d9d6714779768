import { formatSecondsAsDuration } from '../../../util/wording.ts';

export function formatElapsed(start: Date, now: Date): string {
  return formatSecondsAsDuration(Math.round((now.getTime() - start.getTime()) / 1000));
}

/** Formats a time as `HH:MM UTC`, preceded by the date unless that is today. */
export function formatTime(time: Date, now: Date): string {
  const [date, timeOfDay] = time.toISOString().split('T');
  const isToday = now.toISOString().startsWith(`${date}T`);
  return `${isToday ? '' : `${date} `}${timeOfDay?.slice(0, 5)} UTC`;
}
