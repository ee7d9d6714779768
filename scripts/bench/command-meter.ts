// Measures the duration and the peak memory of commands that exit by themselves.
// A command and its reference run alternately, so that a change in the machine's load affects both.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import type { Report } from './report.mjs';

type CommandLine = readonly [program: string, ...args: string[]];

interface Comparison {
  readonly reference: CommandLine;
  /** The reference's name in the report. The default is its command line. */
  readonly referenceName?: string;
  /** The highest acceptable ratio. Without a limit, the ratio is only printed. */
  readonly limit?: number;
  readonly runs?: number;
  readonly exitCodes?: readonly number[];
}

const DURATION_RUNS = 11;
const MEMORY_RUNS = 5;
/** `diff` exits with status 2 when it finds changes. */
const DEFAULT_EXIT_CODES = [0, 2];

/** Makes Node.js print its memory use at exit. `maxRSS` would include the memory that the benchmark used when it forked the process. */
const PRINT_STATUS_AT_EXIT = `data:text/javascript,import { readFileSync } from 'node:fs';
  process.on('exit', () => process.stderr.write(readFileSync('/proc/self/status')));`;

export const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? Number.NaN;

const formatCommand = ([program, ...args]: CommandLine) =>
  [path.basename(program), ...args].join(' ');

export class CommandMeter {
  readonly #report: Report;
  readonly #cwd: string;

  constructor(report: Report, cwd: string) {
    this.#report = report;
    this.#cwd = cwd;
  }

  /** Runs a command once and returns its duration in milliseconds. */
  measureDuration(command: CommandLine, exitCodes: readonly number[]): number {
    const startTime = performance.now();
    this.#run(command, exitCodes);
    return performance.now() - startTime;
  }

  /** Prints the median duration of `command` as a multiple of that of the reference. */
  printDurationRatio(title: string, command: CommandLine, comparison: Comparison): void {
    const measure = this.measureDuration.bind(this);
    this.#printRatio(title, command, { runs: DURATION_RUNS, ...comparison }, measure, 'ms');
  }

  /** Prints the median peak memory of `command` as a multiple of that of the reference. Both must start with the Node.js binary. */
  printMemoryRatio(title: string, command: CommandLine, comparison: Comparison): void {
    const measure = this.#measurePeakMegabytes.bind(this);
    this.#printRatio(title, command, { runs: MEMORY_RUNS, ...comparison }, measure, 'MB');
  }

  #measurePeakMegabytes([node, ...args]: CommandLine, exitCodes: readonly number[]): number {
    const stderr = this.#run([node, '--import', PRINT_STATUS_AT_EXIT, ...args], exitCodes);
    return Number(/^VmHWM:\s+(\d+)/m.exec(stderr)?.[1]) / 1024;
  }

  #printRatio(
    title: string,
    command: CommandLine,
    comparison: Comparison & { readonly runs: number },
    measure: (command: CommandLine, exitCodes: readonly number[]) => number,
    unit: string,
  ): void {
    const { reference, limit, runs, exitCodes = DEFAULT_EXIT_CODES } = comparison;
    const figures: number[] = [];
    const referenceFigures: number[] = [];
    while (figures.length < runs) {
      figures.push(measure(command, exitCodes));
      referenceFigures.push(measure(reference, exitCodes));
    }

    const figure = median(figures);
    const referenceName = comparison.referenceName ?? formatCommand(reference);
    const description = `${referenceName} (${figure.toFixed(0)} ${unit})`;
    this.#report.printRatio(title, figure / median(referenceFigures), description, limit);
  }

  /** Runs a command, and returns its stderr. Throws if the command exits with an unexpected status. */
  #run([program, ...args]: CommandLine, exitCodes: readonly number[]): string {
    const { status, stderr, error } = spawnSync(program, args, {
      cwd: this.#cwd,
      env: { ...process.env, ETCDCTL_API: '3' },
      encoding: 'utf8',
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    if (status === null || !exitCodes.includes(status))
      throw error ?? new Error(`${program} ${args.join(' ')}: ${stderr}`);
    return stderr;
  }
}
