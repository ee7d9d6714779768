import { expect, it, vi } from 'vitest';
import {
  type CheckStep,
  defineStep,
  type MissingInput,
  StepRunner,
} from '../../../../../src/commands/doctor/pure/check-steps.ts';
import { collectFindings } from './observations.ts';

function runSteps(...steps: CheckStep[]): string[] {
  const findings = collectFindings((report) => {
    const runner = new StepRunner(report);
    for (const step of steps) runner.run(step);
  });
  return findings.map(({ id, kind, message }) => `${id} ${kind}: ${message}`);
}

const unreadEtcd: MissingInput = {
  explanation: {
    id: 'etcd-reachable',
    report: (report) => report.warn('etcd-reachable', { message: 'Timed out' }),
  },
  skip: { message: 'Not checked' },
};

it('passes the values of its inputs to a step', () => {
  const run = vi.fn();
  expect(runSteps(defineStep({ needs: { count: { value: 0 } }, skips: ['packets'], run }))).toEqual(
    [],
  );
  expect(run).toHaveBeenCalledExactlyOnceWith({ count: 0 });
});

it('explains a missing input once, and skips each check that needs it once', () => {
  const run = vi.fn();
  const steps = [
    defineStep({ needs: { unreadEtcd }, skips: ['etcd-reachable', 'etcd-config'], run }),
    defineStep({ needs: { unreadEtcd }, skips: ['etcd-config', 'etcd-range'], run }),
  ];

  expect(runSteps(...steps)).toEqual([
    'etcd-reachable problem: Timed out',
    'etcd-config skip: Not checked',
    'etcd-range skip: Not checked',
  ]);
  expect(run).not.toHaveBeenCalled();
});

it('gives the reason of the first missing input', () => {
  const tunnel: MissingInput = { skip: { message: 'No tunnel' }, isNotApplicable: true };
  const step = defineStep({ needs: { tunnel, unreadEtcd }, skips: ['bigip-fdb'] });
  expect(runSteps(step)).toEqual(['bigip-fdb not-applicable: No tunnel']);
});

it('reports nothing for a step that does not apply', () => {
  expect(runSteps(defineStep({ when: false, needs: { unreadEtcd }, skips: ['packets'] }))).toEqual(
    [],
  );
});
