import { expect, it } from 'vitest';
import { Report } from '../../scripts/bench/report.mjs';

function printReport(...checks: Parameters<Report['printResult']>[2][]) {
  const lines: string[] = [];
  const report = new Report((line) => lines.push(line.replace(/ +/g, ' ')));
  for (const check of checks) report.printResult('list', 'result', check);
  report.printMissCount();
  return { lines, exitCode: report.exitCode };
}

it.each([0, 9, 16])('passes the figure %d with the limit 16', (figure) => {
  expect(printReport({ figure, limit: 16, unit: 'x' })).toEqual({
    lines: ['list result at most 16 x', 'Misses: 0'],
    exitCode: 0,
  });
});

it('marks each miss, prints their count last, and fails', () => {
  const checks = [1000, 250.04, 90].map((figure) => ({ figure, limit: 250, unit: 'MB' }));
  expect(printReport(...checks)).toEqual({
    lines: [
      'list result at most 250 MB MISS (1000 MB)',
      'list result at most 250 MB MISS (250.04 MB)',
      'list result at most 250 MB',
      'Misses: 2',
    ],
    exitCode: 1,
  });
});

it.each([Number.NaN, undefined, null, -Infinity])('counts the figure %s as a miss', (figure) => {
  expect(printReport({ figure, limit: 3, unit: 'x' })).toEqual({
    lines: ['list result at most 3 x MISS (not measured)', 'Misses: 1'],
    exitCode: 1,
  });
});

it.each([0, Number.NaN])('does not ignore the computed limit %d', (limit) => {
  expect(printReport({ figure: 1, limit, unit: 'requests' }).exitCode).toBe(1);
});

it('only prints a result that has no limit', () => {
  expect(printReport(undefined, { figure: 22, unit: 'x' })).toEqual({
    lines: ['list result', 'list result', 'Misses: 0'],
    exitCode: 0,
  });
});

it('counts a benchmark that could not run as a miss', () => {
  const lines: string[] = [];
  const report = new Report((line) => lines.push(line));
  report.printSkipped('kube-apiserver is missing.');
  report.printMissCount();
  expect(lines).toEqual(['MISS (not measured): kube-apiserver is missing.', 'Misses: 1']);
  expect(report.exitCode).toBe(1);
});
