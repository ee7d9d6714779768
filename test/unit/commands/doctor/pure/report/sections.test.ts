import { describe, expect, it } from 'vitest';
import { doctorReportToJson } from '../../../../../../src/commands/doctor/output/json.ts';
import { formatDoctorJunit } from '../../../../../../src/commands/doctor/output/junit.ts';
import { formatChecks } from '../../../../../../src/commands/doctor/output/text-full.ts';
import {
  CHECKS,
  type Check,
  listSectionCheckIds,
} from '../../../../../../src/commands/doctor/pure/check.ts';
import {
  groupChecksForDisplay,
  listDisplaySections,
} from '../../../../../../src/commands/doctor/pure/report/sections.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { PLAIN } from '../../../../io/output/plain.ts';
import { buildSite, buildSnapshot } from '../../../../snapshots.ts';
import { diagnoseSite, healthySlices, LEASES, NOT_READ, read } from '../observations.ts';

const ROUTED_BIGIPS = [1, 2].map((n) => ({
  name: `bigip-${n}`,
  mode: 'static-routes',
  publicIP: `10.1.10.${244 + n}`,
  management: { url: `https://10.1.20.${n}:8443` },
}));

it('lists every check under exactly one heading, in report order', () => {
  const checks = CHECKS.map(({ id }): Check => ({ id, status: 'pass', message: id, subjects: [] }));
  const sections = groupChecksForDisplay(checks, []);

  expect(sections.map(({ title }) => title)).toEqual([
    'Configuration',
    'etcd',
    'This node',
    'BIG-IP',
    'Routes to pods',
    'Return path',
    'CIS',
    'Connectivity',
  ]);
  expect(sections.flatMap((section) => section.checks)).toEqual(checks);
});

describe('host checks on a host that is not a node', () => {
  const routed = diagnoseSite({
    site: buildSite({ bigips: ROUTED_BIGIPS.slice(0, 1) }),
    keys: buildSnapshot({ leases: LEASES.slice(0, 2) }),
    bigip: read(UNCONFIGURED_DEVICE),
    host: NOT_READ,
  });

  it('are hidden and not counted with static routes', () => {
    expect(listDisplaySections(routed).map(({ title }) => title)).not.toContain('This node');
    expect(formatChecks(routed.checks, PLAIN)).not.toContain('root on a node');
  });

  it('are shown and counted in VXLAN mode', () => {
    const vxlan = diagnoseSite({ host: NOT_READ, serviceSlices: healthySlices() });
    expect(listDisplaySections(vxlan).map(({ title }) => title)).toContain('This node');
    expect(formatChecks(vxlan.checks, PLAIN)).toContain(
      '13 not checked (run doctor as root on a node)',
    );
  });

  it('remain in JSON and JUnit', () => {
    expect(doctorReportToJson(routed)['checks']).toEqual(
      expect.arrayContaining(
        listSectionCheckIds('host').map((id) => expect.objectContaining({ id, status: 'skip' })),
      ),
    );
    expect(formatDoctorJunit(routed)).toContain('<testsuite name="host" tests="12"');
  });

  it('are shown if --only selects no other check', () => {
    const checks = routed.checks.filter(({ id }) => id === 'linux-route');
    expect(groupChecksForDisplay(checks, [])).toEqual([{ title: 'This node', checks }]);
  });
});

describe('results of both devices of an HA pair', () => {
  const { bigips } = buildSite({ bigips: ROUTED_BIGIPS });

  function listMessages(describeFailure: (n: number) => Partial<Check>): string[] {
    const checks = [1, 2].map(
      (n): Check => ({
        id: 'bigip-reachable',
        status: 'fail',
        message: '',
        subjects: [`bigip-${n}`],
        ...describeFailure(n),
      }),
    );
    return groupChecksForDisplay(checks, bigips).flatMap((section) =>
      section.checks.map(({ message }) => message),
    );
  }

  it('are merged if they differ only in the management address', () => {
    expect(
      listMessages((n) => ({
        message: `bigip-${n}: The BIG-IP at 10.1.20.${n}:8443 rejected the password.`,
      })),
    ).toEqual([
      'bigip-1, bigip-2: Each BIG-IP (10.1.20.1:8443, 10.1.20.2:8443) rejected the password.',
    ]);
  });

  it("are merged if they differ only in the device's name", () => {
    expect(listMessages((n) => ({ message: `bigip-${n} has no tunnel.` }))).toEqual([
      'bigip-1, bigip-2: The BIG-IP has no tunnel.',
    ]);
  });

  it.each<[string, (n: number) => Partial<Check>]>([
    ['messages', (n) => ({ message: `bigip-${n} has no route to 10.244.${n}.0/24.` })],
    ['observed values', (n) => ({ message: `bigip-${n} has the wrong VNI.`, found: `${n}` })],
    ['advice', (n) => ({ message: `bigip-${n} is not trusted.`, advice: `Pin ${n}.` })],
  ])('stay separate if their %s differ', (_, describeFailure) => {
    expect(listMessages(describeFailure)).toHaveLength(2);
  });
});

it('prints a command in advice on its own line, without wrapping it', () => {
  const command = 'kubectl get pods -A -o wide | grep flannel';
  const advice = `Check the pods:\n  ${command}`;
  const check: Check = { id: 'nodes-lease', status: 'fail', message: 'x', subjects: [], advice };
  expect(formatChecks([check], { ...PLAIN, width: 30 })).toContain(
    `\n  Check the pods:\n    ${command}\n`,
  );
});

it('counts a check that was skipped after a failure as not checked, without the hint about root', () => {
  const checks: Check[] = [
    { id: 'linux-node', status: 'fail', message: 'No lease.', subjects: [] },
    { id: 'packets', status: 'skip', message: 'Not checked', subjects: [], because: 'linux-node' },
  ];
  expect(formatChecks(checks, PLAIN)).toMatch(/ 0 passed, 1 not checked$/m);
});
