import type { Change } from '../../core/model/change.ts';
import type { Clock } from '../../util/clock.ts';
import { groupBy } from '../../util/group-by.ts';
import { RESTORE_WINDOW_MS } from './timing.ts';

const MAX_RESTORES_IN_WINDOW = 3;

/** Counts how often `watch` has restored each object. Three restores to the same value in ten minutes mean that another client keeps changing the object. */
export class RestoreHistory {
  readonly clock: Clock;
  #restores: { readonly object: string; readonly key: string; readonly at: number }[] = [];
  readonly #suspended = new Set<string>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Records that an object was restored to `value`. Restores to different values are counted separately. */
  record(object: string, value: unknown = null): void {
    this.#restores.push({
      object,
      key: formatKey(object, value),
      at: this.clock.monotonicMs(),
    });
  }

  /**
   * Forgets the restores of each object that a plan now deletes or sets to another value. If the earlier value is needed again, for
   * example because a node returns, that write corrects no other client's change.
   */
  forgetSuperseded(changes: readonly Pick<Change, 'object' | 'after'>[]): void {
    const plannedObjects = new Set(changes.map(({ object }) => object));
    const plannedKeys = new Set(changes.map(({ object, after }) => formatKey(object, after)));
    this.#restores = this.#restores.filter(
      ({ object, key }) => !plannedObjects.has(object) || plannedKeys.has(key),
    );
  }

  /** Lists the objects that were restored three times in ten minutes, because another client keeps changing them. */
  listRepeatedlyRestored(): string[] {
    const windowStart = this.clock.monotonicMs() - RESTORE_WINDOW_MS;
    this.#restores = this.#restores.filter(({ at }) => at > windowStart);

    return [...groupBy(this.#restores, ({ key }) => key).values()]
      .filter((restores) => restores.length >= MAX_RESTORES_IN_WINDOW)
      .flatMap(([first]) => first?.object ?? []);
  }

  /**
   * Suspends restores of an object if another client keeps changing it. The suspension lasts until `resume` or `clear`.
   *
   * @returns whether restores of the object are suspended
   */
  suspendIfRepeatedlyRestored(object: string): boolean {
    if (this.listRepeatedlyRestored().includes(object)) this.#suspended.add(object);
    return this.isSuspended(object);
  }

  isSuspended(object: string): boolean {
    return this.#suspended.has(object);
  }

  resume(object: string): void {
    this.#suspended.delete(object);
  }

  clear(): void {
    this.#restores = [];
    this.#suspended.clear();
  }
}

function formatKey(object: string, value: unknown): string {
  return JSON.stringify([object, value]);
}
