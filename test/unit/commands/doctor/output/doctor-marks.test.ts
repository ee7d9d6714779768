import { describe, expect, it } from 'vitest';
import { renderDoctorPage } from '../../../../../src/commands/doctor/output/html/page.ts';
import { checkToJson } from '../../../../../src/commands/doctor/output/json.ts';
import { formatDoctorJunit } from '../../../../../src/commands/doctor/output/junit.ts';
import { formatChecks } from '../../../../../src/commands/doctor/output/text-full.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import { buildSnapshot } from '../../../snapshots.ts';
import { diagnoseSite, host, NOT_READ, type Parts, read, trace } from '../pure/observations.ts';

const lostPackets = trace({ pings: trace().pings.map((ping) => ({ ...ping, received: 0 })) });

interface Case {
  readonly title: string;
  readonly id: string;
  readonly parts: Parts;
  readonly mark: string;
  readonly count: string;
}

describe.each<Case>([
  {
    title: 'fails because of another failure',
    id: 'packets',
    parts: { host: read(host({ routes: [], traces: [lostPackets] })) },
    mark: '✗',
    count: 'caused by another failure',
  },
  {
    title: 'ran without a clear answer',
    id: 'etcd-store',
    parts: { keys: buildSnapshot({ leases: [] }) },
    mark: '?',
    count: 'inconclusive',
  },
  {
    title: 'did not run',
    id: 'bigip-pools',
    parts: { bigip: NOT_READ },
    mark: '–',
    count: 'not checked',
  },
])('a check that $title', ({ id, parts, mark, count }) => {
  const diagnosis = diagnoseSite(parts);
  const checks = diagnosis.checks.filter((check) => check.id === id);

  it(`has the mark ${mark} in text`, () => {
    const report = formatChecks(checks, { ...PLAIN, unicode: true });
    expect(report).toContain(`  ${mark} ${id} `);
    expect(report.split('\n')).toContain(`0 failures, 0 warnings, 0 passed, 1 ${count}`);
  });

  it(`has the mark ${mark} in HTML`, () => {
    const page = renderDoctorPage({ ...diagnosis, checks });
    expect(/class="result"><b [^>]*>(.)</.exec(page)?.[1]).toBe(mark);
    expect(page).toContain(`0 passed, 1 ${count}`);
  });

  it('is skipped in JSON and JUnit', () => {
    expect(checks.map(checkToJson)).toMatchObject([{ status: 'skip' }]);
    expect(formatDoctorJunit({ ...diagnosis, checks })).toContain('<skipped ');
  });
});
