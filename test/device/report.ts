/** Formats the results as a Markdown table that is safe to paste into a public issue. */
import type { Assumption, Verdict } from './assumption.ts';
import type { Target } from './target.ts';

type ReportRow = Pick<Assumption, 'id' | 'statement'> & Verdict;

export interface Report {
  readonly target: Target;
  readonly tmosVersion: string;
  readonly rows: readonly ReportRow[];
  /** Why the run ended early, and what happened in the cleanup. */
  readonly notes: readonly string[];
}

const MASK = '[redacted]';
/** This leaves room to name every request that a role may not send. */
const MAX_DETAIL_LENGTH = 1_500;

const TOKEN = /\b[A-Z0-9]{26}\b/g;
const IPV4_ADDRESS = /\b\d{1,3}(\.\d{1,3}){3}\b/g;
/** Matches IPv6 addresses, and also MAC addresses and fingerprints. */
const IPV6_ADDRESS = /(?<![\w:])[\da-f]{0,4}(:[\da-f]{0,4}){2,}(?![\w:])/gi;
const DOCUMENTATION_ADDRESS = /^(192\.0\.2\.|198\.51\.100\.|203\.0\.113\.|2001:db8:)/;

/** Removes credentials, the BIG-IP's names, and every address that is not the suite's own. */
export function redactForReport(text: string, { access, hostname }: Target): string {
  const url = new URL(access.url);
  const hostnames = [hostname, url.hostname.replace(/^\[|\]$/g, '')];
  // A BIG-IP also refers to itself by the first label of its hostname.
  const shortNames = hostnames.map((name) => /^[a-z][^.:]*/i.exec(name)?.[0] ?? name);
  const names = [url.host, ...hostnames, ...shortNames, access.user];
  const namePattern = new RegExp(`(?<!\\w)(${names.map(RegExp.escape).join('|')})(?!\\w)`, 'gi');
  const maskAddress = (address: string) => (DOCUMENTATION_ADDRESS.test(address) ? address : MASK);

  return text
    .replaceAll(access.password, MASK)
    .replace(namePattern, MASK)
    .replace(TOKEN, MASK)
    .replace(IPV4_ADDRESS, maskAddress)
    .replace(IPV6_ADDRESS, maskAddress);
}

export function formatResult({ result, isHarmless }: Verdict): string {
  return isHarmless ? `${result} (harmless)` : result;
}

export function formatReport({ target, tmosVersion, rows, notes }: Report): string {
  const sanitize = (text: string) => {
    const line = redactForReport(text, target).replace(/\s+/g, ' ').trim();
    return line.length > MAX_DETAIL_LENGTH ? `${line.slice(0, MAX_DETAIL_LENGTH)}...` : line;
  };
  const formatRow = (row: ReportRow) =>
    `| ${row.id} | ${row.statement} | ${formatResult(row)} | ${sanitize(row.detail).replaceAll('|', '\\|')} |`;
  const totals = (['confirmed', 'refuted', 'not testable'] as const).map(
    (result) => `${rows.filter((row) => row.result === result).length} ${result}`,
  );
  const harmlessCount = rows.filter(({ isHarmless }) => isHarmless).length;
  if (harmlessCount > 0) totals[1] += ` (${harmlessCount} harmless)`;
  const summary = target.isSimulator
    ? `Simulator only: ${totals.join(', ')}. This run confirms nothing about real devices.`
    : `BIG-IP ${tmosVersion}: ${totals.join(', ')}.`;

  return [
    `Results for ${target.isSimulator ? 'the simulator (not a real BIG-IP)' : 'a standalone BIG-IP'}:`,
    '',
    '| ID | Assumption | Result | Details |',
    '|---|---|---|---|',
    ...rows.map(formatRow),
    '',
    ...notes.map(sanitize),
    summary,
  ].join('\n');
}
