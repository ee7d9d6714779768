import { cpSync } from 'node:fs';
import { expect, it } from 'vitest';
import { callsIn } from '../../main/docs/command-lines.ts';
import { readPage } from '../../main/docs/markdown.ts';
import { runWithPromptsInProcess } from '../../support/cli/built-cli.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import type { PromptResponse } from '../../support/cli/prompts.ts';

const RESPONSES_BY_COMMAND: Readonly<Record<string, readonly PromptResponse[]>> = {
  apply: [['Apply these changes?', 'y\r']],
};

it("the README's flannel example runs in order and leaves no drift", async () => {
  const scripts = readPage('README.md')
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? [block.text] : []));
  const script = scripts.find((text) => text.includes('examples/quick-start')) ?? '';
  const folder = temporaryFolder();
  cpSync(/^cp -r (\S+)/m.exec(script)?.[1] ?? '', folder, { recursive: true });

  const results = [];
  for (const args of [...callsIn(script), ['diff']]) {
    const command = args.join(' ');
    const { code } = await runWithPromptsInProcess(
      args,
      folder,
      RESPONSES_BY_COMMAND[command] ?? [],
    );
    results.push([command, code]);
  }
  expect(results).toEqual([
    ['validate', 3],
    ['validate --fix', 0],
    ['apply', 0],
    ['list', 0],
    ['diff', 0],
  ]);
});
