import { findLastEntry, LineIndex, type SourceNode } from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import {
  type Advice,
  type AdvisedCommand,
  advise,
  asCommandLine,
  citeCommand,
  listCommands,
  renderAdvice,
} from '../model/advice.ts';
import { compareFindings, type FileFinding, fileError } from '../model/finding.ts';
import { unquoteSiteIntegers } from '../site/quoted-integers.ts';
import { applyTextEdits } from '../site/text-edits.ts';
import {
  hasNetworkConfigKey,
  hasWellKnownFileName,
  isIntendedAsConfig,
  isScriptOrTerraformFile,
} from './detect.ts';
import {
  type EmbeddedConfig,
  findEmbeddedConfigs,
  VARIABLES_FILE_NAME,
} from './embedded-configs.ts';
import {
  type CheckedConfig,
  type LintOptions,
  type LintResult,
  lintEmbeddedConfig,
  TEMPLATE_TAG,
  toSyntaxFindings,
} from './lint.ts';
import { isManifest } from './manifest.ts';
import {
  listOmittedChecks,
  listUncheckedParts,
  type OmittedCheck,
  type UncheckedPart,
} from './omitted-checks.ts';
import { NON_NETWORK_CONFIG_KEY, type ParsedSource, parseJsonOrYaml } from './parse-text.ts';
import { checkCurlRequest } from './script-requests.ts';
import { createWholeTextExcerpt } from './source-map.ts';

export type { LintOptions, LocatedFinding } from './lint.ts';

/** The kind of a validated file. `manifest` covers every file with an embedded config, from a ConfigMap to a shell script. */
export type DocumentKind = 'site' | 'network-config' | 'manifest';

export interface CheckedDocument extends LintResult {
  readonly configs?: readonly CheckedConfig[];
  readonly isStdin?: boolean;
  /** The etcd keys to which the file writes network configs. Empty if a write may have been missed. */
  readonly configKeys?: readonly string[];
  /** The sentences with which `validate --live` sums up its comparison with etcd. */
  readonly notes?: readonly string[];
  /** The command that writes the file to etcd, if `validate --live` can recommend one. */
  readonly addCommand?: AdvisedCommand | null;
  /** Null if the kind of the file cannot be determined. */
  readonly kind: DocumentKind | null;
  /** True if the file contains a site or a network config, or was evidently meant to. */
  readonly isRecognised: boolean;
  /** True if the file configures a flannel that stores its leases in Kubernetes. */
  readonly inKubernetes: boolean;
  readonly omittedChecks?: readonly OmittedCheck[];
  readonly uncheckedParts?: readonly UncheckedPart[];
  readonly lines: LineIndex;
}

type CheckResult = Omit<CheckedDocument, 'lines'>;

const DOCUMENT_KINDS = { site: 'site', config: 'network-config' } as const;

/** Matches the extension of a file that is not expected to be JSON or YAML, such as a script or a systemd unit. */
const OTHER_FILE_EXTENSION = /\.(?!ya?ml$|json$|conf$)\w+$/i;

/** The maximum number of passes of `validate --fix`. Several may be needed, because fixing one problem can reveal another. */
const MAX_FIX_ROUNDS = 10;

const NO_CONFIG_MAP_ERROR = createNoConfigError(
  'This Kubernetes manifest has no ConfigMap with a net-conf.json key.',
  "Pass the file that contains flannel's network config.",
);

const UNKNOWN_FILE_ERROR = createNoConfigError(
  'This file is not a site file and contains no flannel network config.',
  'Start a site file with apiVersion: flannel-bigip/v1. Give a network config a "Network" key, or name its file net-conf.json.',
);

function createNoConfigError(message: string, fix: Advice): FileFinding {
  return { ...fileError('no-network-config', '', message, fix), span: { start: 0, end: 0 } };
}

/** Finds and validates every site and flannel network config in a file. */
export function checkDocument(
  text: string,
  fileName: string,
  options: LintOptions = {},
): CheckedDocument {
  const source = parseJsonOrYaml(text, fileName);
  const { configs, curlRequests, configKeys } = findEmbeddedConfigs(
    createWholeTextExcerpt(text),
    fileName,
    source,
    options.readScript,
  );
  // A config in a comment is ignored. If it is valid, it still lets a file pass in which nothing else can be checked.
  const activeConfigs = configs.filter(({ doubt }) => doubt !== 'comment');
  const cannotBeChecked = (config: EmbeddedConfig) =>
    lintEmbeddedConfig(config, options).isUnchecked;
  const comments = configs.filter(({ doubt }) => doubt === 'comment');
  const example =
    comments.length > 0 && activeConfigs.every(cannotBeChecked)
      ? comments.find((config) => !cannotBeChecked(config))
      : undefined;
  const selectedConfigs = example ? [...activeConfigs, example] : activeConfigs;

  const result =
    selectedConfigs.length > 0
      ? checkConfigs(selectedConfigs, options, suggestCheckingResult(fileName, text, options))
      : checkUnrecognisedFile(text, fileName, source, options);
  // An `--ignore` for a finding in a comment does not count as unused.
  const ignoredInComments = comments
    .filter((config) => config !== example)
    .flatMap((config) => lintEmbeddedConfig(config, options).ignored);

  const requestWarnings = curlRequests.flatMap(checkCurlRequest);
  const isIgnored = ({ rule }: FileFinding) => options.ignore?.includes(rule);
  const ignoredRequests = requestWarnings
    .filter(isIgnored)
    .map((finding) => ({ finding, reason: '--ignore' }));
  const findings = [
    ...result.findings,
    ...requestWarnings.filter((finding) => !isIgnored(finding)),
  ];
  return {
    ...result,
    configKeys,
    ignored: [...result.ignored, ...ignoredInComments, ...ignoredRequests],
    lines: new LineIndex(text),
    findings: findings.toSorted(compareFindings),
  };
}

/** Returns the config of a file that etcd can hold as it is: one network config in JSON, without errors. Otherwise, returns null. */
export function getValidJsonConfig(text: string, checked: CheckedDocument): NetworkConfig | null {
  const hasErrors = checked.findings.some(({ severity }) => severity === 'error');
  if (hasErrors || checked.kind !== 'network-config' || !parseJsonText(text).ok) return null;
  return checked.etcdNetwork ?? null;
}

/** Returns the syntax tree of a site file, for editing its text. Quoted integers are numbers in it. Returns null for any other file. */
export function findSiteRoot(text: string, fileName: string): SourceNode | null {
  const source = parseJsonOrYaml(text, fileName);
  const [config] = findEmbeddedConfigs(createWholeTextExcerpt(text), fileName, source).configs;
  if (config?.kind !== 'site' || !config.isWholeDocument) return null;
  return config.parsed.ok ? unquoteSiteIntegers(config.parsed.root) : null;
}

export interface FixedDocument {
  readonly text: string;
  /** The command that checks the new allocation range. Undefined if the range has not changed. */
  readonly rangeCheck: AdvisedCommand | undefined;
}

/** Applies all automatic corrections to a file's text. */
export function applyAutomaticFixes(
  text: string,
  fileName: string,
  options: LintOptions,
): FixedDocument {
  let currentText = text;
  let rangeFinding: FileFinding | undefined;
  for (let round = 0; round < MAX_FIX_ROUNDS; round++) {
    const { findings } = checkDocument(currentText, fileName, options);
    const edits = findings.flatMap((finding) => finding.edits ?? []);
    const fixedText = applyTextEdits(currentText, edits);
    if (fixedText === currentText) break;
    currentText = fixedText;
    rangeFinding ??= findings.find(
      (finding) => finding.rule === 'range-includes-bigip' && finding.edits !== undefined,
    );
  }
  const [rangeCheck] = listCommands(rangeFinding?.fix ?? '');
  return { text: currentText, rangeCheck };
}

/** Says how to validate a config that a file does not hold as literal text. */
function suggestCheckingResult(fileName: string, text: string, options: LintOptions): Advice {
  const validate = options.compareWithLeases
    ? asCommandLine(citeCommand('validate', '--live'))
    : renderAdvice(asCommandLine(citeCommand('validate', '-')));
  if (isScriptOrTerraformFile(fileName, text))
    return advise`Pipe the resulting JSON or Helm values to \`${validate}\`, or move them to a file of their own.`;
  const renderer = /\{\{.*\.Values\b/.test(text)
    ? advise`, for example with \`helm template . | ${validate}\``
    : advise` with \`${validate}\``;
  return advise`Validate the rendered output${renderer}.`;
}

/** @param uncheckedFix the advice for a file in which nothing could be checked */
function checkConfigs(
  configs: readonly EmbeddedConfig[],
  options: LintOptions,
  uncheckedFix: Advice = '',
): CheckResult {
  const results = configs.map((source) => ({ ...lintEmbeddedConfig(source, options), source }));
  const [firstConfig] = configs;
  const isStandalone = configs.length === 1 && firstConfig?.isWholeDocument;
  const isUnchecked = results.every((result) => result.isUnchecked);
  const uncheckedParts = listUncheckedParts(results);
  const uncheckedErrors = uncheckedParts.slice(0, 1).map(({ span, reason }) => ({
    ...createNoConfigError(`Nothing in this file could be checked. ${reason}`, uncheckedFix),
    span,
  }));
  const findings = results.flatMap((result) => result.findings);
  return {
    site: null,
    parsedSite: null,
    ...(isStandalone ? results[0] : {}),
    kind: isStandalone ? DOCUMENT_KINDS[firstConfig.kind] : 'manifest',
    configs: results,
    isRecognised: true,
    inKubernetes: configs.every(({ inKubernetes }) => inKubernetes),
    isUnchecked,
    omittedChecks: listOmittedChecks(results, options),
    uncheckedParts,
    findings: isUnchecked && findings.length === 0 ? uncheckedErrors : findings,
    ignored: results.flatMap(({ ignored }) => ignored),
  };
}

/** Builds the findings for a file in which no config was detected. They are shown if the user named the file explicitly. */
function checkUnrecognisedFile(
  text: string,
  fileName: string,
  { parsed, language }: ParsedSource,
  options: LintOptions,
): CheckResult {
  const emptyResult = { site: null, parsedSite: null, ignored: [], inKubernetes: false };
  const isIntended = isIntendedAsConfig(text, fileName);
  // The syntax errors of a script as YAML would mean nothing.
  const isCode = isScriptOrTerraformFile(fileName, text);
  if (!parsed.ok && !isCode && (isIntended || !OTHER_FILE_EXTENSION.test(fileName))) {
    const isNetworkConfig = language === 'json' && !NON_NETWORK_CONFIG_KEY.test(text);
    return {
      ...emptyResult,
      kind: isNetworkConfig ? 'network-config' : null,
      isRecognised: isIntended,
      isUnchecked: TEMPLATE_TAG.test(text),
      findings: toSyntaxFindings(parsed, isNetworkConfig),
    };
  }

  const roots = parsed.ok ? parsed.roots : [];
  const [root] = roots;
  const isRecognised = hasWellKnownFileName(fileName);
  if (root && mayBeNetworkConfig(root, language) && !VARIABLES_FILE_NAME.test(fileName)) {
    return { ...checkPossibleNetworkConfig(root, text, options), isRecognised };
  }

  const isKubernetesManifest = roots.some(isManifest);
  return {
    ...emptyResult,
    kind: isKubernetesManifest ? 'manifest' : null,
    isRecognised,
    isUnchecked: false,
    findings: [isKubernetesManifest ? NO_CONFIG_MAP_ERROR : UNKNOWN_FILE_ERROR],
  };
}

function mayBeNetworkConfig(root: SourceNode, language: ParsedSource['language']): boolean {
  if (language === 'yaml') return findLastEntry(root, 'Network') !== undefined;
  return !hasAnyKey(root) || hasNetworkConfigKey(root);
}

/** Returns whether a value is, or contains, an object with at least one key. It is false for `{}`, `null` and `[1]`. */
function hasAnyKey(node: SourceNode): boolean {
  if (node.kind === 'array') return node.items.some(hasAnyKey);
  return node.kind === 'object' && node.entries.length > 0;
}

/** Validates the file as a network config, but offers no automatic fixes, because it may belong to another tool. */
function checkPossibleNetworkConfig(
  root: SourceNode,
  text: string,
  options: LintOptions,
): CheckResult {
  const config: EmbeddedConfig = {
    kind: 'config',
    parsed: { ok: true, root },
    excerpt: { ...createWholeTextExcerpt(text), edit: () => null },
    isWholeDocument: true,
    inKubernetes: false,
  };
  return checkConfigs([config], options);
}
