// Guides and runbooks write placeholders such as `<cluster>`, and users paste them unchanged.

import { usageError } from '../../../../core/model/errors.ts';
import { getInitFlagValue, type InitOptions } from '../options.ts';

const PLACEHOLDER = /<[\p{L}\p{N}_ .-]+>/u;

/** Returns an error message if the input contains a placeholder, otherwise null. */
export function findPlaceholderError(input: string): string | null {
  const [placeholder] = PLACEHOLDER.exec(input) ?? [];
  return placeholder === undefined
    ? null
    : `Replace the placeholder ${placeholder} with a real value.`;
}

/** @throws CliError (exit status 64) if the value of one of the named flags contains a placeholder */
export function rejectPlaceholderFlags(flags: InitOptions, flagNames: readonly string[]): void {
  for (const name of flagNames) {
    const fix = findPlaceholderError(getInitFlagValue(flags, name) ?? '');
    if (fix !== null) {
      throw usageError(`The value of --${name} contains a placeholder. Nothing was written.`, fix);
    }
  }
}
