import { type AdviceFormatter, renderAdviceIn } from '../../../core/model/advice.ts';
import { formatJson } from '../../../io/output/formats/json-yaml.ts';
import type { Style } from '../../../io/output/terminal/style.ts';
import { formatTableRows } from '../../../io/output/terminal/table.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import type { ListChange } from '../pure/list-changes.ts';
import { listedLeaseToJson, selectLeaseColumns } from './leases.ts';

/** Rows are printed as events arrive, so each column starts wide enough for almost any later value. */
const INITIAL_COLUMN_WIDTHS: Readonly<Record<string, number>> = {
  EVENT: 7,
  SUBNET: 18,
  'PUBLIC IP': 15,
  BACKEND: 7,
  'VTEP MAC': 17,
  VNI: 3,
  EXPIRES: 7,
  KIND: 11,
};

const MIN_WIDTH_FOR_ALL_COLUMNS = 130;

/** Formats changes to leases and to the network config as JSON Lines, with one object for each change. */
export function formatListChangesAsJsonLines(
  changes: readonly ListChange[],
  formatAdvice: AdviceFormatter,
): string {
  const events = changes.map((change) =>
    change.event === 'config'
      ? { event: change.event, config: change.config }
      : { ...change, lease: renderAdviceIn(listedLeaseToJson(change.lease), formatAdvice) },
  );
  return events.map((event) => formatJson(event)).join('\n');
}

/** Returns a function that formats lease changes as table rows for `list --watch`. Only the first call also returns the header. */
export function createListChangeFormatter(
  style: Style,
): (changes: readonly ListChange[]) => string {
  const isNarrow = style.width !== null && style.width < MIN_WIDTH_FOR_ALL_COLUMNS;
  const leaseColumns = selectLeaseColumns({ isNarrow, isTerminal: style.width !== null });
  const header = ['EVENT', ...leaseColumns.header];
  const widths = header.map((title) => INITIAL_COLUMN_WIDTHS[title] ?? 0);

  const buildRow = (change: ListChange) => {
    if (change.event !== 'config') return [change.event, ...leaseColumns.row(change.lease)];
    const networks = change.networks.map(formatSubnet).join(' ') || '-';
    return [change.event, networks, ...leaseColumns.header.slice(1).map(() => '-')];
  };

  let isHeaderPrinted = false;
  return (changes) => {
    const [headerLine = '', ...rows] = formatTableRows([header, ...changes.map(buildRow)], widths);
    const lines = isHeaderPrinted ? rows : [style.colour.bold(headerLine), ...rows];
    isHeaderPrinted = true;
    return lines.join('\n');
  };
}
