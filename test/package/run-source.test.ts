import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('scripts/run-source.ts runs a command from the source, and exits with its status', async () => {
  const validate = (file: string) =>
    promisify(execFile)(process.execPath, ['scripts/run-source.ts', 'validate', file]);

  const { stdout } = await validate('examples/site.yaml');
  expect(stdout).toContain('1 file checked, all valid');
  await expect(validate('examples/invalid/misspelt-key.yaml')).rejects.toMatchObject({ code: 3 });
});
