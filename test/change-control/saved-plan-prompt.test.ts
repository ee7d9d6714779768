import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { bigipStoreJson } from '../support/bigip/site.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const STORE = ['--endpoints', 'file:store.json'];
const APPLY = ['apply', '--plan', 'plan.json', ...STORE];

describe('apply --plan in a terminal, for a plan without risks', () => {
  let cwd: string;
  const hasLease = () =>
    readFileSync(path.join(cwd, 'store.json'), 'utf8').includes('10.244.100.0-24');

  beforeEach(async () => {
    cwd = temporaryFolder({
      'flannel-bigip.yaml': DEFAULT_SITE_YAML,
      'store.json': bigipStoreJson(),
    });
    expect(await runCliFast(['diff', '--save', 'plan.json', ...STORE], { cwd })).toEndWith(2);
  });

  it.each([
    ['y', 0, true],
    ['n', 1, false],
  ])('asks, and follows the response %s', async (response, status, isWritten) => {
    const { code } = await runWithPromptsInProcess(APPLY, cwd, [
      ['Apply these changes?', `${response}\r`],
    ]);
    expect([code, hasLease()]).toEqual([status, isWritten]);
  });

  it.each([
    ['with --yes', ['--yes'], {}],
    ['in CI', [], { CI: 'true' }],
  ])('does not ask %s', async (_, flags, env) => {
    const { code } = await runWithPromptsInProcess([...APPLY, ...flags], cwd, [], { env });
    expect([code, hasLease()]).toEqual([0, true]);
  });
});
