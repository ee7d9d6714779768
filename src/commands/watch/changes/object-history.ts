import { isDeepStrictEqual } from 'node:util';
import type { Change } from '../../../core/model/change.ts';
import { ListTracker } from './list-tracker.ts';

/** What `watch` has seen of one object. Times are versions of the observed state, and 0 stands for the first read. */
export interface ObjectRecord {
  /** The part of the object that `watch` reconciles. Null if the object has disappeared. */
  readonly value: string | null;
  readonly appearedAt: number;
  /** When the object appeared, disappeared or got its current value, whichever was last. */
  readonly changedAt: number;
  /** The values of the last write of `watch`. */
  readonly written?: unknown;
}

/** Remembers when the objects of one kind, such as the routes of a BIG-IP, have appeared, changed and disappeared. */
export class ObjectHistory<T> {
  readonly getKey: (item: T) => string;
  readonly getValue: (item: T) => string | null;
  readonly #records = new Map<string, ObjectRecord>();
  /** The objects as last read, including those without a record. */
  readonly current: ListTracker<T>;

  /**
   * @param getKey returns the `object` of the changes that concern an item
   * @param getValue returns null for an item that needs no record, such as one that belongs to another client
   */
  constructor(getKey: (item: T) => string, getValue: (item: T) => string | null) {
    this.getKey = getKey;
    this.getValue = getValue;
    this.current = new ListTracker(getKey);
  }

  /** @returns the keys of the items that have left the list */
  update(items: readonly T[], version: number): readonly string[] {
    const { isFirst, changed, removedKeys } = this.current.update(items);
    for (const item of changed)
      this.recordValue(this.getKey(item), this.getValue(item), isFirst ? 0 : version);
    for (const key of removedKeys) this.recordValue(key, null, version);
    return removedKeys;
  }

  /** Returns undefined for an object that `watch` has never seen, or that it has deleted itself. */
  get(key: string): ObjectRecord | undefined {
    return this.#records.get(key);
  }

  forget(key: string): void {
    this.#records.delete(key);
  }

  recordWrite({ object, action, after }: Change, version: number): void {
    // Another client may delete a new object before any read has shown it.
    const record = this.#records.get(object) ?? {
      value: null,
      appearedAt: version,
      changedAt: version,
    };
    if (action === 'delete') this.forget(object);
    else this.#records.set(object, { ...record, written: after });
  }

  private recordValue(key: string, value: string | null, version: number): void {
    const record = this.#records.get(key);
    if (value === (record?.value ?? null)) return;
    this.#records.set(key, { appearedAt: version, ...record, value, changedAt: version });
  }
}

/** Returns whether an update replaces only values that `watch` wrote itself, so that no other client has changed them. */
export function replacesOwnWrite({ before, after }: Change, { written }: ObjectRecord): boolean {
  const toMap = (values: unknown) => new Map(Object.entries(values ?? {}));
  const oldValues = toMap(before);
  const ownValues = toMap(written);
  return toMap(after)
    .keys()
    .every(
      (name) => ownValues.has(name) && isDeepStrictEqual(ownValues.get(name), oldValues.get(name)),
    );
}
