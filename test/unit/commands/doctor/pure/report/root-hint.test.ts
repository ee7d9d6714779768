import { expect, it } from 'vitest';
import { formatChecks } from '../../../../../../src/commands/doctor/output/text-full.ts';
import type { Check } from '../../../../../../src/commands/doctor/pure/check.ts';
import { isSiteFileOptional } from '../../../../../../src/commands/doctor/pure/check-selection.ts';
import { PLAIN } from '../../../../io/output/plain.ts';

const ON_NODE: Check = { id: 'linux-node', status: 'pass', message: 'A node', subjects: [] };
const skip = (id: Check['id'], message: string): Check => ({
  id,
  status: 'skip',
  message,
  subjects: [],
});
const NO_SITE_FILE = skip('packets', 'Requires a site file');
const NOT_ROOT: Check = { ...skip('linux-packet-filter', 'Requires root'), requiresRoot: true };

it.each([
  ['only the site file is missing', [NO_SITE_FILE], '1 not checked'],
  ['the user is not root', [NOT_ROOT], '1 not checked (run doctor as root on a node)'],
  [
    'both apply',
    [NOT_ROOT, NO_SITE_FILE],
    '2 not checked (1 of them can run only as root on a node)',
  ],
])(
  'on a node, the summary recommends root only for checks that need it: %s',
  (_, skipped, ending) => {
    const summary = formatChecks([ON_NODE, ...skipped], PLAIN)
      .split('\n')
      .at(-1);
    expect(summary).toBe(`0 failures, 0 warnings, 1 passed, ${ending}`);
  },
);

it.each([
  ['host', true],
  ['linux-route,linux-arp', true],
  ['packets', false],
  ['host,packets', false],
  [undefined, false],
])('with --only %s, running without a site file is allowed: %s', (only, isOptional) => {
  expect(isSiteFileOptional(only)).toBe(isOptional);
});
