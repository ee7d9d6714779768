import { Chalk } from 'chalk';
import type { Runtime } from '../runtime.ts';

export {
  escapeUnprintable,
  escapeUnprintableLines,
  PRINTABLE_ASCII_PATTERN,
} from '../../../util/printable.ts';

type Colours = Readonly<
  Record<'bold' | 'dim' | 'red' | 'yellow' | 'green' | 'cyan' | 'blue', (text: string) => string>
>;

/** The formatting that an output stream supports. */
export interface Style {
  readonly colour: Colours;
  /** The terminal's width in columns. It is null for other streams, where text is never wrapped or truncated. */
  readonly width: number | null;
  /** True if the locale supports non-ASCII characters. */
  readonly unicode: boolean;
}

/** The style for output that contains advice. */
export type AdviceStyle = Style & Pick<Runtime, 'formatAdvice'>;

export function detectAdviceStyle(
  stream: StyleSource,
  { env, formatAdvice }: Runtime,
): AdviceStyle {
  return { ...detectStyle(stream, env), formatAdvice };
}

/** The properties of an output stream that determine its `Style`. */
export interface StyleSource {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** Detects the colours, width and character set to use for a stream. Respects NO_COLOR, FORCE_COLOR, TERM and the locale. */
export function detectStyle(stream: StyleSource, env: Runtime['env']): Style {
  const isTerminal = stream.isTTY === true;
  const forceColor = env['FORCE_COLOR'];
  const isColourForced = forceColor !== undefined && forceColor !== '0' && forceColor !== 'false';
  const usesColour = !env['NO_COLOR'] && (isColourForced || (isTerminal && env['TERM'] !== 'dumb'));
  return {
    colour: usesColour ? choosePalette(env) : new Chalk({ level: 0 }),
    // Some terminals report a width of 0.
    width: isTerminal ? stream.columns || 80 : null,
    unicode: /utf-?8/i.test(env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || ''),
  };
}

/**
 * Prefers the 256-colour palette, because the 16 basic colours depend on the terminal's theme. The
 * background is unknown, so each colour has a WCAG 2 contrast of at least 3.8 on both black and white.
 */
function choosePalette(env: Runtime['env']): Colours {
  const forcedLevel = Number(env['FORCE_COLOR']);
  const supports256Colours =
    /256|direct/.test(env['TERM'] ?? '') || (env['COLORTERM'] ?? '') !== '';
  const uses256Colours = forcedLevel !== 1 && (forcedLevel >= 2 || supports256Colours);
  if (!uses256Colours) return new Chalk({ level: 1 });

  const chalk = new Chalk({ level: 2 });
  return {
    bold: chalk.bold,
    dim: chalk.ansi256(243),
    red: chalk.ansi256(160),
    yellow: chalk.ansi256(130),
    green: chalk.ansi256(28),
    cyan: chalk.ansi256(30),
    blue: chalk.ansi256(27),
  };
}
