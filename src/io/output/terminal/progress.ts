import type { Writable } from 'node:stream';
import { escapeUnprintable } from '../../../util/printable.ts';

/** Progress is written to standard error, and only if that is a terminal. */
export interface ProgressScreen {
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** A fixed text, or a function that is called for the current text on each redraw. */
type Label = string | (() => string);

/** Work that finishes within this time shows no progress. */
const SHOW_DELAY_MS = 1_000;
const MIN_REDRAW_INTERVAL_MS = 100;
const BAR_WIDTH = 30;

/** The progress line that is currently on the terminal. While it is visible, concurrent tasks do not show their own progress. */
let visibleLine: StatusLine | null = null;

/** The number of open prompts. Progress is hidden while there is one, because it would overwrite the prompt. */
let openPromptCount = 0;

/** Shows the progress of a known number of steps on a single line, which `end` erases. */
export class ProgressBar {
  label: Label;
  readonly total: number;
  readonly #line: StatusLine;
  readonly #timer: NodeJS.Timeout | undefined;
  #completedSteps = 0;

  constructor(screen: ProgressScreen, label: Label, total: number) {
    this.label = label;
    this.total = total;
    this.#line = new StatusLine(screen);
    // The timer makes the bar appear even if the first step takes a long time.
    if (supportsProgress(screen)) {
      this.#timer = setInterval(() => this.update(this.#completedSteps), SHOW_DELAY_MS).unref();
    }
  }

  update(completedSteps: number): void {
    this.#completedSteps = completedSteps;
    this.#line.draw((width) => {
      const count = `${completedSteps} of ${this.total}`;
      const filledWidth = Math.round((completedSteps / Math.max(this.total, 1)) * BAR_WIDTH);
      const bar = `[${'#'.repeat(filledWidth)}${'.'.repeat(BAR_WIDTH - filledWidth)}]`;
      const label = resolveLabel(this.label);
      const lineWithBar = `${label} ${bar} ${count}`;
      return lineWithBar.length <= width ? lineWithBar : `${label} ${count}`;
    });
  }

  end(): void {
    clearInterval(this.#timer);
    this.#line.erase();
  }
}

/** Awaits `work`. If that takes more than a second, shows the label and the elapsed time on the terminal. */
export async function showWhileWaiting<T>(
  screen: ProgressScreen,
  label: Label,
  work: Promise<T>,
): Promise<T> {
  if (!supportsProgress(screen)) return work;

  const startTime = performance.now();
  const line = new StatusLine(screen);
  const timer = setInterval(() => {
    line.draw(
      () => `${resolveLabel(label)} (${Math.floor((performance.now() - startTime) / 1000)} s)`,
    );
  }, SHOW_DELAY_MS);
  timer.unref();
  try {
    return await work;
  } finally {
    clearInterval(timer);
    line.erase();
  }
}

/** Erases the progress line from the terminal, if one is visible. */
export function clearProgress(): void {
  visibleLine?.erase();
}

/** Suppresses all progress output until the prompt has finished. */
export async function withProgressHidden<T>(prompt: () => Promise<T>): Promise<T> {
  clearProgress();
  openPromptCount += 1;
  try {
    return await prompt();
  } finally {
    openPromptCount -= 1;
  }
}

/** A terminal line that is overwritten on each update. */
class StatusLine {
  readonly screen: ProgressScreen;
  readonly #startTime: number;
  #lastDrawTime = Number.NEGATIVE_INFINITY;

  constructor(screen: ProgressScreen) {
    this.screen = screen;
    // The first call to performance.now() is slow, so it is avoided if nothing will be drawn.
    this.#startTime = supportsProgress(screen) ? performance.now() : 0;
  }

  /** @param render returns the text for the available number of columns */
  draw(render: (width: number) => string): void {
    const isOtherLineVisible = visibleLine !== null && visibleLine !== this;
    if (!supportsProgress(this.screen) || openPromptCount > 0 || isOtherLineVisible) return;
    const time = performance.now();
    if (time - this.#startTime < SHOW_DELAY_MS) return;
    if (time - this.#lastDrawTime < MIN_REDRAW_INTERVAL_MS) return;

    this.#lastDrawTime = time;
    visibleLine = this;
    // Text that fills the last column would wrap, and then only its last row could be erased.
    const width = (this.screen.stderr.columns || 80) - 1;
    this.screen.stderr.write(`\r\u001b[K${escapeUnprintable(render(width)).slice(0, width)}`);
  }

  erase(): void {
    if (visibleLine !== this) return;
    visibleLine = null;
    this.#lastDrawTime = Number.NEGATIVE_INFINITY;
    this.screen.stderr.write('\r\u001b[K');
  }
}

function resolveLabel(label: Label): string {
  return typeof label === 'string' ? label : label();
}

function supportsProgress({ stderr, env }: ProgressScreen): boolean {
  return stderr.isTTY === true && env['TERM'] !== 'dumb';
}
