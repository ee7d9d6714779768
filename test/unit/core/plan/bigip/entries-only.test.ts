import { expect, it } from 'vitest';
import type { ResourceKind } from '../../../../../src/core/model/bigip/kinds.ts';
import { type DeviceChange, EMPTY_PLAN } from '../../../../../src/core/model/change.ts';
import { liveError } from '../../../../../src/core/model/finding.ts';
import { restrictPlanToPerNodeObjects } from '../../../../../src/core/plan/bigip/vxlan/entries-only.ts';

it('changes only the per-node entries, not the tunnel or its self IP', () => {
  const changeOf = (target: ResourceKind): DeviceChange => ({
    ...{ kind: 'device', target, action: 'update', place: 'bigip-1', object: target },
    ...{ about: null, before: null, after: null, fields: [], ttl: null },
  });
  const targets = ['tunnel', 'self-ip', 'fdb-record', 'arp-entry', 'route'] as const;

  const { changes } = restrictPlanToPerNodeObjects(
    { ...EMPTY_PLAN, changes: targets.map(changeOf) },
    false,
  );

  expect(changes.map(({ object }) => object)).toEqual(['fdb-record', 'arp-entry', 'route']);
});

it('advises --force instead of deleting the entries of CIS', () => {
  const finding = liveError('fdb-not-ours', '/Common/fl-tunnel', 'entries of CIS', 'delete them');

  const { findings } = restrictPlanToPerNodeObjects({ ...EMPTY_PLAN, findings: [finding] }, false);

  expect(findings).toMatchObject([{ fix: expect.stringContaining('pass --force') }]);
});
