import type { FileFinding, RuleId } from '../../../core/model/finding.ts';
import { getRuleTraits } from '../../../core/model/rule-traits.ts';
import type { DocumentKind } from '../../../core/validate/document.ts';
import { FILE_RULES, NETWORK_RULES } from '../../../generated/rule-ids.ts';
import { formatTestSuiteAttributes, type TestOutcome } from '../../../io/output/formats/junit.ts';
import { escapeXml, formatXmlAttributes } from '../../../io/output/formats/xml.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { describeUncheckedLines } from './omitted-checks.ts';
import {
  findFindingRegion,
  formatPrintableMessageWithFix,
  ruleDocsUrl,
  type ValidatedFile,
  type ValidationResult,
} from './report.ts';

/** The file, or the command line, whose findings make up one JUnit test suite. */
type SuiteSubject = Pick<ValidatedFile, 'path' | 'kind' | 'findings' | 'ignored' | 'lines'>;

interface TestCase {
  readonly xml: string;
  readonly outcome: TestOutcome;
}

/** The rules that apply to a flannel network config. Those about BIG-IPs are checked only with `--bigip-subnet`. */
const NETWORK_CONFIG_RULES: readonly RuleId[] = [
  'unreadable-file',
  ...NETWORK_RULES,
  'family-mismatch',
  'bigip-outside-network',
  'bigip-first-subnet',
  'bigip-subnet-overlap',
  'bigip-subnet-length',
];

const appliesOutsideScripts = (rule: RuleId): boolean => rule !== 'curl-request';

const RULES_BY_DOCUMENT_KIND: Record<DocumentKind, readonly RuleId[]> = {
  site: FILE_RULES.filter(
    (rule) => getRuleTraits(rule).topic !== 'command-line' && appliesOutsideScripts(rule),
  ),
  'network-config': NETWORK_CONFIG_RULES.filter(appliesOutsideScripts),
  manifest: ['no-network-config', 'syntax', 'wrong-type', ...NETWORK_CONFIG_RULES],
};

/** Formats the results of `validate` as JUnit XML, with a test suite for each file and a test case for each applicable rule. */
export function formatJunitReport(validation: ValidationResult): string {
  const { files, notices } = validation;
  const commandLine = { path: '', kind: null, findings: notices, ignored: [], lines: null };
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<testsuites name="flannel-bigip validate">',
    ...files.flatMap((file) => formatTestSuite(file.file, file)),
    ...(notices.length === 0 ? [] : formatTestSuite('command line', commandLine)),
    ...formatUncheckedSuite(describeUncheckedLines(validation)),
    '</testsuites>',
    '',
  ].join('\n');
}

/** Formats a test suite with a skipped test case for each line that was not checked. */
function formatUncheckedSuite(notes: readonly string[]): readonly string[] {
  if (notes.length === 0) return [];
  const suiteName = 'not checked';
  const testCases = notes.map((name): TestCase => {
    const attributes = formatXmlAttributes({ name, classname: suiteName });
    return { xml: `    <testcase ${attributes}><skipped/></testcase>`, outcome: 'skip' };
  });
  return wrapInTestSuite(suiteName, testCases);
}

/** Lists the rules that `validate` checked for a file. If the file's kind is unknown, only the rules that it violates are listed. */
function listCheckedRules({ kind, findings, ignored }: SuiteSubject): readonly RuleId[] {
  const applicableRules = kind === null ? [] : RULES_BY_DOCUMENT_KIND[kind];
  const violatedRules = findings.map(({ rule }) => rule);
  const ignoredRules = ignored.map(({ finding }) => finding.rule);
  return [...new Set([...applicableRules, ...violatedRules, ...ignoredRules])];
}

function formatTestSuite(name: string, subject: SuiteSubject): readonly string[] {
  const testCases = listCheckedRules(subject).map((rule) => buildTestCase(name, rule, subject));
  return wrapInTestSuite(name, testCases);
}

function wrapInTestSuite(name: string, testCases: readonly TestCase[]): readonly string[] {
  const attributes = formatTestSuiteAttributes(
    name,
    testCases.map(({ outcome }) => outcome),
  );
  return [`  <testsuite ${attributes}>`, ...testCases.map(({ xml }) => xml), '  </testsuite>'];
}

/** An error fails the test case, a warning lets it pass with output, and an ignored finding marks it as skipped. */
function buildTestCase(suiteName: string, rule: RuleId, subject: SuiteSubject): TestCase {
  const attributes = formatXmlAttributes({ name: rule, classname: suiteName });
  const wrapInTestCase = (body: string) =>
    `    <testcase ${attributes}>\n      ${body}\n    </testcase>`;
  const findings = subject.findings.filter((finding) => finding.rule === rule);

  const errors = findings.filter(({ severity }) => severity === 'error');
  const [firstError] = errors;
  if (firstError !== undefined) {
    const suffix = errors.length > 1 ? ` (and ${errors.length - 1} more)` : '';
    const failure = formatXmlAttributes({ type: rule, message: `${firstError.message}${suffix}` });
    const lines = [
      ...errors.map((error) => formatFinding(error, subject)),
      `See ${ruleDocsUrl(rule)}`,
    ];
    const xml = wrapInTestCase(`<failure ${failure}>${escapeXml(lines.join('\n'))}</failure>`);
    return { xml, outcome: 'fail' };
  }

  if (findings.length > 0) {
    const lines = findings.map((warning) => `warning: ${formatFinding(warning, subject)}`);
    const xml = wrapInTestCase(`<system-out>${escapeXml(lines.join('\n'))}</system-out>`);
    return { xml, outcome: 'pass' };
  }

  const ignored = subject.ignored.filter(({ finding }) => finding.rule === rule);
  if (ignored.length > 0) {
    const lines = ignored.map(
      ({ finding, reason }) =>
        `ignored (${escapeUnprintable(reason)}): ${formatFinding(finding, subject)}`,
    );
    const xml = wrapInTestCase(`<skipped>${escapeXml(lines.join('\n'))}</skipped>`);
    return { xml, outcome: 'skip' };
  }
  return { xml: `    <testcase ${attributes}/>`, outcome: 'pass' };
}

function formatFinding(finding: FileFinding, { path, lines }: SuiteSubject): string {
  const region = findFindingRegion(finding, lines);
  const position = region ? `${path}:${region.startLine}:${region.startColumn}: ` : '';
  return `${escapeUnprintable(position)}${formatPrintableMessageWithFix(finding)}`;
}
