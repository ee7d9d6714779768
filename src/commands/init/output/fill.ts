import { type CliError, formatErrorWithFix } from '../../../core/model/errors.ts';
import type { FieldUpdate } from '../pure/fill.ts';

/** The values that `init fill` read from one BIG-IP, or the error that prevented it. */
interface FillResult {
  readonly name: string;
  readonly fills: readonly FieldUpdate[];
  readonly error: CliError | null;
}

/** Builds the JSON output of `init fill`. */
export function fillResultsToJson(
  outcome: string,
  file: string,
  results: readonly FillResult[],
): unknown {
  return {
    outcome,
    file,
    units: results.map(({ name, error, fills }) => ({
      name,
      ...(error === null ? {} : { error: formatErrorWithFix(error) }),
      changes: fills,
    })),
  };
}
