import { expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { formatPlan } from '../../../../../src/io/output/plan/plan-text.ts';
import { diagnoseSite, NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import { rendered } from '../../../rendered.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

const ROUTED = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const OTHER = { ...ROUTED, name: 'bigip-2', publicIP: '10.1.10.246' };
const PEER = { hostname: 'lb2.example.com', failoverState: 'standby', address: '10.1.1.246' };
const UNIT: DeviceState = { ...UNCONFIGURED_DEVICE, peers: [PEER] };

function planFindings(bigips: readonly object[], read2: object | null = null, unit = UNIT) {
  const units = new Map([['bigip-1', read({ device: unit, unsaved: null })]]);
  if (read2)
    units.set('bigip-2', read({ device: { ...UNCONFIGURED_DEVICE, ...read2 }, unsaved: null }));
  const observed = { ...buildEtcdOnlyState(buildSnapshot({ leases: [node(20)] })), bigips: units };
  const { findings } = planApply(buildSite({ bigips: [...bigips] }), observed, () => true);
  return findings.filter(({ rule }) => rule === 'peer-missing');
}

it('reports an HA peer that is missing from the site file, and suggests its entry', () => {
  const [finding, ...otherFindings] = planFindings([ROUTED]);
  expect(otherFindings).toEqual([]);
  expect(finding?.message).toContain('lb2.example.com is an HA peer of bigip-1');
  expect(rendered(finding?.fix)).toContain(
    '{ name: lb2, mode: static-routes, publicIP: PEER-SELF-IP',
  );
  expect(rendered(finding?.fix)).toContain('https://10.1.1.246');
});

it('the entry to add has the port of the other unit, and a fingerprint if that has one', () => {
  const fingerprint = Array(32).fill('AB').join(':');
  const management = { url: 'https://10.1.1.245:8443', fingerprint };
  expect(rendered(planFindings([{ ...ROUTED, management }])[0]?.fix)).toContain(
    'management: { url: https://10.1.1.246:8443, fingerprint: PEER-FINGERPRINT }',
  );
});

it('the entry to add has an IPv6 address in brackets', () => {
  const unit = { ...UNIT, peers: [{ ...PEER, address: 'fd00:9::2' }] };
  expect(rendered(planFindings([ROUTED], null, unit)[0]?.fix)).toContain(
    'url: "https://[fd00:9::2]"',
  );
});

it('a peer is known by its hostname, or may be a BIG-IP that was not read', () => {
  expect(planFindings([ROUTED, OTHER], { hostname: PEER.hostname })).toEqual([]);
  expect(planFindings([ROUTED, OTHER])).toEqual([]);
  expect(planFindings([ROUTED, OTHER], { hostname: 'lb3.example.com' })).toHaveLength(1);
});

it('doctor fails if an HA peer is missing from the site file', () => {
  const site = buildSite({ bigips: [ROUTED] });
  const { checks } = diagnoseSite({ site, nodes: NOT_READ, host: NOT_READ, bigip: read(UNIT) });
  expect(checks.filter(({ status }) => status === 'fail').map(({ rule }) => rule)).toContain(
    'peer-missing',
  );
});

it('routes in /Common stay there while --only leaves the other unit out, and the plan says so', () => {
  const path = '/Common/flannel-site-a-10.244.20.0-24';
  const route = { path, network: '10.244.20.0/24', gateway: '10.1.10.20' };
  const routes = [{ ...route, description: 'flannel-bigip site-a' }];
  const bigips = new Map([['bigip-1', read({ device: { ...UNIT, routes }, unsaved: null })]]);
  const observed = { ...buildEtcdOnlyState(buildSnapshot({ leases: [node(20)] })), bigips };
  const site = buildSite({ bigips: [ROUTED, OTHER] });
  const plan = planApply(site, observed, (place) => place === 'bigip-1');

  expect(plan.changes).toEqual([]);
  expect(plan.findings.map(({ rule, fix }) => [rule, fix])).toEqual([
    ['routes-stay', 'Run the same command without --only.'],
  ]);
  const text = formatPlan(plan, observed, { site: 'site-a', confirmation: 'site-a' }, PLAIN);
  expect(text).not.toContain('matches the site file');
});
