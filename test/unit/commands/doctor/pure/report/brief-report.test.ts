import { describe, expect, it } from 'vitest';
import { formatDoctorReport } from '../../../../../../src/commands/doctor/output/text.ts';
import type { Observations } from '../../../../../../src/commands/doctor/pure/check.ts';
import { diagnoseDerivedSite } from '../../../../../../src/commands/doctor/pure/derived/diagnose-derived.ts';
import {
  abridgeDiagnosis,
  type Diagnosis,
  diagnose,
} from '../../../../../../src/commands/doctor/pure/diagnose.ts';
import type { Advice } from '../../../../../../src/core/model/advice.ts';
import { getObservedDevice } from '../../../../../../src/core/model/state.ts';
import { renderWithoutFlags } from '../../../../../support/diagnosis.ts';
import { PLAIN } from '../../../../io/output/plain.ts';
import {
  CIS_ROUTES,
  members,
  observeApplications,
  service,
  WEB_PODS,
} from '../application-site.ts';
import { diagnoseHaSite } from '../ha-site.ts';
import { read } from '../observations.ts';

const COLUMNS = 80;
const TERMINAL = { ...PLAIN, width: COLUMNS, unicode: true };

/** Commands are never wrapped, so a long one takes several rows. */
const countRows = (text: string) =>
  text.split('\n').reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / COLUMNS)), 0);

function observeWrongRoute(maintainer: string): Observations {
  const siteName = observeApplications({}).site.name;
  const routes = CIS_ROUTES.map((route, index) => ({
    ...route,
    ...(index === 0 && { gateway: '10.1.10.12' }),
    ...(maintainer === 'an administrator' && { path: `/Common/pods-${index}` }),
    ...(maintainer === 'flannel-bigip' && {
      path: `/Common/flannel-${siteName}-${route.network.replace('/', '-')}`,
      description: `flannel-bigip ${siteName}`,
    }),
  }));
  return observeApplications({
    cis: { makesRoutes: maintainer === 'CIS' },
    services: [service('web', WEB_PODS), service('api', ['10.244.13.2'])],
    device: {
      routes,
      members: [
        ...members(WEB_PODS.slice(0, 1), 'down'),
        ...members(WEB_PODS.slice(1), 'up'),
        ...members(['10.244.13.2'], 'up', { pool: '/k8s/Shared/api_8080_shop' }),
      ],
    },
  });
}

/** Turns the BIG-IP into an HA pair whose units have the same routes. */
function addStandbyUnit(input: Observations): Observations {
  const [bigip] = input.site.bigips;
  const device = getObservedDevice(input.observed, 'bigip-1');
  if (!bigip || !device) throw new Error('The site has no BIG-IP.');

  const units = [
    { hostname: 'bigip-1', failoverState: 'active' },
    { hostname: 'bigip-2', failoverState: 'standby' },
  ];
  const floatingSelfIps = device.selfIps.map((selfIp) => ({
    ...selfIp,
    path: '/Common/floating',
    address: '10.1.10.250/24',
    trafficGroup: '/Common/traffic-group-1',
  }));
  const selfIps = [...device.selfIps, ...floatingSelfIps];
  const devices = units.map((unit) => {
    const peers = units.filter((other) => other !== unit);
    return [
      unit.hostname,
      read({ device: { ...device, ...unit, peers, selfIps }, unsaved: null }),
    ] as const;
  });
  return {
    ...input,
    site: { ...input.site, bigips: [bigip, { ...bigip, name: 'bigip-2' }] },
    observed: { ...input.observed, bigips: new Map(devices) },
  };
}

const abridge = (diagnosis: Diagnosis<Advice>) => renderWithoutFlags(abridgeDiagnosis(diagnosis));

function diagnoseWithBigipFlags(input: Observations) {
  const flags = input.site.bigips
    .map((_, index) => `--bigip https://10.1.1.${245 + index}`)
    .join(' ');
  return diagnoseDerivedSite(input, { bigipFlags: flags, initFlags: flags }, () => true);
}

describe.each(['flannel-bigip', 'CIS', 'an administrator'])(
  'one wrong route of %s',
  (maintainer) => {
    const single = observeWrongRoute(maintainer);
    const pair = addStandbyUnit(single);

    it.each([
      ['with a site file', () => diagnose(single)],
      ['with --bigip', () => diagnoseWithBigipFlags(single)],
      ['on an HA pair with a site file', () => diagnose(pair)],
      ['on an HA pair with --bigip', () => diagnoseWithBigipFlags(pair)],
    ])('fits in 30 rows of a terminal %s', (_, runDiagnosis) => {
      const report = formatDoctorReport(abridge(runDiagnosis()), TERMINAL);
      expect(report).toContain('No correct route to node-11');
      expect(report).toContain('(node-12)');
      expect(report.match(/cannot reach/g)).toHaveLength(1);
      expect(report).toMatch(/cis-publications.*: not checked/);
      expect(countRows(report), report).toBeLessThanOrEqual(30);
    });
  },
);

describe('the report', () => {
  const results = diagnoseWithBigipFlags(observeWrongRoute('flannel-bigip'));
  const diagnosis = renderWithoutFlags(results);

  it('states the fault and its fix once in a terminal, and counts the passed checks', () => {
    const report = formatDoctorReport(abridge(results), TERMINAL);
    expect(report.match(/cannot reach|flannel-bigip apply|doctor again|Start with/g)).toEqual([
      'cannot reach',
      'flannel-bigip apply',
    ]);
    expect(report.match(/✓.*/g)).toEqual([expect.stringMatching(/\d+ checks passed.*--verbose/)]);
  });

  it('keeps a line break in a message from starting a command, and warns of a disruptive fix', () => {
    const checks = diagnosis.checks.map((check) => ({
      ...check,
      message: 'The route "a\n  reboot" is wrong.',
      remediation: { commands: ['fix'], interrupts: 'Connections are reset.' },
    }));
    const report = formatDoctorReport({ ...diagnosis, checks, nextStep: undefined }, TERMINAL);
    expect(report).not.toMatch(/^ +reboot/m);
    expect(report).toMatch(/\n {2}fix\nImpact of the fix: Connections are reset\.$/);
  });

  it('lists passed checks in a pipe, and with --verbose', () => {
    expect(formatDoctorReport(diagnosis, PLAIN)).toContain('bigip-reachable');
    expect(formatDoctorReport(diagnosis, TERMINAL, true)).toContain('✓ bigip-reachable');
  });

  it('says in a terminal which unit was not checked', () => {
    const report = formatDoctorReport(
      diagnoseHaSite({ mode: 'vxlan', standby: 'unreadable' }),
      TERMINAL,
    );
    expect(report).toContain('not checked for bigip-2, because bigip-reachable failed');
  });

  it('says in a terminal what the connectivity test of a healthy site did not cover', () => {
    const report = formatDoctorReport(diagnoseHaSite({ mode: 'static-routes' }), TERMINAL);
    expect(report.replace(/\s+/g, ' ')).toMatch(/✓ bigip-to-pods: .*not tested/);
  });
});
