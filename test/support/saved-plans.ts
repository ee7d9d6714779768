import { readFileSync, writeFileSync } from 'node:fs';
import { fingerprintValue } from '../../src/engine/saved-plans/fingerprint.ts';

/** Turns a plan that was saved with `--only` into the plan that release 0.17 saved if it had no access to the other targets. */
export function removeOnlyFromSavedPlan(file: string): void {
  const { checksum: _, ...plan } = JSON.parse(readFileSync(file, 'utf8'));
  plan.flags.only = null;
  writeFileSync(file, JSON.stringify({ ...plan, checksum: fingerprintValue(plan) }));
}
