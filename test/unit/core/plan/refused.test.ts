import { describe, expect, it } from 'vitest';
import { CliError } from '../../../../src/core/model/errors.ts';
import { isBlocking } from '../../../../src/core/model/finding.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../src/core/plan/options.ts';
import { read } from '../../commands/doctor/pure/observations.ts';
import { rendered } from '../../rendered.ts';
import {
  BIGIP,
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildSite,
  buildSnapshot,
  node,
} from '../../snapshots.ts';
import { IN_SYNC_DEVICE } from './bigip/states.ts';

describe('a BIG-IP whose subnet a node has taken', () => {
  const etcd = buildEtcdOnlyState(buildSnapshot({ leases: [node(20), node(1, {}, BIGIP_KEY)] }));
  const observed: ObservedState = {
    ...etcd,
    bigips: new Map([['bigip-1', read({ device: IN_SYNC_DEVICE, unsaved: null })]]),
  };
  const { changes, findings } = planApply(
    buildSite({ bigips: [{ ...BIGIP, cis: false }] }),
    observed,
    () => true,
  );

  it('conflicts only with that node, although its self IP has the netmask of the cluster CIDR', () => {
    const clashes = findings.filter(({ rule }) => rule === 'subnet-held-by-node');
    expect(clashes).toMatchObject([
      { message: expect.stringMatching(/^Subnet 10\.244\.100\.0\/24 of/) },
    ]);
  });

  it('gets no route there, which would cover the next hops of all other nodes', () => {
    const routes = changes.filter(
      (change) => change.kind === 'device' && change.target === 'route',
    );
    expect(routes.map(({ after }) => after)).toMatchObject([{ network: '10.244.20.0/24' }]);
  });
});

const LEASED = buildEtcdOnlyState(buildSnapshot({ leases: [node(20)] }));
const SKIPPED = { state: 'skipped', why: 'not requested' } as const;
const LOST = { state: 'failed', at: 'etcd', why: new CliError('cannot reach etcd') } as const;

it.each<[string, ObservedState['etcd'], boolean, string]>([
  [
    'is recreated with --replace',
    LEASED.etcd,
    true,
    'apply --replace`. Impact of the fix: all traffic',
  ],
  ['is recreated with --replace if etcd is not selected', SKIPPED, true, 'apply --replace'],
  ['is kept while etcd is unreachable', LOST, false, "Restore access to flannel's leases first"],
])('a tunnel with the wrong key %s', (_, etcd, isReplaced, advice) => {
  const tunnel = IN_SYNC_DEVICE.tunnel && { ...IN_SYNC_DEVICE.tunnel, key: 2 };
  const device = { ...IN_SYNC_DEVICE, tunnel };
  const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
  const planned = (replace: boolean) =>
    planApply(buildSite(), { ...LEASED, etcd, bigips }, () => true, {
      ...DEFAULT_APPLY_OPTIONS,
      replace,
    }).findings;
  expect(planned(true).some(isBlocking)).toBe(!isReplaced);
  expect(rendered(planned(false).find(isBlocking)?.fix)).toContain(advice);
});
