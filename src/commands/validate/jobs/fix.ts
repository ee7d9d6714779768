import { usageError } from '../../../core/model/errors.ts';
import { applyAutomaticFixes } from '../../../core/validate/document.ts';
import type { LintOptions } from '../../../core/validate/lint.ts';
import { replaceFileIfUnchanged } from '../../../io/files/replace-file.ts';
import { formatUnifiedDiff } from '../../../io/output/formats/unified-diff.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';

/**
 * Prints the automatic fixes for a file as a diff, and writes them unless this is a dry run.
 *
 * @param name the file name to show in the diff
 * @returns the fixed text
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
): Promise<string> {
  if (file === '-') {
    throw usageError('--fix cannot be used with standard input.', 'Specify the file to fix.');
  }

  const fixedText = applyAutomaticFixes(text, name, options.rules);
  if (fixedText === text) return text;

  // With a machine-readable format, standard output must contain only the report.
  const stream = options.output === 'text' ? runtime.stdout : runtime.stderr;
  stream.write(formatUnifiedDiff(name, text, fixedText, detectStyle(stream, runtime.env)));
  if (!options.dryRun) {
    await runtime.whileWriting(() => replaceFileIfUnchanged(file, runtime.cwd, text, fixedText));
  }
  return fixedText;
}
