import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { runCli } from '../cli/process.ts';

/** Defines the tests of `~` without `HOME`. They run on both Node.js and Bun, which look up the account differently. */
export function defineHomeFolderTests(command: readonly string[]): void {
  /** A user namespace gives the process another user ID, and leaves its access to files unchanged. */
  const validateAs = (userId: string) =>
    runCli(['validate', '~/no-such-site.yaml'], {
      command: ['env', '-u', 'HOME', 'unshare', `--map-user=${userId}`, ...command],
    });

  describe('without HOME', () => {
    it("~ is the account's home folder", async () => {
      const account = execFileSync('getent', ['passwd', 'nobody'], { encoding: 'utf8' });
      const [, , userId = '', , , home] = account.split(':');
      expect((await validateAs(userId)).stdout).toContain(`${home}/no-such-site.yaml`);
    });

    it('~ is /root for a user ID without an account, as in the container image', async () => {
      expect((await validateAs('65532')).stdout).toContain('/root/no-such-site.yaml');
    });
  });
}
