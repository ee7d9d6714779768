import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BIGIP_OPTION_KEYS } from '../../src/commands/init/pure/options.ts';

it('docs/reference/commands.md lists every key of --bigip', () => {
  const sections = readFileSync('docs/reference/commands.md', 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith('The bigip option\n')) ?? '';
  const keys = [...section.matchAll(/^\| `(\w+)` \|/gm)].map(([, key]) => key);
  expect(keys.toSorted()).toEqual(BIGIP_OPTION_KEYS.toSorted());
});
