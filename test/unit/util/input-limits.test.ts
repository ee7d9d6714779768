import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { parseTmshListing } from '../../../src/providers/bigip/tmsh/parse.ts';
import { parseNodeList } from '../../../src/providers/kubernetes/parse-node-list.ts';
import { splitYamlList } from '../../../src/providers/kubernetes/yaml-list.ts';
import { readBoundedLines, readBoundedReply } from '../../../src/util/bounded-reply.ts';
import { checkJsonData, MIB } from '../../../src/util/input-limits.ts';
import { extractCommandOutput } from '../../../src/util/pasted-text.ts';
import { TOO_MANY_VALUES } from '../../../src/util/syntax/ast.ts';
import { parseJsonText, parseJsonValues } from '../../../src/util/syntax/json.ts';
import { parseYamlDocuments } from '../../../src/util/syntax/yaml.ts';

/** CPU time does not depend on the load of the machine. */
function measureCpuSeconds(action: () => void): number {
  const before = process.cpuUsage();
  action();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

describe('a site file', () => {
  it.each([
    ['YAML', parseYamlDocuments],
    ['JSON', parseJsonText],
  ])('in %s with two million values is rejected before it is parsed', (_, parse) => {
    const text = `{"bigips": [${'1,'.repeat(2_000_000)}1]}`;
    const seconds = measureCpuSeconds(() => {
      expect(parse(text)).toEqual({ ok: false, problems: [TOO_MANY_VALUES] });
    });
    expect(seconds).toBeLessThan(3);
  });

  it('may contain any number of commas in a string', () => {
    const text = `{"note": "${'1,'.repeat(300_000)}"}`;
    expect([parseYamlDocuments(text).ok, parseJsonText(text).ok]).toEqual([true, true]);
  });
});

describe('a node list', () => {
  it.each([
    ['dense JSON', () => `[${'{},'.repeat(1_100_000)}{}]`, 'more than 1,000,000 values'],
    ['deep JSON', () => '['.repeat(100) + ']'.repeat(100), 'nested more than 72 levels'],
    ['blank lines', () => '\n'.repeat(1_100_000), 'more than 1,000,000 lines'],
    ['tiny YAML items', () => `items:\n${'- a\n'.repeat(100_001)}`, 'more than 100,000 objects'],
    ['dense YAML', () => `items:\n- [${'1,'.repeat(1_100_000)}]`, 'more than 1,000,000 values'],
    ['a huge YAML item', () => `items:\n- [${'1,'.repeat(210_000)}]\nkind: List`, '200,000 values'],
  ])('with %s is rejected', (_, generate, reason) => {
    expect(() => parseNodeList(generate(), 'nodes')).toThrow(reason);
  });

  it('with unique keys in every JSON item is rejected before it is parsed', () => {
    const items = Array.from({ length: 300_000 }, (_, index) => `{"kind":"Node","k${index}":{}}`);
    expect(() => parseNodeList(`{"items":[${items}]}`, 'nodes')).toThrow(
      '250,000 different combinations of keys',
    );
  });

  it('is rejected at the first YAML item that is not a Kubernetes object', () => {
    const scalars = `- x:\n${'  - aaaaaaaaaaaaaaaa\n'.repeat(50_000)}`;
    const text = `items:\n- metadata: {}\n${scalars.repeat(20)}kind: List\n`;
    const seconds = measureCpuSeconds(() => {
      expect(() => parseNodeList(text, 'nodes')).toThrow('not a Kubernetes object (item 2)');
    });
    expect(seconds).toBeLessThan(3);
  });

  it('with indented YAML items is parsed one item at a time', () => {
    expect(splitYamlList('items:\n  - a:\n      - 1\n  - b: 2\nother:\n  - c\n')).toEqual({
      envelope: 'items:\nother:\n  - c\n',
      items: ['  - a:\n      - 1\n', '  - b: 2\n'],
    });
  });

  it('with indented YAML items that share an anchor is not split', () => {
    expect(splitYamlList('items:\n  - a: &x 1\n  - b: *x\n').items).toEqual([]);
  });

  it('with a long line is separated from the prompt in linear time', () => {
    const list = `{"note": "${'x'.repeat(200_000)}"}\n`;
    const seconds = measureCpuSeconds(() =>
      expect(extractCommandOutput('kubectl', `${list}$ `)).toBe(list),
    );
    expect(seconds).toBeLessThan(1);
  });

  it('with excessive mail quoting is rejected', () => {
    expect(() => parseNodeList('>'.repeat(50_000), 'nodes')).toThrow('contains only a table');
  });
});

describe('JSON data', () => {
  it('may have more than a million values at a realistic density', () => {
    expect(checkJsonData(`[${'"registry.k8s.io/pause",'.repeat(1_100_000)}1]`)).toBeNull();
  });

  it('may have the empty objects of managedFields', () => {
    expect(checkJsonData(`{${'"f:lastProbeTime":{},'.repeat(600_000)}".":{}}`)).toBeNull();
  });

  it('may have many unique keys in one object', () => {
    const entries = Array.from({ length: 300_000 }, (_, index) => `"/subnets/${index}":""`);
    expect(checkJsonData(`{${entries}}`)).toBeNull();
  });

  it('may have brackets and escaped quotes in strings', () => {
    const value = { note: `\\"${'['.repeat(100)}\\` };
    const text = JSON.stringify(value);
    expect(checkJsonData(text)).toBeNull();
    expect(parseJsonValues(text + text)).toEqual([value, value]);
  });
});

it.each([
  ['deep nesting', () => `net route r { a ${'{ '.repeat(9_000)}${'} '.repeat(9_001)}`, '64 levels'],
  ['too many blocks', () => 'net route r { }\n'.repeat(500_001), '500,000 blocks'],
  ['too many lines', () => '\n'.repeat(2_000_001), '2,000,000 lines'],
  ['too many words', () => `ltm pool p { ${'a '.repeat(4_000_000)}}`, '4,000,000 words'],
  ['too many prompts', () => '$ ls\n'.repeat(10_001), '10,000 prompts'],
  ['a huge line', () => 'a'.repeat(17 * MIB), 'a line longer than 16 MiB'],
])('a tmsh listing with %s is rejected', (_, generate, reason) => {
  expect(() => parseTmshListing(generate())).toThrow(reason);
});

describe('a reply', () => {
  async function* endlessBody() {
    const chunk = Buffer.alloc(MIB, 'x');
    for (;;) yield chunk;
  }

  it('is read only up to the size limit', async () => {
    await expect(readBoundedReply(endlessBody())).rejects.toThrow('is larger than 128 MiB');
  });

  it('to a watch is read only up to the limit for a line', async () => {
    await expect(readBoundedLines(endlessBody()).next()).rejects.toThrow('longer than 16 MiB');
  });

  it('to a watch is split into lines across chunks', async () => {
    const chunks = ['{"a"', ':1}\n\n2\n', '3\n4'].map((chunk) => Buffer.from(chunk));
    const lines = await Readable.from(readBoundedLines(Readable.from(chunks))).toArray();
    expect(lines).toEqual(['{"a":1}', '2', '3']);
  });
});
