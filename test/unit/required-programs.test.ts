import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { requireNamespaces } from '../support/network/host.ts';
import { requirePrograms, skipWithout } from '../support/vitest/required-programs.ts';

const NODE = path.basename(process.execPath);
const SKIPPED = { skip: true, meta: { skipReason: 'PATH has no no-such-program' } };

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

it('skips a test that cannot create its namespaces, except in CI', () => {
  vi.stubEnv('PATH', '/no-such-folder');
  vi.stubEnv('CI', undefined);
  expect(requireNamespaces()).toEqual({
    skip: true,
    meta: { skipReason: 'this user cannot create network namespaces' },
  });

  vi.stubEnv('CI', 'true');
  expect(requireNamespaces()).toEqual({});
});
