/** Turns saved plans into those that release 0.17 saved in the same situation. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fingerprintValue } from '../../src/engine/saved-plans/fingerprint.ts';

const LIST_NAMES = ['Replaced', 'flannel-bigip/replaced'];

function rewritePlan(file: string, rewrite: (key: string, value: unknown) => unknown): void {
  const { checksum: _, ...plan } = JSON.parse(readFileSync(file, 'utf8'), rewrite);
  writeFileSync(file, JSON.stringify({ ...plan, checksum: fingerprintValue(plan) }));
}

/** Without `--only`, release 0.17 saved a plan for the targets to which it had access. */
export function removeOnlyFromSavedPlan(file: string): void {
  rewritePlan(file, (key, value) => (key === 'only' ? null : value));
}

export function removeReplacedListFromSavedPlan(file: string): void {
  rewritePlan(file, (key, value) => {
    if (LIST_NAMES.includes(key)) return undefined;
    if (key === 'value') return String(value).replace(/,"Replaced":\[.*\]/, '');
    if (key !== 'fields') return value;
    return (value as { field: string }[]).filter(({ field }) => !LIST_NAMES.includes(field));
  });
}
