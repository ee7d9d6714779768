import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { requirePrograms, skipWithout } from '../support/vitest/required-programs.ts';

const NODE = path.basename(process.execPath);
const SKIPPED = { skip: true, meta: { missingPrograms: ['no-such-program'] } };

beforeEach(() => void vi.stubEnv('PATH', path.dirname(process.execPath)));
afterEach(() => vi.unstubAllEnvs());

it('skips tests outside CI only if a required program is missing', () => {
  vi.stubEnv('CI', undefined);
  expect(requirePrograms(NODE)).toEqual({});
  expect(requirePrograms(NODE, 'no-such-program')).toEqual(SKIPPED);
});

it('fails in CI if a required program is missing, but not if an optional one is', () => {
  vi.stubEnv('CI', 'true');
  expect(() => requirePrograms('no-such-program')).toThrow('npm run test:setup -- --all');
  expect(skipWithout('no-such-program')).toEqual(SKIPPED);
});
