/** Parses a JSON object. Returns null if the text is invalid JSON or holds another kind of value. */
export function parseJsonObject(text: string): JsonObject | null {
  // Thousands of Nodes may lack an annotation, and an exception for each of them is slow.
  if (text === '') return null;
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

export type JsonObject = Readonly<Record<string, unknown>>;

/** Returns whether a parsed JSON value is an object, as opposed to an array, a scalar or null. */
export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Looks up a key that comes from user input. Unlike `record[key]`, this does not return inherited properties such as
 * `constructor`, `toString` or `__proto__`.
 */
export function ownValue<T>(
  record: Readonly<Record<string, T>> | undefined,
  key: string,
): T | undefined {
  return record !== undefined && Object.hasOwn(record, key) ? record[key] : undefined;
}
