import { expect, it } from 'vitest';
import { planFdbReplacement } from '../../../../../src/core/plan/bigip/vxlan/vtep.ts';

const TUNNEL = '/Common/fl-tunnel';
const FIRST = { mac: '02:00:00:00:00:01', endpoint: '10.1.10.151', description: null };
const SECOND = { mac: '02:00:00:00:00:02', endpoint: '10.1.10.152', description: null };

it.each([
  ['MAC', { ...FIRST, mac: SECOND.mac }],
  ['endpoint', { ...FIRST, endpoint: SECOND.endpoint }],
  ['description', { ...FIRST, description: 'flannel-bigip site-a' }],
])('replaces the FDB if a record has a different %s', (_, desired) => {
  expect(planFdbReplacement(TUNNEL, [FIRST], [desired])).toMatchObject([
    { before: { records: [FIRST] }, after: { records: [desired] } },
  ]);
});

it('does not replace the FDB if only the order of the records differs', () => {
  expect(planFdbReplacement(TUNNEL, [FIRST, SECOND], [SECOND, FIRST])).toEqual([]);
});
