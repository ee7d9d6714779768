import { type Advice, advise } from '../core/model/advice.ts';
import { formatRemainingSteps } from '../io/output/plan/remaining-steps.ts';
import { type Runtime, writeLine } from '../io/output/runtime.ts';
import { hasScrolledAway } from '../io/output/terminal/scrolling.ts';
import { detectAdviceStyle } from '../io/output/terminal/style.ts';
import { writeAdvice, writeWrapped } from '../io/output/terminal/write-wrapped.ts';

/** Prints the result of a run and what follows it, and knows whether that result is still on the screen. With JSON, it prints only advice. */
export class ResultPrinter {
  readonly runtime: Runtime;
  readonly isJson: boolean;
  readonly #printedTexts: string[] = [];
  #hasPrintedSteps = false;

  constructor(runtime: Runtime, isJson: boolean) {
    this.runtime = runtime;
    this.isJson = isJson;
  }

  /** Counts a result that the last row of the plan has already stated. */
  recordResultInPlan(text: string): void {
    this.#printedTexts.push(text);
  }

  printMessage(text: string): void {
    if (this.isJson) return;
    this.#printedTexts.push(text);
    writeWrapped(this.runtime.stdout, text, this.runtime.env);
  }

  printNumberedSteps(steps: readonly Advice[]): void {
    if (steps.length === 0 || this.isJson) return;
    const style = detectAdviceStyle(this.runtime.stdout, this.runtime);
    const text = `\n${formatRemainingSteps(steps, style)}`;
    this.#printedTexts.push(text);
    this.#hasPrintedSteps = true;
    writeLine(this.runtime.stdout, text);
  }

  /** Prints advice, unless numbered steps were printed, which already contain it. With JSON, it goes to standard error. */
  printUnlessInSteps(advice: Advice): void {
    if (this.#hasPrintedSteps) return;
    const { stdout, stderr } = this.runtime;
    writeAdvice(this.isJson ? stderr : stdout, advise`\n${advice}`, this.runtime);
    this.#hasPrintedSteps = true;
  }

  printRollback(lines: readonly string[]): void {
    // On a full screen, the closing row needs the room of the empty line after the steps.
    if (this.#hasPrintedSteps && !this.isResultOffScreen(['', ...lines])) this.printMessage('');
    for (const line of lines) this.printMessage(line);
  }

  isResultOffScreen(upcomingTexts: readonly string[] = []): boolean {
    const { stdout, env } = this.runtime;
    return hasScrolledAway([...this.#printedTexts, ...upcomingTexts], stdout, env);
  }
}
