import { describe, expect, it } from 'vitest';
import {
  BIGIP_KEY,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  DUAL_NETWORK,
  NETWORK,
  node,
  planKeys,
  RESERVATION,
  reservation,
  type SnapshotParts,
} from '../../snapshots.ts';

const PROMISE = 'Restarting flanneld interrupts no traffic';
const CUT_OFF =
  'Any other host at the added addresses can be cut off from the BIG-IP and the pods.';
const DOCKER = 'Docker restarts too';
// A range alone needs no restart, so this config also has another setting.
const NARROWER_RANGE = { ...NETWORK, EnableNFTables: true, SubnetMax: '10.244.90.0' };
const LARGER_NETWORK = { ...NETWORK, Network: '10.240.0.0/13' };

/** Returns the fix of `flanneld-restart`. The plan must have no risk, because a risk would stop `--yes`. */
function findFix(site: Parameters<typeof buildSite>[0], store: SnapshotParts = {}): string {
  const keys = buildSnapshot({ leases: [node(11)], ...store });
  const { findings, risks } = planKeys(buildSite(site), buildObservedEtcd(keys));
  expect(risks).toEqual([]);
  return String(findings.find(({ rule }) => rule === 'flanneld-restart')?.fix);
}

describe('a restart of flanneld', () => {
  it.each([
    ['a narrower range', NARROWER_RANGE, {}],
    ['a wider range', NETWORK, { config: NARROWER_RANGE }],
    ['a smaller network', NETWORK, { config: LARGER_NETWORK }],
    [
      'a network without its host bits',
      NARROWER_RANGE,
      { config: { ...NETWORK, Network: '10.244.0.7/16' } },
    ],
    ['a range that includes a node again', NETWORK, { config: NARROWER_RANGE, leases: [node(95)] }],
    [
      "a BIG-IP's lease with a TTL",
      NARROWER_RANGE,
      { leases: [node(100, RESERVATION, BIGIP_KEY)] },
    ],
    [
      "another BIG-IP's lease",
      NARROWER_RANGE,
      { leases: [reservation('10.244.101.0-24', node(101).value)] },
    ],
  ])('is called harmless with %s', (_, network, store) => {
    const fix = findFix({ network }, store);
    expect(fix).toContain(PROMISE);
    expect(fix).not.toContain(CUT_OFF);
  });

  it.each([
    ['a node was already outside the range', NARROWER_RANGE, { leases: [node(11), node(150)] }],
    [
      'the old config is invalid',
      LARGER_NETWORK,
      {
        config: { ...NETWORK, SubnetMax: '10.244.99.255', Backend: { Type: 'vxlan', Port: 7890 } },
      },
    ],
  ])('is not called harmless if %s', (_, network, store) => {
    const fix = findFix({ network }, store);
    expect(fix).toContain(DOCKER);
    expect(fix).not.toContain(PROMISE);
    expect(fix).not.toContain(CUT_OFF);
  });

  it.each([
    ['Network changes from 10.244.0.0/16 to 10.240.0.0/13', { network: LARGER_NETWORK }, {}],
    [
      'IPv6Network changes from fd00:10:244::/48 to fd00:10:244::/47',
      { network: { ...DUAL_NETWORK, IPv6Network: 'fd00:10:244::/47' }, bigips: [] },
      { config: DUAL_NETWORK, leases: [] },
    ],
  ])('can cut off other hosts if %s', (change, site, store) => {
    const fix = findFix(site, store);
    expect(fix).toContain(`${change}. ${CUT_OFF} After this change`);
    expect(fix).toContain(DOCKER);
    expect(fix).not.toContain(PROMISE);
  });
});
