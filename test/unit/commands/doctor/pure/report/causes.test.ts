import { expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import type { CheckContext } from '../../../../../../src/commands/doctor/pure/check-context.ts';
import { checkPoolHealth } from '../../../../../../src/commands/doctor/pure/checks/connectivity/pools.ts';
import { checkBigipToPods } from '../../../../../../src/commands/doctor/pure/checks/connectivity/probe-results.ts';
import { BREAKS_ALL_PATHS } from '../../../../../../src/commands/doctor/pure/findings.ts';
import { getObservedLeases } from '../../../../../../src/core/leases/leases.ts';
import type { BigipPingResults } from '../../../../../../src/core/model/state.ts';
import type { Traffic } from '../../../../../../src/core/traffic/traffic.ts';
import { BIGIP, buildSite } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  kubeNode,
  macOf,
  NOT_READ,
  read,
  runChecks,
} from '../observations.ts';

const STALE_FDB = [
  { mac: macOf(11), endpoint: '10.1.10.11', description: null },
  { mac: macOf(99), endpoint: '10.1.10.12', description: null },
];

it('names stale annotations instead of a CIS restart when the site has no kubeconfig', () => {
  const bigip = read(device({ fdb: STALE_FDB }));
  const failure = findFirstFailure(
    diagnoseSite({ bigip, nodes: NOT_READ, host: NOT_READ, silent: ['10.244.12.2'] }).checks,
  );
  expect(failure?.id).toBe('bigip-fdb');
  expect(failure?.advice).toMatch(/annotations.*kubernetes\.kubeconfig/);
  expect(JSON.stringify(failure)).not.toMatch(/restart/i);
});

it('advises a CIS restart when the annotations are known to be correct', () => {
  const bigip = read(device({ fdb: STALE_FDB }));
  expect(
    findFirstFailure(diagnoseSite({ bigip, host: NOT_READ, silent: ['10.244.12.2'] }).checks)
      ?.advice,
  ).toContain('Restart CIS');
});

function checkPings(context: CheckContext, pings: BigipPingResults): Traffic {
  const traffic = (context.trafficByBigip.get('bigip-1') as Traffic).withPings(pings);
  checkBigipToPods(traffic, { ...context, pings: new Map([['bigip-1', pings]]) });
  return traffic;
}

/** Runs the ping and pool checks after a failed return path check. Each node has its own pool, and all pool members are down. */
function checkTraffic(pings: Partial<BigipPingResults>) {
  const members = [11, 12].map((n) => {
    return { pool: `/k8s/pool-${n}`, address: `10.244.${n}.2`, monitored: 'down' as const };
  });
  const state = device({ members });
  const diagnosis = diagnoseSite({ bigip: read(state), host: NOT_READ });
  const { site, observed } = diagnosis;
  const leases = getObservedLeases(observed, site) ?? [];
  const results = { answers: {}, drops: null, failure: null, ...pings };
  const checks = runChecks((report) => {
    const context = { ...diagnosis, report, leases };
    report.problem('bigip-way-back', {
      message: 'missing',
      subjects: ['bigip-1'],
      impact: BREAKS_ALL_PATHS,
    });
    checkPoolHealth(checkPings(context, results), context);
  }, diagnosis);
  return checks.filter(
    ({ id, status }) => ['bigip-pools', 'bigip-to-pods'].includes(id) && status !== 'pass',
  );
}

it.each([
  ['no pod replies', false, ['bigip-pools', 'bigip-to-pods']],
  ['the pods of one pool reply', true, ['bigip-pools']],
])('attributes lost pings and down members to a missing return path when %s', (_, replies, ids) => {
  const answers = { '10.244.11.2': replies, '10.244.12.2': false };
  const checks = checkTraffic({ answers });
  expect(checks).toMatchObject(
    ids.map((id) => ({ id, status: 'skip', because: 'bigip-way-back' })),
  );
  expect(JSON.stringify(checks)).not.toMatch(/advice|network polic/i);
});

it.each([
  [{}, true],
  [{ Port: 8472 }, false],
])('names an assumed port when the tunnel is silent: Backend has %j', (port, isAssumed) => {
  const network = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan', ...port } };
  const site = buildSite({ subnetManager: 'kubernetes', network, bigips: [BIGIP] });
  const nodes = read([kubeNode(11, { podCIDR: '10.244.11.0/24', podCIDRs: ['10.244.11.0/24'] })]);
  const state = device({ members: [] });
  const diagnosis = diagnoseSite({
    site,
    nodes,
    etcd: NOT_READ,
    host: NOT_READ,
    bigip: read(state),
  });
  const pings = { answers: { '10.244.11.2': false }, drops: null, failure: null };

  const checks = runChecks(
    (report) => checkPings({ ...diagnosis, report, leases: null }, pings),
    diagnosis,
  );

  expect(findFirstFailure(checks)?.advice?.includes('assumed')).toBe(isAssumed);
});
