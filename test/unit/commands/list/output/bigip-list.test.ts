import { expect, it } from 'vitest';
import { formatBigipList } from '../../../../../src/commands/list/output/bigips.ts';
import { UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import { NASTY, PLAIN, SHOWN } from '../../../io/output/plain.ts';

it('escapes control characters in the host name that a BIG-IP reports', () => {
  const device = { ...UNCONFIGURED_DEVICE, hostname: NASTY };
  const url = 'https://10.1.1.245';
  const text = formatBigipList(
    [{ name: 'bigip-1', url, mode: 'vxlan', device, macNote: null }],
    PLAIN,
  );

  expect(text.split('\n')[0]).toBe(`bigip-1, ${SHOWN} at ${url}`);
});
