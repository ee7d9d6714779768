// Commands work without some parts of a cluster, such as its pods or Services. A reading says whether such a part was read, and
// if not, why. `ReadResult` in `state.ts` does the same for a whole provider.

/** The outcome of an optional read. `why` is a phrase for use inside a message. */
export type Reading<T> =
  | {
      readonly state: 'read';
      readonly value: T;
      /** True if the value comes from a saved export, and may therefore be out of date. */
      readonly isFromExport?: true;
    }
  | { readonly state: 'denied'; readonly why: string }
  | {
      readonly state: 'failed';
      readonly why: string;
      /** True if a later read may succeed. It cannot if the API, the file or the support bundle lacks the objects. */
      readonly isTemporary?: true;
    }
  | { readonly state: 'not-requested' };

/** The outcome of a read that is always attempted, so it has either a value or a reason. */
export type RequestedReading<T> = Exclude<Reading<T>, { readonly state: 'not-requested' }>;

/** A reading that has no value. */
export type MissingReading = Exclude<Reading<never>, { readonly state: 'read' }>;

export const NOT_REQUESTED = { state: 'not-requested' } as const;

export function createReading<T>(value: T): RequestedReading<T> {
  return { state: 'read', value };
}

export function createDeniedReading(why: string): Extract<MissingReading, { state: 'denied' }> {
  return { state: 'denied', why };
}

export function createFailedReading(why: string): Extract<MissingReading, { state: 'failed' }> {
  return { state: 'failed', why };
}

/** Returns the value, or null if it was not read. */
export function getReadValue<T>(reading: Reading<T>): T | null {
  return reading.state === 'read' ? reading.value : null;
}

/** Returns the items, or an empty list if they were not read. */
export function listReadItems<T>(reading: Reading<readonly T[]>): readonly T[] {
  return getReadValue(reading) ?? [];
}

/** Returns why a requested read has no value. Returns null if it has one, or was not requested. */
export function explainFailedReading(reading: Reading<unknown>): string | null {
  return 'why' in reading ? reading.why : null;
}

export function isFromExport(reading: Reading<unknown>): boolean {
  return reading.state === 'read' && reading.isFromExport === true;
}

export function hasFailedTemporarily(reading: Reading<unknown>): boolean {
  return reading.state === 'failed' && reading.isTemporary === true;
}

export function mapReading<T, U>(reading: Reading<T>, convert: (value: T) => U): Reading<U> {
  return reading.state === 'read' ? { ...reading, value: convert(reading.value) } : reading;
}
