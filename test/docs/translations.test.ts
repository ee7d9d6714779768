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
    'docs/guides/ci-and-rollback.md',
  ].flatMap(listCommands);
  const chineseCommands = listCommands('docs/zh/quick-start.md');
  expect(chineseCommands).toEqual(expect.arrayContaining(['validate --fix', 'apply', 'doctor']));
  expect(chineseCommands.filter((command) => !englishCommands.includes(command))).toEqual([]);
});
