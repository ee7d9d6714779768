import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { resolveRouteDomain } from '../../../../../src/core/leases/resolve-site.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
} from '../../../../../src/core/model/bigip/device-state.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import { planVtepRemoval } from '../../../../../src/core/plan/bigip/removal-plan.ts';
import { checkDeclarativeOnboarding } from '../../../../../src/core/plan/bigip/routes/onboarding.ts';
import { planVtep } from '../../../../../src/core/plan/bigip/vxlan/vtep.ts';
import {
  buildEditedSite,
  DESIRED,
  IN_SYNC_DEVICE,
  stateAfter,
  UNCONFIGURED_DEVICE,
} from './states.ts';

/** A unit that differs from what is declared in any of the ways that one can. */
const STATES: fc.Arbitrary<DeviceState> = fc
  .record({
    hasProfile: fc.boolean(),
    port: fc.constantFrom(8472, 4789),
    flooding: fc.constantFrom('none', 'multipoint'),
    hasTunnel: fc.boolean(),
    key: fc.constantFrom(1, 2),
    localAddress: fc.constantFrom('10.1.10.245', '10.1.10.9'),
    hasSelfIp: fc.boolean(),
    mask: fc.constantFrom(16, 24),
    allowService: fc.constantFrom('none', 'all'),
    name: fc.constantFrom('10.244.100.10', 'overlay'),
    fdb: fc.uniqueArray(fc.constantFrom('02:00:00:00:00:01', '02:00:00:00:00:02')),
  })
  .map((parts) => {
    const { profile, tunnel, selfIp } = DESIRED;
    const { hasTunnel, port, flooding, key, localAddress, allowService } = parts;
    const hasProfile = parts.hasProfile || hasTunnel;
    const tunnelSelfIp = selfIp && {
      ...selfIp,
      path: `/Common/${parts.name}`,
      address: `10.244.100.10/${parts.mask}`,
      allowService,
    };
    return {
      ...UNCONFIGURED_DEVICE,
      profile: hasProfile ? { ...profile, port, flooding } : null,
      tunnel: hasTunnel ? { ...tunnel, key, localAddress } : null,
      selfIps: [
        ...UNCONFIGURED_DEVICE.selfIps,
        ...(tunnelSelfIp && hasTunnel && parts.hasSelfIp ? [tunnelSelfIp] : []),
      ],
      fdb: hasTunnel
        ? parts.fdb.map((mac) => ({ mac, endpoint: '10.1.10.151', description: null }))
        : [],
    };
  });

describe('the plan for a VXLAN tunnel', () => {
  it('is empty if the BIG-IP is in sync', () => {
    expect(planVtep(DESIRED, IN_SYNC_DEVICE)).toEqual({
      steps: [],
      findings: [],
      recreateReason: null,
      records: [],
    });
  });

  it('converges from any state, and keeps every FDB record', async () => {
    await fc.assert(
      fc.property(STATES, (state) => {
        const { steps } = planVtep(DESIRED, state);
        const next = stateAfter(state, steps);
        expect(planVtep(DESIRED, next).steps).toEqual([]);
        expect(next.fdb.map(({ mac }) => mac).toSorted()).toEqual(
          state.fdb.map(({ mac }) => mac).toSorted(),
        );
      }),
    );
  });

  it('reaches the same state after an interruption at any step', async () => {
    await fc.assert(
      fc.property(STATES, fc.nat(12), (state, cut) => {
        const { steps, records } = planVtep(DESIRED, state);
        const halfway = stateAfter(state, steps.slice(0, cut));
        const rest = planVtep(DESIRED, halfway, { lostRecords: records }).steps;
        const configured = stateAfter(state, steps);
        const resumed = stateAfter(halfway, rest);
        const shape = ({ profile, tunnel, fdb }: DeviceState) => ({
          profile,
          tunnel,
          fdb: fdb.map(({ mac }) => mac).toSorted(),
        });
        expect(shape(resumed)).toEqual(shape(configured));
        expect(planVtep(DESIRED, resumed, { lostRecords: records }).steps).toEqual([]);
      }),
    );
  });

  it('keeps the port lockdown of an existing self IP, even after an interruption', async () => {
    await fc.assert(
      fc.property(STATES, fc.nat(12), (state, cut) => {
        const lostSelfIps = listTunnelSelfIps(state);
        const halfway = stateAfter(state, planVtep(DESIRED, state).steps.slice(0, cut));
        const resumed = stateAfter(halfway, planVtep(DESIRED, halfway, { lostSelfIps }).steps);
        expect(listTunnelSelfIps(resumed).map(({ allowService }) => allowService)).toEqual([
          lostSelfIps[0]?.allowService ?? 'none',
        ]);
      }),
    );
  });

  it('warns before it recreates a tunnel whose working self IP is not in the site file', () => {
    const desired = { ...DESIRED, selfIp: null, tunnel: { ...DESIRED.tunnel, key: 2 } };
    expect(planVtep(desired, IN_SYNC_DEVICE).findings.map(renderFindingFix)).toMatchObject([
      {
        rule: 'self-ip-undeclared',
        severity: 'warning',
        message: expect.stringContaining('would be deleted with the tunnel'),
        fix: expect.stringContaining('selfIP: 10.244.100.10'),
      },
    ]);
  });

  it('creates objects after their dependencies, and deletes them before', async () => {
    await fc.assert(
      fc.property(STATES, (state) => {
        const order = planVtep(DESIRED, state).steps.map(
          ({ action, target }) => `${action} ${target}`,
        );
        const isBefore = (first: string, second: string) =>
          !order.includes(first) ||
          !order.includes(second) ||
          order.indexOf(first) < order.indexOf(second);
        expect(isBefore('create profile', 'create tunnel')).toBe(true);
        expect(isBefore('create tunnel', 'create self-ip')).toBe(true);
        expect(isBefore('delete self-ip', 'delete tunnel')).toBe(true);
        expect(isBefore('delete tunnel', 'update profile')).toBe(true);
        expect(isBefore('delete tunnel', 'create tunnel')).toBe(true);
      }),
    );
  });

  it('updates in place where possible, and explains why a tunnel must be recreated', async () => {
    await fc.assert(
      fc.property(STATES, (state) => {
        const { recreateReason: recreate, steps } = planVtep(DESIRED, state);
        const needsReplacement =
          state.tunnel !== null &&
          (state.tunnel.key !== 1 ||
            state.tunnel.localAddress !== '10.1.10.245' ||
            state.profile?.flooding !== 'none');
        expect(recreate !== null).toBe(needsReplacement);
        const isTornDown = steps.some(
          ({ target, action }) => target === 'tunnel' && action === 'delete',
        );
        expect(isTornDown).toBe(needsReplacement);
      }),
    );
  });

  it.each<[string, Partial<DeviceState>, string, 'error' | 'warning']>([
    [
      'another tunnel with its key and address',
      { otherTunnels: [{ ...DESIRED.tunnel, path: '/Common/other', profile: '/Common/vx' }] },
      'tunnel-twin',
      'error',
    ],
    [
      'the declared self IP on another VLAN',
      {
        selfIps: [
          ...UNCONFIGURED_DEVICE.selfIps,
          ...(DESIRED.selfIp ? [{ ...DESIRED.selfIp, path: '/Common/x', vlan: '/Common/v' }] : []),
        ],
      },
      'self-ip-elsewhere',
      'error',
    ],
    [
      'a peer and config-sync of tunnels',
      { configsync: true, peers: [{ hostname: 'b', failoverState: null }] },
      'configsync-carries-tunnels',
      'error',
    ],
    ['no self IP at the local address', { selfIps: [] }, 'local-address-no-self-ip', 'warning'],
  ])('finds %s', (_, parts, rule, severity) => {
    const { findings } = planVtep(DESIRED, { ...UNCONFIGURED_DEVICE, ...parts });
    expect(findings.map((finding) => [finding.rule, finding.severity])).toEqual([[rule, severity]]);
  });

  it('warns that no self IP is declared, and makes none', () => {
    const { steps, findings } = planVtep({ ...DESIRED, selfIp: null }, UNCONFIGURED_DEVICE);
    expect(steps.map(({ target }) => target)).toEqual(['profile', 'tunnel']);
    expect(findings.map(({ rule }) => rule)).toEqual(['self-ip-undeclared']);
  });
});

describe('an undeclared floating self IP on the tunnel', () => {
  const floating = { allowService: 'none', trafficGroup: '/Common/traffic-group-1' };
  const onTunnel = {
    ...floating,
    path: '/Common/snat',
    address: '10.244.100.5/16',
    vlan: DESIRED.tunnel.path,
  };
  const onNodeVlan = {
    ...floating,
    path: '/Common/nodes',
    address: '10.1.10.5/24',
    vlan: '/Common/internal',
  };
  function findBeside(other: typeof onNodeVlan, desired = DESIRED) {
    const selfIps = [...IN_SYNC_DEVICE.selfIps, other, onTunnel];
    return planVtep(desired, { ...IN_SYNC_DEVICE, selfIps }).findings.find(
      ({ object }) => object === onTunnel.path,
    );
  }

  it('gets no delete command if another floating self IP would take its place', () => {
    const finding = findBeside(onNodeVlan);
    expect(finding).toMatchObject({
      severity: 'warning',
      fix: expect.stringContaining('10.1.10.5'),
    });
    expect(finding?.byHand).toBeUndefined();
  });

  it('is not called necessary if the tunnel has another one, which may be the one that works', () => {
    const finding = findBeside({ ...onTunnel, path: '/Common/other', address: '10.244.101.5/16' });
    expect(finding?.fix).toMatch(/^SNAT automap may use this self IP or 10\.244\.101\.5\./);
    expect(finding?.byHand).toBeUndefined();
  });

  it.each([
    ['does not float', { trafficGroup: '/Common/traffic-group-local-only' }],
    ['is in another traffic group', { trafficGroup: '/Common/traffic-group-2' }],
    ['is in another route domain', { address: '10.1.10.5%2/24' }],
    ['is an IPv6 address', { address: 'fd00::5/64' }],
  ])('keeps its delete command if the other self IP %s', (_, parts) => {
    expect(findBeside({ ...onNodeVlan, ...parts })?.byHand).toHaveLength(1);
  });

  it('still keeps the tunnel from being recreated, and needs a SNAT pool first', () => {
    expect(
      findBeside(onNodeVlan, { ...DESIRED, tunnel: { ...DESIRED.tunnel, key: 2 } }),
    ).toMatchObject({
      severity: 'error',
      fix: expect.stringMatching(/^First .*SNAT pool.*Then delete/),
    });
  });
});

describe('the removal of a tunnel', () => {
  it('deletes everything that apply created, even after an interrupted apply', async () => {
    await fc.assert(
      fc.property(fc.nat(4), (cut) => {
        const { steps } = planVtep(DESIRED, UNCONFIGURED_DEVICE);
        const state = stateAfter(UNCONFIGURED_DEVICE, steps.slice(0, cut));
        const { steps: removalSteps, findings } = planVtepRemoval(
          DESIRED,
          state,
          buildEditedSite(),
          false,
        );
        expect(findings).toEqual([]);
        expect(stateAfter(state, removalSteps)).toEqual(UNCONFIGURED_DEVICE);
      }),
    );
  });
});

describe('with Declarative Onboarding installed', () => {
  it.each([
    ['', 'deletes the tunnel'],
    ['    cis: false\n', 'deletes the tunnel and the routes'],
    ['    management: { url: "https://b", partition: k8s }\n', null],
    // Routes through a tunnel are in Common all the same.
    [
      '    cis: false\n    management: { url: "https://b", partition: k8s }\n',
      'deletes the routes',
    ],
  ])('warns which objects a declaration deletes: %j', (bigipFields, expected) => {
    const [bigip] = buildEditedSite((text) => `${text}${bigipFields}`).bigips;
    const findings = bigip
      ? checkDeclarativeOnboarding(
          bigip,
          { ...IN_SYNC_DEVICE, hasOnboarding: true },
          buildEditedSite(),
        )
      : [];
    expect(
      findings.map(({ message }) => message.replace(/.* posted to it (.*) of this site\.$/, '$1')),
    ).toEqual(expected === null ? [] : [expected]);
  });
});

describe('the route domain of a site file that sets none', () => {
  const [bigip] = buildEditedSite().bigips;
  const elsewhere = IN_SYNC_DEVICE.selfIps.map((selfIp) =>
    selfIp.path === '/Common/underlay' ? { ...selfIp, address: '10.1.10.245%2/24' } : selfIp,
  );
  it.each([
    ['that of the self IP publicIP', { ...UNCONFIGURED_DEVICE, selfIps: elsewhere }, 2],
    ['that of a tunnel that is there, which stays', { ...IN_SYNC_DEVICE, selfIps: elsewhere }, 0],
    [
      'else that of the partition',
      { ...UNCONFIGURED_DEVICE, selfIps: [], routeDomains: { Common: 3 } },
      3,
    ],
  ])('is %s', (_, device, expected) => {
    expect(bigip && resolveRouteDomain(bigip, device).names.routeDomain).toBe(expected);
  });

  it('applies to the self IP too when the tunnel is recreated in another route domain', () => {
    const { tunnel, selfIp } = DESIRED;
    const moved = {
      ...DESIRED,
      tunnel: { ...tunnel, localAddress: '10.1.10.245%2' },
      selfIp: selfIp && { ...selfIp, address: '10.244.100.10%2/16' },
    };
    const { recreateReason: recreate, findings } = planVtep(moved, {
      ...IN_SYNC_DEVICE,
      selfIps: [...elsewhere],
    });
    expect(recreate).not.toBeNull();
    expect(findings).toEqual([]);
  });
});
