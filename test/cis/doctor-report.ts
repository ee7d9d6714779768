import type { CliResult } from '../support/cli/process.ts';

interface JsonReport {
  readonly verdict: { traffic: string; atRisk: boolean; unpublished: number; message: string };
  readonly checks: readonly { id: string; status: string; message: string }[];
  readonly pools: readonly object[];
  readonly publications: readonly { resource: string; state: string; cause: string | null }[];
}

/** Parses the output of `doctor -o json`, and sums up its checks and publications. */
export function parseDoctorReport({ code, stdout, stderr }: CliResult) {
  if (stdout === '') throw new Error(`doctor exited with ${code}: ${stderr}`);
  const report = JSON.parse(stdout) as JsonReport;
  const listCheckIds = (wanted: string) => [
    ...new Set(report.checks.filter(({ status }) => status === wanted).map(({ id }) => id)),
  ];
  const rowsWithCause = report.publications.filter(({ cause }) => cause !== null);
  return {
    ...report,
    code,
    failedIds: listCheckIds('fail'),
    warnedIds: listCheckIds('warn'),
    /** Each entry is `RESOURCE STATE`. A resource has several if its publications differ. */
    states: new Set(report.publications.map(({ resource, state }) => `${resource} ${state}`)),
    causes: Object.fromEntries(rowsWithCause.map(({ resource, cause }) => [resource, cause])),
  };
}
