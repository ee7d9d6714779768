import { formatFindingLines } from '../../../io/output/plan/plan-text.ts';
import { type AdviceStyle, escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { formatSecondsAsDuration, pluralize } from '../../../util/wording.ts';
import type { ListedLease } from '../pure/lease-list.ts';
import type { RoutedLease } from '../pure/node-routes.ts';
import { formatNextHopCell, formatRouteStateCell } from './route-cells.ts';

type Column = readonly [
  title: string,
  formatCell: (lease: RoutedLease, isTerminal: boolean) => string,
];

const COLUMNS: readonly Column[] = [
  ['SUBNET', formatSubnets],
  ['PUBLIC IP', (lease) => formatDualStack(lease, lease.publicIP, lease.publicIPv6)],
  ['BACKEND', (lease) => valueOrDash(lease.backendType)],
  ['VTEP MAC', (lease) => formatDualStack(lease, lease.vtepMAC, lease.vtepMACv6)],
  ['VNI', (lease) => valueOrDash(lease.vni)],
  ['EXPIRES', formatExpiry],
  ['KIND', (lease) => lease.kind],
  ['NAME', (lease) => valueOrDash(lease.name ?? lease.node)],
  ['IN RANGE', (lease) => formatBoolean(lease.inAllocationRange, 'no')],
  ['PROBLEMS', ({ problems }) => problems.map(({ rule }) => rule).join(', ') || '-'],
];

const TTL_COLUMN: Column = [
  'TTL',
  ({ ttl }) => (ttl === null ? '-' : formatSecondsAsDuration(ttl)),
];
const ETCD_KEY_COLUMN: Column = ['KEY', ({ key }) => key];

/** The columns for static routes come last, because scripts rely on the positions of the other columns. */
const ROUTE_COLUMNS: readonly Column[] = [
  ['NEXT HOP', formatNextHopCell],
  ['ROUTE', formatRouteStateCell],
];

const FLANNEL_COLUMNS = ['BACKEND', 'VTEP MAC', 'VNI', 'EXPIRES', 'IN RANGE'];

/** A narrow terminal omits these columns, in this order. `IN RANGE` stays, because it shows that no node can get a BIG-IP's subnet. */
const OPTIONAL_COLUMNS = ['BACKEND', 'VNI', 'KIND', 'VTEP MAC', 'EXPIRES'];

const LEASE_KIND_NOUNS = [
  ['node', 'node'],
  ['bigip', 'BIG-IP'],
  ['reservation', 'reservation'],
  ['unreadable', 'unreadable lease'],
] as const;

/** Returns the header of the lease table, and a function that converts a lease to a matching row. */
export function selectLeaseColumns(options: {
  readonly wide?: boolean;
  readonly ttl?: boolean;
  readonly isNarrow?: boolean;
  readonly hasRoutes?: boolean;
  readonly isTerminal: boolean;
}) {
  const columns = COLUMNS.filter(
    ([title]) => !(options.isNarrow && FLANNEL_COLUMNS.includes(title)),
  );
  if (options.wide || options.ttl) columns.push(TTL_COLUMN);
  if (options.wide) columns.push(ETCD_KEY_COLUMN);
  if (options.hasRoutes) columns.push(...ROUTE_COLUMNS);

  const cellFormatters = columns.map(([, formatCell]) => formatCell);
  return {
    header: columns.map(([title]) => title),
    row: (lease: RoutedLease) =>
      cellFormatters.map((formatCell) => formatCell(lease, options.isTerminal)),
  };
}

/** Formats the subnets of a lease. For an unreadable lease, returns the end of its etcd key instead. */
function formatSubnets(lease: ListedLease): string {
  if (lease.kind !== 'unreadable') return formatDualStack(lease, lease.subnet, lease.ipv6Subnet);
  const folder = '/subnets/';
  return lease.key.slice(lease.key.indexOf(folder) + folder.length);
}

/** Joins an IPv4 and an IPv6 value. A missing IPv4 value is shown as a dash, unless the lease is IPv6-only. */
function formatDualStack(
  { subnet }: ListedLease,
  ipv4: string | null,
  ipv6: string | null,
): string {
  if (ipv6 === null) return valueOrDash(ipv4);
  return ipv4 === null && subnet === null ? ipv6 : `${valueOrDash(ipv4)} ${ipv6}`;
}

export function valueOrDash(value: string | number | null | undefined): string {
  return String(value ?? '-');
}

/** Outside a terminal, the cell remains `yes`, because scripts match that word and split the rows at spaces. */
function formatExpiry({ expires }: ListedLease, isTerminal: boolean): string {
  return expires && isTerminal ? 'after TTL' : formatBoolean(expires, 'never');
}

function formatBoolean(value: boolean | null, falseText: string): string {
  if (value === null) return '-';
  return value ? 'yes' : falseText;
}

/**
 * Formats the lease table of `list`, followed by the findings for those leases.
 *
 * @param options `emptyMessage` is printed if there are no leases
 */
export function formatLeaseList(
  leases: readonly RoutedLease[],
  options: { readonly wide: boolean; readonly ttl: boolean; readonly emptyMessage: string },
  style: AdviceStyle,
): string {
  const { wide, emptyMessage } = options;
  if (leases.length === 0) return wrapLine(escapeUnprintable(emptyMessage), style, 2);

  // For CNI plugins other than flannel, columns such as BACKEND and VNI would be empty, so they are omitted.
  const hasNoFlannelData = leases.every(
    ({ node, backendType, expires }) => node !== null && backendType === null && expires === null,
  );
  const { header, row } = selectLeaseColumns({
    ...options,
    isNarrow: hasNoFlannelData && !wide,
    hasRoutes: leases.some(({ routes }) => routes !== undefined),
    isTerminal: style.width !== null,
  });
  const hasNames = leases.some(({ name, node }) => (name ?? node) !== null);
  const identifyingColumns = hasNames ? ['SUBNET', 'NAME'] : ['SUBNET'];
  // With `-o wide`, no column is omitted or truncated, however narrow the terminal is.
  const priorities = wide
    ? { keys: header }
    : { keys: identifyingColumns, spare: OPTIONAL_COLUMNS };
  const table = formatTable(header, leases.map(row), style, priorities);

  const findings = leases.flatMap((lease) => lease.problems);
  const findingLines = findings.length > 0 ? ['', ...formatFindingLines(findings, style)] : [];
  // The summary is only printed on a terminal, because scripts count the lines of the output.
  const summaryLines =
    style.width === null ? [] : ['', wrapLine(formatSummary(leases, !hasNoFlannelData), style, 2)];
  return [table, ...findingLines, ...summaryLines].join('\n');
}

/** @param isFlannel false for other CNI plugins, which have no leases */
function formatSummary(leases: readonly ListedLease[], isFlannel: boolean): string {
  const countsByKind = LEASE_KIND_NOUNS.flatMap(([kind, noun]) => {
    const count = leases.filter((lease) => lease.kind === kind).length;
    return count === 0 ? [] : [pluralize(count, noun)];
  });
  const total = isFlannel ? `${pluralize(leases.length, 'lease')}: ` : '';
  const summary = `${total}${countsByKind.join(', ')}`;
  const problemCount = leases.filter(({ problems }) => problems.length > 0).length;
  return problemCount === 0 ? summary : `${summary} (${problemCount} with problems)`;
}

/** Builds the output of `list -o json` and `-o yaml`. */
export function leaseListToJson(leases: readonly RoutedLease[]): unknown {
  return leases.map(listedLeaseToJson);
}

export function listedLeaseToJson(lease: RoutedLease): unknown {
  return {
    ...lease,
    problems: lease.problems.map(({ rule, severity, message, object, fix }) => ({
      rule,
      severity,
      message,
      key: object ?? null,
      fix: fix ?? null,
    })),
  };
}
