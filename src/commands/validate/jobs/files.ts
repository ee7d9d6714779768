import path from 'node:path';
import { warnOfUncheckedRange } from '../../../core/allocation/range-findings.ts';
import type { Advice } from '../../../core/model/advice.ts';
import { CliError, usageError } from '../../../core/model/errors.ts';
import { type FileFinding, fileError } from '../../../core/model/finding.ts';
import { mayNeedValidation } from '../../../core/validate/detect.ts';
import { type CheckedDocument, checkDocument } from '../../../core/validate/document.ts';
import { DOUBTS } from '../../../core/validate/doubts.ts';
import type { LintOptions } from '../../../core/validate/lint.ts';
import {
  FileTooLargeError,
  NotTextError,
  readTextInput,
  VERBATIM_CONFIG_FILE,
} from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { type FoundFile, findFiles } from '../files/find-files.ts';
import { addFileToCommands, type RuleFlags } from '../output/next-step.ts';
import type { UncheckedLine, ValidatedFile, ValidationResult } from '../output/report.ts';
import { matchSubnetsToNetworks } from '../pure/several-networks.ts';
import { explainUncheckedFiles, type UncheckedFiles } from '../pure/unchecked-files.ts';
import { findTemplatesAndMarkdownFiles, listUncheckedTemplates } from './unsearched-files.ts';

interface Comparison extends LintOptions {
  /** Adds the summary to the file's final result. */
  complete(document: CheckedDocument): CheckedDocument;
  readonly forbidsFix?: true;
}

/** Reads etcd for `--live`, and returns the rule that compares a file with it. */
export type Comparer = (
  offline: CheckedDocument,
  fileName: string,
  rules: LintOptions,
) => Promise<Comparison>;

export interface ValidateFilesOptions extends RuleFlags {
  readonly rules: LintOptions;
  readonly comparer?: Comparer | undefined;
  readonly recursive?: boolean | undefined;
  readonly fix?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly stdinFilename?: string | undefined;
  readonly output: string;
  /** Gets the caveat for each file whose allocation range `--fix` has changed without the leases. */
  onUncheckedRange(caveat: Advice): void;
}

export interface CheckedFiles extends Omit<ValidationResult, 'notices'> {
  /** The files that were found in folders but not validated. */
  readonly skippedFiles: readonly SkippedFile[];
  /** Templates and Markdown files that may hold flannel configuration. They are reported only if no file was validated. */
  readonly unchecked: UncheckedFiles;
}

interface SkippedFile {
  readonly file: string;
  readonly reason: FileSkipReason;
}

/**
 * Validates all files that the given paths, patterns and folders refer to. With `fix`, it also
 * prints and writes the automatic fixes.
 *
 * @throws CliError if the flags do not suit the files (exit 64), or if etcd cannot be read or a write fails (exit 1)
 */
export async function validateFiles(
  names: readonly string[],
  options: ValidateFilesOptions,
  runtime: Runtime,
): Promise<CheckedFiles> {
  const foundFiles = await findFiles(names, runtime.cwd, options.recursive ?? false);
  if (options.live && foundFiles.length > 1)
    throw usageError(`--live takes one file, but the command line selects ${foundFiles.length}.`);

  const files: ValidatedFile[] = [];
  const skippedFiles: SkippedFile[] = [];
  const uncheckedLines: UncheckedLine[][] = [];
  let changedCount = 0;
  for (const foundFile of foundFiles) {
    const checked = await checkFile(foundFile, options, runtime);
    uncheckedLines.push(checked.uncheckedLines ?? []);
    if ('skipReason' in checked) {
      skippedFiles.push({ file: foundFile.file, reason: checked.skipReason });
      continue;
    }
    files.push(checked.file);
    if (checked.isChanged) changedCount += 1;
  }

  if (options.recursive) {
    const validatedFiles = files.map(({ file }) => file);
    uncheckedLines.push(await listUncheckedTemplates(names, validatedFiles, runtime));
  }

  const { dryRun } = options;
  const listSkipped = (reason: FileSkipReason) =>
    skippedFiles.filter((skippedFile) => skippedFile.reason === reason).map(({ file }) => file);
  // If no file was validated, `names` contains only folders, because a file that the user names is always validated.
  const { templates, markdown } = await findTemplatesAndMarkdownFiles(
    files.length === 0 ? names : [],
    runtime,
  );
  return {
    files: matchSubnetsToNetworks(files, options.rules.reserved ?? []),
    skippedFiles,
    uncheckedLines: uncheckedLines.flat(),
    unchecked: { templates: [...listSkipped('template'), ...templates], markdown },
    skipped: skippedFiles.length,
    templates: listSkipped('template').length,
    large: listSkipped('large').length,
    fixed: dryRun ? 0 : changedCount,
    fixable: dryRun ? changedCount : 0,
  };
}

/** Why a file in a folder was skipped. `other` means that the file is unrelated to flannel and flannel-bigip. */
export type FileSkipReason = 'other' | 'template' | 'large';

interface CheckedFile {
  readonly file: ValidatedFile;
  /** True if the file was fixed, or would have been without `--dry-run`. */
  readonly isChanged: boolean;
}

type FileOutcome = (CheckedFile | { readonly skipReason: FileSkipReason }) & {
  readonly uncheckedLines?: UncheckedLine[];
};

async function checkFile(
  foundFile: FoundFile,
  options: ValidateFilesOptions,
  runtime: Runtime,
): Promise<FileOutcome> {
  const { file } = foundFile;
  if ('problem' in foundFile) {
    const explanation =
      foundFile.problem === 'nothing-in-folder'
        ? explainUncheckedFiles(await findTemplatesAndMarkdownFiles([file], runtime))
        : null;
    const finding = { ...LOOKUP_FINDINGS[foundFile.problem](file), ...explanation };
    return buildUnreadableResult(file, finding, runtime);
  }

  const isFromFolder = foundFile.from === 'folder';
  const text = await readTextOrError(file, runtime);
  if (isFromFolder && text instanceof FileTooLargeError) return { skipReason: 'large' };
  if (isFromFolder && !mayBeFileToValidate(text, file)) return { skipReason: 'other' };
  if (text instanceof CliError) {
    const { message, fix } = text;
    return buildUnreadableResult(file, fileError('unreadable-file', '', message, fix), runtime);
  }

  return checkText(text, { file, isFromFolder }, options, runtime);
}

async function checkText(
  text: string,
  { file, isFromFolder }: { readonly file: string; readonly isFromFolder: boolean },
  options: ValidateFilesOptions,
  runtime: Runtime,
): Promise<FileOutcome> {
  const isStdin = file === '-';
  const name = isStdin ? (options.stdinFilename ?? file) : file;
  const original = checkDocument(text, name, options.rules);
  const skipReason = isFromFolder ? findSkipReason(original) : null;
  if (skipReason !== null)
    return { skipReason, uncheckedLines: listUncheckedLines(name, original) };

  const live = await options.comparer?.(original, name, options.rules);
  const rules = { ...options.rules, ...live };
  const shouldFix = options.fix && !live?.forbidsFix;
  const { text: fixedText, rangeCheck } = shouldFix
    ? await (await import('./fix.ts')).fixFile(file, name, text, { ...options, rules }, runtime)
    : { text, rangeCheck: undefined };
  const finalText = options.dryRun ? text : fixedText;
  const needsRecheck = live !== undefined || finalText !== text;
  const document = needsRecheck ? checkDocument(finalText, name, rules) : original;
  const checked = live?.complete({ ...document, isStdin }) ?? document;
  const result = { ...checked, file: name, path: formatReportPath(name, runtime), isStdin };
  if (rangeCheck !== undefined)
    options.onUncheckedRange(addFileToCommands(warnOfUncheckedRange(rangeCheck), result, options));
  const uncheckedLines = listUncheckedLines(name, checked);
  return { file: result, isChanged: fixedText !== text, uncheckedLines };
}

function listUncheckedLines(
  file: string,
  { uncheckedParts = [], isUnchecked, findings, lines }: CheckedDocument,
): UncheckedLine[] {
  // A template that is not even valid YAML has no parts. Its first syntax error shows the line.
  const wholeFile = isUnchecked ? [{ span: findings[0]?.span, reason: DOUBTS.placeholders }] : [];
  const parts = uncheckedParts.length > 0 ? uncheckedParts : wholeFile;
  const uncheckedLines = parts.map(({ span, reason }) => ({
    file,
    line: lines.at(span?.start ?? 0).line,
    reason,
  }));
  return uncheckedLines.filter(({ line }, index) => line !== uncheckedLines[index - 1]?.line);
}

async function readTextOrError(file: string, runtime: Runtime): Promise<string | CliError> {
  try {
    return await readTextInput(file, runtime, VERBATIM_CONFIG_FILE);
  } catch (error) {
    if (error instanceof CliError) return error;
    throw error;
  }
}

function mayBeFileToValidate(text: string | CliError, file: string): boolean {
  if (text instanceof NotTextError) return mayNeedValidation(text.legible, file);
  return text instanceof CliError || mayNeedValidation(text, file);
}

function findSkipReason(checked: CheckedDocument): FileSkipReason | null {
  if (!checked.isRecognised) return 'other';
  return checked.isUnchecked ? 'template' : null;
}

function buildUnreadableResult(file: string, finding: FileFinding, runtime: Runtime): CheckedFile {
  const path = formatReportPath(file, runtime);
  return {
    file: { file, path, findings: [finding], kind: null, ignored: [], lines: null },
    isChanged: false,
  };
}

/** The findings for a path or pattern on the command line that yields no files, keyed by the cause. */
const LOOKUP_FINDINGS = {
  'nothing-matches': (file: string) => {
    const fix = 'Check the pattern and the working directory.';
    return fileError('no-files', '', `No file matches ${file}.`, fix);
  },
  'nothing-in-folder': (file: string) => {
    const message = `The folder ${file} contains no .yaml, .yml, .json, .conf, .tf, .sh or .service file.`;
    return fileError('no-files', '', message, 'Check the name of the folder.');
  },
  folder: (file: string) => {
    const fix = 'Pass --recursive to validate the files in the folder.';
    return fileError('unreadable-file', '', `${file} is a folder.`, fix);
  },
};

/** Returns a file's path for CI reports, relative to the CI checkout or else the working directory. */
function formatReportPath(file: string, { cwd, env }: Runtime): string {
  const absolutePath = path.resolve(cwd, file);
  for (const base of [env['GITHUB_WORKSPACE'], env['CI_PROJECT_DIR'], cwd]) {
    const relative = base ? path.relative(base, absolutePath) : '..';
    if (!relative.startsWith('..')) return relative.replaceAll(path.sep, '/');
  }
  return absolutePath;
}
