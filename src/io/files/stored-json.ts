import { CliError, EXIT } from '../../core/model/errors.ts';
import { checkJsonData, describeExceededLimit } from '../../util/input-limits.ts';

/**
 * Checks that a JSON file that flannel-bigip wrote, such as a backup, is safe to parse.
 *
 * @throws CliError (exit 3) if the text exceeds an input limit
 */
export function rejectOversizedJson(text: string, file: string): void {
  const excess = checkJsonData(text);
  if (excess !== null) throw oversizedJsonError(file, excess);
}

/** @param excess a phrase without a subject that names the exceeded limit */
export function oversizedJsonError(file: string, excess: string): CliError {
  return new CliError(describeExceededLimit(file, excess), {
    exit: EXIT.invalid,
    fix: 'Check that this is the right file.',
  });
}

/**
 * Parses a JSON file that flannel-bigip wrote, after checking it against the input limits.
 *
 * @param createError builds the error for invalid JSON from a lower-case phrase that says what is wrong
 */
export function parseStoredJson(
  text: string,
  file: string,
  createError: (reason: string) => Error,
): unknown {
  rejectOversizedJson(text, file);
  try {
    return JSON.parse(text);
  } catch {
    throw createError('the file is not valid JSON');
  }
}
