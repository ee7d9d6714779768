import type { RuleId } from '../../../core/model/finding.ts';
import type { LocatedFinding } from '../../../core/validate/document.ts';
import { FILE_RULES } from '../../../generated/rule-ids.ts';
import { RULE_TEXTS } from '../../../generated/rule-texts.ts';
import { formatJson } from '../../../io/output/formats/json-yaml.ts';
import { PROGRAM, START_PAGE_URL, VERSION } from '../../../util/project.ts';
import type { LineIndex } from '../../../util/syntax/ast.ts';
import { describeUncheckedLines } from './omitted-checks.ts';
import {
  findFindingRegion,
  formatMessageWithFix,
  ruleDocsUrl,
  sortErrorsFirst,
  spanToRegion,
  type ValidatedFile,
  type ValidationResult,
} from './report.ts';

const SCHEMA_URL =
  'https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json';

/** The rules for files, and those for the live state that `--live` reports. */
const RULES: readonly RuleId[] = [
  ...FILE_RULES,
  'node-outside-config',
  'subnet-held-by-node',
  'undeclared-reservation',
  'range-nearly-exhausted',
  'no-node-leases',
  'backend-differs',
];

/** Describes flannel-bigip and its rules to the SARIF consumer. */
const TOOL_DRIVER = {
  name: PROGRAM,
  version: VERSION,
  semanticVersion: VERSION,
  informationUri: START_PAGE_URL,
  rules: RULES.map((id) => {
    const { level, summary, description, fix, markdown } = RULE_TEXTS[id];
    return {
      id,
      shortDescription: { text: summary },
      fullDescription: { text: description },
      help: { text: fix === '' ? description : `${description}\n\n${fix}`, markdown },
      helpUri: ruleDocsUrl(id),
      defaultConfiguration: { level },
      properties: { tags: ['flannel', 'configuration'] },
    };
  }),
};

/** Formats the results of `validate` as SARIF 2.1.0 for code scanning, including the help text of every rule. */
export function formatSarifReport(validation: ValidationResult): string {
  const { files, notices } = validation;
  const results = files.flatMap((file) => [
    ...file.findings.map((finding) => buildResult(finding, file)),
    ...file.ignored.map(({ finding, reason }) => ({
      ...buildResult(finding, file),
      suppressions: [
        { kind: file.kind === 'site' ? 'inSource' : 'external', justification: reason },
      ],
    })),
  ]);
  const notes = describeUncheckedLines(validation).map((text) => ({
    level: 'note',
    message: { text },
  }));
  const invocation = {
    executionSuccessful: true,
    ...(notes.length > 0 ? { toolExecutionNotifications: notes } : {}),
    toolConfigurationNotifications: notices.map((notice) => ({
      level: notice.severity,
      message: { text: formatMessageWithFix(notice) },
      associatedRule: { id: notice.rule, index: RULES.indexOf(notice.rule) },
    })),
  };

  const run = {
    tool: { driver: TOOL_DRIVER },
    columnKind: 'utf16CodeUnits',
    results: sortErrorsFirst(results, ({ level }) => level),
    invocations: [invocation],
  };
  return `${formatJson({ $schema: SCHEMA_URL, version: '2.1.0', runs: [run] }, 2)}\n`;
}

/** Converts a path to a URI reference (RFC 3986). GitHub resolves relative references against the checkout. */
function pathToUri(path: string): string {
  // encodeURIComponent throws on an unpaired surrogate.
  const wellFormedPath = path.replace(/\p{Surrogate}/gu, '\ufffd');
  const encodedPath = wellFormedPath.split('/').map(encodeURIComponent).join('/');
  return path.startsWith('/') ? `file://${encodedPath}` : encodedPath;
}

function buildResult(finding: LocatedFinding, { path, lines }: ValidatedFile) {
  const uri = pathToUri(path);
  // Code scanning requires a line number, even if the file could not be read.
  const region = findFindingRegion(finding, lines) ?? { startLine: 1 };
  return {
    ruleId: finding.rule,
    ruleIndex: RULES.indexOf(finding.rule),
    level: finding.severity,
    message: { text: formatMessageWithFix(finding) },
    locations: [{ physicalLocation: { artifactLocation: { uri }, region } }],
    ...(finding.edits && lines ? { fixes: [buildFix(finding, uri, lines)] } : {}),
  };
}

function buildFix({ edits = [], fix }: LocatedFinding, uri: string, lines: LineIndex) {
  const replacements = edits.map(({ span, text }) => ({
    deletedRegion: spanToRegion(span, lines),
    insertedContent: { text },
  }));
  return {
    ...(fix === undefined ? {} : { description: { text: fix } }),
    artifactChanges: [{ artifactLocation: { uri }, replacements }],
  };
}
