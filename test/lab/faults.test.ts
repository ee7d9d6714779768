import { spawn } from 'node:child_process';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { FAULTS } from './faults/index.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

/** A line that `scripts/test/lab.mjs --all` prints. */
interface FaultResult {
  readonly fault: string | null;
  readonly flows: Readonly<Record<string, boolean>>;
  readonly doctor: DoctorResult;
  readonly fixes: readonly { readonly command: string; readonly code: number }[];
  readonly flowsAfterFix: Readonly<Record<string, boolean>>;
  readonly doctorAfterFix: DoctorResult;
}

interface DoctorResult {
  readonly code: number;
  readonly checks: readonly { readonly id: string; readonly status: string }[];
  readonly stderr: string;
}

const ROOT = path.resolve(import.meta.dirname, '../..');

/** How many labs run at the same time. A lab often waits for a ping, but each further lab has to start and warm up its own processes. */
const LAB_COUNT = 3;

const results = new Map<string | null, FaultResult>();

beforeAll(async () => {
  await Promise.all(
    Array.from({ length: LAB_COUNT }, (_, lab) => {
      const names = FAULTS.filter((_, i) => i % LAB_COUNT === lab).map(({ name }) => name);
      return runLab(lab === LAB_COUNT - 1 ? ['none', ...names] : names);
    }),
  );
}, LAB_TIMEOUT_MS);

async function runLab(faults: readonly string[]): Promise<void> {
  const args = ['scripts/test/lab.mjs', '--all', '--fault', faults.join(',')];
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] });
  let stdout = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk;
  });
  expect(await new Promise((resolve) => child.once('close', resolve))).toBe(0);
  for (const line of stdout.trim().split('\n')) {
    const result = JSON.parse(line) as FaultResult;
    results.set(result.fault, result);
  }
}

function getResult(fault: string | null): FaultResult {
  const result = results.get(fault);
  if (result === undefined) throw new Error(`The lab reported no result for ${fault}`);
  return result;
}

function listBrokenFlows(flows: Readonly<Record<string, boolean>>): string[] {
  return Object.keys(flows)
    .filter((name) => !flows[name])
    .sort();
}

/** Returns the distinct ids of the checks that have a status. */
function listCheckIds({ checks }: DoctorResult, status: string): string[] {
  return [...new Set(checks.filter((check) => check.status === status).map(({ id }) => id))];
}

it('a healthy site passes every check of its path and carries traffic', () => {
  const { flows, doctor } = getResult(null);
  expect({
    broken: listBrokenFlows(flows),
    code: doctor.code,
    // The lab's CIS maintains only the tunnel, so there is no resource to check.
    notPassed: doctor.checks
      .filter(({ status }) => status !== 'pass')
      .map(({ id, status }) => `${id} ${status}`),
    stderr: doctor.stderr,
  }).toEqual({ broken: [], code: 0, notPassed: ['cis-publications skip'], stderr: '' });
});

describe.each(FAULTS)('$name: $what', (fault) => {
  const { name, check, breaks, isHarmless, needsExternalFix } = fault;

  it('breaks exactly the expected flows', () => {
    expect(listBrokenFlows(getResult(name).flows)).toEqual([...breaks].sort());
  });

  it(`is reported by ${check}, and no other check fails`, () => {
    const { doctor } = getResult(name);
    const outcome = { failed: listCheckIds(doctor, 'fail'), code: doctor.code };
    if (isHarmless) {
      expect({ ...outcome, warned: listCheckIds(doctor, 'warn') }).toEqual({
        ...{ failed: [], code: 0, warned: [check] },
      });
    } else expect(outcome).toEqual({ failed: [check], code: 2 });
  });

  it('is not made worse by the suggested fix', () => {
    const { flows, flowsAfterFix } = getResult(name);
    expect(listBrokenFlows(flowsAfterFix).filter((flow) => flows[flow])).toEqual([]);
  });

  if (needsExternalFix) {
    it('gets no command, because the fix is in another system', () => {
      expect(getResult(name).fixes).toEqual([]);
    });

    if (fault.followAdvice) {
      it("is resolved by following doctor's advice", () => {
        const { flowsAfterFix, doctorAfterFix } = getResult(name);
        expect({
          broken: listBrokenFlows(flowsAfterFix),
          failed: listCheckIds(doctorAfterFix, 'fail'),
        }).toEqual({
          broken: [],
          failed: [],
        });
      });
    }
    return;
  }

  it('is resolved by running the suggested commands once', () => {
    const { fixes, flowsAfterFix, doctorAfterFix } = getResult(name);
    expect({
      hasFix: fixes.length > 0,
      failed: fixes.filter(({ code }) => code !== 0),
      broken: listBrokenFlows(flowsAfterFix),
      faults: listCheckIds(doctorAfterFix, 'fail'),
    }).toEqual({ hasFix: true, failed: [], broken: [], faults: [] });
  });
});
