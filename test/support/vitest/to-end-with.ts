import { expect } from 'vitest';

/** The exact text, a pattern that it must match, or a list of parts that it must contain. */
type ExpectedText = string | RegExp | readonly unknown[];

/** The outputs of a command. `screen` is the output in a terminal. */
type OutputName = 'stdout' | 'stderr' | 'screen';

declare module 'vitest' {
  interface Matchers<R extends void | Promise<void> = void | Promise<void>, T = unknown> {
    /** Asserts the exit code of a command and, optionally, its output. */
    toEndWith(code: number | null, expectedOutput?: Partial<Record<OutputName, ExpectedText>>): R;
  }
}

type Fields = Readonly<Record<string, unknown>>;

expect.extend({
  toEndWith({ signal: _, ...result }: Fields, code: number | null, expectedOutput: Fields = {}) {
    const matches = (text: unknown, expected: unknown): boolean => {
      if (Array.isArray(expected))
        return expected.every((piece) => matches(text, toSubstringMatcher(piece)));
      return expected instanceof RegExp ? expected.test(String(text)) : this.equals(text, expected);
    };
    const toSubstringMatcher = (piece: unknown) =>
      typeof piece === 'string' ? expect.stringContaining(piece) : piece;
    const mismatches = Object.entries({ code, ...expectedOutput }).filter(
      ([name, expected]) => !matches(result[name], expected),
    );
    const names = mismatches.map(([name]) => name);
    return {
      pass: mismatches.length === 0,
      message: () => {
        const resultLines = Object.entries(result).map(
          ([name, value]) =>
            `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`,
        );
        return [`the command ended with another ${names.join(' and ')}`, ...resultLines].join('\n');
      },
      actual: Object.fromEntries(names.map((name) => [name, result[name]])),
      expected: Object.fromEntries(mismatches),
    };
  },
});
