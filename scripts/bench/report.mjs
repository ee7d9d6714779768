// Prints the results of the benchmarks, and compares each figure with its limit.

export class Report {
  #printLine;
  #missCount = 0;

  constructor(printLine) {
    this.#printLine = printLine;
  }

  /**
   * @param measured the result as text
   * @param check the unrounded `figure`, its `limit`, and the `unit` of both. Without a limit, the result is only printed.
   */
  printResult(title, measured, check) {
    const comparison = check?.limit === undefined ? '' : this.#compare(check);
    this.#printLine(`${title.padEnd(40)}  ${measured.padEnd(44)}  ${comparison}`.trimEnd());
  }

  /** @param description follows the ratio, and says what the figure was divided by */
  printRatio(title, ratio, description, limit) {
    const check = { figure: ratio, limit, unit: 'x' };
    this.printResult(title, `${ratio.toFixed(2)} x ${description}`, check);
  }

  /** Counts a benchmark that could not run as one miss, because its figures are missing. */
  printSkipped(reason) {
    this.#missCount += 1;
    this.#printLine(`MISS (not measured): ${reason}`);
  }

  printMissCount() {
    this.#printLine(`Misses: ${this.#missCount}`);
  }

  get exitCode() {
    return this.#missCount > 0 ? 1 : 0;
  }

  #compare({ figure, limit, unit }) {
    const bound = `at most ${limit} ${unit}`;
    const isMeasured = Number.isFinite(figure);
    if (isMeasured && figure <= limit) return bound;

    this.#missCount += 1;
    // The result's text is rounded, so a narrow miss can look equal to its limit.
    const detail = isMeasured ? `${Number(figure.toFixed(3))} ${unit}` : 'not measured';
    return `${bound}  MISS (${detail})`;
  }
}
