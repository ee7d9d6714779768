import { type Subnet, sameSubnet } from '../../util/net/address.ts';
import {
  findLastEntry,
  hasTooManyValues,
  MAX_CONFIG_VALUES,
  type ParsedText,
  type SourceNode,
} from '../../util/syntax/ast.ts';
import type { FlannelRelease } from '../flannel/flannel-release.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import type { EtcdApi } from '../flannel/snapshot.ts';
import { type FileFinding, fileError, type RuleId } from '../model/finding.ts';
import { checkNetworkConfig } from '../site/check-network.ts';
import { type IgnoredFinding, selectReportedFindings } from '../site/ignore.ts';
import { unquoteSiteIntegers } from '../site/quoted-integers.ts';
import { readSiteDocument } from '../site/read-site.ts';
import { checkUnusedAllocationKeys } from '../site/rules/unused-allocation-keys.ts';
import type { Site } from '../site/site.ts';
import {
  computeCorrectionEdits,
  type EditableDocument,
  type TextEdit,
} from '../site/text-edits.ts';
import { hasSiteApiVersion } from './detect.ts';
import type { EmbeddedConfig } from './embedded-configs.ts';
import type { ScriptReader } from './script-configs.ts';
import { checkRangeExcludesScriptLeases } from './script-leases.ts';
import type { Excerpt } from './source-map.ts';

export interface LocatedFinding extends FileFinding {
  /** The text edits that fix the finding. They are absent if there is no safe automatic fix. */
  readonly edits?: readonly TextEdit[];
}

export interface LintOptions {
  /** Overrides the `etcd.api` setting of a site file. */
  readonly api?: EtcdApi | undefined;
  /** Restricts the checks to the behaviour of this flannel release. */
  readonly release?: FlannelRelease | undefined;
  /** BIG-IP subnets that the allocation range must exclude. This does not apply to site files. */
  readonly reserved?: readonly Subnet[];
  /** Rules to ignore in network configs. This does not apply to site files. */
  readonly ignore?: readonly RuleId[];
  /** True if the site file was generated from flannel's own config. A quoted integer then stays an error, because flannel rejects it. */
  readonly isGenerated?: boolean;
  /** Without it, a script is only searched for JSON objects, as any other text is. */
  readonly readScript?: ScriptReader;
  /** Set by `validate --live`. It replaces the findings about a valid config's range, before `ignore` applies. */
  readonly compareWithLeases?: (findings: FileFinding[], config: ValidConfig) => FileFinding[];
}

/** A network config that flannel accepts, with its effective values and its syntax tree. */
export type ValidConfig = EmbeddedConfig & {
  readonly network: NetworkConfig;
  readonly root: SourceNode;
};

export interface LintResult {
  /** The parsed site. It is null for a network config, and for a site with errors. */
  readonly site: Site | null;
  /** The site as far as it could be parsed despite errors, for read-only commands. */
  readonly parsedSite: Site | null;
  readonly findings: readonly LocatedFinding[];
  readonly ignored: readonly IgnoredFinding[];
  /** True if the config cannot be validated because it has template placeholders instead of values, or its errors are in doubt. */
  readonly isUnchecked: boolean;
  /** The values that flanneld would read from etcd. Absent for a site, and for a config that is invalid, uncertain or not for etcd. */
  readonly etcdNetwork?: NetworkConfig;
}

/** One site or network config of a file, with its own result. */
export type CheckedConfig = LintResult & { readonly source: EmbeddedConfig };

/**
 * Matches a Helm, Go or Jinja tag (`{{ x }}` or `{% x`) outside a comment. Braces that contain a
 * colon are YAML flow mappings, and do not match.
 */
export const TEMPLATE_TAG = /^[^#\n]*\{(?:%|\{(?:(?!: )[^\n]){0,200}?\}\})/m;

/** Matches a template tag (`{{`, `{%` or `%{`), a Terraform or shell variable (`${x}` or `$x`), or a handwritten `<x>`. */
const PLACEHOLDER = /\{\{|\{%|%\{|\$[{(\w]|<[a-z%]/i;

/** Validates a site or a network config. Positions in the findings refer to the file that contains it. */
export function lintEmbeddedConfig(config: EmbeddedConfig, options: LintOptions): LintResult {
  const result =
    config.kind === 'site' ? lintSite(config, options) : lintNetworkConfig(config, options);
  const { excerpt } = config;
  return {
    ...result,
    findings: result.findings.map((finding) => mapFindingToFilePositions(finding, excerpt)),
    ignored: result.ignored.map((entry) => ({
      ...entry,
      finding: mapFindingToFilePositions(entry.finding, excerpt),
    })),
  };
}

/**
 * Translates a finding's positions from an embedded config to the file that contains it. The
 * automatic fix is dropped if any of its edits cannot be translated.
 */
function mapFindingToFilePositions(
  { edits = [], ...finding }: LocatedFinding,
  excerpt: Excerpt,
): LocatedFinding {
  const mappedFinding = finding.span ? { ...finding, span: excerpt.span(finding.span) } : finding;
  const mappedEdits = edits.map(excerpt.edit).filter((edit) => edit !== null);
  const isFixable = edits.length > 0 && mappedEdits.length === edits.length;
  return isFixable ? { ...mappedFinding, edits: mappedEdits } : mappedFinding;
}

function lintSite({ parsed, excerpt: { text } }: EmbeddedConfig, options: LintOptions): LintResult {
  const emptyResult = { site: null, parsedSite: null, ignored: [], isUnchecked: false };
  if (!parsed.ok) return { ...emptyResult, findings: toSyntaxFindings(parsed, false) };
  if (hasTooManyValues(parsed.root))
    return { ...emptyResult, findings: [createTooManyValuesError(parsed.root)] };

  const root = options.isGenerated ? parsed.root : unquoteSiteIntegers(parsed.root);
  const { findings, ...siteResult } = readSiteDocument(root, { ...options, text });
  const network = findLastEntry(root, 'network')?.value ?? root;
  // Without the apiVersion, the document may not be a site file, so it is never edited automatically.
  const locatedFindings = hasSiteApiVersion(root)
    ? attachEdits(findings, { root, network, text })
    : findings;
  const isUnchecked = findings.some(
    ({ severity, span }) => severity === 'error' && span && lineHasTemplateTag(text, span.start),
  );
  return { ...emptyResult, ...siteResult, findings: locatedFindings, isUnchecked };
}

function lineHasTemplateTag(text: string, offset: number): boolean {
  const lineStart = text.lastIndexOf('\n', offset - 1) + 1;
  const lineEnd = text.indexOf('\n', offset);
  return TEMPLATE_TAG.test(text.slice(lineStart, lineEnd < 0 ? text.length : lineEnd));
}

function lintNetworkConfig(config: EmbeddedConfig, options: LintOptions): LintResult {
  const { parsed, excerpt, inKubernetes } = config;
  const { findings, ignored, network } = runNetworkRules(config, options);
  const baseResult = { site: null, parsedSite: null, ignored };

  const errors = findings.filter(({ severity }) => severity === 'error');
  if (config.doubt) {
    const isUnchecked = errors.length > 0;
    // Warnings fail `--strict`, so a doubt withdraws them too. The one about a BIG-IP's lease stays, because that fault causes outages.
    const rangeWarnings = findings.filter(({ rule }) => rule === 'range-includes-bigip');
    return { ...baseResult, findings: isUnchecked ? [] : rangeWarnings, isUnchecked };
  }

  const isCausedByPlaceholder = ({ span }: FileFinding) =>
    !parsed.ok || PLACEHOLDER.test(excerpt.text.slice(span?.start, span?.end));
  if (
    !config.isIndependentOfValues &&
    PLACEHOLDER.test(excerpt.text) &&
    errors.some(isCausedByPlaceholder)
  ) {
    // Report only the errors that will remain, whatever values replace the placeholders.
    const definiteErrors = errors
      .filter((error) => !isCausedByPlaceholder(error))
      .map(({ edits: _, ...error }) => error);
    return { ...baseResult, findings: definiteErrors, isUnchecked: definiteErrors.length === 0 };
  }

  // With leases in Kubernetes, drop the findings that apply only to etcd. Dropping them before --ignore is processed would make an
  // --ignore for one of them appear unused.
  const applicableFindings = inKubernetes
    ? findings.filter(({ appliesOnlyToEtcd }) => !appliesOnlyToEtcd)
    : findings;
  const etcdNetwork = network && !inKubernetes ? { etcdNetwork: network } : {};
  return { ...baseResult, ...etcdNetwork, findings: applicableFindings, isUnchecked: false };
}

function runNetworkRules(
  source: EmbeddedConfig,
  options: LintOptions,
): Pick<LintResult, 'findings' | 'ignored'> & { readonly network?: NetworkConfig | null } {
  const { parsed, mustBeText, inKubernetes, isForRecentFlannel, leaseSubnets = [] } = source;
  if (!parsed.ok) return { findings: toSyntaxFindings(parsed, true), ignored: [] };
  const { root } = parsed;
  if (mustBeText) {
    const finding = fileError(
      'wrong-type',
      '',
      'net-conf.json must be a string, because Kubernetes accepts only strings in a ConfigMap.',
    );
    return { findings: [{ ...finding, span: root.span }], ignored: [] };
  }
  if (hasTooManyValues(root)) return { findings: [createTooManyValuesError(root)], ignored: [] };

  const { api = isForRecentFlannel ? 'v3' : 'auto', release, reserved = [], ignore = [] } = options;
  const withBigip = reserved.length > 0;
  const { config, findings: configFindings } = checkNetworkConfig(root, {
    api,
    release,
    reserved,
    withBigip,
    base: '',
  });
  const otherLeaseSubnets = leaseSubnets.filter(
    (subnet) => !reserved.some((given) => sameSubnet(given, subnet)),
  );
  let findings = [
    ...configFindings,
    ...(config ? checkRangeExcludesScriptLeases(otherLeaseSubnets, config, root) : []),
    ...(inKubernetes ? checkUnusedAllocationKeys(root) : []),
  ];
  const valid = config && { ...source, network: config, root, leaseSubnets: otherLeaseSubnets };
  if (valid && !inKubernetes) findings = options.compareWithLeases?.(findings, valid) ?? findings;

  const ignoreEntries = ignore.map((rule) => ({ rule, place: null, reason: '--ignore', path: '' }));
  const { findings: reported, ignored } = selectReportedFindings(findings, ignoreEntries, root);
  const document = { root, network: root, text: source.excerpt.text };
  return { findings: attachEdits(reported, document), ignored, network: config };
}

/** Converts the correction of each finding to text edits. */
function attachEdits(
  findings: readonly FileFinding[],
  document: EditableDocument,
): LocatedFinding[] {
  // Do not correct `SubnetMin` or `SubnetMax` automatically while a key is misspelled or
  // duplicated, because that key may be meant to set them. A remark gets only a warning.
  const hasAmbiguousKeys = findings.some(
    ({ rule, severity }) =>
      severity === 'error' && (rule === 'unknown-key' || rule === 'duplicate-key'),
  );
  return findings.map((finding) => {
    const { correction } = finding;
    if (correction === undefined || (hasAmbiguousKeys && 'fields' in correction)) return finding;
    return { ...finding, edits: computeCorrectionEdits(finding, document) };
  });
}

/** Creates the error for a document with too many values. The limit exists because some rules take quadratic time. */
function createTooManyValuesError({ span: { start } }: SourceNode): FileFinding {
  const message = `The document has more than ${MAX_CONFIG_VALUES} values, too many for a site file or network config.`;
  const finding = fileError('syntax', '', message, 'Check that this is the right file.');
  return { ...finding, span: { start, end: start + 1 } };
}

/**
 * Converts violations of YAML 1.2 or JSON (RFC 8259) to findings. For a network config, each finding says that flannel would
 * reject the JSON, unless the cause is an input limit of flannel-bigip.
 */
export function toSyntaxFindings(
  parsed: ParsedText & { ok: false },
  isNetworkConfig: boolean,
): FileFinding[] {
  return parsed.problems.map(({ span, message, fix, isLimit }) => {
    const finding =
      isNetworkConfig && !isLimit
        ? fileError('flannel-rejects', '', `flannel cannot parse this JSON. ${message}`, fix)
        : fileError('syntax', '', message, fix);
    return { ...finding, span };
  });
}
