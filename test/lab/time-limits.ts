/**
 * The lab's tests check what happens, not how fast. They run up to 16 labs at once, so on a busy
 * machine a step that needs one second of CPU time can take half a minute. The time limits here
 * therefore only end a hang.
 */
import { type PolledCondition, waitUntil } from '../support/wait.ts';

/** The limit for one step, such as a shell command or the start of a server. */
export const STEP_TIMEOUT_MS = 300_000;

/** The limit for a test or hook that runs whole labs. */
export const LAB_TIMEOUT_MS = 900_000;

/** Replaces flannel-bigip's default of 10 seconds for a request. No fault depends on that limit. */
export const REQUEST_TIMEOUT_FLAG = '--timeout=2m';

/**
 * Polls until a step has finished. A poll often starts a process or a TLS connection, and takes CPU
 * time from the step. The pauses therefore grow with the time that has passed.
 */
export function waitForStep<T>(description: string, condition: PolledCondition<T>): Promise<T> {
  return waitUntil(description, condition, STEP_TIMEOUT_MS, (elapsedMs) => 20 + elapsedMs / 10);
}
