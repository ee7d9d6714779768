import { describe, expect, it } from 'vitest';
import { CliError, EXIT, formatErrorWithFix } from '../../../../src/core/model/errors.ts';

describe('formatErrorWithFix', () => {
  it.each([
    ['it failed', undefined, 'it failed'],
    ['It failed', 'Try again.', 'It failed. Try again.'],
    ['It failed.', 'Try again.', 'It failed. Try again.'],
    ['Is it etcd?', 'Check --endpoints.', 'Is it etcd? Check --endpoints.'],
    ['It failed.', 'etcd must be running.', 'It failed. etcd must be running.'],
    ['It failed.', 'site.yaml must exist.', 'It failed. site.yaml must exist.'],
  ])('formats the message %j and the fix %j as %j', (message, fix, text) => {
    const problem = new CliError(message, { exit: EXIT.failed, ...(fix ? { fix } : {}) });
    expect(formatErrorWithFix(problem)).toBe(text);
  });
});
