import { expect, it } from 'vitest';
import { createNormalizer } from '../../scripts/compare/normalize.mjs';

const normalize = createNormalizer({ checkout: '/checkout', version: '0.14.1' });

/** Formats the table of `backup list` for files whose names end with a process ID or with the name of a system. */
function formatBackups(endings: readonly string[], site = 'site-a'): string {
  const files = endings.map((ending) => `/backups/2026-01-02T03-04-05.678Z-${ending}.json`);
  const width = Math.max(...files.map((file) => file.length));
  return [
    `CREATED                   ${'FILE'.padEnd(width)}  SITE    RUN`,
    ...files.map((file) => `2026-01-02T03:04:05.678Z  ${file.padEnd(width)}  ${site}  0123abcd`),
  ].join('\n');
}

it.each(['998', 'nodes', 'bigip-berlin'])(
  'masks the padding that depends on a process ID, beside a backup that ends with %s',
  (ending) => {
    const withShortPid = normalize(formatBackups(['999', ending]));
    expect(normalize(formatBackups(['1000000', ending]))).toBe(withShortPid);
  },
);

it('retains the name of the system, and the column after the file', () => {
  expect(normalize(formatBackups(['nodes'], 'site-b'))).toContain('TIME-nodes.json  site-b');
});

it('retains the spaces after a backup outside the table', () => {
  expect(normalize('Saved 2026-01-02T03-04-05.678Z-9.json   now')).toBe(
    'Saved TIME-PID.json   now',
  );
});
