import { existsSync } from 'node:fs';
import path from 'node:path';
import type { TestOptions } from 'vitest';
import { findOldEtcd, findOldKubernetes } from '../../../scripts/test/conda-programs.mjs';
import { supportsV2Store } from '../etcd/server.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** Why the test cannot run on this machine. The summary prints it after "skipped because". */
    skipReason?: string;
  }
}

const isOnPath = (program: string) =>
  (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .some((folder) => existsSync(path.join(folder, program)));

const skipIfAnyMissing = (missingPrograms: string[]): TestOptions =>
  missingPrograms.length === 0
    ? {}
    : { skip: true, meta: { skipReason: `PATH has no ${missingPrograms.join(', ')}` } };

/**
 * Returns the options for a test or suite that needs programs which `npm run test:setup` does not
 * install. If one is missing, the tests are skipped, and the summary counts them.
 */
export function skipWithout(...programs: readonly string[]): TestOptions {
  return skipIfAnyMissing(programs.filter((program) => !isOnPath(program)));
}

/** Like `skipWithout`, for tests that need the v2 store, which etcd 3.6 has removed. */
export function skipWithoutV2Store(): TestOptions {
  return skipIfAnyMissing(supportsV2Store() ? [] : ['etcd with a v2 store']);
}

/**
 * Like `skipWithout`, for the programs that `npm run test:setup -- --all` installs from conda-forge.
 *
 * @throws if a program is missing and CI=true, because CI must run these tests
 */
export function requirePrograms(...programs: readonly string[]): TestOptions {
  return forbidSkipInCi(skipWithout(...programs));
}

/** Like `requirePrograms`, for the programs of Kubernetes 1.18, which are not on PATH. */
export function requireOldKubernetes(): TestOptions {
  const skipped = { skip: true, meta: { skipReason: 'Kubernetes 1.18 is not installed' } };
  return forbidSkipInCi(findOldKubernetes() === null ? skipped : {});
}

/** Like `requirePrograms`, for the etcd that can be limited to TLS 1.2, which is not on PATH. */
export function requireOldEtcd(): TestOptions {
  const skipped = { skip: true, meta: { skipReason: 'etcd 3.4.16 is not installed' } };
  return forbidSkipInCi(findOldEtcd() === null ? skipped : {});
}

/**
 * Returns the options for tests that need something from the machine that cannot be installed.
 *
 * @param skipReason what the machine is missing, or null
 * @throws if something is missing and CI=true
 */
export function requireCapability(skipReason: string | null): TestOptions {
  if (skipReason === null) return {};
  if (process.env['CI'] === 'true')
    throw new Error(`Cannot run these tests, because ${skipReason}.`);
  return { skip: true, meta: { skipReason } };
}

function forbidSkipInCi(options: TestOptions): TestOptions {
  if (options.skip && process.env['CI'] === 'true') {
    throw new Error(`${options.meta?.skipReason}. Run: npm run test:setup -- --all`);
  }
  return options;
}
