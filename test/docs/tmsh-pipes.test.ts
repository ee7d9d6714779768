import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('every tmsh command that the manual sends through ssh has -q, so that tmsh asks nothing', () => {
  const lines = execFileSync('grep', ['-rhE', 'ssh .*tmsh|tmsh .*\\| flannel-bigip', 'docs'], {
    encoding: 'utf8',
  });
  expect(lines).toContain('tmsh -q list');
  expect(lines).not.toMatch(/tmsh (list|show|-c)/);
});
