import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { RULE_TEXTS } from '../../src/generated/rule-texts.ts';
import { listWorkingTreeFiles } from '../support/repository-files.ts';
import { anchorsOf, linksOf, pages, proseOf, readPage } from './markdown.ts';

const LINKS = pages().flatMap((page) =>
  linksOf(readPage(page))
    .filter((target) => !/^[a-z][a-z\d+.-]*:/i.test(target))
    .map((target) => {
      const [file = '', anchor] = target.split('#');
      const targetPath = file === '' ? page : path.join(path.dirname(page), decodeURI(file));
      return { page, target, targetPath: path.relative('.', targetPath), anchor };
    }),
);

const PUBLISHED = published();

/** Files that a clone has (or will have, once they are added), and the folders that they are in. */
function published(): Set<string> {
  const files = listWorkingTreeFiles();
  const parents = files.flatMap((file) => {
    const words = path.dirname(file).split('/');
    return words.map((_, index) => words.slice(0, index + 1).join('/'));
  });
  return new Set([...files, ...parents]);
}

describe('links of the documentation', () => {
  it('are found', () => {
    const linking = new Set(LINKS.map(({ page }) => page));
    expect([...linking]).toEqual(expect.arrayContaining(['README.md', 'docs/reference/rules.md']));
  });

  it.each(pages())('%s uses only the link and image syntax that this test checks', (page) => {
    const unchecked =
      /\][ \n]?\[[^\]\n]*\]|^ {0,3}\[[^\]\n]+\]:[^\n]*|<\/?[a-z][a-z\d]*(?:\s[^>]*)?>/gim;
    expect(proseOf(readPage(page)).flatMap((text) => text.match(unchecked) ?? [])).toEqual([]);
  });

  it.each(LINKS)('$page: $target exists', ({ targetPath, anchor }) => {
    expect(PUBLISHED).toContain(targetPath);
    if (anchor !== undefined) expect(anchorsOf(readPage(targetPath))).toContain(anchor);
  });

  it('reference every picture', () => {
    const pictures = [...PUBLISHED].filter((file) => /^docs\/pictures\/.*\.\w+$/.test(file));
    const linked = new Set(LINKS.map(({ targetPath }) => targetPath));
    expect(pictures.filter((file) => !linked.has(file))).toEqual([]);
  });
});

/** Matches a page of the manual with its optional anchor. The program's own links start below docs/. */
const MANUAL_LINK = /(?:docs\/|(?<=['`])(?=(?:guides|reference)\/))([\w/-]+\.md)(?:#([\w-]+))?/g;

it('messages, scripts, manifests, the chart and the examples name only existing pages and headings', () => {
  const files = [...PUBLISHED].filter(
    (file) =>
      /^(?:src|scripts|deploy|examples|schemas)\/.*\.\w+$/.test(file) && !/\.md$/.test(file),
  );
  const links = files.flatMap((file) => [...readFileSync(file, 'utf8').matchAll(MANUAL_LINK)]);
  expect(links.map(([link]) => link)).toEqual(
    expect.arrayContaining(['reference/doctor.md#checks', 'docs/reference/permissions.md']),
  );
  for (const [link, page, anchor] of links) {
    expect(PUBLISHED, link).toContain(`docs/${page}`);
    if (anchor !== undefined) expect(anchorsOf(readPage(`docs/${page}`)), link).toContain(anchor);
  }
});

it('the help of each rule, which SARIF includes, links only to existing pages and headings', () => {
  const help = Object.values(RULE_TEXTS).map(({ markdown }) => markdown);
  const links = help.flatMap((text) => [...text.matchAll(MANUAL_LINK)]);
  expect(links).not.toEqual([]);
  for (const [link, page, anchor] of links) {
    const anchors = anchorsOf(readPage(`docs/${page}`));
    if (anchor !== undefined) expect(anchors, link).toContain(anchor);
  }
});

it('the index of the manual links to every page', () => {
  const linked = LINKS.filter(({ page }) => page === 'docs/README.md').map(
    (link) => link.targetPath,
  );
  const manualPages = pages().filter(
    (page) => page.startsWith('docs/') && page !== 'docs/README.md',
  );
  expect(manualPages.filter((page) => !linked.includes(page))).toEqual([]);
});

it('the project takes its own address only from package.json', () => {
  const files = [...PUBLISHED].filter((file) =>
    /^(?:src|scripts|docs|deploy|examples)\/.*\.\w+$|^\w+\.md$/.test(file),
  );
  const ownAddress = /github(?:usercontent)?\.com\/flannel-bigip|users\.noreply/;
  expect(files.filter((file) => ownAddress.test(readFileSync(file, 'utf8')))).toEqual([]);
});
