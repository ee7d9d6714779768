/** The steps that delete the suite's objects. A deletion counts only once a read confirms it. */
import { DeviceError, isDeviceRejection } from '../../src/providers/bigip/errors.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import { describeRequestFailure, type SuiteClient, UnavailableEndpointError } from './client.ts';

export interface CleanupStep {
  readonly method: 'PATCH' | 'DELETE';
  readonly url: string;
  readonly body?: RestObject;
  /** The object as tmsh names it, such as `net route /flannel-test/pods`. */
  readonly object: string;
  /** The same step as a tmsh command, for the user to run if the step fails. */
  readonly tmsh: string;
}

export function buildDeletionStep(url: string, object: string): CleanupStep {
  return { method: 'DELETE', url, object, tmsh: `delete ${object}` };
}

export class CleanupStack {
  private readonly client: SuiteClient;
  /** The steps that are still to be done, in the order of creation. They run in reverse. */
  #steps: CleanupStep[] = [];
  /** The reason for the last failure of each pending step. */
  readonly #failures = new Map<CleanupStep, string>();

  constructor(client: SuiteClient) {
    this.client = client;
  }

  get steps(): readonly CleanupStep[] {
    return [...this.#steps];
  }

  /** The objects whose deletion has failed, in the order in which it was tried. */
  get failedDeletions(): { readonly object: string; readonly reason: string }[] {
    return this.#steps.toReversed().flatMap((step) => {
      const reason = this.#failures.get(step);
      return step.method === 'DELETE' && reason ? [{ object: step.object, reason }] : [];
    });
  }

  /** Adds a step unless it is already waiting. A step that has failed moves to the top instead. */
  push(step: CleanupStep): void {
    const existing = this.#steps.find(({ url }) => url === step.url);
    if (existing !== undefined && !this.#failures.has(existing)) return;
    this.discard(step.url);
    this.#steps.push(step);
  }

  discard(url: string): void {
    this.#steps = this.#steps.filter((step) => step.url !== url);
  }

  /**
   * Runs all steps except the given ones, and continues after a failure.
   *
   * @throws DeviceError if the BIG-IP has stopped responding altogether
   */
  async runAllExcept(stepsToKeep: readonly CleanupStep[]): Promise<void> {
    const { client } = this;
    const isTemporary = (error: Error) =>
      !isDeviceRejection(error) && !(error instanceof UnavailableEndpointError);
    for (const step of this.#steps.toReversed()) {
      if (stepsToKeep.includes(step)) continue;
      try {
        await client.retry(() => this.#runStep(step), isTemporary);
        this.discard(step.url);
      } catch (error) {
        this.#failures.set(step, describeRequestFailure(error));
        await client.requireResponsiveDevice();
      }
    }
  }

  /** A step can be repeated, and succeeds if its object does not exist. */
  async #runStep({ method, url, body }: CleanupStep): Promise<void> {
    const { client } = this;
    // No recording shows how a BIG-IP responds to a PATCH of a missing object, so it is read first.
    if (method === 'PATCH') {
      const current = await client.get(url);
      if (current === null) return;
      const differs = Object.entries(body ?? {}).some(([field, value]) => current[field] !== value);
      if (differs) await client.write(method, url, body);
      return;
    }

    let failure = new DeviceError(
      'refused',
      'It still exists, although the BIG-IP reported no error.',
    );
    try {
      await client.write(method, url);
    } catch (error) {
      if (!isDeviceRejection(error)) throw error;
      failure = error;
    }
    if ((await client.get(url)) !== null) throw failure;
  }
}
