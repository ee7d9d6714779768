import { describe, expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import {
  createFailedReading,
  createReading,
  NOT_REQUESTED,
} from '../../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import {
  collectExternalGateways,
  type ExternalRoutePolicy,
} from '../../../../../../src/providers/kubernetes/ovn-gateways.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { WATCH_STATE } from '../../../../../support/readings.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../../snapshots.ts';
import { idsOf, kubeNode, NOT_READ, read } from '../observations.ts';

const SELF_IP = '10.1.10.245';
const SITE = buildSite({
  cni: 'ovn-kubernetes',
  network: { Network: '10.244.0.0/16' },
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: SELF_IP }],
});
const NODE = kubeNode(11, {
  podCIDRs: ['10.244.11.0/24'],
  annotations: {},
  network: 'ovn-kubernetes',
  kubelet: 'v1.31.2',
});
const ROUTE = {
  path: '/Common/pods-site-a-10.244.11.0-24',
  network: '10.244.11.0/24',
  gateway: '10.1.10.11',
  description: 'flannel-bigip site-a',
};
const POD = { node: 'node-11', ip: '10.244.11.7', service: 'shop/web' };

const OVN_MESSAGE = 'node-12: failed to apply policy: namespace shop is affected by another policy';
const REJECTED = {
  status: 'Fail',
  messages: [`node-11: configured external gateway IPs: ${SELF_IP}`, OVN_MESSAGE],
};

function buildPolicy(
  name: string,
  ip: string,
  status: ExternalRoutePolicy['status'] = {},
): ExternalRoutePolicy {
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } };
  const spec = { from: { namespaceSelector }, nextHops: { static: [{ ip }] } };
  return { metadata: { name }, spec, status };
}

type MemberState = PoolMember['monitored'] | 'no pool';

function buildLive(
  policies: readonly ExternalRoutePolicy[],
  monitored: MemberState,
  routes = [ROUTE],
): ObservedState {
  const members = monitored === 'no pool' ? [] : [{ pool: '/k8s/web', address: POD.ip, monitored }];
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([NODE]),
    bigips: new Map([
      ['bigip-1', read({ device: { ...UNCONFIGURED_DEVICE, routes, members }, unsaved: null })],
    ]),
    pods: createReading([POD]),
    waysOut: collectExternalGateways(policies, createReading([{ metadata: { name: 'shop' } }])),
  };
}

function runChecks(observed: ObservedState, answers: Record<string, boolean> = {}) {
  const pings = new Map([['bigip-1', { answers, drops: null, failure: null }]]);
  const takenAt = '2026-01-02T03:04:05.000Z';
  const seen = {
    site: SITE,
    observed,
    pings,
    takenAt,
    findings: [],
    cisVersion: null,
    cisDeployments: createReading([]),
  };
  return diagnose(seen).checks;
}

function returnPathChecks(observed: ObservedState, answers?: Record<string, boolean>) {
  return runChecks(observed, answers).filter(({ id }) => id === 'bigip-way-back');
}

function planFindings(observed: ObservedState) {
  return planApply(SITE, observed, () => true).findings.filter(
    ({ rule }) => rule === 'no-way-back',
  );
}

describe('a policy that OVN-Kubernetes rejected', () => {
  const rejected = buildPolicy('f5', SELF_IP, REJECTED);
  const message = expect.stringContaining(OVN_MESSAGE);

  it.each<MemberState>(['down', null, 'no pool'])(
    "fails with OVN's message when the pool member is %s",
    (state) => {
      const observed = buildLive([buildPolicy('firewall', '10.1.10.1'), rejected], state);
      expect(returnPathChecks(observed)).toMatchObject([{ status: 'fail', message }]);
      expect(planFindings(observed)).toMatchObject([{ severity: 'error', message }]);
    },
  );

  it('is reported when the BIG-IP was not read', () => {
    const observed = { ...buildLive([rejected], 'no pool'), bigips: new Map() };
    expect(planFindings(observed)).toMatchObject([{ message }]);
  });

  it('is a warning when monitors are up or an accepted policy provides the return path', () => {
    const accepted = buildPolicy('earlier', SELF_IP, { status: 'Success' });
    for (const observed of [buildLive([rejected], 'up'), buildLive([rejected, accepted], null)]) {
      expect(returnPathChecks(observed)).toMatchObject([{ status: 'warn', message }]);
    }
  });

  it('is ignored when its next hop is not the BIG-IP', () => {
    const policies = [buildPolicy('firewall', '10.1.10.1', REJECTED), buildPolicy('f5', SELF_IP)];
    expect(returnPathChecks(buildLive(policies, null))).toMatchObject([{ status: 'pass' }]);
  });
});

describe('a cluster without a policy', () => {
  const NO_REPLY = { [POD.ip]: false, [ROUTE.gateway]: true };

  it.each<MemberState>([null, 'no pool'])(
    'fails on the return path with the manifest of diff when pings get no reply and the pool member is %s',
    (state) => {
      const observed = buildLive([], state);
      const checks = runChecks(observed, NO_REPLY);
      expect(idsOf(checks, 'fail')).toEqual(['bigip-way-back']);
      expect(checks.find(({ id }) => id === 'bigip-to-pods')?.because).toBe('bigip-way-back');

      const commands = findFirstFailure(checks)?.remediation?.commands;
      const manifest = commands?.map((line) => `  ${line}`).join('\n');
      expect(manifest).toContain('kind: AdminPolicyBasedExternalRoute');
      expect(planFindings(observed)[0]?.fix).toContain(manifest);
    },
  );

  it.each([
    ['no ping was sent', buildLive([], null), {}],
    ['the pod replies', buildLive([], null), { [POD.ip]: true }],
    ['a missing route explains the lost pings', buildLive([], null, []), NO_REPLY],
  ])('only warns when %s', (_, observed, answers) => {
    expect(returnPathChecks(observed, answers)).toMatchObject([{ status: 'warn' }]);
  });
});

describe('policies that were not read', () => {
  it('do not turn lost pings into a failure of the return path', () => {
    const observed = {
      ...buildLive([], null),
      waysOut: createFailedReading('this account may not list them'),
    };
    expect(returnPathChecks(observed, { [POD.ip]: false })).toMatchObject([{ status: 'skip' }]);
  });

  it('cause no finding when the command did not request them, as in watch', () => {
    const observed = { ...buildLive([], 'no pool'), waysOut: NOT_REQUESTED };
    expect(planFindings({ ...observed, ...WATCH_STATE })).toEqual([]);
    expect(returnPathChecks({ ...observed, ...WATCH_STATE })).toMatchObject([{ status: 'skip' }]);
  });
});
