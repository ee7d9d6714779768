import { spawn } from 'node:child_process';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { FAULTS } from '../../lab/faults/index.ts';

/** A line that `scripts/lab.mjs --all` prints. */
interface Round {
  readonly fault: string | null;
  readonly flows: Readonly<Record<string, boolean>>;
  readonly doctor: Answer;
  readonly cures: readonly { readonly command: string; readonly code: number }[];
  readonly flowsCured: Readonly<Record<string, boolean>>;
  readonly doctorCured: Answer;
}

interface Answer {
  readonly code: number;
  readonly checks: readonly { readonly id: string; readonly status: string }[];
  readonly stderr: string;
}

const ROOT = path.resolve(import.meta.dirname, '../../..');

/** How many labs run at the same time. A lab mostly waits for the pings of `doctor` to time out. */
const LABS = 7;

const rounds = new Map<string | null, Round>();

beforeAll(async () => {
  await Promise.all(
    Array.from({ length: LABS }, (_, lab) => {
      const names = FAULTS.filter((_, i) => i % LABS === lab).map(({ name }) => name);
      return runLab(lab === LABS - 1 ? ['none', ...names] : names);
    }),
  );
}, 900_000);

async function runLab(faults: readonly string[]): Promise<void> {
  const words = ['scripts/lab.mjs', '--all', '--fault', faults.join(',')];
  const child = spawn(process.execPath, words, { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] });
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  expect(await new Promise((done) => child.once('close', done))).toBe(0);
  for (const line of text.trim().split('\n')) {
    const round = JSON.parse(line) as Round;
    rounds.set(round.fault, round);
  }
}

function roundOf(fault: string | null): Round {
  const round = rounds.get(fault);
  if (round === undefined) throw new Error(`The lab reported no result for ${fault}`);
  return round;
}

function broken(flows: Readonly<Record<string, boolean>>): string[] {
  return Object.keys(flows)
    .filter((name) => !flows[name])
    .sort();
}

/** The ids of checks with a status, each once. */
function idsOf({ checks }: Answer, status: string): string[] {
  return [...new Set(checks.filter((one) => one.status === status).map(({ id }) => id))];
}

it('a healthy site passes every check and carries traffic', () => {
  const { flows, doctor } = roundOf(null);
  expect({
    broken: broken(flows),
    code: doctor.code,
    notPassed: doctor.checks.filter(({ status }) => status !== 'pass').map(({ id }) => id),
    stderr: doctor.stderr,
  }).toEqual({ broken: [], code: 0, notPassed: [], stderr: '' });
});

describe.each(FAULTS)('$name: $what', (fault) => {
  const { name, check, breaks, isHarmless, needsExternalFix: isElsewhere } = fault;

  it('breaks exactly the expected flows', () => {
    expect(broken(roundOf(name).flows)).toEqual([...breaks].sort());
  });

  it(`is reported by ${check}, and no other check fails`, () => {
    const { doctor } = roundOf(name);
    const told = { failed: idsOf(doctor, 'fail'), code: doctor.code };
    if (isHarmless) {
      expect({ ...told, warned: idsOf(doctor, 'warn') }).toEqual({
        ...{ failed: [], code: 0, warned: [check] },
      });
    } else expect(told).toEqual({ failed: [check], code: 2 });
  });

  it('is not made worse by the suggested fix', () => {
    const { flows, flowsCured } = roundOf(name);
    expect(broken(flowsCured).filter((flow) => flows[flow])).toEqual([]);
  });

  if (isElsewhere) {
    it('gets no command, because the fix is in another system', () => {
      expect(roundOf(name).cures).toEqual([]);
    });

    if (fault.followAdvice) {
      it("is resolved by following doctor's advice", () => {
        const { flowsCured, doctorCured } = roundOf(name);
        expect({ broken: broken(flowsCured), idsOf: idsOf(doctorCured, 'fail') }).toEqual({
          broken: [],
          idsOf: [],
        });
      });
    }
    return;
  }

  it('is resolved by running the suggested commands once', () => {
    const { cures, flowsCured, doctorCured } = roundOf(name);
    expect({
      hasCure: cures.length > 0,
      failed: cures.filter(({ code }) => code !== 0),
      broken: broken(flowsCured),
      faults: idsOf(doctorCured, 'fail'),
    }).toEqual({ hasCure: true, failed: [], broken: [], faults: [] });
  });
});
