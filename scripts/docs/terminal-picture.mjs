// Renders coloured terminal output as an SVG that needs no external font or style sheet.
// Terminals set text styles with SGR (Select Graphic Rendition) escape sequences, defined in ECMA-48.
import stringWidth from 'fast-string-width';

/** The terminal width. At this width, a picture fits the text column of a GitHub page. */
export const COLUMNS = 100;

const [RED, GREEN, AMBER] = ['#ff7b72', '#7ee787', '#e3b341'];
const [BLUE, PURPLE, TEAL, GREY] = ['#79c0ff', '#d2a8ff', '#76e3ea', '#8b949e'];

/** Maps SGR parameters, including xterm's 256-colour codes, to colours that are legible on the dark background. */
const COLOURS = {
  ...{ 31: RED, 32: GREEN, 33: AMBER, 34: BLUE, 35: PURPLE, 36: TEAL, 90: GREY },
  ...{ '38;5;160': RED, '38;5;28': GREEN, '38;5;130': AMBER },
  ...{ '38;5;27': BLUE, '38;5;30': TEAL, '38;5;243': GREY },
};
/** Maps the other SGR parameters to the style properties that they change. */
const STYLE_CHANGES = {
  0: { colour: undefined, bold: false, dim: false },
  1: { bold: true },
  2: { dim: true },
  22: { bold: false, dim: false },
  39: { colour: undefined },
};
const CELL_WIDTH = 8.43;
const LINE_HEIGHT = 19;
const MARGIN = 14;
const ESC = String.fromCharCode(27);
const SEQUENCE_OR_TEXT = new RegExp(`${ESC}\\[([\\d;]*)m|([^${ESC}]+)`, 'g');
const GRAPHEME_SEGMENTER = new Intl.Segmenter();

function parseStyleChange(parameter) {
  const change = COLOURS[parameter] ? { colour: COLOURS[parameter] } : STYLE_CHANGES[parameter];
  if (change === undefined) throw new Error(`no look is known for SGR ${parameter}`);
  return change;
}

/** Splits a line into spans of styled text. Updates `currentStyle`, which carries over to the next line. */
function parseSpans(line, currentStyle) {
  const spans = [];
  for (const [, sequence, text] of line.matchAll(SEQUENCE_OR_TEXT)) {
    if (text !== undefined) {
      spans.push({ text, ...currentStyle });
    } else {
      const parameters = sequence.match(/38;5;\d+|\d+/g) ?? ['0'];
      Object.assign(currentStyle, ...parameters.map(parseStyleChange));
    }
  }
  return spans;
}

/**
 * Wraps a line's spans into rows of the terminal's width. Spans are also split between narrow and
 * wide characters, so that each span can be stretched to fit its cells in any font.
 */
function wrapIntoRows(spans) {
  const rows = [[]];
  let column = 0;
  for (const { text, ...style } of spans) {
    let previousWidth;
    for (const { segment } of GRAPHEME_SEGMENTER.segment(text)) {
      const width = stringWidth(segment);
      if (column + width > COLUMNS) {
        rows.push([]);
        column = 0;
        previousWidth = undefined;
      }
      if (width !== previousWidth) rows.at(-1).push({ text: '', ...style });
      rows.at(-1).at(-1).text += segment;
      column += width;
      previousWidth = width;
    }
  }
  return rows;
}

const escapeSvgText = (text) =>
  text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    // SVG viewers collapse ordinary spaces, so use non-breaking ones.
    .replaceAll(' ', '\u00a0');

function renderSpan({ text, colour, bold, dim }, column) {
  if (text.trim() === '') return '';
  const x = (MARGIN + column * CELL_WIDTH).toFixed(1);
  const length = (stringWidth(text) * CELL_WIDTH).toFixed(1);
  const fill = colour ?? (dim ? GREY : undefined);
  const attributes = [fill ? ` fill="${fill}"` : '', bold ? ' font-weight="bold"' : ''].join('');
  return `<tspan x="${x}" textLength="${length}"${attributes}>${escapeSvgText(text)}</tspan>`;
}

function renderRow(spans, rowIndex) {
  let column = 0;
  let content = '';
  for (const span of spans) {
    content += renderSpan(span, column);
    column += stringWidth(span.text);
  }
  return `<text y="${MARGIN + (rowIndex + 0.75) * LINE_HEIGHT}">${content}</text>`;
}

/**
 * Renders terminal output as an SVG document.
 *
 * @param output the terminal output, with LF line endings
 * @param title the text that screen readers announce for the picture
 */
export function renderTerminalSvg(output, title) {
  const currentStyle = {};
  const lines = output.trimEnd().split('\n');
  const rows = lines.flatMap((line) => wrapIntoRows(parseSpans(line, currentStyle)));

  const rowWidths = rows.map((spans) => stringWidth(spans.map((span) => span.text).join('')));
  const width = Math.ceil(Math.max(60, ...rowWidths) * CELL_WIDTH + 2 * MARGIN);
  const height = rows.length * LINE_HEIGHT + 2 * MARGIN;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">
<title>${escapeSvgText(title)}</title>
<rect width="100%" height="100%" rx="8" fill="#0d1117"/>
<g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="14" fill="#e6edf3">
${rows.map(renderRow).join('\n')}
</g>
</svg>
`;
}
