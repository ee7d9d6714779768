import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { checkDocument } from '../../src/core/validate/document.ts';
import { pages, readPage } from './markdown.ts';

const YAML = pages().flatMap((page) =>
  readPage(page)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) =>
      block.kind === 'fence' && block.info === 'yaml' ? [{ page, text: block.text }] : [],
    ),
);

it.each(YAML)('$page: the YAML parses', ({ text }) => {
  expect(parseAllDocuments(text).flatMap(({ errors }) => errors)).toEqual([]);
});

it.each(YAML.filter(({ text }) => /^kind: Site$/m.test(text)))(
  '$page: its site file is valid',
  ({ text }) => {
    const { findings } = checkDocument(text, 'site.yaml');
    expect(findings.map(({ rule }) => rule)).toEqual([]);
  },
);

it.each(readdirSync('examples').filter((name) => name.endsWith('.yaml')))(
  'examples/%s is valid and has no warnings',
  (name) => {
    expect(checkDocument(readFileSync(`examples/${name}`, 'utf8'), name).findings).toEqual([]);
  },
);
