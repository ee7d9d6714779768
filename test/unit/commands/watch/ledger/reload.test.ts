import { expect, it } from 'vitest';
import { Ledger } from '../../../../../src/commands/watch/ledger/ledger.ts';
import { inheritPoolEvidence } from '../../../../../src/commands/watch/ledger/reload.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { buildDevice, planSituation } from '../../../core/plan/gate/situation.ts';

const { site } = planSituation([buildDevice('up')]);
const movedBigips = site.bigips.map((bigip) => ({
  ...bigip,
  management: { ...bigip.management, url: 'https://other.invalid' },
}));

it.each([
  ['keeps', 'the same site', site],
  ['drops', 'another site', { ...site, name: 'other' }],
  ['drops', 'another device', { ...site, bigips: movedBigips } as Site],
])('a reload %s the known risks and pools if the file describes %s', (verb, _, reloadedSite) => {
  const previous = new Ledger(site, new FakeClock());
  previous.shownRisks.set('key', {
    id: 'unknown-path-in-use',
    place: 'bigip-1',
    objects: [],
    message: '',
  });
  previous.getBigip('bigip-1').lastPools = { members: [] };

  const ledger = new Ledger(reloadedSite, new FakeClock());
  inheritPoolEvidence(ledger, previous);
  expect(ledger.shownRisks.has('key')).toBe(verb === 'keeps');
  expect('lastPools' in ledger.getBigip('bigip-1')).toBe(verb === 'keeps');
});
