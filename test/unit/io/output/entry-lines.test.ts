import { expect, it } from 'vitest';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import { EMPTY_PLAN } from '../../../../src/core/model/change.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { type DeviceStep, stepToChange } from '../../../../src/core/plan/bigip/step.ts';
import { formatPlan } from '../../../../src/io/output/plan/plan-text.ts';
import { read } from '../../commands/doctor/pure/observations.ts';
import { UNCONFIGURED_DEVICE } from '../../core/plan/bigip/states.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../snapshots.ts';
import { PLAIN } from './plain.ts';

const NAMES = ['bigip-1', 'bigip-2'];
const HEAD = { site: 'site-a', confirmation: 'site-a' };
const NODES = Array.from({ length: 50 }, (_, i) => i + 11);
const site = buildSite({
  bigips: NAMES.map((name, i) => ({
    ...{ name, mode: 'static-routes', publicIP: `10.1.10.${245 + i}` },
    management: { url: `https://10.1.1.${245 + i}` },
  })),
});

/** The text of a plan for a pair whose units have these routes. */
function textFor(routesOf: (unit: number) => DeviceState['routes']): readonly string[] {
  const bigips = new Map(
    NAMES.map((name, i) => {
      const peers = [{ hostname: `${NAMES[1 - i]}.example.com`, failoverState: null }];
      const device = {
        ...UNCONFIGURED_DEVICE,
        hostname: `${name}.example.com`,
        peers,
        routes: routesOf(i),
      };
      return [name, read({ device, unsaved: null })];
    }),
  );
  const observed = {
    ...buildEtcdOnlyState(buildSnapshot({ leases: NODES.map((n) => node(n)) })),
    bigips,
  };
  return formatPlan(
    planApply(site, observed, () => true),
    observed,
    HEAD,
    PLAIN,
  ).split('\n');
}

const route = (n: number, gateway = `10.1.10.${n}`) => ({
  path: `/Common/flannel-site-a-10.244.${n}.0-24`,
  network: `10.244.${n}.0/24`,
  ...{ gateway, description: 'flannel-bigip site-a' },
});

it('counts moved routes, and lists those that are deleted or get a new gateway', () => {
  const routes = NODES.map((n) => route(n));
  const text = textFor((i) =>
    i === 0 ? routes : [route(11, '10.1.10.99'), ...routes.slice(1), route(99)],
  );

  expect(text.filter((line) => /^ {2}[~+-]|^ {6}10/.test(line))).toEqual([
    '  + /LOCAL_ONLY    folder',
    '  ~ move 50 static routes from /Common to /LOCAL_ONLY',
    '  ~ sys config    save the running configuration',
    '  - 1 static route in /Common',
    '      10.244.99.0/24         via 10.1.10.99',
    '  + /LOCAL_ONLY    folder',
    '  ~ move 50 static routes from /Common to /LOCAL_ONLY',
    '      10.244.11.0/24         via 10.1.10.99 -> 10.1.10.11',
    '  ~ sys config    save the running configuration',
  ]);
  expect(text).toContain(
    'Plan: 2 to add, 2 to change, 1 to remove, 100 to move. 50 node leases are unchanged.',
  );
});

it('lists identical routes of an HA pair once', () => {
  const text = textFor(() => []);

  expect(text.filter((line) => line.includes(' via '))).toHaveLength(50);
  expect(text).toContain('  + 50 static routes in /LOCAL_ONLY, the same as on bigip-1');
});

it('has one line for each ARP entry and FDB record', () => {
  const [mac, next] = ['82:d3:5a:00:00:17', '82:d3:5a:00:00:18'];
  const changes = [
    {
      ...{ action: 'create', target: 'fdb-record', path: `/Common/fl-tunnel ${mac}`, before: null },
      after: { endpoint: '10.1.10.151', description: 'flannel-bigip site-a' },
    },
    {
      ...{ action: 'update', target: 'arp-entry', path: '/Common/flannel-site-a-10.244.23.0' },
      ...{ before: { macAddress: mac }, after: { macAddress: next } },
    },
    {
      ...{ action: 'delete', target: 'arp-entry', path: '/Common/k8s-10.244.24.0', after: null },
      before: { ipAddress: '10.244.24.0', macAddress: mac },
    },
  ] as const satisfies readonly DeviceStep[];
  const plan = { ...EMPTY_PLAN, changes: changes.map((step) => stepToChange('bigip-1', step)) };

  expect(
    formatPlan(plan, buildEtcdOnlyState(buildSnapshot()), HEAD, PLAIN).split('\n').slice(4, -2),
  ).toEqual([
    '  + 1 FDB record on /Common/fl-tunnel',
    '      82:d3:5a:00:00:17      10.1.10.151',
    '  ~ 1 static ARP entry in /Common',
    '      flannel-site-a-10.244.23.0 82:d3:5a:00:00:17 -> 82:d3:5a:00:00:18',
    '  - 1 static ARP entry created by CIS in /Common',
    '      10.244.24.0            82:d3:5a:00:00:17',
  ]);
});
