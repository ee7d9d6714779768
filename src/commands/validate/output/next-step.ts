import {
  type Advice,
  type AdvisedCommand,
  citeCommand,
  listCommands,
  mapCommands,
} from '../../../core/model/advice.ts';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';
import type { ValidatedFile } from './report.ts';

/** The flags of `validate` that affect which findings are reported. */
export interface RuleFlags {
  readonly bigipSubnet?: readonly string[] | undefined;
  readonly ignore?: readonly string[] | undefined;
  readonly flannel?: string | undefined;
  readonly strict?: boolean | undefined;
}

/** Converts the flags back to shell arguments, so that a suggested command can repeat them. */
export function formatRuleFlags({
  bigipSubnet = [],
  ignore = [],
  flannel,
  strict,
}: RuleFlags): string[] {
  return [
    ...bigipSubnet.map((subnet) => formatShellOption('bigip-subnet', subnet)),
    ...ignore.map((rule) => formatShellOption('ignore', rule)),
    ...(flannel === undefined ? [] : [formatShellOption('flannel', flannel)]),
    ...(strict ? ['--strict'] : []),
  ];
}

/** Points the commands in a fix at the validated file, because `validate` has no `--file` that they could repeat. `add` takes no file. */
export function addFileToCommands(fix: Advice, { file, kind }: ValidatedFile): Advice {
  if (file === '-') return fix;
  // Only `validate` can read a site that is embedded in another file, such as Helm values.
  const fileFlag = formatShellOption('file', kind === 'site' ? file : 'SITE-FILE');
  return mapCommands(fix, (command) =>
    command.name === 'add' ? command : { ...command, args: [...command.args, fileFlag] },
  );
}

/**
 * Chooses the command to suggest after validating a single file: `validate --fix` if all errors can
 * be fixed automatically, or `diff` for a valid site file. Returns null in all other cases.
 */
export function chooseStepAfterValidation(
  files: readonly ValidatedFile[],
  ruleArguments: readonly string[],
): [command: AdvisedCommand, purpose: string] | null {
  const [file] = files;
  if (file === undefined || files.length > 1 || file.file === '-') return null;

  const errors = file.findings.filter(({ severity }) => severity === 'error');
  // A leading dash would make the file name look like a flag.
  const fileArgument = quoteShellWord(file.file.replace(/^-/, './-'));
  if (errors.length > 0 && errors.every(({ edits }) => edits !== undefined)) {
    const command = citeCommand('validate', '--fix', fileArgument, ...ruleArguments);
    const rangeError = errors.find(({ rule }) => rule === 'range-includes-bigip');
    const [rangeCheck] = listCommands(rangeError?.fix ?? '');
    if (rangeCheck?.name === 'add') return [command, 'only for a new cluster'];
    if (rangeError) return [command, 'if no node is outside that range'];
    return [command, 'fix the file and show the changes'];
  }
  if (errors.length === 0 && file.kind === 'site') {
    return [citeCommand('diff', '--file', fileArgument), 'preview the changes'];
  }
  return null;
}
