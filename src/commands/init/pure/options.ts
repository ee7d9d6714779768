// Maps the command-line flags of `init` to the ids of the questions that they answer, and back.

import type { EtcdApi } from '../../../core/flannel/snapshot.ts';
import { usageError } from '../../../core/model/errors.ts';
import { DEFAULT_DEVICE_NAMES } from '../../../core/site/site.ts';
import { maskPasswordInAddress } from '../../../util/redact.ts';
import { didYouMean } from '../../../util/suggest.ts';
import { BIGIP_FIELDS, type BigipField } from './answers.ts';
import type { Question } from './questions/question.ts';

/**
 * The flags of `init`. The object also holds the flags in `NETWORK_OPTIONS` and
 * `BIGIP_FIELD_BY_OPTION`, which are read by name with `getInitFlagValue`.
 */
export interface InitOptions {
  readonly file?: string | undefined;
  readonly flanneldEnv?: string | undefined;
  readonly fromLive?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly force?: boolean | undefined;
  readonly offline?: boolean | undefined;

  readonly bigip?: readonly string[] | undefined;
  readonly bigipName?: string | undefined;
  readonly bigipPasswordFile?: string | undefined;
  readonly withoutCis?: boolean | undefined;
  readonly withoutBigip?: boolean | undefined;
  readonly insecure?: boolean | undefined;

  readonly endpoints?: string | undefined;
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly user?: string | undefined;
  readonly prefix?: string | undefined;
  readonly etcdApi?: EtcdApi | undefined;
  readonly timeout?: string | undefined;

  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly nodeList?: string | undefined;
}

/**
 * The flags of `init` that describe the cluster's network. Each flag name is also the question id under which its value is stored.
 */
const NETWORK_OPTIONS = [
  'network',
  'subnet-len',
  'vni',
  'port',
  'subnet-min',
  'subnet-max',
  'ipv6-network',
  'ipv6-subnet-len',
  'ipv6-subnet-min',
  'ipv6-subnet-max',
] as const;

export type NetworkOption = (typeof NETWORK_OPTIONS)[number];

const SITE_OPTIONS = ['name', ...NETWORK_OPTIONS];

/** Maps the `--bigip-*` flags, which describe a single BIG-IP, to the site file keys that they set. */
export const BIGIP_FIELD_BY_OPTION = {
  'bigip-name': 'name',
  'bigip-subnet': 'subnet',
  'bigip-public-ip': 'publicIP',
  'bigip-vtep-mac': 'vtepMAC',
  'bigip-self-ip': 'selfIP',
} as const satisfies Readonly<Record<string, BigipField>>;

/** The keys that `--bigip` accepts: those of a BIG-IP entry and those of its `management` section. */
export const BIGIP_OPTION_KEYS: readonly string[] = [
  'mode',
  ...BIGIP_FIELDS,
  'url',
  'ca',
  'fingerprint',
  ...Object.keys(DEFAULT_DEVICE_NAMES),
];

/** Setting one of these keys in `--bigip` selects VXLAN mode, unless `mode` is set explicitly. */
const KEYS_IMPLYING_VXLAN = [
  ...BIGIP_FIELDS.filter((field) => !['name', 'publicIP', 'publicIPv6'].includes(field)),
  'tunnel',
];

/**
 * Converts the flags of `init` into values for the prompts that they replace. The keys are prompt
 * ids such as `bigips.0.name`.
 *
 * @throws CliError (exit status 64) if flags are malformed or mutually exclusive
 */
export function convertFlagsToAnswers(flags: InitOptions): Map<string, string> {
  const answers = new Map<string, string>();
  for (const id of SITE_OPTIONS) {
    const value = getInitFlagValue(flags, id);
    if (value !== undefined) answers.set(id, value);
  }
  if (flags.withoutCis) answers.set('cis', 'no');
  if (flags.withoutBigip) answers.set('bigips.0', 'none');

  if (flags.fromLive) {
    const names = flags.bigipName?.split(',') ?? [];
    for (const [index, name] of names.entries()) answers.set(`bigips.${index}.name`, name);
    return answers;
  }

  for (const [index, bigip] of parseBigipFlags(flags).entries()) {
    const id = `bigips.${index}`;
    answers.set(id, 'new').set(`${id}.management`, '');
    if (KEYS_IMPLYING_VXLAN.some((key) => key in bigip)) answers.set(`${id}.mode`, 'vxlan');
    for (const [key, value] of Object.entries(bigip)) answers.set(`${id}.${key}`, value);
  }
  return answers;
}

/** Returns whether the flags ask for a new site file, as opposed to another BIG-IP in an existing one. */
export function doFlagsRequestNewSiteFile(flags: InitOptions): boolean {
  const { force, fromLive, withoutBigip, flanneldEnv } = flags;
  const hasSiteFlag = SITE_OPTIONS.some((name) => getInitFlagValue(flags, name));
  return Boolean(force || fromLive || withoutBigip || flanneldEnv || hasSiteFlag);
}

/** Returns the value of a flag by its command-line name, such as `subnet-len`. */
export function getInitFlagValue(flags: InitOptions, flagName: string): string | undefined {
  const property = flagName.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
  return (flags as Readonly<Record<string, unknown>>)[property]?.toString();
}

/** Parses the `--bigip` or `--bigip-*` flags into one record of site file keys for each BIG-IP. */
function parseBigipFlags(flags: InitOptions): readonly Readonly<Record<string, string>>[] {
  const singleBigipFields = Object.entries(BIGIP_FIELD_BY_OPTION).flatMap(([flagName, field]) => {
    const value = getInitFlagValue(flags, flagName);
    return value === undefined ? [] : [[field, value]];
  });
  const bigipSpecs = flags.bigip ?? [];

  const usedForms = [singleBigipFields.length > 0, bigipSpecs.length > 0, flags.withoutBigip];
  if (usedForms.filter(Boolean).length > 1) {
    throw usageError(
      '--bigip, the --bigip-* flags and --without-bigip cannot be combined.',
      'To describe several BIG-IPs, pass one --bigip for each.',
    );
  }

  if (singleBigipFields.length > 0) return [Object.fromEntries(singleBigipFields)];
  return bigipSpecs.map((spec) => Object.fromEntries(parseBigipOption(spec)));
}

/**
 * Parses a `--bigip` value such as `https://10.1.1.245,name=bigip-1,publicIP=10.1.10.245` into
 * key-value pairs. The management address is returned under the key `management`.
 *
 * @throws CliError (exit status 64) if a part is malformed or has an unknown key
 */
export function parseBigipOption(spec: string): readonly (readonly [key: string, value: string])[] {
  return spec.split(',').map((part, index) => {
    const [key = '', ...valueParts] = part.split('=');
    const value = valueParts.join('=');
    const isPair = valueParts.length > 0;
    const isAddress = !isPair && /[.:]/.test(part);
    if (isAddress || /^https:/i.test(part)) return ['management', part];
    if (isPair && /^(management|url)$/.test(key)) return ['management', value];
    if (isPair && BIGIP_OPTION_KEYS.includes(key)) return [key, value];

    const cause = describeInvalidPart(spec, index);
    throw usageError(`Invalid --bigip. ${cause}`, suggestBigipKey(key));
  });
}

/** Says what is wrong with one comma-separated part of `--bigip`, without quoting text that may belong to a password. */
function describeInvalidPart(spec: string, index: number): string {
  const part = spec.split(',')[index] ?? '';
  const [key, value] = part.split('=');
  if (value === undefined) {
    const partName = index === 0 ? JSON.stringify(part) : `Part ${index + 1}`;
    return `${partName} is not in the form KEY=VALUE.`;
  }

  const isKeySafeToQuote = maskPasswordInAddress(spec).includes(`${key}=`);
  return isKeySafeToQuote ? `The key ${key} is unknown.` : `Part ${index + 1} has an unknown key.`;
}

function suggestBigipKey(unknownKey: string): string {
  if (/^(user|pass|pw)/i.test(unknownKey)) {
    return 'To log in to the BIG-IP, set the environment variables BIGIP_USERNAME and BIGIP_PASSWORD.';
  }
  return (
    didYouMean(unknownKey, BIGIP_OPTION_KEYS) ??
    `Use one of these keys: ${BIGIP_OPTION_KEYS.join(', ')}.`
  );
}

/**
 * Formats the command-line flag that replaces an `init` prompt, for use in error messages.
 *
 * @param answer the value that the user passed; without it, the result shows the syntax to use
 */
export function formatFlagForQuestion(
  { id, choices }: Pick<Question, 'id' | 'choices'>,
  flags: InitOptions,
  answer?: string,
): string {
  const [, index, field] = /^bigips\.(\d+)\.(\w+)$/.exec(id) ?? [];
  const flagName = index === undefined ? id : findDedicatedBigipFlag(id, flags);
  if (flagName) return answer === undefined ? `--${flagName}` : `--${flagName} ${answer}`;

  const spec = flags.bigip?.[Number(index)] ?? '...';
  const maskedSpec = maskPasswordInAddress(spec);
  const bigipFlag = `--bigip ${maskedSpec}`;
  // The answer is a part of the flag's value, and so may be a part of the password.
  if (answer !== undefined)
    return maskedSpec === spec ? `${field}=${answer} in ${bigipFlag}` : bigipFlag;
  const placeholder = choices?.map(({ value }) => value).join('|') ?? 'VALUE';
  return `${bigipFlag},${field}=${placeholder}`;
}

/**
 * Finds the flag that replaces an `init` prompt, such as `bigip-name` for `bigips.0.name`. Returns undefined if the prompt
 * has no such flag, or if the user describes BIG-IPs with `--bigip` instead.
 */
export function findDedicatedBigipFlag(
  questionId: string,
  { bigip = [] }: InitOptions,
): string | undefined {
  if (bigip.length > 0) return undefined;
  const [, field] = /^bigips\.\d+\.(\w+)$/.exec(questionId) ?? [];
  return Object.entries(BIGIP_FIELD_BY_OPTION).find(([, key]) => key === field)?.[0];
}

/** Returns whether `--kubeconfig`, `--context` or `--node-list` selects a cluster explicitly. */
export function hasClusterFlag({ kubeconfig, context, nodeList }: InitOptions): boolean {
  return [kubeconfig, context, nodeList].some((value) => value !== undefined);
}

/**
 * Renumbers the BIG-IP in a prompt id. With offset 2, `bigips.0.name` becomes `bigips.2.name`.
 * Other ids are unchanged.
 */
export function shiftBigipIndex(questionId: string, offset: number): string {
  return questionId.replace(
    /^(bigips\.)(\d+)/,
    (_, prefix, index) => `${prefix}${Number(index) + offset}`,
  );
}
