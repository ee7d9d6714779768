import { advise } from '../../../core/model/advice.ts';
import { EXIT, type ExitCode } from '../../../core/model/errors.ts';
import type { FileFinding, RuleId } from '../../../core/model/finding.ts';
import { isUnusedAllocationKeyWarning } from '../../../core/site/rules/unused-allocation-keys.ts';
import type { LintOptions } from '../../../core/validate/lint.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectAdviceStyle, detectStyle } from '../../../io/output/terminal/style.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { REPORT_FORMATTERS } from '../output/index.ts';
import {
  addFileToCommands,
  chooseStepAfterValidation,
  type RuleFlags,
} from '../output/next-step.ts';
import { isFreeOfErrors, type ValidatedFile } from '../output/report.ts';
import { describeUnfixedErrors, formatValidationSummary } from '../output/text.ts';
import { checkBigipSubnetFlagApplies, checkValidateArguments } from '../pure/notices.ts';
import type { CheckedFiles, FileSkipReason } from './files.ts';

interface ReportOptions extends RuleFlags {
  readonly output: keyof typeof REPORT_FORMATTERS;
  readonly verbose: boolean | undefined;
  readonly fix: boolean | undefined;
}

/** Prints the report of `validate`. Returns exit code 3 if a file or an argument has an error. */
export async function reportValidation(
  checked: CheckedFiles,
  { reserved = [], ignore = [] }: LintOptions,
  options: ReportOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  if (options.verbose) printFileList(checked, runtime);

  // SubnetMin, SubnetMax and SubnetLen in a ConfigMap stay warnings. flannel ignores these keys there, so the cluster works, and may share
  // its network config with a cluster that needs them for its leases in etcd.
  const applyStrictMode = <F extends FileFinding>(finding: F): F =>
    options.strict && !isUnusedAllocationKeyWarning(finding)
      ? { ...addAdviceToIgnorePort(finding), severity: 'error' }
      : finding;
  // The machine-readable formats do not add the user's flags to commands, but those of `--live` need etcd's options.
  const completeFix = <F extends FileFinding>(finding: F, file: ValidatedFile): F => {
    if (finding.fix === undefined) return finding;
    // With `--live`, only the advice for a template names `validate`, which is to read the rendered text from standard input.
    const input = options.live ? { ...file, file: '-' } : file;
    const fix = addFileToCommands(finding.fix, input, options);
    return { ...finding, fix: options.live ? runtime.formatAdvice(fix) : fix };
  };
  // The same flags must work with and without `--live`, and after a planned change of the backend has reached etcd.
  const mayBeUnused = (rule: RuleId) =>
    rule === 'backend-differs' || (options.live && rule === 'range-includes-bigip');
  const neededIgnores = ignore.filter((rule) => !mayBeUnused(rule));
  const validation = {
    ...checked,
    files: checked.files.map((file) => ({
      ...file,
      findings: file.findings.map((finding) => completeFix(applyStrictMode(finding), file)),
      ignored: file.ignored.map((item) => ({ ...item, finding: completeFix(item.finding, file) })),
    })),
    notices: [
      ...checkValidateArguments(checked, reserved, neededIgnores).map(applyStrictMode),
      // That `--bigip-subnet` has no effect on a ConfigMap stays a warning, because the same run may check a config that needs the flag.
      ...(reserved.length > 0 ? checkBigipSubnetFlagApplies(checked) : []),
    ],
  };

  const report = await REPORT_FORMATTERS[options.output](
    validation,
    detectAdviceStyle(runtime.stdout, runtime),
  );
  runtime.stdout.write(report);
  // These formats are usually redirected to a file, so the CI log gets a summary on stderr.
  if (options.output === 'sarif' || options.output === 'junit') {
    writeLine(
      runtime.stderr,
      formatValidationSummary(validation, detectStyle(runtime.stderr, runtime.env)),
    );
  }

  const unfixedNote = options.fix ? describeUnfixedErrors(validation, options.live) : null;
  if (unfixedNote !== null && options.output === 'text') {
    writeWrapped(runtime.stdout, unfixedNote, runtime.env);
  }

  const step =
    options.output === 'text' ? chooseStepAfterValidation(validation.files, options) : null;
  if (step !== null) printNextStep(runtime, 'table', ...step);

  const results = [...validation.files, { findings: validation.notices }];
  if (!results.every(isFreeOfErrors)) return EXIT.invalid;

  const addCommand = validation.files[0]?.addCommand;
  if (addCommand && options.output === 'text') printNextStep(runtime, 'table', addCommand);
  return EXIT.done;
}

/** `validate` cannot see the BIG-IP's port, so setting that port is not enough to pass `--strict`. */
function addAdviceToIgnorePort<F extends FileFinding>(finding: F): F {
  if (finding.rule !== 'vxlan-port') return finding;
  const isInSite = finding.path.startsWith('/network/');
  const step = isInSite
    ? 'add the rule vxlan-port under ignore in the site file'
    : 'pass --ignore vxlan-port';
  return { ...finding, fix: advise`${finding.fix ?? ''} Once the BIG-IP has that port, ${step}.` };
}

const SKIP_REASON_TEXT: Readonly<Record<FileSkipReason, string>> = {
  other: 'not a flannel config or site file',
  template: 'nothing in it can be checked',
  large: 'too large',
};

function printFileList({ files, skippedFiles }: CheckedFiles, runtime: Runtime): void {
  for (const { file } of files) writeLine(runtime.stderr, escapeUnprintable(`Checked: ${file}`));
  for (const { file, reason } of skippedFiles) {
    writeLine(runtime.stderr, escapeUnprintable(`Skipped: ${file} (${SKIP_REASON_TEXT[reason]})`));
  }
}
