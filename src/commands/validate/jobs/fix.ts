import { usageError } from '../../../core/model/errors.ts';
import { applyAutomaticFixes, type FixedDocument } from '../../../core/validate/document.ts';
import type { LintOptions } from '../../../core/validate/lint.ts';
import { replaceFileIfUnchanged } from '../../../io/files/replace-file.ts';
import { formatUnifiedDiff } from '../../../io/output/formats/unified-diff.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';

/**
 * Prints the automatic fixes for a file as a diff, and writes them unless this is a dry run.
 *
 * @param name the file name to show in the diff
 */
export async function fixFile(
  file: string,
  name: string,
  text: string,
  options: {
    readonly rules: LintOptions;
    readonly dryRun?: boolean | undefined;
    readonly output: string;
  },
  runtime: Runtime,
): Promise<FixedDocument> {
  if (file === '-') {
    throw usageError('--fix cannot be used with standard input.', 'Specify the file to fix.');
  }

  const fixed = applyAutomaticFixes(text, name, options.rules);
  if (fixed.text === text) return fixed;

  // With a machine-readable format, standard output must contain only the report.
  const stream = options.output === 'text' ? runtime.stdout : runtime.stderr;
  stream.write(formatUnifiedDiff(name, text, fixed.text, detectStyle(stream, runtime.env)));
  if (options.dryRun) return { ...fixed, rangeCheck: undefined };
  await runtime.whileWriting(() => replaceFileIfUnchanged(file, runtime.cwd, text, fixed.text));
  return fixed;
}
