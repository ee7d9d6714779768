// The `ignore` list of a site file suppresses findings, by rule and optionally by location.

import { DEVICE_RULES, FILE_RULES, LIVE_RULES } from '../../generated/rule-ids.ts';
import { didYouMean } from '../../util/suggest.ts';
import {
  findLastEntry,
  findStringValue,
  followPointer,
  formatPointerSegment,
  type SourceNode,
} from '../../util/syntax/ast.ts';
import { type FileFinding, fileError, type RuleId } from '../model/finding.ts';
import { getRuleTraits } from '../model/rule-traits.ts';

export interface IgnoreEntry {
  readonly rule: RuleId;
  /** The JSON pointer of the part of the site file in which the rule is ignored. Null means the whole file. */
  readonly place: string | null;
  readonly reason: string;
  /** The JSON pointer of the ignore entry itself, such as `/ignore/0`. */
  readonly path: string;
}

export interface IgnoredFinding {
  readonly finding: FileFinding;
  readonly reason: string;
}

const IGNORABLE_RULES = FILE_RULES.filter((rule) => !getRuleTraits(rule).isMandatory);

/**
 * Parses a rule id from `--ignore` or the `ignore` list. Returns an error message and a fix if the
 * rule is unknown or cannot be ignored.
 */
export function parseIgnorableRule(
  name: string,
): { readonly rule: RuleId } | { readonly objection: string; readonly fix: string } {
  const hasName = (id: string) => id === name;
  const rule = IGNORABLE_RULES.find(hasName);
  if (rule !== undefined) return { rule };

  if ([...FILE_RULES, ...LIVE_RULES, ...DEVICE_RULES].some(hasName)) {
    const fix = FILE_RULES.some(hasName)
      ? 'Fix the problem that the rule reports.'
      : 'This rule checks the running cluster or a BIG-IP. Only rules that check files can be ignored.';
    return { objection: `The rule ${name} cannot be ignored.`, fix };
  }
  const fix =
    didYouMean(name, IGNORABLE_RULES) ?? 'See docs/reference/rules.md for the list of rules.';
  return { objection: `Unknown rule ${JSON.stringify(name)}.`, fix };
}

/** Reads the `ignore` list of a site file, and reports entries whose rule cannot be ignored. */
export function readIgnoreEntries(root: SourceNode): {
  readonly ignores: readonly IgnoreEntry[];
  readonly findings: readonly FileFinding[];
} {
  const list = findLastEntry(root, 'ignore')?.value;
  const items = list?.kind === 'array' ? list.items : [];
  const ignores: IgnoreEntry[] = [];
  const findings: FileFinding[] = [];

  for (const [index, item] of items.entries()) {
    const ruleName = findStringValue(item, 'rule');
    const reason = findStringValue(item, 'reason');
    // Schema validation already reports missing keys and wrong types.
    if (ruleName === null || reason === null) continue;

    const path = `/ignore/${index}`;
    const parsed = parseIgnorableRule(ruleName);
    if ('rule' in parsed) {
      const location = findStringValue(item, 'place');
      const pointer = location === null ? null : replaceBigipNameWithIndex(location, root);
      ignores.push({ rule: parsed.rule, place: pointer, reason, path });
    } else {
      findings.push(fileError('wrong-value', `${path}/rule`, parsed.objection, parsed.fix));
    }
  }
  return { ignores, findings };
}

/** Turns a pointer such as `/bigips/lb-a/subnet` into `/bigips/0/subnet`. */
function replaceBigipNameWithIndex(pointer: string, root: SourceNode): string {
  const [section, nameSegment, ...rest] = pointer.split('/').slice(1);
  const bigips = followPointer(root, '/bigips').node;
  if (section !== 'bigips' || nameSegment === undefined || bigips.kind !== 'array') return pointer;

  const index = bigips.items.findIndex((item) => {
    const name = findStringValue(item, 'name');
    return name !== null && formatPointerSegment(name) === `/${nameSegment}`;
  });
  return index < 0 ? pointer : ['', section, index, ...rest].join('/');
}

/**
 * Separates the findings that a site file's `ignore` list suppresses from the others. Also drops "missing key" findings that a
 * reported misspelling explains.
 *
 * @returns the findings to report, the ignored findings, and the ignore entries that matched nothing
 */
export function selectReportedFindings(
  allFindings: readonly FileFinding[],
  ignores: readonly IgnoreEntry[],
  root: SourceNode,
) {
  const findings: FileFinding[] = [];
  const ignored: IgnoredFinding[] = [];
  const usedIgnores = new Set<IgnoreEntry>();

  const located = dropMissingKeyFindingsCausedByTypos(allFindings).map((item) =>
    addSourceSpan(item, root),
  );
  for (const finding of located) {
    const ignore = ignores.find((entry) => matchesFinding(entry, finding));
    if (ignore === undefined) {
      findings.push(finding);
    } else {
      usedIgnores.add(ignore);
      ignored.push({ finding, reason: ignore.reason });
    }
  }
  return { findings, ignored, unused: ignores.filter((entry) => !usedIgnores.has(entry)) };
}

function matchesFinding({ rule, place: scope }: IgnoreEntry, finding: FileFinding): boolean {
  if (rule !== finding.rule || finding.isConfirmed) return false;
  return scope === null || finding.path === scope || finding.path.startsWith(`${scope}/`);
}

/** Gives a finding the text position of its JSON pointer, unless it already has a position. */
export function addSourceSpan(finding: FileFinding, root: SourceNode): FileFinding {
  if (finding.span !== undefined) return finding;
  return { ...finding, span: followPointer(root, finding.path).node.span };
}

/** Drops the finding about a missing key if a misspelling of that key is reported as well. */
function dropMissingKeyFindingsCausedByTypos(findings: readonly FileFinding[]): FileFinding[] {
  const intendedPaths = new Set(
    findings.flatMap(({ intendedKey, path }) =>
      intendedKey === undefined ? [] : [`${path.slice(0, path.lastIndexOf('/'))}/${intendedKey}`],
    ),
  );
  return findings.filter(
    ({ missingKey, path }) =>
      missingKey === undefined || !intendedPaths.has(`${path}/${missingKey}`),
  );
}
