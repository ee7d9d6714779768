import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import sarifSchema from '@microsoft/jest-sarif/lib/schemas/sarif-2.1.0-rtm.5.json' with {
  type: 'json',
};
import { Ajv } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { beforeAll, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const CONFIGS = (
  JSON.parse(readFileSync('test/data/flannel-config-cases.json', 'utf8')) as {
    configs: { config: string }[];
  }
).configs.map(({ config }) => config);

/** Names that end a property, a path or an element where a report forgets to escape. */
const ODD_NAMES = ['a b.json', 'c%41,d:e.json', 'ü<&>"\'.json', 'line\nbreak.json', '全部.json'];
const CONFIG_WITH_CONTROL_CHARACTERS =
  '{"Network":"10.244.0.0/16","\u0007\u001b[2J]]>\ud800\uffff":1}';

let folder: string;
let count: number;
beforeAll(() => {
  folder = temporaryFolder();
  const put = (name: string, text: string) => writeFileSync(path.join(folder, name), text);
  for (const [n, config] of CONFIGS.entries()) put(`${n}.json`, config);
  for (const name of ODD_NAMES) put(name, CONFIG_WITH_CONTROL_CHARACTERS);
  put('site.yaml', DEFAULT_SITE_YAML);
  count = CONFIGS.length + ODD_NAMES.length + 1;
});

const report = (format: string) =>
  runBuiltCli(['validate', ...names(), '-o', format, '--bigip-subnet', '10.244.100.0/24'], {
    cwd: folder,
  });
const names = () => [...CONFIGS.map((_, n) => `${n}.json`), ...ODD_NAMES, 'site.yaml'];

describe('the report for all recorded flannel configs', () => {
  it('is valid SARIF, with a location for every result and errors first', async () => {
    const result = await report('sarif');

    const log = JSON.parse(result.stdout);
    // Draft 4, in which nothing that the schema uses means something else than later.
    const { $schema: _, id: __, ...schema } = sarifSchema as Record<string, unknown>;
    const validate = new Ajv({
      strict: false,
      validateFormats: false,
      unicodeRegExp: false,
    }).compile(schema);
    expect(result).toEndWith(3, {
      stderr: new RegExp(`^${count} files checked, \\d+ invalid: \\d+ errors, \\d+ warnings\\n$`),
    });
    expect(validate(log) ? [] : validate.errors).toEqual([]);
    const { results, tool } = log.runs[0];
    const levels = results.map((result: { level: string }) => result.level);
    expect(levels).toEqual(levels.toSorted());
    expect(results.length).toBeGreaterThan(CONFIGS.length / 2);
    for (const { ruleId, ruleIndex, locations } of results) {
      const [{ physicalLocation }] = locations;
      expect(tool.driver.rules[ruleIndex].id).toBe(ruleId);
      expect(names()).toContain(decodeURIComponent(physicalLocation.artifactLocation.uri));
      expect(physicalLocation.region.startLine).toBeGreaterThan(0);
    }
  });

  it('is valid JUnit XML, with a suite for each file', async () => {
    const result = await report('junit');

    const file = path.join(folder, 'junit.xml');
    writeFileSync(file, result.stdout);
    const lint = spawnSync('xmllint', ['--noout', '--schema', 'test/data/junit.xsd', file], {
      encoding: 'utf8',
    });
    expect(result).toEndWith(3);
    expect({ status: lint.status, stderr: lint.stderr }).toEqual({
      status: 0,
      stderr: `${file} validates\n`,
    });
    expect(result.stdout.match(/<testsuite /g)).toHaveLength(count);
  });

  it('matches the JSON schema, with a record for each file', async () => {
    const result = await report('json');

    const document = JSON.parse(result.stdout);
    const schema = JSON.parse(readFileSync('schemas/validate-report.schema.json', 'utf8'));
    const validate = new Ajv2020({ allowUnionTypes: true, strictRequired: false }).compile(schema);
    expect(result).toEndWith(3);
    expect(validate(document) ? [] : validate.errors).toEqual([]);
    expect(document.files.map(({ file }: { file: string }) => file)).toEqual(names());
  });

  it('has one GitHub annotation for each finding of the JSON report', async () => {
    const [github, json] = await Promise.all([report('github'), report('json')]);

    type Problem = { rule: string; severity: string; message: string; line: number };
    const files = JSON.parse(json.stdout).files as { file: string; problems: Problem[] }[];
    const expected = files.flatMap(({ file, problems }) =>
      problems.map(({ rule, severity, line }) => ({ file, rule, severity, line })),
    );
    const lines = github.stdout.trimEnd().split('\n');
    const annotations = lines.slice(0, -1).map((line) => {
      const [, severity, list = ''] = /^::(error|warning) (.*?)::/.exec(line) ?? [];
      const properties = Object.fromEntries(
        list.split(',').map((pair) => pair.split(/=(.*)/s).map(unescaped)),
      );
      const { file, title, line: number } = properties;
      return { file, rule: title, severity, line: Number(number) };
    });
    const key = (annotation: object) => JSON.stringify(Object.entries(annotation).sort());
    expect(annotations.map(key).toSorted()).toEqual(expected.map(key).toSorted());
    expect(lines.at(-1)).toMatch(
      new RegExp(`^${count} files checked, \\d+ invalid: \\d+ errors, \\d+ warnings$`),
    );
  });
});

function unescaped(text: string): string {
  return text
    .replaceAll('%2C', ',')
    .replaceAll('%3A', ':')
    .replaceAll('%0A', '\n')
    .replaceAll('%25', '%');
}
