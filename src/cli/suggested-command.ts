import { Parser } from 'yargs/helpers';
import { TARGET_FLAGS_BY_COMMAND } from '../commands/target-flags.ts';
import {
  type Advice,
  type AdviceFormatter,
  type FlagOverrides,
  joinAdvice,
  type Prerequisite,
  renderAdvice,
  resolveAdviceParts,
} from '../core/model/advice.ts';
import { addKubectlTarget } from '../core/model/kubectl-target.ts';
import type { Command } from '../io/command-line/define-command.ts';
import { ETCD_OPTIONS } from '../io/command-line/options.ts';
import { findDefaultSiteFile } from '../io/files/site-file.ts';
import type { KubectlSelection } from '../io/output/runtime.ts';
import { ownValue } from '../util/json-object.ts';
import { maskPasswordInAddress } from '../util/redact.ts';
import { formatShellOption } from '../util/shell-quote.ts';

/** The length of the longest command name, `node service install`. */
const MAX_COMMAND_WORDS = 3;

/** Omits etcd's flags. `--timeout` stays, because it applies to every server. */
const WITHOUT_ETCD_FLAGS: FlagOverrides = Object.fromEntries(
  Object.keys(ETCD_OPTIONS)
    .filter((flag) => flag !== 'timeout')
    .map((flag) => [Parser.camelCase(flag), undefined]),
);

/** Creates the `Runtime.formatAdvice` of a run, which prints only those alternatives that the user of this command can follow. */
export function createAdviceFormatter(
  { usage, options, listUnusableOptions }: Command,
  givenFlags: Readonly<Record<string, unknown>>,
  cwd: string,
  kubectl: KubectlSelection,
): AdviceFormatter {
  const unusableOptions = listUnusableOptions?.(givenFlags as never) ?? [];
  // In `validate --live`, --file names a network config, which other commands would take for a site file.
  const flags: typeof givenFlags = unusableOptions.includes('file')
    ? { ...givenFlags, file: undefined }
    : givenFlags;
  // Except in `migrate`, --from names a support bundle, which contains its site file.
  const readsBundle = usage !== 'migrate' && flags['from'] !== undefined;
  const isAvailable = (prerequisite: Prerequisite) => {
    if (prerequisite === 'full report') return true;
    if (prerequisite === 'cluster access') return !kubectl.getTarget().hasNodeCredentials;
    if (prerequisite === 'site file')
      return readsBundle || flags['file'] !== undefined || findDefaultSiteFile(cwd) !== null;
    const option = prerequisite.slice('--'.length);
    return !unusableOptions.includes(option) && options[option]?.describe !== undefined;
  };
  return (advice) => {
    const text = formatAdviceWithFlags(joinAdvice(resolveAdviceParts(advice, isAvailable)), flags);
    return addKubectlTarget(text, kubectl.getTarget());
  };
}

/** Renders advice. Flags of the current run such as `--file` and `--kubeconfig` are appended to each command whose help lists them. */
export function formatAdviceWithFlags(
  advice: Advice,
  flags: Readonly<Record<string, unknown>>,
): string {
  return renderAdvice(advice, ({ name, args, overrides, omitsEtcdFlags }) =>
    formatRepeatedFlags([name, ...args].join(' '), {
      ...flags,
      ...(omitsEtcdFlags && WITHOUT_ETCD_FLAGS),
      ...overrides,
    }),
  );
}

function formatRepeatedFlags(words: string, flags: Readonly<Record<string, unknown>>): string[] {
  return listRepeatedFlags(words, flags).map(([flag, value]) =>
    value === true
      ? `--${flag}`
      : formatShellOption(flag, stripPasswordFromFlag(flag, String(value))),
  );
}

/** Builds the arguments that run another command with the same site file and connections as the current run. */
export function buildCommandArguments(
  name: string,
  flags: Readonly<Record<string, unknown>>,
): readonly string[] {
  const repeatedFlags = listRepeatedFlags(name, flags).map(([flag, value]) =>
    value === true ? `--${flag}` : `--${flag}=${value}`,
  );
  return [name, ...repeatedFlags];
}

function listRepeatedFlags(words: string, flags: Readonly<Record<string, unknown>>) {
  return listTargetFlags(words.split(' '))
    .filter((flag) => !words.includes(`--${flag}`))
    .map((flag) => [flag, flags[Parser.camelCase(flag)]] as const)
    .filter(([, value]) => value !== undefined && value !== false);
}

/**
 * Removes any password from a flag's value, because suggested commands end up in reports and logs.
 */
function stripPasswordFromFlag(flag: string, value: string): string {
  if (flag === 'user') return value.replace(/:.*/s, '');
  const stripped = value.replace(/\/\/[^/,]*@/g, '//');
  // An endpoint may have no scheme, and its password may contain a slash or a comma.
  const mayHavePassword =
    flag === 'endpoints' && !value.startsWith('file:') && stripped.includes('@');
  return mayHavePassword ? maskPasswordInAddress(value) : stripped;
}

/** Lists the flags of the most specific command or subcommand that the words select, such as `node repair`. */
function listTargetFlags(words: readonly string[]): readonly string[] {
  for (let length = Math.min(words.length, MAX_COMMAND_WORDS); length > 0; length--) {
    const flags = ownValue(TARGET_FLAGS_BY_COMMAND, words.slice(0, length).join(' '));
    if (flags !== undefined) return flags;
  }
  return [];
}
