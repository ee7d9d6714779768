import { expect, it } from 'vitest';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

/** Lists the flannel-bigip commands in the shell blocks of a page. */
function listCommands(page: string): string[] {
  return readPage(page)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []))
    .map((args) => args.join(' '));
}

it('the Chinese quick start uses only commands of the English guides', () => {
  const englishCommands = [
    'README.md',
    'docs/guides/static-routes.md',
    'docs/guides/flannel-etcd.md',
    'docs/guides/flannel-site-file.md',
    'docs/guides/diagnose.md',
    'docs/guides/ci.md',
    'docs/guides/nodes.md',
    'docs/guides/change-a-bigip.md',
  ].flatMap(listCommands);
  const chineseCommands = listCommands('docs/zh/quick-start.md');
  expect(chineseCommands).toEqual(expect.arrayContaining(['validate --fix', 'apply', 'doctor']));
  expect(chineseCommands.filter((command) => !englishCommands.includes(command))).toEqual([]);
});

it('the Chinese quick start creates the tunnel with the tmsh commands of the English guide', () => {
  const readTmshCommands = (page: string, title: string) =>
    readPage(page)
      .find((section) => section.title === title)
      ?.blocks.find(({ kind }) => kind === 'fence')?.text;

  const englishCommands = readTmshCommands('docs/guides/flannel-etcd.md', 'Create the tunnel');
  expect(englishCommands).toContain('create net tunnels tunnel');
  expect(readTmshCommands('docs/zh/quick-start.md', '创建隧道')).toBe(englishCommands);
});
