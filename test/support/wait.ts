import { setTimeout as pause } from 'node:timers/promises';

export type PolledCondition<T> = () =>
  | Promise<T | false | null | undefined>
  | T
  | false
  | null
  | undefined;

/**
 * Polls a condition until it returns a truthy value, and returns that value. Errors are retried. On
 * timeout, it throws an error that contains the description.
 */
export async function waitUntil<T>(
  description: string,
  condition: PolledCondition<T>,
  timeoutMs = 20_000,
  choosePauseMs: (elapsedMs: number) => number = () => 20,
): Promise<T> {
  const startedAt = Date.now();
  let lastError: unknown;
  while (Date.now() - startedAt < timeoutMs) {
    try {
      const result = await condition();
      if (result) return result;
    } catch (error) {
      lastError = error;
    }
    await pause(choosePauseMs(Date.now() - startedAt));
  }
  throw new Error(`waited ${timeoutMs} ms in vain for: ${description}`, { cause: lastError });
}
