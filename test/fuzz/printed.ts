import { expect } from 'vitest';
import {
  explainMissingMap,
  formatAddressMaps,
} from '../../src/commands/list/output/address-map.ts';
import { formatListChangesAsJsonLines } from '../../src/commands/list/output/lease-events.ts';
import { formatLeaseList, leaseListToJson } from '../../src/commands/list/output/leases.ts';
import { diffLeaseListings } from '../../src/commands/list/pure/list-changes.ts';
import { REPORT_FORMATTERS } from '../../src/commands/validate/output/index.ts';
import type { DecodedSnapshot } from '../../src/core/flannel/snapshot.ts';
import type { Plan } from '../../src/core/model/change.ts';
import type { Site } from '../../src/core/site/site.ts';
import type { checkDocument } from '../../src/core/validate/document.ts';
import { formatJson } from '../../src/io/output/formats/json-yaml.ts';
import { formatYaml } from '../../src/io/output/formats/yaml.ts';
import { runReportToJson } from '../../src/io/output/plan/plan-json.ts';
import { formatPlan } from '../../src/io/output/plan/plan-text.ts';
import { detectStyle } from '../../src/io/output/terminal/style.ts';
import { buildEtcdOnlyState, listEtcdLeases } from '../unit/snapshots.ts';

/** Without colour: every control character in the output comes from outside. */
const STYLE = { ...detectStyle({}, { LANG: 'C.UTF-8' }), formatAdvice: String };

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what must not be printed
const RAW = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/;

/** Holds that a text can be printed: of all control characters it has only line breaks. */
export function expectPrintable(text: string): void {
  const raw = RAW.exec(text);
  if (raw !== null) {
    expect.fail(`${JSON.stringify(text.slice(Math.max(raw.index - 60, 0), raw.index + 20))}`);
  }
}

type Checked = ReturnType<typeof checkDocument>;

/** Every report of `validate` on one file. SARIF and JSON must also be readable again. */
export async function printReports(
  { kind, findings, ignored, lines }: Checked,
  file: string,
): Promise<void> {
  const files = [{ file, path: file, kind, findings, ignored, lines }];
  const validation = { files, notices: [], fixed: 0, fixable: 0, skipped: 0 };
  for (const [format, report] of Object.entries(REPORT_FORMATTERS)) {
    const text = await report(validation, STYLE);
    expectPrintable(text);
    if (format === 'json' || format === 'sarif') JSON.parse(text);
  }
}

/** `list` in all of its forms. */
export function printList(live: DecodedSnapshot, site: Site | null): void {
  const { leases, keys } = listEtcdLeases(live, site);
  const listOptions = { wide: true, ttl: true, emptyMessage: `under ${live.snapshot.prefix}` };
  expectPrintable(formatLeaseList(leases, listOptions, STYLE));
  expectPrintable(
    formatAddressMaps(buildEtcdOnlyState(live), site, STYLE) ?? explainMissingMap(keys, 'etcd'),
  );
  expectPrintable(formatJson(leaseListToJson(leases), 2));
  expectPrintable(formatYaml(leaseListToJson(leases)));
  expectPrintable(formatListChangesAsJsonLines(diffLeaseListings(null, { keys, leases }), String));
}

/** A plan in all of its forms. */
export function printPlan(plan: Plan, keys: DecodedSnapshot): void {
  const live = buildEtcdOnlyState(keys);
  const report = {
    outcome: 'differs',
    site: 'site',
    observed: live,
    plan,
    written: [],
    backups: [],
  } as const;
  expectPrintable(formatPlan(plan, live, { site: 'site', confirmation: 'site' }, STYLE));
  expectPrintable(formatJson(runReportToJson(report), 2));
  expectPrintable(formatYaml(runReportToJson(report)));
}
