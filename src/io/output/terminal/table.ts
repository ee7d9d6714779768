import { escapeUnprintable, type Style } from './style.ts';
import { chooseEllipsis, displayWidth, truncateToWidth, wrapAfterLabel } from './width.ts';

type Rows = readonly (readonly string[])[];

/** Determines which columns are truncated or omitted on a narrow terminal. Columns are identified by their titles. */
interface ColumnPriorities {
  /** These columns identify a row, and are never truncated or omitted. The default is the first column. */
  readonly keys?: readonly string[];
  /** A narrow terminal may omit the columns with these titles, in this order. */
  readonly spare?: readonly string[];
}

/** A truncated cell is at least as wide as a MAC address, because a partial address is useless. */
const MIN_TRUNCATED_WIDTH = 17;
const COLUMN_GAP = 2;

/**
 * Formats a table. If the terminal is too narrow, empty columns are omitted first, then optional
 * ones, and then the widest cells are truncated. As a last resort, each row is printed vertically.
 */
export function formatTable(
  header: readonly string[],
  rows: Rows,
  style: Style,
  priorities: ColumnPriorities = {},
): string {
  if (!style.width || rows.length === 0) return formatHorizontally([header, ...rows], style);
  return fitToTerminal([header, ...rows], style, style.width, priorities);
}

function fitToTerminal(
  headerAndRows: Rows,
  style: Style,
  terminalWidth: number,
  { keys, spare = [] }: ColumnPriorities,
): string {
  const rows = headerAndRows.map((row) => row.map(escapeUnprintable));
  const header = rows[0] ?? [];
  const fullWidths: number[] = [];
  for (const row of rows) widenColumns(fullWidths, row);

  const isKey = (column: number) => keys?.includes(header[column] ?? '') ?? column === 0;
  const isEmpty = (column: number) =>
    !isKey(column) && rows.slice(1).every((row) => row[column] === '-' || row[column] === '');
  const fits = (columns: readonly number[], widths: readonly number[]) =>
    columns.reduce((sum, column) => sum + (widths[column] ?? 0) + COLUMN_GAP, -COLUMN_GAP) <=
    terminalWidth;

  // Omit columns until the table fits.
  const allColumns = [...header.keys()];
  const emptyColumns = allColumns.filter(isEmpty);
  let columns = allColumns;
  for (const candidate of [...emptyColumns, ...spare.map((title) => header.indexOf(title))]) {
    if (fits(columns, fullWidths)) break;
    columns = columns.filter((column) => column !== candidate);
  }

  // Reduce the maximum cell width until the table fits.
  const capWidths = (cap: number) =>
    fullWidths.map((width, column) => (isKey(column) ? width : Math.min(width, cap)));
  let maxCellWidth = Math.max(terminalWidth, MIN_TRUNCATED_WIDTH);
  while (maxCellWidth > MIN_TRUNCATED_WIDTH && !fits(columns, capWidths(maxCellWidth)))
    maxCellWidth -= 1;
  const cappedWidths = capWidths(maxCellWidth);

  if (!fits(columns, cappedWidths)) {
    const filledColumns = allColumns.filter((column) => !emptyColumns.includes(column));
    const filledRows = rows.map((row) => filledColumns.map((column) => row[column] ?? ''));
    return formatVertically(filledRows, style);
  }
  const ellipsis = chooseEllipsis(style);
  const truncatedRows = rows.map((row) =>
    columns.map((column) =>
      truncateToWidth(cappedWidths[column] ?? 0, row[column] ?? '', ellipsis),
    ),
  );
  return formatHorizontally(truncatedRows, style);
}

function formatHorizontally(headerAndRows: Rows, { colour }: Style): string {
  const [headerLine = '', ...lines] = formatTableRows(headerAndRows, []);
  return [colour.bold(headerLine), ...lines].join('\n');
}

/** Formats each row as a paragraph, with one line for each column title and its value. */
function formatVertically([header = [], ...rows]: Rows, style: Style): string {
  const labelWidth = Math.max(...header.map(displayWidth)) + COLUMN_GAP;
  const labels = header.map(
    (title) => style.colour.bold(title) + ' '.repeat(labelWidth - displayWidth(title)),
  );
  const paragraphs = rows.map((row) =>
    row.map((cell, column) => wrapAfterLabel(labels[column] ?? '', cell, style)).join('\n'),
  );
  return paragraphs.join('\n\n');
}

/**
 * Pads the cells so that they line up in columns, and returns a line for each row.
 *
 * @param widths the minimum column widths; updated in place, so that later calls stay aligned
 */
export function formatTableRows(rows: Rows, widths: number[]): string[] {
  const escapedRows = rows.map((row) => row.map(escapeUnprintable));
  for (const row of escapedRows) widenColumns(widths, row);

  const padCell = (cell: string, column: number) =>
    cell.padEnd((widths[column] ?? 0) + cell.length - displayWidth(cell));
  return escapedRows.map((row) => row.map(padCell).join(' '.repeat(COLUMN_GAP)).trimEnd());
}

function widenColumns(widths: number[], row: readonly string[]): void {
  row.forEach((cell, column) => {
    widths[column] = Math.max(widths[column] ?? 0, displayWidth(cell));
  });
}
