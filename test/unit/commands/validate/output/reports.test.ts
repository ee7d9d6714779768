import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { REPORT_FORMATTERS } from '../../../../../src/commands/validate/output/index.ts';
import type {
  ValidatedFile,
  ValidationResult,
} from '../../../../../src/commands/validate/output/report.ts';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import { PROGRAM, VERSION } from '../../../../../src/util/project.ts';
import { edited, SITE, STANDALONE_CONFIG } from '../../../core/site/rules/sites.ts';
import { PLAIN } from '../../../io/output/plain.ts';

function validated(file: string, text: string): ValidatedFile {
  const { kind, findings, ignored, lines } = checkDocument(text, file);
  return { file, path: file, kind, findings, ignored, lines };
}

const good = validated('good.json', STANDALONE_CONFIG);
const warned = validated('warned.json', edited(STANDALONE_CONFIG, [['SubnetMax', 'subnetMax']]));
const bad = validated('bad, 1.json', edited(STANDALONE_CONFIG, [['SubnetMax', 'SubnetMaks']]));
const ignoring = validated(
  'site.yaml',
  `${edited(SITE, [['{ Type: vxlan }', '{ Type: vxlan, GBP: true }']])}ignore: [{ rule: vxlan-gbp, reason: "tested, <all> of it" }]\n`,
);
const unreadable: ValidatedFile = {
  file: 'gone.json',
  path: 'gone.json',
  kind: null,
  findings: [
    { rule: 'unreadable-file', severity: 'error', message: 'gone.json does not exist', path: '' },
  ],
  ignored: [],
  lines: null,
};
const NONE: ValidationResult = { files: [], notices: [], fixed: 0, fixable: 0, skipped: 0 };
const MIXED_RESULT: ValidationResult = {
  ...NONE,
  files: [good, warned, bad, ignoring, unreadable],
  skipped: 3,
  notices: [
    {
      rule: 'unused-ignore',
      severity: 'warning',
      message: '--ignore vxlan-port matches nothing in any network config',
      fix: 'Leave it out',
      path: '',
    },
  ],
};

async function report(
  format: keyof typeof REPORT_FORMATTERS,
  validation: Partial<ValidationResult> = MIXED_RESULT,
): Promise<string> {
  return REPORT_FORMATTERS[format]({ ...NONE, ...validation }, PLAIN);
}

/** A place within one line, in the words of validate's JSON and of SARIF. */
const placeOf = (line: number | null, column: number | null, endColumn: number | null) => ({
  ...{ line, column, endLine: line, endColumn },
});
const regionOf = (line: number, startColumn: number, endColumn: number) => ({
  ...{ startLine: line, startColumn, endLine: line, endColumn },
});

const help = (rule: string) => `${pathToFileURL('docs/reference/rules.md')}#${rule}`;

describe('the text of validate', () => {
  it('lists every finding, followed by a summary', async () => {
    expect(await report('text')).toBe(
      [
        'warned.json:4:3: warning: The key subnetMax should be spelled SubnetMax. flannel ignores case, but other tools do not. [key-case]',
        '    4 |   "subnetMax": "10.244.99.0",',
        '      |   ^^^^^^^^^^^',
        '    Rename it to SubnetMax.',
        'bad, 1.json:4:3: error: Unknown key "SubnetMaks". flannel silently ignores it. [unknown-key]',
        '    4 |   "SubnetMaks": "10.244.99.0",',
        '      |   ^^^^^^^^^^^^',
        '    Did you mean SubnetMax?',
        'gone.json: error: gone.json does not exist [unreadable-file]',
        'warning: --ignore vxlan-port matches nothing in any network config [unused-ignore]',
        '    Leave it out',
        '8 files found, 3 skipped, 5 checked, 2 invalid: 2 errors, 2 warnings, 1 ignored',
        '',
      ].join('\n'),
    );
  });

  it('is a single line if there are no findings', async () => {
    expect(await report('text', { files: [good] })).toBe('1 file checked, all valid, 0 warnings\n');
    expect(await report('text', { skipped: 1 })).toBe(
      '1 file found, 1 skipped, 0 checked, nothing to check, 0 warnings\n',
    );
    expect(await report('text', { files: [good], fixed: 1 })).toBe(
      '1 file checked, all valid, 0 warnings, 1 fixed\n',
    );
  });
});

describe('the JSON of validate', () => {
  it('has every file with its findings, their places and what was ignored', async () => {
    expect(JSON.parse(await report('json'))).toEqual({
      unchecked: [],
      files: [
        { file: 'good.json', kind: 'network-config', valid: true, problems: [], ignored: [] },
        {
          file: 'warned.json',
          kind: 'network-config',
          valid: true,
          problems: [
            {
              rule: 'key-case',
              severity: 'warning',
              message:
                'The key subnetMax should be spelled SubnetMax. flannel ignores case, but other tools do not.',
              path: '/subnetMax',
              ...placeOf(4, 3, 14),
              fix: 'Rename it to SubnetMax.',
              help: help('key-case'),
            },
          ],
          ignored: [],
        },
        {
          file: 'bad, 1.json',
          kind: 'network-config',
          valid: false,
          problems: [
            {
              rule: 'unknown-key',
              severity: 'error',
              message: 'Unknown key "SubnetMaks". flannel silently ignores it.',
              path: '/SubnetMaks',
              ...placeOf(4, 3, 15),
              fix: 'Did you mean SubnetMax?',
              help: help('unknown-key'),
            },
          ],
          ignored: [],
        },
        {
          file: 'site.yaml',
          kind: 'site',
          valid: true,
          problems: [],
          ignored: [
            {
              rule: 'vxlan-gbp',
              severity: 'warning',
              message: expect.any(String),
              path: '/network/Backend/GBP',
              ...placeOf(11, 32, 36),
              fix: 'Remove GBP. In a running cluster, that can interrupt traffic, because the nodes get new MACs.',
              help: help('vxlan-gbp'),
              reason: 'tested, <all> of it',
            },
          ],
        },
        {
          file: 'gone.json',
          kind: null,
          valid: false,
          problems: [
            {
              rule: 'unreadable-file',
              severity: 'error',
              message: 'gone.json does not exist',
              path: '',
              ...placeOf(null, null, null),
              fix: null,
              help: help('unreadable-file'),
            },
          ],
          ignored: [],
        },
      ],
      valid: false,
      summary: {
        files: 5,
        invalid: 2,
        errors: 2,
        warnings: 2,
        ignored: 1,
        mended: 0,
        mendable: 0,
        skipped: 3,
      },
      problems: [
        {
          rule: 'unused-ignore',
          severity: 'warning',
          message: '--ignore vxlan-port matches nothing in any network config',
          path: '',
          ...placeOf(null, null, null),
          fix: 'Leave it out',
          help: help('unused-ignore'),
        },
      ],
    });
  });

  it('is a document without files too, and indented as a whole', async () => {
    const empty = await report('json', {});
    expect(empty).toBe(
      `{\n  "files": [],\n  "valid": true,\n  "summary": {\n    "files": 0,\n    "invalid": 0,\n    "errors": 0,\n    "warnings": 0,\n    "ignored": 0,\n    "mended": 0,\n    "mendable": 0,\n    "skipped": 0\n  },\n  "problems": [],\n  "unchecked": []\n}\n`,
    );
    const text = await report('json');
    expect(text).toBe(`${JSON.stringify(JSON.parse(text), null, 2)}\n`);
  });
});

describe('the annotations for GitHub', () => {
  it('list errors first, and escape the separators of workflow commands', async () => {
    expect(await report('github')).toBe(
      [
        '::error file=bad%2C 1.json,line=4,endLine=4,col=3,endColumn=15,title=unknown-key::Unknown key "SubnetMaks". flannel silently ignores it. Did you mean SubnetMax?',
        '::error file=gone.json,title=unreadable-file::gone.json does not exist',
        '::warning file=warned.json,line=4,endLine=4,col=3,endColumn=14,title=key-case::The key subnetMax should be spelled SubnetMax. flannel ignores case, but other tools do not. Rename it to SubnetMax.',
        '::warning title=unused-ignore::--ignore vxlan-port matches nothing in any network config. Leave it out',
        '8 files found, 3 skipped, 5 checked, 2 invalid: 2 errors, 2 warnings, 1 ignored',
        '',
      ].join('\n'),
    );
  });
});

describe('the JUnit report', () => {
  it('has a suite for each file with a case for each rule, passed ones too', async () => {
    const xml = await report('junit');
    const suites = [...xml.matchAll(/<testsuite name="([^"]*)" ([^>]*)>/g)];
    expect(suites.map(([, name, counts]) => `${name} ${counts}`)).toEqual([
      'good.json tests="24" failures="0" errors="0" skipped="0"',
      'warned.json tests="24" failures="0" errors="0" skipped="0"',
      'bad, 1.json tests="24" failures="1" errors="0" skipped="0"',
      expect.stringMatching(/^site\.yaml tests="\d+" failures="0" errors="0" skipped="1"$/),
      'gone.json tests="1" failures="1" errors="0" skipped="0"',
      'command line tests="1" failures="0" errors="0" skipped="0"',
    ]);
    expect(xml).toContain('<testcase name="range-empty" classname="good.json"/>\n');
    expect(xml).toContain(
      [
        '    <testcase name="unknown-key" classname="bad, 1.json">',
        '      <failure type="unknown-key" message="Unknown key &quot;SubnetMaks&quot;. flannel silently ignores it.">bad, 1.json:4:3: Unknown key &quot;SubnetMaks&quot;. flannel silently ignores it. Did you mean SubnetMax?',
        `See ${help('unknown-key')}</failure>`,
        '    </testcase>',
      ].join('\n'),
    );
    expect(xml).toContain(
      '      <system-out>warning: warned.json:4:3: The key subnetMax should be spelled SubnetMax. flannel ignores case, but other tools do not. Rename it to SubnetMax.</system-out>\n',
    );
    expect(xml).toMatch(/<skipped>ignored \(tested, &lt;all&gt; of it\): site\.yaml:11:32: /);
  });
});

describe('the SARIF report', () => {
  it('lists errors first, with regions, suppressions and automatic fixes', async () => {
    const { version, runs } = JSON.parse(await report('sarif'));
    const [{ tool, results, invocations, columnKind }] = runs;
    const at = (uri: string, region: object) => [
      { physicalLocation: { artifactLocation: { uri }, region } },
    ];
    const ruleIndex = (id: string) =>
      tool.driver.rules.findIndex((rule: { id: string }) => rule.id === id);
    expect({ version, runs: runs.length, columnKind }).toEqual({
      version: '2.1.0',
      runs: 1,
      columnKind: 'utf16CodeUnits',
    });
    expect(results).toEqual([
      {
        ruleId: 'unknown-key',
        ruleIndex: ruleIndex('unknown-key'),
        level: 'error',
        message: {
          text: 'Unknown key "SubnetMaks". flannel silently ignores it. Did you mean SubnetMax?',
        },
        locations: at('bad%2C%201.json', regionOf(4, 3, 15)),
      },
      {
        ruleId: 'unreadable-file',
        ruleIndex: ruleIndex('unreadable-file'),
        level: 'error',
        message: { text: 'gone.json does not exist' },
        locations: at('gone.json', { startLine: 1 }),
      },
      {
        ruleId: 'key-case',
        ruleIndex: ruleIndex('key-case'),
        level: 'warning',
        message: { text: expect.stringContaining('Rename it to SubnetMax.') },
        locations: at('warned.json', regionOf(4, 3, 14)),
        fixes: [
          {
            description: { text: 'Rename it to SubnetMax.' },
            artifactChanges: [
              {
                artifactLocation: { uri: 'warned.json' },
                replacements: [
                  { deletedRegion: regionOf(4, 4, 13), insertedContent: { text: 'SubnetMax' } },
                ],
              },
            ],
          },
        ],
      },
      {
        ruleId: 'vxlan-gbp',
        ruleIndex: ruleIndex('vxlan-gbp'),
        level: 'warning',
        message: { text: expect.any(String) },
        locations: at('site.yaml', regionOf(11, 32, 36)),
        suppressions: [{ kind: 'inSource', justification: 'tested, <all> of it' }],
      },
    ]);
    expect(invocations).toEqual([
      {
        executionSuccessful: true,
        toolConfigurationNotifications: [
          {
            level: 'warning',
            message: {
              text: '--ignore vxlan-port matches nothing in any network config. Leave it out',
            },
            associatedRule: { id: 'unused-ignore', index: ruleIndex('unused-ignore') },
          },
        ],
      },
    ]);
  });

  it('uses the description as the help of a rule whose fix is only in its message', async () => {
    const [{ tool }] = JSON.parse(await report('sarif', {})).runs;
    const rule = tool.driver.rules.find((rule: { id: string }) => rule.id === 'key-case');
    const text = "A key's capitalization differs from flannel's.";
    expect(rule.help).toEqual({ text, markdown: text });
  });

  it('describes every rule and links to its documentation', async () => {
    const { runs } = JSON.parse(await report('sarif', {}));
    const [{ tool }] = runs;
    const rule = tool.driver.rules.find(
      (rule: { id: string }) => rule.id === 'range-includes-bigip',
    );
    expect({ name: tool.driver.name, version: tool.driver.version }).toEqual({
      name: PROGRAM,
      version: VERSION,
    });
    expect(rule).toEqual({
      id: 'range-includes-bigip',
      shortDescription: { text: expect.stringMatching(/^[A-Z].*\.$/) },
      fullDescription: { text: expect.any(String) },
      help: {
        text: expect.stringMatching(/^The allocation range .*\n\nFix: [^\n]+\.$/s),
        markdown: expect.stringMatching(/^The allocation range .*\n\nFix: [^\n]+\.$/s),
      },
      helpUri: help('range-includes-bigip'),
      defaultConfiguration: { level: 'error' },
      properties: { tags: ['flannel', 'configuration'] },
    });
  });

  it('uses an absolute URI for a file outside the checkout', async () => {
    const outside = { ...unreadable, path: '/var/a b/ü.json' };
    const { runs } = JSON.parse(await report('sarif', { files: [outside] }));
    expect(runs[0].results[0].locations[0].physicalLocation.artifactLocation.uri).toBe(
      'file:///var/a%20b/%C3%BC.json',
    );
  });
});
