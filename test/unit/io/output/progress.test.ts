import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  ProgressBar,
  showWhileWaiting,
  withProgressHidden,
} from '../../../../src/io/output/terminal/progress.ts';

/** A standard error that keeps what is written, as lines that are drawn over one another. */
function createScreen({ isTTY = true, columns = 100, env = {} } = {}) {
  // Without an encoding, Node.js 26 returns only the first chunk from read().
  const stream = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY, columns });
  const drawn = () => String(stream.read() ?? '').split('\r\u001b[K');
  return { screen: { stderr: stream, env }, drawn };
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance', 'setInterval', 'clearInterval'] });
});
afterEach(() => {
  vi.useRealTimers();
});

describe('the progress of many steps', () => {
  it('appears after a second, redraws at most ten times a second, and is erased', () => {
    const { screen, drawn } = createScreen();
    const progress = new ProgressBar(screen, 'Writing', 50);
    for (let done = 1; done <= 50; done++) {
      progress.update(done);
      vi.advanceTimersByTime(50);
    }
    progress.end();

    const bar = (filled: number, done: number) =>
      `Writing [${'#'.repeat(filled)}${'.'.repeat(30 - filled)}] ${done} of 50`;
    const shown = drawn();
    expect(shown.slice(0, 3)).toEqual(['', bar(12, 20), bar(14, 23)]);
    expect(shown.slice(-2)).toEqual([bar(29, 49), '']);
    expect(shown).toHaveLength(17);
  });

  it.each([
    ['a pipe', { isTTY: false }],
    ['a dumb terminal', { env: { TERM: 'dumb' } }],
  ])('is not shown on %s', (_, options) => {
    const { screen, drawn } = createScreen(options);
    const progress = new ProgressBar(screen, 'Writing', 2);
    vi.advanceTimersByTime(5_000);
    progress.update(1);
    progress.end();

    expect(drawn()).toEqual(['']);
  });

  it.each([
    [70, 'Copying to the other store [##############................] 7 of 15'],
    [60, 'Copying to the other store 7 of 15'],
    [20, 'Copying to the othe'],
  ])('never wraps: %i columns', (columns, line) => {
    const { screen, drawn } = createScreen({ columns });
    const progress = new ProgressBar(screen, 'Copying to the other store', 15);
    progress.update(7);
    vi.advanceTimersByTime(1_000);

    expect(drawn()).toEqual(['', line]);
    progress.end();
  });
});

describe('a wait', () => {
  it('shows the elapsed seconds, and is erased afterwards', async () => {
    const { screen, drawn } = createScreen();
    const { promise, resolve } = Promise.withResolvers<string>();
    let what = 'Waiting';
    const waiting = showWhileWaiting(screen, () => what, promise);
    vi.advanceTimersByTime(1_500);
    what = 'Waiting for AS3';
    vi.advanceTimersByTime(1_000);
    resolve('there');

    expect(await waiting).toBe('there');
    expect(drawn()).toEqual(['', 'Waiting (1 s)', 'Waiting for AS3 (2 s)', '']);
    vi.advanceTimersByTime(5_000);
    expect(drawn()).toEqual(['']);
  });

  it('passes an error on unchanged', async () => {
    const { screen } = createScreen();
    await expect(
      showWhileWaiting(screen, 'Waiting', Promise.reject(new Error('gone'))),
    ).rejects.toThrow('gone');
  });

  it('does not overwrite a prompt or another progress line', async () => {
    const { screen, drawn } = createScreen();
    const [outer, inner, question] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ];
    const waits = [
      showWhileWaiting(screen, 'outer', outer.promise),
      showWhileWaiting(screen, 'inner', inner.promise),
    ];
    const asked = withProgressHidden(() => question.promise);
    vi.advanceTimersByTime(3_000);
    expect(drawn()).toEqual(['']);
    question.resolve();
    await asked;
    vi.advanceTimersByTime(1_000);
    expect(drawn()).toEqual(['', 'outer (4 s)']);
    outer.resolve();
    inner.resolve();
    await Promise.all(waits);
    expect(drawn()).toEqual(['', '']);
  });
});
