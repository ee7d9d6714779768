import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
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
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', args, { encoding: 'utf8' }).split('\0').filter(existsSync);
  const parents = files.flatMap((file) => {
    const words = path.dirname(file).split('/');
    return words.map((_, index) => words.slice(0, index + 1).join('/'));
  });
  return new Set([...files, ...parents]);
}

describe('links of the documentation', () => {
  it('are found', () => {
    const linking = new Set(LINKS.map(({ page }) => page));
    expect([...linking]).toEqual(expect.arrayContaining(['README.md', 'docs/rules.md']));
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

it('the links that the program prints lead to existing headings', () => {
  const sources = [...PUBLISHED].filter((file) => /^src\/.*\.ts$/.test(file));
  const links = sources.flatMap((file) => [
    ...readFileSync(file, 'utf8').matchAll(/'([\w-]+\.md)#([^']+)'/g),
  ]);
  expect(links).not.toEqual([]);
  for (const [, page, anchor] of links)
    expect(anchorsOf(readPage(`docs/${page}`))).toContain(anchor);
});

/** Messages, manifests, examples and charts of released versions point to these places in the manual. */
const RELEASED_LINKS = [
  'continuous-reconciliation.md#alerts',
  'continuous-reconciliation.md#monitor-without-writing',
  'continuous-reconciliation.md#pruning',
  'continuous-reconciliation.md#run-with-helm',
  'continuous-reconciliation.md#what-watch-only-reports',
  'compatibility.md#device-test-suite',
  'installation.md#container-image',
  'openshift.md#return-path',
  'prerequisites.md#kubernetes-permissions-rbac',
  'rules.md#syntax',
  'troubleshooting.md#checks',
];

it.each(RELEASED_LINKS)('the manual keeps %s, to which a release links', (link) => {
  const [page, anchor] = link.split('#');
  expect(anchorsOf(readPage(`docs/${page}`))).toContain(anchor);
});

it('the project takes its own address only from package.json', () => {
  const files = [...PUBLISHED].filter((file) =>
    /^(?:src|scripts|docs|deploy|examples)\/.*\.\w+$|^\w+\.md$/.test(file),
  );
  const ownAddress = /github(?:usercontent)?\.com\/flannel-bigip|users\.noreply/;
  expect(files.filter((file) => ownAddress.test(readFileSync(file, 'utf8')))).toEqual([]);
});
