import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { reportError } from '../../../src/cli/report-error.ts';
import { CliError } from '../../../src/core/model/errors.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { runInProcess } from '../../support/cli/in-process.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Returns what is printed for an error. With `columns`, standard error is a terminal. */
async function printError(error: unknown, argv = ['apply'], columns?: number): Promise<string> {
  const stderr = Object.assign(new PassThrough(), { isTTY: columns !== undefined, columns });
  const runtime = { stderr, env: { NO_COLOR: '1' }, clock: new FakeClock(), formatAdvice: String };
  await reportError(error, argv, runtime as unknown as Runtime);
  return String(stderr.read());
}

describe('a fix with several lines', () => {
  it('is printed on several lines, each with its control characters escaped', async () => {
    const error = new CliError('Cannot read a\nb.', { fix: 'Run:\n  first \u001b[2J\n  second\r' });
    expect(await printError(error)).toBe(
      'error: Cannot read a\\u000ab. Run:\n  first \\u001b[2J\n  second\\u000d\n',
    );
  });

  it('does not have its indented commands wrapped at a terminal', async () => {
    const command =
      '  kubectl get nodes,endpointslices --all-namespaces --output json > nodes.json';
    const error = new CliError('Failed.', { fix: `Run:\n${command}` });
    expect(await printError(error, ['apply'], 40)).toBe(`error: Failed. Run:\n${command}\n`);
  });
});

describe('a fatal error under watch --log-format json', () => {
  it.each([
    ['a missing site file', 3, ['watch', '--log-format', 'json']],
    ['an invalid command line', 64, ['watch', '--log-format=json', '--unknown']],
    ['--verbose', 3, ['--verbose', 'watch', '--log-format', 'json']],
  ])('is one log record with %s', async (_, exitCode, args) => {
    const { code, stderr } = await runInProcess(args, { cwd: temporaryFolder() });

    expect(code).toBe(exitCode);
    expect(stderr).toMatch(/^.+\n$/);
    expect(JSON.parse(stderr)).toMatchObject({
      level: 'error',
      time: expect.any(String),
      msg: expect.any(String),
      fix: expect.any(String),
      exitCode,
    });
  });

  it('includes the stack trace of a bug with --verbose', async () => {
    const argv = ['watch', '--log-format', 'json', '--verbose'];
    expect(JSON.parse(await printError(new TypeError('broken'), argv))).toMatchObject({
      msg: expect.stringContaining('TypeError: broken'),
      stack: expect.stringContaining('report-error.test.ts'),
      exitCode: 1,
    });
  });
});
