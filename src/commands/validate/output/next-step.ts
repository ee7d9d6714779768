import {
  type Advice,
  type AdvisedCommand,
  citeCommand,
  listCommands,
  mapCommands,
} from '../../../core/model/advice.ts';
import { formatFileArgument, formatShellOption } from '../../../util/shell-quote.ts';
import type { ValidatedFile } from './report.ts';

/** The flags of `validate` that affect which findings are reported. */
export interface RuleFlags {
  readonly bigipSubnet?: readonly string[] | undefined;
  readonly ignore?: readonly string[] | undefined;
  readonly flannel?: string | undefined;
  readonly strict?: boolean | undefined;
  readonly live?: boolean | undefined;
}

/** Converts the flags back to shell arguments, so that a suggested command can repeat them. */
function formatRuleFlags({ bigipSubnet = [], ignore = [], flannel, strict }: RuleFlags): string[] {
  return [
    ...bigipSubnet.map((subnet) => formatShellOption('bigip-subnet', subnet)),
    ...ignore.map((rule) => formatShellOption('ignore', rule)),
    ...(flannel === undefined ? [] : [formatShellOption('flannel', flannel)]),
    ...(strict ? ['--strict'] : []),
  ];
}

/** Points the commands in a fix at the validated file, because `validate` has no `--file` that they could repeat. */
export function addFileToCommands(
  fix: Advice,
  { file, kind }: ValidatedFile,
  flags: RuleFlags,
): Advice {
  // Only `validate` can read a site that is embedded in another file, such as Helm values.
  const fileFlag = formatShellOption('file', kind === 'site' ? file : 'SITE-FILE');
  const fileArgument = formatFileArgument(file);
  const ruleArguments = formatRuleFlags({ ...flags, strict: flags.live && flags.strict });
  return mapCommands(fix, (command) => {
    const { name, args } = command;
    if (name !== 'validate')
      return file === '-' ? command : { ...command, args: [...args, fileFlag] };
    // A finding names only its own subnet, but a range must avoid all given subnets.
    const ownSubnet = flags.bigipSubnet ? [] : args.filter((argument) => argument !== '--live');
    return { ...command, args: ['--live', fileArgument, ...ownSubnet, ...ruleArguments] };
  });
}

/**
 * Chooses the command to suggest after validating a single file: `validate --fix` if all errors can be fixed automatically,
 * `validate --live` if that would guess a range, or `diff` for a valid site file. Returns null in all other cases.
 */
export function chooseStepAfterValidation(
  files: readonly ValidatedFile[],
  flags: RuleFlags,
): [command: AdvisedCommand, purpose: string] | null {
  const [file] = files;
  if (file === undefined || files.length > 1 || file.isStdin) return null;

  const errors = file.findings.filter(({ severity }) => severity === 'error');
  const fileArgument = formatFileArgument(file.file);
  if (errors.length > 0 && errors.every(({ edits }) => edits !== undefined)) {
    const fixArguments = ['--fix', fileArgument, ...formatRuleFlags(flags)];
    if (flags.live) return [citeCommand('validate', '--live', ...fixArguments), ''];

    const command = citeCommand('validate', ...fixArguments);
    const rangeError = errors.find(({ rule }) => rule === 'range-includes-bigip');
    const [rangeCheck] = listCommands(rangeError?.fix ?? '');
    if (rangeCheck?.name === 'validate') return [rangeCheck, ''];
    if (rangeError) return [command, 'if no node is outside that range'];
    return [command, 'fix the file and show the changes'];
  }
  if (errors.length === 0 && file.kind === 'site') {
    return [citeCommand('diff', '--file', fileArgument), 'preview the changes'];
  }
  return null;
}
