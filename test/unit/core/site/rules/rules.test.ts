import { describe, expect, it } from 'vitest';
import { type CheckedDocument, checkDocument } from '../../../../../src/core/validate/document.ts';
import { FILE_RULES } from '../../../../../src/generated/rule-ids.ts';
import { marked } from '../../../marked.ts';
import { BIGIP_CASES } from './bigip-cases.ts';
import { NETWORK_CASES } from './network-cases.ts';
import { ruleCases } from './rule-case.ts';
import { DUAL, edited, PAIR, SITE, STANDALONE_CONFIG } from './sites.ts';
import { STRUCTURE_CASES } from './structure-cases.ts';

const RULE_CASES = [STRUCTURE_CASES, NETWORK_CASES, BIGIP_CASES].flatMap(ruleCases);

function check(text: string): CheckedDocument {
  return checkDocument(text, text.trimStart().startsWith('{') ? 'net.json' : 'site.yaml');
}

function placesOf(rule: string, { findings, lines }: CheckedDocument) {
  return findings
    .filter((finding) => finding.rule === rule)
    .map(({ severity, path, span }) => ({ severity, path, ...(span && lines.at(span.start)) }));
}

describe('the base documents of the rule cases', () => {
  it.each([
    ['site', SITE],
    ['pair', PAIR],
    ['dual-stack site', DUAL],
    ['bare config', STANDALONE_CONFIG],
  ])('have no finding: %s', (_, text) => {
    expect(check(text).findings).toEqual([]);
  });
});

describe('every file rule', () => {
  it('has a test case, unless the text of a site file or network config cannot trigger it', () => {
    const covered = new Set<string>(RULE_CASES.map(({ rule }) => rule));
    expect(FILE_RULES.filter((rule) => !covered.has(rule))).toEqual([
      'unreadable-file',
      'no-files',
      'no-network-config',
      'key-unread',
      'curl-request',
      'unused-option',
    ]);
  });

  it.each(RULE_CASES)('$rule is found at $path after $broken', (ruleCase) => {
    const { text, line, column } = marked(edited(ruleCase.base, ruleCase.broken));
    const { rule, severity, path } = ruleCase;
    expect(placesOf(rule, check(text))).toEqual([{ severity, path, line, column }]);
  });

  it.each(RULE_CASES)('$rule is not found at $path after $nearMiss', (ruleCase) => {
    const places = placesOf(ruleCase.rule, check(edited(ruleCase.base, ruleCase.nearMiss)));
    expect(
      places.filter(
        ({ path, severity }) => path === ruleCase.path && severity === ruleCase.severity,
      ),
    ).toEqual([]);
  });

  it.each(RULE_CASES.filter(({ severity }) => severity === 'error'))(
    '$rule makes a site file with $broken invalid',
    (ruleCase) => {
      const { site } = check(marked(edited(ruleCase.base, ruleCase.broken)).text);
      expect(site).toBeNull();
    },
  );
});
