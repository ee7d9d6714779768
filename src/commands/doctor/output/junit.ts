import { formatTestSuiteAttributes } from '../../../io/output/formats/junit.ts';
import { escapeXml, formatXmlAttributes } from '../../../io/output/formats/xml.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { CHECK_SECTIONS, type Check, listSectionCheckIds } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { describeImpact } from '../pure/fixes/remediation.ts';
import { describeIgnoredItems } from '../pure/report/ignored-items.ts';
import { describeScope, formatScopeLines } from '../pure/report/scope-summary.ts';

/** Formats the results of `doctor` as JUnit XML, with a test suite for each section and a test case for each check. */
export function formatDoctorJunit(diagnosis: Diagnosis): string {
  const { checks } = diagnosis;
  const properties = formatProperties(diagnosis);
  const suites = CHECK_SECTIONS.flatMap((part) => {
    const ids = listSectionCheckIds(part);
    const sectionChecks = checks.filter(({ id }) => ids.includes(id));
    return sectionChecks.length === 0 ? [] : [formatTestSuite(part, sectionChecks, properties)];
  });
  const header =
    '<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="flannel-bigip doctor">\n';
  return `${header}${suites.join('')}</testsuites>\n`;
}

/** Names the cluster, the BIG-IPs and what was ignored. JUnit allows properties only inside a test suite. */
function formatProperties(diagnosis: Diagnosis): string {
  const notes = describeIgnoredItems(diagnosis).map(
    (note) => ['Note', escapeUnprintable(note)] as const,
  );
  const properties = [...formatScopeLines(describeScope(diagnosis)), ...notes].map(
    ([name, value]) => `      <property ${formatXmlAttributes({ name, value })}/>\n`,
  );
  return properties.length > 0 ? `    <properties>\n${properties.join('')}    </properties>\n` : '';
}

function formatTestSuite(name: string, checks: readonly Check[], properties: string): string {
  const attributes = formatTestSuiteAttributes(
    name,
    checks.map(({ status }) => status),
  );
  const testCases = checks.map((check) => formatTestCase(name, check));
  return `  <testsuite ${attributes}>\n${properties}${testCases.join('')}  </testsuite>\n`;
}

/** JUnit has no warnings, so a check with a warning becomes a passed test case with output. */
function formatTestCase(suiteName: string, check: Check): string {
  const { id, status, subjects, message } = check;
  const name = subjects.length === 1 ? `${id} ${subjects[0]}` : id;
  const startTag = `    <testcase ${formatXmlAttributes({ name, classname: `doctor.${suiteName}` })}`;
  if (status === 'pass') return `${startTag}/>\n`;

  const details = escapeXml(listDetails(check).map(escapeUnprintable).join('\n'));
  const contentByStatus = {
    fail: `<failure ${formatXmlAttributes({ type: id, message })}>${details}</failure>`,
    skip: `<skipped ${formatXmlAttributes({ message })}/>`,
    warn: `<system-out>warning: ${details}</system-out>`,
  };
  return `${startTag}>\n      ${contentByStatus[status]}\n    </testcase>\n`;
}

function listDetails({ message, expected, found: actual, remediation, advice }: Check): string[] {
  const lines = [message];
  if (expected !== undefined) lines.push(`expected: ${expected}`);
  if (actual !== undefined) lines.push(`found: ${actual}`);
  if (remediation !== undefined) {
    if (remediation.purpose !== undefined) lines.push(remediation.purpose);
    for (const command of remediation.commands) lines.push(`fix: ${command}`);
    lines.push(`impact of the fix: ${describeImpact(remediation)}`);
  }
  if (advice !== undefined) lines.push(...advice.split('\n'));
  return lines;
}
